#include "agents/entities/story.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/json_parts.hpp"
#include "core/base/check.hpp"
#include "core/base/replaced.hpp"

namespace ovid::entities {
namespace {

std::string called_method(const std::string& request) {
  const auto parsed = parse_call(request);
  const auto* const call = std::get_if<Call>(&parsed);
  return call ? call->entity.type + "." + call->method : "malformed";
}

bool has_marker(std::string_view text, const Story::Placeholder& placeholder) {
  return text.find(placeholder.marker) != std::string_view::npos;
}

/// Returns JSON that borrows from `progress`, or an empty text if the placeholder has no value.
std::string_view placeholder_value(const Story::Placeholder& placeholder,
                                   const Story::Progress& progress) {
  const auto result = progress.results.find(placeholder.call);
  if (result == progress.results.end()) return {};
  std::string_view value = result->second;
  for (const auto& selector : placeholder.path) {
    const auto* const name = std::get_if<std::string>(&selector);
    if (!value.starts_with(name ? '{' : '[')) return {};
    const std::vector<JsonPart> parts = json_parts(value);
    std::int64_t index =
        name ? std::ranges::find(parts, *name, &JsonPart::decoded_name) - parts.begin()
             : std::get<std::int64_t>(selector);
    if (index < 0) index += std::ssize(parts);
    if (index < 0 || index >= std::ssize(parts)) return {};
    value = parts[static_cast<std::size_t>(index)].value;
  }
  return value;
}

/// Returns false if the call needs text, but the value is neither a string nor a number.
bool fill_placeholder(Call& call, const Story::Placeholder& placeholder, std::string_view value) {
  if (!placeholder.as_text)
    call.arguments = base::replaced(call.arguments, '"' + placeholder.marker + '"', value);
  if (value.find_first_of("\"-0123456789") != 0) return !has_marker(text_of(call), placeholder);
  const std::string_view escaped =
      value.starts_with('"') ? value.substr(1, value.size() - 2) : value;
  call.arguments = base::replaced(call.arguments, placeholder.marker, escaped);
  for (std::string* const key : {&call.entity.key, &call.idempotency_key})
    *key = base::replaced(*key, placeholder.marker, JsonPart{escaped, {}}.decoded_name());
  return true;
}

std::optional<std::string> filled_request(const Story& story, const std::string& request,
                                          const Story::Progress& progress) {
  auto parsed = parse_call(request);
  auto* const call = std::get_if<Call>(&parsed);
  bool has_placeholder = false;
  for (const Story::Placeholder& each : story.placeholders) {
    if (!has_marker(request, each)) continue;
    const std::string_view value = placeholder_value(each, progress);
    if (!call || value.empty() || !fill_placeholder(*call, each, value)) return std::nullopt;
    has_placeholder = true;
  }
  if (!has_placeholder) return request;
  normalize_arguments(call->arguments);  // A library may have sorted members by their markers.
  return text_of(*call);
}

}  // namespace

std::optional<Story::Next> Story::next(const Progress& progress) const {
  for (std::size_t position = progress.position; position < calls.size(); ++position)
    if (auto request = filled_request(*this, calls[position], progress))
      return Next{position, *std::move(request)};
  return std::nullopt;
}

Story::Progress Story::after(Progress progress, std::size_t position,
                             std::string_view reply) const {
  base::check(position >= progress.position && position < calls.size(),
              "the calls of a story are made in order");
  progress.position = position + 1;
  if (const auto parsed = parse_reply(reply); parsed && parsed->status == Status::Ok)
    progress.results[position] = parsed->text;
  const auto later = std::span(calls).subspan(progress.position);
  std::erase_if(progress.results, [&](const auto& result) {
    return std::ranges::none_of(placeholders, [&](const Placeholder& each) {
      return each.call == result.first &&
             std::ranges::any_of(later, [&](const auto& call) { return has_marker(call, each); });
    });
  });
  return progress;
}

std::optional<std::size_t> Story::position_of(const std::string& request, Progress progress) const {
  std::optional<std::size_t> similar;
  while (const auto each = next(progress)) {
    if (each->request == request) return each->position;
    if (!similar && called_method(each->request) == called_method(request))
      similar = each->position;
    progress.position = each->position + 1;
  }
  return similar;
}

Story::Progress Story::continued(const Story& previous, const Progress& progress) const {
  Progress own;
  for (std::size_t made = 0; made < progress.position; ++made) {
    const auto later = std::span(calls).subspan(own.position);
    const auto found =
        std::ranges::find(later, called_method(previous.calls.at(made)), called_method);
    if (found == later.end()) continue;
    own.position += static_cast<std::size_t>(found - later.begin()) + 1;
    if (progress.results.contains(made)) own.results[own.position - 1] = progress.results.at(made);
  }
  return own;
}

std::string Story::name_of(std::size_t position) const {
  return fmt::format("call {} ({})", position + 1, called_method(calls.at(position)));
}

}  // namespace ovid::entities
