#pragma once

// Delta encoding of a text against an earlier one. It works on bytes, so it also carries the
// members of a record that the receiver does not know.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/cluster/replica/message.hpp"

namespace ovid::cluster {

/// The result borrows from `after`.
std::vector<Splice> delta_between(std::string_view before, std::string_view after);
/// Returns nullopt if a splice lies outside `before`, or if the result would be absurdly long.
std::optional<std::string> apply_delta(std::string_view before, const std::vector<Splice>& delta);

}  // namespace ovid::cluster
