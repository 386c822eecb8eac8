#pragma once

// Notices a peer whose sessions keep timing out. Only the mesh library announces its failure
// timeout, so a log can only suggest that the peer's is longer, which makes its heartbeats too
// rare.

#include <map>
#include <optional>
#include <string_view>
#include <variant>

#include <fmt/format.h>

#include "core/observe/event.hpp"

namespace ovid::observe {

/// A log owns one, and shows it the events of its node.
class FlapWatch {
 public:
  /// Returns advice once for each process of a peer. `option` names the failure timeout.
  std::optional<OptionRemark> advice_after(const Event& event, std::string_view option) {
    const auto* const end = std::get_if<SessionEnded>(&event);
    if (end == nullptr || end->cause != base::EndCause::Silent) return std::nullopt;
    Timeouts& timeouts = timeouts_[end->peer];
    if (timeouts.incarnation != end->incarnation) timeouts = {end->incarnation, 0};
    if (timeouts.count == kTimeoutsMin || ++timeouts.count < kTimeoutsMin) return std::nullopt;
    return OptionRemark{fmt::format(
        "{} sessions with peer {} have timed out, although it has not restarted; check that all "
        "nodes have the same {}, because a node with a longer one sends heartbeats too rarely",
        timeouts.count, end->peer.value, option)};
  }

 private:
  static constexpr int kTimeoutsMin = 3;
  struct Timeouts {
    base::Incarnation incarnation{};
    int count = 0;
  };

  std::map<base::NodeId, Timeouts> timeouts_;
};

}  // namespace ovid::observe
