#pragma once
// Turns a failed write to a mapped file into an error. The kernel reports one with SIGBUS: when the
// file was truncated, on an I/O error, or when the disk is full. Preallocation does not rule out
// the last case, because a copy-on-write file system needs new space whenever a clean page is
// modified.

#include <functional>

namespace ovid::disk {

/// Runs `write`; false if a bus error interrupted it. The stack is not unwound, so `write` must
/// only copy bytes. The first call installs a SIGBUS handler, which passes any other SIGBUS on to
/// the previous disposition; later calls make no system call. Thread-safe, but not reentrant.
bool try_mapped_write(const std::function<void()>& write);

}  // namespace ovid::disk
