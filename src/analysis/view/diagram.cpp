#include "analysis/view/diagram.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "analysis/view/causes.hpp"
#include "analysis/view/drawn_times.hpp"
#include "core/base/counted.hpp"

namespace ovid::view {
namespace {

constexpr std::uint32_t kNoRow = std::numeric_limits<std::uint32_t>::max();

/// Those with a recording, and those that were in a session with them.
std::vector<base::NodeId> nodes_of(const Run& run) {
  std::set<base::NodeId> nodes;
  for (const Process& process : run.processes) {
    nodes.insert(process.node);
    for (const Told& each : process.events)
      if (const auto* event = std::get_if<observe::Event>(&each.what))
        if (const auto* began = std::get_if<observe::SessionBegan>(event))
          nodes.insert(began->peer);
  }
  return {nodes.begin(), nodes.end()};
}

std::vector<std::string> remarks_on(const Run& run, const DrawnTimes& times) {
  std::vector<std::string> remarks;
  for (const auto& [node, shift] : times.shifts)
    if (shift != base::Duration{})
      remarks.push_back(fmt::format(
          "The clock of {} is drawn {:.3f} ms {}: otherwise messages would arrive before they "
          "were sent.",
          run.names.title(node), base::in_ms(std::chrono::abs(shift)),
          shift.count() > 0 ? "later" : "earlier"));
  if (times.delayed > 0)
    remarks.push_back(fmt::format("Clocks drifted or were stepped: {} drawn up to {:.3f} ms late.",
                                  base::counted(times.delayed, "event"),
                                  base::in_ms(times.delay_max)));
  if (remarks.empty())
    remarks.push_back("Node clocks agree: no message arrives before it was sent.");
  remarks.insert(remarks.end(), run.damage.begin(), run.damage.end());
  return remarks;
}

/// Rows of all events by number, without their times.
std::vector<Diagram::Row> rows_of(const Run& run, const std::vector<base::NodeId>& nodes) {
  std::vector<Diagram::Row> rows;
  for (const Process& process : run.processes) {
    const auto node = std::lower_bound(nodes.begin(), nodes.end(), process.node);
    const auto column = static_cast<std::uint16_t>(node - nodes.begin());
    for (const Told& each : process.events) rows.push_back({{}, column, false, &each});
  }
  return rows;
}

}  // namespace

Diagram::Diagram(Run run, const Window& window) : run_(std::move(run)), nodes_(nodes_of(run_)) {
  const Causes causes = causes_of(run_);
  const DrawnTimes times = drawn_times(run_, causes);
  remarks_ = remarks_on(run_, times);
  if (times.order.empty()) return;
  begin_ = times.at[times.order.front()];
  if (run_.broken) broken_ = Broken{run_.broken->at - begin_, run_.broken->why};
  std::vector<Row> all = rows_of(run_, nodes_);
  for (const EventNumber lost : causes.lost) all[lost].cause_lost = true;
  std::vector<std::uint32_t> row_of(all.size(), kNoRow);
  for (const EventNumber event : times.order) {
    all[event].at = times.at[event] - begin_;
    if (all[event].at < window.from || all[event].at > window.to) continue;
    row_of[event] = static_cast<std::uint32_t>(rows_.size());
    rows_.push_back(all[event]);
    first_causes_.push_back(static_cast<std::uint32_t>(causes_.size()));
    for (const Cause& each : causes.of(event))
      if (row_of[each.cause] != kNoRow)
        causes_.push_back(row_of[each.cause]);
      else if (all[each.cause].column != all[event].column)
        rows_.back().cause_lost = true;
  }
  first_causes_.push_back(static_cast<std::uint32_t>(causes_.size()));
}

std::optional<std::uint16_t> Diagram::column(base::NodeId node) const {
  const auto found = std::lower_bound(nodes_.begin(), nodes_.end(), node);
  if (found == nodes_.end() || *found != node) return std::nullopt;
  return static_cast<std::uint16_t>(found - nodes_.begin());
}

std::span<const std::uint32_t> Diagram::causes(std::uint32_t row) const {
  return std::span(causes_).subspan(first_causes_[row],
                                    first_causes_[row + 1] - first_causes_[row]);
}

}  // namespace ovid::view
