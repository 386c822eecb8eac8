#include "app/commands/entities/workflow_report.hpp"

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"
#include "app/commands/entities/dates.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kJournalValueBytesMax = 400;

/// An outcome in a journal, or the end of a workflow.
struct JournalOutcome {
  explicit JournalOutcome(std::string_view json) {
    const std::vector<entities::JsonPart> members = entities::json_parts(json);
    // A refusal may also be marked as timed out or cancelled.
    for (const char* each : {"timed_out", "cancelled", "gave_up", "refusal", "result"})
      if (!entities::json_member(members, each).empty()) name = each;
    if (name != "timed_out" && name != "cancelled") value = entities::json_member(members, name);
    if (entities::json_member(members, "timed_out") == "true") refusal_verb = "timed out";
    if (entities::json_member(members, "cancelled") == "true") refusal_verb = "cancelled";
  }

  std::string words(std::string_view kind = {}) const {
    const std::string shown = base::truncated(value, kJournalValueBytesMax);
    if (name.empty()) return kind == "send" ? "sent" : kind == "cancel" ? "done" : "open";
    if (name == "refusal") return refusal_verb + " " + shown;
    if (name == "gave_up") return "gave up " + shown;
    if (name != "result") return name == "timed_out" ? "timed out" : name;
    if (kind == "sleep") return "ended";
    if (kind == "first" && value.starts_with('"'))
      return entities::WorkflowRecord().members_text(entities::json_string(value)) +
             " was ready first";
    if (kind == "first") return fmt::format("entry {} ended first", shown);
    return (kind == "receive" ? "received " : "returned ") + shown;
  }
  ItemJson json() const {
    return {{"outcome", text_or_null(name)}, {"value", text_or_null(value)}, {"text", words()}};
  }

  std::string name;   // of its member; empty if there is no outcome yet
  std::string value;  // as JSON
  std::string refusal_verb = "refused";
};

ItemJson date_or_null(base::Duration unix_time) {
  return text_or_null(precise_date_of(unix_time));
}

/// Returns an empty string unless both times are known.
std::string time_between(const char* prefix, base::Duration from, base::Duration to) {
  return from == base::Duration() || to == base::Duration() ? "" : prefix + elapsed_text(to - from);
}

/// Borrows the item of a workflow.
class WorkflowReporter {
 public:
  WorkflowReporter(const entities::Item& entity, bool is_stuck)
      : entity_(entity), is_stuck_(is_stuck) {
    history_.steps.resize(run_.journal.size());
    if (entity.wait) history_.trace = entity.wait->trace;
    if (entity.end && entity.end->outcome == entities::WorkflowOutcome::Terminated)
      end_.refusal_verb = "terminated";
  }

  std::string text() const {
    std::vector<std::string> lines{"workflow: " + summary()};
    if (is_finished_ && entity_.history) lines.push_back("it ran " + run_words());
    for (std::size_t i = 0; i < run_.journal.size(); ++i)
      lines.push_back(fmt::format("{:>3}  {}: {}", i, entry_words(run_.journal[i]),
                                  outcome_words(run_.journal[i])));
    for (const auto& [name, value] : record_.signals)
      lines.push_back(
          fmt::format("queued signal: {} {}", name, base::truncated(value, kJournalValueBytesMax)));
    if (entity_.waiting_signals > 0)
      lines.push_back(
          fmt::format("sent signals that wait for room in its queue: {}", entity_.waiting_signals));
    if (entity_.wait) lines.push_back(wait_text(*entity_.wait));
    if (is_stuck_) lines.emplace_back("stuck: some of its work is parked");
    const std::vector<std::string> events = timeline();
    if (!events.empty()) lines.emplace_back("timeline:");
    lines.insert(lines.end(), events.begin(), events.end());
    if (!history_.trace.empty()) lines.push_back("trace: " + history_.trace.trace_id());
    for (const std::string& note : notes()) lines.push_back("note: " + note);
    std::string all;
    for (const std::string& line : lines) all += base::on_one_line(line) + '\n';
    return all;
  }

  ItemJson json() const {
    ItemJson journal = ItemJson::array();
    for (std::size_t i = 0; i < run_.journal.size(); ++i) journal.push_back(entry_json(i));
    ItemJson signals = ItemJson::array();
    for (const auto& [name, value] : record_.signals)
      signals.push_back({{"name", name}, {"value", value}});
    const char* const closed = is_finished_ ? "finished" : "not_started";
    return {
        {"status", is_open_ ? "open" : closed},
        {"text", summary()},
        {"arguments", text_or_null(run_.arguments)},
        {"version", is_open_ || entity_.history ? ItemJson(run_.version) : ItemJson()},
        {"parent", run_.parent ? entity_json(run_.parent->entity) : ItemJson()},
        {"cancelled", run_.is_cancelled},
        {"journal", std::move(journal)},
        {"signals", std::move(signals)},
        {"waits_for", entity_.wait ? ItemJson(entity_.wait->text) : ItemJson()},
        {"since", entity_.wait ? ItemJson(date_of(entity_.wait->unix_time)) : ItemJson()},
        {"parked", is_stuck_},
        {"end", is_finished_ ? end_.json() : ItemJson()},
        {"forgotten_at",
         entity_.unix_time == base::Duration() ? ItemJson() : ItemJson(date_of(entity_.unix_time))},
        {"waiting_signals", entity_.waiting_signals},
        {"outcome",
         entity_.end ? ItemJson(workflow_outcome_name(entity_.end->outcome)) : ItemJson()},
        {"started_at", date_or_null(history_.started)},
        {"restarted_at", date_or_null(history_.restarted)},
        {"ended_at", entity_.end ? date_or_null(entity_.end->unix_time) : ItemJson()},
        {"has_history", entity_.history.has_value()},
        {"trace_id", text_or_null(history_.trace.trace_id())},
        {"notes", notes()}};
  }

  /// A refusal has no source line, but the last error of a task that has given up may have one.
  std::vector<std::string> errors() const {
    if (!is_finished_ || end_.name == "result") return {};
    std::vector<std::string> all{end_.words()};
    for (std::size_t i = 0; i < run_.journal.size(); ++i)
      if (const std::string& error = history_.steps[i].error;
          !error.empty() && JournalOutcome(run_.journal[i].outcome).name == "gave_up")
        all.push_back(fmt::format("{} gave up: {}", entry_words(run_.journal[i]), error));
    return all;
  }

 private:
  std::string run_words() const {
    return fmt::format(
        "with {} and version {}{}{}",
        run_.arguments.empty()
            ? "unknown arguments"
            : "the arguments " + base::truncated(run_.arguments, kJournalValueBytesMax),
        run_.version, run_.parent ? ", a child of " + path_of(run_.parent->entity) : "",
        run_.is_cancelled ? "; it has been cancelled" : "");
  }

  std::string summary() const {
    if (is_open_) return "open, " + run_words();
    return (is_finished_ ? "finished, " + end_.words() : "not started") +
           (entity_.unix_time == base::Duration()
                ? ""
                : "; it will be forgotten at " + date_of(entity_.unix_time));
  }

  std::string entry_words(const entities::JournalEntry& entry) const {
    if (!entry.receiver.type.empty())
      return fmt::format("{} {}/{}", entry.kind, entities::path_of(entry.receiver), entry.name);
    if (entry.kind == "first") return "first of " + run_.members_text(entry.name);
    if (entry.kind == "cancel") return "cancel entry " + entry.name;
    if (entry.kind == "random") return "random below " + entry.name;
    return entry.name.empty() ? entry.kind : entry.kind + ' ' + entry.name;
  }

  std::string outcome_words(const entities::JournalEntry& entry) const {
    if (is_finished_ && entry.outcome.empty() && (entry.is_handle() || entry.is_wait()))
      return "still open when the workflow ended";
    return JournalOutcome(entry.outcome).words(entry.kind);
  }

  ItemJson entry_json(std::size_t position) const {
    const entities::JournalEntry& entry = run_.journal[position];
    const entities::StepHistory& step = history_.steps[position];
    ItemJson json{{"kind", entry.kind},
                  {"name", text_or_null(entry.name)},
                  {"to", entry.receiver.type.empty() ? ItemJson() : entity_json(entry.receiver)},
                  {"entry", entry_words(entry)}};
    json.update(JournalOutcome(entry.outcome).json());
    json.update({{"text", outcome_words(entry)},
                 {"started_at", date_or_null(step.began)},
                 {"ended_at", date_or_null(step.ended)},
                 {"attempts", step.attempts == 0 ? ItemJson() : ItemJson(step.attempts)},
                 {"last_error", text_or_null(step.error)}});
    return json;
  }

  /// Leaves out the events of which nothing is known.
  std::vector<std::string> timeline() const {
    std::vector<std::string> lines;
    const auto add = [&](base::Duration time, const std::string& event,
                         const std::string& details) {
      const std::string date = precise_date_of(time);
      if (!date.empty() || !details.empty())
        lines.push_back(
            fmt::format("  {:<24}  {}{}", date.empty() ? "(unknown time)" : date, event, details));
    };
    add(history_.started, "started", "");
    add(history_.restarted, "restarted", "");
    for (std::size_t i = 0; i < run_.journal.size(); ++i) {
      const entities::JournalEntry& entry = run_.journal[i];
      const entities::StepHistory& step = history_.steps[i];
      std::string details;
      if (entry.is_handle() || entry.is_wait())
        details = time_between(", took ", step.began, step.ended);
      if (step.attempts > 0) details += ", " + base::counted(step.attempts, "attempt");
      if (!step.error.empty()) details += "; last error: " + step.error;
      add(step.began, fmt::format("{:>3}  {}", i, entry_words(entry)), details);
    }
    if (const auto& end = entity_.end)
      add(end->unix_time, workflow_outcome_name(end->outcome),
          time_between(" after ", history_.started, end->unix_time));
    return lines;
  }

  /// Says what the history lacks.
  std::vector<std::string> notes() const {
    std::vector<std::string> all;
    if (is_finished_ && !entity_.history)
      all.emplace_back(
          entity_.end && entity_.end->unix_time != base::Duration()
              ? "it has no history, because the shard's `history_capacity` is 0 or was used up"
              : "it has no history, because it ended before `ovid upgrade` reached level 7");
    if (entity_.history && history_.started == base::Duration())
      all.emplace_back(
          "times, attempts and errors may be missing, because it began below level 7, or "
          "`history_capacity` has left no room for them");
    if (history_.is_abridged)
      all.emplace_back("its history is large, so long values are replaced by their sizes");
    if (history_.is_inferred)
      all.emplace_back(
          "its last entries may be missing, because its library is of Ovid 0.7.0 or earlier; run "
          "`ovid new --update`");
    return all;
  }

  const entities::Item& entity_;
  const bool is_stuck_;
  const entities::WorkflowRecord& record_ = entity_.workflow.value();
  const bool is_open_ = !record_.arguments.empty();
  const bool is_finished_ = !record_.end.empty();
  JournalOutcome end_{record_.end};
  entities::WorkflowHistory history_ = entity_.history.value_or(entities::WorkflowHistory{});
  const entities::WorkflowRecord& run_ = is_finished_ ? history_.run : record_;
};

}  // namespace

WorkflowReport report_workflow(const entities::Item& entity, bool is_stuck) {
  const WorkflowReporter reporter(entity, is_stuck);
  return {reporter.text(), reporter.json(), reporter.errors()};
}

}  // namespace ovid::app
