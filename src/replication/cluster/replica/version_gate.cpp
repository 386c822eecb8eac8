#include "replication/cluster/replica/version_gate.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "replication/cluster/layout/agent_versions.hpp"

namespace ovid::cluster {
namespace {

constexpr base::Duration kTrialInterval = std::chrono::seconds(5);
constexpr base::Duration kYieldFor = std::chrono::seconds(30);
constexpr std::size_t kTrialFailureBytesMax = 1000;

}  // namespace

template <typename Predicate>
std::size_t VersionGate::count_peers(const Applier& applier, Predicate holds) const {
  std::size_t count = 0;
  for (const auto& [box, id] : applier.position().voters) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box != box_.self && peer && peer->id == id && peer->epoch > 0 &&
        box_.up.at(box).disk != DiskHealth::Blocked && holds(*peer))
      ++count;
  }
  return count;
}

void VersionGate::installed() {
  has_installed_ = true;
  retry_at_ = {};
}

std::string VersionGate::awaited_route(const Applier& applier) const {
  const Spec& spec = box_.latest.spec;
  const auto agent = spec.agents.find(applier.plan().agent);
  if (agent == spec.agents.end() || applier.code().version < applier.logged_version()) return {};
  return missing_route(spec, agent->first, *box_.settings.find_kind(agent->second.type));
}

bool VersionGate::is_switch_held(const Applier& applier) const {
  const AgentVersion own = applier.code().version;
  return own > applier.logged_version() && is_held(box_.latest, applier.plan().agent, own);
}

void VersionGate::fail(const Applier& applier, Problem problem) {
  if (problem.text != failure_.text) applier.note(base::Severity::Error, problem.text);
  failure_ = std::move(problem);
}

void VersionGate::try_start(Applier& applier, bool about_to_lead) {
  if (const std::string route = awaited_route(applier); !route.empty()) {
    tried_.reset();
    return fail(applier,
                {Cause::CannotStart, route + "; add it to the file, and run `ovid apply`"});
  }
  if (const std::string_view why = applier.executor().start_failure(); !why.empty())
    return fail(applier,
                {Cause::CannotStart,
                 fmt::format("version {} cannot start from its snapshot: {}; correct the "
                             "program and restart the box",
                             applier.code().version, base::truncated(why, kTrialFailureBytesMax))});
  const MachineState& state = applier.machine().state();
  // A group that has never started has no earlier version that could go on.
  if (state.version >= applier.code().version || state.phase == Phase::New) {
    tried_.reset();
    failure_ = {};
    return;
  }
  const std::pair input(state.steps, box_.latest.version);
  const bool is_new = tried_ != input || failure_.cause == Cause::HeldBack;
  if (tried_ && !(is_new && (has_failed() ? box_.now() >= retry_at_ : about_to_lead))) return;
  tried_ = input;
  retry_at_ = box_.now() + kTrialInterval;
  Problem trial = applier.executor().try_start();
  if (trial.cause == Cause::None) {
    failure_ = {};
    return;
  }
  box_.count_state("new version cannot start");
  trial.text =
      trial.cause == Cause::HeldBack
          ? fmt::format("version {} {}; correct the program and restart the box",
                        applier.code().version, trial.text)
          : fmt::format("version {} cannot start from the state that version {} has saved: {}",
                        applier.code().version, state.version,
                        base::truncated(trial.text, kTrialFailureBytesMax));
  fail(applier, std::move(trial));
}

bool VersionGate::is_due(const Applier& applier) const {
  const AgentVersion own = applier.code().version;
  const Voters& voters = applier.position().voters;
  if (own <= applier.logged_version() || has_failed() || is_switch_held(applier) ||
      !voters.contains(box_.self))
    return false;
  if (!tried_ && applier.machine().state().phase != Phase::New) return false;
  const std::size_t others = count_peers(applier, [own](const ReplicaStatus& peer) {
    return peer.code.version >= own && peer.code.failure.empty() && !peer.code.is_held;
  });
  return 2 * (others + 1) > voters.size();
}

WorkerState VersionGate::worker_state(const Applier& applier) const {
  if (!box_.settings.worker_state || !applier.machine().is_keyed()) return WorkerState::Ready;
  const auto agent = box_.latest.spec.agents.find(applier.plan().agent);
  if (agent == box_.latest.spec.agents.end()) return WorkerState::Ready;
  return box_.settings.worker_state(agent->first, agent->second.type);
}

CodeStatus VersionGate::status(const Applier& applier) const {
  return {.version = applier.code().version,
          .hash = applier.code().hash,
          .logged = applier.logged_version(),
          .needed = applier.needed_version(),
          .deferred = applier.is_deferring() ? applier.executed() : 0,
          .lineage = applier.lineage(),
          .is_due = is_due(applier),
          .failure = failure_.text,
          .is_held = is_switch_held(applier),
          .worker = worker_state(applier)};
}

bool VersionGate::may_lead(const Applier& applier) const {
  const AgentVersion own = applier.code().version;
  if (applier.is_deferring() || own < applier.logged_version()) return false;
  if (own == applier.logged_version()) return !has_failed();
  if (!is_due(applier)) return false;
  if (!applier.executor().replays_inputs()) return true;
  // A replica with a later version has executed nothing, so its state is that of its snapshot.
  const std::size_t holders = count_peers(applier, [&](const ReplicaStatus& peer) {
    return peer.code.version >= own && peer.code.is_durable &&
           peer.executed() >= applier.position().next;
  });
  return 2 * (holders + 1) > applier.position().voters.size();
}

bool VersionGate::has_successor(const Applier& applier) const {
  return count_peers(applier, [&](const ReplicaStatus& peer) {
           return peer.code.is_due && peer.code.version > applier.code().version &&
                  peer.code.worker <= worker_state(applier);
         }) > 0;
}

bool VersionGate::yields_to_other_code(const Applier& applier, bool leads) {
  const auto has_other_code = [code = applier.code()](const ReplicaStatus& peer) {
    return peer.code.version == code.version && peer.code.hash != code.hash && peer.is_ready();
  };
  if (leads && applier.executor().has_own_transcripts() &&
      applier.machine().state().cause == Cause::CannotStart &&
      count_peers(applier, has_other_code) > 0)
    yields_until_ = box_.now() + kYieldFor;
  return box_.now() < yields_until_;
}

/// A voter cannot lead while it loads a snapshot, so all others must be up and fit to do so.
bool VersionGate::should_adopt(const Applier& applier, const LogTail& tail,
                               BoxNumber leader) const {
  const ReplicaStatus& led = *status_of(box_.up, leader, group_);
  if (leader == box_.self || !applier.has_logged_version() || has_failed() ||
      led.code.logged != applier.logged_version() || led.code.lineage == applier.lineage())
    return false;
  // Within a level, all programs compute the same state.
  if (applier.is_leveled() && !tail.differs_from(led)) return false;
  const Voters& voters = applier.position().voters;
  return voters.size() - voters.count(box_.self) ==
         count_peers(applier, [code = applier.code()](const ReplicaStatus& peer) {
           return peer.code.version == code.version && peer.code.hash == code.hash &&
                  peer.is_eligible();
         });
}

std::optional<BoxNumber> VersionGate::donor(const Applier& applier, const LogTail& tail) {
  if (!applier.executor().replays_inputs()) return std::nullopt;
  const Code code = applier.code();
  const auto leader = leader_of(box_.up, group_);
  if (!applier.is_deferring()) {
    // Followers begin one after the other, so that each sees whether another one has.
    const Voters& voters = applier.position().voters;
    const auto rank = std::distance(voters.begin(), voters.lower_bound(box_.self));
    adopt_at_ = leader && should_adopt(applier, tail, *leader)
                    ? std::min(adopt_at_, box_.now() + 2 * rank * kTick)
                    : base::kNever;
    return box_.now() >= adopt_at_ ? leader : std::nullopt;
  }
  // Before a switch, the snapshot must follow the last input of the old version.
  const bool is_switching = !leader && code.version > applier.logged_version() &&
                            (is_due(applier) || has_failed() ||
                             count_peers(applier, [](auto& peer) { return peer.code.is_due; }) > 0);
  const bool has_failed_on_old_state = has_failed() && !has_installed_;
  const bool is_full = applier.executor().deferred_bytes() >
                       std::max(box_.settings.tuning.snapshot_bytes, applier.state_bytes());
  const bool could_execute =
      applier.has_logged_version() && applier.executor().start_failure().empty();
  if (!could_execute && !is_switching && !has_failed_on_old_state && !is_full) return std::nullopt;
  std::optional<BoxNumber> best;
  paxos::Slot reached = applier.executed();
  for (const BoxNumber box : box_.latest.groups.at(group_).hosts()) {
    const ReplicaStatus* peer = status_of(box_.up, box, group_);
    if (box == box_.self || !peer || peer->executed() <= reached) continue;
    reached = peer->executed();
    best = box;
  }
  return best;
}

bool VersionGate::is_setback(const Applier& applier, const ReplicaStatus& peer) {
  return peer.executed() < applier.executed() && peer.code.needed != applier.code().version;
}

}  // namespace ovid::cluster
