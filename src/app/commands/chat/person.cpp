#include "app/commands/chat/person.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <unistd.h>

#include "platform/cli/editing_console.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;

/// Input that is there at once, as from a pipe, waits so long for the other nodes.
constexpr std::chrono::seconds kGatheringMax{3};
/// So long a text may take to its own chatroom.
constexpr std::chrono::seconds kHeardMax{1};
/// Input pauses while more than this is unsettled, which bounds the reserved news in the queue.
constexpr std::size_t kUnsettledBytesMax = std::size_t{32} << 20;
/// A text takes about this much memory besides its characters.
constexpr std::size_t kTextOverheadBytes = 512;

}  // namespace

Person::Person(ChatView view, int node, NewsQueue& news)
    : news_(news), view_(std::move(view)), node_(node) {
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
  if (!is_terminal_) console_->print(view_.show({std::chrono::system_clock::now(), Missed{}}));
  for (auto line = console_->read_line(); line && obey(*line);) line = console_->read_line();
  wait_until_unsettled(0);
}

/// Returns false if the node ends first.
bool Person::wait_until_unsettled(std::size_t bytes_max) {
  while (unsettled_bytes_ > bytes_max)
    if (!console_->wait_for_news(Clock::time_point::max())) return false;
  return true;
}

/// False if the node ends.
bool Person::show_news() {
  const NewsQueue::Taken taken = news_.take();
  std::string text;
  for (const TimedNews& each : taken.letters) {
    text += view_.show(each);
    if (const auto* said = std::get_if<Said>(&each.news); said && said->typed) --unheard_;
    if (const auto* settled = std::get_if<Settled>(&each.news); settled && settled->typed)
      unsettled_bytes_ -= settled->text.size() + kTextOverheadBytes;
  }
  if (taken.lost > 0)
    text += fmt::format("{} notifications dropped: the output was not read in time\n", taken.lost);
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
  return say(line.substr(line.starts_with('/') ? 1 : 0));
}

/// The node must read each text as one broadcast of the same length, or it would never be settled.
/// The command therefore ends in CRLF, which preserves a CR at the end of the text.
bool Person::say(std::string text) {
  if (text.size() > kTypedBytesMax) {
    console_->discard("skipped a line longer than 1 MiB\n");
    return true;
  }
  std::ranges::replace(text, '\n', ' ');  // Ctrl-V can insert a line feed.
  unsettled_bytes_ += text.size() + kTextOverheadBytes;
  ++unheard_;
  return net::send_all(node_, fmt::format("broadcast {}\r\n", text)) &&
         wait_until_unsettled(kUnsettledBytesMax);
}

}  // namespace ovid::app
