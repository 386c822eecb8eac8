#include "analysis/history/drawing.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/svg.hpp"

namespace ovid::history {
namespace {

namespace svg = base::svg;

constexpr std::size_t kColumnsMax = 100;
constexpr std::size_t kBystandersMax = 12;

/// An operation as it is drawn: between two columns.
struct Bar {
  const Operation* operation;
  bool is_in_conflict;
  std::string label = {};
  std::size_t left = 0;
  std::size_t right = 0;
};

struct Row {
  std::int64_t client;
  std::vector<const Bar*> bars;  ///< from left to right
};

/// Characters of UTF-8.
std::size_t width_of(std::string_view text) {
  return static_cast<std::size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xc0) != 0x80; }));
}

/// a, b, ..., z, a1, b1, ...
std::string letter(std::size_t number) {
  constexpr std::size_t kLetters = 26;
  const std::string letter(1, static_cast<char>('a' + number % kLetters));
  return number < kLetters ? letter : letter + std::to_string(number / kLetters);
}

class Layout {
 public:
  explicit Layout(const Conflict& conflict) : from_(conflict.from()), to_(conflict.to()) {
    for (const Operation& each : conflict.operations) bars_.push_back({&each, true});
    for (const Operation& each : conflict.bystanders) {
      if (bars_.size() == conflict.operations.size() + kBystandersMax) break;
      bars_.push_back({&each, false});
    }
    left_out_ = conflict.operations.size() + conflict.bystanders.size() - bars_.size();
    for (Bar& each : bars_) each.label = text_of(*each.operation);
    place();
  }

  void use_letters() {
    has_letters_ = true;
    for (std::size_t i = 0; i < bars_.size(); ++i) bars_[i].label = letter(i);
    place();
  }

  std::vector<Row> rows() const {
    std::vector<const Bar*> bars;
    for (const Bar& each : bars_) bars.push_back(&each);
    std::stable_sort(bars.begin(), bars.end(), [](const Bar* x, const Bar* y) {
      return std::pair(x->operation->client, x->left) < std::pair(y->operation->client, y->left);
    });
    std::vector<Row> rows;
    for (const Bar* each : bars) {
      // A client may have several operations at a time.
      const auto row = std::find_if(rows.begin(), rows.end(), [&](const Row& old) {
        return old.client == each->operation->client && old.bars.back()->right < each->left;
      });
      if (row == rows.end())
        rows.push_back({each->operation->client, {each}});
      else
        row->bars.push_back(each);
    }
    return rows;
  }

  const std::vector<Bar>& bars() const { return bars_; }
  std::size_t width() const { return width_; }
  std::size_t left_out() const { return left_out_; }
  bool has_letters() const { return has_letters_; }
  bool begins_before(const Bar& bar) const { return bar.operation->invoked < from_; }
  bool ends_after(const Bar& bar) const { return bar.operation->returned.value_or(to_ + 1) > to_; }

 private:
  /// Gives columns to beginnings and ends, in the order of their times, so that labels have room.
  void place() {
    std::vector<std::tuple<std::int64_t, bool, Bar*>> events;  // time, whether it is an end
    for (Bar& each : bars_) {
      events.emplace_back(std::max(each.operation->invoked, from_), false, &each);
      events.emplace_back(std::min(each.operation->returned.value_or(to_), to_), true, &each);
    }
    std::stable_sort(events.begin(), events.end(), [](const auto& x, const auto& y) {
      return std::tie(std::get<0>(x), std::get<1>(x)) < std::tie(std::get<0>(y), std::get<1>(y));
    });
    std::size_t column = 0;
    std::int64_t last = from_;
    for (const auto& [time, is_end, bar] : events) {
      if (std::exchange(last, time) != time) column += is_end ? 1 : 2;
      if (is_end) column = std::max(column, bar->left + width_of(bar->label) + 1);
      (is_end ? bar->right : bar->left) = column;
    }
    // What ends with the last one, ends there.
    for (Bar& each : bars_)
      if (each.operation->returned.value_or(to_) >= to_) each.right = column;
    width_ = column + 1;
  }

  const std::int64_t from_;
  const std::int64_t to_;
  std::vector<Bar> bars_;
  std::size_t left_out_ = 0;
  std::size_t width_ = 0;
  bool has_letters_ = false;
};

std::string text_of(const Bar& bar, const Layout& layout) {
  const char fill = bar.is_in_conflict ? '=' : '-';
  const std::size_t room = bar.right - bar.left - 1 - width_of(bar.label);
  std::string text(1, layout.begins_before(bar) ? '<' : bar.is_in_conflict ? '[' : '(');
  text.append(room / 2, fill).append(bar.label).append(room - room / 2, fill);
  text += layout.ends_after(bar) ? '>' : bar.is_in_conflict ? ']' : ')';
  return text;
}

std::string notes(const Layout& layout) {
  std::string notes;
  for (const Bar& each : layout.bars())
    if (layout.has_letters())
      notes += fmt::format("  {}: {}\n", each.label, text_of(*each.operation));
  const bool has_bystanders = layout.bars().size() > 0 && !layout.bars().back().is_in_conflict;
  notes += "[==] conflicting operation";
  if (has_bystanders) notes += "; (--) concurrent operation that does not resolve the conflict";
  notes += "\n";
  if (layout.left_out() > 0) notes += fmt::format("{} more not shown\n", layout.left_out());
  return notes;
}

}  // namespace

std::string text_drawing_of(const Conflict& conflict) {
  Layout layout(conflict);
  if (layout.width() > kColumnsMax) layout.use_letters();
  const std::vector<Row> rows = layout.rows();
  std::size_t head = 0;
  for (const Row& each : rows) head = std::max(head, std::to_string(each.client).size());
  std::string drawing;
  for (const Row& row : rows) {
    std::string line = fmt::format("client {:>{}}  ", row.client, head);
    std::size_t column = 0;
    for (const Bar* each : row.bars) {
      line.append(each->left - column, ' ').append(text_of(*each, layout));
      column = each->right + 1;
    }
    drawing += line + "\n";
  }
  return drawing + "\n" + notes(layout);
}

std::string svg_drawing_of(const Conflict& conflict) {
  constexpr int kRow = 28;  // pixels
  const auto x = [](std::size_t column) { return 110 + 8 * static_cast<int>(column); };
  const Layout layout(conflict);
  std::string body;
  int y = kRow / 2;
  for (const Row& row : layout.rows()) {
    body += svg::text(8, y + 14, fmt::format("client {}", row.client));
    for (const Bar* each : row.bars) {
      std::string style = each->is_in_conflict ? "fill='#ffb3a7'" : "fill='#eeeeee'";
      if (layout.begins_before(*each) || layout.ends_after(*each))
        style += " stroke-dasharray='4 3'";
      const int width = x(each->right + 1) - x(each->left) - 2;
      body += svg::rect(x(each->left), y, width, 20, style + " stroke='black'");
      body += svg::text(x(each->left + 1), y + 14, each->label);
    }
    y += kRow;
  }
  return svg::document(x(layout.width() + 1), y + kRow / 2, "font-family='monospace'", body);
}

}  // namespace ovid::history
