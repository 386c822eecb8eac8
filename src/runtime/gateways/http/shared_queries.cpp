#include "runtime/gateways/http/shared_queries.hpp"

#include <algorithm>
#include <iterator>

#include "agents/entities/records.hpp"
#include "core/base/check.hpp"

namespace ovid::gateways::http {
namespace {

/// The polls of all queries are this far apart, on average.
constexpr base::Duration kPollSpacing = std::chrono::milliseconds(5);
constexpr base::Duration kReadRetryDelay = std::chrono::milliseconds(500);
constexpr std::size_t kReadsPerTurn = 256;

/// Returns the slot by which the call is routed.
std::uint16_t slot_of_call(std::string_view text) {
  const auto parsed = entities::parse_call(text);
  const auto* call = std::get_if<entities::Call>(&parsed);
  return call ? entities::slot_of(entities::partition_of(call->entity.key)) : std::uint16_t{0};
}

}  // namespace

SharedQueries::Query::Query(SharedQueries& owner, Index::iterator indexed)
    : id(indexed->second),
      entry(indexed),
      time_notice(entities::time_notice_of(indexed->first.second)),
      watch(owner.feed_, slot_of_call(indexed->first.second)),
      caller(
          owner.calls_, owner.settings_.agent,
          [this, &owner](cluster::Result result) { owner.end_read(*this, std::move(result)); },
          kHttpReplyTimeout) {}

SharedQueries::SharedQueries(cluster::Calls& calls, Settings settings)
    : calls_(calls),
      settings_(std::move(settings)),
      feed_(calls, settings_.agent, [this](const cluster::Notice& each) { receive(each); }) {}

SharedQueries::QueryId SharedQueries::join(const std::string& notice, const std::string& text,
                                           ListenerId listener) {
  const Index::iterator entry = index_.try_emplace({notice, text}, ++last_id_).first;
  Query& query = queries_.try_emplace(entry->second, *this, entry).first->second;
  base::check(query.listeners.insert(listener).second, "a listener joins once");
  time_notices_.emplace(query.time_notice, query.id);
  query.requesting.insert(listener);
  query.joining.insert(listener);
  wake(query);
  return query.id;
}

void SharedQueries::request_last_read(QueryId id, ListenerId listener) {
  Query& query = queries_.at(id);
  query.requesting.insert(listener);
  // A read of a shard that is down would only keep others from their turns.
  query.read.answer->kind == Answer::Kind::Unavailable ? wake(query) : schedule(query);
}

void SharedQueries::leave(QueryId id, ListenerId listener) {
  Query& query = queries_.at(id);
  for (auto* each : {&query.listeners, &query.requesting, &query.joining, &query.recipients})
    each->erase(listener);
  if (!query.listeners.empty()) return;
  polls_.cancel(id);
  polled_.erase(id);
  queued_.erase({query.queued_at, id});
  last_reads_.erase(id);
  index_.erase(query.entry);
  time_notices_.erase({query.time_notice, id});
  queries_.erase(id);
}

void SharedQueries::receive(const cluster::Notice& notice) {
  if (notice.kind != cluster::Notice::Kind::Text) return wake_all(notice);
  for (auto each = index_.lower_bound({std::string(notice.text), {}});
       each != index_.end() && each->first.first == notice.text; ++each)
    wake(queries_.at(each->second));
  for (auto each = time_notices_.lower_bound({notice.text, 0});
       each != time_notices_.end() && each->first == notice.text; ++each)
    poll_later(queries_.at(each->second));
}

/// The reads of other gateways cause the same notice, and must not postpone the poll.
void SharedQueries::poll_later(const Query& query) {
  if (!polled_.insert(query.id).second) return;
  polls_.set(query.id,
             now_ + std::max(settings_.poll_interval, kPollSpacing * std::ssize(polled_)));
}

void SharedQueries::wake_all(const cluster::Notice& notice) {
  for (auto& [id, query] : queries_)
    if (notice.concerns(query.watch.slot())) wake(query);
}

void SharedQueries::wake(Query& query) {
  query.is_due = true;
  schedule(query);
}

void SharedQueries::schedule(Query& query) {
  if (query.state != State::Idle && query.state != State::Queued) return;
  if (query.is_due) {
    queued_.erase({query.queued_at, query.id});
    query.state = State::Ready;
    ready_.push_back(query.id);
  } else if (query.state == State::Idle && !query.requesting.empty()) {
    query.state = State::Queued;
    query.queued_at = now_;
    queued_.emplace(now_, query.id);
  }
}

void SharedQueries::begin_turn(base::Time now) {
  now_ = now;
  while (const auto id = polls_.pop_due(now)) wake(queries_.at(*id));
  deliver();
}

void SharedQueries::end_turn() {
  grant_last_reads();
  for (std::size_t left = kReadsPerTurn; left > 0 && !ready_.empty(); --left, ready_.pop_front())
    if (const auto found = queries_.find(ready_.front()); found != queries_.end())
      begin_read(found->second);
}

base::Time SharedQueries::deadline() const {
  if (!ready_.empty() || !delivering_.empty()) return now_;
  return std::min(polls_.next(), next_last_read());
}

base::Time SharedQueries::next_last_read() const {
  if (queued_.empty()) return base::kNever;
  return last_reads_.size() < kLastReadsMax ? now_ : last_read_at_ + kLastReadsPatience;
}

void SharedQueries::grant_last_reads() {
  if (next_last_read() > now_) return;
  if (last_reads_.size() == kLastReadsMax) last_reads_.clear();
  last_read_at_ = now_;
  while (!queued_.empty() && last_reads_.size() < kLastReadsMax) {
    const QueryId id = queued_.begin()->second;
    last_reads_.insert(id);
    wake(queries_.at(id));
  }
}

void SharedQueries::begin_read(Query& query) {
  base::check(query.state == State::Ready && query.recipients.empty(),
              "a read begins when the previous one has been delivered");
  const std::string& text = query.entry->first.second;
  polls_.cancel(query.id);
  polled_.erase(query.id);
  query.state = State::Reading;
  query.is_due = false;
  query.recipients.swap(query.requesting);
  query.joining.clear();
  query.read.began_at = now_;
  query.read.metered = settings_.begin_call(text);
  query.caller.call(text);
}

void SharedQueries::end_read(Query& query, cluster::Result result) {
  base::check(query.state == State::Reading, "each read has one result");
  last_reads_.erase(query.id);
  query.read.metered.end(result);
  std::shared_ptr<const Answer>& answer = query.read.answer;
  const bool has_changed = !answer || answer->result != result;
  if (has_changed)
    answer = std::make_shared<const Answer>(std::move(result), settings_.not_yet_status());
  const bool has_failed = answer->kind == Answer::Kind::Unavailable;
  // A failure is true for late listeners too, who would otherwise wait for two timeouts.
  if (has_failed) {
    query.requesting.clear();
    query.joining.clear();
  }
  if (has_changed || has_failed)
    std::ranges::set_difference(query.listeners, query.joining,
                                std::inserter(query.recipients, query.recipients.end()));
  if (calls_.level() < agent::kTimeNoticeLevel) poll_later(query);
  if (has_failed) polls_.set(query.id, now_ + kReadRetryDelay);
  query.state = State::Delivering;
  delivering_.push_back(query.id);
}

/// A query with more recipients than fit into this turn lets the other queries go first.
void SharedQueries::deliver() {
  for (std::size_t left = kListenersPerTurn; left > 0 && !delivering_.empty();) {
    const QueryId id = delivering_.front();
    delivering_.pop_front();
    auto found = queries_.find(id);
    while (left > 0 && found != queries_.end() && !found->second.recipients.empty()) {
      Query& query = found->second;
      left -= std::min(left, 1 + query.read.answer->result.text.size() / kBytesPerListener);
      const ListenerId listener = query.recipients.extract(query.recipients.begin()).value();
      // The last listener that leaves destroys the query, so it gets a copy of the read.
      settings_.deliver(listener, Read(query.read));
      found = queries_.find(id);
    }
    if (found == queries_.end()) continue;
    if (Query& query = found->second; query.recipients.empty()) {
      query.state = State::Idle;
      schedule(query);
    } else {
      delivering_.push_back(id);
    }
  }
}

}  // namespace ovid::gateways::http
