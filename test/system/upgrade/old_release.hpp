#pragma once

// Included before the sources that next_release.txt has changed.

namespace ovid::test {

/// Whether the simulated box that this thread last stepped runs the previous release.
inline thread_local bool plays_old_release = false;

}  // namespace ovid::test
