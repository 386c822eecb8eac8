#pragma once
// What a running box reveals about itself. Its configuration file may have been edited since it
// started, so its feed is the better source.

#include "app/commands/doctor/examination.hpp"

namespace ovid::app {

/// Sets the grid name that each local box uses, and the peers that it has sessions with, as far as
/// they can be determined. Takes up to 1.5 s.
void inspect_boxes(Examination& all);

}  // namespace ovid::app
