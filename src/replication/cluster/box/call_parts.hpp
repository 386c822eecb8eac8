#pragma once

// Splits a call that spans shards. They get their parts one after the other, so each part is chosen
// by the layout of its moment.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "replication/cluster/layout/layout.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

class CallParts {
 public:
  /// For a scope with Split::All or Split::First.
  explicit CallParts(const agent::Scope& scope) : scope_(scope) {}

  /// `previous`: the slots of the latest attempt, if the call has ever been redirected.
  Assignment next(const Layout& layout, const std::string& agent,
                  std::optional<agent::SlotRange> previous) const;
  /// The request for these slots, valid until the next call. Throws what the agent's code throws.
  std::string_view narrow(const Kind& kind, std::string_view request, agent::SlotRange slots);

  void add_reply(agent::SlotRange slots, std::string reply);
  bool has_replies() const { return !replies_.empty(); }
  bool is_complete() const { return covers(done_, scope_.slots); }
  /// Call it once. Throws what the agent's code throws.
  std::string merge(const Kind& kind, std::string_view request);

 private:
  agent::Scope scope_;
  std::string current_;
  SlotSet done_;
  std::map<std::uint16_t, std::string> replies_;  // by first slot
};

}  // namespace ovid::cluster
