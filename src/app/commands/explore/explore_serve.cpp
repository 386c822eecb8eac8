#include "app/commands/explore/explore_serve.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/table_messages.hpp"
#include "agents/entities/trace.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "app/commands/explore/explore_report.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/interruption.hpp"
#include "verify/explore/search.hpp"
#include "verify/explore/shrink.hpp"
#include "verify/explore/stepper/server.hpp"

namespace ovid::app {
namespace {

constexpr double kServedSearchSeconds = 10;
constexpr std::uint32_t kShownOptionsMax = 32;
constexpr const char* kSettleStep = "settle";

class ServedModel final : public stepper::Model {
 public:
  ServedModel(const ExploreOptions& options, const explore::Model& model, std::uint64_t seed,
              Interruption& interruption)
      : model_(model),
        seed_(seed),
        bounds_{.crashes = static_cast<std::uint32_t>(options.crashes)},
        limit_(options.seconds >= 0 ? options.seconds : kServedSearchSeconds),
        next_walk_(seed),
        interruption_(interruption) {}

  stepper::Position after(const stepper::Schedule& lines) override {
    const explore::Schedule schedule = schedule_of(lines);
    const explore::LassoVerdict lasso =
        schedule.cycle ? explore::verify_lasso(model_, schedule) : explore::LassoVerdict();
    model_.watch_sometimes();
    auto execution = std::make_unique<explore::Execution>(model_, schedule.seed, true, bounds_);
    for (const explore::Step& step : schedule.steps) {
      if (!execution->take(step))
        throw std::invalid_argument("not possible: " + text_of(model_, step));
      if (schedule.cycle == execution->schedule().steps.size()) execution->begin_cycle();
    }
    if (lasso.is_violation) execution->fail(lasso.text, {});
    if (schedule.settles) {
      execution.reset();
      execution = traced_execution(model_, explore::run_schedule(model_, schedule));
    }
    stepper::Position position{.events = drawn_events(*execution),
                               .violation = execution->violation().value_or("")};
    for (explore::Index i = 0; i < model_.agents.size(); ++i)
      if (!model_.agents[i].handlers)
        position.agents.push_back({model_.agents[i].name,
                                   execution->process(i).describing().describe_fields(),
                                   execution->state().has_crashed(i)});
    if (!schedule.settles && !execution->violation()) position.choices = choices_in(*execution);
    add_entities(*execution, position);
    if (!schedule.settles && schedule.cycle != schedule.steps.size())
      position.alternatives = alternatives_in(*execution);
    if (execution->state().started) position.checks = execution->statuses();
    for (explore::CheckStatus& each : position.checks)
      if (lasso.is_violation && lasso.text.starts_with(each.name + ": ")) each.status = "violated";
    return position;
  }

  stepper::Found search_from(const stepper::Schedule& lines) override {
    explore::Schedule prefix = schedule_of(lines);
    if (prefix.steps.empty()) prefix.steps.emplace_back();
    auto began = std::chrono::steady_clock::now();
    const auto go_on = [&] {
      return std::chrono::steady_clock::now() - began < limit_ && !interruption_.happened();
    };
    std::uint64_t walks = 0;
    for (; go_on(); ++walks) {
      const explore::Trial trial = explore::walk(model_, next_walk_++, bounds_, prefix);
      if (!trial.violation) continue;
      began = std::chrono::steady_clock::now();
      return {lines_of(explore::shrink(model_, trial, go_on, prefix.steps.size()).schedule),
              "found a violation in " + base::counted(walks + 1, "random walk")};
    }
    return {{}, "no violation in " + base::counted(walks, "random walk")};
  }

  stepper::Schedule parse(std::string_view file) override { return lines_of(parsed(file)); }
  std::string file_of(const stepper::Schedule& lines) override {
    return text_of(model_, schedule_of(lines_of(schedule_of(lines))));  // with all choices
  }

  /// The steps that are possible, with messages as their receivers describe them.
  stepper::Schedule lines_of(const explore::Schedule& schedule) const {
    explore::Execution execution(model_, schedule.seed, true);
    execution.take_all(schedule);
    stepper::Schedule lines;
    if (schedule.seed != seed_) lines.push_back(fmt::format("seed {}", schedule.seed));
    for (const explore::Step& step : execution.schedule().steps)
      lines.push_back(text_of(model_, step));
    if (const auto cycle = execution.schedule().cycle)
      lines.emplace(
          lines.end() - static_cast<std::ptrdiff_t>(execution.schedule().steps.size() - *cycle),
          "cycle");
    if (schedule.settles && !execution.violation()) lines.emplace_back(kSettleStep);
    return lines;
  }

 private:
  explore::Schedule parsed(std::string_view file) const {
    auto schedule = explore::parse_schedule(model_, file);
    if (const auto* error = std::get_if<std::string>(&schedule))
      throw std::invalid_argument(*error);
    return std::get<explore::Schedule>(std::move(schedule));
  }

  explore::Schedule schedule_of(const stepper::Schedule& lines) const {
    std::string file = fmt::format("seed {}\n{}\n", seed_, fmt::join(lines, "\n"));
    const bool has_steps = std::ranges::any_of(
        lines, [](const std::string& each) { return !each.starts_with("seed "); });
    explore::Schedule schedule = parsed(has_steps ? file : file + "start");
    if (!has_steps) schedule.steps.clear();
    return schedule;
  }

  stepper::Choice choice_of(const explore::Execution& execution, const explore::Step& step) const {
    using explore::Action;
    const std::string line = text_of(model_, step);
    stepper::Choice choice{line, line.substr(0, line.find(' ')), "", "", step.text};
    if (explore::is_global(step.action)) return choice;
    const bool is_call = step.action == Action::Call;
    explore::Index agent = is_call ? model_.callers[step.subject] : step.subject;
    if ((is_call || explore::is_pending(step.action)) && model_.agents[agent].handlers)
      return choice_of_entity(execution.process(agent), *model_.agents[agent].handlers, step,
                              choice);
    if (is_call) {
      choice.peer = explore::caller_name(step.subject);
      choice.text = execution.process(agent).describing().describe_message(step.text);
    } else if (step.action == Action::Timer) {
      choice.verb = "fire";
    } else if (!explore::is_local(step.action)) {
      const explore::Channel& channel = model_.channels[step.subject];
      const bool is_message = explore::is_message(step.action);
      agent = is_message ? channel.to : channel.from;
      choice.peer = model_.agents[is_message ? channel.from : channel.to].name;
    }
    choice.agent = model_.agents[agent].name;
    return choice;
  }

  static stepper::Choice choice_of_entity(const explore::Process& process,
                                          const explore::Handlers& handlers,
                                          const explore::Step& step, stepper::Choice choice) {
    if (step.action == explore::Action::Call) {
      const auto parsed = entities::parse_call(step.text);
      const auto* call = std::get_if<entities::Call>(&parsed);
      if (!call) return choice;
      return {choice.step, choice.verb, text_of(call->entity), explore::caller_name(step.subject),
              entities::invocation_text(call->method, call->arguments)};
    }
    const std::vector<explore::Timer>& all = process.timers();
    const auto position = std::ranges::find(all, step.text, &explore::Timer::name) - all.begin();
    const auto& item =
        *process.application()->state().moves().at(static_cast<std::size_t>(position));
    choice.agent = handlers.entity_text(item.entity);
    choice.text = handlers.invocation_text(item);
    if (step.action == explore::Action::Receive)
      choice.peer = handlers.entity_text(item.sender);
    else if (step.action != explore::Action::LateAttempt)
      choice.verb = step.action == explore::Action::Timer ? "fire" : "finish";
    return choice;
  }

  /// A table is shown by its size and its first entries.
  static void add_fields(const entities::ApplicationState::Item& state,
                         agent::Describing::Fields& fields) {
    constexpr std::size_t kFirstEntriesMax = 20;
    for (const entities::JsonPart& field : entities::fields_in(state.json)) {
      if (field.name == entities::kWorkflowField) {
        const std::string end = entities::workflow_end_text(state.json);
        const char* const unended =
            entities::is_open_workflow(state.json) ? "is open" : "has not started";
        fields.emplace_back("(workflow)", end.empty() ? unended : "has ended with " + end);
        continue;
      }
      if (field.value != entities::kTableMarker) {
        fields.emplace_back(field.name, field.value);
        continue;
      }
      const auto all = entities::range_of({field.decoded_name()});
      const std::size_t count = state.tables.count(all);
      fields.emplace_back(field.name, fmt::format("{} entr{}", count, count == 1 ? "y" : "ies"));
      std::size_t left = kFirstEntriesMax;
      state.tables.visit(all, false, [&](const entities::Tables::Entry& each) {
        fields.emplace_back(entities::entry_text(each.table, each.key), each.value.json);
        return --left > 0;
      });
    }
  }

  /// Adds each entity that has a state or a choice, and the messages that wait behind others.
  void add_entities(const explore::Execution& execution, stepper::Position& position) const {
    using Kind = entities::ApplicationState::Kind;
    std::map<std::string, agent::Describing::Fields> shown;
    for (explore::Index i = 0; i < model_.agents.size(); ++i) {
      const auto& handlers = model_.agents[i].handlers;
      if (!handlers) continue;
      const entities::ApplicationState& state = execution.process(i).application()->state();
      for (const Kind kind : {Kind::Entity, Kind::Fake})
        for (const auto& each : state.items(kind))
          add_fields(
              *each,
              shown[kind == Kind::Fake ? each->entity.type : handlers->entity_text(each->entity)]);
      const auto messages = state.items(Kind::Message);
      for (std::size_t at = 1; at < messages.size() && !position.choices.empty(); ++at)
        if (const auto& each = *messages[at]; share_queue(*messages[at - 1], each))
          position.choices.push_back({"", "queued", handlers->entity_text(each.entity),
                                      handlers->entity_text(each.sender),
                                      handlers->invocation_text(each)});
    }
    for (const stepper::Choice& each : position.choices)
      if (!each.agent.empty() && model_.agent_named(each.agent) == explore::kNone)
        shown.try_emplace(each.agent);
    for (auto& [name, fields] : shown) position.agents.push_back({name, std::move(fields)});
  }

  std::vector<std::vector<std::string>> alternatives_in(const explore::Execution& execution) const {
    const explore::Choices& made = execution.choices();
    std::vector<std::vector<std::string>> all(made.options().size());
    for (std::size_t i = 0; i < all.size(); ++i) {
      explore::Step step = execution.schedule().steps.back();
      for (std::uint32_t option = 0; option < std::min(made.counts()[i], kShownOptionsMax);
           ++option) {
        step.choices[i] = option;
        all[i].push_back(option == made.options()[i] ? "" : text_of(model_, step));
      }
    }
    return all;
  }

  std::vector<stepper::Choice> choices_in(explore::Execution& execution) const {
    std::vector<stepper::Choice> choices;
    std::set<std::string> offered;
    std::set<explore::Index> open;  // channels whose oldest message can be delivered
    for (const explore::Step& step : execution.enabled()) {
      if (step.action == explore::Action::Deliver) open.insert(step.subject);
      if (offered.insert(text_of(model_, step)).second)
        choices.push_back(choice_of(execution, step));
    }
    const bool is_ordered = model_.network == sim::Delivery::Ordered;
    for (const explore::MessageId id : execution.state().messages) {
      const explore::Message& message = execution.message(id);
      if (!is_ordered || open.erase(message.channel) > 0) continue;
      const explore::Channel& channel = model_.channels[message.channel];
      choices.push_back(
          {"", "queued", model_.agents[channel.to].name, model_.agents[channel.from].name,
           execution.process(channel.to).describing().describe_message(message.text)});
    }
    for (const explore::Step& step : execution.repeatable())
      if (offered.insert(text_of(model_, step)).second)
        choices.emplace_back(choice_of(execution, step)).verb = "repeat";
    if (execution.state().started) choices.push_back({kSettleStep, kSettleStep, ""});
    return choices;
  }

  const explore::Model& model_;
  const std::uint64_t seed_;
  const explore::Bounds bounds_;
  const std::chrono::duration<double> limit_;  // of a search, and again of its shrinking
  std::uint64_t next_walk_;
  Interruption& interruption_;
};

}  // namespace

int serve_exploration(const ExploreOptions& options, const explore::Model& model,
                      const explore::Schedule& initial) {
  Interruption interruption;  // before the server's threads, which inherit the signal mask
  ServedModel served(options, model, initial.seed, interruption);
  const auto announce = [checks = describe_checks(model)](const std::string& address) {
    print_result(fmt::format("open {} in a browser; Ctrl-C stops the server\n", address));
    std::fflush(stdout);
    print_error(base::printable_lines(checks));
  };
  stepper::serve(served,
                 {static_cast<std::uint16_t>(options.port),
                  fmt::format("{}, {} network", model.grid.name, explore::text_of(model.network)),
                  served.lines_of(initial), announce, [&] { return interruption.happened(); }});
  return 0;
}

}  // namespace ovid::app
