#include "runtime/gateways/http/event_stream.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "core/base/letter_case.hpp"
#include "core/base/replaced.hpp"
#include "core/base/words.hpp"
#include "runtime/gateways/http/parser.hpp"

namespace ovid::gateways::http {
namespace {

constexpr std::string_view kChunkLineEnd = "\r\n";

std::string chunk_of(std::string_view bytes) {
  return fmt::format("{:x}\r\n{}\r\n", bytes.size(), bytes);
}

/// Python's requests and httpx also end a line at these, which JSON has only in strings.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kUnicodeLineEnds{
    {{"\xc2\x85", "\\u0085"}, {"\u2028", "\\u2028"}, {"\u2029", "\\u2029"}}};

/// A line break would end the event's data. In JSON it can only be white space.
std::string event_chunk(std::string_view name_line, std::string json) {
  std::ranges::replace_if(
      json, [](char each) { return each == '\n' || each == '\r'; }, ' ');
  for (const auto& [line_end, escape] : kUnicodeLineEnds)
    if (json.find(line_end) != std::string::npos) json = base::replaced(json, line_end, escape);
  return chunk_of(fmt::format("{}data: {}\n\n", name_line, json));
}

/// Returns the weight among the parameters of a media range, which are free of spaces.
double weight_in(std::string_view parameters) {
  double weight = 1;
  while (!parameters.empty()) {
    const auto [parameter, rest] = base::halves_of(parameters, ';');
    if (parameter.starts_with("q="))
      std::from_chars(parameter.data() + 2, parameter.data() + parameter.size(), weight);
    parameters = rest;
  }
  return weight;
}

}  // namespace

Answer::Answer(cluster::Result returned, int not_yet_status) : result(std::move(returned)) {
  Response response = response_for(result, true, not_yet_status);
  if (response.status == 200) {
    kind = Kind::Result;
    event = event_chunk({}, std::move(response.body));
  } else if (response.status == not_yet_status) {
    kind = Kind::NotYet;
    event = event_chunk("event: not-yet\n", std::move(response.body));
  } else if (response.status == kNotExecuted.status) {
    kind = Kind::Unavailable;
  }
}

void EventStream::offer(std::shared_ptr<const Answer> answer) {
  next_ = std::move(answer);
  begin_next();
}

void EventStream::end(const Response& problem) {
  next_.reset();
  ending_ = framed(event_chunk("event: problem\n", problem.body));
  if (is_chunked_) ending_ += chunk_of({});
}

void EventStream::sent(std::size_t bytes) {
  if (unsent_.empty()) ending_.erase(0, bytes);
  unsent_.remove_prefix(std::min(bytes, unsent_.size()));
  begin_next();
}

void EventStream::begin_next() {
  if (!unsent_.empty() || !next_) return;
  const bool is_repeated = current_ && (current_ == next_ || current_->event == next_->event);
  current_ = std::exchange(next_, nullptr);
  if (!is_repeated) unsent_ = framed(current_->event);
}

std::size_t EventStream::buffered_bytes() const {
  const auto share = [](const std::shared_ptr<const Answer>& answer) {
    if (!answer) return std::size_t{0};
    // The query holds its latest answer too, but only streams are charged for it.
    const auto streams = static_cast<std::size_t>(std::max(1L, answer.use_count() - 1));
    return (answer->result.text.size() + answer->event.size()) / streams;
  };
  return share(current_) + share(next_) + ending_.size();
}

std::string EventStream::heartbeat() const {
  return std::string(framed(chunk_of(":\n")));
}

std::string_view EventStream::framed(std::string_view chunk) const {
  if (is_chunked_) return chunk;
  chunk.remove_prefix(chunk.find(kChunkLineEnd) + kChunkLineEnd.size());
  chunk.remove_suffix(kChunkLineEnd.size());
  return chunk;
}

bool prefers_event_stream(std::string_view accept) {
  std::string ranges = base::lower_case(accept);
  std::erase_if(ranges, [](char each) { return each == ' ' || each == '\t'; });
  double best = 0;
  bool is_stream = false;
  for (std::string_view rest = ranges; !rest.empty();) {
    const auto [range, others] = base::halves_of(rest, ',');
    const auto [type, parameters] = base::halves_of(range, ';');
    rest = others;
    if (type != kEventStreamType && type != "application/json") continue;
    if (const double weight = weight_in(parameters); weight > best) {
      best = weight;
      is_stream = type == kEventStreamType;
    }
  }
  return is_stream;
}

}  // namespace ovid::gateways::http
