#include "analysis/view/exports.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "core/base/shown.hpp"

namespace ovid::view {
namespace {

/// What the exports need of either kind of diagram, which it borrows.
struct Timeline {
  struct Column {
    std::string host;  // one word
    std::string title;
    int pid = 0;  // Perfetto reserves 0 for the kernel's idle task
  };
  struct Row {
    base::Duration at{};
    std::size_t column = 0;
    std::string_view name;
  };
  std::vector<Column> columns;
  std::vector<Row> rows;
  std::function<std::span<const std::uint32_t>(std::uint32_t row)> causes;
  std::function<std::string(std::uint32_t row)> text;
};

/// Vector clocks of events, each kept until its last effect has used it.
class VectorClocks {
 public:
  explicit VectorClocks(const Timeline& timeline)
      : timeline_(timeline),
        uses_(timeline.rows.size()),
        now_(timeline.columns.size(), Clock(timeline.columns.size())) {
    for (std::uint32_t row = 0; row < uses_.size(); ++row)
      for (const std::uint32_t cause : timeline.causes(row)) ++uses_[cause];
  }

  using Clock = std::vector<std::uint32_t>;  // events of each column that came before, and this one

  /// Rows must be asked for in order.
  const Clock& at(std::uint32_t row) {
    const std::size_t column = timeline_.rows[row].column;
    Clock& clock = now_[column];
    for (const std::uint32_t cause : timeline_.causes(row)) {
      const auto kept = kept_.find(cause);
      std::transform(clock.begin(), clock.end(), kept->second.begin(), clock.begin(),
                     [](std::uint32_t a, std::uint32_t b) { return std::max(a, b); });
      if (--uses_[cause] == 0) kept_.erase(kept);
    }
    ++clock[column];
    if (uses_[row] > 0) kept_.emplace(row, clock);
    return clock;
  }

 private:
  const Timeline& timeline_;
  std::vector<std::uint32_t> uses_;  // by later events, by row
  std::vector<Clock> now_;           // by column
  std::map<std::uint32_t, Clock> kept_;
};

/// "sent record 5, 40 bytes (peer 2)"
std::string line_of(const Told& told, const observe::Names& names) {
  const auto peer = peer_of(told);
  return peer ? fmt::format("{} (peer {})", text_of(told), names.of(*peer)) : text_of(told, names);
}

constexpr double in_us(base::Duration time) {
  return std::chrono::duration<double, std::micro>(time).count();
}

struct TraceSlice {
  base::Duration start;
  base::Duration length;
};

/// By row. Events have no duration, but flows bind only to slices, and the slices of a thread must
/// not overlap in part. So simultaneous events are spaced out, and a slice takes at most half the
/// time to the next one, which leaves room for a reader's rounding.
std::vector<TraceSlice> slices_of(const Timeline& timeline) {
  constexpr std::chrono::nanoseconds kSpacing{10};
  constexpr std::chrono::microseconds kLengthMax{1};
  std::vector<TraceSlice> slices(timeline.rows.size());
  std::vector<TraceSlice*> latest(timeline.columns.size());
  for (std::uint32_t row = 0; row < slices.size(); ++row) {
    base::Duration start = timeline.rows[row].at;
    for (const std::uint32_t cause : timeline.causes(row))
      start = std::max(start, slices[cause].start + kSpacing);
    if (TraceSlice* previous = std::exchange(latest[timeline.rows[row].column], &slices[row])) {
      start = std::max(start, previous->start + kSpacing);
      previous->length = std::min(previous->length, (start - previous->start) / 2);
    }
    slices[row] = {start, kLengthMax};
  }
  return slices;
}

void append(std::string& lines, const nlohmann::json& object) {
  lines += lines.empty() ? "" : ",\n";
  lines += object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string shiviz_log(const Timeline& timeline) {
  std::string log = "(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})\n\n";
  VectorClocks clocks(timeline);
  for (std::uint32_t row = 0; row < timeline.rows.size(); ++row) {
    std::string line = timeline.text(row);
    // ShiViz would take a text of the form "word {...}" for a host and its clock.
    if (const std::size_t gap = line.find(" {"); gap < line.size() && gap == line.find(' '))
      line.insert(gap, 1, ' ');
    log += fmt::format("{}\n{} {{", line, timeline.columns[timeline.rows[row].column].host);
    const VectorClocks::Clock& clock = clocks.at(row);
    std::string_view separator;
    for (std::size_t node = 0; node < clock.size(); ++node) {
      if (clock[node] == 0) continue;
      log += fmt::format("{}\"{}\":{}", std::exchange(separator, ", "), timeline.columns[node].host,
                         clock[node]);
    }
    log += "}\n";
  }
  return log;
}

std::string chrome_trace(const Timeline& timeline) {
  const std::vector<TraceSlice> slices = slices_of(timeline);
  std::string lines;
  for (const Timeline::Column& column : timeline.columns)
    append(lines, {{"ph", "M"},
                   {"name", "process_name"},
                   {"pid", column.pid},
                   {"args", {{"name", column.title}}}});
  std::uint64_t flow = 0;
  const auto add = [&](std::uint32_t row, nlohmann::json object) {
    const int pid = timeline.columns[timeline.rows[row].column].pid;
    object.update({{"pid", pid}, {"tid", pid}, {"ts", in_us(slices[row].start)}});
    append(lines, object);
  };
  for (std::uint32_t number = 0; number < timeline.rows.size(); ++number) {
    const Timeline::Row& row = timeline.rows[number];
    add(number, {{"ph", "X"},
                 {"name", row.name},
                 {"dur", in_us(slices[number].length)},
                 {"args", {{"text", timeline.text(number)}}}});
    for (const std::uint32_t cause : timeline.causes(number)) {
      if (timeline.rows[cause].column == row.column) continue;
      ++flow;
      add(cause, {{"ph", "s"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
      add(number,
          {{"ph", "f"}, {"bp", "e"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
    }
  }
  return "{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n" + lines + "\n]}\n";
}

Timeline timeline_of(const Diagram& diagram) {
  Timeline timeline;
  const observe::Names& names = diagram.names();
  for (const base::NodeId node : diagram.nodes())
    timeline.columns.push_back({(names.find(node).empty() ? "node" : "") + names.of(node),
                                names.title(node), node.value + 1});
  for (const Diagram::Row& row : diagram.rows())
    timeline.rows.push_back({row.at, row.column, name_of(*row.told)});
  timeline.causes = [&diagram](std::uint32_t row) { return diagram.causes(row); };
  timeline.text = [&diagram](std::uint32_t row) {
    return line_of(*diagram.rows()[row].told, diagram.names());
  };
  return timeline;
}

/// The lines of the row's trace, without their times.
std::string line_of(const Sequence::Row& row) {
  observe::AgentTrace trace;
  std::vector<observe::AgentEvent> events{*row.event};
  const bool is_start = row.event->kind == observe::AgentEvent::Kind::Start;
  if (is_start && row.is_repeated) trace.lines_of(events);
  events.insert(events.end(), row.consequences.begin(), row.consequences.end());
  for (observe::AgentEvent& each : events) {
    each.at.reset();
    each.step = 0;
  }
  std::string text;
  for (const std::string& line : trace.lines_of(events))
    text += (text.empty() ? "" : "; ") +
            line.substr(std::min(line.find_first_not_of(' ', 5), line.size()));
  if (row.is_repeated && !is_start) text += "; repeated";
  for (const Sequence::Undelivered& each : row.undelivered)
    if (each.is_lost)
      text += base::on_one_line("; lost: " + each.send->text + " to " + each.send->peer);
  return text;
}

/// Faults and the violation have a column of their own. Steps without a time take 1 ms each.
Timeline timeline_of(const Sequence& sequence) {
  Timeline timeline;
  const auto add_column = [&timeline](const std::string& name) {
    std::string host = base::on_one_line(name);
    std::ranges::replace_if(
        host, [](char c) { return c == ' ' || c == '"' || c == '\\'; }, '_');
    timeline.columns.push_back({host, name, static_cast<int>(timeline.columns.size()) + 1});
  };
  for (const Sequence::Lifeline& each : sequence.lifelines) add_column(each.name);
  for (const Sequence::Row& row : sequence.rows) {
    const observe::AgentEvent& event = *row.event;
    const bool is_global = event.kind >= observe::AgentEvent::Kind::Fault;
    if (is_global && timeline.columns.size() == sequence.lifelines.size()) add_column("(world)");
    timeline.rows.push_back(
        {event.at.value_or(std::chrono::milliseconds(timeline.rows.size() + 1)),
         is_global ? sequence.lifelines.size() : row.lifeline,
         event.text.empty() ? observe::text_of(event.kind) : std::string_view(event.text)});
  }
  timeline.causes = [&sequence](std::uint32_t row) {
    const auto& cause = sequence.rows[row].sent_in;
    return cause ? std::span(&*cause, 1) : std::span<const std::uint32_t>();
  };
  timeline.text = [&sequence](std::uint32_t row) { return line_of(sequence.rows[row]); };
  return timeline;
}

}  // namespace

std::string shiviz_log_of(const Diagram& diagram) {
  return shiviz_log(timeline_of(diagram));
}
std::string shiviz_log_of(const Sequence& sequence) {
  return shiviz_log(timeline_of(sequence));
}
std::string chrome_trace_of(const Diagram& diagram) {
  return chrome_trace(timeline_of(diagram));
}
std::string chrome_trace_of(const Sequence& sequence) {
  return chrome_trace(timeline_of(sequence));
}

}  // namespace ovid::view
