#include "verify/sim/service/checkers/message_checker.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kBacklogDuringMove = "slots moved while messages were under way";
constexpr const char* kInDoubt = "message put in doubt by Reach";

/// The slot of a message to this agent: 0 if its kind has no keys, nullopt if it spans several.
std::optional<std::uint16_t> slot_of(const cluster::Wiring& wiring, const std::string& agent,
                                     std::string_view message) {
  const cluster::Kind* kind = wiring.find_kind(wiring.layout.spec.agents.at(agent).type);
  if (!kind->traits.scope) return 0;
  const agent::SlotRange slots = cluster::scope_of(kind, message).slots;
  return slots.first + 1 == slots.end ? std::optional(slots.first) : std::nullopt;
}

class MessageChecker final : public Plugin {
 public:
  explicit MessageChecker(ServiceRun& run) : run_(run) {}

  void stepped(SimulatedBox& /*box*/, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override {
    const cluster::Wiring& wiring = machine.wiring();
    Group& group = groups_[wiring.group];
    std::uint64_t& seen = group.steps[machine.state().life];
    if (is_read || machine.state().steps <= seen) return;
    seen = machine.state().steps;
    group.agent = wiring.plan.agent;

    const auto* event = std::get_if<agent::Event>(&input);
    std::optional<std::uint16_t> cause;
    if (std::holds_alternative<cluster::Boot>(input)) {
      group.reached.clear();
      excuse([&](const Message& each) { return each.group == wiring.group; });
      if (step.end != cluster::Step::End::Normal) stopped_.insert(group.agent);
    } else if (const auto* reach = std::get_if<agent::Reach>(event)) {
      on_reach(wiring, *reach);
    } else if (const auto* delivery = std::get_if<agent::Delivery>(event)) {
      if (wiring.reserved_ports.contains(delivery->port.value)) on_delivery(wiring, *delivery);
      cause = slot_of(wiring, group.agent, delivery->contents);
    } else if (std::holds_alternative<const cluster::Import*>(input) && !under_way_.empty()) {
      ++run_.coverage.states[kBacklogDuringMove];
    }
    for (const cluster::Operation& each : step.operations)
      if (each.kind == cluster::Operation::Kind::Send ||
          each.kind == cluster::Operation::Kind::SendOne)
        on_send(wiring, each, cause);
  }

  /// A group that is about to be deleted takes no steps, so its agent cannot be told of a loss.
  void applied(const cluster::Machine& machine) override {
    if (!machine.wiring().plan.fenced) return;
    excuse([&](const Message& each) {
      return each.group == machine.wiring().group &&
             !machine.state().channels.reaches(each.receiver);
    });
  }

  void restoring(const std::string& agent, std::uint64_t /*token*/) override {
    restored_.insert(agent);
  }

  std::optional<std::string> pending() const override {
    for (const Message& each : under_way_)
      if (each.is_due && !is_excused(each))
        return fmt::format("{} has not arrived, although Reach never fell", describe(each));
    return std::nullopt;
  }

  std::string describe() const override {
    const bool has_routes = std::ranges::any_of(
        run_.grid.agents, [](const auto& each) { return !each.second.routes.empty(); });
    return has_routes ? "checked: messages arrive, in order for each key, unless Reach falls\n"
                      : "";
  }

 private:
  struct Group {
    std::string agent;
    std::map<std::uint64_t, std::uint64_t> steps;  // seen, by life
    std::map<std::uint16_t, bool> reached;         // by route: all of its targets
  };
  struct Message {
    std::uint64_t id = 0;  // the hash of receiver, port and contents
    std::string text;      // for people
    cluster::GroupId group = 0;
    std::optional<std::uint16_t> cause;  // the sender's slot
    std::string receiver;
    std::uint16_t slot = 0;
    bool is_due = false;       // it was sent before the workload ended
    bool is_volatile = false;  // its sender has no log
    std::string overtaken_by{};
  };

  static std::uint64_t id_of(const std::string& receiver, std::uint16_t port,
                             std::string_view contents) {
    return base::text_hash(contents, base::text_hash(receiver, port));
  }

  std::string describe(const Message& message) const {
    return fmt::format("\"{}\" from {} to {}", message.text, groups_.at(message.group).agent,
                       message.receiver);
  }

  template <typename Predicate>
  void excuse(Predicate is_in_doubt) {
    if (under_way_.remove_if(is_in_doubt) > 0) ++run_.coverage.states[kInDoubt];
  }

  /// For what no step of the sender shows: its state is gone, or the receiver does not run.
  bool is_excused(const Message& message) const {
    const cluster::Layout& layout = run_.groups.layout();
    const std::string& sender = groups_.at(message.group).agent;
    return stopped_.contains(message.receiver) || restored_.contains(message.receiver) ||
           !layout.spec.agents.contains(message.receiver) ||
           ((message.is_volatile || restored_.contains(sender)) &&
            !layout.groups.contains(message.group));
  }

  void on_reach(const cluster::Wiring& wiring, const agent::Reach& reach) {
    const auto& targets = wiring.agent.routes.at(reach.to.value);
    if ((groups_[wiring.group].reached[reach.to.value] = reach.agents == std::ssize(targets)))
      return;
    excuse([&](const Message& each) {
      return each.group == wiring.group &&
             std::ranges::count(targets, each.receiver, &cluster::RouteTarget::agent) > 0;
    });
  }

  void on_send(const cluster::Wiring& wiring, const cluster::Operation& send,
               std::optional<std::uint16_t> cause) {
    const auto route = wiring.agent.routes.find(static_cast<std::uint16_t>(send.id));
    if (route == wiring.agent.routes.end()) return;
    const bool is_certain =
        groups_[wiring.group].reached[route->first] &&
        (send.kind == cluster::Operation::Kind::Send || route->second.size() == 1);
    for (const cluster::RouteTarget& target : route->second) {
      const std::uint64_t id = id_of(target.agent, target.port, send.text);
      if (!sent_.insert(id).second) {
        under_way_.remove_if([&](const Message& each) { return each.id == id; });
      } else if (const auto slot =
                     is_certain ? slot_of(wiring, target.agent, send.text) : std::nullopt) {
        under_way_.push_back({id, base::shown(send.text), wiring.group, cause, target.agent, *slot,
                              !run_.world().idle(), !wiring.plan.is_durable()});
      }
    }
  }

  void on_delivery(const cluster::Wiring& wiring, const agent::Delivery& delivery) {
    const auto arrived = std::ranges::find(
        under_way_, id_of(wiring.plan.agent, delivery.port.value, delivery.contents), &Message::id);
    if (arrived == under_way_.end()) return;
    if (!arrived->overtaken_by.empty() && !is_excused(*arrived))
      run_.fail(fmt::format("{} arrived after the later \"{}\"", describe(*arrived),
                            arrived->overtaken_by));
    for (auto earlier = under_way_.begin(); earlier != arrived; ++earlier) {
      if (earlier->receiver != arrived->receiver || earlier->slot != arrived->slot) continue;
      const bool same_key = earlier->cause && earlier->cause == arrived->cause &&
                            groups_[earlier->group].agent == groups_[arrived->group].agent;
      if (earlier->group == arrived->group && !is_excused(*earlier))
        run_.fail(fmt::format("{} was lost or overtaken by \"{}\", although Reach never fell",
                              describe(*earlier), arrived->text));
      else if (same_key)  // its shard may yet be told that it is in doubt
        earlier->overtaken_by = arrived->text;
    }
    under_way_.erase(arrived);
  }

  ServiceRun& run_;
  std::map<cluster::GroupId, Group> groups_;
  std::list<Message> under_way_;    // those that must arrive, in the order of their sending
  std::set<std::uint64_t> sent_;    // ids
  std::set<std::string> stopped_;   // agents whose Start has failed
  std::set<std::string> restored_;  // agents
};

}  // namespace

std::unique_ptr<Plugin> make_message_checker(ServiceRun& run) {
  return std::make_unique<MessageChecker>(run);
}

}  // namespace ovid::service_sim
