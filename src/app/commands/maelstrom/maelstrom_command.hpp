#pragma once

// `ovid maelstrom test`: runs Maelstrom's tests on a program, and explains a failure.

#include "app/commands/maelstrom/maelstrom_options.hpp"

namespace ovid::app {

/// Exit status, as Maelstrom's: 0 valid, 1 invalid, 2 unknown, 255 if the test could not finish.
int run_maelstrom(MaelstromOptions options);

}  // namespace ovid::app
