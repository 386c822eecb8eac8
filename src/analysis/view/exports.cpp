#include "analysis/view/exports.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ovid::view {
namespace {

/// Vector clocks of events, each kept until its last effect has used it.
class VectorClocks {
 public:
  explicit VectorClocks(const Diagram& diagram)
      : diagram_(diagram),
        uses_(diagram.rows().size()),
        now_(diagram.nodes().size(), Clock(diagram.nodes().size())) {
    for (std::uint32_t row = 0; row < uses_.size(); ++row)
      for (const std::uint32_t cause : diagram.causes(row)) ++uses_[cause];
  }

  using Clock = std::vector<std::uint32_t>;  // events of each column that came before, and this one

  /// Rows must be asked for in order.
  const Clock& at(std::uint32_t row) {
    const std::uint16_t column = diagram_.rows()[row].column;
    Clock& clock = now_[column];
    for (const std::uint32_t cause : diagram_.causes(row)) {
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
  const Diagram& diagram_;
  std::vector<std::uint32_t> uses_;  // by later events, by row
  std::vector<Clock> now_;           // by column
  std::map<std::uint32_t, Clock> kept_;
};

std::string shiviz_host(const Diagram& diagram, std::size_t column) {
  const base::NodeId node = diagram.nodes()[column];
  return (diagram.names().find(node).empty() ? "node" : "") + diagram.names().of(node);
}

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
std::vector<TraceSlice> slices_of(const Diagram& diagram) {
  constexpr std::chrono::nanoseconds kSpacing{10};
  constexpr std::chrono::microseconds kLengthMax{1};
  std::vector<TraceSlice> slices(diagram.rows().size());
  std::vector<TraceSlice*> latest(diagram.nodes().size());
  for (std::uint32_t row = 0; row < slices.size(); ++row) {
    base::Duration start = diagram.rows()[row].at;
    for (const std::uint32_t cause : diagram.causes(row))
      start = std::max(start, slices[cause].start + kSpacing);
    if (TraceSlice* previous = std::exchange(latest[diagram.rows()[row].column], &slices[row])) {
      start = std::max(start, previous->start + kSpacing);
      previous->length = std::min(previous->length, (start - previous->start) / 2);
    }
    slices[row] = {start, kLengthMax};
  }
  return slices;
}

/// Perfetto reserves process and thread 0 for the kernel's idle task.
int trace_pid_of(base::NodeId node) {
  return node.value + 1;
}

void append(std::string& lines, const nlohmann::json& object) {
  lines += lines.empty() ? "" : ",\n";
  lines += object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

std::string shiviz_log_of(const Diagram& diagram) {
  std::string log = "(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})\n\n";
  const auto to_log = std::back_inserter(log);
  VectorClocks clocks(diagram);
  for (std::uint32_t row = 0; row < diagram.rows().size(); ++row) {
    const auto& [at, column, cause_lost, told] = diagram.rows()[row];
    std::string line = line_of(*told, diagram.names());
    // ShiViz would take a text of the form "word {...}" for a host and its clock.
    if (const std::size_t gap = line.find(" {"); gap < line.size() && gap == line.find(' '))
      line.insert(gap, 1, ' ');
    fmt::format_to(to_log, "{}\n{} {{", line, shiviz_host(diagram, column));
    const VectorClocks::Clock& clock = clocks.at(row);
    std::string_view separator;
    for (std::size_t node = 0; node < clock.size(); ++node) {
      if (clock[node] == 0) continue;
      fmt::format_to(to_log, "{}\"{}\":{}", std::exchange(separator, ", "),
                     shiviz_host(diagram, node), clock[node]);
    }
    log += "}\n";
  }
  return log;
}

std::string chrome_trace_of(const Diagram& diagram) {
  const std::vector<TraceSlice> slices = slices_of(diagram);
  std::string lines;
  for (const base::NodeId node : diagram.nodes())
    append(lines, {{"ph", "M"},
                   {"name", "process_name"},
                   {"pid", trace_pid_of(node)},
                   {"args", {{"name", diagram.names().title(node)}}}});
  std::uint64_t flow = 0;
  const auto add = [&](std::uint32_t row, nlohmann::json object) {
    const int pid = trace_pid_of(diagram.nodes()[diagram.rows()[row].column]);
    object.update({{"pid", pid}, {"tid", pid}, {"ts", in_us(slices[row].start)}});
    append(lines, object);
  };
  for (std::uint32_t number = 0; number < diagram.rows().size(); ++number) {
    const Diagram::Row& row = diagram.rows()[number];
    add(number, {{"ph", "X"},
                 {"name", name_of(*row.told)},
                 {"dur", in_us(slices[number].length)},
                 {"args", {{"text", line_of(*row.told, diagram.names())}}}});
    for (const std::uint32_t cause : diagram.causes(number)) {
      if (diagram.rows()[cause].column == row.column) continue;
      ++flow;
      add(cause, {{"ph", "s"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
      add(number,
          {{"ph", "f"}, {"bp", "e"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
    }
  }
  return "{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n" + lines + "\n]}\n";
}

}  // namespace ovid::view
