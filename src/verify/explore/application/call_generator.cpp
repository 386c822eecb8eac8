#include "verify/explore/application/call_generator.hpp"

#include <algorithm>
#include <cmath>

#include <nlohmann/json.hpp>

namespace ovid::explore {
namespace {

constexpr int kTriedCandidatesMax = 8;
constexpr int kTriesPerCandidate = 2;
constexpr std::size_t kCallRecordsMax = 10'000;
// A check may read the reply to a call that changes nothing. So these fractions of the calls are
// made without a dry run, and although they only return.
constexpr double kUntriedCalls = 0.03;
constexpr double kIdleCalls = 0.15;
/// This factor applies to a stored word, and to a value of another entity than the called one.
constexpr double kUnlikelyValue = 0.1;
constexpr double kSimilarNameWeight = 30;
// These factors apply to the weight of a call.
constexpr double kActiveEntityWeight = 3;
constexpr double kFirstEntityWeight = 6;
constexpr double kStartsWorkWeight = 3;
constexpr double kQueryWeight = 0.02;
/// A method loses weight only after this many failures, because its arguments may be the cause.
constexpr double kFreeTries = 50;

using CallEffect = ApplicationProcess::Effect;
using StateKind = entities::ApplicationState::Kind;

/// The parameter `orderid` resembles the type `order`, the table `orders` and the field `id`.
bool resembles(std::string_view parameter, std::string_view name) {
  if (name.ends_with('s')) name.remove_suffix(1);
  if (std::min(parameter.size(), name.size()) < 2) return false;
  return parameter.find(name) != parameter.npos || name.find(parameter) != name.npos;
}

}  // namespace

void CallGenerator::begin() {
  // The calls of a long scenario must agree on their keys, so most use the first one.
  other_keys_ = log_uniform(0.02, 0.6);
  varied_values_ = log_uniform(0.05, 0.8);
  rarity_exponent_ = log_uniform(0.5, 1.5);
  if (!arguments_ || chance(0.2))
    arguments_ = entities::varied_arguments(
        schema_, [this](std::uint64_t bound) { return below(bound); },
        [this](std::string_view name, bool is_number) { return suggest(name, is_number); });
}

std::optional<std::string> CallGenerator::draw(const ApplicationProcess& application,
                                               base::Duration now,
                                               std::span<const entities::Call> examples) {
  examples_ = examples;
  list_candidates(application);
  // A test with a story warns of each call that is rejected.
  const bool is_untried = examples.empty() && chance(kUntriedCalls);
  for (int tried = 0; tried < kTriedCandidatesMax; ++tried) {
    const std::size_t position = weighted(weights_);
    if (position == candidates_.size()) break;
    weights_[position] = 0;
    chosen_ = candidates_[position];
    const auto [type, method, entity] = chosen_;
    const std::string key = entity ? entity->entity.key : unused_key(*type);
    for (int i = 0; i < kTriesPerCandidate; ++i) {
      is_retry_ = i > 0;
      entities::Call call{{type->name, key}, method->name, draw_arguments()};
      if (is_untried) return text_of(call);
      const CallEffect effect = try_call(call, application, now);
      learn(effect);
      if (effect == CallEffect::OnlyReturns ? chance(kIdleCalls) : effect != CallEffect::None)
        return text_of(call);
    }
  }
  return std::nullopt;
}

std::string CallGenerator::draw_arguments() {
  std::vector<std::string> given;
  for (const entities::Call& each : examples_)
    if (each.entity.type == chosen_.type->name && each.method == chosen_.method->name)
      given.push_back(each.arguments);
  return !given.empty() && !is_retry_ && chance(0.5) ? any(given) : arguments_(*chosen_.method);
}

CallEffect CallGenerator::try_call(entities::Call& call, const ApplicationProcess& application,
                                   base::Duration now) {
  const entities::Call plain = call;
  call = formats_.mostly_formatted(plain, [this](std::uint64_t bound) { return below(bound); });
  const ApplicationProcess::DryRun run = application.try_call(call, now);
  const auto refusal_of = [&](const entities::Call& each) {
    return application.try_call(each, now).refusal;
  };
  if (call != formats_.formatted(plain) || !formats_.learn(plain, run.refusal, refusal_of))
    return run.effect;
  call = formats_.formatted(plain);
  return application.try_call(call, now).effect;
}

void CallGenerator::learn(ApplicationProcess::Effect effect) {
  History& history = histories_[chosen_.method];
  const double effects = effect == CallEffect::None || effect == CallEffect::OnlyReturns ? 0 : 1;
  history.effects += effects;
  history.starts_work |= effect == CallEffect::StartsWork;
  if (history.by_field.size() > kCallRecordsMax) history.by_field.clear();
  for (const std::uint64_t field : shapes_.of(chosen_.entity).fields) {
    Record& record = history.by_field[field];
    record = {record.tries + 1, record.effects + effects};
  }
}

void CallGenerator::list_candidates(const ApplicationProcess& application) {
  state_ = &application.state();
  candidates_.clear();
  weights_.clear();
  const auto pending = state_->moves();
  for (const entities::Schema::Type& type : schema_.types) {
    bool exists = false;
    for (const auto& each : state_->items(StateKind::Entity)) {
      if (each->entity.type != type.stored_name) continue;
      exists = true;
      const bool is_active = each->entity == application.branch().entity ||
                             std::ranges::any_of(pending, [&](const auto* item) {
                               return item->entity == each->entity && item->kind < StateKind::Timer;
                             });
      add_candidates(type, each.get(), is_active ? kActiveEntityWeight : 1);
    }
    add_candidates(type, nullptr, exists ? other_keys_ : kFirstEntityWeight);
  }
}

void CallGenerator::add_candidates(const entities::Schema::Type& type,
                                   const ApplicationProcess::Item* entity, double weight) {
  const EntityShape& shape = shapes_.of(entity);
  std::vector<std::string_view> earlier;
  for (const auto& call : state_->items(StateKind::Call))
    if (entity && call->entity == entity->entity) earlier.push_back(call->name);
  for (const Method& method : type.methods) {
    if (method.access == entities::Schema::Access::Internal) continue;
    History& history = histories_[&method];
    // One field, such as a status, may rule a method out. Until a method has taken effect, nothing
    // says which, so a field that has seldom been tried is a reason to try again.
    double least = 1, most = 0;
    for (const std::uint64_t field : shape.fields) {
      const auto [tries, effects] = history.by_field[field];
      const double rate = effects > 0 ? 1 : std::min(1.0, kFreeTries / (tries + 1));
      least = std::min(least, rate);
      most = std::max(most, rate);
    }
    const double success_rate = history.effects > 0 || shape.fields.empty() ? least : most;
    const double rarity = std::pow(history.effects + 10, -rarity_exponent_);
    const auto repeats = static_cast<double>(std::ranges::count(earlier, method.stored_name));
    const double interest = method.access == entities::Schema::Access::Query ? kQueryWeight
                            : history.starts_work                            ? kStartsWorkWeight
                                                                             : 1;
    candidates_.push_back({&type, &method, entity});
    weights_.push_back(weight * success_rate * rarity * interest / (1 + repeats));
  }
}

std::string CallGenerator::unused_key(const entities::Schema::Type& type) {
  for (const entities::Call& each : examples_)
    if (each.entity.type == type.name && !each.entity.key.empty() &&
        !state_->state_of({type.stored_name, each.entity.key}) && chance(0.7))
      return each.entity.key;
  if (chance(0.15))
    if (const auto stored = nlohmann::json::parse(
            stored_value(entities::plain_name(type.name), false), nullptr, false);
        stored.is_string() && entities::key_objection(stored.get<std::string>()).empty())
      return stored;
  for (const std::string_view key : entities::kWorkloadKeys)
    if (!state_->state_of({type.stored_name, std::string(key)})) return std::string(key);
  return std::string(any(entities::kWorkloadKeys));
}

std::string CallGenerator::suggest(std::string_view name, bool is_number) {
  if (!examples_.empty() && chance(is_number ? 0.4 : 0.6))
    if (std::string given = example_value(name, is_number); !given.empty()) return given;
  if (chance(is_retry_ ? 0.5 : varied_values_)) return {};
  if (is_retry_ || chance(is_number ? 0.2 : 0.7))
    if (std::string stored = stored_value(name, is_number); !stored.empty()) return stored;
  if (is_number) return std::to_string(1 + below(3));
  return nlohmann::json(entities::kWorkloadKeys.at(chance(other_keys_) ? 1 : 0)).dump();
}

/// Prefers a value with a similar name.
std::string CallGenerator::example_value(std::string_view name, bool is_number) {
  std::string found;
  double total = 0;
  for (const entities::Call& example : examples_)
    for (const entities::Scalar& each : values_of(example)) {
      if (is_number ? !each.is_number() : !each.is_string() || each.json == R"("")") continue;
      const double weight = resembles(name, each.name) ? kSimilarNameWeight : kUnlikelyValue;
      if (chance(weight / (total += weight))) found = each.json;
    }
  return found;
}

/// Prefers a value with a similar name, and then one of the called entity.
std::string CallGenerator::stored_value(std::string_view name, bool is_number) {
  std::string found;
  double total = is_retry_ ? 0 : 3;  // The weight of finding nothing.
  const auto prefers = [&](std::string_view own_name, double weight) {
    weight *= resembles(name, own_name) ? kSimilarNameWeight : 1;
    return chance(weight / (total += weight));
  };
  for (const auto& each : state_->items(StateKind::Entity)) {
    const std::string& key = each->entity.key;
    const std::string type = entities::plain_name(each->entity.type);
    if ((!is_number || resembles(name, type)) && prefers(type, kUnlikelyValue))
      found = is_number ? key : nlohmann::json(key).dump();
    const double weight = each.get() == chosen_.entity ? 1 : kUnlikelyValue;
    const EntityShape& shape = shapes_.of(each.get());
    for (const EntityShape::Value& value : is_number ? shape.numbers : shape.strings)
      if (prefers(value.name, value.is_word ? weight * kUnlikelyValue : weight)) found = value.json;
  }
  return found;
}

}  // namespace ovid::explore
