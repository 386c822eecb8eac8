#include "labs/paxos/chat_history.hpp"

#include <algorithm>
#include <charconv>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"

namespace ovid::paxos {
namespace {

std::string_view take(std::string_view& text, char end) {
  const std::size_t length = std::min(text.find(end), text.size());
  const std::string_view taken = text.substr(0, length);
  text.remove_prefix(std::min(length + 1, text.size()));
  return taken;
}

std::int64_t number(std::string_view text) {
  std::int64_t value = -1;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

/// Whether `log` is `longer` without some of its last texts.
bool begins(std::string_view longer, std::string_view log) {
  return log.empty() || longer == log || (longer.starts_with(log) && longer[log.size()] == ',');
}

}  // namespace

void ChatHistory::begin(int node, int nodes, std::size_t kept) {
  size_ = static_cast<std::size_t>(nodes);
  for (const auto& [needed, bytes] : nodes_[node].shown)
    if (needed <= kept) seen_ = std::max(seen_, bytes);
  nodes_[node] = {};
  nodes_[node].kept = kept;
}

void ChatHistory::meet(int node, int peer, bool up) {
  if (up)
    nodes_[node].up.insert(peer);
  else
    nodes_[node].up.erase(peer);
}

void ChatHistory::ask(int node, std::string_view line) {
  if (take(line, ' ') != "msg") return;
  const std::int64_t mid = number(take(line, ' '));
  texts_.emplace(mid, line);
  nodes_[node].waiting.insert(mid);
}

std::optional<std::string> ChatHistory::answer(int node, std::string_view line) {
  if (line.ends_with('\n')) line.remove_suffix(1);
  const std::string_view verb = take(line, ' ');
  if (verb == "chatLog") return show(nodes_[node], line);
  if (verb != "ack") return std::nullopt;
  const std::int64_t mid = number(take(line, ' '));
  return acknowledge(nodes_[node], mid, static_cast<std::uint64_t>(number(line)));
}

std::optional<std::string> ChatHistory::acknowledge(Node& node, std::int64_t mid,
                                                    std::uint64_t slot) {
  if (!texts_.contains(mid)) return fmt::format("acknowledges {}, which no client sent", mid);
  const std::uint64_t first_slot = slots_.emplace(mid, slot).first->second;
  if (first_slot != slot)
    return fmt::format("message {} has slot {}, and had slot {}", mid, slot, first_slot);
  const std::int64_t first_mid = mids_.emplace(slot, mid).first->second;
  if (first_mid != mid)
    return fmt::format("slot {} has message {}, and had message {}", slot, mid, first_mid);
  node.waiting.erase(mid);
  node.acknowledged.insert(texts_.at(mid));
  return std::nullopt;
}

std::optional<std::string> ChatHistory::show(Node& node, std::string_view log) {
  if (!begins(longest_, log)) {
    if (!begins(log, longest_))
      return fmt::format("shows {}, but an earlier log was {}", log, longest_);
    longest_ = log;
    std::set<std::string_view> said, shown;
    for (const auto& [mid, text] : texts_) said.insert(text);
    for (std::string_view left = log; !left.empty();) {
      const std::string_view text = take(left, ',');
      if (!said.contains(text)) return fmt::format("shows {}, which no client sent", text);
      if (!shown.insert(text).second) return fmt::format("shows {} twice", text);
    }
  }
  node.log = log;
  if (node.shown.empty() || node.shown.back().second < log.size())
    node.shown.emplace_back(node.kept, log.size());
  std::set<std::string_view> shown;
  for (std::string_view left = log; !left.empty();) shown.insert(take(left, ','));
  for (const std::string& text : node.acknowledged)
    if (!shown.contains(text)) return fmt::format("has acknowledged {} and does not show it", text);
  return std::nullopt;
}

/// Of nodes that see each other. A node that has ended is seen by nobody.
bool ChatHistory::has_majority(int id) const {
  const Node& node = nodes_.at(id);
  const auto mutual = std::count_if(node.up.begin(), node.up.end(), [&](int peer) {
    const auto found = nodes_.find(peer);
    return found != nodes_.end() && found->second.up.contains(id);
  });
  return 2 * (static_cast<std::size_t>(mutual) + 1) > size_;
}

std::optional<std::string> ChatHistory::judge() const {
  std::size_t bytes = seen_;
  for (const auto& [id, node] : nodes_)
    if (has_majority(id)) bytes = std::max(bytes, node.log.size());
  const std::string_view longest = std::string_view(longest_).substr(0, bytes);
  for (const auto& [id, node] : nodes_) {
    if (!has_majority(id)) continue;
    if (!node.waiting.empty())
      return fmt::format("node {} sees a majority and never acknowledged {}", id,
                         *node.waiting.begin());
    if (node.log != longest)
      return fmt::format("node {} sees a majority and shows {}, not {}", id, node.log, longest);
  }
  return std::nullopt;
}

void ChatPromises::event(const agent::Event& event) {
  std::visit(base::Match{
                 [&](const agent::Start& e) {
                   self_ = e.self.node.value;
                   all_->begin(self_, e.nodes, e.recovered ? e.recovered->appended.size() : 0);
                 },
                 [&](const agent::PeerUp& e) { all_->meet(self_, e.peer.value, true); },
                 [&](const agent::PeerDown& e) { all_->meet(self_, e.peer.value, false); },
                 [&](const agent::Line& e) {
                   all_->ask(self_, e.text);
                   is_acceptor_armed_ |= e.text.starts_with("crashAfter");
                 },
                 [](const auto&) {},
             },
             event);
}

void ChatPromises::effect(const agent::Effect& effect) {
  if (std::holds_alternative<agent::Append>(effect)) all_->keep(self_);
  const auto* crash = std::get_if<agent::CrashNode>(&effect);
  if (crash && crash->how == agent::Crash::WhenSent && !is_acceptor_armed_ &&
      !all_->owes_ack(self_))
    broken("crashes as a proposer although all its messages are acknowledged");
  const auto* reply = std::get_if<agent::Reply>(&effect);
  if (!reply) return;
  if (auto what = all_->answer(self_, reply->text)) broken(std::move(*what));
}

}  // namespace ovid::paxos
