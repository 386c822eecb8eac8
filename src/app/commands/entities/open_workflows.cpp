#include "app/commands/entities/open_workflows.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "app/commands/entities/shard_client.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::app {
namespace {

// The bounds of reading one list.
constexpr std::size_t kSurveyedItemsMax = 10'000;
constexpr std::chrono::seconds kSurveyedListTimeMax{3};
/// Beyond the list of open workflows, this many entities with a failure are looked up one by one.
constexpr std::size_t kSurveyedLookupsMax = 100;
constexpr std::size_t kListedWorkflowsMax = 50;

/// The call of a selected workflow may be parked at an entity of any type.
OperatorOptions without_subject(OperatorOptions options) {
  options.subject.clear();
  return options;
}

class OpenWorkflowSurvey {
 public:
  OpenWorkflowSurvey(OperatorOptions options, entities::Visit selection)
      : options_(without_subject(std::move(options))), shards_(options_), type_(selection.type) {
    selection.only_open = true;
    has_all_open_ = read(selection, std::bind_front(&OpenWorkflowSurvey::add_open, this));
    if (open_.empty() && has_all_open_) return;
    read_failures();
    if (!has_all_open_) look_up_failed();
    for (auto& [entity, workflow] : open_)
      if (const auto found = failures_.find(entity); found != failures_.end()) {
        workflow.item.error = found->second.error;
        workflow.state = std::min(workflow.state, found->second.state);
      }
  }

  ItemJson json(const std::string& status) const {
    std::map<std::string, std::map<std::string, std::size_t>> counts;
    std::vector<const Workflow*> selected;
    for (const auto& [entity, workflow] : open_) {
      ++counts[entity.type]["open"];
      if (workflow.state != State::Waiting) ++counts[entity.type][open_status_name(workflow.state)];
      if (status == "open" || status == open_status_name(workflow.state))
        selected.push_back(&workflow);
    }
    std::ranges::stable_sort(selected, {}, [](const Workflow* each) {
      return std::tuple(each->state, each->item.wait.value().unix_time);
    });
    selected.resize(std::min(selected.size(), kListedWorkflowsMax));
    ItemJson listed = ItemJson::array();
    for (const Workflow* each : selected) {
      listed.push_back(open_workflow_json(each->item));
      listed.back().update(
          {{"status", open_status_name(each->state)}, {"error", text_or_null(each->item.error)}});
    }
    return {
        {"counts", counts},
        {"exact",
         {{"open", has_all_open_}, {"stuck", has_all_failures_}, {"retrying", has_all_failures_}}},
        {"workflows", std::move(listed)}};
  }

  FailingWorkflows failing() const {
    FailingWorkflows found{.is_complete = has_all_failures_};
    for (const auto& [entity, workflow] : open_)
      if (workflow.state != State::Waiting)
        found.failures[entity] = {workflow.state, workflow.item.error};
    return found;
  }

 private:
  using State = OpenState;
  struct Workflow {
    entities::Item item;
    State state;
  };

  /// Returns whether the list has ended within the bounds.
  bool read(const entities::Visit& request, const std::function<void(entities::Item&)>& take) {
    const base::Time deadline = net::now() + kSurveyedListTimeMax;
    std::size_t count = 0;
    bool has_ended = false;
    const auto error = shards_.walk(request, [&](entities::Page& page) {
      std::ranges::for_each(page.items, take);
      count += page.items.size();
      has_ended = !page.partition;
      return count < kSurveyedItemsMax && net::now() < deadline;
    });
    if (error) throw base::CannotStart(error->text);
    return has_ended;
  }

  void add_open(entities::Item& item) {
    if (!item.wait) return;
    const entities::EntityId entity = item.entity;
    const State state = item.is_parked ? State::Stuck : State::Waiting;
    open_.insert({entity, {std::move(item), state}});
  }

  void add_failure(const entities::EntityId& entity, State state, const std::string& error) {
    WorkflowFailure& failure = failures_[entity];
    if (state < failure.state || (state == failure.state && failure.error.empty()))
      failure = {state, error};
  }

  void read_failures() {
    using Subject = entities::Visit::Subject;
    has_all_failures_ &= read(shards_.request_for(Subject::Parked), [&](entities::Item& event) {
      add_failure(event.entity, State::Stuck, event.error);
      if (event.is_awaited) add_failure(event.peer, State::Stuck, event.error);
    });
    has_all_failures_ &= read(shards_.request_for(Subject::Tasks), [&](entities::Item& task) {
      if (has_failed(Subject::Tasks, task))
        add_failure(task.entity, task.is_parked ? State::Stuck : State::Retrying, task.error);
    });
  }

  void look_up_failed() {
    std::size_t lookups = 0;
    for (const State state : {State::Stuck, State::Retrying})
      for (const auto& [entity, failure] : failures_) {
        if (failure.state != state || open_.contains(entity) ||
            (!type_.empty() && entity.type != type_))
          continue;
        const entities::Visit request{.partition = entities::partition_of(entity.key),
                                      .type = entity.type,
                                      .key = entity.key,
                                      .only_open = true};
        const auto take = [&](entities::Page& page) {
          for (entities::Item& item : page.items) add_open(item);
          return true;
        };
        if (++lookups > kSurveyedLookupsMax || shards_.walk(request, take)) {
          has_all_failures_ = false;
          return;
        }
      }
  }

  const OperatorOptions options_;
  ShardClient shards_;
  const std::string type_;
  std::map<entities::EntityId, Workflow> open_;
  std::map<entities::EntityId, WorkflowFailure> failures_;  // of workflows and plain entities
  bool has_all_open_ = true;
  bool has_all_failures_ = true;
};

}  // namespace

const char* open_status_name(OpenState state) {
  return state == OpenState::Stuck ? "stuck" : state == OpenState::Retrying ? "retrying" : "open";
}

FailingWorkflows failing_workflows(const OperatorOptions& options) try {
  return OpenWorkflowSurvey(options, std::get<entities::Visit>(filter_of(options.subject)))
      .failing();
} catch (const base::CannotStart&) {
  return {};
}

ItemJson survey_open_workflows(const OperatorOptions& options) {
  const std::string& status = options.status;
  if (status != "open" && status != "stuck" && status != "retrying")
    throw base::CannotStart(
        fmt::format("unknown status `{}`; expected open, stuck or retrying", base::shown(status)));
  return OpenWorkflowSurvey(options, {.type = options.subject}).json(status);
}

}  // namespace ovid::app
