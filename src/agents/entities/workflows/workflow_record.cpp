#include "agents/entities/workflows/workflow_record.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::entities {
namespace {

constexpr const char* kCancelMember = "@cancel";

/// Returns an empty text unless the member is a string.
std::string string_member(const std::vector<JsonPart>& members, std::string_view name) {
  return json_string(json_member(members, name));
}

JournalEntry journal_entry_of(std::string_view json) {
  const std::vector<JsonPart> members = json_parts(json);
  JournalEntry entry{.kind = string_member(members, "kind"),
                     .receiver = {"", string_member(members, "key")},
                     .name = string_member(members, "name"),
                     .outcome = std::string(json_member(members, "outcome"))};
  if (const std::size_t dot = entry.name.rfind('.');
      !entry.receiver.key.empty() && dot != std::string::npos) {
    entry.receiver.type = entry.name.substr(0, dot);
    entry.name.erase(0, dot + 1);
  }
  return entry;
}

std::string handle_words(const JournalEntry& entry) {
  return (entry.kind == "task" ? "the task " : "") + entry.label();
}

/// Names the first few, and counts the others.
std::string short_enumeration(std::vector<std::string> names, const char* conjunction) {
  constexpr std::size_t kNamedMax = 4;
  if (const std::size_t count = names.size(); count > kNamedMax) {
    names.resize(kNamedMax);
    names.push_back(fmt::format("{} more", count - kNamedMax));
  }
  std::string text;
  for (const std::string& name : names)
    text += (text.empty() ? "" : &name == &names.back() ? conjunction : ", ") + name;
  return text;
}

}  // namespace

std::string JournalEntry::label() const {
  return receiver.key.empty() ? name : fmt::format("{}/{}/{}", receiver.type, receiver.key, name);
}

std::string WorkflowRecord::members_text(std::string_view members) const {
  std::vector<std::string> names;
  while (!members.empty()) {
    const auto [member, others] = base::halves_of(members, ',');
    if (const auto at = base::numbers::whole<std::size_t>(member); at && *at < journal.size())
      names.push_back(handle_words(journal[*at]));
    else if (member == kCancelMember)
      names.emplace_back("a cancellation");
    else if (member.starts_with('@'))
      names.push_back(fmt::format("the signal {}", member.substr(1)));
    members = others;
  }
  return short_enumeration(std::move(names), " or ");
}

std::string WorkflowRecord::current_wait_text(const std::string& first_text) const {
  if (gather.empty()) return first_text;
  std::vector<std::string> names;
  names.reserve(gather.size());
  for (const std::size_t position : gather) names.push_back(handle_words(journal[position]));
  const std::string text = short_enumeration(std::move(names), " and ");
  const std::size_t place = first_text.rfind(" (");
  return place == std::string::npos ? text : text + first_text.substr(place);
}

void WorkflowRecord::abridge(std::size_t value_bytes_max) {
  constexpr std::size_t kLongArgumentsMax = 4;
  const auto abridged = [&](std::string_view json) {
    return json.size() > value_bytes_max ? fmt::format(R"-("({} bytes)")-", json.size())
                                         : std::string(json);
  };
  const auto abridge_parts = [&](std::string& container) {
    if (container.size() <= value_bytes_max) return;
    std::string parts;
    for (const auto& [name, value] : json_parts(container)) {
      if (!parts.empty()) parts += ',';
      if (container.front() == '{') parts += fmt::format(R"("{}":)", name);
      parts += abridged(value);
    }
    container = container.front() + parts + container.back();
  };
  const std::string all_arguments = abridged(arguments);
  abridge_parts(arguments);
  if (arguments.size() > kLongArgumentsMax * value_bytes_max) arguments = "[" + all_arguments + "]";
  for (auto& [name, value] : signals) value = abridged(value);
  for (JournalEntry& entry : journal) abridge_parts(entry.outcome);
  abridge_parts(end);
}

OpenWait::OpenWait(std::string_view state) {
  const auto members = json_parts(state, {kWorkflowField});
  has_ended_ = !json_member(members, "end").empty();
  const std::vector<JsonPart> journal = json_parts(json_member(members, "journal"));
  const JournalEntry last =
      journal.empty() ? JournalEntry{} : journal_entry_of(journal.back().value);
  if (!last.outcome.empty()) return;
  if (last.kind == "sleep") members_ = {kCancelMember};
  if (last.kind == "receive") members_ = {"@" + last.name, kCancelMember};
  if (last.kind != "first") return;
  const std::vector<JsonPart> signals = json_parts(json_member(members, "signals"));
  const auto is_ready = [&](std::string_view member) {
    if (const auto at = base::numbers::whole<std::size_t>(member))
      return *at < journal.size() &&
             !json_member(json_parts(journal[*at].value), "outcome").empty();
    if (member == kCancelMember) return json_member(members, "cancelled") == "true";
    return std::ranges::any_of(signals, [&](const JsonPart& queued) {
      return member == "@" + string_member(json_parts(queued.value), "name");
    });
  };
  for (std::string_view rest = last.name; !rest.empty();) {
    const auto [member, others] = base::halves_of(rest, ',');
    has_ready_member_ = is_ready(member);
    if (has_ready_member_) return;  // Only a member further left can still win.
    members_.emplace_back(member);
    rest = others;
  }
}

bool OpenWait::may_end_with(std::string_view member) const {
  return std::ranges::find(members_, member) != members_.end();
}

bool OpenWait::may_end_with(const Event& event) const {
  return !members_.empty() && may_end_with(member_of(event));
}

std::string member_of(const Event& event) {
  if (const auto position = event.method == kReplyMethod ? replied_position(event) : std::nullopt)
    return std::to_string(*position);
  return is_cancellation(event.method) ? kCancelMember : "@" + event.method;
}

void WorkflowRecord::use_current_names(const Schema& schema, const std::string& type) {
  if (parent) parent->entity = schema.shown(parent->entity);
  for (auto& [name, value] : signals) name = schema.shown_method(type, name);
  for (JournalEntry& entry : journal) {
    entry.name =
        entry.kind == "task"
            ? schema.shown_task(entry.name)
            : schema.shown_method(entry.kind == "receive" ? type : entry.receiver.type, entry.name);
    entry.receiver = schema.shown(entry.receiver);
  }
}

WorkflowRecord workflow_record_of(std::string_view json) {
  const std::vector<JsonPart> members = json_parts(json);
  WorkflowRecord record{
      .arguments = std::string(json_member(members, "arguments")),
      .version = base::numbers::whole<std::uint32_t>(json_member(members, "version")).value_or(0),
      .is_cancelled = json_member(members, "cancelled") == "true",
      .end = std::string(json_member(members, "end"))};
  const std::vector<JsonPart> parent = json_parts(json_member(members, "parent"));
  if (std::string context = string_member(parent, "context"); context.starts_with('['))
    record.parent =
        ReplyAddress{{string_member(parent, "entity_type"), string_member(parent, "entity_key")},
                     std::move(context)};
  for (const JsonPart& each : json_parts(json_member(members, "journal")))
    record.journal.push_back(journal_entry_of(each.value));
  for (const JsonPart& each : json_parts(json_member(members, "signals"))) {
    const std::vector<JsonPart> queued = json_parts(each.value);
    const std::string_view value = json_member(queued, "value");
    record.signals.emplace_back(string_member(queued, "name"), value.empty() ? "null" : value);
  }
  for (const JsonPart& each : json_parts(json_member(members, "gather")))
    if (const auto position = base::numbers::whole<std::size_t>(each.value);
        position && *position < record.journal.size())
      record.gather.push_back(*position);
  return record;
}

std::optional<WorkflowRecord> take_workflow_record(std::string& state) {
  const std::string_view stored = json_member(json_parts(state), kWorkflowField);
  if (stored.empty()) return std::nullopt;
  WorkflowRecord record = workflow_record_of(stored);
  state = without_record(state);
  return record;
}

std::string refused_workflow_state(const std::string& fields, const std::string& reason) {
  return fmt::format(R"({}{}"{}":{{"format":1,"end":{{"refusal":{}}}}}}})",
                     fields.substr(0, fields.size() - 1), fields == "{}" ? "" : ",", kWorkflowField,
                     reason);
}

}  // namespace ovid::entities
