#include "app/commands/chat/person.hpp"

#include <algorithm>
#include <chrono>
#include <variant>

#include <fmt/format.h>
#include <unistd.h>

#include "platform/cli/editing_console.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;

/// Input that is there at once, as from a pipe, waits so long for the other nodes.
constexpr std::chrono::seconds kGatheringMax{3};
/// So long a text may take to its own chatroom.
constexpr std::chrono::seconds kHeardMax{1};

}  // namespace

Person::Person(base::NodeId self, int nodes, const net::Address& door, NewsQueue& news)
    : self_(self), news_(news), view_(self, nodes), door_(net::begin_connection(door)) {
  const auto on_news = [this] { return show_news(); };
  console_ = make_editing_console(news.descriptor(), on_news);
  is_terminal_ = console_ || isatty(STDIN_FILENO) != 0;
  if (!console_) console_ = std::make_unique<PlainConsole>(news.descriptor(), on_news);
}

void Person::talk() {
  if (is_terminal_) console_->print(view_.welcome());
  const Clock::time_point gathered = Clock::now() + kGatheringMax;
  while (!is_terminal_ && !view_.everybody_is_here() && console_->wait_for_news(gathered)) {
  }
  for (auto line = console_->read_line(); line && obey(*line);) line = console_->read_line();
  while (!unsettled_.empty() && console_->wait_for_news(Clock::time_point::max())) {
  }
}

/// False if the node ends.
bool Person::show_news() {
  const NewsQueue::Taken taken = news_.take();
  std::string text;
  for (const TimedNews& each : taken.letters) {
    text += view_.show(each);
    if (const auto* said = std::get_if<Said>(&each.news); said && said->who == self_) --unheard_;
    if (const auto* settled = std::get_if<Settled>(&each.news)) {
      const auto mine = std::find(unsettled_.begin(), unsettled_.end(), settled->text);
      if (mine != unsettled_.end()) unsettled_.erase(mine);
    }
  }
  if (taken.lost > 0) {
    text += fmt::format("{} notifications dropped: the output was not read in time\n", taken.lost);
    unsettled_.clear();  // it may have been about them
    unheard_ = 0;
  }
  if (!text.empty()) console_->print(text);
  return !taken.closed;
}

/// False if the person leaves.
bool Person::obey(const std::string& line) {
  if (line.empty()) return true;
  if (line == "/quit") return false;
  if (line.starts_with('/') && !line.starts_with("//")) {
    // Commands that come at once, as from a pipe, are answered in their order.
    const Clock::time_point heard = Clock::now() + kHeardMax;
    while (unheard_ > 0 && console_->wait_for_news(heard)) {
    }
    console_->print(view_.answer(line));
    return true;
  }
  console_->take_back_line();  // it comes back as news
  return say(std::string_view(line).substr(line.starts_with('/') ? 1 : 0));
}

bool Person::say(std::string_view text) {
  unsettled_.emplace_back(text);
  ++unheard_;
  return net::send_all(door_.number(), fmt::format("broadcast {}\n", text));
}

}  // namespace ovid::app
