#pragma once

// Shortens a failing schedule by delta debugging (A. Zeller, R. Hildebrandt, IEEE TSE 28(2), 2002).

#include <cstddef>
#include <functional>

#include "verify/explore/walk.hpp"

namespace ovid::explore {

/// Returns a shorter trial that also has a violation, though perhaps another one. The first `kept`
/// steps stay. Once `should_continue` returns false, the shortest trial so far is the result.
Trial shrink(const Model& model, const Trial& failure, const std::function<bool()>& should_continue,
             std::size_t kept = 1);

/// Shrinks a schedule in which the `sometimes` check of this name holds. Calls
/// Model::watch_sometimes.
Schedule shrink_example(const Model& model, const Schedule& example, const std::string& name);

}  // namespace ovid::explore
