#include "sdk/mesh/queues/inbox.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::mesh {
namespace {

/// PeerUp and PeerDown count too, so that a flapping peer cannot grow the inbox for ever.
constexpr std::size_t kNoticeCost = cost_of(0);

}  // namespace

std::uint64_t Inbox::unread() const {
  std::uint64_t count = discarded_;
  for (const int id : round_robin_) count += sender(id).messages;
  return count;
}

/// Updates the sender's quota for an arrival. Unless the inbox has room, a quota only shrinks, so
/// the quotas together stay near the limit.
bool Inbox::must_hold(int id, std::size_t cost) {
  Sender& from = sender(id);
  if (!is_full()) {
    from.quota = from.cost + cost;
    return false;
  }
  if (holding_.insert(id).second) from.quota = std::min(from.quota, from.confirmed());
  from.held_cost += cost;
  return true;
}

void Inbox::push(int id, Entry entry, std::size_t cost) {
  Sender& from = sender(id);
  if (from.entries.empty()) round_robin_.push_back(id);
  if (const auto* batch = std::get_if<Batch>(&entry)) from.messages += batch->size();
  from.entries.push_back(std::move(entry));
  from.cost += cost;
  cost_ += cost;
}

void Inbox::begin_session(int id) {
  if (is_closed_) return;
  const bool holds = sender(id).is_start_held = must_hold(id, kNoticeCost);
  push(id, PeerUp{id}, kNoticeCost);
  if (holds) confirm_held(id);
}

void Inbox::add(int id, Batch batch) {
  const std::size_t cost = batch.cost();
  if (is_closed_) {
    discarded_ += batch.size();
    due_.insert(id);
    return;
  }
  const bool holds = must_hold(id, cost);
  if (holds)
    for (const std::size_t size : batch.sizes()) sender(id).held.push_back(cost_of(size));
  push(id, std::move(batch), cost);
  if (!holds || confirm_held(id) > 0) due_.insert(id);
}

void Inbox::add_own(int id, Batch batch) {
  const std::size_t cost = batch.cost();
  push(id, std::move(batch), cost);
}

/// Confirms as many of the sender's held events as it may, and returns the cost of those messages.
std::size_t Inbox::confirm_held(int id) {
  Sender& from = sender(id);
  if (!is_full()) from.quota = from.cost;
  const auto has_room = [&] { return from.confirmed() < std::max(from.quota, kReserve); };
  if (from.is_start_held && has_room()) {
    from.is_start_held = false;
    from.held_cost -= kNoticeCost;
  }
  const std::size_t before = from.held_cost;
  while (!from.held.empty() && has_room()) from.held_cost -= from.held.pop_front();
  if (from.held_cost == 0) holding_.erase(id);
  return before - from.held_cost;
}

/// An event of this sender has left the inbox.
void Inbox::after_removal(int id) {
  const auto defer = [this](int each) {
    const std::size_t cost = confirm_held(each);
    if (cost > 0) deferred_.insert(each);
    deferred_cost_ += cost;
  };
  if (sender(id).held_cost > 0) defer(id);
  while (!is_full() && !holding_.empty()) defer(*holding_.begin());
}

/// The held messages of an ended session stay, and use up the quota of the peer's next one.
bool Inbox::end_session(PeerDown down, bool may_drop) {
  const int id = down.peer;
  Sender& from = sender(id);
  const bool drops = may_drop && from.is_start_held;
  from.is_start_held = false;
  from.held.clear();
  from.held_cost = 0;
  for (std::set<int>* const ids : {&holding_, &due_, &deferred_}) ids->erase(id);
  if (drops)
    drop_session(id);
  else if (!is_closed_)
    push(id, std::move(down), kNoticeCost);
  return !drops;
}

/// Each session may overfill the inbox by the peer's outbox, so a peer that keeps restarting would
/// exceed any bound. The program has seen nothing of this session, and the peer no confirmation.
void Inbox::drop_session(int id) {
  Sender& from = sender(id);
  std::size_t cost = kNoticeCost;
  for (; const auto* batch = std::get_if<Batch>(&from.entries.back()); from.entries.pop_back()) {
    cost += batch->cost();
    from.messages -= batch->size();
  }
  from.entries.pop_back();
  base::check(!from.entries.empty(), "a held PeerUp lies behind confirmed events");
  from.cost -= cost;
  cost_ -= cost;
  after_removal(id);
}

std::optional<Event> Inbox::take(Parts& parts) {
  if (round_robin_.empty()) return std::nullopt;
  const int id = round_robin_.front();
  Sender& from = sender(id);
  std::optional<Event> event;
  std::size_t cost = kNoticeCost;
  Entry& entry = from.entries.front();
  auto* const batch = std::get_if<Batch>(&entry);
  if (batch != nullptr) {
    cost = cost_of(batch->sizes().front());
    --from.messages;
    event.emplace(Message{id, batch->pop(parts)});
  } else if (auto* const down = std::get_if<PeerDown>(&entry)) {
    event.emplace(std::move(*down));
  } else {
    event.emplace(PeerUp{id});
  }
  base::check(cost <= from.confirmed(), "the program reads only confirmed events");
  if (batch == nullptr || batch->size() == 0) from.entries.pop_front();
  from.cost -= cost;
  cost_ -= cost;
  if (round_robin_.size() > 1 || from.entries.empty()) {
    round_robin_.pop_front();
    if (!from.entries.empty()) round_robin_.push_back(id);
  }
  if (!holding_.empty()) after_removal(id);
  return event;
}

void Inbox::close() {
  discarded_ = unread();
  for (const int id : std::exchange(round_robin_, {})) sender(id) = {};
  due_.merge(std::exchange(holding_, {}));
  due_.merge(std::exchange(deferred_, {}));
  cost_ = 0;
  is_closed_ = true;
}

bool Inbox::needs_turn() const {
  return !deferred_.empty() && (!delayed_until_ || deferred_cost_ >= kDelayedCostMax);
}

std::vector<Confirmation> Inbox::confirmations(base::Time now) {
  base::check(round_robin_.empty() == (cost_ == 0), "the inbox costs what it holds");
  base::check(is_full() || holding_.empty(), "an inbox with room confirms everything");
  if (now >= deadline()) delayed_until_.reset();
  if (needs_turn()) {
    due_.merge(std::exchange(deferred_, {}));
    deferred_cost_ = 0;
    delayed_until_ = now + kConfirmDelay;
  }
  std::vector<Confirmation> confirmations;
  for (const int id : std::exchange(due_, {}))
    confirmations.push_back({id, sender(id).held.size()});
  return confirmations;
}

}  // namespace ovid::mesh
