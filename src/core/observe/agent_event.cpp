#include "core/observe/agent_event.hpp"

#include <array>
#include <chrono>
#include <cstddef>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::observe {

std::string_view text_of(AgentEvent::Kind kind) {
  constexpr std::array<std::string_view, 17> kNames{
      "start", "deliver", "call",  "timer",     "input",  "send",   "reply",  "change", "note",
      "crash", "lose",    "fault", "violation", "invoke", "return", "refuse", "abandon"};
  static_assert(kNames.size() == static_cast<std::size_t>(AgentEvent::Kind::Abandon) + 1);
  const auto index = static_cast<std::size_t>(kind);
  return index < kNames.size() ? kNames[index] : "?";
}

/// Empty for an event that adds nothing to the steps.
std::string AgentTrace::describe(const AgentEvent& event) {
  using Kind = AgentEvent::Kind;
  const auto& [kind, agent, peer, text, id, at, step] = event;
  const auto take_send = [&] {
    const auto sent = undelivered_.find(event.id);
    if (sent == undelivered_.end()) return false;
    if (--sent->second == 0) undelivered_.erase(sent);
    return true;
  };
  switch (kind) {
    case Kind::Start:
      return agent + (started_.insert(agent).second ? " starts" : " restarts");
    case Kind::Deliver:
      return fmt::format("{} -> {} {}{}", peer, agent, text,
                         take_send() || !started_.contains(peer) ? "" : " (repeated)");
    case Kind::Call:
      return fmt::format("{} -> {} {}", peer, agent, text);
    case Kind::Timer:
      return fmt::format("{} timer {}", agent, text);
    case Kind::Input:
      return fmt::format("{} {}", agent, text);
    case Kind::Send:
      ++undelivered_[id];
      return fmt::format("  sends {} to {}", text, peer);
    case Kind::Reply:
      return fmt::format("  replies {} to {}", text, peer);
    case Kind::Change:
      return fmt::format("  {} = {}", peer, text);
    case Kind::Note:
      return fmt::format("  {} {}", peer.empty() ? "logs" : peer, text);
    case Kind::Crash:
      return fmt::format("{} crashes{}{}", agent, text.empty() ? "" : ": ", text);
    case Kind::Lose:
      take_send();
      return fmt::format("{} -x {} {} (lost)", peer, agent, text);
    case Kind::Fault:
      return fmt::format("{}: {}", peer.empty() ? "fault" : peer, text);
    case Kind::Violation:
      return "violated: " + text;
    case Kind::Refuse:
    case Kind::Abandon:
      return fmt::format("{}: a call of {} {}: {}", peer, agent,
                         kind == Kind::Refuse ? "was not executed" : "has an unknown outcome",
                         text);
    case Kind::Invoke:
    case Kind::Return:
      break;
  }
  return {};
}

std::vector<std::string> AgentTrace::lines_of(std::span<const AgentEvent> events) {
  std::vector<std::string> lines;
  const AgentEvent* previous = nullptr;
  for (const AgentEvent& event : events) {
    const std::string what = describe(event);
    if (what.empty()) continue;
    const bool continues = previous && event.kind == AgentEvent::Kind::Send &&
                           previous->kind == event.kind && previous->text == event.text;
    previous = &event;
    if (continues) {
      lines.back() += ", " + base::on_one_line(event.peer);
      continue;
    }
    std::string when = event.at
                           ? fmt::format("{:.6f}", std::chrono::duration<double>(*event.at).count())
                           : fmt::format("{:>3}.", event.step);
    if (event.is_consequence() || (!event.at && event.step == 0)) when.assign(when.size(), ' ');
    lines.push_back(when + " " + base::on_one_line(what));
  }
  return lines;
}

std::vector<std::string> trace_of(std::span<const AgentEvent> events) {
  return AgentTrace().lines_of(events);
}

}  // namespace ovid::observe
