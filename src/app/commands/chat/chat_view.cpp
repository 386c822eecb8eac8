#include "app/commands/chat/chat_view.hpp"

#include <algorithm>
#include <ctime>
#include <variant>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/shown.hpp"
#include "labs/chatroom/chat_command.hpp"

namespace ovid::app {
namespace {

constexpr const char* kCommands =
    "What you type is sent to all nodes, except:\n"
    "/who    list the nodes and when they joined\n"
    "/alive  list the ids of connected nodes\n"
    "/log    show the messages since you joined\n"
    "/quit   leave (also Ctrl-D or Ctrl-C)\n"
    "A line that begins with // is sent with one slash.\n";

std::string time_of(std::chrono::system_clock::time_point at) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(at);
  std::tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{:%H:%M:%S}", local);
}

const char* reason_of(base::EndCause cause) {
  switch (cause) {
    case base::EndCause::Refused:
      return "process exited";
    case base::EndCause::Silent:
      return "not responding";
    case base::EndCause::NewIncarnation:
      return "restarted";
    case base::EndCause::PeerLeft:
      return "it closed the session";
    case base::EndCause::Gap:
    case base::EndCause::QueueFull:
      return "it is too slow";
    case base::EndCause::Unheard:
      return "it receives nothing from this node";
  }
  return "?";
}

/// "0, 2, 5..9"
std::string list_of(const std::vector<base::NodeId>& ascending) {
  std::string text;
  for (std::size_t first = 0, end = 0; first < ascending.size(); first = end) {
    const int id = ascending[first].value;
    for (end = first + 1; end < ascending.size(); ++end)
      if (ascending[end].value != id + static_cast<int>(end - first)) break;
    if (end - first == 2) --end;  // two are no range
    text += fmt::format("{}{}", text.empty() ? "" : ", ", id);
    if (end - first > 1) text += fmt::format("..{}", ascending[end - 1].value);
  }
  return text;
}

std::string complaint(const Settled& text) {
  std::string line;
  if (!text.absent.empty()) line = "not delivered to " + list_of(text.absent);
  if (!text.unsure.empty())
    line += (line.empty() ? "" : ", ") + ("possibly not delivered to " + list_of(text.unsure));
  return line.empty() ? line : fmt::format("{}: {}", line, base::shown(text.text));
}

}  // namespace

ChatView::ChatView(base::NodeId self, int nodes)
    : self_(self), nodes_(static_cast<std::size_t>(nodes)) {
  nodes_[self.value].here = true;
}

std::string ChatView::welcome() const {
  return fmt::format(
      "You are node {} of {}. Type a message and press Enter to send it to everyone, or /help.\n",
      self_.value, nodes_.size());
}

std::string ChatView::name_of(base::NodeId who) const {
  return who == self_ ? fmt::format("{} (you)", who.value) : fmt::format("{}", who.value);
}

std::string ChatView::line_of(Time at, const Said& said) const {
  return fmt::format("{} {}: {}\n", time_of(at), name_of(said.who), base::on_one_line(said.text));
}

std::string ChatView::show(const TimedNews& timed) {
  const Time at = timed.at;
  return std::visit(base::Match{
                        [&](const Came& came) {
                          nodes_[came.who.value] = {true, at};
                          return fmt::format("{} node {} joined\n", time_of(at), came.who.value);
                        },
                        [&](const Left& left) {
                          nodes_[left.who.value] = {false, at, left.cause};
                          return fmt::format("{} node {} left: {}\n", time_of(at), left.who.value,
                                             reason_of(left.cause));
                        },
                        [&](const Said& said) {
                          log_.push_back(line_of(at, said));
                          if (log_.size() > kLogMax) log_.pop_front();
                          return log_.back();
                        },
                        [&](const Settled& text) {
                          const std::string what = complaint(text);
                          return what.empty() ? what : fmt::format("{} {}\n", time_of(at), what);
                        },
                        [&](const Missed&) {
                          const std::string what = missing();
                          return what.empty() ? what : fmt::format("{} {}\n", time_of(at), what);
                        },
                    },
                    timed.news);
}

std::string ChatView::answer(std::string_view command) const {
  if (command == "/who") return who();
  if (command == "/alive") {
    std::vector<base::NodeId> here;
    for (std::size_t id = 0; id < nodes_.size(); ++id)
      if (nodes_[id].here) here.push_back(base::NodeId{static_cast<std::uint16_t>(id)});
    return agents::alive_line(here);
  }
  if (command == "/log") {
    std::string all;
    for (const std::string& line : log_) all += line;
    return all.empty() ? "no messages yet\n" : all;
  }
  if (command == "/help") return kCommands;
  return fmt::format("unknown command: {}\n{}", base::shown(command), kCommands);
}

bool ChatView::everybody_is_here() const {
  return std::all_of(nodes_.begin(), nodes_.end(), [](const Presence& each) { return each.here; });
}

/// About those who have never been here.
std::string ChatView::missing() const {
  std::vector<base::NodeId> ids;
  for (std::size_t id = 0; id < nodes_.size(); ++id)
    if (!nodes_[id].here && !nodes_[id].since)
      ids.push_back(base::NodeId{static_cast<std::uint16_t>(id)});
  if (ids.empty()) return "";
  return fmt::format("not here yet: {}. If {}, \"ovid doctor\" explains why you cannot see {}",
                     list_of(ids), ids.size() == 1 ? "it is running" : "they are running",
                     ids.size() == 1 ? "it" : "them");
}

std::string ChatView::who() const {
  std::string text;
  for (std::size_t id = 0; id < nodes_.size(); ++id) {
    const Presence& node = nodes_[id];
    const base::NodeId who{static_cast<std::uint16_t>(id)};
    if (who == self_)
      text += fmt::format("{}\n", name_of(who));
    else if (!node.since)
      text += fmt::format("{} has not joined yet\n", id);
    else if (node.here)
      text += fmt::format("{} joined at {}\n", id, time_of(*node.since));
    else
      text += fmt::format("{} left at {}: {}\n", id, time_of(*node.since), reason_of(node.cause));
  }
  return text;
}

}  // namespace ovid::app
