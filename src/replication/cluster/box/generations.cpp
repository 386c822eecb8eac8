#include "replication/cluster/box/generations.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/store/rolled_back.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

constexpr int kGenerationTicks = 5;

bool continues(const Generation& own, const Generation& seen) {
  return own.count > seen.count || own == seen;
}

}  // namespace

Generations::Generations(Context& box, const Layout& stored)
    : box_(box), identity_{.store = box.next_nonzero()} {
  if (const auto identity = box.platform->recover(kIdentityStream).checkpoint)
    identity_ = decode_stored<BoxIdentity>(*identity);
  for (const auto& [name, seen] : std::exchange(identity_.peers, {}))
    if (const auto peer = stored.spec.boxes.find(name); peer != stored.spec.boxes.end())
      identity_.sightings[{peer->second, seen.store, box.self}] = {seen.generation};
  stamp_ = {identity_.store, box.incarnation};
  write();
  first_write_ = last_write_;
}

void Generations::write() {
  has_new_data_ |= last_write_.has_later_writes();
  box_.platform->replace(kIdentityStream, encode(identity_));
  last_write_.arm(*box_.platform);
  has_changed_ = false;
}

void Generations::set_pledge(Level level) {
  if (std::exchange(identity_.pledge, level) != level) write();
}

const StoreStamp* Generations::stamp() {
  if (!rolled_back()) return first_write_.passed() ? &stamp_ : nullptr;
  if (!last_write_.passed()) return nullptr;
  throw store::RolledBack(fmt::format(
      "the data directory of box {} is an older copy, or another copy of it has run elsewhere: box "
      "{} has seen a later state of it. Stop any other process of this box. Start it with the "
      "current directory, or with an empty one to be repaired from the other replicas",
      box_.settings.box, identity_.rollback_witness));
}

Generation Generations::generation_for(BoxNumber witness) const {
  const auto found = identity_.generations.find(witness);
  return found == identity_.generations.end() ? Generation{identity_.generation} : found->second;
}

void Generations::up(BoxNumber peer) {
  queue(sessions_[peer] = {}, peer, std::nullopt);
  has_unsent_ = true;
  review();
}

void Generations::review() {
  for (const auto& [group, plan] : box_.latest.groups) {
    if (!plan.is_on(box_.self)) continue;
    const std::set<BoxNumber> hosts = plan.hosts();
    for (const BoxNumber peer : hosts) {
      const auto session = sessions_.find(peer);
      if (session == sessions_.end()) continue;
      for (const BoxNumber subject : hosts)
        if (subject != peer && session->second.subjects.insert(subject).second)
          queue(session->second, subject, box_.self);
    }
  }
}

void Generations::queue(Session& session, BoxNumber subject, std::optional<BoxNumber> witness) {
  for (auto each = identity_.sightings.lower_bound({subject});
       each != identity_.sightings.end() && each->first.subject == subject; ++each)
    if (!witness || each->first.witness == *witness) session.unsent.insert(each->first);
  has_unsent_ |= !session.unsent.empty();
}

void Generations::queue(BoxNumber peer, const SightingKey& key) {
  if (const auto session = sessions_.find(peer); session != sessions_.end())
    session->second.unsent.insert(key);
  has_unsent_ = true;
}

void Generations::send() {
  if (!std::exchange(has_unsent_, false)) return;
  for (auto& [peer, session] : sessions_) {
    if (std::exchange(session.offers, false)) offer(peer);
    must_persist_ |= session.confirmed && session.due;
    if (std::exchange(session.greeted, true) && session.unsent.empty()) continue;
    Sightings message;
    for (const SightingKey& key : std::exchange(session.unsent, {}))
      message.all[key] = identity_.sightings.at(key);
    box_.post(peer, tagged(message));
  }
}

void Generations::receive(BoxNumber from, const Sightings& message) {
  if (!sessions_.contains(from)) return;
  for (const auto& [key, seen] : message.all) {
    if (key.store != identity_.store || continues(generation_for(key.witness), seen)) continue;
    identity_.rollback_witness = box_.latest.box_name(key.witness);
    return write();
  }
  Session& session = sessions_.at(from);
  for (const auto& [key, seen] : message.all) {
    if (key.subject == from && key.witness == box_.self)
      witness(key, seen);
    else if (key.witness == from && key.subject != box_.self)
      compare(key, seen);
    else if (key.witness == from && key.store == identity_.store)
      session.confirmed |= seen == generation_for(from);
  }
  if (!std::exchange(session.heard, true)) session.offers = !session.confirmed;
  has_unsent_ = true;
}

void Generations::offer(BoxNumber witness) {
  const SightingKey key{box_.self, identity_.store, witness};
  box_.post_durably(witness, tagged(Sightings{{{key, generation_for(witness)}}}));
}

void Generations::witness(const SightingKey& key, const Generation& offered) {
  Generation& seen = identity_.sightings[key];
  queue(key.subject, key);
  if (offered.count <= seen.count) return;
  has_changed_ = true;
  if (std::exchange(seen, offered).writer == offered.writer) return;
  must_persist_ = true;
  for (auto& [peer, session] : sessions_)
    if (session.subjects.contains(key.subject)) session.unsent.insert(key);
}

/// Another writer may be an earlier or a later process on the same disk. Only the subject can tell.
void Generations::compare(const SightingKey& key, const Generation& seen) {
  const auto own = identity_.sightings.find({key.subject, key.store, box_.self});
  const bool has_own = own != identity_.sightings.end();
  if (seen.writer == 0 || (has_own && own->second.writer == seen.writer)) return;
  Generation& known = identity_.sightings[key];
  if (seen.count <= known.count) return;
  known = seen;
  has_changed_ = true;
  queue(key.subject, key);
  if (has_own) queue(key.witness, own->first);
}

std::set<BoxNumber> Generations::take_prompt_witnesses() {
  if (!box_.up.contains(box_.self)) return {};
  const auto has_witnessed = [this](BoxNumber host) {
    const auto session = sessions_.find(host);
    return host == box_.self || (session != sessions_.end() && session->second.confirmed);
  };
  auto earlier = std::exchange(reported_, box_.up.at(box_.self).replicas);
  const std::set<GroupId> active = std::exchange(active_, {});
  std::set<BoxNumber> witnesses;
  bool needs_all = false;
  for (const auto& [group, status] : reported_) {
    const auto plan = box_.latest.groups.find(group);
    if (plan == box_.latest.groups.end() || !plan->second.is_durable()) continue;
    std::set<BoxNumber> hosts = plan->second.hosts();
    // A host may have failed just before an earlier write, so an idle group counts too.
    needs_all |= !std::ranges::all_of(hosts, has_witnessed);
    if (!active.contains(group) && earlier[group] == status) continue;
    needs_all |= status.voters.size() < 2 || status.voters != earlier[group].voters;
    witnesses.merge(hosts);
  }
  if (needs_all)
    for (const auto& [peer, session] : sessions_) witnesses.insert(peer);
  return witnesses;
}

void Generations::choose_witnesses() {
  const auto choose = [this](Session& session) {
    if (!std::exchange(session.awaits_turn, false)) return false;
    session.due = has_changed_ = true;
    return true;
  };
  for (const BoxNumber peer : take_prompt_witnesses())
    if (sessions_.contains(peer)) choose(sessions_.at(peer));
  auto next = sessions_.upper_bound(last_turn_);
  for (std::size_t left = sessions_.size(); left > 0; --left, ++next) {
    if (next == sessions_.end()) next = sessions_.begin();
    last_turn_ = next->first;
    if (choose(next->second)) return;
  }
}

void Generations::tick() {
  if (++ticks_ % kGenerationTicks != 0) return;
  if (std::exchange(has_new_data_, false) || last_write_.has_later_writes()) {
    for (auto& [peer, session] : sessions_) session.awaits_turn = true;
    last_write_.arm(*box_.platform);
  }
  choose_witnesses();
  must_persist_ |= has_changed_;
}

void Generations::persist() {
  if (!std::exchange(must_persist_, false) || rolled_back()) return;
  std::vector<BoxNumber> advanced;
  for (auto& [peer, session] : sessions_) {
    if (!session.greeted || !session.confirmed || !session.due) continue;
    const Generation next{generation_for(peer).count + 1, box_.incarnation};
    identity_.generations[peer] = next;
    session.confirmed = session.due = false;
    advanced.push_back(peer);
  }
  write();
  for (const BoxNumber peer : advanced) offer(peer);
}

}  // namespace ovid::cluster
