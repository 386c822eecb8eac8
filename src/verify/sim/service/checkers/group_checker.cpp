#include "verify/sim/service/checkers/group_checker.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "replication/cluster/layout/controller.hpp"

namespace ovid::service_sim {

using cluster::BoxNumber;
using cluster::GroupId;
using Op = cluster::Operation::Kind;

void GroupChecker::saw_layout(const cluster::Layout& layout) {
  if (layout_.grid != 0 && layout.grid != layout_.grid) broken("a second grid was founded");
  if (layout.version == layout_.version && layout != layout_)
    broken("two layouts have the same version");
  if (layout.version > layout_.version) layout_ = layout;
}

void GroupChecker::saw_report(BoxNumber box, const cluster::Report& report) {
  reports_[box] = report;
  for (const auto& [id, status] : report.replicas) {
    if (status.cause != cluster::Cause::None && status.cause != cluster::Cause::Switching &&
        layout_.groups.contains(id))
      broken(layout_.group_name(id) + " " + status.problem);
    Group& group = groups_[id];
    if (!status.settled || status.epoch <= group.settled_epoch) continue;
    group.settled_epoch = status.epoch;
    group.memberships = {status.voters,
                         group.memberships.empty() ? status.voters : group.memberships.back()};
  }
}

void GroupChecker::proposed(GroupId group, const cluster::Voters& voters) {
  groups_[group].memberships.push_back(voters);
}

void GroupChecker::decided(GroupId group, paxos::Slot slot, std::string_view command) {
  const std::uint64_t hash = base::text_hash(command);
  if (groups_[group].log.emplace(slot, hash).first->second != hash &&
      layout_.groups.contains(group))
    broken(fmt::format("replicas of {} applied different commands in slot {}",
                       layout_.group_name(group), slot));
}

void GroupChecker::called(const std::string& agent, const std::string& request) {
  Text& text = texts_[{agent, request}];
  if (on_call) on_call(agent, request);
  text.is_call = true;
  ++text.undelivered;
}

void GroupChecker::returned(const std::string& agent, const std::string& request,
                            const cluster::Result& result) {
  Text& text = texts_[{agent, request}];
  if (result.outcome == cluster::Outcome::NotExecuted && --text.undelivered < 0)
    broken(fmt::format("{} executed \"{}\", but the caller was told otherwise", agent,
                       base::shown(request)));
  if (result.outcome == cluster::Outcome::Replied && text.delivered &&
      !text.replies.contains(result.text))
    broken(fmt::format("the caller of \"{}\" got \"{}\", which {} did not reply to it",
                       base::shown(request), base::shown(result.text), agent));
}

void GroupChecker::check_delivery(const cluster::Wiring& wiring, const agent::Delivery& delivery,
                                  const cluster::Step& step, bool is_read) {
  const std::string& name = wiring.plan.agent;
  const cluster::Kind* kind = wiring.find_kind(wiring.agent.type);
  const agent::Scope scope = cluster::scope_of(kind, delivery.contents);
  if (scope.split != agent::Split::Never) return;  // it may be a part of what was sent
  if (!cluster::covers(wiring.plan.slots, scope.slots))
    broken(fmt::format("{} got \"{}\" for a slot that it does not own",
                       wiring.layout.group_name(wiring.group), base::shown(delivery.contents)));
  if (kind->is_internal(delivery.contents)) return;  // No client has sent it.
  Text& text = texts_[{name, std::string(delivery.contents)}];
  text.delivered = true;
  if (!scope.read_only && --text.undelivered < 0)
    broken(fmt::format("{} got \"{}\" more often than it was sent", name,
                       base::shown(delivery.contents)));
  if (is_read)
    text.replies.insert(step.operations.front().text);
  else if (text.is_call && !wiring.reserved_ports.contains(delivery.port.value))
    groups_[wiring.group].open_calls.emplace(delivery.port.value, delivery.contents);
}

void GroupChecker::record(const cluster::Wiring& wiring, const cluster::Operation& operation) {
  Group& group = groups_[wiring.group];
  if (operation.kind == Op::Checkpoint) group.disk = base::text_hash(operation.text);
  if (operation.kind == Op::Append) group.disk = base::text_hash(operation.text, group.disk);
  if (operation.kind != Op::Send && operation.kind != Op::SendOne) return;
  const auto id = static_cast<std::uint16_t>(operation.id);
  if (const auto call = group.open_calls.extract(id))
    texts_[{wiring.plan.agent, call.mapped()}].replies.insert(operation.text);
  if (wiring.agent.routes.contains(id))
    for (const cluster::RouteTarget& target : wiring.agent.routes.at(id))
      ++texts_[{target.agent, operation.text}].undelivered;
}

void GroupChecker::stepped(const cluster::Machine& machine, const cluster::Input& input,
                           const cluster::Step& step, bool is_read) {
  const cluster::Wiring& wiring = machine.wiring();
  const std::string& name = wiring.plan.agent;
  Group& group = groups_[wiring.group];
  if (step.end == cluster::Step::End::Failure && !step.failure.ends_with(kExpectedException)) {
    if (!failed_step_) failed_step_ = {name, cluster::text_of(input), step.failure};
    if (!is_traced) report_failed_step();
    return;
  }
  if (machine.state().steps == 1 && !is_read && wiring.plan.is_durable()) {
    if (group.first_layout != 0 && group.first_layout != wiring.layout.version)
      broken("replicas of " + name + " started from different layouts");
    group.first_layout = wiring.layout.version;
  }
  std::uint64_t& seen = group.steps[machine.state().life];
  if (!is_read && machine.state().steps <= seen) return;
  if (!is_read) seen = machine.state().steps;

  if (const auto* boot = std::get_if<cluster::Boot>(&input)) {
    std::uint64_t disk = 0;
    for (const base::Bytes& value : boot->image.values) disk = base::text_hash(value.view(), disk);
    if (disk != group.disk) broken(name + " recovers state that it did not write");
    group.open_calls.clear();
    std::vector<std::string_view> appended;
    on_step_(name, boot->event(appended), step);
  } else if (const auto* event = std::get_if<agent::Event>(&input)) {
    if (const auto* delivery = std::get_if<agent::Delivery>(event))
      check_delivery(wiring, *delivery, step, is_read);
    // A deposed leader may serve a read at an earlier point of the log, within the call's duration.
    if (machine.state().steps == seen && (!is_read || !layout_.change))
      on_step_(name, *event, step);
  }
  if (!is_read)
    for (const cluster::Operation& each : step.operations) record(wiring, each);
}

void GroupChecker::report_failed_step(const std::string& input) {
  if (failed_step_)
    broken(fmt::format("agent {} at \"{}\": {}", failed_step_->agent,
                       input.empty() ? failed_step_->input : input, failed_step_->failure));
}

bool GroupChecker::survives(GroupId group, const cluster::GroupPlan& plan, BoxNumber victim) {
  if (!plan.is_durable() || !plan.is_on(victim)) return true;
  std::vector<cluster::Voters> memberships = groups_[group].memberships;
  if (groups_[group].settled_epoch == 0) memberships.push_back(plan.founders);
  cluster::Voters& planned = memberships.emplace_back();
  for (const BoxNumber box : plan.boxes) {
    const cluster::ReplicaStatus* status = status_of(reports_, box, group);
    planned[box] = status && status->epoch > 0 ? status->id : 0;
  }
  return std::ranges::all_of(memberships, [&](const cluster::Voters& voters) {
    const auto intact = std::ranges::count_if(voters, [&](const auto& voter) {
      return voter.first != victim && voter.second != 0 && !wiped_.contains(voter.second);
    });
    return 2 * intact > std::ssize(voters);
  });
}

bool GroupChecker::permit_wipe(BoxNumber box) {
  const auto survive = [&](const cluster::GroupPlans& plans) {
    return std::ranges::all_of(
        plans, [&](const auto& each) { return survives(each.first, each.second, box); });
  };
  if (layout_.grid == 0 || !survive(layout_.groups) ||
      (layout_.change && !survive(layout_.change->goals)))
    return false;
  wiped(box);
  return true;
}

void GroupChecker::wiped(BoxNumber box) {
  wiped_.insert(reports_[box].stamp.store);
  for (const auto& [group, status] : reports_[box].replicas) wiped_.insert(status.id);
  reports_.erase(box);
}

std::optional<std::string> GroupChecker::unsettled() const {
  if (layout_.grid == 0) return "the grid is not founded";
  if (layout_.change) return "the change is not complete (" + progress_of(layout_, reports_) + ")";
  for (const auto& [id, plan] : layout_.groups) {
    if (!leader_of(reports_, id)) return layout_.group_name(id) + " has no leader";
    for (const BoxNumber box : plan.boxes) {
      const cluster::ReplicaStatus* status = status_of(reports_, box, id);
      if (!status || !status->votes(box) || status->configured < layout_.version)
        return fmt::format("the replica of {} on box {} has not caught up", layout_.group_name(id),
                           layout_.box_name(box));
    }
  }
  return std::nullopt;
}

}  // namespace ovid::service_sim
