#pragma once
// A run as it is drawn: a column for each node, its events in the order of their drawn times, and
// what has led to what. The page, the figure for papers and the exports are written from this.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "analysis/view/run.hpp"
#include "analysis/view/window.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::view {

class Diagram {
 public:
  /// An event. Its number is its place in rows().
  struct Row {
    base::Duration at{};       ///< since the first event of the run, see drawn_times.hpp
    std::uint16_t column = 0;  ///< of its node, in nodes()
    bool cause_lost = false;   ///< it has a cause in another process that was not recorded
    const Told* told = nullptr;
  };

  /// Causes outside of the window count as lost.
  Diagram(Run run, const Window& window);
  Diagram(const Diagram&) = delete;
  Diagram& operator=(const Diagram&) = delete;

  /// Ascending: those with a recording, and those that were in a session with them.
  const std::vector<base::NodeId>& nodes() const { return nodes_; }
  const observe::Names& names() const { return run_.names; }
  /// The column of a node; nothing if it has none.
  std::optional<std::uint16_t> column(base::NodeId node) const;
  const std::vector<Row>& rows() const { return rows_; }
  /// Rows that have led to this one, ascending; all of them stand before it.
  std::span<const std::uint32_t> causes(std::uint32_t row) const;
  /// Of the first event of the run.
  observe::WallTime begin() const { return begin_; }
  /// When the broken promise was found, since that event, and why.
  struct Broken {
    base::Duration at{};
    std::string why;
  };
  const std::optional<Broken>& broken() const { return broken_; }
  /// Sentences on what the picture cannot show as it was: clocks, and damaged recordings.
  const std::vector<std::string>& remarks() const { return remarks_; }

 private:
  const Run run_;
  std::vector<base::NodeId> nodes_;
  std::vector<Row> rows_;
  std::vector<std::uint32_t> first_causes_;  // of each row, in causes_; and the end
  std::vector<std::uint32_t> causes_;
  observe::WallTime begin_{};
  std::optional<Broken> broken_;
  std::vector<std::string> remarks_;
};

}  // namespace ovid::view
