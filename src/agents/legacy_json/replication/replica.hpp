#pragma once
// One of several copies of a service, as an agent of a configuration: all carry out the same
// requests in the same order (F. B. Schneider, "Implementing Fault-Tolerant Services Using the
// State Machine Approach", ACM Computing Surveys 22(4), 1990).

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/legacy_json/replication/client_request.hpp"
#include "agents/legacy_json/replication/compactor.hpp"
#include "agents/legacy_json/replication/roster.hpp"
#include "agents/legacy_json/replication/servant.hpp"
#include "ovid/agent/agent.hpp"
#include "replication/paxos/member.hpp"

namespace ovid::paxos {

/// Ports: 1 other replicas, 2 clients, 9 a controller, and, from the service, the numbers of the
/// clients. Without a service, it keeps a list of all requests, and clients get
/// "committed <client> <number>", or "last <client> <number>" if they ask for that, and also if
/// that number stands for another text, which they have asked for before they were started again.
class Replica final : public agent::Agent {
 public:
  static constexpr agent::Port kFromReplicas{1};
  static constexpr agent::Port kFromClients{2};
  static constexpr agent::Port kFromController{9};

  struct Settings {
    MemberId self;
    std::vector<MemberId> replicas;  ///< with `self`; their numbers are virtual ids
    std::vector<Slot> skip{};        ///< nothing happens in these slots, if it can be helped
    std::optional<agent::VirtualId> service{};
    Propose propose = Propose::Leader;
    Thresholds thresholds{};
    bool snapshots = false;  ///< the services of all replicas can transfer their state
    std::size_t retained_bytes = std::size_t{4} << 20;  ///< of log, with snapshots
  };

  explicit Replica(const Settings& settings);

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  class Doing;

  void start(const agent::Start& start, Doing& doing);
  void deliver(const agent::Delivery& message, Doing& doing);
  void reach(const agent::Reach& reach, Doing& doing);
  void request(std::string_view message, Doing& doing);
  void obey(std::string_view command, Doing& doing);
  void apply(Slot slot, const Command& command, Doing& doing);
  void commit(const ClientRequest& request, Doing& doing);
  std::string outcome_of(const ClientRequest& request);
  /// Tells the client, if it waits for an answer here.
  void answer(const ClientRequest& request, std::string_view text, Doing& doing);
  void show_log(agent::Effects& effects) const;

  const MemberId self_;
  Member member_;
  Roster roster_;
  std::optional<Servant> servant_;
  std::optional<Compactor> compactor_;
  std::map<std::uint16_t, ClientRequest> asked_;  // by client: what waits for an answer here
  base::Incarnation incarnation_;
  std::uint64_t queries_ = 0;  // requests with number 0 in this incarnation
  Ballot led_by_;              // when they were proposed

  // Without a service:
  std::string log_;                              // a line for each request and each empty slot
  std::map<std::uint16_t, ClientRequest> last_;  // by client
};

}  // namespace ovid::paxos
