#include "agents/entities/check/handler_coverage.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/call.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

using Ends = HandlerCoverage::Ends;

constexpr std::size_t kObjectionBytesMax = 80;

void note_end(Ends& ends, bool has_succeeded, const std::string& objection) {
  ends.has_succeeded |= has_succeeded;
  if (!ends.has_succeeded && ends.objection.empty())
    ends.objection = base::truncated(objection, kObjectionBytesMax);
}

/// The library, and not the author, has written these methods of a workflow.
bool is_built_in(const Schema::Type& type, const Schema::Method& method) {
  return type.is_workflow &&
         (is_hidden(method.stored_name) || method.stored_name == kWorkflowCancelMethod ||
          method.stored_name == kWorkflowResultQuery);
}

/// Python lets a timer or a send name a private helper, so its schema lists those too.
bool is_private(const Schema::Method& method) {
  return method.access == Schema::Access::Internal && method.name.starts_with('_');
}

}  // namespace

std::string HandlerCount::added_to(const std::string& verdict) const {
  if (ineffective == 0) return verdict;
  const std::string count =
      fmt::format("{} of {} never took effect", ineffective, base::counted(all, "handler"));
  return 2 * ineffective > all ? count + "; " + verdict : verdict + "; " + count;
}

void HandlerCoverage::note(const Schema& schema, const Event& event, const Outcome& outcome) {
  if (outcome.end == Outcome::End::Invalid) return;
  const std::optional<std::string> refusal = refusal_in(schema, event, outcome);
  note_end(handlers[event.entity.type + "." + event.method], !refusal, refusal.value_or(""));
  // The reply says whether the workflow was still open.
  if (event.cause == Event::Cause::Call && event.method == kWorkflowCancelMethod &&
      outcome.text == "true")
    cancelled.insert(event.entity.type);
}

void HandlerCoverage::note_rejection(const Event& invented, const std::string& reason) {
  rejections.try_emplace(invented.entity.type + "." + invented.method, reason);
}

void HandlerCoverage::note(const std::string& task, const TaskResult& result) {
  note_end(tasks[task], result.is_final() && result.end != TaskResult::End::Refused, result.text);
}

void HandlerCoverage::add(const HandlerCoverage& other) {
  for (const auto& [name, ends] : other.handlers)
    note_end(handlers[name], ends.has_succeeded, ends.objection);
  for (const auto& [name, ends] : other.tasks)
    note_end(tasks[name], ends.has_succeeded, ends.objection);
  rejections.insert(other.rejections.begin(), other.rejections.end());
  awaits.insert(other.awaits.begin(), other.awaits.end());
  cancelled.insert(other.cancelled.begin(), other.cancelled.end());
  story.add(other.story);
  has_long_timer |= other.has_long_timer;
}

std::vector<std::string> HandlerCoverage::gaps(const Schema& schema) const {
  std::vector<std::string> never_ran, refused, failed;
  const auto classify = [&](const std::map<std::string, Ends>& all, const std::string& stored,
                            std::string name, std::vector<std::string>& unsuccessful) {
    if (const auto found = all.find(stored); found == all.end())
      never_ran.push_back(std::move(name));
    else if (const Ends& ends = found->second; !ends.has_succeeded)
      unsuccessful.push_back(ends.objection.empty()
                                 ? name
                                 : fmt::format("{} ({})", name, base::on_one_line(ends.objection)));
  };
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (!is_built_in(type, method) && !is_private(method))
        classify(handlers, type.stored_name + "." + method.stored_name,
                 type.name + "." + method.name, refused);
  for (const Schema::Task& task : schema.tasks)
    classify(tasks, task.stored_name, "task " + task.name, failed);
  std::vector<std::string> lines;
  for (const auto& [heading, names] :
       {std::pair("never ran", never_ran), std::pair("always refused", refused),
        std::pair("never returned", failed)})
    if (!names.empty()) lines.push_back(fmt::format("{}: {}", heading, fmt::join(names, ", ")));
  return lines;
}

std::vector<std::string> HandlerCoverage::excuse_long_timers(const Schema& schema) {
  std::vector<std::string> names;
  if (!has_long_timer) return names;
  const auto excuse = [&](Ends& ends, std::string name) {
    if (!std::exchange(ends.has_succeeded, true)) names.push_back(std::move(name));
  };
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods) {
      if (is_built_in(type, method) || is_private(method)) continue;
      const std::string stored = type.stored_name + "." + method.stored_name;
      // A story cannot wait for the timer, so its call may be refused for coming too early.
      if (handlers.contains(stored) ? !story.calls.empty()
                                    : method.access == Schema::Access::Internal)
        excuse(handlers[stored], type.name + "." + method.name);
    }
  for (const Schema::Task& task : schema.tasks)
    if (!tasks.contains(task.stored_name)) excuse(tasks[task.stored_name], "task " + task.name);
  return names;
}

std::string HandlerCoverage::unreached_awaits(const Schema& schema) const {
  std::vector<std::string> places;
  std::ranges::copy_if(schema.awaits, std::back_inserter(places),
                       [&](const std::string& each) { return !awaits.contains(each); });
  return places.empty() ? ""
                        : fmt::format("never reached: the await{} at {}",
                                      places.size() > 1 ? "s" : "", fmt::join(places, ", "));
}

std::vector<std::string> HandlerCoverage::uncancelled_workflows(const Schema& schema) const {
  std::vector<std::string> names;
  for (const Schema::Type& type : schema.types)
    if (type.is_workflow && !cancelled.contains(type.stored_name)) names.push_back(type.name);
  return names;
}

std::string HandlerCoverage::rejection_text(const Schema& schema) const {
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (const auto found = rejections.find(type.stored_name + "." + method.stored_name);
          found != rejections.end() && method.access == Schema::Access::Public &&
          !handlers.contains(found->first))
        return fmt::format(
            "{}.{} has rejected all arguments that Ovid has invented ({}); write a workload with "
            "valid ones",
            type.name, method.name, base::on_one_line(found->second));
  return {};
}

void HandlerCoverage::count_handlers(const Schema& schema, HandlerCount& count) const {
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods) {
      if (is_built_in(type, method) || is_private(method)) continue;
      const auto found = handlers.find(type.stored_name + "." + method.stored_name);
      ++count.all;
      if (found == handlers.end() || !found->second.has_succeeded) ++count.ineffective;
    }
}

bool HandlerCoverage::has_run_a_call(const Schema& schema) const {
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (method.access == Schema::Access::Public && !is_built_in(type, method) &&
          handlers.contains(type.stored_name + "." + method.stored_name))
        return true;
  return false;
}

std::string unchecked_tasks_line(const Schema& schema) {
  std::vector<std::string> names;
  for (const Schema::Task& task : schema.tasks)
    if (!task.uses_fakes) names.push_back(task.name);
  if (names.empty()) return {};
  return fmt::format("not checked: the bodies of tasks that use no fake outside service ({})\n",
                     fmt::join(names, ", "));
}

}  // namespace ovid::entities
