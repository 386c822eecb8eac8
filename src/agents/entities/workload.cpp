#include "agents/entities/workload.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/outcome_checks.hpp"
#include "core/base/counted.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

constexpr double kDrawnNumberMax = 1e15;
constexpr std::size_t kShownNumbersMax = 24;
constexpr std::size_t kComparedPerParameterMax = 8;
constexpr std::uint64_t kCallsPerFreshKeys = 6;
constexpr int kProbedCallsPerMethod = 6;

using Json = nlohmann::json;

/// What a workload draws from.
struct ValuePool {
  std::size_t keys = 2;
  std::vector<double> numbers{};  ///< besides the smallest ones
  /// Each goes to the parameters with its plain_name(), or to all if it has no name.
  std::vector<Schema::Comparison> compared{};
  std::string fresh_suffix{};
  bool renews_entities = false;
  Suggestion suggest{};  ///< may be empty

  std::string key(std::size_t index, bool is_workflow, const app::RandomBelow& random) const {
    const bool is_fresh = is_workflow || (renews_entities && random(2) == 1);
    return std::string(kWorkloadKeys.at(index)) + (is_fresh ? fresh_suffix : "");
  }
};

void add_property_names(const Json& schema, std::set<std::string>& names) {
  if (!schema.is_structured()) return;
  if (const auto properties = schema.find("properties"); properties != schema.end())
    for (const auto& each : properties->items()) names.insert(plain_name(each.key()));
  for (const Json& each : schema) add_property_names(each, names);
}

/// Returns ValuePool::compared, with the named ones first.
std::vector<Schema::Comparison> compared_in(const Schema& schema, Compared which) {
  std::vector<Schema::Comparison> named, others;
  if (which == Compared::None || schema.comparisons.empty()) return named;
  std::set<std::string> parameters;
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (method.access == Schema::Access::Public)
        add_property_names(Json::parse(method.parameters, nullptr, false), parameters);
  for (const Schema::Comparison& each : schema.comparisons)
    if (std::string name = plain_name(each.name); parameters.contains(name))
      named.push_back({std::move(name), each.value});
    else if (which == Compared::All && !each.is_assigned && each.value != R"("")")
      others.push_back({"", each.value});
  named.insert(named.end(), others.begin(), others.end());
  return named;
}

/// Leaves out the empty string, which is no valid key.
std::vector<std::string> compared_strings(const Schema& schema) {
  std::set<std::string> strings;
  for (const Schema::Comparison& each : schema.comparisons)
    if (each.value.starts_with('"') && each.value.size() > 2) strings.insert(each.value);
  return {strings.begin(), strings.end()};
}

/// Returns -1, and each constant with the integers on both sides of it.
std::vector<std::vector<double>> unusual_numbers(const Schema& schema) {
  std::vector<std::vector<double>> groups{{-1}};
  for (const double constant : schema.constants)
    if (std::abs(constant) < kDrawnNumberMax && constant != 0 && constant != 1)
      groups.push_back({std::ceil(constant) - 1, constant, std::floor(constant) + 1});
  return groups;
}

/// Each walk has its own few values, so that its calls often agree on them.
ValuePool draw_pool(const Schema& schema, const app::RandomBelow& random) {
  ValuePool pool{.keys = 2 + random(2), .compared = compared_in(schema, Compared::Named)};
  if (const auto strings = compared_strings(schema); !strings.empty())
    for (std::uint64_t left = random(4); left > 0; --left)
      pool.compared.push_back({"", strings[random(strings.size())]});
  const auto groups = unusual_numbers(schema);
  const std::size_t wanted = random(5);  // The last of these stands for all.
  for (std::size_t i = 0; i < (wanted == 4 ? groups.size() : wanted); ++i)
    for (const double each : groups[wanted == 4 ? i : random(groups.size())])
      pool.numbers.push_back(each);
  return pool;
}

/// Draws values that satisfy one JSON Schema, or parts of it.
class ValueSampler {
 public:
  ValueSampler(const std::string& schema, const ValuePool& pool, const app::RandomBelow& random)
      : root_(Json::parse(schema, nullptr, false)), pool_(pool), random_(random) {}

  std::string arguments() { return object(root_.is_object() ? root_ : Json::object(), 0).dump(); }

 private:
  /// From this depth on, containers are as empty as they may be.
  static constexpr int kDepthSmall = 4;
  static constexpr std::uint64_t kNumbers = 3;
  static constexpr std::uint64_t kItemsMax = 2;
  static constexpr std::size_t kUuidLength = 36;

  std::size_t below(std::uint64_t bound) { return bound > 1 ? random_(bound) : 0; }
  std::string key() { return pool_.key(below(pool_.keys), false, random_); }

  /// Returns the distinct compared values for the current parameter that fit.
  std::vector<Json> compared(const auto& fits) const {
    std::vector<Json> found;
    for (const Schema::Comparison& each : pool_.compared)
      if (found.size() < kComparedPerParameterMax && (each.name.empty() || each.name == name_))
        if (Json parsed = Json::parse(each.value, nullptr, false);
            fits(parsed) && std::ranges::count(found, parsed) == 0)
          found.push_back(std::move(parsed));
    return found;
  }

  Json suggested(bool is_number) const {
    const std::string text = pool_.suggest ? pool_.suggest(name_, is_number) : "";
    return text.empty() ? Json() : Json::parse(text, nullptr, false);
  }

  static Json member(const Json& schema, const char* name) { return schema.value(name, Json()); }
  /// Such a schema may stand for a type that contains itself, so the sampler avoids it.
  static bool is_any(const Json& schema) {
    return !schema.is_object() ||
           schema.size() == schema.count("x-ovid-type") + schema.count("description");
  }

  Json value(const Json& schema, int depth) {
    if (!schema.is_object()) return below(kNumbers);
    if (schema.contains("const")) return schema["const"];
    if (const Json all = member(schema, "enum"); !all.empty()) return all[below(all.size())];
    for (const char* name : {"anyOf", "oneOf"})
      if (const Json all = member(schema, name); !all.empty()) {
        const auto typed = std::find_if_not(all.begin(), all.end(), is_any);
        const Json& drawn = all[below(all.size())];
        return value(is_any(drawn) && typed != all.end() ? *typed : drawn, depth);
      }
    Json type = member(schema, "type");
    if (type.is_array() && !type.empty()) type = Json(type[below(type.size())]);
    if (type == "null") return nullptr;
    if (type == "boolean") return below(2) == 1;
    if (type == "string") return string(schema);
    if (type == "array") return array(schema, depth + 1);
    if (type == "object") return object(schema, depth + 1);
    return number(schema);
  }

  /// Returns one of the pool's numbers or compared values, or of the first integers from 0 on, or
  /// of the nearest ones that the bounds allow.
  Json number(const Json& schema) {
    const double least = std::ceil(schema.value("minimum", -kDrawnNumberMax));
    const double most = std::floor(schema.value("maximum", kDrawnNumberMax));
    const auto fits = [&](const Json& each) {
      return (each.is_number_integer() ||
              (each.is_number() && member(schema, "type") != "integer")) &&
             each >= least && each <= most;
    };
    if (Json given = suggested(true); fits(given)) return given;
    if (!pool_.numbers.empty() && below(3) > 0)
      if (const double drawn = pool_.numbers[below(pool_.numbers.size())];
          drawn >= least && drawn <= most) {
        if (drawn == std::floor(drawn)) return static_cast<std::int64_t>(drawn);
        if (member(schema, "type") == "number" || member(schema, "format") == "decimal")
          return drawn;
      }
    const double first = std::max(least, std::min(0.0, most - (kNumbers - 1)));
    const double count = std::clamp(most - first + 1, 1.0, double{kNumbers});
    const std::vector<Json> more = compared(
        [&](const Json& each) { return fits(each) && (each < first || each >= first + count); });
    const std::size_t drawn = below(std::uint64_t(count) + more.size());
    if (drawn < more.size()) return more[drawn];
    return static_cast<std::int64_t>(first + static_cast<double>(drawn - more.size()));
  }

  Json string(const Json& schema) {
    if (member(schema, "contentEncoding") == "base64") return below(2) == 0 ? "YQ==" : "Yg==";
    const Json format = member(schema, "format");
    if (Json given = suggested(false); given.is_string())
      if (const std::size_t length = given.get_ref<const std::string&>().size();
          format.is_null() ? length >= schema.value("minLength", 0UL) &&
                                 length <= schema.value("maxLength", length)
                           : format == "uuid" && length == kUuidLength)
        return given;
    if (format == "decimal") return number(schema).dump();
    if (format == "duration") return below(2) == 0 ? "PT1S" : "PT2S";
    if (format == "uuid") return "00000000-0000-4000-8000-00000000000" + std::to_string(below(2));
    if (format == "date" || format == "date-time")
      return std::string(below(2) == 0 ? "2000-01-01" : "2050-01-01") +
             (format == "date" ? "" : "T00:00:00+00:00");
    if (format == "email") return key() + "@example.com";
    if (format == "uri") return "https://example.com/" + key();
    const std::vector<Json> more = compared([](const Json& each) {
      return each.is_string() && each != kWorkloadKeys[0] && each != kWorkloadKeys[1];
    });
    const std::size_t drawn = below(pool_.keys + more.size());
    if (drawn >= pool_.keys) return more[drawn - pool_.keys];
    std::string text = pool_.key(drawn, false, random_);
    text.resize(std::max(text.size(), std::min(schema.value("minLength", 0UL), kKeyBytesMax)),
                text.front());
    return text;
  }

  Json array(const Json& schema, int depth) {
    Json items = Json::array();
    for (const Json& item : member(schema, "prefixItems")) items.push_back(value(item, depth));
    const std::size_t least = std::max(items.size(), schema.value("minItems", std::size_t{0}));
    std::size_t most = std::min(least + kItemsMax, schema.value("maxItems", least + kItemsMax));
    if (depth >= kDepthSmall || is_any(member(schema, "items")) || most < least) most = least;
    for (std::size_t left = least + below(most - least + 1) - items.size(); left > 0; --left)
      if (Json item = value(member(schema, "items"), depth);
          member(schema, "uniqueItems") != true || std::ranges::count(items, item) == 0)
        items.push_back(std::move(item));
    return items;
  }

  Json member_name() {
    const Json given = suggested(false);
    return given.is_string() ? given : Json(key());
  }

  Json object(const Json& schema, int depth) {
    Json members = Json::object();
    const Json properties = member(schema, "properties");
    const Json required = member(schema, "required");
    for (const auto& [name, each] : properties.items())
      if (std::count(required.begin(), required.end(), name) > 0 ||
          (depth < kDepthSmall && below(2) == 1)) {
        name_ = plain_name(name);
        members[name] = value(each, depth);
      }
    const Json others = member(schema, "additionalProperties");
    if (is_any(others) || depth >= kDepthSmall) return members;
    const Json names = member(schema, "propertyNames");
    for (std::size_t left = below(kItemsMax + 1); left > 0; --left) {
      const Json name = names.is_object() ? value(names, depth) : member_name();
      members[name.is_string() ? name.get<std::string>() : name.dump()] = value(others, depth);
    }
    return members;
  }

  const Json root_;
  const ValuePool& pool_;
  const app::RandomBelow& random_;
  std::string name_;  // of the parameter or the field that is being drawn
};

using TypedMethod = std::pair<const Schema::Type*, const Schema::Method*>;

std::vector<TypedMethod> methods_with(const Schema& schema, Schema::Access access) {
  std::vector<TypedMethod> found;
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (method.access == access) found.emplace_back(&type, &method);
  return found;
}

Call call_of(const TypedMethod& target, std::string_view key, const ValuePool& pool,
             const app::RandomBelow& random) {
  return {{target.first->name, std::string(key)},
          target.second->name,
          ValueSampler(target.second->parameters, pool, random).arguments()};
}

std::optional<Call> draw_call_from(const Schema& schema, const ValuePool& pool,
                                   const app::RandomBelow& random) {
  const std::vector<TypedMethod> methods = methods_with(schema, Schema::Access::Public);
  if (methods.empty()) return std::nullopt;
  const TypedMethod& target = methods[random(methods.size())];
  return call_of(target, pool.key(random(pool.keys), target.first->is_workflow, random), pool,
                 random);
}

/// A handler that is probed gets the first option of each choice, at the time when tests begin.
class ProbeEnvironment final : public Environment {
 public:
  base::Duration now() override { return {}; }
  base::Duration unix_time() override { return std::chrono::seconds(1'700'000'000); }
  std::uint32_t choose(std::uint32_t /*count*/) override { return 0; }
};

double largest_magnitude(const Json& value, const std::vector<Schema::Comparison>& ignored) {
  if (!value.is_structured()) return value.is_number() ? std::abs(value.get<double>()) : 0;
  double largest = 0;
  for (const auto& each : value.items())
    if (std::ranges::none_of(ignored, [&](const Schema::Comparison& compared) {
          return compared.name == plain_name(each.key()) && compared.value == each.value().dump();
        }))
      largest = std::max(largest, largest_magnitude(each.value(), ignored));
  return largest;
}

}  // namespace

std::optional<Call> draw_call(const Schema& schema, const app::RandomBelow& random,
                              Compared compared) {
  return draw_call_from(schema, {.compared = compared_in(schema, compared)}, random);
}

StringFormats probe_formats(Application& application, std::uint32_t version) {
  StringFormats formats;
  const ValuePool pool{.compared = compared_in(application.schema(), Compared::Named)};
  std::uint64_t hash = 0;
  const app::RandomBelow random = [&](std::uint64_t bound) {
    return (hash = base::text_hash("probe", hash)) % bound;
  };
  for (const Schema::Type& type : application.schema().types) {
    // Each method adds the state after its first call that is accepted.
    std::vector<std::optional<StoredState>> states{std::nullopt};
    std::set<const Schema::Method*> accepted;
    for (std::size_t at = 0; at < states.size(); ++at) {
      const std::optional<StoredState> before = states[at];
      Outcome outcome;
      const StringFormats::DryRun run = [&](const Call& call) {
        const Event event = std::get<Event>(event_of(call, application.schema()));
        ProbeEnvironment environment;
        outcome = run_handler(application, event, before ? &*before : nullptr, environment);
        return refusal_in(application.schema(), event, outcome);
      };
      for (const Schema::Method& method : type.methods) {
        if (method.access != Schema::Access::Public || accepted.contains(&method)) continue;
        for (int i = 0; i < kProbedCallsPerMethod; ++i) {
          const Call plain = call_of({&type, &method}, kWorkloadKeys.front(), pool, random);
          const std::optional<std::string> refusal = run(formats.formatted(plain));
          if (!formats.learn(plain, refusal, run) && refusal) continue;
          // The test itself will report the failure, which may be a handler that hangs.
          if (outcome.end == Outcome::End::Failed) return formats;
          if (accepted.insert(&method).second && !outcome.deletes && !outcome.keeps_state)
            states.emplace_back(state_after(before.value_or(StoredState()), outcome, version));
        }
      }
    }
  }
  return formats;
}

std::optional<std::string> DefaultCalls::operator()() {
  const std::uint64_t round = 1 + drawn++ / kCallsPerFreshKeys;
  const auto call = draw_call_from(application->schema(),
                                   {.compared = compared_in(application->schema(), Compared::All),
                                    .fresh_suffix = round > 1 ? std::to_string(round) : "",
                                    .renews_entities = renews_entities},
                                   random);
  if (!call) return std::nullopt;
  if (!*formats) *formats = probe_formats(*application, version);
  return text_of(formats->value().mostly_formatted(*call, random));
}

app::TerminalWorkload default_workload(const DefaultCalls& calls) {
  const ValuePool pool;
  app::TerminalWorkload workload{calls};
  for (const TypedMethod& query : methods_with(calls.application->schema(), Schema::Access::Query))
    for (std::size_t key = 0; key < pool.keys; ++key)
      workload.final_lines.push_back(
          text_of(call_of(query, kWorkloadKeys.at(key), pool, calls.random)));
  return workload;
}

std::function<std::optional<Call>()> varied_workload(const Schema& schema,
                                                     const app::RandomBelow& random) {
  return [&schema, pool = std::optional<ValuePool>(), random]() mutable {
    if (!pool) pool = draw_pool(schema, random);  // Most rollouts never need it.
    return draw_call_from(schema, *pool, random);
  };
}

ArgumentSource varied_arguments(const Schema& schema, const app::RandomBelow& random,
                                Suggestion suggest) {
  ValuePool pool = draw_pool(schema, random);
  pool.suggest = std::move(suggest);
  return [pool = std::move(pool), random](const Schema::Method& method) {
    return ValueSampler(method.parameters, pool, random).arguments();
  };
}

std::string varied_values_text(const Schema& schema) {
  std::set<double> all{0, 1, 2};
  for (const std::vector<double>& group : unusual_numbers(schema))
    all.insert(group.begin(), group.end());
  std::vector<double> shown(all.begin(), all.end());
  shown.resize(std::min(shown.size(), kShownNumbersMax));
  const std::size_t strings = compared_strings(schema).size();
  return fmt::format(
      "the keys {}, {}and the numbers {}{}", fmt::join(kWorkloadKeys, ", "),
      strings > 0 ? base::counted(strings, "string") + " from the code, " : "",
      fmt::join(shown, ", "),
      all.size() > shown.size() ? fmt::format(" and {} more", all.size() - shown.size()) : "");
}

std::vector<Call> default_queries(const Schema& schema) {
  std::vector<Call> calls;
  for (const TypedMethod& query : methods_with(schema, Schema::Access::Query))
    for (const std::string_view key : kWorkloadKeys)
      calls.push_back(call_of(query, key, {}, [](std::uint64_t) { return std::uint64_t{0}; }));
  return calls;
}

double largest_number_in(std::string_view request, const Schema& schema) {
  const auto parsed = parse_call(request);
  const auto* const call = std::get_if<Call>(&parsed);
  return call ? largest_magnitude(Json::parse(call->arguments, nullptr, false),
                                  compared_in(schema, Compared::Named))
              : 0;
}

base::Finding refused_calls_warning() {
  return base::warning("refused-calls",
                       "the application refused every call; write a workload that it accepts");
}

}  // namespace ovid::entities
