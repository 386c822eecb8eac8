#pragma once

// The program `ovid-labs` has only the commands that the labs need, so it builds in a fraction of
// the time of `ovid`. Both programs link the same objects for these commands.

namespace ovid::app {

/// Returns the exit status.
int labs_program(int argc, char** argv);

}  // namespace ovid::app
