#include "replication/cluster/machine/quarantine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ovid::cluster {
namespace {

/// Long enough for the watchdog to restart one box before the next one tries.
constexpr base::Duration kFirstBackoff = std::chrono::minutes(1);
constexpr std::uint64_t kHoldDoublingsMax = 5;

}  // namespace

void Quarantine::open(std::shared_ptr<DeathRecord> kept) {
  record_ = std::move(kept);
  if (!record_) return;
  DeathRecord& record = *record_;
  if (const Suspect died = std::exchange(record.running, {}); died.group != 0) {
    auto* entry = std::ranges::find(record.suspects, died.group, &Suspect::group);
    if (entry == record.suspects.end())
      entry = std::ranges::min_element(record.suspects, {}, &Suspect::deaths);
    const bool is_repeated = entry->group == died.group && entry->attributes == died.attributes;
    *entry = {died.group, died.attributes, died.step, died.handler,
              is_repeated ? entry->deaths + 1 : 1};
    call_of(*entry) = std::exchange(record.running_call, 0);
  }
  for (Suspect& each : record.suspects)
    if (each.group != 0) suspects_[each.group] = &each;
}

void Quarantine::forgive(DeathRecord& record) {
  for (Suspect& each : record.suspects) each.deaths = std::min(each.deaths, kDeathsMax - 1);
}

base::Duration Quarantine::hold(GroupId group, std::uint64_t attributes, base::Time now,
                                const std::function<base::Duration(base::Duration)>& draw) {
  const auto found = suspects_.find(group);
  if (found == suspects_.end()) return {};
  const Suspect& suspect = *found->second;
  if (suspect.attributes != attributes || suspect.deaths < kDeathsMax) return {};
  const auto [retry, is_new] = retry_at_.emplace(group, now);
  if (is_new)
    retry->second +=
        draw(kFirstBackoff * (1 << std::min(suspect.deaths - kDeathsMax, kHoldDoublingsMax)));
  return std::max(retry->second - now, base::Duration());
}

std::uint64_t& Quarantine::call_of(const Suspect& suspect) const {
  return record_->calls.at(static_cast<std::size_t>(&suspect - record_->suspects.data()));
}

std::uint64_t Quarantine::fatal_call(GroupId group) const {
  const auto found = suspects_.find(group);
  return found == suspects_.end() ? 0 : call_of(*found->second);
}

void Quarantine::enter(const Suspect& step, std::uint64_t call) {
  if (!record_) return;
  record_->running = step;
  record_->running_call = call;
}

void Quarantine::leave() {
  if (!record_) return;
  const Suspect done = std::exchange(record_->running, {});
  record_->running_call = 0;
  const auto found = suspects_.find(done.group);
  // It is no progress to replay the log, to use the attributes before the fatal ones, or to start
  // successfully before the same timer kills the box again.
  if (found == suspects_.end() || done.step < found->second->step ||
      done.attributes != found->second->attributes || done.handler != found->second->handler)
    return;
  *found->second = {};
  suspects_.erase(found);
}

}  // namespace ovid::cluster
