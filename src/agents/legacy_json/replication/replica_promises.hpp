#pragma once
// What all replicas promise together, for the simulator. Shares no code with them.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/promises.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// Of replicas without a service, which show their logs. Agreement: the logs are the same, except
/// that some end earlier. Validity: they have only what clients have asked for, once. Stability:
/// what a process has committed is in its log until it ends.
///
/// Of all. Agreement: one command is announced for each slot. Liveness: once faults have ended,
/// clients get answers from those who can reach a majority, and their service.
class ReplicaPromises final : public agent::Promises {
 public:
  struct Member {
    Group group;
    std::optional<std::uint16_t> service{};  ///< virtual id
    // Ids in the configuration:
    std::vector<std::uint16_t> group_agents{};
    std::optional<std::uint16_t> service_agent{};
    bool clients_can_fail_over = false;
  };
  /// By their ids in the configuration.
  using Members = std::map<std::uint16_t, Member>;

  explicit ReplicaPromises(Members members) : members_(std::move(members)) {}

  void turn_of(std::uint16_t agent) override { turn_ = agent; }
  void event(const agent::Event& event) override;
  void effect(const agent::Effect& effect) override;
  void stepped() override {}
  void calm() override;
  void finish() override;
  std::string invariant_names() const override;
  /// For a minority of a group whose members have all met, and for the services behind it.
  bool tolerates_wipe(std::uint16_t agent, const std::set<std::uint16_t>& wiped) const override;

 private:
  using Client = std::uint16_t;
  /// Of the present process.
  struct State {
    std::set<std::uint16_t> reaches;        // virtual ids
    std::map<Client, std::uint64_t> asked;  // the last request that came here
    std::set<std::string> committed;        // lines that its log has to have
    std::set<std::uint64_t> heard;          // members, by virtual id
  };
  /// The last request of a client.
  struct Asked {
    std::uint64_t number = 0;
    bool open = true;
    bool overdue = false;             // already when faults ended
    std::set<std::uint16_t> since{};  // who has been asked since then
  };

  /// A member has met its group once a message arrives that it first sent after hearing from all
  /// the others. Whatever it stored about them is durable by then.
  struct Meeting {
    std::map<std::string, bool> sent;  // by prefix: whether it had heard from all
    bool complete = false;
    bool wiped = false;  // since then
  };

  void check_decision(std::string_view message);
  void hear(std::string_view message);
  bool has_service() const { return members_.at(turn_).service.has_value(); }
  void ask(std::string_view message);
  void answer(Client client);
  void show(const std::string& log);
  bool can_answer(std::uint16_t member) const;

  const Members members_;
  std::uint16_t turn_ = 0;
  std::map<std::uint16_t, State> states_;      // by id in the configuration
  std::map<std::uint16_t, Meeting> meetings_;  // likewise
  // By a group's first agent and the slot: a hash of the command that was announced.
  std::map<std::pair<std::uint16_t, std::uint64_t>, std::size_t> decided_;
  std::map<Client, Asked> clients_;
  std::map<std::pair<Client, std::uint64_t>, std::set<std::string>> lines_;  // of each request
  std::set<std::string> asked_lines_;                                        // all of these
  std::set<std::string> shown_lines_;                                        // of the longest log
  std::string longest_;
  bool calm_ = false;
};

}  // namespace ovid::paxos
