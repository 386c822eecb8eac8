#pragma once
// Sequence diagrams of agents: a lifeline for each agent and a row for each step, whatever their
// boxes and replicas.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "analysis/view/window.hpp"
#include "core/observe/agent_event.hpp"

namespace ovid::view {

/// Borrows the events.
struct Sequence {
  using Event = observe::AgentEvent;

  struct Lifeline {
    std::string name;
    std::string boxes{};
    /// The fields that ever change, before the first row and after the last.
    std::map<std::string, std::string> first{};
    std::map<std::string, std::string> last{};
  };
  /// A message of a step that nobody has received.
  struct Undelivered {
    const Event* send;
    std::size_t to;
    bool is_lost;  ///< otherwise it may still be in flight
  };
  /// A step (except a first start that only sets fields), a crash, a fault or a violation.
  struct Row {
    const Event* event;
    std::size_t lifeline = 0;  ///< unless the event has no agent
    std::span<const Event> consequences{};
    std::size_t sender = 0;                  ///< the lifeline that a delivery comes from
    std::optional<std::uint32_t> sent_in{};  ///< and the row, if there is one
    bool is_repeated = false;
    std::vector<Undelivered> undelivered{};
  };

  /// Keeps the last `rows_max` rows of the window.
  explicit Sequence(std::span<const Event> events, const Window& window = {},
                    std::size_t rows_max = SIZE_MAX);

  std::vector<Lifeline> lifelines;  ///< node2 before node10
  std::vector<Row> rows;
  std::vector<std::string> remarks;  ///< sentences on what is not shown
};

inline constexpr std::size_t kSequenceFigureRowsMax = 500;
inline constexpr std::size_t kSequencePageRowsMax = 5000;

/// An SVG image.
std::string figure_of(const Sequence& sequence);
/// An HTML file that needs no other.
std::string page_of(const Sequence& sequence);
/// That page without a diagram.
extern const std::string_view kSequencePage;

inline std::string sequence_svg(std::span<const observe::AgentEvent> events) {
  return figure_of(Sequence(events, {}, kSequenceFigureRowsMax));
}

}  // namespace ovid::view
