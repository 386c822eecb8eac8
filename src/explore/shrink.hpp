#pragma once

// Shortens a failing schedule by delta debugging (A. Zeller, R. Hildebrandt, IEEE TSE 28(2), 2002).

#include <cstddef>
#include <functional>

#include "explore/walk.hpp"

namespace ovid::explore {

/// `failure` has a violation, and so has the result, though perhaps another. The first `kept` steps
/// stay. It returns the best so far once `go_on` is false.
Trial shrink(const Model& model, const Trial& failure, const std::function<bool()>& go_on,
             std::size_t kept = 1);

/// For a schedule in which the `sometimes` check of this name holds. Calls Model::watch_sometimes.
Schedule shrink_example(const Model& model, const Schedule& example, const std::string& name);

}  // namespace ovid::explore
