#pragma once

// Gets invented calls past ordinary validation. A default workload draws the strings "a", "b" and
// "c". Where an application keeps refusing them, dry runs look for a common format that it accepts,
// such as "a@example.com" for "a".

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "agents/entities/call.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::entities {

/// Only the varied workload uses the last key.
inline constexpr std::array<std::string_view, 3> kWorkloadKeys{"a", "b", "c"};

/// The formats of one application's keys and parameters. A value.
class StringFormats {
 public:
  /// Runs a call without any effect. Returns the reason if the application refuses or rejects it.
  using DryRun = std::function<std::optional<std::string>(const Call&)>;

  /// Takes note of a dry run of formatted(plain). After a refusal, it may look for other formats.
  /// Returns whether it has found some that the application accepts.
  bool learn(const Call& plain, const std::optional<std::string>& refusal, const DryRun& run);

  /// Replaces the drawn strings of a call. A parameter that has no format of its own takes that of
  /// another with its name, so that the calls agree on their values.
  Call formatted(const Call& plain) const;
  /// Like formatted(), but now and then it keeps the call, because a method may lack its
  /// validation.
  Call mostly_formatted(const Call& plain, const app::RandomBelow& random) const;
  /// Returns one value of each format in use, as JSON.
  std::set<std::string> examples() const;

 private:
  class Search;

  /// Both maps have positions in the list of formats.
  std::map<std::string, std::size_t> by_parameter_, by_name_;
  std::set<std::string> accepted_;   // the parameters whose drawn strings have been accepted
  std::set<std::string> unrelated_;  // a parameter with a reason that none of the formats changes
  std::map<std::string, std::uint64_t> refusals_;  // by method and reason
  std::uint64_t dry_runs_ = 0;
};

}  // namespace ovid::entities
