#include "app/commands/monitor/top_screen.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "core/base/cannot_start.hpp"

#ifdef OVID_HAS_NCURSES
#define NCURSES_NOMACROS  // one of them is called move
#include <curses.h>
#include <unistd.h>
#endif

namespace ovid::app {

#ifdef OVID_HAS_NCURSES
namespace {

using Row = feed::Overview::Row;

constexpr int kEscape = 27;
constexpr int kDelete = 127;
/// Lines below the table: the links of a node and the line about keys.
constexpr int kLinesBelow = 10;

const std::vector<std::string> kHelp{
    "up, down, k, j   select a node; its links are shown below",
    "s, S             sort by the next or previous column",
    "/                filter rows by a string; Enter confirms",
    "q                quit",
    "?                close this help",
    "",
    "links            to each node: + in a session, ~ connecting, - down, . itself",
    "out/s, in/s      agent messages per second, to and from all peers",
    "Bout, Bin        bytes per second",
    "rtt              longest round trip to a peer in ms",
    "queue            messages queued for sending",
    "unack            unacknowledged messages, including queued ones",
    "lost             messages in doubt: unacknowledged when their session ended",
    "drop             invalid messages, and messages to nodes that were down",
};

void print(int line, const std::string& text, attr_t how = A_NORMAL) {
  if (line < 0 || line >= LINES) return;
  attr_set(how, 0, nullptr);
  mvaddnstr(line, 0, text.c_str(), COLS);
  attr_set(A_NORMAL, 0, nullptr);
}

}  // namespace

TopScreen::TopScreen() {
  if (isatty(STDIN_FILENO) == 0 || isatty(STDOUT_FILENO) == 0 ||
      newterm(nullptr, stdout, stdin) == nullptr)
    throw base::CannotStart("top needs a terminal; --once does not");
  cbreak();
  noecho();
  keypad(stdscr, TRUE);
  nodelay(stdscr, TRUE);
  set_escdelay(25);
  curs_set(0);
}

TopScreen::~TopScreen() {
  endwin();
}

void TopScreen::type(int key) {
  if (edits_filter_) return edit_filter(key);
  const std::size_t columns = feed::Overview::columns();
  switch (key) {
    case 'q':
      goes_on_ = false;
      return;
    case '?':
      helps_ = !helps_;
      return;
    case '/':
      edits_filter_ = true;
      return;
    case 's':
      view_.sort = (view_.sort + 1) % columns;
      return;
    case 'S':
      view_.sort = (view_.sort + columns - 1) % columns;
      return;
    case 'j':
    case KEY_DOWN:
      ++moves_;
      return;
    case 'k':
    case KEY_UP:
      --moves_;
      return;
    default:
      return;
  }
}

void TopScreen::edit_filter(int key) {
  if (key == '\n' || key == KEY_ENTER || key == kEscape) {
    edits_filter_ = false;
    if (key == kEscape) view_.filter.clear();
  } else if (key == KEY_BACKSPACE || key == kDelete || key == '\b') {
    if (!view_.filter.empty()) view_.filter.pop_back();
  } else if (key >= ' ' && key < kDelete) {
    view_.filter += static_cast<char>(key);
  }
}

void TopScreen::move(int by, const std::vector<Row>& rows) {
  if (rows.empty()) return selected_.reset();
  const auto at = std::find_if(rows.begin(), rows.end(),
                               [this](const Row& row) { return row.node == selected_; });
  const auto now = at == rows.end() ? 0 : std::distance(rows.begin(), at);
  const auto last = std::ssize(rows) - 1;
  selected_ = rows[static_cast<std::size_t>(std::clamp<std::ptrdiff_t>(now + by, 0, last))].node;
}

/// The selected row is always in sight. Returns the line below the table.
int TopScreen::draw_table(const feed::Overview& overview, const std::vector<Row>& rows) const {
  const int room = std::max(LINES - 2 - kLinesBelow, 1);
  const auto selected = std::find_if(rows.begin(), rows.end(),
                                     [this](const Row& row) { return row.node == selected_; });
  const auto at = static_cast<int>(std::distance(rows.begin(), selected));
  const int first = std::max(at - room + 1, 0);
  const int last = std::min(first + room, static_cast<int>(rows.size()));
  print(0, overview.head(view_), A_BOLD);
  for (int i = first; i < last; ++i)
    print(1 + i - first, rows[static_cast<std::size_t>(i)].text, i == at ? A_REVERSE : A_NORMAL);
  return 1 + last - first;
}

void TopScreen::show(const feed::Overview& overview, const Outages& outages) {
  for (int key = getch(); key != ERR; key = getch()) type(key);
  erase();
  view_.width = COLS;
  int line = 0;
  if (helps_) {
    for (const std::string& each : kHelp) print(line++, each);
  } else {
    const std::vector<Row> rows = overview.rows(view_);
    move(std::exchange(moves_, 0), rows);
    line = draw_table(overview, rows) + 1;
    if (overview.nodes() == 0) print(1, "no node found yet; see ovid top --help for other ports");
    for (const auto& [box, why] : outages)
      if (line < LINES - 1) print(line++, why);
    if (selected_)
      for (const auto& table : {overview.links_of(*selected_), overview.replicas(selected_)})
        for (const std::string& each : table)
          if (line < LINES - 1) print(line++, each);
  }
  const std::string filter = edits_filter_ || !view_.filter.empty() ? "  /" + view_.filter : "";
  print(LINES - 1, "q quit  ? help  s sort  / filter" + filter, A_DIM);
  refresh();
}

#else

TopScreen::TopScreen() {
  throw base::CannotStart("top was built without ncurses (libncurses-dev): only --once works");
}
TopScreen::~TopScreen() = default;
void TopScreen::show(const feed::Overview&, const Outages&) {}

#endif

}  // namespace ovid::app
