#pragma once
// Makes the disk of a box slow without privileges. This program defines fsync and fdatasync
// itself, so it works for boxes that run in a fork of it.

#include "bench/child.hpp"

namespace ovid::bench {

/// In the child, before it starts threads: each sync takes 3 s longer once the parent has sent a
/// number, and is then reported with a number. Borrows `parent` until the process exits.
void delay_syncs_on_request(const Channel& parent);

}  // namespace ovid::bench
