// Fuzzes the Redis gateway with the store behind it. An input is one byte, the size of the chunks
// in which the rest arrives, followed by a client's byte stream.

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "input.hpp"

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/script.hpp"
#include "ovid/agent/recorder.hpp"
#include "runtime/gateways/protocol/resp_session.hpp"

namespace ovid::fuzz {
namespace {

class SmallStore final : public cluster::Calls {
 public:
  base::ClientId connect(std::string, OnResult on_result, base::Duration) override {
    clients_.push_back(std::move(on_result));
    return {clients_.size()};
  }
  void call(base::ClientId client, std::string_view request) override {
    requests_.emplace_back(client, request);
  }
  base::ClientId listen(std::string, OnNotice on_notice) override {
    on_notice_ = std::move(on_notice);
    return {};
  }
  agent::Level level() const override { return agent::kStreamsLevel; }
  void disconnect(base::ClientId) override {}

  void end_turn() {
    for (const auto& [client, request] : std::exchange(requests_, {}))
      clients_[client.value - 1]({cluster::Outcome::Replied, execute(request)});
    for (const std::string& text : std::exchange(notices_, {}))
      if (text.starts_with("l\x10"))
        on_notice_({cluster::Notice::Kind::Text, text});  // UNSUBSCRIBE waits for it
  }

  std::string execute(std::string_view request) {
    constexpr std::size_t kCapacity = 1000;
    const Exact message(request);
    const agent::Scope scope = agents::redis_scope(message.view());
    check(scope.slots.first < scope.slots.end, "a scope is never empty");
    const auto outside = [&] {
      return contents({0, scope.slots.first}) + contents({scope.slots.end});
    };
    const std::string before = contents({});
    const std::string outside_before = outside();
    ++steps_;
    clock_.set_time({std::chrono::seconds(steps_), std::chrono::seconds(steps_)});
    agents::Transaction transaction(keyspace_, {.capacity = kCapacity,
                                                .level = level(),
                                                .clock = &clock_,
                                                .owns_all_slots = false,
                                                .runs_scripts = !agents::script_obstacle()});
    std::string reply = agents::execute_redis(message.view(), transaction);
    notices_.insert(notices_.end(), transaction.notices().begin(), transaction.notices().end());
    check(outside() == outside_before, "writes stay within their scope");
    check(keyspace_.bytes() <= kCapacity, "the capacity holds");
    const bool has_failed_script =
        reply.find(" script: ") != std::string::npos;  // keeps its writes
    if (scope.read_only || (reply.starts_with('-') && !has_failed_script))
      check(contents({}) == before, "reads and failed requests have no effect");
    return reply;
  }

 private:
  std::string contents(agent::SlotRange slots) const {
    return base::flatten(keyspace_.share(slots));
  }

  agents::Keyspace keyspace_;
  agent::Recorder clock_;
  OnNotice on_notice_;
  std::vector<std::string> notices_;
  int steps_ = 0;
  std::vector<OnResult> clients_;
  std::vector<std::pair<base::ClientId, std::string>> requests_;
};

std::string replies_to(std::string_view stream, std::size_t chunk) {
  SmallStore store;
  gateways::RespServer server(store, {.box = "a", .agent = "kv", .splits_commands = true});
  server.begin_turn({});
  gateways::RespSession session(server, 1, [] {});
  std::string replies;
  while (!session.finished()) {
    if (session.wants_input()) {
      session.receive(stream.substr(0, chunk));
      stream.remove_prefix(std::min(chunk, stream.size()));
    }
    if (!session.can_run() && server.waiters.count() > 0) session.hang_up();
    check(session.can_run(), "the session makes progress");
    session.run();
    server.end_turn();
    store.end_turn();
    replies += session.output();
    session.sent(session.output().size());
  }
  return replies;
}

/// With a limit that short inputs can exceed.
void parse_with_limit(std::string_view stream, std::size_t limit) {
  using Status = gateways::RespParser::Status;
  gateways::RespParser parser;
  resp::Arguments arguments;
  for (;;) {
    const Status status = parser.parse(stream, limit);
    if (status == Status::Incomplete || status == Status::Invalid) return;
    std::string_view command = parser.text();
    if (status == Status::Command)
      check(command.size() <= limit && resp::take_command(command, arguments) && command.empty() &&
                arguments == parser.arguments(),
            "commands are well-formed and within the limit");
  }
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ovid::fuzz;
  Input input(data, size);
  const std::size_t chunk = input.byte() + 1U;
  const std::string_view stream = input.rest();
  const std::string replies = replies_to(stream, chunk);
  const bool shows_buffers =
      replies.find("total_net_") != std::string::npos || replies.find("omem=") != std::string::npos;
  check(replies == replies_to(stream, size) || shows_buffers, "chunking does not affect replies");
  parse_with_limit(stream, 20 + chunk);
  SmallStore().execute(stream);  // as from `ovid call`
  return 0;
}
