#include "agents/entities/story.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/json/parts.hpp"
#include "core/base/check.hpp"
#include "core/base/replaced.hpp"
#include "core/base/shown.hpp"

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

Story Story::excerpt(const std::vector<SavedCall>& saved) const {
  Story part;
  Progress progress;
  std::map<std::size_t, std::size_t> new_positions;
  for (const auto& [request, reply] : saved) {
    const auto parsed = parse_reply(reply);
    std::optional<std::size_t> first;
    // Shrinking may have kept any one of several equal calls.
    for (std::size_t position = progress.position; position < calls.size(); ++position) {
      if (filled_request(*this, calls[position], progress) != request) continue;
      first = first.value_or(position);
      new_positions[position] = part.calls.size();
      if (parsed && parsed->status == Status::Ok) progress.results[position] = parsed->text;
    }
    part.calls.push_back(first ? calls[*first] : request);
    if (first) progress.position = *first + 1;
  }
  for (const Placeholder& each : placeholders)
    if (new_positions.contains(each.call))
      part.placeholders.emplace_back(each).call = new_positions.at(each.call);
  return part;
}

bool Story::has_placeholder(std::string_view text) const {
  return std::ranges::any_of(placeholders,
                             [&](const auto& each) { return has_marker(text, each); });
}

std::string Story::name_of(std::size_t position) const {
  return fmt::format("call {} ({})", position + 1, called_method(calls.at(position)));
}

std::string StoryCoverage::Outcome::text(std::string_view source) const {
  if (!is_made)
    return fmt::format("never called: {} of {}, because a placeholder had no value", name, source);
  return fmt::format("never accepted: {} of {}{}{}", name, source, reason.empty() ? "" : ": ",
                     reason);
}

void StoryCoverage::note_reply(const Story& story, std::size_t position, std::string_view reply) {
  const auto parsed = parse_reply(reply);
  const bool is_ok = parsed && parsed->status == Status::Ok;
  StoryCoverage one;
  one.calls[position] = {story.name_of(position), true, is_ok,
                         parsed && !is_ok ? base::shown(parsed->text) : ""};
  add(one);
}

void StoryCoverage::note_skipped(const Story& story, const Story::Progress& progress) {
  const auto next = story.next(progress);
  const std::size_t end = next ? next->position : story.calls.size();
  for (std::size_t skipped = progress.position; skipped < end; ++skipped)
    calls[skipped].name = story.name_of(skipped);
}

void StoryCoverage::add(const StoryCoverage& other) {
  for (const auto& [position, outcome] : other.calls) {
    Outcome& own = calls.try_emplace(position, outcome).first->second;
    own.is_made |= outcome.is_made;
    own.has_succeeded |= outcome.has_succeeded;
    if (own.reason.empty()) own.reason = outcome.reason;
  }
}

}  // namespace ovid::entities
