#include "agents/legacy_json/replication/roster.hpp"

#include <stdexcept>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "replication/paxos/fields.hpp"

namespace ovid::paxos {
namespace {

using StoreIds = std::map<MemberId, std::uint64_t>;

std::string with_stores(FieldWriter& to, const StoreIds& stores) {
  for (const auto& [member, store] : stores) to.number(member.value).number(store);
  return to.take();
}

StoreIds read_stores(FieldReader& from) {
  StoreIds stores;
  while (from.more()) {
    const MemberId member = from.member();
    stores[member] = from.number();
  }
  return stores;
}

std::vector<int> members_in(const StoreIds& stores) {
  std::vector<int> members;
  members.reserve(stores.size());
  for (const auto& [member, store] : stores) members.push_back(member.value);
  return members;
}

}  // namespace

Roster::Roster(const Group& group, Member& member) : self_(group.self), member_(member) {
  for (const MemberId each : group.members) stores_[each] = 0;
}

void Roster::start(std::uint64_t random_id, Outside& out, agent::Effects& effects) {
  if (member_.roster().empty()) {
    stores_[self_] = random_id;
    return persist(out);
  }
  const auto [record, common_first] = base::halves_of(member_.roster(), ';');
  common_first_ = base::numbers::whole<Slot>(common_first);
  FieldReader from(record);
  const MemberId owner = from.member();
  lost_ = from.number() != 0;
  const Stores stored = read_stores(from);
  if (owner != self_ || members_in(stored) != members_in(stores_))
    throw std::runtime_error(fmt::format(
        "its data was written as replica {} of {}, but the configuration says replica {} of {}. "
        "Membership cannot change: restore `myid` and `replicas`, or start a new, empty group with "
        "--data DIR",
        owner.value, members_in(stored), self_.value, members_in(stores_)));
  stores_ = stored;
  if (lost_) report_loss(effects);
}

void Roster::session_changed(MemberId peer, bool up, agent::Effects& effects) {
  verified_.erase(peer);
  rejected_.erase(peer);
  if (up) send_hello(peer, false, effects);
}

bool Roster::receive_hello(std::string_view message, Outside& out, agent::Effects& effects) {
  FieldReader from(message);
  const MemberId sender = from.member();
  if (from.word() != "hello") return false;
  const bool wants_reply = from.number() != 0;
  const Slot first = from.number();
  const Stores stores = read_stores(from);
  if (!from.ok() || sender == self_ || !stores.contains(sender)) return false;
  verify(sender, first, stores, effects);
  persist(out);
  if (wants_reply && !lost_ && is_peer(sender)) send_hello(sender, false, effects);
  return true;
}

void Roster::verify(MemberId sender, Slot first, const Stores& stores, agent::Effects& effects) {
  const auto reject = [&](const std::string& why) {
    verified_.erase(sender);
    if (rejected_.insert(sender).second)
      effects.note(base::Severity::Error,
                   fmt::format("ignoring replica {}: {}", sender.value, why));
  };
  const auto differs = [&](MemberId member) {
    const std::uint64_t ours = stores_.at(member);
    const std::uint64_t theirs = stores.at(member);
    return ours != 0 && theirs != 0 && ours != theirs;
  };
  if (members_in(stores) != members_in(stores_))
    return reject(fmt::format("its `replicas` are {}, not {}; give every box the same file",
                              members_in(stores), members_in(stores_)));
  if (differs(sender) && differs(self_))
    return reject("its data belongs to another group; check the data directories of both (--data)");
  if (differs(sender))
    return reject("it has lost its data, or was started with another data directory");
  // This replica has reported the slots before `first` durable.
  if (differs(self_) || first > member_.learner().next()) {
    lost_ = true;
    return report_loss(effects);
  }
  for (auto& [member, store] : stores_)
    if (store == 0) store = stores.at(member);
  verified_.insert(sender);
}

bool Roster::admit(MemberId sender, agent::Effects& effects) const {
  if (sender == self_ || verified_.contains(sender)) return true;
  if (is_peer(sender)) send_hello(sender, !is_rejected(sender), effects);
  return false;
}

void Roster::send_hello(MemberId peer, bool wants_reply, agent::Effects& effects) const {
  FieldWriter to;
  to.number(self_.value)
      .word("hello")
      .number(wants_reply ? 1 : 0)
      .number(common_first_.value_or(member_.learner().first()));
  effects.send(agent::Route{{peer.value}}, with_stores(to, stores_));
}

void Roster::before_early_truncation(Outside& out) {
  if (common_first_) return;
  common_first_ = member_.learner().first();
  persist(out);
}

void Roster::observe(const Message& message, Outside& out) {
  const auto* heartbeat = std::get_if<Heartbeat>(&message);
  if (!common_first_ || !heartbeat || heartbeat->kept < member_.learner().first()) return;
  common_first_.reset();
  persist(out);
}

void Roster::persist(Outside& out) {
  std::string record =
      with_stores(FieldWriter().number(self_.value).number(lost_ ? 1 : 0), stores_);
  if (common_first_) record += fmt::format(";{}", *common_first_);
  if (record != member_.roster()) member_.store_roster(record, out);
}

void Roster::report_loss(agent::Effects& effects) const {
  effects.count_state("replica with lost data excluded");
  effects.note(
      base::Severity::Error,
      fmt::format(
          "replica {} has lost its data and will neither vote nor answer. Restart it with "
          "its original data directory (--data DIR). If that is gone, the group serves "
          "while a majority is intact; copy its contents to a new group (docs/json/replication.md)",
          self_.value));
}

}  // namespace ovid::paxos
