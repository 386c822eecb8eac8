#pragma once
// What a process needs of the system: checks before a node starts (libzmq aborts if it gets no
// thread, memory or epoll descriptor), and the allocator's habits.

#include <cstdint>
#include <string>

namespace ovid::app {

/// Whether there is enough memory to throw an exception.
bool can_throw();

/// Opens standard input, output and error if they are closed, so that no socket gets their numbers.
void open_standard_streams();
/// Appends what follows on standard error to this file, whose folder is made if it is not there.
/// Throws CannotStart.
void log_into(const std::string& path);

/// How many file descriptors a node of a grid of this size needs.
constexpr int descriptors_needed(int nodes) {
  return 61 + 6 * nodes;
}

/// Raises the soft limit on open files to the hard one, and returns it.
std::uint64_t raise_descriptor_limit();

/// Raises soft limits, or throws CannotStart with what is missing for a grid of this size. Call it
/// before the first thread starts.
void claim_resources(int nodes);

/// Lets the allocator keep a few MiB of what is freed: libzmq receives each batch into new memory,
/// and a page that comes anew from the system costs a fault. Call it before the first thread
/// starts.
void keep_receive_buffers();

/// Lets the allocator keep what is freed instead of giving it back to the system, for runs that
/// need as much again at once: a page that comes anew from the system costs a fault.
void keep_freed_memory();

}  // namespace ovid::app
