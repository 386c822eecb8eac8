#include "agents/legacy_json/replication/replica_promises.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"

namespace ovid::paxos {
namespace {

constexpr agent::Port kFromMember{1};
constexpr agent::Port kFromClient{2};
constexpr std::size_t kPrefixBytes = 64;

/// The number at the beginning, which is removed with the blank behind it.
std::optional<std::uint64_t> take_number(std::string_view& text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (text.starts_with(' ')) text.remove_prefix(1);
  return number;
}

}  // namespace

void ReplicaPromises::event(const agent::Event& event) {
  State& state = states_[turn_];
  std::visit(base::Match{
                 [&](const agent::Start& e) {
                   state = {};
                   Meeting& meeting = meetings_[turn_];
                   meeting.wiped |= meeting.complete && !e.recovered->checkpoint &&
                                    e.recovered->appended.empty();
                 },
                 [&](const agent::Reach& e) {
                   if (e.agents > 0)
                     state.reaches.insert(e.to.value);
                   else
                     state.reaches.erase(e.to.value);
                 },
                 [&](const agent::Delivery& e) {
                   if (e.port == kFromClient) ask(e.contents);
                   if (e.port == kFromMember) check_decision(e.contents);
                   if (e.port == kFromMember) hear(e.contents);
                 },
                 [](const auto&) {},
             },
             event);
}

void ReplicaPromises::hear(std::string_view message) {
  const std::string prefix(message.substr(0, kPrefixBytes));
  const Member& own = members_.at(turn_);
  if (const auto sender = take_number(message); sender && *sender != own.group.self.value)
    states_[turn_].heard.insert(*sender);
  for (const std::uint16_t each : own.group_agents) {
    Meeting& meeting = meetings_[each];
    if (const auto sent = meeting.sent.find(prefix); sent != meeting.sent.end() && sent->second)
      meeting = {.sent = {}, .complete = true};
  }
}

/// "<sender> decision <slot> <command>"
void ReplicaPromises::check_decision(std::string_view message) {
  constexpr std::string_view kDecision = "decision ";
  if (!take_number(message) || !message.starts_with(kDecision)) return;
  message.remove_prefix(kDecision.size());
  const std::pair key(members_.at(turn_).group_agents.front(), take_number(message).value_or(0));
  const std::size_t command = std::hash<std::string_view>()(message);
  if (decided_.emplace(key, command).first->second != command)
    broken(fmt::format("two different commands were decided for slot {}", key.second));
}

bool ReplicaPromises::tolerates_wipe(std::uint16_t agent,
                                     const std::set<std::uint16_t>& wiped) const {
  for (const auto& [id, member] : members_) {
    if (id != agent && member.service_agent != agent) continue;
    std::size_t intact = 0;
    for (const std::uint16_t each : member.group_agents) {
      if (!meetings_.contains(each) || !meetings_.at(each).complete) return false;
      if (!wiped.contains(each)) ++intact;
    }
    return wiped.contains(id) && member.clients_can_fail_over && intact >= member.group.majority();
  }
  return false;
}

std::string ReplicaPromises::invariant_names() const {
  return "agreement, progress with a majority";
}

/// "<client> <number> <text>"; number 0 asks for the last one, after a start of the client.
void ReplicaPromises::ask(std::string_view message) {
  const auto client = take_number(message);
  const auto number = take_number(message);
  if (!client || !number) return;
  const auto id = static_cast<Client>(*client);
  states_[turn_].asked[id] = *number;
  if (*number > 0) {
    std::string line = fmt::format("{}, {} : '{}'\n", id, *number, message);
    asked_lines_.insert(line);
    lines_[{id, *number}].insert(std::move(line));
  }
  Asked& last = clients_[id];
  if (*number > 0 && *number < last.number) return;  // it comes late
  if (last.number != *number) last = {*number};
  if (calm_) last.since.insert(turn_);
}

void ReplicaPromises::effect(const agent::Effect& effect) {
  const auto* shown = std::get_if<agent::Reply>(&effect);
  if (shown && !has_service()) show(shown->text);
  const auto* send = std::get_if<agent::Send>(&effect);
  const auto* route = send ? std::get_if<agent::Route>(&send->to) : nullptr;
  if (Meeting& meeting = meetings_[turn_]; send && !meeting.complete)
    meeting.sent.emplace(
        send->contents.substr(0, kPrefixBytes),
        states_[turn_].heard.size() + 1 >= members_.at(turn_).group.members.size());
  if (route && states_[turn_].asked.contains(route->to.value)) answer(route->to.value);
}

void ReplicaPromises::answer(Client client) {
  State& state = states_[turn_];
  const std::uint64_t number = state.asked.at(client);
  if (clients_[client].number == number) clients_[client].open = false;
  // A client that was started again may have asked for two texts by one number.
  const auto lines = lines_.find({client, number});
  if (lines != lines_.end() && lines->second.size() == 1)
    state.committed.insert(*lines->second.begin());
}

void ReplicaPromises::show(const std::string& log) {
  if (!longest_.starts_with(log)) {
    if (!log.starts_with(longest_)) return broken("two replicas show different logs");
    for (std::size_t at = longest_.size(); at < log.size();) {
      const std::string line = log.substr(at, log.find('\n', at) + 1 - at);
      at += line.size();
      if (line == "hole\n") continue;
      if (!shown_lines_.insert(line).second) return broken("committed twice: " + line);
      if (!asked_lines_.contains(line)) return broken("committed but never requested: " + line);
    }
    longest_ = log;
  }
  const std::string lines = '\n' + log;
  for (const std::string& line : states_[turn_].committed)
    if (lines.find('\n' + line) == std::string::npos)
      return broken(
          fmt::format("replica {} has committed this and does not show it: {}", turn_, line));
}

void ReplicaPromises::calm() {
  calm_ = true;
  for (auto& [client, asked] : clients_) asked.overdue = asked.open;
}

/// Whether it reaches its service, and a majority of replicas that reach it.
bool ReplicaPromises::can_answer(std::uint16_t member) const {
  const auto reaches = [&](std::uint16_t from, std::uint16_t to) {
    const auto state = states_.find(from);
    return state != states_.end() && !meetings_.at(from).wiped &&
           state->second.reaches.contains(to);
  };
  const Member& own = members_.at(member);
  const auto mutual = std::count_if(members_.begin(), members_.end(), [&](const auto& each) {
    const auto& [other, its] = each;
    return other == member ||
           (reaches(member, its.group.self.value) && reaches(other, own.group.self.value));
  });
  return static_cast<std::size_t>(mutual) >= own.group.majority() &&
         (!own.service || reaches(member, *own.service));
}

void ReplicaPromises::finish() {
  for (const auto& [client, asked] : clients_)
    if (asked.open && asked.overdue &&
        std::any_of(asked.since.begin(), asked.since.end(),
                    [this](std::uint16_t each) { return can_answer(each); }))
      return broken(
          fmt::format("request {} of client {} was never answered", asked.number, client));
}

}  // namespace ovid::paxos
