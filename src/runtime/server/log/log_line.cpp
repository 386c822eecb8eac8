#include "runtime/server/log/log_line.hpp"

#include <array>
#include <chrono>
#include <cstdio>
#include <initializer_list>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "analysis/feed/json.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"

namespace ovid::app {
namespace {

/// Unlike fmt::format, this function allocates nothing while the buffer has room.
void append_all(LineBuffer& line, std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts) line.append(part);
}

void append_time(LineBuffer& line) {
  using namespace std::chrono;
  const auto now = floor<milliseconds>(system_clock::now());
  const auto day = floor<days>(now);
  const year_month_day date(day);
  const hh_mm_ss time(now - day);
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02d.%03dZ",
                static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                static_cast<unsigned>(date.day()), static_cast<int>(time.hours().count()),
                static_cast<int>(time.minutes().count()), static_cast<int>(time.seconds().count()),
                static_cast<int>(time.subseconds().count()));
  append_all(line, {text.data()});
}

void append_text(LineBuffer& line, std::string_view who, base::Severity severity,
                 std::string_view text, std::string_view suffix = {}) {
  constexpr std::string_view kCut = "...";
  const std::size_t begin = line.size();
  append_time(line);
  append_all(line, {" ", who, " ", base::text_of(severity), ": ", text, suffix, "\n"});
  if (line.size() - begin <= kLineBytesMax) return;
  const std::size_t end = begin + kLineBytesMax - kCut.size() - suffix.size() - 1;
  line.resize(base::character_boundary({line.data(), line.size()}, end));
  append_all(line, {kCut, suffix, "\n"});
}

void append_head(LineBuffer& line, base::NodeId self, base::Severity severity) {
  line.append(std::string_view("{\"time\":\""));
  append_time(line);
  append_all(line, {"\",\"node\":", fmt::format_int(self.value).c_str(), ",\"severity\":\"",
                    base::text_of(severity), "\""});
}

void append_json(LineBuffer& line, base::NodeId self, const observe::Event& event,
                 const observe::Names& names) {
  const std::size_t begin = line.size();
  append_head(line, self, observe::severity_of(event));
  append_all(line, {",\"event\":\"", observe::name_of(event), "\""});
  line.append(feed::name_members(self, event, names));
  constexpr std::string_view kEnd = "}\n";
  const std::size_t room = kLineBytesMax - (line.size() - begin) - kEnd.size();
  std::size_t text_max = room;
  std::string members;
  feed::append_members(members, event, text_max);
  // An escaped byte takes six bytes or fewer.
  for (; members.size() > room; feed::append_members(members, event, text_max /= 2))
    members.clear();
  line.append(members);
  line.append(kEnd);
}

}  // namespace

void append_line(LineBuffer& line, LogFormat format, base::NodeId self, const observe::Event& event,
                 const observe::Names& names) {
  if (format == LogFormat::Json) return append_json(line, self, event, names);
  const auto* note = std::get_if<observe::AgentNote>(&event);
  const bool is_traced = note && !note->about.trace_id.empty();
  append_text(line, names.title(self, observe::peer_of(event)), observe::severity_of(event),
              observe::text_of(event, names), is_traced ? " trace_id=" + note->about.trace_id : "");
}

void append_lost(LineBuffer& line, LogFormat format, base::NodeId self, std::uint64_t lost,
                 std::string_view why) {
  constexpr base::Severity kSeverity = base::Severity::Warning;
  if (format == LogFormat::Json) {
    append_head(line, self, kSeverity);
    append_all(line, {",\"event\":\"log_lines_lost\",\"count\":", fmt::format_int(lost).c_str(),
                      ",\"why\":\"", why, "\"}\n"});
    return;
  }
  LineBuffer text;
  append_all(text, {fmt::format_int(lost).c_str(), lost == 1 ? " line" : " lines", " lost: ", why});
  append_text(line, fmt::format("node {}", self.value), kSeverity, {text.data(), text.size()});
}

}  // namespace ovid::app
