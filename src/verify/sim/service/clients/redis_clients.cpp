#include "verify/sim/service/clients/redis_clients.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/shown.hpp"
#include "runtime/gateways/protocol/resp_session.hpp"
#include "verify/sim/service/checkers/redis_history.hpp"
#include "verify/sim/service/clients/caller.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/redis_workload.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kCommitted = "Redis transaction committed";
constexpr const char* kWatchHeld = "Redis transaction committed after WATCH";
constexpr const char* kWatchFailed = "Redis transaction aborted by WATCH";
constexpr const char* kUnknownOutcome = "Redis request with an unknown outcome";
constexpr const char* kDisconnected = "Redis client disconnected with open requests";
constexpr const char* kUndecided = "Redis history too ambiguous to check";

/// Linearizability is local, so each tag is checked alone. A tag is
/// replaced after some operations, or one with an unknown outcome: that keeps the search small, and
/// spreads data over the slots.
struct Tag {
  static constexpr std::size_t kIssuedMax = 40;
  enum class FinalRead : std::uint8_t { Due, Open, Done };

  RedisKeys keys;
  std::size_t issued_left = kIssuedMax;
  FinalRead final_read = FinalRead::Due;
  std::vector<RedisOperation> history{};
};
static_assert(Tag::kIssuedMax < kRedisOperationsMax);

/// Redis counts whole milliseconds.
constexpr std::chrono::milliseconds kRounding{1};

/// What the clients of one store share.
struct RedisStore {
  /// One of the two tags in use.
  Tag& choose(const app::RandomBelow& random) {
    Tag*& tag = active[random(active.size())];
    if (!tag || tag->issued_left == 0)
      tag = &tags.emplace_back(Tag{RedisKeys::draw(tags.size(), random)});
    --tag->issued_left;
    return *tag;
  }

  std::deque<Tag> tags;
  std::array<Tag*, 2> active{};
  std::int64_t moment = 0;  // the clock of the histories
  std::uint64_t connections = 0;
  std::map<std::uint64_t, std::int64_t> restores;  // by token: the moment of the first attempt
};

/// The code of an error, or of the first element of an array that is one; otherwise empty.
std::string_view error_code(std::string_view reply) {
  if (reply.starts_with('*')) reply.remove_prefix(reply.find('\n') + 1);
  return reply.starts_with('-') ? reply.substr(1, reply.find(' ') - 1) : "";
}

class RedisClient final : public Client {
 public:
  RedisClient(ServiceRun& run, SimulatedBox& box, const std::string& agent, RedisStore& store)
      : run_(run),
        box_(box),
        store_(store),
        context_(run.new_context(run.id_of(agent))),
        calls_(run, box),
        server_(calls_, {box.name, agent}) {}
  RedisClient(const RedisClient&) = delete;
  ~RedisClient() override {
    calls_.detach();
    disconnect();
  }

  void tick() override {
    const bool idle = run_.world().idle();
    if (!idle && !expected_.empty() && one_in(10)) {
      ++run_.coverage.states[kDisconnected];
      return disconnect();
    }
    if (expected_.empty() && box_.serves(server_.settings.agent)) {
      if (!session_) {
        connection_ = ++store_.connections;
        session_.emplace(server_, connection_, [this] {
          if (reads_promptly_) exchange();
        });
      }
      idle ? send_final_reads() : send_pipeline();
    }
    reads_promptly_ = !one_in(8);
    sendable_ = one_in(4) ? context_.random(unsent_.size() + 1) : unsent_.size();
    if (session_) exchange();
  }

 private:
  /// The reply to one command.
  struct Expected {
    std::string prefix{};  // of a reply that does not depend on the data
    Tag* tag = nullptr;    // otherwise, of this operation
    RedisOperation operation{};
    bool is_final_read = false;
  };

  bool one_in(std::uint64_t count) const { return context_.random(count) == 0; }

  base::Duration wall_time() const {
    return kSimulatedEpoch + run_.world().now().time_since_epoch();
  }
  RedisCommand draw_command(const Tag& tag, std::optional<base::Duration> now) const {
    return tag.keys.draw_command(context_, now, !calls_.refuses_scripts(server_.settings.agent));
  }
  RedisCommand draw_queued(const Tag& tag) const { return draw_command(tag, std::nullopt); }

  void send(const RedisCommand& command, Expected expected) {
    unsent_ += resp::header('*', command.size());
    for (const std::string& word : command) resp::append_bulk(unsent_, word);
    expected.operation.connection = connection_;
    expected.operation.invoked = ++store_.moment;
    expected.operation.sent_at = wall_time();
    expected_.push_back(std::move(expected));
  }

  void send_pipeline() {
    if (!watched_ && one_in(6)) send_lookups();
    if (watched_) send_transaction(*watched_);
    for (std::uint64_t left = one_in(2) ? 1 : 1 + context_.random(one_in(8) ? 12 : 4); left > 0;
         --left) {
      Tag& tag = store_.choose(context_.random);
      if (!watched_ && one_in(6))
        send_watch(tag);
      else if (one_in(3))
        send_transaction(tag);
      else
        send_alone(tag, draw_command(tag, wall_time()));
    }
  }

  /// The gateway joins them, because the rest of the pipeline arrives only afterwards.
  void send_lookups() {
    for (std::uint64_t left = 2 + context_.random(3); left > 0; --left) {
      Tag& tag = store_.choose(context_.random);
      send_alone(tag, tag.keys.read(context_.random(3)));
    }
    sendable_ = unsent_.size();
    exchange();
  }

  void send_alone(Tag& tag, const RedisCommand& command) {
    send(command, {.tag = &tag, .operation = {{command}}});
  }

  /// The next transaction is on this tag, in this pipeline or the next.
  void send_watch(Tag& tag) {
    tag.issued_left -= std::min<std::size_t>(tag.issued_left, 1);
    watched_ = &tag;
    watch_ = ++store_.moment;
    const RedisCommand command{"WATCH", tag.keys.key(context_.random(3))};
    send(command, {.tag = &tag, .operation = {.commands = {command}, .watch = watch_}});
  }

  /// Some are discarded, or aborted by a malformed command, and must have no effect.
  void send_transaction(Tag& chosen) {
    RedisOperation transaction{
        .commands = {}, .is_transaction = true, .watch = watched_ ? watch_ : 0};
    Tag& tag = watched_ ? *std::exchange(watched_, nullptr) : chosen;
    send({"MULTI"}, {"+OK"});
    for (std::uint64_t left = 1 + context_.random(4); left > 0; --left)
      send(transaction.commands.emplace_back(draw_queued(tag)), {"+QUEUED"});
    if (one_in(10)) return send({"DISCARD"}, {"+OK"});
    if (!one_in(10)) return send({"EXEC"}, {.tag = &tag, .operation = std::move(transaction)});
    send({"GET"}, {"-ERR"});
    send(draw_queued(tag), {"+QUEUED"});
    send({"EXEC"}, {"-EXECABORT"});
  }

  void send_final_reads() {
    if (std::exchange(watched_, nullptr)) send({"UNWATCH"}, {"+OK"});
    for (Tag& tag : store_.tags) {
      if (tag.final_read != Tag::FinalRead::Due) continue;
      tag.final_read = Tag::FinalRead::Open;
      const RedisOperation reads{tag.keys.read_all(), true};
      send({"MULTI"}, {"+OK"});
      for (const RedisCommand& read : reads.commands) send(read, {"+QUEUED"});
      send({"EXEC"}, {.tag = &tag, .operation = reads, .is_final_read = true});
    }
  }

  /// Moves bytes in both directions until neither side can go on.
  void exchange() {
    for (bool progress = true; progress;) {
      progress = sendable_ > 0 && session_->wants_input();
      if (progress) {
        session_->receive(std::string_view(unsent_).substr(0, sendable_));
        unsent_.erase(0, std::exchange(sendable_, 0));
      }
      for (; session_->can_run(); progress = true) session_->run();
      for (;; progress = true) {
        const std::size_t size = resp::value_size(session_->output());
        if (size == 0) break;
        receive(std::string(session_->output().substr(0, size)));
        session_->sent(size);
      }
    }
  }

  void receive(std::string reply) {
    if (expected_.empty() || !reply.starts_with(expected_.front().prefix))
      return run_.fail(fmt::format("the Redis gateway of {} replied \"{}\" instead of {}",
                                   server_.settings.agent, base::shown(reply),
                                   expected_.empty() ? "nothing" : expected_.front().prefix));
    Expected done = std::move(expected_.front());
    expected_.pop_front();
    if (!done.tag) return;
    constexpr std::array kWithoutEffect{"CLUSTERDOWN", "EXECABORT", "NOTEXECUTED", "OOM"};
    const std::string_view code = error_code(reply);
    if (code == "TIMEOUT") return abandon(std::move(done));
    if (std::ranges::count(kWithoutEffect, code) > 0) {
      if (done.is_final_read) done.tag->final_read = Tag::FinalRead::Due;
      return;
    }
    if (done.operation.watch != 0 && done.operation.is_transaction) {
      const bool is_aborted = reply == "*-1\r\n";  // which is always safe
      ++run_.coverage.states[is_aborted ? kWatchFailed : kWatchHeld];
      if (is_aborted) return;
    }
    ++run_.coverage.operations;
    if (done.operation.is_transaction) ++run_.coverage.states[kCommitted];
    if (done.is_final_read) done.tag->final_read = Tag::FinalRead::Done;
    done.operation.returned = ++store_.moment;
    done.operation.answered_at = wall_time();
    done.operation.reply = std::move(reply);
    record(std::move(done));
  }

  /// The outcome is unknown.
  void abandon(Expected open) {
    if (open.is_final_read) {
      open.tag->final_read = Tag::FinalRead::Due;
    } else if (open.tag) {
      ++run_.coverage.states[kUnknownOutcome];
      open.tag->issued_left = 0;
      record(std::move(open));
    }
  }

  void record(Expected done) { done.tag->history.push_back(std::move(done.operation)); }

  void disconnect() {
    for (Expected& open : std::exchange(expected_, {})) abandon(std::move(open));
    session_.reset();
    watched_ = nullptr;
    unsent_.clear();
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  RedisStore& store_;
  const app::WorkloadContext context_;
  CheckedCalls calls_;
  gateways::RespServer server_;
  std::optional<gateways::RespSession> session_;
  std::uint64_t connection_ = 0;
  Tag* watched_ = nullptr;
  std::int64_t watch_ = 0;  // names that WATCH
  std::string unsent_;
  std::size_t sendable_ = 0;    // of those, before the next tick
  bool reads_promptly_ = true;  // otherwise at the next tick
  std::deque<Expected> expected_;
};

class RedisClients final : public Plugin {
 public:
  explicit RedisClients(ServiceRun& run) : run_(run) {
    for (const std::string& agent : redis_stores(run)) stores_[agent];
    if (stores_.empty()) return;
    for (const char* name : {kCommitted, kWatchHeld, kWatchFailed, kUnknownOutcome, kDisconnected})
      run.coverage.states[name];
  }

  void started(SimulatedBox& box) override {
    for (auto& [agent, store] : stores_)
      box.add(std::make_unique<RedisClient>(run_, box, agent, store));
  }

  void restoring(const std::string& agent, std::uint64_t token) override {
    if (stores_.contains(agent)) stores_[agent].restores.emplace(token, ++stores_[agent].moment);
  }

  void restored(const std::string& agent, std::uint64_t token,
                const std::vector<cluster::Image>& images) override {
    if (!stores_.contains(agent)) return;
    RedisStore& store = stores_[agent];
    StoreCopy copy(images);
    for (Tag& tag : store.tags)
      tag.history.push_back({.commands = tag.keys.rebuild_from(copy),
                             .connection = token,
                             .invoked = store.restores.at(token),
                             .returned = ++store.moment,
                             .reply = std::string(resp::kOk),
                             .is_restore = true});
  }

  std::optional<std::string> pending() const override {
    for (const auto& [agent, store] : stores_)
      for (const Tag& tag : store.tags)
        if (tag.final_read != Tag::FinalRead::Done &&
            run_.groups.layout().spec.agents.contains(agent))
          return fmt::format("the Redis gateway of {} does not answer for {}", agent,
                             tag.keys.key(0));
    return std::nullopt;
  }

  void finish() override {
    for (const auto& [agent, store] : stores_)
      for (const Tag& tag : store.tags) {
        const RedisVerdict outcome =
            tag.history.size() > kRedisOperationsMax
                ? RedisVerdict{history::Verdict::Undecided}
                : check_redis_history(tag.history, deadline_tolerance(run_, agent) + kRounding);
        if (outcome.verdict == history::Verdict::Undecided) ++run_.coverage.states[kUndecided];
        if (outcome.verdict == history::Verdict::NotLinearizable)
          return run_.fail(fmt::format("the Redis history of {} is not linearizable: {}", agent,
                                       outcome.explanation));
      }
  }

  std::string describe() const override {
    std::string lines;
    for (const auto& [agent, store] : stores_)
      lines +=
          fmt::format("checked: Redis commands and transactions are linearizable ({})\n", agent);
    return lines;
  }

 private:
  ServiceRun& run_;
  std::map<std::string, RedisStore> stores_;  // by agent
};

}  // namespace

std::set<std::string> redis_stores(ServiceRun& run) {
  std::set<std::string> agents;
  for (const config::Configuration& file : run.scenario.files)
    for (const config::Gateway& gateway : file.gateways) {
      const config::PhysicalId id = run.id_of(gateway.to);
      const app::AgentKind& kind = run.kind_of(id);
      // A kind that is derived from the store may have other commands, or invariants on its keys.
      if (gateway.protocol == "resp" && is_checked_store(run, id) &&
          kind.type.name == kind.type.protocol && !kind.promises)
        agents.insert(gateway.to);
    }
  return agents;
}

std::unique_ptr<Plugin> make_redis_clients(ServiceRun& run) {
  return std::make_unique<RedisClients>(run);
}

}  // namespace ovid::service_sim
