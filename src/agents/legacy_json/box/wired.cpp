#include "agents/legacy_json/box/wired.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "agents/legacy_json/box/own_sending.hpp"
#include "core/base/match.hpp"
#include "core/base/numbers.hpp"

namespace ovid::box {

/// Steps the agent with its own names for others.
void Wired::give(const agent::Event& event, agent::Effects& effects) {
  OwnSending sending(effects, [&](const agent::Destination& to, std::string_view contents) {
    send(to, contents, effects);
  });
  agent_->step(event, sending);
}

void Wired::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(base::Match{
                 [&](const agent::Start& e) { start(e, effects); },
                 [&](const agent::Message& e) { deliver(e, effects); },
                 [&](const agent::PeerUp& e) {
                   up_.insert(e.peer);
                   reach(effects);
                 },
                 [&](const agent::PeerDown& e) {
                   up_.erase(e.peer);
                   reach(effects);
                 },
                 [&](const auto& e) { give(e, effects); },
             },
             event);
}

void Wired::start(const agent::Start& start, agent::Effects& effects) {
  give(agent::Start{{}, 1, start.recovered, start.incarnation}, effects);
  up_.insert(start.self.node);
  reach(effects);
}

void Wired::deliver(const agent::Message& message, agent::Effects& effects) {
  const std::size_t blank = message.contents.find(' ');
  const auto port = base::numbers::whole<std::uint16_t>(message.contents.substr(0, blank));
  if (!port || blank == std::string_view::npos)
    return effects.note(base::Severity::Warning, "dropped a message without a port");
  give(agent::Delivery{{*port}, message.contents.substr(blank + 1)}, effects);
}

/// Tells the agent which routes lead to more or fewer agents than before.
void Wired::reach(agent::Effects& effects) {
  for (const auto& [to, targets] : routes_) {
    const auto agents = static_cast<int>(std::count_if(
        targets.begin(), targets.end(), [this](const Target& each) { return is_up(each); }));
    if (std::exchange(reached_[to], agents) == agents) continue;
    give(agent::Reach{to, agents}, effects);
  }
}

const std::vector<Target>* Wired::route(agent::VirtualId to, agent::Effects& effects) {
  const auto found = routes_.find(to);
  if (found != routes_.end()) return &found->second;
  if (missing_.insert(to).second)
    effects.note(base::Severity::Warning,
                 fmt::format("drops what it sends to {}: there is no such route", to.value));
  return nullptr;
}

void Wired::send(const agent::Destination& to, std::string_view contents, agent::Effects& effects) {
  const auto send_to = [&](const Target& target) {
    effects.send(target.to, fmt::format(FMT_COMPILE("{} {}"), target.port.value, contents));
  };
  if (const auto* all = std::get_if<agent::Route>(&to)) {
    if (const auto* targets = route(all->to, effects))
      std::for_each(targets->begin(), targets->end(), send_to);
  } else if (const auto* one = std::get_if<agent::OneOf>(&to)) {
    const auto* targets = route(one->to, effects);
    if (!targets) return;
    std::vector<Target> reached;
    std::copy_if(targets->begin(), targets->end(), std::back_inserter(reached),
                 [this](const Target& each) { return is_up(each); });
    // What is for a box that is not up, the node drops and counts.
    const std::vector<Target>& candidates = reached.empty() ? *targets : reached;
    if (!candidates.empty()) send_to(candidates[one->turn % candidates.size()]);
  } else {
    throw std::logic_error(fmt::format(
        "sends to {}, but agents of a configuration send to their routes only", text_of(to)));
  }
}

}  // namespace ovid::box
