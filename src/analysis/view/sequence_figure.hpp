#pragma once
// The layout of a sequence diagram. Each row holds one step, so labels never collide: what causes
// the step is on one side of its lifeline, and what it changes on the other.

#include <climits>
#include <string>

#include "analysis/view/sequence.hpp"

namespace ovid::view {

/// An SVG image without scripts or style sheets. For pages, the group "heads" has the names, and
/// the groups of class "row" have `data-row`, `data-lifeline` and `data-cause`. Labels are wrapped
/// more tightly if that brings the image closer to `width_max` pixels.
std::string draw_sequence(const Sequence& sequence, int width_max = INT_MAX);

}  // namespace ovid::view
