#include "runtime/operator/salvage/checkpoints.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::salvage {
namespace {

using OperationKind = cluster::Operation::Kind;

void read_steps(std::string_view transcript, std::vector<cluster::Step>& steps) {
  base::FieldReader from(transcript);
  while (from.more()) cluster::codec::take(from, steps.emplace_back());
  if (!from.ok()) throw std::runtime_error("malformed step in a log");
}

std::vector<cluster::Step> steps_in(const Batch& batch) {
  std::vector<cluster::Step> steps;
  for (const std::string_view transcript : batch.transcripts) read_steps(transcript, steps);
  return steps;
}

/// A batch whose end is lost may never have taken effect.
bool has_usable_checkpoint(const Batch& batch) {
  return !batch.is_cut && std::ranges::any_of(steps_in(batch), [](const cluster::Step& step) {
    return std::ranges::count(step.operations, OperationKind::Checkpoint,
                              &cluster::Operation::kind) > 0;
  });
}

/// Follows what an image says besides its values: the slots, the level, the version and the time.
class ImageContext {
 public:
  ImageContext(const Rebuilding& task, const cluster::Applier& applier)
      : task_(task),
        shard_(shard_of(applier)),
        imported_(applier.machine().state().imported),
        move_(applier.machine().wiring().layout.move),
        importing_(applier.machine().state().importing) {}

  void follow(const Batch& batch) {
    raise_level(batch.level);
    if (batch.label && batch.follows_gap) {
      if (const auto layout = stored_layout(task_, batch.label->configured)) configure(*layout);
      if (batch.label->time) raise_time(*batch.label->time);
    }
    for (const cluster::Entry& entry : batch.entries) {
      if (const auto* next = std::get_if<cluster::Configure>(&entry)) configure(next->layout);
      if (const auto* raise = std::get_if<cluster::RaiseLevel>(&entry)) raise_level(raise->level);
      if (const auto* stamp = std::get_if<cluster::Timestamp>(&entry)) raise_time(stamp->time);
      if (const auto* next = std::get_if<cluster::SwitchVersion>(&entry))
        shard_.image.version = std::max(shard_.image.version, next->version);
      if (const auto* import = std::get_if<cluster::Import>(&entry))
        if (move_ && move_->id == import->move && move_->id != imported_) importing_ = move_;
    }
    for (const cluster::Step& step : steps_in(batch)) shard_.image.uses_time |= step.asked_time;
  }

  const cluster::SlotSet& slots() const { return shard_.image.slots; }
  const std::optional<cluster::SlotMove>& importing() const { return importing_; }
  Shard take() { return std::move(shard_); }

 private:
  /// An import counts once the layout gives its slots to the group. Until then, their former owner
  /// has them too.
  void configure(const cluster::Layout& layout) {
    if (layout.version <= shard_.version) return;
    const cluster::Wiring wiring(layout, task_.group, task_.box.settings.find_kind);
    shard_.image.slots = wiring.held_slots(imported_);
    shard_.served = wiring.served_slots;
    shard_.version = layout.version;
    shard_.plan = wiring.plan;
    move_ = layout.move;
    if (importing_ != move_) importing_.reset();
  }

  void raise_level(cluster::Level level) {
    cluster::require_level("the log of " + task_.name, level);
    shard_.image.level = std::max(shard_.image.level, level);
  }

  void raise_time(const agent::StepTime& time) {
    agent::StepTime& reached = shard_.image.time;
    reached = {std::max(reached.unix_time, time.unix_time),
               std::max(reached.elapsed, time.elapsed)};
  }

  const Rebuilding& task_;
  Shard shard_;
  const cluster::Version imported_;
  std::optional<cluster::SlotMove> move_;       // of the layout that the log has reached
  std::optional<cluster::SlotMove> importing_;  // the same, once an entry of it is applied
};

/// `held` are the group's slots after the batch.
void apply_changes(const Batch& batch, const cluster::SlotSet& held, table::Table& table) {
  for (std::size_t i = 0; i < batch.entries.size(); ++i) {
    std::vector<cluster::Step> steps;
    read_steps(batch.transcripts.at(i), steps);
    // An import that the group has not wanted has no step.
    const auto* import = std::get_if<cluster::Import>(&batch.entries[i]);
    if (import && !steps.empty()) {
      if (import->first)  // What the table has of other slots is from earlier moves.
        for (const agent::SlotRange slots : cluster::without(cluster::SlotSet(1), held))
          table.drop(slots);
      for (const std::string_view page : import->pieces) table.merge(page);
    }
    for (const cluster::Step& step : steps)
      for (const cluster::Operation& each : step.operations)
        if (each.kind == OperationKind::Put || each.kind == OperationKind::Erase)
          each.write_to(table);
  }
}

}  // namespace

Shard resume_table(const Rebuilding& task, const cluster::Applier& applier,
                   std::span<const Batch> batches) {
  base::check(applier.machine().is_keyed(), "the log has the changes to a table");
  table::Table table = applier.machine().table();
  ImageContext context(task, applier);
  for (const Batch& batch : batches) {
    if (batch.is_cut) continue;
    context.follow(batch);
    apply_changes(batch, context.slots(), table);
  }
  Shard shard = context.take();
  shard.image.values = table.pages();
  if (const std::optional<cluster::SlotMove>& move = context.importing()) {
    cluster::Image& part = shard.partial_import.emplace(shard.image);
    part.slots = {move->slots};
    for (const agent::SlotRange others : cluster::without(cluster::SlotSet(1), part.slots))
      table.drop(others);
    part.values = table.pages();
  }
  return shard;
}

std::optional<Resumed> resume_at_checkpoint(const Rebuilding& task, const cluster::Applier& applier,
                                            std::span<const Batch> batches) {
  base::check(applier.plan().logging == cluster::Logging::Effects, "the log has the agent's steps");
  const auto last = std::find_if(batches.rbegin(), batches.rend(), has_usable_checkpoint);
  if (last == batches.rend()) return std::nullopt;
  const auto first = static_cast<std::size_t>(batches.rend() - last) - 1;
  std::size_t end = first + 1;
  while (end < batches.size() && !batches[end].follows_gap && !batches[end].is_cut) ++end;

  ImageContext context(task, applier);
  for (const Batch& batch : batches.first(end)) context.follow(batch);
  Resumed resumed{context.take(), first, end};
  cluster::Image& image = resumed.shard.image;
  image.has_checkpoint = true;
  for (const Batch& batch : batches.subspan(first, end - first))
    for (cluster::Step& step : steps_in(batch))
      for (cluster::Operation& each : step.operations) {
        if (each.kind == OperationKind::Checkpoint) image.values.clear();
        if (each.kind == OperationKind::Checkpoint || each.kind == OperationKind::Append)
          image.values.push_back(base::Bytes::of(std::move(each.text)));
      }
  return resumed;
}

}  // namespace ovid::salvage
