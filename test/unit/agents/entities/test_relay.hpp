#pragma once

// A relay with the one shard that serves all partitions, and with attempts that the test ends.

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "test_shard.hpp"
#include <gtest/gtest.h>

#include "agents/entities/relay/relay.hpp"

namespace ovid::entities {

class ManualRunner final : public TaskRunner {
 public:
  bool is_ready() const override { return is_up; }
  bool start(const TaskAttempt& attempt, OnResult on_result) override {
    if (attempt.entity.key == refused_key) return false;
    attempts.emplace_back(attempt, std::move(on_result));
    return true;
  }
  void cancel(const std::string& task_id) override { cancelled.insert(task_id); }

  std::deque<std::pair<TaskAttempt, OnResult>> attempts;
  std::set<std::string> cancelled;
  bool is_up = true;
  std::string refused_key;
};

class EntityRelay : public testing::Test, public cluster::Calls {
 protected:
  EntityRelay() { fail_over(); }
  ~EntityRelay() override {
    relay.reset();
    drain.reset();
  }

  base::ClientId connect(std::string, OnResult on_result, base::Duration) override {
    clients_[++last_client_] = std::move(on_result);
    return {last_client_};
  }
  void call(base::ClientId client, std::string_view request) override {
    if (!silent.contains(partition_of(*parse_request(request))))
      open_.emplace_back(client.value, request);
  }
  base::ClientId listen(std::string, OnNotice) override { return {}; }
  void disconnect(base::ClientId client) override { clients_.erase(client.value); }

  void fail_over() { relay = make_relay(parts, shard.application, runner); }
  void hand_over() {
    drain = relay->retire(drain_time);
    fail_over();
  }
  void work(const cluster::SlotSet& served) {
    cluster::TaskClaims claims;
    if (drain) drain->add_to(claims);
    relay->attempts().add_to(claims);
    for (const cluster::OutboxId id : claims.running)
      if (relay->has_ended(id, shard.stored)) claims.ended.insert(id);
    relay->work({.committed = shard.stored,
                 .served = served,
                 .claims = claims,
                 .elapsed = shard.elapsed - timestamp_age,
                 .drain_time = drain_time,
                 .wall_clock = shard.peek_time().unix_time});
    if (drain) drain->work(claims);
  }
  void repeat_reply(const std::string& text) {
    clients_.at(last_client_)({cluster::Outcome::Replied, text});
  }
  void serve_requests() {
    for (const auto& [client, request] : std::exchange(open_, {})) {
      cluster::Result result{cluster::Outcome::Replied, shard.request(std::string_view(request))};
      if (loses_replies) result = {cluster::Outcome::Unknown};
      if (clients_.contains(client)) clients_.at(client)(result);
    }
  }
  void run_for(base::Duration duration) {
    for (const base::Duration end = shard.elapsed + duration; shard.elapsed < end;) {
      work(shard.served);
      serve_requests();
      shard.advance(std::chrono::milliseconds(50));
    }
  }
  void start_task(const std::string& key, const std::string& arguments = "[]") {
    act(key,
        {.tasks = {{"work", arguments, Continuation{"done", "[]"}, Continuation{"failed", "[]"}}}});
  }
  /// Runs a step with the tasks, cancellations and deletion of `effects`.
  void act(const std::string& key, const Outcome& effects) {
    shard.application->on_act([effects](Outcome& outcome) {
      outcome.tasks = effects.tasks;
      outcome.cancellations = effects.cancellations;
      outcome.deletes = effects.deletes;
    });
    shard.request("Box/" + key + "/act");
  }

  TestShard shard;
  const std::shared_ptr<ManualRunner> runner = std::make_shared<ManualRunner>();
  cluster::Relay::Parts parts{*this,
                              "app",
                              "type",
                              [this] { return base::Time(shard.elapsed); },
                              [](base::Severity, const std::string&) {},
                              cluster::code_id(1, 1)};
  std::unique_ptr<cluster::Relay> relay;
  std::unique_ptr<cluster::Drain> drain;
  base::Duration drain_time{};
  base::Duration timestamp_age{};
  std::set<Partition> silent;
  bool loses_replies = false;

 private:
  std::map<std::uint64_t, OnResult> clients_;
  std::vector<std::pair<std::uint64_t, std::string>> open_;
  std::uint64_t last_client_ = 0;
};

}  // namespace ovid::entities
