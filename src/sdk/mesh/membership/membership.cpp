#include "sdk/mesh/membership/membership.hpp"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kForgetDown = 1min;
/// The links need a moment to answer a farewell, and other nodes to stop listing its sender.
constexpr base::Duration kForgetClosed = 1s;
/// A member's address stays for this long, so that two claims cannot undo each other's handshakes.
constexpr base::Duration kAddressHoldTime = 2s;
constexpr base::Duration kAskSeedsAlone = 1s;

/// These pauses grow with the mesh, because every member sends an amount that grows with it too.
base::Duration seed_pause(std::size_t members) {
  return std::max<base::Duration>(5s, 50ms * members);
}
base::Duration peer_pause(std::size_t members) {
  return std::max<base::Duration>(250ms, 25ms * members);
}
/// All pairs of nodes on one machine share its processors, as in link::Config::scale().
base::Duration announcement_pause(std::size_t members, int nodes_here) {
  return std::max<base::Duration>({100ms, 10ms * members, 250us * nodes_here * nodes_here});
}

/// Pads each number with zeros, so that "10.0.0.9:3000" is lower than "10.0.0.10:3000".
std::pair<std::string, std::string> sort_key(const std::string& address) {
  constexpr std::size_t kDigits = 5;
  std::string padded;
  std::size_t digits = 0;
  for (const char c : address + ' ') {
    const bool is_digit = std::isdigit(static_cast<unsigned char>(c)) != 0;
    if (!is_digit && digits > 0 && digits < kDigits)
      padded.insert(padded.size() - digits, kDigits - digits, '0');
    digits = is_digit ? digits + 1 : 0;
    padded += c;
  }
  return {padded, address};
}

/// Returns why two nodes cannot be in one mesh, if they cannot.
base::Error conflict_between(const View& own, const View& other) {
  if (other.grid != own.grid)
    return base::Error(
        fmt::format("its grid is \"{}\", but this node's is \"{}\"", other.grid, own.grid));
  return wire::conflict_of_limits(own.message_bytes_max, other.message_bytes_max);
}

}  // namespace

Membership::Membership(Config config) : config_(std::move(config)) {
  if (std::ranges::count(config_.seeds, config_.self.address) > 0) rank_ = Rank::Seed;
}

View Membership::view() const {
  View own = config_.self;
  own.rank = rank_;
  for (const auto& [id, member] : members_)
    if (member.is_up() && !member.is_closing) own.up[id] = member.address;
  return own;
}

void Membership::schedule_forgetting(Member& member, base::Time at) {
  member.forget_at = at;
  forget_at_ = std::min(forget_at_, at);
}

/// A member that is up keeps its address, and so does this node.
void Membership::learn(base::Time now, int id, const std::string& address) {
  const auto known = members_.find(id);
  if (known != members_.end() && (known->second.address == address || known->second.is_up() ||
                                  now < known->second.address_set_at + kAddressHoldTime))
    return;
  if (is_closed_ || address == config_.self.address) return;
  // A node with another id may have had this address before.
  std::erase_if(members_, [&](const auto& each) {
    const Member& member = each.second;
    return member.address == address && !member.is_up() &&
           now >= member.address_set_at + kAddressHoldTime;
  });
  Member& member = members_[id] = {address, now, {}, config_.is_here(address)};
  schedule_forgetting(member, now + kForgetDown);
  have_members_changed_ = is_announcement_stale_ = true;
}

bool Membership::greeted(base::Time now, int id, const wire::Terms& terms) {
  if (!terms.is_closing && is_plausible_address(terms.address)) learn(now, id, terms.address);
  const auto known = members_.find(id);
  if (known == members_.end() || known->second.address != terms.address) return false;
  Member& member = known->second;
  if (std::exchange(member.is_closing, terms.is_closing) != terms.is_closing && !member.is_up())
    schedule_forgetting(member, now + (terms.is_closing ? kForgetClosed : kForgetDown));
  member.up = terms.up;
  member.was_asked = false;
  may_be_behind_ = true;
  return true;
}

void Membership::peer_up(int id) {
  rank_ = Rank::Member;
  up_.set(static_cast<std::size_t>(id));
  is_announcement_stale_ = may_be_behind_ = true;
  // A member that was dropped in this turn loses its link, and so this session, in the next.
  if (const auto known = members_.find(id); known != members_.end())
    known->second.forget_at = base::kNever;
}

void Membership::peer_down(base::Time now, int id) {
  base::check(up_.test(static_cast<std::size_t>(id)), "only a session that has begun can end");
  up_.reset(static_cast<std::size_t>(id));
  is_announcement_stale_ = true;
  if (const auto known = members_.find(id); known != members_.end()) {
    Member& member = known->second;
    schedule_forgetting(member, now + (member.is_closing ? kForgetClosed : kForgetDown));
  }
}

std::string Membership::handle_request(base::Time now, std::string_view request) {
  const std::optional<View> other = decode_view(request);
  if (!other || is_closed_) return {};
  merge(now, *other);
  return turn_.failure.empty() ? encode(view()) : "";
}

void Membership::handle_reply(base::Time now, const std::string& address, std::string_view reply) {
  const std::optional<View> other = decode_view(reply);
  if (!other) return request_failed(address, "it is closing, or its reply is malformed");
  pending_.erase(address);
  if (!is_closed_) merge(now, *other);
}

void Membership::request_failed(const std::string& address, std::string_view error) {
  pending_.erase(address);
  reconsider_peers();
  if (std::ranges::count(config_.seeds, address) > 0)
    turn_.warnings.push_back(fmt::format("seed {}: {}", address, error));
}

void Membership::merge(base::Time now, const View& other) {
  const View& self = config_.self;
  if (const base::Error conflict = conflict_between(self, other))
    return turn_.warnings.push_back(
        fmt::format("node {} at {} is no member: {}", other.id, other.address, conflict.text()));
  if (other.id == self.id) return resolve_id_conflict(other);
  const auto rival = other.up.find(self.id);
  if (rival != other.up.end() && rival->second != self.address) {
    ask(rival->second);
    if (rank_ != Rank::Member) return;
  }
  learn(now, other.id, other.address);
  for (const auto& [id, address] : other.up) {
    if (id == self.id) continue;
    learn(now, id, address);
    // The request shows the node at that address its rival, which is up here.
    if (up_.test(static_cast<std::size_t>(id)) && members_.contains(id) &&
        members_.at(id).address != address)
      ask(address);
  }
}

/// A rank only rises, so two rivals never both fail, however old their views of each other are.
void Membership::resolve_id_conflict(const View& rival) {
  const View& self = config_.self;
  if (rival.address == self.address) {
    rank_ = std::max(rank_, Rank::Seed);
    return;
  }
  const bool is_outranked =
      rival.rank != rank_ ? rival.rank > rank_ : sort_key(rival.address) < sort_key(self.address);
  if (is_outranked)
    turn_.failure =
        fmt::format("the id {} belongs to a live member at {}{}; choose another id", self.id,
                    rival.address, rival.rank == rank_ ? ", and the lower address stays" : "");
}

void Membership::ask(const std::string& address) {
  if (address != config_.self.address && pending_.insert(address).second)
    turn_.to_ask.push_back(address);
}

/// After a lost reply or a forgotten member, a peer's unchanged view may be news again.
void Membership::reconsider_peers() {
  for (auto& [id, member] : members_) member.was_asked = false;
  may_be_behind_ = true;
}

void Membership::forget(base::Time now) {
  if (now >= forget_at_) {
    const auto is_due = [now](const auto& each) { return each.second.forget_at <= now; };
    if (std::erase_if(members_, is_due) > 0) {
      have_members_changed_ = is_announcement_stale_ = true;
      reconsider_peers();
    }
    forget_at_ = base::kNever;
    for (const auto& [id, member] : members_) forget_at_ = std::min(forget_at_, member.forget_at);
  }
  turn_.deadline = std::min(turn_.deadline, forget_at_);
}

void Membership::ask_seeds(base::Time now) {
  const base::Duration pause = up_.none() ? kAskSeedsAlone : seed_pause(members_.size());
  if (!seeds_asked_at_ || now >= *seeds_asked_at_ + pause) {
    seeds_asked_at_ = now;
    for (const std::string& seed : config_.seeds) ask(seed);
  }
  turn_.deadline = std::min(turn_.deadline, *seeds_asked_at_ + pause);
}

void Membership::ask_for_unknown_members(base::Time now) {
  if (may_be_behind_ && now >= may_ask_peer_at_) {
    may_ask_peer_at_ = now + peer_pause(members_.size());
    Ids unknown = ~Ids().set(static_cast<std::size_t>(config_.self.id));
    for (const auto& [id, member] : members_) unknown.reset(static_cast<std::size_t>(id));
    const auto informed = std::ranges::find_if(members_, [&](const auto& each) {
      return each.second.is_up() && !each.second.was_asked && (each.second.up & unknown).any();
    });
    may_be_behind_ = informed != members_.end();
    if (may_be_behind_) {
      informed->second.was_asked = true;
      ask(informed->second.address);
    }
  }
  if (may_be_behind_) turn_.deadline = std::min(turn_.deadline, may_ask_peer_at_);
}

/// A machine that is filling up needs its longer timeouts at once, or its handshakes would expire.
void Membership::announce(base::Time now) {
  if (!is_announcement_stale_) return;
  const auto is_here = [](const auto& each) { return each.second.is_here; };
  const Announcement next{up_, 1 + static_cast<int>(std::ranges::count_if(members_, is_here))};
  if (now >= may_announce_at_ || next.nodes_here > announced_.nodes_here * 5 / 4) {
    is_announcement_stale_ = false;
    may_announce_at_ = now + announcement_pause(members_.size(), next.nodes_here);
    if (std::exchange(announced_, next) != next) turn_.announcement = next;
  }
  if (is_announcement_stale_) turn_.deadline = std::min(turn_.deadline, may_announce_at_);
}

Membership::Turn Membership::end_turn(base::Time now) {
  if (is_closed_) return {};
  forget(now);
  ask_seeds(now);
  ask_for_unknown_members(now);
  announce(now);
  if (!turn_.to_ask.empty()) turn_.request = encode(view());
  if (std::exchange(have_members_changed_, false)) {
    turn_.members.emplace().emplace(config_.self.id, config_.self.address);
    for (const auto& [id, member] : members_) turn_.members->emplace(id, member.address);
  }
  return std::exchange(turn_, {});
}

}  // namespace ovid::mesh
