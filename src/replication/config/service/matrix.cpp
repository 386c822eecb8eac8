#include "replication/config/service/matrix.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>

#include <fmt/format.h>

#include "core/base/svg.hpp"

namespace ovid::config {
namespace {

namespace svg = base::svg;

// In pixels.
constexpr int kRowHeight = 40;
constexpr int kCellHeight = 24;
constexpr int kGap = 8;
constexpr int kLetterWidth = 7;  // roughly: fonts differ

int text_width(const std::string& text) {
  return kLetterWidth * static_cast<int>(text.size());
}

int middle_of(std::size_t row) {
  return kRowHeight * static_cast<int>(row + 1) + kRowHeight / 2;
}

struct MatrixArrow {
  int from = 0;
  int to = 0;
  std::string label;

  /// 1: right; -1: left.
  int side() const { return to > from ? 1 : -1; }
  int reach() const { return 2 * kGap + std::abs(to - from) / 3; }

  std::string draw(int x) const {
    const int inset = side() * kGap / 2;
    return svg::arrow(fmt::format("M{0} {1}A{2} {3} 0 0 1 {0} {4}", x, from + inset, reach(),
                                  (std::abs(to - from) - kGap) / 2, to - inset)) +
           (label.empty() ? "" : svg::label(x + side() * reach(), (from + to) / 2 + 4, label));
  }
};

std::vector<MatrixArrow> arrows_between(const std::vector<MatrixRow>& rows) {
  std::map<std::string, int> middles;
  for (std::size_t i = 0; i < rows.size(); ++i) middles[rows[i].name] = middle_of(i);
  std::vector<MatrixArrow> arrows;
  for (std::size_t i = 0; i < rows.size(); ++i)
    for (const auto& [to, label] : rows[i].arrows)
      arrows.push_back({middle_of(i), middles.at(to), label});
  return arrows;
}

std::string draw_column(const std::string& box, const std::vector<MatrixRow>& rows, int x,
                        int width) {
  std::string body = svg::rect(x, kGap, width, middle_of(rows.size()) - 3 * kGap,
                               "rx='6' fill='none' stroke='#888'") +
                     svg::text(x + width / 2, kGap + 20, "box " + box, "font-weight='bold'");
  for (std::size_t i = 0; i < rows.size(); ++i) {
    if (!rows[i].cells.contains(box)) continue;
    body += svg::rect(x + kGap, middle_of(i) - kCellHeight / 2, width - 2 * kGap, kCellHeight,
                      fmt::format("rx='5' stroke='black' fill='{}'",
                                  rows[i].leader == box ? "#b9d7ff" : "white"));
    body += svg::text(x + width / 2, middle_of(i) + 4, rows[i].cells.at(box));
  }
  return body;
}

}  // namespace

std::string draw_matrix(const std::vector<std::string>& boxes, const std::vector<MatrixRow>& rows) {
  const std::string legend = "blue: preferred leader";
  int column = text_width(legend) - 2 * kGap;
  for (const std::string& box : boxes) column = std::max(column, text_width("box " + box));
  for (const MatrixRow& row : rows)
    for (const auto& [box, label] : row.cells) column = std::max(column, text_width(label));
  column += 4 * kGap;
  const std::vector<MatrixArrow> arrows = arrows_between(rows);
  int left = kGap;
  int right = kGap;
  for (const MatrixArrow& arrow : arrows) {
    int& margin = arrow.side() > 0 ? right : left;
    margin = std::max(margin, arrow.reach() + text_width(arrow.label) / 2 + kGap);
  }
  const int width = column * static_cast<int>(boxes.size()) + kGap;
  std::string body;
  for (std::size_t i = 0; i < rows.size(); ++i)
    body += svg::rect(left, middle_of(i) - (kCellHeight + kGap) / 2, width, kCellHeight + kGap,
                      "fill='#eee'");
  for (std::size_t i = 0; i < boxes.size(); ++i)
    body += draw_column(boxes[i], rows, left + kGap + column * static_cast<int>(i), column - kGap);
  for (const MatrixArrow& arrow : arrows)
    body += arrow.draw(arrow.side() > 0 ? left + width : left);
  body += svg::text(left + width / 2, middle_of(rows.size()) + 4, legend, "fill='#555'");
  return svg::document(left + width + right, middle_of(rows.size()) + 2 * kGap,
                       "text-anchor='middle'", body);
}

}  // namespace ovid::config
