#include "agents/entities/call_values.hpp"

#include <cctype>

#include <nlohmann/json.hpp>

#include "agents/entities/json/parts.hpp"
#include "core/base/check.hpp"

namespace ovid::entities {
namespace {

constexpr int kScalarDepthMax = 32;

/// Calls `visit` with the name and the text of each scalar, in their order. The text is a part of
/// `json`. Names that begin with kHiddenMark belong to a library.
void visit_scalars(std::string_view json, std::string_view name, const auto& visit, int depth = 0) {
  if (!json.starts_with('{') && !json.starts_with('[')) return visit(name, json);
  if (depth == kScalarDepthMax) return;
  for (const JsonPart& part : json_parts(json))
    if (!part.name.starts_with(kHiddenMark))
      visit_scalars(part.value, part.name.empty() ? name : part.name, visit, depth + 1);
}

}  // namespace

std::string plain_name(std::string_view name) {
  std::string plain;
  for (const char each : name)
    if (each != '_') plain += static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return plain;
}

std::string json_of(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::vector<Scalar> scalars_in(std::string_view json) {
  std::vector<Scalar> found;
  visit_scalars(json, {}, [&](std::string_view name, std::string_view value) {
    found.push_back({plain_name(name), std::string(value)});
  });
  return found;
}

std::vector<Scalar> values_of(const Call& call) {
  std::vector<Scalar> values = scalars_in(call.arguments);
  values.insert(values.begin(), {plain_name(call.entity.type), json_of(call.entity.key)});
  return values;
}

Call with_values(Call call, std::span<const Scalar> values) {
  call.entity.key = json_string(values.front().json);
  std::string arguments;
  std::string_view rest = call.arguments;
  std::size_t next = 1;
  visit_scalars(call.arguments, {}, [&](std::string_view /*name*/, std::string_view value) {
    base::check(next < values.size(), "each scalar of a call has a value");
    arguments.append(rest.begin(), value.begin()).append(values[next++].json);
    rest = {value.end(), rest.end()};
  });
  call.arguments = arguments.append(rest);
  return call;
}

}  // namespace ovid::entities
