#pragma once
// A diagram as a figure for a paper or a slide: an SVG image in black and white. Events stand below
// each other in their order, with their times beside them; lengths mean nothing. It shows messages,
// with their first words, clients' lines, agents' notes, who sees whom, and starts and ends of
// processes.

#include <cstddef>
#include <optional>
#include <string>

#include "analysis/view/diagram.hpp"

namespace ovid::view {

inline constexpr std::size_t kFigureEventsMax = 500;

/// Nothing if there is more to show than that.
std::optional<std::string> figure_of(const Diagram& diagram);

}  // namespace ovid::view
