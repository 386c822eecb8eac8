#include "cluster/replica/term.hpp"

#include <chrono>
#include <cstddef>

#include "cluster/layout/codec.hpp"
#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

/// A replica that is at most this far behind has caught up.
constexpr std::size_t kCaughtUpTicks = 4;
/// Between attempts to start a stopped agent, or to repeat a failed import.
constexpr int kRetryTicks = 25;
/// How long calls wait for the routes of an agent that has just started.
constexpr base::Duration kConnectTimeout = std::chrono::seconds(1);
constexpr std::size_t kPendingBytesMax = std::size_t{32} << 20;

bool takes_part_in_move(const Layout& layout, GroupId group) {
  return layout.move && (layout.move->from == group || layout.move->to == group);
}

}  // namespace

Term::Term(Context& box, Applier& applier, const Confirm& identity, GroupMetrics& metrics)
    : box_(box),
      applier_(applier),
      metrics_(metrics),
      group_(identity.group),
      reads_(box, applier, identity),
      transmitter_(box, applier.machine()),
      incarnation_(applier.machine().state().incarnation),
      last_part_(applier.position().part),
      level_(applier.machine().state().level),
      configured_(applier.machine().wiring().layout.version),
      moving_(takes_part_in_move(applier.machine().wiring().layout, group_)),
      recent_{applier.position().next} {
  applier.prepare_to_lead();
  if (applier.plan().logging == Logging::Effects) ahead_.emplace(applier.machine());
  raise_level();
  const Phase phase = applier.machine().state().phase;
  if (applier.plan().agent != kController && (phase == Phase::New || phase == Phase::Stopped)) {
    if (phase == Phase::New) configured_ = 0;  // a log begins with a layout
    configure(box.latest);
    propose(tagged(Restart{{box.next()}}));
  }
  review();
}

void Term::propose(std::string entry) {
  pending_bytes_ += pending_.emplace_back(std::move(entry)).size();
}

void Term::offer(std::string_view entry) {
  if (pending_bytes_ < kPendingBytesMax) propose(std::string(entry));
}

void Term::raise_level() {
  if (level_ >= box_.latest.level) return;
  level_ = box_.latest.level;
  propose(tagged(RaiseLevel{level_}));
}

bool Term::configure(const Layout& layout) {
  if (layout.version <= configured_) return false;
  configured_ = layout.version;
  propose(tagged(Configure{layout_for(layout, group_)}));
  moving_ = takes_part_in_move(layout, group_);
  if (moving_) fire_timers();
  return true;
}

/// A timer could change a key that has been copied, so during a move timers fire only in the batch
/// of a new layout: after one range has switched, and before the next is exported.
void Term::fire_timers() {
  while (const auto fire = applier_.take_due_timer()) propose(tagged(*fire));
}

void Term::receive(const Packet& packet, std::string_view message) {
  if (transmitter_.receive(packet)) offer(message);
}

void Term::receive(const Chunk& chunk) {
  const auto pieces = import_ ? import_->receive(chunk) : std::nullopt;
  if (!pieces) return;
  imported_ = import_->move();
  import_.reset();
  Import entry{imported_};
  for (const base::Bytes& piece : *pieces) entry.pieces.push_back(piece.view());
  propose(tagged(entry));
}

std::optional<base::Rope> Term::export_move(Version move) try {
  const auto& fenced = applier_.machine().wiring().layout.move;
  if (!fenced || fenced->id != move || latest().wiring().layout.move != fenced || !applier_.warm())
    return std::nullopt;
  return applier_.instance().export_slots(fenced->slots);
} catch (const std::exception& error) {
  const std::string failure = std::string("export_slots threw: ") + error.what();
  applier_.note(base::Severity::Error, failure);
  applier_.record_move_failure(failure);
  return std::nullopt;
}

void Term::commit(std::string_view command) {
  applier_.apply(command, &outputs_, false);
  has_outputs_ = true;
  if (proposed_.empty() || proposed_.front().part != applier_.position().part) return;
  const base::Duration took = box_.now() - proposed_.front().at;
  proposed_.pop_front();
  ++metrics_.commits;
  metrics_.commit_time += took;
  for (std::size_t i = 0; i < metrics_.commits_within.size(); ++i)
    if (took <= std::chrono::microseconds(GroupMetrics::kCommitBucketsUs[i]))
      ++metrics_.commits_within[i];
}

void Term::release() {
  if (!std::exchange(has_outputs_, false)) return;
  Outputs outputs = std::exchange(outputs_, {});
  for (auto& [session, results] : outputs.results) {
    results.group = group_;
    box_.post(results.box, tagged(results));
  }
  transmitter_.send(outputs.packets);
  for (agent::Effect& effect : outputs.local) {
    if (const auto* note = std::get_if<agent::Note>(&effect))
      applier_.note(note->severity, note->text);
    else
      box_.perform(std::move(effect));
  }
}

void Term::review() {
  has_outputs_ = true;  // a peer may have a new leader
  raise_level();
  configure(box_.latest);
  review_move();
  if (applier_.settled() && !next_voters_ &&
      configured_ == applier_.machine().wiring().layout.version)
    review_voters();
}

/// Nullopt unless every newcomer, and a majority of all, has caught up.
std::optional<Voters> Term::voters_for(const std::vector<BoxNumber>& boxes) const {
  const Voters& present = applier_.position().voters;
  Voters voters;
  std::size_t ready = 0;
  for (const BoxNumber box : boxes) {
    const ReplicaStatus* status = status_of(box_.up, box, group_);
    const bool is_ready = status && status->epoch > 0 && status->applied >= recent_.front();
    if (!is_ready && !present.contains(box)) return std::nullopt;
    voters[box] = is_ready ? status->id : present.at(box);
    ready += is_ready ? 1 : 0;
  }
  return 2 * ready > boxes.size() ? std::optional(voters) : std::nullopt;
}

void Term::review_voters() {
  const Voters& present = applier_.position().voters;
  auto wanted = voters_for(applier_.plan().boxes);
  if (!wanted) wanted = voters_for(boxes_of(present));  // lost disks are replaced meanwhile
  if (!wanted || *wanted == present) return;
  base::check(!wanted->empty() && applier_.settled(), "voters change only in a settled epoch");
  next_voters_ = wanted;
  box_.count_state(boxes_of(*wanted) == boxes_of(present) ? "wiped replica readmitted"
                                                          : "replicas moved");
  if (box_.settings.observer) box_.settings.observer->proposed(group_, *wanted);
}

void Term::review_move() {
  const std::optional<SlotMove>& move = box_.latest.move;
  if (import_ && (import_->failed() || !move || move->id != import_->move())) import_.reset();
  if (import_ || !move || move->to != group_ || move->id == imported_ ||
      move->id == applier_.machine().state().imported)
    return;
  const auto source = leader_of(box_.up, move->from);
  if (source && status_of(box_.up, *source, move->from)->configured >= move->id)
    import_.emplace(box_, *source, Fetch{move->from, group_, move->id});
}

void Term::tick() {
  recent_.push_back(applier_.position().next);
  if (recent_.size() > kCaughtUpTicks) recent_.pop_front();
  reads_.tick();
  for (const GroupId peer : transmitter_.tick()) propose(tagged(Expire{peer}));
  if (++ticks_ % kRetryTicks != 0) return;
  if (applier_.machine().state().phase == Phase::Stopped &&
      latest().state().phase == Phase::Stopped)
    propose(tagged(Restart{{box_.next()}}));
  if (applier_.machine().state().obsolete.empty()) return;
  imported_ = 0;
  if (!moving_) propose(tagged(Import{}));  // only repeats the drop
}

void Term::add(base::FieldWriter& batch, std::string_view entry) {
  base::check(!closed_, "a change of voters is the last entry of a term");
  base::FieldWriter transcript;
  const auto run = [&](const Input& input) {
    Step step = applier_.instance().run(input);
    codec::put(transcript, step);
    return step;
  };
  if (ahead_) ahead_->apply(decode_stored<Entry>(entry), run, nullptr);
  batch.string(entry).string(transcript.take());
}

/// Whether calls should wait, because the messages that they cause would be dropped.
bool Term::is_connecting() {
  const MachineState& state = latest().state();
  if (std::exchange(incarnation_, state.incarnation) != state.incarnation)
    connect_deadline_ = box_.now() + kConnectTimeout;
  return box_.now() < connect_deadline_ && state.phase == Phase::Running &&
         std::ranges::any_of(latest().wiring().peers, [&](const auto& peer) {
           return !state.channels.session(peer.first).up && most_advanced(box_.up, peer.first);
         });
}

std::vector<std::string> Term::take_proposals() {
  const Tuning& tuning = box_.settings.tuning;
  if (!moving_) fire_timers();
  if (!reads_.serve() || closed_ ||
      proposed_.size() >= (applier_.plan().logging == Logging::None ? 1 : tuning.pipeline_slots))
    return {};
  for (; !delayed_.empty() && !is_connecting(); delayed_.pop_back())
    pending_.push_front(std::move(delayed_.back()));
  if (!applier_.warm() && latest().state().phase == Phase::Running) {
    box_.count_state("agent restarted by a leader without its volatile state");
    pending_bytes_ += pending_.emplace_front(tagged(Restart{{box_.next()}})).size();
  }
  if (pending_.empty() && !next_voters_ && (applier_.settled() || !proposed_.empty())) return {};

  base::FieldWriter batch;
  for (std::size_t bytes = 0; !pending_.empty(); pending_.pop_front()) {
    if (bytes >= Tuning().chunk_bytes / 2 && !pending_.front().starts_with(Fire::kName)) break;
    if (pending_.front().starts_with(Requests::kName) && (is_connecting() || !delayed_.empty())) {
      delayed_.push_back(std::move(pending_.front()));
      continue;
    }
    bytes += pending_.front().size();
    pending_bytes_ -= pending_.front().size();
    add(batch, pending_.front());
  }
  base::check(!pending_.empty() || !delayed_.empty() || pending_bytes_ == 0,
              "pending bytes add up");
  if (next_voters_) add(batch, tagged(ChangeVoters{*next_voters_}));
  closed_ = next_voters_.has_value();

  const std::string bytes = batch.take();
  std::vector<std::string> commands;
  for (std::size_t at = 0; at == 0 || at < bytes.size(); at += tuning.chunk_bytes) {
    const std::uint64_t parent = std::exchange(last_part_, box_.next());
    commands.push_back(
        encode(Part{parent, last_part_, at == 0, at + tuning.chunk_bytes >= bytes.size(),
                    std::string_view(bytes).substr(at, tuning.chunk_bytes)}));
  }
  proposed_.push_back({last_part_, box_.now()});
  if (ahead_) applier_.ran_ahead(last_part_);
  return commands;
}

}  // namespace ovid::cluster
