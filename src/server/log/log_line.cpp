#include "server/log/log_line.hpp"

#include <chrono>
#include <iterator>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "analysis/feed/json.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"

namespace ovid::app {
namespace {

void append_time(LineBuffer& line) {
  using namespace std::chrono;
  const auto now = floor<milliseconds>(system_clock::now());
  const auto day = floor<days>(now);
  const year_month_day date(day);
  const hh_mm_ss time(now - day);
  fmt::format_to(std::back_inserter(line), "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",
                 static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                 static_cast<unsigned>(date.day()), time.hours().count(), time.minutes().count(),
                 time.seconds().count(), time.subseconds().count());
}

void append_text(LineBuffer& line, std::string_view who, base::Severity severity,
                 std::string_view text) {
  constexpr std::string_view kCut = "...\n";
  const std::size_t begin = line.size();
  append_time(line);
  fmt::format_to(std::back_inserter(line), " {} {}: {}\n", who, base::text_of(severity), text);
  if (line.size() - begin <= kLineBytesMax) return;
  const std::size_t end = begin + kLineBytesMax - kCut.size();
  line.resize(base::character_boundary({line.data(), line.size()}, end));
  line.append(kCut);
}

void append_head(LineBuffer& line, base::NodeId self, base::Severity severity) {
  line.append(std::string_view("{\"time\":\""));
  append_time(line);
  fmt::format_to(std::back_inserter(line), "\",\"node\":{},\"severity\":\"{}\"", self.value,
                 base::text_of(severity));
}

void append_json(LineBuffer& line, base::NodeId self, const observe::Event& event,
                 const observe::Names& names) {
  const std::size_t begin = line.size();
  append_head(line, self, observe::severity_of(event));
  fmt::format_to(std::back_inserter(line), ",\"event\":\"{}\"", observe::name_of(event));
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
  append_text(line, names.title(self, observe::peer_of(event)), observe::severity_of(event),
              observe::text_of(event, names));
}

void append_lost(LineBuffer& line, LogFormat format, base::NodeId self, std::uint64_t lost,
                 std::string_view why) {
  constexpr base::Severity kSeverity = base::Severity::Warning;
  if (format == LogFormat::Json) {
    append_head(line, self, kSeverity);
    fmt::format_to(std::back_inserter(line),
                   ",\"event\":\"log_lines_lost\",\"count\":{},\"why\":\"{}\"}}\n", lost, why);
    return;
  }
  fmt::basic_memory_buffer<char, 160> text;
  fmt::format_to(std::back_inserter(text), "{} line{} lost: {}", lost, lost == 1 ? "" : "s", why);
  append_text(line, fmt::format("node {}", self.value), kSeverity, {text.data(), text.size()});
}

}  // namespace ovid::app
