#include "agents/legacy_json/config/picture.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "core/base/svg.hpp"
#include "replication/config/table.hpp"

namespace ovid::config {
namespace {

namespace svg = base::svg;

/// Agents by box.
std::vector<std::vector<PhysicalId>> inhabitants_of(const Configuration& configuration) {
  std::vector<std::vector<PhysicalId>> boxes(configuration.boxes.size());
  for (const auto& [id, agent] : configuration.agents) boxes[agent.box].push_back(id);
  return boxes;
}

std::string label_of(const Configuration& configuration, PhysicalId id) {
  return fmt::format("{} {}", id.value, configuration.agents.at(id).type);
}

/// The contents of a quoted label, in which Graphviz expands both backslashes and entities.
std::string dot_text(std::string_view text) {
  std::string escaped;
  for (const char c : svg::escape(text)) {
    if (c == '"' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return escaped;
}

// Lengths of our own layout, in pixels.
constexpr int kRow = 28;
constexpr int kLetter = 7;  // roughly: fonts differ
constexpr int kMargin = 10;
constexpr int kNearest = 30;  // how far the shortest arrows lead out
constexpr int kFurther = 22;  // and the others for each row that they pass

int width_of(std::string_view text) {
  return kLetter * static_cast<int>(text.size());
}

class Layout {
 public:
  explicit Layout(const Configuration& configuration)
      : configuration_(configuration),
        boxes_(inhabitants_of(configuration)),
        arrows_(arrows_of(configuration)) {
    for (std::size_t i = 0; i < boxes_.size(); ++i) {
      ++rows_;  // the name of the box
      width_ = std::max(width_, width_of(configuration.boxes[i].name));
      for (const PhysicalId id : boxes_[i]) {
        row_of_[id] = rows_++;
        width_ = std::max(width_, width_of(label_of(configuration, id)));
      }
      ++rows_;  // stays free
    }
    width_ += 4 * kMargin;
    for (const auto& [ends, label] : arrows_) {
      int& side = is_upwards(ends) ? left_ : right_;
      side = std::max(side, reach_of(ends) + width_of(label) / 2 + kMargin);
    }
  }

  std::string draw() {
    std::string body;
    for (std::size_t i = 0; i < boxes_.size(); ++i) draw_box(i, body);
    for (const auto& [ends, label] : arrows_) draw_arrow(ends, label, body);
    return svg::document(left_ + width_ + right_, rows_ * kRow, "text-anchor='middle'", body);
  }

 private:
  using Ends = Arrows::key_type;

  int y(PhysicalId id) const { return row_of_.at(id) * kRow + kRow / 2; }
  bool is_upwards(const Ends& ends) const {
    return row_of_.at(ends.first) > row_of_.at(ends.second);
  }
  /// How far the arrow leads out.
  int reach_of(const Ends& ends) const {
    return kNearest + kFurther * std::abs(row_of_.at(ends.first) - row_of_.at(ends.second));
  }

  void draw_box(std::size_t box, std::string& body) const {
    const int top = (row_of_.at(boxes_[box].front()) - 1) * kRow;
    const int middle = left_ + width_ / 2;
    const int height = kRow * (static_cast<int>(boxes_[box].size()) + 1) + 4;
    body += svg::rect(left_, top + 4, width_, height, "fill='#eee'");
    body += svg::text(middle, top + 22, configuration_.boxes[box].name, "fill='#555'");
    for (const PhysicalId id : boxes_[box])
      body += svg::rect(left_ + kMargin, y(id) - 11, width_ - 2 * kMargin, 22,
                        "rx='5' fill='white' stroke='black'") +
              svg::text(middle, y(id) + 4, label_of(configuration_, id));
  }

  /// Half an ellipse, clockwise: down at the right, up at the left.
  void draw_arrow(const Ends& ends, const std::string& label, std::string& body) const {
    const int side = is_upwards(ends) ? -1 : 1;
    const int x = side > 0 ? left_ + width_ - kMargin : left_ + kMargin;
    const int apart = ends.first == ends.second ? -5 : 5;  // from arrows that end where it begins
    const int from = y(ends.first) + side * apart;
    const int to = y(ends.second) - side * apart;
    const int reach = reach_of(ends) + kMargin;
    const double radius = std::abs(to - from) / 2.0;
    body += svg::arrow(fmt::format("M{0} {1}A{2} {3} 0 0 1 {0} {4}", x, from, reach, radius, to));
    body += svg::label(x + side * reach, (from + to) / 2 + 4, label);
  }

  const Configuration& configuration_;
  const std::vector<std::vector<PhysicalId>> boxes_;
  const Arrows arrows_;
  std::map<PhysicalId, int> row_of_;
  int rows_ = 0;
  int width_ = 0;  // of a box
  int left_ = kMargin;
  int right_ = kMargin;
};

std::string text_of(const Routes& routes) {
  std::string text;
  for (const auto& [id, targets] : routes) {
    text += fmt::format("{}{} ->", text.empty() ? "" : ", ", id.value);
    for (const Target& each : targets) text += fmt::format(" {}:{}", each.agent.value, each.port);
  }
  return text.empty() ? "-" : text;
}

}  // namespace

Arrows arrows_of(const Configuration& configuration) {
  Arrows arrows;
  for (const auto& [id, agent] : configuration.agents)
    for (const auto& [destination, targets] : agent.routes)
      for (const Target& target : targets) {
        std::string& label = arrows[{id, target.agent}];
        label += fmt::format("{}{}:{}", label.empty() ? "" : ", ", destination.value, target.port);
      }
  return arrows;
}

std::string dot_of(const Configuration& configuration) {
  std::string dot =
      "digraph {\n"
      "graph [fontname=Helvetica, fontsize=12, style=filled, color=\"#eeeeee\"];\n"
      "node [fontname=Helvetica, fontsize=12, shape=box, style=\"rounded,filled\", "
      "fillcolor=white];\n"
      "edge [fontname=Helvetica, fontsize=11];\n";
  const auto boxes = inhabitants_of(configuration);
  for (std::size_t i = 0; i < boxes.size(); ++i) {
    dot += fmt::format("subgraph cluster_{} {{\nlabel=\"{}\";\n", i,
                       dot_text(configuration.boxes[i].name));
    for (const PhysicalId id : boxes[i])
      dot += fmt::format("{} [label=\"{}\"];\n", id.value, dot_text(label_of(configuration, id)));
    dot += "}\n";
  }
  for (const auto& [ends, label] : arrows_of(configuration))
    dot += fmt::format("{} -> {} [label=\"{}\"];\n", ends.first.value, ends.second.value, label);
  return dot + "}\n";
}

std::string svg_of(const Configuration& configuration) {
  return Layout(configuration).draw();
}

std::string table_of(const Configuration& configuration) {
  Table agents{{"AGENT", "TYPE", "BOX", "ROUTES"}};
  Table boxes{std::vector<std::string>{"BOX", "AGENTS"}};
  for (const Box& each : configuration.boxes) boxes.push_back({each.name, ""});
  for (const auto& [id, agent] : configuration.agents) {
    const std::string& name = boxes[agent.box + 1][0];
    std::string& in_box = boxes[agent.box + 1][1];
    agents.push_back({std::to_string(id.value), agent.type, name, text_of(agent.routes)});
    in_box += (in_box.empty() ? "" : ", ") + std::to_string(id.value);
  }
  return aligned(agents) + "\n" + aligned(boxes);
}

}  // namespace ovid::config
