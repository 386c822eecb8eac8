#pragma once

// A shard whose type Box is a workflow with the signals `take` and `note`, and no library.

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "test_shard.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/entities/workflows/workflow_text.hpp"

namespace ovid::entities {

/// Box/a is the workflow. Each handler that returns is noted in `handled`.
class WorkflowShard : public testing::Test {
 protected:
  static constexpr const char* kReceive = R"({"kind":"receive","name":"take"})";
  static constexpr const char* kWithin = R"({"kind":"task"},{"kind":"first","name":"0"})";

  explicit WorkflowShard(config::Attributes attributes = {}) : shard(std::move(attributes)) {
    Schema::Type& type = const_cast<Schema&>(shard.application->schema()).types.at(0);
    type.is_workflow = true;
    type.methods.at(0).starts_workflow = true;
    type.methods.at(2).access = Schema::Access::Public;
    for (const char* name : {"note", "cancel"})
      type.methods.push_back({name, name, Schema::Access::Public});
    for (const char* name : {"take", "note", "cancel", kReplyMethod, kTimeoutMethod, kCancelMethod})
      shard.application->behaviors[name] = [this](const Event& event, Environment&,
                                                  Outcome& outcome) { handle(event, outcome); };
  }

  /// Lets Box/a come to a wait, with this journal and a timeout of a minute.
  void wait_at(const std::string& journal, const std::function<void(Outcome&)>& more = {}) {
    state = R"({"#workflow":{"format":1,"arguments":[],"journal":[)" + journal + "]}}";
    shard.application->on_act([this, more](Outcome& outcome) {
      outcome.state = state;
      outcome.timers = {{kTimeoutMethod, "[]", std::chrono::seconds(60)}};
      outcome.awaited = "something";
      if (more) more(outcome);
    });
    ASSERT_EQ(shard.request("Box/a/act"), "ok null");
  }
  void wait_for_task() {
    wait_at(kWithin, [](Outcome& outcome) {
      const Continuation reply{kReplyMethod, R"([0,"work"])"};
      outcome.tasks = {{"work", "[]", reply, reply}};
    });
  }
  Item task() { return shard.visit(Visit::Subject::Tasks).at(0); }
  std::string finish_task() {
    return shard.request(Finish{
        partition_of("a"), task().sequence, {TaskResult::End::Returned, "7"}, task().task_id, 1});
  }
  /// Delivers a send to Box/a, and returns whether its lane has accepted it.
  bool send(const std::string& method, const std::string& arguments = "[]",
            const std::string& sender = "p", std::uint64_t run = 0) {
    const std::uint64_t number = sent_[sender] + 1;
    const std::string message =
        cluster::encode(Outgoing{Message{{Event::Cause::Send, {"Box", "a"}, method, arguments},
                                         {"Box", sender},
                                         number,
                                         number,
                                         1,
                                         run}});
    const bool is_accepted = shard.request(Deliver{partition_of("a"), {message}}) == "ok 1";
    if (is_accepted) sent_[sender] = number;
    return is_accepted;
  }
  void correct_the_code() {
    bugs.clear();
    shard.start(++version_);
    shard.advance(std::chrono::seconds(20));
  }
  std::vector<Message> outbox() const {
    std::vector<Message> all;
    shard.stored.scan(prefix_of(Space::Outbox), {}, [&](table::Table::Entry entry) {
      const auto outgoing = cluster::decode_stored<Outgoing>(entry.value);
      if (const auto* message = std::get_if<Message>(&outgoing)) all.push_back(*message);
      return true;
    });
    return all;
  }

  TestShard shard;
  std::string state;                    ///< Every handler stores this.
  std::map<std::string, Outcome> bugs;  ///< These methods have such an outcome instead.
  std::function<void(const Event&, Outcome&)> on_event;
  std::string handled;

 private:
  void handle(const Event& event, Outcome& outcome) {
    if (const auto bug = bugs.find(event.method); bug != bugs.end()) {
      outcome = bug->second;
      return;
    }
    outcome.state = state;
    if (event.method != "note") outcome.timers = {{kTimeoutMethod, "[]"}};
    if (on_event) on_event(event, outcome);
    if (outcome.end != Outcome::End::Returned) return;
    const bool is_plain = is_hidden(event.method) || event.arguments.size() <= 2;
    handled += fmt::format("{}{} ", event.method, is_plain ? "" : event.arguments);
  }

  std::map<std::string, std::uint64_t> sent_;
  std::uint32_t version_ = 1;
};

}  // namespace ovid::entities
