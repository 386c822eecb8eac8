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

/// "sent record 5, 40 bytes (peer 2)"
std::string line_of(const Told& told) {
  const auto peer = peer_of(told);
  return peer ? fmt::format("{} (peer {})", text_of(told), peer->value) : text_of(told);
}

constexpr double in_us(base::Duration time) {
  return std::chrono::duration<double, std::micro>(time).count();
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
    std::string line = line_of(*told);
    // ShiViz would take a text of the form "word {...}" for a host and its clock.
    if (const std::size_t gap = line.find(" {"); gap < line.size() && gap == line.find(' '))
      line.insert(gap, 1, ' ');
    fmt::format_to(to_log, "{}\nnode{} {{", line, diagram.nodes()[column].value);
    const VectorClocks::Clock& clock = clocks.at(row);
    std::string_view separator;
    for (std::size_t node = 0; node < clock.size(); ++node) {
      if (clock[node] == 0) continue;
      fmt::format_to(to_log, "{}\"node{}\":{}", std::exchange(separator, ", "),
                     diagram.nodes()[node].value, clock[node]);
    }
    log += "}\n";
  }
  return log;
}

std::string chrome_trace_of(const Diagram& diagram) {
  constexpr double kWidthUs = 1;  // events have no duration, but only what has one can be linked
  std::string lines;
  for (const base::NodeId node : diagram.nodes())
    append(lines, {{"ph", "M"},
                   {"name", "process_name"},
                   {"pid", node.value},
                   {"args", {{"name", fmt::format("node {}", node.value)}}}});
  std::uint64_t flow = 0;
  const auto add = [&](const Diagram::Row& row, nlohmann::json object) {
    object.update({{"pid", diagram.nodes()[row.column].value}, {"tid", 0}, {"ts", in_us(row.at)}});
    append(lines, object);
  };
  for (std::uint32_t number = 0; number < diagram.rows().size(); ++number) {
    const Diagram::Row& row = diagram.rows()[number];
    add(row, {{"ph", "X"},
              {"name", name_of(*row.told)},
              {"dur", kWidthUs},
              {"args", {{"text", line_of(*row.told)}}}});
    for (const std::uint32_t cause : diagram.causes(number)) {
      const Diagram::Row& from = diagram.rows()[cause];
      if (from.column == row.column) continue;
      ++flow;
      add(from, {{"ph", "s"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
      add(row, {{"ph", "f"}, {"bp", "e"}, {"name", "message"}, {"cat", "message"}, {"id", flow}});
    }
  }
  return "{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n" + lines + "\n]}\n";
}

}  // namespace ovid::view
