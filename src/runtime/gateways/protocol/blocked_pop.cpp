#include "runtime/gateways/protocol/blocked_pop.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "agents/kvs/sha1.hpp"
#include "core/base/check.hpp"
#include "core/base/words.hpp"

namespace ovid::gateways {
namespace {

/// Clients are woken one at a time, which serves them in order. After this many in a row have found
/// an element, they are woken in groups, whose attempts share a commit.
constexpr std::size_t kSingleWakeUps = 16;
constexpr std::size_t kWakeUpGroup = 64;
constexpr std::size_t kQueueOverheadBytes = 200;
constexpr base::Duration kPopRetryDelay = std::chrono::milliseconds(500);
/// A longer timeout could overflow, and is as good as none.
constexpr double kPopSecondsMax = 1e9;

}  // namespace

void Waiters::wake(std::string_view queue, std::size_t streak) const {
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return;
  std::size_t left = streak < kSingleWakeUps ? 1 : kWakeUpGroup;
  const auto& waiting = found->second.clients;
  for (auto each = waiting.begin(); each != waiting.end() && left > 0; ++each, --left)
    clients_.at(each->second)->wake(streak);
}

void Waiters::wake_readers(std::string_view notice) const {
  const std::string prefix = std::string(notice) + '\0';
  for (auto each = queues_.lower_bound(prefix);
       each != queues_.end() && each->first.starts_with(prefix); ++each)
    wake(each->first);
}

void Waiters::wake_all(const cluster::Notice& notice) const {
  for (const auto& [name, queue] : queues_)
    if (notice.concerns(queue.watch.slot())) wake(name);
}

void Waiters::run_timers(base::Time now) {
  while (const auto client = timers_.pop_due(now)) clients_.at(*client)->on_timer();
}

BlockedPop::BlockedPop(Waiters& waiters, std::uint64_t client,
                       const agents::redis::Command& command, const resp::Arguments& args,
                       agents::Database database, base::Time now)
    : waiters_(waiters),
      client_(client),
      arrival_(++waiters.arrivals_),
      writes_(command.has(agents::redis::kWrite)),
      request_(resp::command(args)) {
  resp::Arguments keys = command.keys_of(args);
  if (command.name == "blmove" || command.name == "brpoplpush") keys.resize(1);
  std::string prefix{command.name.starts_with("bz") ? 'z' : 'l', static_cast<char>(database)};
  std::string suffix;
  std::string timeout(command.name.ends_with("mpop") ? args[1] : args.back());
  if (command.keys.follow_streams) {
    const std::size_t group = agents::redis::find_read_option(args, "group");
    prefix[0] = 'x';
    suffix = '\0' + (group != 0 ? agents::sha1_hex(args[group + 1]) : std::to_string(client));
    timeout = std::string(args[agents::redis::find_read_option(args, "block") + 1]) + "e-3";
  }
  for (const std::string_view key : keys) {
    const std::string& name = queues_.emplace_back(prefix + std::string(key) + suffix);
    Waiters::Queue& queue = waiters_.queues_.try_emplace(name, waiters_.feed_, key).first->second;
    queue.clients[arrival_] = client;
  }
  bytes_ = request_.size();
  for (const std::string& name : queues_) bytes_ += 2 * name.size() + kQueueOverheadBytes;
  ++waiters_.count_;
  // The store answers a malformed timeout with an error, at the first attempt.
  const double seconds = std::strtod(timeout.c_str(), nullptr);
  if (seconds > 0 && seconds < kPopSecondsMax)
    deadline_ = now + std::chrono::ceil<base::Duration>(std::chrono::duration<double>(seconds));
  set_timer(deadline_);
}

BlockedPop::~BlockedPop() {
  --waiters_.count_;
  waiters_.timers_.cancel(client_);
  for (const std::string& name : queues_) {
    const auto queue = waiters_.queues_.find(name);
    if (queue == waiters_.queues_.end()) continue;  // the command names the key twice
    queue->second.clients.erase(arrival_);
    if (queue->second.clients.empty()) waiters_.queues_.erase(queue);
  }
  if (streak_)
    for (const std::string& name : queues_) waiters_.wake(name, *streak_ + 1);
}

void BlockedPop::set_timer(base::Time at) {
  if (at != base::kNever) waiters_.timers_.set(client_, at);
}

void BlockedPop::wake(std::size_t streak) {
  is_due_ = true;
  streak_ = streak;
}

void BlockedPop::on_timer(base::Time now) {
  if (state_ == State::BackingOff) state_ = State::Waiting;
  timed_out_ = now >= deadline_;
  if (!timed_out_) set_timer(deadline_);
}

void BlockedPop::begin_attempt() {
  base::check(wants_attempt(), "a blocked client makes one attempt at a time");
  state_ = State::Attempting;
  is_due_ = false;
}

void BlockedPop::replace_ids(std::string_view ids) {
  resp::Arguments args;
  std::string_view whole = request_;
  resp::take_command(whole, args);
  for (std::size_t i = args.size() - queues_.size(); i < args.size(); ++i)
    std::tie(args[i], ids) = base::first_word(ids);
  request_ = resp::command(args);
}

void BlockedPop::found_nothing() {
  attempt_ = agents::Attempt::Repeated;
  state_ = State::Waiting;
  failure_.clear();
  if (!is_due_) streak_.reset();
}

void BlockedPop::retry_later(std::string failure, base::Time now) {
  state_ = State::BackingOff;
  is_due_ = true;
  failure_ = std::move(failure);
  set_timer(std::min(deadline_, now + kPopRetryDelay));
}

}  // namespace ovid::gateways
