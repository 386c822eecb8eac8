#include "analysis/view/sequence_figure.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/svg.hpp"

namespace ovid::view {
namespace sequence_figure {
namespace {

namespace svg = base::svg;
using Event = observe::AgentEvent;
using Kind = Event::Kind;
using Row = Sequence::Row;

constexpr int kLine = 16;          // of text
constexpr int kGutter = 64;        // for times
constexpr int kGapMin = 170;       // between lifelines
constexpr int kSlant = 64;         // the room of an arrow beside its label
constexpr int kHeads = 56;         // the height of the names
constexpr std::size_t kWrap = 44;  // columns of a label
constexpr std::size_t kWrapMin = 16;
constexpr std::size_t kLinesMax = 12;
constexpr std::size_t kFieldsMax = 12;  // in one box

constexpr std::string_view kInk = "#1f2933";
constexpr std::string_view kGray = "#6b7480";
constexpr std::string_view kGreen = "#13753a";  // calls
constexpr std::string_view kRed = "#c62828";    // faults, and replies with an error
constexpr std::array<std::string_view, 6> kMessageColours{"#1558b0", "#8a3ab9", "#b45309",
                                                          "#0e7490", "#be185d", "#4b5563"};

/// Text in a monospaced font, wrapped.
struct Label {
  Label() = default;
  explicit Label(std::string_view text, std::size_t wrap = kWrap) { add(text, wrap); }

  void add(std::string_view text, std::size_t wrap = kWrap) {
    const std::string printable = base::on_one_line(text);
    whole += printable + " ";
    std::string_view rest = printable;
    for (std::size_t count = 1; count == 1 || !rest.empty(); ++count) {
      std::size_t end = 0;
      const std::size_t indent = count > 1 && wrap <= kWrap ? 2 : 0;
      std::size_t columns = indent;
      for (; end < rest.size() && columns < wrap; end += base::printable_bytes(rest.substr(end)))
        columns += base::printable_bytes(rest.substr(end)) > 2 ? 2U : 1U;  // these may be wide
      const std::size_t comma = rest.substr(0, end).rfind(", ");
      const std::size_t space = comma < end && comma > end / 2 ? comma + 1 : rest.rfind(' ', end);
      if (end < rest.size() && space < end && space > end / 2) {
        const std::string_view moved = rest.substr(space, end - space);
        columns -= static_cast<std::size_t>(
            std::ranges::count_if(moved, [](char c) { return (c & 0x80) == 0; }));
        end = space + 1;
      }
      lines.emplace_back(indent, ' ').append(rest.substr(0, end));
      rest.remove_prefix(end);
      width = std::max(width, static_cast<int>(columns * 73 / 10));
      if (count < kLinesMax || rest.empty()) continue;
      lines.emplace_back("...");
      is_cut = true;
      break;
    }
  }
  int height() const { return kLine * static_cast<int>(lines.size()); }

  /// With its top left corner at x, y.
  std::string draw(int x, int y, std::string_view attributes) const {
    std::string markup = is_cut ? "<title>" + svg::escape(whole) + "</title>" : "";
    for (const std::string& line : lines)
      markup += svg::text(x, (y += kLine) - 4, line,
                          line.find("  ") < line.size() ? "xml:space='preserve'" : "");
    return fmt::format("<g {}>{}</g>", attributes, markup);
  }

  std::vector<std::string> lines;
  std::string whole;
  int width = 0;
  bool is_cut = false;
};

std::string fill(std::string_view colour) {
  return fmt::format("fill='{}'", colour);
}
std::string stroke(std::string_view colour, std::string_view more = "") {
  return fmt::format("fill='none' stroke='{}' {}", colour, more);
}
/// `direction` is 1 if it points to the right, and otherwise -1.
std::string arrowhead(int x, int y, int direction, std::string_view colour) {
  return svg::path(fmt::format("M{} {}l{} -4v8z", x, y, -9 * direction), fill(colour));
}
std::string cross(int x, int y, int size) {
  return svg::path(
      fmt::format("M{0} {1}l{2} {2}m0 -{2}l-{2} {2}", x - size / 2, y - size / 2, size),
      stroke(kRed, "stroke-width='2.5' stroke-linecap='round'"));
}
std::string circle(int x, int y, int radius, std::string_view attributes) {
  return fmt::format("<circle cx='{}' cy='{}' r='{}' {}/>", x, y, radius, attributes);
}
/// Hides the lines behind it.
std::string legible(const Label& label, int x, int y, std::string_view attributes) {
  return svg::rect(x - 2, y + 1, label.width + 4, label.height() - 1,
                   "fill='white' fill-opacity='.78'") +
         label.draw(x, y, attributes);
}
std::string state_box(const Label& label, int x, int y) {
  if (label.lines.empty()) return {};
  return svg::rect(x, y, label.width + 12, label.height() + 4,
                   "rx='3' fill='#fff6cf' fill-opacity='.82' stroke='#e3c75f' stroke-width='1'") +
         label.draw(x + 6, y + 2, fill(kInk));
}

Label state_label(const std::map<std::string, std::string>& fields) {
  Label label;
  std::size_t count = 0;
  for (const auto& [name, value] : fields)
    if (++count <= kFieldsMax) label.add(name + " = " + value);
  if (count > kFieldsMax) label.add(fmt::format("and {} more", count - kFieldsMax));
  return label;
}

/// The labels of a row.
struct Labels {
  Label cause;
  Label changes;
  int side = -1;  // of the cause: -1 for the left
  struct Reply {
    Label label;
    std::optional<std::size_t> call;  // its row
    bool is_error = false;
  };
  std::vector<Reply> replies;
};

std::string cause_text(const Row& row) {
  const Event& event = *row.event;
  if (event.kind == Kind::Start) return row.is_repeated ? "restart" : "start";
  if (event.kind == Kind::Timer) return "timer " + event.text;
  if (event.kind == Kind::Crash) return event.text.empty() ? "crash" : "crash: " + event.text;
  return event.text + (row.is_repeated ? " (repeated)" : "");
}

/// An application's reply begins with its status (agents/entities/call.hpp).
bool is_error_reply(std::string_view text) {
  constexpr std::array<std::string_view, 6> kStatuses{"refused",  "invalid",     "not-found",
                                                      "conflict", "unavailable", "failed"};
  return std::ranges::contains(kStatuses, text.substr(0, text.find(' ')));
}

class Drawing {
 public:
  Drawing(const Sequence& sequence, std::size_t wrap)
      : sequence_(sequence), wrap_(wrap), down_since_(sequence.lifelines.size()) {
    for (std::size_t row = 0; row < sequence.rows.size(); ++row) add_labels(row);
    place_lifelines();
  }

  int width() const { return width_; }

  std::string draw() {
    y_ = kHeads;
    for (const std::string& remark : sequence_.remarks) banner(remark, kGray, "#f1f3f5");
    states(&Sequence::Lifeline::first);
    for (std::size_t row = 0; row < sequence_.rows.size(); ++row)
      if (sequence_.rows[row].event->kind != Kind::Violation) draw_row(row);
    y_ += 12;
    std::string lifelines;
    for (std::size_t i = 0; i < x_.size(); ++i) {
      lifelines += svg::path(fmt::format("M{} {}V{}", x_[i], kHeads - 12, y_), stroke("#b8c0cc"));
      end_downtime(i, y_);
    }
    states(&Sequence::Lifeline::last);
    for (const Row& row : sequence_.rows)
      if (row.event->kind == Kind::Violation) banner(row.event->text, "white", kRed);
    return svg::document(width_, y_ + 8,
                         "font-family='\"DejaVu Sans Mono\", Menlo, Consolas, monospace' "
                         "stroke-width='1.5'",
                         lifelines + back_ + arrows_ + front_ + heads());
  }

 private:
  void add_labels(std::size_t number) {
    const Row& row = sequence_.rows[number];
    Labels& labels = labels_.emplace_back();
    if (row.event->kind >= Kind::Fault) return;
    labels.cause = Label(cause_text(row), wrap_);
    if (row.event->kind == Kind::Deliver && row.sender >= row.lifeline) labels.side = 1;
    if (row.event->kind == Kind::Call) open_calls_[{row.lifeline, row.event->id}].push_back(number);
    if (row.event->kind == Kind::Start)
      std::erase_if(open_calls_,
                    [&](const auto& each) { return each.first.first == row.lifeline; });
    std::size_t lines = 0;
    for (const Event& each : row.consequences) {
      const bool is_initial = row.event->kind == Kind::Start && !row.is_repeated;
      if (each.kind == Kind::Change && !is_initial && ++lines <= kFieldsMax)
        labels.changes.add(each.peer + " = " + each.text, wrap_);
      if (each.kind == Kind::Note && ++lines <= kFieldsMax)
        labels.changes.add((each.peer.empty() ? "#" : each.peer) + " " + each.text, wrap_);
      if (each.kind != Kind::Reply) continue;
      Labels::Reply& reply = labels.replies.emplace_back();
      reply.is_error = is_error_reply(each.text);
      std::deque<std::size_t>& calls = open_calls_[{row.lifeline, each.id}];
      if (!calls.empty()) {
        reply.call = calls.back();
        calls.pop_back();
      }
      const bool is_later = reply.call && *reply.call != number;
      reply.label = Label(is_later ? base::truncated(sequence_.rows[*reply.call].event->text, 28) +
                                         " → " + each.text
                                   : each.text,
                          wrap_);
    }
    if (lines > kFieldsMax) labels.changes.add(fmt::format("and {} more", lines - kFieldsMax));
  }

  /// Each gap is as wide as its widest label needs. Gap i is to the left of lifeline i.
  void place_lifelines() {
    const std::size_t count = sequence_.lifelines.size();
    std::vector<int> gaps(count + 1, kGapMin);
    gaps.front() = gaps.back() = 60;
    const auto need = [&](std::size_t lifeline, int side, int width) {
      int& gap = gaps[std::min(lifeline + (side > 0 ? 1 : 0), count)];
      gap = std::max(gap, width);
    };
    for (std::size_t i = 0; i < count; ++i) {
      const Sequence::Lifeline& each = sequence_.lifelines[i];
      const int width = std::max({state_label(each.first).width, state_label(each.last).width,
                                  Label(each.name).width * 5 / 4});
      need(i, -1, (i == 0 ? width / 2 : width) + 28);
      need(i, 1, (i + 1 == count ? width / 2 : width) + 28);
    }
    for (std::size_t i = 0; i < labels_.size(); ++i) {
      const Row& row = sequence_.rows[i];
      const Labels& labels = labels_[i];
      if (row.event->kind >= Kind::Fault) continue;
      need(row.lifeline, labels.side,
           labels.cause.width + (row.event->kind == Kind::Deliver ? kSlant : 36));
      need(row.lifeline, -labels.side, labels.changes.width + 44);
      for (const Labels::Reply& reply : labels.replies)
        need(row.lifeline, -1, reply.label.width + 44);
      for (const Sequence::Undelivered& each : row.undelivered)
        need(row.lifeline, each.to < row.lifeline ? -1 : 1,
             Label(each.send->text, wrap_).width + 80);
    }
    width_ = kGutter;
    for (std::size_t i = 0; i < count; ++i) x_.push_back(width_ += gaps[i]);
    width_ = std::max(width_ + gaps.back(), 420);
  }

  std::string heads() const {
    std::string markup = svg::rect(0, 0, width_, kHeads - 12, "fill='white' fill-opacity='.9'");
    for (std::size_t i = 0; i < x_.size(); ++i) {
      const Sequence::Lifeline& each = sequence_.lifelines[i];
      const int width = std::max(Label(each.name).width * 5 / 4 + 24, 84);
      markup += svg::rect(x_[i] - width / 2, 6, width, 38, "rx='6' " + fill(kInk));
      markup += svg::text(x_[i], each.boxes.empty() ? 30 : 24, each.name,
                          "text-anchor='middle' font-size='15' font-weight='bold' fill='white'");
      if (!each.boxes.empty())
        markup += svg::text(x_[i], 38, "on " + base::truncated(each.boxes, 7),
                            "text-anchor='middle' font-size='10' fill='#c5ccd6'");
    }
    return "<g id='heads'>" + markup + "</g>";
  }

  void states(std::map<std::string, std::string> Sequence::Lifeline::*fields) {
    int height = 0;
    for (std::size_t i = 0; i < x_.size(); ++i) {
      const Label label = state_label(sequence_.lifelines[i].*fields);
      if (!label.lines.empty())
        back_ += svg::rect(x_[i] - 2, y_, 4, label.height() + 4, "fill='white'");
      front_ += state_box(label, x_[i] - label.width / 2 - 6, y_);
      if (!label.lines.empty()) height = std::max(height, label.height() + 16);
    }
    y_ += height;
  }

  void banner(std::string_view text, std::string_view ink, std::string_view paper) {
    const Label label(text, static_cast<std::size_t>(width_ - 48) * 10 / 73);
    front_ += svg::rect(8, y_, width_ - 16, label.height() + 12, "rx='5' " + fill(paper));
    front_ += label.draw((width_ - label.width) / 2, y_ + 6, "font-weight='bold' " + fill(ink));
    y_ += label.height() + 20;
  }

  /// By the first word of a message, which is usually its type.
  std::string_view colour_of(std::string_view text) {
    const auto end = std::ranges::find_if_not(
        text, [](unsigned char each) { return std::isalpha(each) != 0 || each == '_'; });
    const auto known = colours_.try_emplace(std::string(text.begin(), end), colours_.size()).first;
    return kMessageColours[known->second % kMessageColours.size()];
  }

  void end_downtime(std::size_t lifeline, int y) {
    const int since = std::exchange(down_since_[lifeline], 0);
    if (since == 0) return;
    const std::string line = fmt::format("M{} {}V{}", x_[lifeline], since, y);
    back_ += svg::path(line, stroke("white", "stroke-width='3'")) +
             svg::path(line, stroke(kRed, "stroke-dasharray='2 4'"));
  }

  void draw_row(std::size_t number) {
    const Row& row = sequence_.rows[number];
    const Labels& labels = labels_[number];
    const bool is_fault = row.event->kind == Kind::Fault;
    const int y = y_ + std::max({labels.cause.height(), labels.changes.height() / 2, 10}) + 4;
    row_y_.push_back(y);
    if (row.event->at || row.event->step != 0)
      front_ += svg::text(
          kGutter - 10, y + 4,
          row.event->at
              ? fmt::format("{:.3f}", std::chrono::duration<double>(*row.event->at).count())
              : std::to_string(row.event->step),
          "text-anchor='end' font-size='10' fill='#8a94a0'");
    if (is_fault) return draw_fault(*row.event, y);
    const std::string group =
        fmt::format("<g class='row' data-row='{}' data-lifeline='{}' data-cause='{}'>", number,
                    row.lifeline, row.sent_in ? std::to_string(*row.sent_in) : "");
    front_ += group;
    arrows_ += group;
    const int x = x_[row.lifeline];
    end_downtime(row.lifeline, y);
    front_ += state_box(labels.changes, labels.side < 0 ? x + 14 : x - 26 - labels.changes.width,
                        y - labels.changes.height() / 2 - 2);
    y_ = y + std::max(labels.changes.height() / 2 + 4, 6);
    draw_cause(row, labels, y);
    for (const Labels::Reply& reply : labels.replies) draw_reply(reply, x, y);
    draw_undelivered(row, y);
    front_ += "</g>";
    arrows_ += "</g>";
  }

  void draw_fault(const Event& fault, int y) {
    const Label label(fault.text, static_cast<std::size_t>(width_ - kGutter - 32) * 10 / 73);
    back_ += svg::rect(kGutter, y - 10, width_ - kGutter - 8, label.height() + 4,
                       "rx='3' fill='#fdecec'");
    front_ += label.draw((kGutter + width_ - label.width) / 2, y - 8, fill(kRed));
    y_ = y + label.height() - 2;
  }

  void draw_cause(const Row& row, const Labels& labels, int y) {
    const Kind kind = row.event->kind;
    const Label& label = labels.cause;
    const int x = x_[row.lifeline];
    const int left = labels.side < 0 ? x - 18 - label.width : x + 18;
    if (kind == Kind::Deliver || kind == Kind::Call) {
      const std::string_view colour = kind == Kind::Call ? kGreen : colour_of(row.event->text);
      const int knee = x + labels.side * (label.width + 20);
      if (kind == Kind::Call) arrows_ += circle(knee, y, 3, fill(colour));
      arrows_ += svg::path(
          fmt::format("{}H{}",
                      kind == Kind::Call ? fmt::format("M{} {}", knee, y) : slant(row, knee, y),
                      x + 9 * labels.side),
          stroke(colour, row.is_repeated ? "stroke-dasharray='7 3'" : ""));
      front_ += legible(label, left, y - label.height() - 2,
                        fill(colour) + (kind == Kind::Call ? " font-weight='bold'" : ""));
      front_ +=
          arrowhead(x + 4 * labels.side, y, -labels.side, colour) + circle(x, y, 4, fill(kInk));
      return;
    }
    const bool is_failure = kind == Kind::Crash || row.is_repeated;
    front_ += legible(label, left, y + 8 - label.height(),
                      is_failure ? "font-weight='bold' " + fill(kRed) : fill(kGray));
    if (kind == Kind::Crash) {
      front_ += cross(x, y, 12);
      down_since_[row.lifeline] = y;
    } else if (kind == Kind::Timer) {
      front_ += circle(x, y, 7, fmt::format("fill='white' stroke='{}'", kInk)) +
                svg::path(fmt::format("M{} {}v4h3", x, y - 4), stroke(kInk));
    } else {
      front_ += circle(x, y, is_failure ? 6 : 4, fill(is_failure ? kRed : kInk));
    }
  }

  /// From the step that sent the message to where its label begins.
  std::string slant(const Row& row, int knee, int y) const {
    const int x = x_[row.sender];
    if (!row.sent_in) return fmt::format("M{} {}", row.sender == row.lifeline ? knee : x, y);
    const int from = row_y_[*row.sent_in];
    if (row.sender == row.lifeline)
      return fmt::format("M{0} {1}C{2} {1} {2} {3} {4} {3}", x, from, knee + 40, y, knee);
    return fmt::format("M{} {}Q{} {} {} {}", x, from, x + (knee - x) * 2 / 3, y, knee, y);
  }

  /// A bar on the lifeline shows how long the call was open.
  void draw_reply(const Labels::Reply& reply, int x, int y) {
    const int line = y_ + reply.label.height() + 2;
    const int from = reply.call ? row_y_[*reply.call] : y;
    const int end = x - reply.label.width - 30;
    const std::string_view colour = reply.is_error ? kRed : kGreen;
    back_ += svg::rect(x - 4, from, 8, line - from,
                       fmt::format("fill='{}' fill-opacity='.6' stroke='{}' stroke-width='.8'",
                                   reply.is_error ? "#f2a9a9" : "#8fd3a5", colour));
    arrows_ += svg::path(fmt::format("M{} {}H{}", x - 4, line, end + 6), stroke(colour));
    front_ += legible(reply.label, end + 14, y_, "font-weight='bold' " + fill(colour)) +
              arrowhead(end, line, -1, colour);
    y_ = line + 6;
  }

  /// They end short of their receivers. The copies of a broadcast share a line.
  void draw_undelivered(const Row& row, int y) {
    const int x = x_[row.lifeline];
    const Event* previous = nullptr;
    std::array<bool, 2> has_label{};  // on the left and on the right
    for (const Sequence::Undelivered& each : row.undelivered) {
      const Label label(each.send->text, wrap_);
      if (!previous || previous->text != each.send->text) {
        y_ += label.height() + 10;
        has_label = {};
      }
      previous = each.send;
      const int line = y_ - 8;
      const int side = each.to < row.lifeline ? -1 : 1;
      const int end = each.to == row.lifeline ? x + label.width + 50 : x_[each.to] - 30 * side;
      arrows_ += svg::path(
          fmt::format("M{0} {1}Q{2} {3} {4} {3}H{5}", x, y, x + 8 * side, line, x + 28 * side, end),
          stroke("#a3abb6", "stroke-dasharray='3 4'"));
      front_ += each.is_lost ? cross(end, line, 8)
                             : circle(end, line, 3, "fill='white' stroke='#8a94a0'");
      if (!std::exchange(has_label[side > 0 ? 1 : 0], true))
        front_ += legible(label, side > 0 ? x + 32 : x - 32 - label.width,
                          line - label.height() - 2, fill("#8a94a0"));
    }
  }

  const Sequence& sequence_;
  const std::size_t wrap_;      // the columns of the labels of steps
  std::vector<Labels> labels_;  // by row
  std::map<std::pair<std::size_t, std::uint64_t>, std::deque<std::size_t>> open_calls_;
  std::map<std::string, std::size_t> colours_;
  std::vector<int> x_;           // by lifeline
  std::vector<int> down_since_;  // by lifeline: the y of its crash, or 0
  std::vector<int> row_y_;
  int width_ = 0;
  int y_ = 0;  // everything so far is above it
  // The layers.
  std::string back_;
  std::string arrows_;
  std::string front_;
};

}  // namespace
}  // namespace sequence_figure

std::string draw_sequence(const Sequence& sequence, int width_max) {
  for (std::size_t wrap = sequence_figure::kWrap;; wrap -= 4) {
    sequence_figure::Drawing drawing(sequence, wrap);
    if (drawing.width() <= width_max || wrap <= sequence_figure::kWrapMin) return drawing.draw();
  }
}

}  // namespace ovid::view
