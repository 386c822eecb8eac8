#pragma once

// The metrics of applications' calls and workflows, and of HTTP gateways. They come from a survey
// and not from the feeds, because some of them depend on all boxes together.

#include <memory>

#include "app/commands/monitor/feed_choice.hpp"

namespace prometheus {
class Collectable;
}

namespace ovid::app {

/// The choice must be of a service. This is defined only in a build with prometheus-cpp, and throws
/// base::CannotStart.
std::shared_ptr<prometheus::Collectable> make_call_metrics(const FeedChoice& choice);

}  // namespace ovid::app
