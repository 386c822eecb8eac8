#pragma once

// Checks that each group behaves as one agent with a perfect disk, whatever its kind, and knows
// which disks may be lost without exceeding that guarantee.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/promises.hpp"
#include "replication/cluster/replica/context.hpp"

namespace ovid::service_sim {

/// The text of an exception that a test agent throws on purpose. Any other one fails the run.
inline constexpr const char* kExpectedException = "an exception that the simulator expects";

/// Of one run. Its violation() is the first finding.
class GroupChecker final : public cluster::Observer, public agent::Promises {
 public:
  /// Gets each logical step of an agent once.
  using OnStep =
      std::function<void(const std::string& agent, const agent::Event&, const cluster::Step&)>;
  explicit GroupChecker(OnStep on_step) : on_step_(std::move(on_step)) {}

  using Promises::broken;
  void stepped(const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  void decided(cluster::GroupId group, paxos::Slot slot, std::string_view command) override;
  void proposed(cluster::GroupId group, const cluster::Voters& voters) override;
  void saw_layout(const cluster::Layout& layout);
  void saw_report(cluster::BoxNumber box, const cluster::Report& report);
  void called(const std::string& agent, const std::string& request);
  /// The network will deliver this message once more.
  void repeated(const std::string& agent, const std::string& message) {
    ++texts_[{agent, message}].undelivered;
  }
  void returned(const std::string& agent, const std::string& request,
                const cluster::Result& result);

  /// The latest that any box has.
  const cluster::Layout& layout() const { return layout_; }
  /// Returns the last report of each box, even if it is down.
  const cluster::Reports& reports() const { return reports_; }
  /// Permits a wipe, and remembers it, if every group keeps a majority with its data.
  bool permit_wipe(cluster::BoxNumber box);
  void wiped(cluster::BoxNumber box);
  bool has_joined(cluster::BoxNumber box) const {
    return reports_.contains(box) && reports_.at(box).drained > 0 &&
           !wiped_.contains(reports_.at(box).stamp.store);
  }
  /// What a grid without faults should not show for long.
  std::optional<std::string> unsettled() const;

  /// Reports the step that has just failed, if there is one, with this text for its input or else
  /// with numbers.
  void report_failed_step(const std::string& input = {});
  /// Then that report waits for the trace, which knows the names of senders and timers.
  bool is_traced = false;

  /// Sees what called() is told.
  std::function<void(const std::string& agent, const std::string& request)> on_call{};

 private:
  struct Group {
    std::map<paxos::Slot, std::uint64_t> log;         // hashes
    std::map<std::uint64_t, std::uint64_t> steps;     // seen, by life
    std::uint64_t disk = 0;                           // the hash of what the agent has stored
    std::map<std::uint16_t, std::string> open_calls;  // by port
    cluster::Version first_layout = 0;
    std::uint64_t settled_epoch = 0;
    std::vector<cluster::Voters> memberships;  // the settled one, and those that may follow
  };
  /// All messages or calls to one agent that have the same text.
  struct Text {
    int undelivered = 0;
    bool is_call = false;
    bool delivered = false;
    std::set<std::string> replies;
  };

  void event(const agent::Event& /*event*/) override {}
  void effect(const agent::Effect& /*effect*/) override {}
  void stepped() override {}

  void check_delivery(const cluster::Wiring& wiring, const agent::Delivery& delivery,
                      const cluster::Step& step, bool is_read);
  void record(const cluster::Wiring& wiring, const cluster::Operation& operation);
  bool survives(cluster::GroupId group, const cluster::GroupPlan& plan, cluster::BoxNumber victim);

  struct FailedStep {
    std::string agent, input, failure;
  };

  OnStep on_step_;
  std::optional<FailedStep> failed_step_;
  cluster::Layout layout_;
  cluster::Reports reports_;  // each box's last own one
  std::set<cluster::ReplicaId> wiped_;
  std::map<cluster::GroupId, Group> groups_;
  std::map<std::pair<std::string, std::string>, Text> texts_;  // by agent and text
};

}  // namespace ovid::service_sim
