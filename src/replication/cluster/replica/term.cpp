#include "replication/cluster/replica/term.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

/// A replica that is at most this far behind has caught up.
constexpr std::size_t kCaughtUpTicks = 4;
/// The reports of a distant replica are always older. It has caught up once it has stayed within
/// the first number of ticks for the second.
constexpr std::size_t kDistantLagTicks = 20;
constexpr int kSteadyLagTicks = 50;
/// Between attempts to start a stopped agent, or to repeat a failed import.
constexpr int kRetryTicks = 25;
/// How long calls wait for the routes of an agent that has just started.
constexpr base::Duration kConnectTimeout = std::chrono::seconds(1);
/// After such a wait has timed out, no call waits for this long.
constexpr base::Duration kConnectWaitInterval = std::chrono::seconds(10);
/// For so long after its last internal call, a box shares the time for background work.
constexpr base::Duration kSenderTimeout = std::chrono::milliseconds(500);
constexpr base::Duration kDiscardWarningInterval = std::chrono::seconds(10);
/// Steps of this cost make a commit cheap by comparison, and so earn a further pipeline slot.
constexpr base::Duration kCostPerPipelineSlot = std::chrono::milliseconds(2);
/// In the pending entries: stands for the timers that are due when the entry before it is added.
constexpr std::string_view kDueTimers = "due timers";

}  // namespace

Term::Term(Context& box, Applier& applier, const Confirm& identity, GroupMetrics& metrics)
    : box_(box),
      applier_(applier),
      metrics_(metrics),
      group_(identity.group),
      reads_(box, applier, identity, metrics),
      transmitter_(box, applier.machine()),
      importer_(box, applier.machine()),
      timekeeper_(box, applier),
      incarnation_(applier.machine().state().incarnation),
      last_part_(applier.position().part),
      level_(applier.machine().state().level),
      configured_(applier.machine().wiring().layout),
      label_{box.latest.grid, group_, level_,
             applier.machine().state().phase == Phase::New ? 0 : configured_.version,
             applier.machine().state().timestamp.time},
      recent_{applier.position().next} {
  ahead_ = applier.prepare_to_lead();
  if (!applier.has_logged_version()) switch_ = {applier.code().version, applier.code().hash};
  raise_level();
  const Phase phase = applier.machine().state().phase;
  if (applier.plan().agent != kController &&
      (phase == Phase::New || phase == Phase::Stopped || switch_)) {
    if (phase == Phase::New) configured_ = {};  // a log begins with a layout
    configure(box.latest);
    propose(tagged(Restart{{box.next()}}));
  }
  review();
}

void Term::check_invariants() const {
  const Tuning& tuning = box_.settings.tuning;
  base::check((pending_.empty() && delayed_.empty()) == (pending_bytes_ == 0),
              "pending bytes add up");
  base::check(proposed_.size() <= std::max(tuning.pipeline_slots, kKeyedPipelineSlotsMax),
              "the pipeline is bounded");
  base::check(proposed_.empty() || proposed_.back().part == last_part_,
              "the next batch follows the last proposed one");
  base::check(unshared_bytes_ < tuning.chunk_bytes, "each chunk of batches shares its table");
  base::check(!postponed_at_ || (ahead_ && (continues_timer_ || !pending_.empty())),
              "a postponed step keeps its entry");
  base::check(label_.level <= level_ && label_.configured <= configured_.version,
              "a label names only what has been proposed");
  base::check(!switch_ || proposed_.empty(), "a switch of the version is the first entry");
  base::check(!closed_ || next_voters_, "only a change of voters closes a term");
  base::check(!recent_.empty() && recent_.size() <= kDistantLagTicks &&
                  recent_.back() <= applier_.position().next,
              "newcomers are compared with a recently applied slot");
  importer_.check_invariants();
}

void Term::propose(std::string entry) {
  timekeeper_.expect_step();
  if (burst_.is_under_way(latest().state())) timekeeper_.expect_timer();
  enqueue(std::move(entry));
}

void Term::enqueue(std::string entry) {
  pending_bytes_ += pending_.emplace_back(std::move(entry)).size();
}

void Term::offer(std::string_view entry, Version routed, bool has_inputs) {
  raise_level();  // its sender may know of the new level already
  routed_ = std::max(routed_, routed);
  configure(box_.latest);
  const std::size_t limit = box_.settings.tuning.queue_bytes;
  if (pending_bytes_ >= limit) return box_.count_state("input dropped by a full queue");
  has_inputs ? propose(std::string(entry)) : enqueue(std::string(entry));
}

void Term::raise_level() {
  if (level_ >= box_.latest.level) return;
  level_ = box_.latest.level;
  propose(tagged(RaiseLevel{level_}));
}

bool Term::configure(const Layout& layout) {
  const bool is_needed = routed_ > configured_.version || applier_.plan().agent == kController;
  if (layout.version <= configured_.version || (layout.version == skipped_ && !is_needed))
    return false;
  Layout part = layout_for(layout, group_);
  if (!is_needed && !differ(configured_, part)) {
    skipped_ = layout.version;
    return false;
  }
  const bool has_new_move = part.move != configured_.move;
  configured_ = std::move(part);
  enqueue(tagged(Configure{configured_}));
  if (has_new_move && takes_part_in_move() && !configured_.groups.at(group_).paused &&
      applier_.next_timer() <= box_.now()) {
    enqueue(std::string(kDueTimers));
    timekeeper_.expect_timer();
  }
  return true;
}

const Machine& Term::committed() const {
  return applier_.machine();
}

base::Time Term::next_timer() const {
  return std::min({timekeeper_.deadline(), burst_.deadline(box_.now()),
                   pauses_timers() ? base::kNever : applier_.next_timer()});
}

bool Term::takes_part_in_move() const {
  const std::optional<SlotMove>& move = configured_.move;
  return move && (move->from == group_ || move->to == group_);
}

bool Term::expires_by_timer() const {
  return applier_.plan().agent != kController &&
         box_.settings.find_kind(applier_.machine().wiring().agent.type)->expires_by_timer;
}

/// A timer could change a key that has been copied, so during a move timers fire only in the batch
/// of a new layout: after one range has switched, and before the next is exported. Expiry goes on,
/// because the copy of a key has its deadline.
bool Term::pauses_timers() const {
  // At earlier levels, the last page of a collection does not set the timer again.
  if (importer_.has_entries() && level_ < agent::kLabeledLevel) return true;
  return ((takes_part_in_move() || importer_.has_entries()) && !expires_by_timer()) ||
         configured_.groups.at(group_).fenced || configured_.groups.at(group_).paused;
}

void Term::receive(const Requests& requests, std::string_view message) {
  // Without any response, the box would soon take the group for unavailable.
  if (is_waiting())
    box_.post_results(requests.box,
                      Results{group_, requests.box, requests.incarnation, requests.session});
  offer(message, requests.calls.empty() ? 0 : requests.calls.back().routed,
        !requests.calls.empty());
}

/// The entries keep their places, because the timekeeper counts them.
void Term::receive(BoxNumber from, const Withdrawal& withdrawal) {
  const auto& sessions = latest().state().calls.sessions();
  const std::uint64_t executed = sessions.contains(from) ? sessions.at(from).executed : 0;
  std::map<std::uint64_t, std::uint64_t> predecessors;  // of the dropped calls
  for (std::string& entry : pending_) {
    if (!entry.starts_with(Requests::kName)) continue;
    auto requests = std::get<Requests>(decode_stored<Entry>(entry));
    if (requests.box != from || requests.incarnation != withdrawal.incarnation) continue;
    // The group would refuse calls that come after one which it has never got.
    if (const auto dropped = predecessors.find(requests.after); dropped != predecessors.end())
      requests.after = dropped->second;
    // The call of a postponed step stays, because no other may get the time of that step.
    const bool is_postponed = postponed_at_ && !continues_timer_ && &entry == &pending_.front();
    std::uint64_t previous = requests.after;
    for (const Request& call : std::exchange(requests.calls, {})) {
      if (withdrawal.numbers.contains(call.number) && !(is_postponed && previous <= executed)) {
        predecessors[call.number] = previous;
        box_.count_state("withdrawn call dropped");
      } else {
        previous = requests.calls.emplace_back(call).number;
      }
    }
    if (predecessors.empty()) continue;
    pending_bytes_ -= std::exchange(entry, tagged(requests)).size();
    pending_bytes_ += entry.size();
  }
}

void Term::receive(const Packet& packet, std::string_view message) {
  if (transmitter_.receive(packet))
    offer(message, packet.messages.empty() ? 0 : packet.routed, !packet.messages.empty());
}

void Term::receive(BoxNumber from, const Listen& listen) {
  listening_[from] = listen;
  send_notices();
}

void Term::send_notices() {
  std::erase_if(listening_, [this](const auto& each) {
    const auto& [box, listen] = each;
    if (listen.next >= applier_.notices().end()) return false;
    box_.post(box, tagged(applier_.notices().read(listen, box_.now())));
    return true;
  });
}

std::optional<base::PieceStream> Term::export_move(Version move) try {
  const auto& fenced = applier_.machine().wiring().layout.move;
  if (!fenced || fenced->id != move || latest().wiring().layout.move != fenced || !applier_.warm())
    return std::nullopt;
  MoveHeader header{latest().state().calls.borrowed_ports(fenced->slots)};
  header.version = applier_.code().version;
  if (latest().state().uses_time) {
    header.time = latest().state().timestamp.time;
    header.time->elapsed = std::max(header.time->elapsed, timekeeper_.estimate().elapsed);
  }
  base::PieceStream values(base::Rope{base::Bytes::of(encode(header))});
  values.append(applier_.executor().export_slots(fenced->slots));
  return values;
} catch (const std::exception& error) {
  const std::string failure = std::string("export_slots threw: ") + error.what();
  applier_.note(base::Severity::Error, failure);
  applier_.record_move_failure(failure);
  return std::nullopt;
}

void Term::commit(std::string_view command) {
  applier_.apply(command, &outputs_, false);
  if (outputs_.asked_time) timekeeper_.expect_use();
  has_outputs_ = true;
  if (proposed_.empty() || proposed_.front().part != applier_.position().part) return;
  if (auto& table = proposed_.front().table) applier_.executor().share_table(*std::move(table));
  // A continuation has computed the timer's delay from an old time, so it would fire late.
  if (proposed_.front().continues_timer) applier_.make_timers_due();
  const base::Duration took = box_.now() - proposed_.front().at;
  proposed_.pop_front();
  ++metrics_.commits;
  metrics_.commit_time += took;
  for (std::size_t i = 0; i < metrics_.commits_within.size(); ++i)
    if (took <= std::chrono::microseconds(GroupMetrics::kCommitBucketsUs[i]))
      ++metrics_.commits_within[i];
}

void Term::release() {
  if (!timekeeper_.lacks_anchors()) release_all();
}

void Term::release_all() {
  if (!std::exchange(has_outputs_, false)) return;
  send_notices();
  Outputs outputs = std::exchange(outputs_, {});
  metrics_.failed_steps += outputs.failed_steps;
  for (const auto& [discard, count] : outputs.discards) {
    metrics_.discarded += count;
    unlogged_discards_[discard] += count;
  }
  for (auto& [session, results] : outputs.results) {
    results.group = group_;
    for (auto& [number, result] : results.results) box_.park_if_large(results.box, result);
    const BoxNumber caller = results.box;
    if (!results.costs.empty()) results.senders = count_sender(caller);
    box_.post_results(caller, std::move(results));
  }
  transmitter_.send(outputs.packets);
  for (auto& [effect, fields] : outputs.local) {
    if (std::holds_alternative<agent::CrashNode>(effect)) log_discards();
    if (const auto* note = std::get_if<agent::Note>(&effect))
      applier_.note(note->severity, note->text, fields);
    else
      box_.perform(std::move(effect));
  }
}

void Term::log_discards() {
  if (!unlogged_discards_.empty()) next_discard_warning_ = box_.now() + kDiscardWarningInterval;
  for (const auto& [discard, count] : std::exchange(unlogged_discards_, {}))
    applier_.note(base::Severity::Warning,
                  fmt::format("discarded {} to {}: {}", base::counted(count, "message"),
                              discard.receiver, discard.explanation()));
}

std::uint64_t Term::count_sender(BoxNumber box) {
  senders_[box] = box_.now();
  std::erase_if(senders_,
                [this](const auto& each) { return each.second + kSenderTimeout < box_.now(); });
  return senders_.size();
}

/// A large batch, or a queue of large calls, may take seconds, in which the boxes would take the
/// group for unavailable. Each part that is decided shows that it has a majority.
void Term::report_progress() {
  const bool is_slow = (!proposed_.empty() && proposed_.front().at + kTick < box_.now()) ||
                       pending_bytes_ >= box_.settings.tuning.batch_bytes;
  if (!is_slow || recent_.back() == applier_.position().next) return;
  const auto& sessions = applier_.machine().state().calls.sessions();
  for (const auto& [box, report] : box_.up) {
    const auto session = sessions.find(box);
    box_.post_results(box,
                      session == sessions.end()
                          ? Results{group_, box}
                          : Results{group_, box, session->second.incarnation, session->second.id});
  }
}

void Term::review() {
  has_outputs_ = true;  // a peer may have a new leader
  raise_level();
  configure(box_.latest);
  importer_.review();
  if (applier_.settled() && !next_voters_ &&
      configured_.version == applier_.machine().wiring().layout.version)
    review_voters();
}

bool Term::is_within(const ReplicaStatus& status, std::size_t ticks) const {
  return status.epoch > 0 &&
         status.applied >= recent_[recent_.size() - std::min(ticks, recent_.size())];
}

void Term::count_steady_lags() {
  const auto before = std::exchange(steady_lags_, {});
  for (const auto& [box, report] : box_.up) {
    const ReplicaStatus* status = status_of(box_.up, box, group_);
    if (!status || !is_within(*status, kDistantLagTicks)) continue;
    int ticks = before.contains(box) ? before.at(box) : 0;
    if (ticks < kSteadyLagTicks && !is_within(*status, kCaughtUpTicks)) ++ticks;
    if (ticks > 0) steady_lags_[box] = ticks;
  }
}

bool Term::has_caught_up(BoxNumber box, const ReplicaStatus& status) const {
  const bool is_distant = steady_lags_.contains(box) && steady_lags_.at(box) == kSteadyLagTicks;
  return is_within(status, is_distant ? kDistantLagTicks : kCaughtUpTicks);
}

/// Nullopt unless every newcomer, and a majority of all, has caught up.
std::optional<Voters> Term::voters_for(const std::vector<BoxNumber>& boxes) const {
  const Voters& present = applier_.position().voters;
  Voters voters;
  std::size_t ready = 0;
  for (const BoxNumber box : boxes) {
    const ReplicaStatus* status = status_of(box_.up, box, group_);
    const bool is_ready = status && has_caught_up(box, *status);
    if (!is_ready && !present.contains(box)) return std::nullopt;
    voters[box] = is_ready ? status->id : present.at(box);
    ready += is_ready ? 1 : 0;
  }
  if (!can_any_lead(box_.up, group_, boxes, applier_.code().version)) return std::nullopt;
  return 2 * ready > boxes.size() ? std::optional(voters) : std::nullopt;
}

void Term::review_voters() {
  const Voters& present = applier_.position().voters;
  auto wanted = voters_for(applier_.plan().boxes);
  if (await_workers(box_.up, group_, applier_.plan().boxes, applier_.code().version))
    wanted.reset();
  if (!wanted) wanted = voters_for(boxes_of(present));  // lost disks are replaced meanwhile
  if (!wanted || *wanted == present) return;
  base::check(!wanted->empty() && applier_.settled(), "voters change only in a settled epoch");
  next_voters_ = wanted;
  box_.count_state(boxes_of(*wanted) == boxes_of(present) ? "wiped replica readmitted"
                                                          : "replicas moved");
  if (box_.settings.observer) box_.settings.observer->proposed(group_, *wanted);
}

void Term::tick() {
  if (box_.now() >= next_discard_warning_) log_discards();
  report_progress();
  recent_.push_back(applier_.position().next);
  if (recent_.size() > kDistantLagTicks) recent_.pop_front();
  count_steady_lags();
  reads_.tick();
  timekeeper_.tick();
  for (const GroupId peer : transmitter_.tick()) propose(tagged(Expire{peer}));
  if (++ticks_ % kRetryTicks != 0) return;
  if (applier_.machine().state().phase == Phase::Stopped &&
      latest().state().phase == Phase::Stopped)
    propose(tagged(Restart{{box_.next()}}));
  importer_.retry();
  if (!applier_.machine().state().obsolete.empty() && !takes_part_in_move())
    propose(tagged(Import{}));  // only repeats the drop
}

bool Term::add(Batch& batch, std::string_view entry) {
  base::check(!closed_, "a change of voters is the last entry of a term");
  // The wait counts as cost, so the calls behind a slow handler get a later timestamp.
  const base::Time began = postponed_at_.value_or(box_.now());
  const auto [steps, cost, is_complete, is_postponed] =
      ahead_ ? ahead_->run(decode_stored<Entry>(entry), box_.now() - began)
             : RunAhead::Transcript();
  const bool awaits_round = is_postponed && applier_.executor().instance().awaits_round();
  if (awaits_round) timekeeper_.require_fresh();
  postponed_at_ = is_postponed && !awaits_round ? std::optional(began) : std::nullopt;
  batch.cost += cost;
  batch.entries.string(entry).string(steps);
  batch.bytes += entry.size() + steps.size();
  if (entry.starts_with(RaiseLevel::kName))
    label_.level = std::get<RaiseLevel>(decode_stored<Entry>(entry)).level;
  if (entry.starts_with(Configure::kName))
    label_.configured = std::get<Configure>(decode_stored<Entry>(entry)).layout.version;
  if (entry.starts_with(Fire::kName) && is_complete && !steps.empty() && latest().is_keyed())
    burst_.note_fire(latest().state(), began,
                     box_.now() + std::min<base::Duration>(box_.turn_cost, kStepsCostMax));
  if (!is_complete) box_.count_state("entry continued in the next batch");
  return is_complete;
}

/// Whether calls should wait, because the messages that they cause would be dropped. An agent that
/// fails in every session never connects, so its restarts must not prolong the wait.
bool Term::is_connecting() {
  const MachineState& state = latest().state();
  if (!delayed_.empty() && box_.now() >= connect_deadline_)
    next_connect_wait_ = box_.now() + kConnectWaitInterval;
  if (std::exchange(incarnation_, state.incarnation) != state.incarnation && delayed_.empty() &&
      box_.now() >= next_connect_wait_)
    connect_deadline_ = box_.now() + kConnectTimeout;
  return box_.now() < connect_deadline_ && state.phase == Phase::Running &&
         std::ranges::any_of(latest().wiring().peers, [&](const auto& peer) {
           return !state.channels.session(peer.first).up && most_advanced(box_.up, peer.first);
         });
}

bool Term::add_due_timers(Batch& batch, std::string& entry) {
  // Those that do not fit wait for the next move.
  const std::size_t bytes_max = batch.bytes + box_.settings.tuning.batch_bytes;
  const base::Duration cost_max = batch.cost + kStepsCostMax;
  while (batch.bytes < bytes_max && batch.cost < cost_max) {
    const auto fire = applier_.take_due_timer();
    if (!fire) break;
    if (add(batch, tagged(*fire))) continue;
    pending_bytes_ -= std::exchange(entry, tagged(*fire)).size();
    pending_bytes_ += entry.size();
    return false;
  }
  return true;
}

Term::Batch Term::next_batch(const Timekeeper::Admission& admitted) {
  const std::size_t batch_bytes = box_.settings.tuning.batch_bytes;
  const Version configured = label_.configured;
  Batch batch;
  if (switch_) {
    add(batch, tagged(*std::exchange(switch_, std::nullopt)));
    if (applier_.machine().state().phase != Phase::New) box_.count_state("version switched");
  }
  if (admitted.timestamp) add(batch, tagged(*admitted.timestamp));
  for (std::size_t left = admitted.entries; left > 0; --left, pending_.pop_front()) {
    std::string& entry = pending_.front();
    if (entry == kDueTimers) {
      if (!add_due_timers(batch, entry)) break;
    } else if (batch.bytes >= batch_bytes || batch.cost >= kStepsCostMax) {
      break;
    } else if (entry.starts_with(Requests::kName) && label_.configured != configured) {
      break;  // so that damage to a layout, which boxes store too, costs no call
    } else if (entry.starts_with(Requests::kName) && !postponed_at_ &&
               (is_connecting() || !delayed_.empty())) {
      delayed_.push_back(std::move(entry));
      continue;
    } else if ((!entry.starts_with(Import::kName) || importer_.confirm_entry()) &&
               !add(batch, entry)) {
      break;
    }
    pending_bytes_ -= entry.size();
  }
  if (next_voters_) add(batch, tagged(ChangeVoters{*next_voters_}));
  closed_ = next_voters_.has_value();
  return batch;
}

void Term::propose_due_timers() {
  // Any time may have passed without a leader, and a restart has set the timers anew.
  if (!timekeeper_.is_stopped() && !std::exchange(has_checked_timers_, true) &&
      expires_by_timer()) {
    applier_.make_timers_due();
    reads_.await_timers();
  }
  while (const auto fire = applier_.take_due_timer()) {
    propose(tagged(*fire));
    timekeeper_.expect_timer();
    if (expires_by_timer()) reads_.expect_expiry(*fire);
  }
  if (const auto fire = burst_.take_entry(latest().state(), box_.now())) propose(tagged(*fire));
}

void Term::add_own_entries() {
  for (; !delayed_.empty() && !postponed_at_ && !is_connecting(); delayed_.pop_back()) {
    pending_.push_front(std::move(delayed_.back()));
    timekeeper_.expect_step();
  }
  const bool restarts = !pending_.empty() && pending_.front().starts_with(Restart::kName);
  if (!applier_.warm() && applier_.has_logged_version() &&
      latest().state().phase == Phase::Running && !restarts) {
    box_.count_state("agent restarted by a leader without its volatile state");
    pending_bytes_ += pending_.emplace_front(tagged(Restart{{box_.next()}})).size();
    timekeeper_.expect_step();
  }
  // One part at a time, so that calls for the other slots never wait behind a large import.
  const auto is_import = [](const std::string& entry) { return entry.starts_with(Import::kName); };
  if (importer_.is_ready() && std::ranges::none_of(pending_, is_import)) {
    propose(importer_.take_entry());
    // After a stale time, the group would not count an outage that follows the entry.
    if (importer_.has_time()) timekeeper_.require_fresh();
  }
}

/// Few slots make cheap steps share their commits. But a batch also ends at a limit of its cost, or
/// at a postponed step, and the worker would then be idle for most of a round trip.
bool Term::pipeline_has_room() const {
  const Tuning& tuning = box_.settings.tuning;
  if (proposed_.size() < (applier_.plan().is_durable() ? tuning.pipeline_slots : 1)) return true;
  if (!latest().is_keyed() || proposed_.size() >= kKeyedPipelineSlotsMax) return false;
  std::size_t bytes = 0;
  base::Duration cost = box_.now() - postponed_at_.value_or(box_.now());
  for (const Proposed& each : proposed_) {
    bytes += each.bytes;
    cost += each.cost;
  }
  const auto earned = static_cast<std::size_t>(cost / kCostPerPipelineSlot);
  return proposed_.size() < tuning.pipeline_slots + earned &&
         bytes < tuning.pipeline_slots * tuning.batch_bytes;
}

std::optional<Timekeeper::Admission> Term::admit() {
  // A postponed step is repeated at the time that its handler has seen. Later entries may have
  // arrived after that time was read.
  if (postponed_at_)
    return continues_timer_ ? std::nullopt : std::optional(Timekeeper::Admission{1});
  if (pending_.empty() && !next_voters_ && (applier_.settled() || !proposed_.empty()) &&
      !timekeeper_.wants_batch())
    return std::nullopt;
  return timekeeper_.admit(pending_.size(), proposed_.empty());
}

std::vector<std::string> Term::continue_timer() {
  if (!applier_.warm()) {  // The agent has to restart first, which sets its timer anew.
    postponed_at_.reset();
    return {};
  }
  // The layout that ends a pause may still be pending.
  const bool is_paused = pauses_timers() || label_.configured != configured_.version;
  if (!postponed_at_ && (is_paused || !burst_.may_continue(latest().state(), box_.now())))
    return {};
  base::check(latest().state().timestamp.is_fresh, "a continuation drops no anchors");
  box_.count_state("timer continued without a round");
  continues_timer_ = true;
  Batch batch;
  add(batch, tagged(burst_.next()));
  return seal(std::move(batch), label_);
}

std::vector<std::string> Term::take_proposals() {
  if (!pauses_timers()) propose_due_timers();
  const bool has_room = reads_.serve() && !closed_ && !is_waiting() && pipeline_has_room();
  if (has_room) add_own_entries();
  if (reads_.take_asked_time()) timekeeper_.expect_use();
  // A batch without a round would interrupt the burst.
  if (burst_.is_under_way(latest().state()) && !pending_.empty() && !timekeeper_.wants_batch())
    timekeeper_.expect_timer();
  timekeeper_.poll(pending_.size(), has_room, proposed_.empty());
  if (box_.settings.observer)
    box_.settings.observer->queued(pending_, reads_.batches(), box_.settings.tuning.queue_bytes);
  if (!has_room) return {};
  const auto admitted = admit();
  if (!admitted) return continue_timer();

  const std::size_t waiting = pending_.size();
  BatchLabel label = label_;
  if (admitted->timestamp) {
    label_.time = admitted->timestamp->time;
    label.time.reset();
    burst_.note_timestamp(box_.now());
  }
  continues_timer_ = false;
  Batch batch = next_batch(*admitted);
  timekeeper_.taken(waiting - pending_.size());
  return seal(std::move(batch), label);
}

std::vector<std::string> Term::seal(Batch batch, const BatchLabel& label) {
  const Tuning& tuning = box_.settings.tuning;
  const std::string bytes = batch.entries.take();
  if (box_.settings.observer) box_.settings.observer->batched(bytes, tuning.batch_bytes);
  std::vector<std::string> commands;
  for (std::size_t at = 0; at == 0 || at < bytes.size(); at += tuning.chunk_bytes) {
    const std::uint64_t parent = std::exchange(last_part_, box_.next());
    commands.push_back(encode(Part{
        parent, last_part_, at == 0, at + tuning.chunk_bytes >= bytes.size(),
        std::string_view(bytes).substr(at, tuning.chunk_bytes), ahead_ ? applier_.code().hash : 0,
        at == 0 && box_.labels_records() ? std::optional(label) : std::nullopt}));
  }
  proposed_.push_back({last_part_, box_.now(), bytes.size(), batch.cost, continues_timer_});
  if (proposed_.size() > tuning.pipeline_slots)
    box_.count_state("pipeline deepened by costly steps");
  if (latest().is_keyed() && (unshared_bytes_ += bytes.size()) >= tuning.chunk_bytes) {
    proposed_.back().table = latest().table();
    unshared_bytes_ = 0;
  }
  if (ahead_) ahead_->proposed(last_part_);
  return commands;
}

}  // namespace ovid::cluster
