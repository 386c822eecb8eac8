#include "app/commands/chat/chat_view.hpp"

#include <algorithm>
#include <ctime>
#include <map>
#include <utility>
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
    "/who    list the nodes and when they joined, or why they are missing\n"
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

const char* reason_of(Dialed::Outcome outcome) {
  switch (outcome) {
    case Dialed::Outcome::Pending:
      return "still connecting";
    case Dialed::Outcome::Refused:
      return "connection refused, nothing listens there; start the node, or check its id, "
             "--base-port, --host and --peer";
    case Dialed::Outcome::Unreachable:
      return "unreachable; check --peer, the network and firewalls";
    case Dialed::Outcome::Lost:
      return "no handshake; the node is suspended or has other keys, or another program has the "
             "port";
    case Dialed::Outcome::Connected:
      return "connected, but no answer; compare the ids, the number of nodes and --grid, and check "
             "that it can connect to this node";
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

ChatView::ChatView(base::NodeId self, std::vector<std::string> addresses)
    : self_(self), addresses_(std::move(addresses)), nodes_(addresses_.size()) {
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
                        [&](const Missed&) { return missing(at); },
                        [&](const Dialed& dialed) {
                          nodes_[dialed.who.value].outcome = dialed.outcome;
                          return std::string();
                        },
                        [&](const Warned& warned) {
                          return fmt::format("{} warning: {}\n", time_of(at),
                                             base::on_one_line(warned.text));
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

/// Explains why nodes have never joined, in one line for each reason that is new.
std::string ChatView::missing(Time at) {
  std::map<Dialed::Outcome, std::vector<base::NodeId>> groups;
  for (base::NodeId id{0}; id.value < nodes_.size(); ++id.value) {
    Presence& node = nodes_[id.value];
    if (!node.here && !node.since && std::exchange(node.explained, node.outcome) != node.outcome)
      groups[node.outcome].push_back(id);
  }
  std::string text;
  for (const auto& [outcome, ids] : groups)
    text += fmt::format("{} not here yet: {} ({}{}): {}\n", time_of(at), list_of(ids),
                        addresses_[ids.front().value], ids.size() > 1 ? ", ..." : "",
                        reason_of(outcome));
  return text;
}

std::string ChatView::who() const {
  std::string text;
  for (std::size_t id = 0; id < nodes_.size(); ++id) {
    const Presence& node = nodes_[id];
    const base::NodeId who{static_cast<std::uint16_t>(id)};
    if (who == self_)
      text += fmt::format("{}\n", name_of(who));
    else if (!node.since)
      text += fmt::format("{} has not joined yet ({}): {}\n", id, addresses_[id],
                          reason_of(node.outcome));
    else if (node.here)
      text += fmt::format("{} joined at {}\n", id, time_of(*node.since));
    else
      text += fmt::format("{} left at {}: {}\n", id, time_of(*node.since), reason_of(node.cause));
  }
  return text;
}

}  // namespace ovid::app
