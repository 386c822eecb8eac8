#include "app/commands/entities/workflow_report.hpp"

#include <cstddef>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/json_parts.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kJournalValueBytesMax = 400;

/// An outcome in a journal, or the end of a workflow.
struct JournalOutcome {
  explicit JournalOutcome(std::string_view json) {
    const std::vector<entities::JsonPart> members = entities::json_parts(json);
    // A refusal may also be marked as cancelled.
    for (const char* each : {"timed_out", "cancelled", "gave_up", "refusal", "result"})
      if (!entities::json_member(members, each).empty()) name = each;
    if (name != "timed_out" && name != "cancelled") value = entities::json_member(members, name);
  }

  std::string words(std::string_view kind = {}) const {
    const std::string shown = base::truncated(value, kJournalValueBytesMax);
    if (name.empty()) return kind == "send" ? "sent" : kind == "cancel" ? "done" : "open";
    if (name == "refusal") return "refused " + shown;
    if (name == "gave_up") return "gave up " + shown;
    if (name != "result") return name == "timed_out" ? "timed out" : name;
    if (kind == "sleep") return "ended";
    if (kind == "first" && value.starts_with('"')) return shown + " was ready first";
    if (kind == "first") return fmt::format("entry {} ended first", shown);
    return (kind == "receive" ? "received " : "returned ") + shown;
  }
  ItemJson json(std::string_view kind = {}) const {
    return {{"outcome", text_or_null(name)}, {"value", text_or_null(value)}, {"text", words(kind)}};
  }

  std::string name;   // of its member; empty if there is no outcome yet
  std::string value;  // as JSON
};

std::string journal_entry_words(const entities::JournalEntry& entry) {
  if (!entry.receiver.type.empty())
    return fmt::format("{} {}/{}", entry.kind, entities::path_of(entry.receiver), entry.name);
  if (entry.kind == "first") return "first of " + entry.name;
  if (entry.kind == "cancel") return "cancel entry " + entry.name;
  if (entry.kind == "random") return "random below " + entry.name;
  return entry.name.empty() ? entry.kind : entry.kind + ' ' + entry.name;
}

std::string workflow_summary(const entities::Item& entity) {
  const entities::WorkflowRecord& record = entity.workflow.value();
  if (!record.arguments.empty())
    return fmt::format("open, with the arguments {} and version {}{}{}",
                       base::truncated(record.arguments, kJournalValueBytesMax), record.version,
                       record.parent ? ", a child of " + path_of(record.parent->entity) : "",
                       record.is_cancelled ? "; it has been cancelled" : "");
  return (record.end.empty() ? "not started" : "finished, " + JournalOutcome(record.end).words()) +
         (entity.unix_time == base::Duration()
              ? ""
              : "; it will be forgotten at " + date_of(entity.unix_time));
}

}  // namespace

WorkflowReport report_workflow(const entities::Item& entity, bool is_stuck) {
  const entities::WorkflowRecord& record = entity.workflow.value();
  const bool is_open = !record.arguments.empty();
  const char* const closed = record.end.empty() ? "not_started" : "finished";
  const std::string summary = workflow_summary(entity);
  ItemJson json{
      {"status", is_open ? "open" : closed},
      {"text", summary},
      {"arguments", text_or_null(record.arguments)},
      {"version", is_open ? ItemJson(record.version) : ItemJson()},
      {"parent", record.parent ? entity_json(record.parent->entity) : ItemJson()},
      {"cancelled", record.is_cancelled},
      {"journal", ItemJson::array()},
      {"signals", ItemJson::array()},
      {"waits_for", entity.wait ? ItemJson(entity.wait->text) : ItemJson()},
      {"since", entity.wait ? ItemJson(date_of(entity.wait->unix_time)) : ItemJson()},
      {"parked", is_stuck},
      {"end", record.end.empty() ? ItemJson() : JournalOutcome(record.end).json()},
      {"forgotten_at",
       entity.unix_time == base::Duration() ? ItemJson() : ItemJson(date_of(entity.unix_time))}};
  std::string lines;
  const auto add_line = [&lines](const std::string& line) {
    lines += base::on_one_line(line) + '\n';
  };
  add_line("workflow: " + summary);
  for (const entities::JournalEntry& entry : record.journal) {
    const JournalOutcome outcome(entry.outcome);
    const std::string words = journal_entry_words(entry);
    add_line(
        fmt::format("{:>3}  {}: {}", json["journal"].size(), words, outcome.words(entry.kind)));
    ItemJson each{{"kind", entry.kind},
                  {"name", text_or_null(entry.name)},
                  {"to", entry.receiver.type.empty() ? ItemJson() : entity_json(entry.receiver)},
                  {"entry", words}};
    each.update(outcome.json(entry.kind));
    json["journal"].push_back(std::move(each));
  }
  for (const auto& [name, value] : record.signals) {
    add_line(
        fmt::format("queued signal: {} {}", name, base::truncated(value, kJournalValueBytesMax)));
    json["signals"].push_back({{"name", name}, {"value", value}});
  }
  json["waiting_signals"] = entity.waiting_signals;
  if (entity.waiting_signals > 0)
    add_line(
        fmt::format("sent signals that wait for room in its queue: {}", entity.waiting_signals));
  if (entity.wait) add_line(wait_text(*entity.wait));
  if (is_stuck) add_line("stuck: some of its work is parked");
  return {std::move(lines), std::move(json)};
}

}  // namespace ovid::app
