#include "verify/explore/application/story_variations.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/json/parts.hpp"

namespace ovid::explore {
namespace {

constexpr int kVariationTriesMax = 6;
// These fractions of the rollouts have a twin: in general, if no call has been made yet, and if the
// prefix has one.
constexpr double kWithTwin = 0.2;
constexpr double kWithTwinFromStart = 0.5;
constexpr double kKeepsTwin = 0.6;
constexpr double kVariedNumberMax = 1e15;
/// Only the second caller's numbers raise the fuel, so one of the story's own calls at most doubles
/// a number that is above this.
constexpr double kSmallNumberMax = 100;

/// A placeholder may have given the request an invalid key.
std::optional<entities::Call> parsed_call(std::string_view request) {
  auto parsed = entities::parse_call(request);
  auto* const call = std::get_if<entities::Call>(&parsed);
  return call ? std::optional(std::move(*call)) : std::nullopt;
}

std::string unquoted(const entities::Scalar& value) {
  return value.is_string() ? entities::json_string(value.json) : value.json;
}

double number_in(std::string_view json) {
  double number = 0;
  std::from_chars(json.begin(), json.end(), number);
  return number;
}

bool is_alphanumeric(unsigned char each) {
  return std::isalnum(each) != 0;
}

/// Replaces whole words, so that "order-ann" follows "ann", but "anne" does not.
std::string renamed(std::string_view text, const std::map<std::string, std::string>& renaming) {
  std::string changed;
  for (std::size_t at = 0; at < text.size();) {
    const auto is_here = [&](const auto& each) {
      const std::size_t end = at + each.first.size();
      return !each.first.empty() && text.substr(at).starts_with(each.first) &&
             (at == 0 || !is_alphanumeric(text[at - 1])) &&
             (end == text.size() || !is_alphanumeric(text[end]));
    };
    // The reverse order prefers the longest text.
    const auto found = std::ranges::find_if(renaming | std::views::reverse, is_here);
    changed += found == renaming.rend() ? text.substr(at, 1) : found->second;
    at += found == renaming.rend() ? 1 : found->first.size();
  }
  return changed;
}

}  // namespace

StoryVariations::StoryVariations(const Model& model, Index agent, CallGenerator& generator,
                                 std::uint64_t seed)
    : Random(seed),
      model_(model),
      agent_(agent),
      caller_(model.agents[agent].callers.front()),
      second_caller_(model.agents[agent].callers.back()),
      generator_(generator) {
  const entities::Story& story = *model.story_of(caller_);
  for (const std::string& request : story.calls) {
    const auto parsed = parsed_call(request);
    if (!parsed) continue;
    const entities::Call& call = *parsed;
    if (!story.has_placeholder(call.entity.key)) keys_.push_back(call.entity.key);
    if (!story.has_placeholder(call.arguments)) {
      written_.push_back(call);
      if (story.has_placeholder(call.entity.key)) written_.back().entity.key.clear();
    }
    for (const entities::Scalar& each : values_of(call)) literals_.insert(unquoted(each));
  }
}

void StoryVariations::begin(const Execution& execution) {
  read_calls(execution);
  rate_ = log_uniform(0.03, 0.6);
  number_rate_ = fault_rate(0.15, 0.8);
  // Swarm testing: a rollout prefers some kinds. They are in the order of vary().
  weights_ = {1, 0.3, 1, 1, 2};
  for (double& each : weights_) each *= log_uniform(0.1, 1);
  if (keys_.empty()) return;
  key_ = any(keys_);
  has_twin_ = chance(own_.empty() ? kWithTwinFromStart : kWithTwin);
  if (!chance(kKeepsTwin)) return;
  for (const std::string& key : keys_)
    if (std::ranges::contains(others_, unused_like(key),
                              [](const Made& each) { return each.call.entity.key; })) {
      key_ = key;
      has_twin_ = true;
    }
}

bool StoryVariations::call(Execution& execution) {
  if (chance(rate_) && vary(execution)) return true;
  const std::string* const next = execution.next_request(caller_);
  if (!next) return vary(execution);
  const auto call = chance(number_rate_) ? parsed_call(*next) : std::nullopt;
  if (!(call && change_number(execution, *call, true)) && !execution.make({Action::Call, caller_}))
    return false;
  // The other key may never catch up, if a query gives it ever new values.
  for (std::size_t left = has_twin_ ? model_.story_of(caller_)->calls.size() : 0; left > 0; --left)
    if (!follow_with_other_key(execution)) break;
  return true;
}

bool StoryVariations::vary(Execution& execution) {
  static constexpr std::array kKinds{&StoryVariations::repeat,
                                     &StoryVariations::follow_with_other_key,
                                     &StoryVariations::repeat_with_other_number,
                                     &StoryVariations::cancel, &StoryVariations::invent};
  read_calls(execution);
  for (int i = 0; i < kVariationTriesMax; ++i)
    if ((this->*kKinds.at(std::min(weighted(weights_), kKinds.size() - 1)))(execution)) return true;
  return false;
}

void StoryVariations::read_calls(const Execution& execution) {
  own_.clear();
  others_.clear();
  for (const Step& step : execution.schedule().steps) {
    if (step.action != Action::Call || model_.callers[step.subject] != agent_) continue;
    const auto call = parsed_call(step.text);
    if (!call) continue;
    const auto reply = entities::parse_reply(step.reply);
    (step.subject == second_caller_ ? others_ : own_)
        .push_back({*call, reply && reply->status == entities::Status::Ok ? reply->text : ""});
  }
}

ApplicationProcess::DryRun StoryVariations::dry_run(const Execution& execution,
                                                    const entities::Call& call) const {
  return execution.process(agent_).application()->try_call(call, execution.state().now);
}

bool StoryVariations::make_if_effective(Execution& execution, Index caller, entities::Call call) {
  // With its idempotency key, a further call would reach no handler.
  if (caller != caller_) call.idempotency_key.clear();
  return entities::key_objection(call.entity.key).empty() &&
         dry_run(execution, call).effect > ApplicationProcess::Effect::OnlyReturns &&
         execution.call(caller, text_of(call));
}

bool StoryVariations::repeat(Execution& execution) {
  const std::vector<Made>& made = others_.empty() || chance(0.7) ? own_ : others_;
  if (made.empty()) return false;
  // The latest calls are the most likely to race with their own work.
  const auto age = static_cast<std::size_t>(log_uniform(1, static_cast<double>(made.size()) + 1));
  return make_if_effective(execution, second_caller_,
                           made[made.size() - std::min(age, made.size())].call);
}

bool StoryVariations::repeat_with_other_number(Execution& execution) {
  std::vector<entities::Call> calls;
  for (const Made& each : own_)
    if (std::ranges::any_of(values_of(each.call), &entities::Scalar::is_number))
      calls.push_back(each.call);
  return !calls.empty() && change_number(execution, any(calls), false);
}

bool StoryVariations::change_number(Execution& execution, const entities::Call& call,
                                    bool is_next) {
  const std::vector<entities::Scalar> values = values_of(call);
  if (std::ranges::none_of(values, &entities::Scalar::is_number)) return false;
  // Boundaries come first, and once all have been tried, they are as likely as other numbers.
  for (int i = 0; i < 2 * kVariationTriesMax; ++i) {
    std::size_t position = 0;
    while (!values[position].is_number()) position = below(values.size());
    const bool must_be_new = i < kVariationTriesMax;
    const std::string& before = values[position].json;
    const std::string after = other_number(values[position], must_be_new || chance(0.5));
    std::vector<entities::Scalar> changed = values;
    changed[position].json = after;
    const entities::Call varied = with_values(call, changed);
    if (after == before ||
        (must_be_new && !tried_.insert(fmt::format("{}{}", is_next, text_of(varied))).second))
      continue;
    const bool is_small =
        std::abs(number_in(after)) <= std::max(kSmallNumberMax, 2 * std::abs(number_in(before)));
    if (make_if_effective(execution, is_next && is_small ? caller_ : second_caller_, varied))
      return true;
  }
  return false;
}

std::string StoryVariations::other_number(const entities::Scalar& value, bool is_boundary) {
  const entities::Schema& schema = model_.agents[agent_].handlers->schema();
  const double number = number_in(value.json);
  std::vector<double> others;
  if (is_boundary) {
    others = {0, 1, -number};
    for (const entities::Schema::Comparison& each : schema.comparisons)
      if (!each.value.starts_with('"') && entities::plain_name(each.name) == value.name)
        for (const int offset : {-1, 0, 1}) others.push_back(number_in(each.value) + offset);
  } else {
    others = {number - 1, number + 1, number / 2, 2 * number};
    if (!schema.constants.empty())
      for (const int offset : {-1, 0, 1}) others.push_back(any(schema.constants) + offset);
  }
  const double other = any(others);
  if (!(std::abs(other) < kVariedNumberMax)) return value.json;
  return value.json.find_first_of(".eE") != std::string::npos ? fmt::format("{}", other)
                                                              : std::to_string(std::llround(other));
}

bool StoryVariations::cancel(Execution& execution) {
  const entities::Schema& schema = model_.agents[agent_].code(execution.state().is_old)->schema();
  std::vector<entities::Call> calls;
  for (const auto& each : execution.process(agent_).application()->state().items(
           entities::ApplicationState::Kind::Entity))
    if (const auto* const type = schema.stored_type(each->entity.type); type && type->is_workflow)
      calls.push_back(
          {{type->name, each->entity.key}, std::string(entities::kWorkflowCancelMethod)});
  for (; !calls.empty(); calls.pop_back()) {
    std::swap(calls[below(calls.size())], calls.back());
    if (make_if_effective(execution, second_caller_, calls.back())) return true;
  }
  return false;
}

bool StoryVariations::invent(Execution& execution) {
  if (execution.state().is_old) return false;
  std::vector<entities::Call> examples = written_;
  for (const Made& each : own_) examples.push_back(each.call);
  const auto request =
      generator_.draw(*execution.process(agent_).application(), execution.state().now, examples);
  return request && execution.call(second_caller_, *request);
}

bool StoryVariations::follow_with_other_key(Execution& execution) {
  if (key_.empty()) return false;
  read_calls(execution);
  Renaming renaming{{key_, unused_like(key_)}};
  for (const Made& own : own_) {
    const std::vector<entities::Scalar> before = values_of(own.call);
    std::vector<entities::Scalar> values = before;
    std::vector<std::size_t> changed;
    for (std::size_t i = 0; i < values.size(); ++i) {
      const std::string text = unquoted(values[i]);
      if (values[i].is_string())
        values[i].json = entities::json_of(renamed(text, renaming));
      else if (!literals_.contains(text) && renaming.contains(text))
        values[i].json = renaming.at(text);
      if (unquoted(values[i]) != text) changed.push_back(i);
    }
    if (changed.empty()) continue;
    const entities::Call call = with_values(own.call, values);
    const auto made = std::ranges::find_if(others_, [&](const Made& other) {
      if (other.call.entity != call.entity || other.call.method != call.method) return false;
      const std::vector<entities::Scalar> given = values_of(other.call);
      return given.size() == values.size() &&
             std::ranges::all_of(changed, [&](auto i) { return given[i].json == values[i].json; });
    });
    if (made == others_.end()) {
      if (make_with_fresh_strings(execution, call)) return true;
      add_results(renaming, own.result, dry_run(execution, call).result);
      continue;
    }
    for (const auto& [value, given] : std::views::zip(before, values_of(made->call)))
      if (given.is_string() && unquoted(given) == unused_like(unquoted(value)))
        renaming.try_emplace(unquoted(value), unquoted(given));
    add_results(renaming, own.result, made->result);
    others_.erase(made);
  }
  return false;
}

bool StoryVariations::make_with_fresh_strings(Execution& execution, const entities::Call& call) {
  if (make_if_effective(execution, second_caller_, call)) return true;
  const std::vector<entities::Scalar> values = values_of(call);
  for (std::size_t i = 1; i < values.size(); ++i) {
    if (!values[i].is_string() || !literals_.contains(unquoted(values[i]))) continue;
    std::vector<entities::Scalar> fresh = values;
    fresh[i].json = entities::json_of(unused_like(unquoted(values[i])));
    if (make_if_effective(execution, second_caller_, with_values(call, fresh))) return true;
  }
  return false;
}

/// Later calls of the story may have parts of its result, such as an id, in place of placeholders.
void StoryVariations::add_results(Renaming& renaming, const std::string& own,
                                  const std::string& other) const {
  for (const auto& [from, to] :
       std::views::zip(entities::scalars_in(own), entities::scalars_in(other)))
    if (((from.is_string() && to.is_string()) || (from.is_number() && to.is_number())) &&
        !unquoted(from).empty() && !literals_.contains(unquoted(from)))
      renaming.try_emplace(unquoted(from), unquoted(to));
}

/// The text must stay well-formed: "evt_1" becomes "evt_2", and "ann@x.org" becomes "ann2@x.org".
std::string StoryVariations::unused_like(std::string text) const {
  if (const std::size_t digit = text.find_last_of("0123456789"); digit != text.npos)
    for (int i = 1; i < 10; ++i) {
      text[digit] = text[digit] == '9' ? '0' : static_cast<char>(text[digit] + 1);
      if (!literals_.contains(text)) return text;
    }
  while (literals_.contains(text))
    text.insert(std::ranges::find_if_not(text, is_alphanumeric), '2');
  return text;
}

}  // namespace ovid::explore
