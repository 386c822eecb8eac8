#include "agents/entities/workflows/lost_replies.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_runs.hpp"
#include "core/base/counted.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kNamedWorkflowsMax = 100;
constexpr const char* kLostReason = "its outcome was lost in a restore";

class ReplyAudit {
 public:
  explicit ReplyAudit(const std::vector<table::Table*>& tables) : tables_(tables) {}

  std::vector<std::string> run() {
    for_each(Space::Outbox, [this](table::Table::Entry entry) { note_outgoing(entry); });
    for (const Space space : {Space::Parked, Space::WaitingSignal})
      for_each(space, [this](table::Table::Entry entry) {
        note_message(cluster::decode_stored<Parked>(entry.value).message);
      });
    for_each_open([this](const EntityId&, const Wait& wait, const WorkflowRecord& record) {
      if (record.parent)
        coming_.emplace(record.parent->entity, position_in(record.parent->context),
                        wait.parent_run);
    });
    for_each_open(std::bind_front(&ReplyAudit::give_up, this));
    if (affected_ > kNamedWorkflowsMax)
      warnings_.push_back(
          fmt::format("the same holds for {}",
                      base::counted(affected_ - kNamedWorkflowsMax, "further workflow")));
    return std::move(warnings_);
  }

 private:
  table::Table& table_of(const EntityId& entity) const {
    return *tables_[partition_of(entity.key)];
  }

  template <typename Visit>
  void for_each(Space space, const Visit& visit) const {
    for (std::size_t each = 0; each < kPartitions; ++each)
      table::Table(*tables_[each])
          .scan(prefix_of(space, static_cast<Partition>(each)), {}, [&](table::Table::Entry entry) {
            visit(entry);
            return true;
          });
  }

  template <typename Visit>
  void for_each_open(const Visit& visit) const {
    for_each(Space::OpenWorkflow, [&](table::Table::Entry index) {
      const EntityId workflow = entity_in(index.key);
      auto state = read_record<StoredState>(table_of(workflow), prefix_of(Space::Entity, workflow));
      if (const auto record =
              state && state->wait ? take_workflow_record(state->json) : std::nullopt)
        visit(workflow, *state->wait, *record);
    });
  }

  void note_outgoing(table::Table::Entry entry) {
    const auto outgoing = cluster::decode_stored<Outgoing>(entry.value);
    if (const auto* open = std::get_if<OpenTask>(&outgoing)) {
      const auto progress = read_record<TaskProgress>(
          table_of(open->entity), task_key(open->entity, sequence_in(entry.key)));
      if (open->task.then && open->task.then->method == kReplyMethod &&
          !(progress && progress->is_orphan))
        coming_.emplace(open->entity, position_in(open->task.then->context), std::nullopt);
      return;
    }
    const auto& message = std::get<Message>(outgoing);
    const EntityId& receiver = message.event.entity;
    const std::string lane =
        lane_key(Space::Received, partition_of(receiver.key), partition_of(message.from.key));
    if (message.number > read_record<std::uint64_t>(table_of(receiver), lane).value_or(0))
      note_message(message);
  }

  void note_message(const Message& message) {
    const Event& event = message.event;
    if (event.reply_to)
      coming_.emplace(event.reply_to->entity, position_in(event.reply_to->context), message.run);
    if (event.method != kReplyMethod) return;
    coming_.emplace(event.entity, replied_position(event),
                    event.cause == Event::Cause::Send ? std::optional(message.run) : std::nullopt);
  }

  void give_up(const EntityId& workflow, const Wait& wait, const WorkflowRecord& record) {
    std::size_t lost = 0;
    for (std::size_t position = 0; position < record.journal.size(); ++position) {
      const JournalEntry& entry = record.journal[position];
      if (!entry.is_open_handle() || coming_.contains({workflow, position, wait.run}) ||
          coming_.contains({workflow, position, std::nullopt}))
        continue;
      park_reply(workflow, wait.run,
                 fmt::format("[{},{}]", position, nlohmann::json(entry.label()).dump()));
      ++lost;
    }
    if (lost > 0 && ++affected_ <= kNamedWorkflowsMax)
      warnings_.push_back(fmt::format("the workflow {} has lost {}, and gets GaveUp instead",
                                      path_of(workflow), base::counted(lost, "outcome")));
  }

  /// A shard runs such a parked event as soon as it can.
  void park_reply(const EntityId& workflow, std::uint64_t run, std::string context) {
    table::Table& table = table_of(workflow);
    const std::string key = prefix_of(Space::Header, partition_of(workflow.key));
    auto header = read_record<PartitionHeader>(table, key).value_or(PartitionHeader{});
    TaskResult end = refusal(kLostReason);
    end.has_given_up = true;
    const Continuation reply{kReplyMethod, std::move(context)};
    const Message message{event_after(workflow, {"", "", reply, reply}, end).value(),
                          workflow,
                          ++header.sequence,
                          0,
                          0,
                          run == 0 ? kUnnamedRun : run};
    table.put(with_sequence(queue_of(message), ++header.sequence),
              cluster::encode(Parked{.message = message, .error = kLostReason}));
    table.put(key, cluster::encode(header));
  }

  const std::vector<table::Table*>& tables_;
  /// Each has a workflow, a position in its journal, and the run unless it is the end of a task.
  std::set<std::tuple<EntityId, std::optional<std::size_t>, std::optional<std::uint64_t>>> coming_;
  std::vector<std::string> warnings_;
  std::size_t affected_ = 0;
};

}  // namespace

std::vector<std::string> give_up_lost_replies(const std::vector<table::Table*>& tables) {
  return ReplyAudit(tables).run();
}

}  // namespace ovid::entities
