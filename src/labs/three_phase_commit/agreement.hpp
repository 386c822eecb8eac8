#pragma once
// Whether the processes of a simulated run agree, judged by what they write into their stores and
// say to their masters (agent/promises.hpp). Shares no code with them.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/promises.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::three_phase_commit {

/// What is promised under crashes, of some or all processes at any time (the first three contain
/// AC1 to AC3 and AC5 of Bernstein, Hadzilacos and Goodman 1987, section 7.3):
/// - No two processes decide a transaction differently, and nobody reverses its decision.
/// - A transaction is committed only if all participants have voted YES, and only if a master has
///   asked for exactly that.
/// - Once crashes have ended, everything is decided, everywhere, and every master has its answers.
/// - If some processes never return, that holds for the others, unless each of these has been down
///   since: then only those who are missing may know the outcome.
/// - A decision of which a master knows is never lost. From then on all processes that are up show
///   it, and each get shows what was decided and nothing else.
/// A master gets one answer for each request, in order, and no request is carried out twice.
///
/// A process may forget what it has just written if nobody has learned of it. So some of this is
/// judged at the end, when it is known what was durable.
class Agreement {
 public:
  using Songs = std::map<std::string, std::string, std::less<>>;

  /// The promises of a new process of the node. They share this object.
  static std::unique_ptr<agent::Promises> of(std::shared_ptr<Agreement> all, base::NodeId node);
  /// The first promise that was broken. Called at the end of the run, when nobody has come or gone
  /// for a while and nobody asks for anything.
  std::optional<std::string> judge() const;

 private:
  class OfProcess;
  struct Transaction {
    std::vector<std::string> participants;
    std::string operation;
    std::set<std::string> agreed;
  };
  struct Decision {
    std::string outcome = "abort";
    std::string id = "0@0:0";
    std::string request{};
    bool operator==(const Decision&) const = default;
  };
  /// What a node has written down, in all its processes.
  struct Node {
    std::vector<Decision> decisions;  // without those that it has forgotten
    std::size_t unanswered = 0;       // of its present process
    bool up = false;
    std::uint64_t member_since = 0;  // when its present process joined the others; 0: it has not
    std::uint64_t ended = 0;         // when its last process did
  };

  std::optional<std::string> judge_decisions() const;
  /// Whether somebody who is up may have missed what only those know who are not.
  bool may_be_blocked() const;

  std::map<std::string, Transaction> transactions_;        // by id
  std::map<std::string, Songs> playlists_{{"0@0:0", {}}};  // after the decision with this id
  std::map<std::string, std::string> asked_;               // operations by request
  std::map<std::string, Decision> decided_;                // the last one for each request
  std::set<std::string> refused_;                          // requests, as their masters were told
  std::map<base::NodeId, Node> nodes_;
  std::uint64_t moment_ = 0;
  std::map<std::uint64_t, std::string> acknowledged_;  // commits that masters know, by number
  struct Stale {
    std::string id;
    std::string text;
  };
  std::vector<Stale> stale_;  // gets that have not shown an acknowledged commit
};

}  // namespace ovid::three_phase_commit
