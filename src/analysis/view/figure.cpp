#include "analysis/view/figure.hpp"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/shown.hpp"
#include "core/base/svg.hpp"
#include "core/base/words.hpp"

namespace ovid::view {
namespace {

namespace svg = base::svg;

constexpr int kColumnWidth = 170;
constexpr int kLeft = 250;  // of the first line: times, and the texts of the first node
constexpr int kTop = 40;    // of the first event
constexpr int kStep = 17;   // from one event to the next

/// Of the first line.
std::string beginning(std::string_view text) {
  constexpr std::size_t kBytesMax = 40;
  return base::truncated(text.substr(0, text.find('\n')), kBytesMax);
}

/// What stands beside an event; empty for messages, whose arrows say enough. Nothing for events
/// that the figure leaves out.
std::optional<std::string> label_of(const Told& told, const observe::Names& names) {
  const auto of_event = base::Match{
      [](const observe::RecordsSent&) -> std::optional<std::string> { return ""; },
      [](const observe::RecordsDelivered&) -> std::optional<std::string> { return ""; },
      [](const observe::LineRead& e) -> std::optional<std::string> { return e.text; },
      [](const observe::Replied& e) -> std::optional<std::string> { return beginning(e.text); },
      [](const observe::AgentNote& e) -> std::optional<std::string> { return e.text; },
      [&](const observe::SessionBegan& e) -> std::optional<std::string> {
        return fmt::format("peer {} up", names.of(e.peer));
      },
      [&](const observe::SessionEnded& e) -> std::optional<std::string> {
        return fmt::format("peer {} down", names.of(e.peer));
      },
      [](const observe::IncarnationDrawn&) -> std::optional<std::string> { return "starts"; },
      [](const observe::SignalEndsNode&) -> std::optional<std::string> { return "stops"; },
      [](const observe::NodeFailed&) -> std::optional<std::string> { return "fails"; },
      [](const auto&) -> std::optional<std::string> { return std::nullopt; },
  };
  if (std::holds_alternative<Crashed>(told.what)) return "crashes";
  const auto* event = std::get_if<observe::Event>(&told.what);
  return event ? std::visit(of_event, *event) : std::nullopt;
}

/// What a message is, or how its text begins: its first word that is no number. Words alone are
/// shown whole if they are short.
std::string word_of(std::string_view message) {
  constexpr std::size_t kShort = 12;
  const auto is_letter = [](char each) { return std::isalpha(static_cast<unsigned char>(each)); };
  const auto is_word = [&](char each) { return is_letter(each) || each == ' '; };
  if (message.size() <= kShort && std::all_of(message.begin(), message.end(), is_word))
    return std::string(message);
  while (!message.empty()) {
    const auto [word, rest] = base::first_word(message);
    if (std::any_of(word.begin(), word.end(), is_letter)) return std::string(word);
    message = rest;
  }
  return {};
}

class Figure {
 public:
  explicit Figure(const Diagram& diagram) : diagram_(diagram), y_(diagram.rows().size()) {}

  std::optional<std::string> draw() {
    for (std::uint32_t row = 0; row < diagram_.rows().size(); ++row) {
      const auto label = label_of(*diagram_.rows()[row].told, diagram_.names());
      if (!label || is_answered(row) || is_old_news(row)) continue;
      if (++shown_ > kFigureEventsMax) return std::nullopt;
      place(row, !label->empty());
      draw_arrows(row);
      draw_event(row, *label);
    }
    const int height = bottom_ + 2 * kStep;
    const int width = kLeft + kColumnWidth * static_cast<int>(diagram_.nodes().size());
    return svg::document(width, height, "font-size='11' stroke-width='1.2'",
                         lines(height - kStep) + body_ + front_);
  }

 private:
  template <typename E>
  const E* event(std::uint32_t row) const {
    const auto* event = std::get_if<observe::Event>(&diagram_.rows()[row].told->what);
    return event ? std::get_if<E>(event) : nullptr;
  }
  /// A client's line whose answer comes next says less than the answer.
  bool is_answered(std::uint32_t row) const {
    return event<observe::LineRead>(row) && row + 1 < diagram_.rows().size() &&
           event<observe::Replied>(row + 1) &&
           diagram_.rows()[row].column == diagram_.rows()[row + 1].column;
  }
  /// An answer like the one before, to a client that waits for another one.
  bool is_old_news(std::uint32_t row) {
    const auto* reply = event<observe::Replied>(row);
    return reply &&
           std::exchange(answers_[diagram_.rows()[row].column], reply->text) == reply->text;
  }

  int x(std::uint32_t row) const { return kLeft + kColumnWidth * diagram_.rows()[row].column; }

  /// Events of a node at the same time stand at the same place, if only one of them has a text.
  void place(std::uint32_t row, bool has_text) {
    const Diagram::Row& now = diagram_.rows()[row];
    const bool joins = last_ && last_->at == now.at && last_->column == now.column;
    if (!joins || (has_text && last_has_text_)) {
      last_has_text_ = false;
      bottom_ += last_ ? kStep : 0;
      const std::string time = fmt::format("{:.2f} ms", base::in_ms(now.at));
      body_ += svg::text(4, bottom_ + 4, time, "fill='#777'");
    }
    last_ = &now;
    last_has_text_ |= has_text;
    y_[row] = bottom_;
  }

  void draw_arrows(std::uint32_t row) {
    for (const std::uint32_t cause : diagram_.causes(row)) {
      if (y_[cause] == 0 || x(cause) == x(row)) continue;
      body_ += svg::arrow(fmt::format("M{} {}L{} {}", x(cause), y_[cause], x(row), y_[row]));
      const std::string word = word_of(message_at(row));
      // Nearer to the end, because several arrows may begin at one place.
      if (!word.empty())
        front_ += svg::label((x(cause) + 2 * x(row)) / 3, (y_[cause] + 2 * y_[row]) / 3 - 2,
                             base::shown(word), "text-anchor='middle' font-size='9' fill='#555'");
    }
  }
  /// The text of the first record that has arrived with this event, if it was recorded: it is told
  /// right after that.
  std::string_view message_at(std::uint32_t row) const {
    const auto* arrived = event<observe::RecordsDelivered>(row);
    const auto& rows = diagram_.rows();
    for (std::uint32_t i = row + 1; arrived && i < rows.size() && rows[i].at == rows[row].at; ++i)
      if (const auto* text = event<observe::RecordText>(i);
          text && rows[i].column == rows[row].column && text->arrived &&
          text->peer == arrived->peer && text->number >= arrived->first)
        return text->text;
    return {};
  }

  /// Texts of the first node stand to the left, where there are no arrows.
  void draw_event(std::uint32_t row, const std::string& label) {
    const bool is_first = diagram_.rows()[row].column == 0;
    if (std::holds_alternative<Crashed>(diagram_.rows()[row].told->what))
      front_ += svg::path(fmt::format("M{} {}l10 10m0 -10l-10 10", x(row) - 5, y_[row] - 5),
                          "stroke='black' stroke-width='3'");
    else
      front_ += svg::rect(x(row) - 3, y_[row] - 3, 6, 6, "rx='3'");  // a dot
    if (!label.empty())
      front_ += svg::label(x(row) + (is_first ? -8 : 8), y_[row] + 4, base::shown(label),
                           is_first ? "text-anchor='end'" : "");
  }

  std::string lines(int bottom) const {
    std::string lines;
    for (std::size_t column = 0; column < diagram_.nodes().size(); ++column) {
      const int x = kLeft + kColumnWidth * static_cast<int>(column);
      lines += svg::text(x, 16, diagram_.names().title(diagram_.nodes()[column]),
                         "text-anchor='middle' font-weight='bold'");
      lines += svg::path(fmt::format("M{} 24V{}", x, bottom), "stroke='#999'");
    }
    return lines;
  }

  const Diagram& diagram_;
  std::vector<int> y_;                            // by row; 0: not in the figure
  std::map<std::uint16_t, std::string> answers_;  // the last one of each column
  std::size_t shown_ = 0;
  int bottom_ = kTop;
  const Diagram::Row* last_ = nullptr;
  bool last_has_text_ = false;
  std::string body_;   // times and arrows
  std::string front_;  // events and their texts
};

}  // namespace

std::optional<std::string> figure_of(const Diagram& diagram) {
  return Figure(diagram).draw();
}

}  // namespace ovid::view
