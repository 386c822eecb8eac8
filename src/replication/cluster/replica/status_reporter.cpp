#include "replication/cluster/replica/status_reporter.hpp"

#include <utility>

#include <fmt/format.h>

#include "replication/cluster/replica/timekeeper.hpp"

namespace ovid::cluster {

void StatusReporter::update(const Parts& parts) {
  const Applier& applier = parts.applier;
  const LogPosition& at = applier.position();
  const MachineState& state = applier.machine().state();
  if (divergence_.empty()) divergence_ = applier.divergence();
  if (warning_.empty()) warning_ = applier.executor().warning();
  status_ = {.id = status_.id,
             .epoch = at.epoch,
             .voters = at.voters,
             .settled = applier.settled(),
             .retained = parts.tail.first(),
             .applied = at.next,
             .ballot = parts.log.is_ballot_pending() ? status_.ballot : parts.log.highest_ballot(),
             .leads = parts.term != nullptr,
             .follows = status_.follows,
             .priority = status_.priority,
             .configured = applier.configured(),
             .imported = state.imported,
             .bytes = applier.state_bytes(),
             .deliveries = state.deliveries,
             .digest = state.digest,
             .confirmed = parts.tail.confirmed(at.voters),
             .problem = state.problem.empty() ? divergence_ : state.problem,
             .flushed = applier.machine().flushed(),
             .connected = state.channels.connected(),
             .code = parts.code,
             .time = time_status(box_, applier),
             .warning = warning_,
             .stall = parts.stalls.report(box_.clocks.own().monotonic),
             .bid = status_.bid,
             .successor = status_.successor};
  if (status_.problem.empty()) status_.problem = applier.move_problem();
  status_.cause = state.cause;
  if (state.cause == Cause::None && !status_.problem.empty()) status_.cause = Cause::Other;
  if (!applier.is_deferring()) status_.failing = state.failures.text();
  if (parts.term && status_.failing.empty())
    status_.failing = parts.term->reads().failures().text();
}

void StatusReporter::update_empty() {
  status_.code.version = box_.code_of(group_).version;
}

void StatusReporter::report_held_back() {
  status_.cause = Cause::HeldBack;
  status_.problem = held_back_text(box_.settings.box) + held_back_remedy();
}

std::string StatusReporter::held_back_remedy() const {
  const std::string& agent = box_.latest.groups.at(group_).agent;
  const auto spec = box_.latest.spec.agents.find(agent);
  const std::uint64_t call = box_.quarantine.fatal_call(group_);
  if (call == 0 || spec == box_.latest.spec.agents.end() ||
      !box_.settings.find_kind(spec->second.type)->is_store)
    return "; correct the program and restart the box";
  return fmt::format(
      "; it died in call {0:016x}. If no majority is left, stop its boxes, move the directories "
      "aside, start the boxes empty, and run `ovid restore FILE {1} DIRECTORY... --skip-call "
      "{0:016x}`",
      call, agent);
}

bool StatusReporter::take_urgent_change(const Parts& parts) {
  const Machine& machine = parts.applier.machine();
  const Urgent urgent{.epoch = parts.applier.position().epoch,
                      .settled = parts.applier.settled(),
                      .round = parts.log.highest_ballot().round,
                      .phase = parts.log.leader().phase(),
                      .leads = parts.term != nullptr,
                      .configured = machine.wiring().layout.version,
                      .imported = machine.state().imported,
                      .flushed = machine.flushed(),
                      .used = machine.state().deliveries > 0,
                      .priority = status_.priority,
                      .follows = status_.follows,
                      .code = parts.code};
  return std::exchange(announced_, urgent) != urgent;
}

void StatusReporter::record_divergence(const Applier& applier, BoxNumber other) {
  if (!divergence_.empty()) return;
  divergence_ =
      fmt::format("is not deterministic: the replicas on boxes {} and {} had different effects",
                  box_.settings.box, box_.latest.box_name(other));
  applier.note(base::Severity::Error, divergence_);
}

bool StatusReporter::record_leader() {
  const auto leader = leadership_of(box_.up, group_);
  return leader && std::exchange(leader_, leader->box) != leader->box;
}

}  // namespace ovid::cluster
