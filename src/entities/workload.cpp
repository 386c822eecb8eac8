#include "entities/workload.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace ovid::entities {
namespace {

constexpr double kDrawnNumberMax = 1e15;
constexpr std::size_t kShownNumbersMax = 24;

/// What a workload draws from.
struct ValuePool {
  std::size_t keys = 2;
  std::vector<double> numbers{};  ///< besides the smallest ones
};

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
  ValuePool pool{.keys = 2 + random(2)};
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
  using Json = nlohmann::json;

  ValueSampler(const std::string& schema, const ValuePool& pool, const app::RandomBelow& random)
      : root_(Json::parse(schema, nullptr, false)), pool_(pool), random_(random) {}

  std::string arguments() { return object(root_.is_object() ? root_ : Json::object(), 0).dump(); }

 private:
  /// From this depth on, containers are as empty as they may be.
  static constexpr int kDepthSmall = 4;
  static constexpr std::uint64_t kNumbers = 3;
  static constexpr std::uint64_t kItemsMax = 2;

  std::size_t below(std::uint64_t bound) { return bound > 1 ? random_(bound) : 0; }
  std::string key() { return std::string(kWorkloadKeys.at(below(pool_.keys))); }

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

  /// Returns one of the pool's numbers, or of the first integers from 0 on, or of the nearest ones
  /// that the bounds allow.
  Json number(const Json& schema) {
    const double least = std::ceil(schema.value("minimum", -kDrawnNumberMax));
    const double most = std::floor(schema.value("maximum", kDrawnNumberMax));
    if (!pool_.numbers.empty() && below(3) > 0)
      if (const double drawn = pool_.numbers[below(pool_.numbers.size())];
          drawn >= least && drawn <= most) {
        if (drawn == std::floor(drawn)) return static_cast<std::int64_t>(drawn);
        if (member(schema, "type") == "number" || member(schema, "format") == "decimal")
          return drawn;
      }
    const double first = std::max(least, std::min(0.0, most - (kNumbers - 1)));
    const double count = std::clamp(most - first + 1, 1.0, double{kNumbers});
    return static_cast<std::int64_t>(first + static_cast<double>(below(std::uint64_t(count))));
  }

  Json string(const Json& schema) {
    if (member(schema, "contentEncoding") == "base64") return below(2) == 0 ? "YQ==" : "Yg==";
    const Json format = member(schema, "format");
    if (format == "decimal") return number(schema).dump();
    if (format == "duration") return below(2) == 0 ? "PT1S" : "PT2S";
    if (format == "uuid") return "00000000-0000-4000-8000-00000000000" + std::to_string(below(2));
    if (format == "date" || format == "date-time")
      return std::string(below(2) == 0 ? "2000-01-01" : "2050-01-01") +
             (format == "date" ? "" : "T00:00:00+00:00");
    return key();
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

  Json object(const Json& schema, int depth) {
    Json members = Json::object();
    const Json properties = member(schema, "properties");
    const Json required = member(schema, "required");
    for (const auto& [name, each] : properties.items())
      if (std::count(required.begin(), required.end(), name) > 0 ||
          (depth < kDepthSmall && below(2) == 1))
        members[name] = value(each, depth);
    const Json others = member(schema, "additionalProperties");
    if (is_any(others) || depth >= kDepthSmall) return members;
    const Json names = member(schema, "propertyNames");
    for (std::size_t left = below(kItemsMax + 1); left > 0; --left) {
      const Json name = names.is_object() ? value(names, depth) : Json(key());
      members[name.is_string() ? name.get<std::string>() : name.dump()] = value(others, depth);
    }
    return members;
  }

  const Json root_;
  const ValuePool& pool_;
  const app::RandomBelow& random_;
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
  return call_of(target, kWorkloadKeys.at(random(pool.keys)), pool, random);
}

app::TerminalWorkload workload_from(const std::shared_ptr<Application>& application, ValuePool pool,
                                    const app::RandomBelow& random) {
  return {[application, pool = std::move(pool), random]() -> std::optional<std::string> {
    const auto call = draw_call_from(application->schema(), pool, random);
    return call ? std::optional(text_of(*call)) : std::nullopt;
  }};
}

}  // namespace

std::optional<Call> draw_call(const Schema& schema, const app::RandomBelow& random) {
  return draw_call_from(schema, {}, random);
}

app::TerminalWorkload default_workload(const std::shared_ptr<Application>& application,
                                       const app::RandomBelow& random) {
  const ValuePool pool;
  app::TerminalWorkload workload = workload_from(application, pool, random);
  for (const TypedMethod& query : methods_with(application->schema(), Schema::Access::Query))
    for (std::size_t key = 0; key < pool.keys; ++key)
      workload.final_lines.push_back(text_of(call_of(query, kWorkloadKeys.at(key), pool, random)));
  return workload;
}

app::TerminalWorkload varied_workload(const std::shared_ptr<Application>& application,
                                      const app::RandomBelow& random) {
  return workload_from(application, draw_pool(application->schema(), random), random);
}

std::string varied_values_text(const Schema& schema) {
  std::set<double> all{0, 1, 2};
  for (const std::vector<double>& group : unusual_numbers(schema))
    all.insert(group.begin(), group.end());
  std::vector<double> shown(all.begin(), all.end());
  shown.resize(std::min(shown.size(), kShownNumbersMax));
  return fmt::format(
      "the keys {}, and the numbers {}{}", fmt::join(kWorkloadKeys, ", "), fmt::join(shown, ", "),
      all.size() > shown.size() ? fmt::format(" and {} more", all.size() - shown.size()) : "");
}

std::vector<Call> default_queries(const Schema& schema) {
  std::vector<Call> calls;
  for (const TypedMethod& query : methods_with(schema, Schema::Access::Query))
    for (const std::string_view key : kWorkloadKeys)
      calls.push_back(call_of(query, key, {}, [](std::uint64_t) { return std::uint64_t{0}; }));
  return calls;
}

base::Finding refused_calls_warning() {
  return base::warning("refused-calls",
                       "the application refused every call; write a workload that it accepts");
}

}  // namespace ovid::entities
