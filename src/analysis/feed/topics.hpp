#pragma once
// Topics of the feed are the names of the kinds of events. A subscription is for all kinds whose
// names begin with it, as ZeroMQ defines it; no name is the beginning of another one.

#include <string_view>
#include <vector>

#include "core/observe/event.hpp"

namespace ovid::feed {

/// The kinds that a subscription is for: all for an empty one, none if it fits no name.
observe::Kinds kinds_of(std::string_view subscription);

/// The names of all kinds, in alphabetical order.
std::vector<std::string_view> topics();

}  // namespace ovid::feed
