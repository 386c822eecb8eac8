#include "app/commands/inspect/recorded_calls.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/resp.hpp"
#include "agents/kvs/store_operation.hpp"
#include "analysis/history/recorder.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/words.hpp"
#include "core/record/codec.hpp"

namespace ovid::app {
namespace {

using CallEvent = observe::AgentEvent;

std::set<std::string> checked_agents(const record::AgentEvents& events, std::string_view list) {
  std::set<std::string> called;
  for (const CallEvent& each : events.all)
    if (each.kind == CallEvent::Kind::Invoke) called.insert(each.agent);
  if (list.empty() && called.size() > 1)
    throw base::CannotStart(fmt::format(
        "several agents were called; name those that form one store, such as --agents {}",
        fmt::join(called, ",")));
  if (list.empty()) return called;
  std::set<std::string> named;
  for (; !list.empty(); list = base::halves_of(list, ',').second) {
    const std::string name(base::halves_of(list, ',').first);
    if (!called.contains(name))
      throw base::CannotStart(fmt::format("--agents: no calls of {}; the recordings have {}", name,
                                          fmt::join(called, ", ")));
    named.insert(name);
  }
  return named;
}

/// A truncated text cannot be compared.
bool may_be_truncated(const CallEvent& event) {
  return event.text.size() >= record::kAgentTextBytesMax;
}

class CallHistory {
 public:
  void invoke(const CallEvent& event) {
    const std::string& request = event.text;
    std::optional<history::Operation> operation;
    if (request.starts_with('*'))
      operation = redis_operation(event);
    else if (request == "read")
      operation = {.kind = history::Kind::Get, .key = ""};
    else if (request.starts_with("write "))
      operation = {.kind = history::Kind::Put, .key = "", .value = request.substr(6)};
    else
      operation = operation_of(agents::read_typed_request(request));
    if (!operation) return;
    if (may_be_truncated(event)) skipped_.insert(operation->key);
    operation->client = clients_.try_emplace(event.peer, clients_.size()).first->second;
    operation->invoked = event.at.value_or(base::Duration()).count();
    open_[event.id] = {recorder_.invoke(*std::move(operation)), request.starts_with('*')};
  }

  void finish(const CallEvent& event) {
    const auto open = open_.extract(event.id);
    if (!open || event.kind == CallEvent::Kind::Abandon) return;
    const auto [id, is_redis] = open.mapped();
    const std::string key = recorder_.history().operations[id].key;
    std::string_view reply = event.text;
    if (event.kind == CallEvent::Kind::Refuse ||
        reply.starts_with(is_redis ? "-" : "the store is full"))
      return recorder_.fail(id);
    if (may_be_truncated(event)) skipped_.insert(key);
    history::Value value;
    if (!is_redis) {
      const bool is_null = reply.empty() || reply == "None" || reply == "null" || reply == "none";
      if (reply != agents::text_for_people("none") && !(key.empty() && is_null)) value = reply;
    } else if (const auto size = resp::take_header(reply, '$')) {
      value = reply.substr(0, *size);
    }
    recorder_.complete(id, event.at.value_or(base::Duration()).count(), std::move(value),
                       event.text == (is_redis ? ":1\r\n" : agents::text_for_people("ok")));
  }

  RecordedCalls result() const {
    RecordedCalls calls{recorder_.history(), {}};
    std::erase_if(calls.history.operations, [&](const history::Operation& each) {
      if (skipped_.contains(each.key)) calls.skipped_keys.insert(each.key);
      return skipped_.contains(each.key) || (each.kind == history::Kind::Get && !each.returned);
    });
    return calls;
  }

 private:
  std::optional<history::Operation> redis_operation(const CallEvent& event) {
    std::string_view rest = event.text;
    resp::Arguments words;
    bool is_whole = resp::take_command(rest, words);
    if (is_whole && words.size() == 3 && words[0] == "#" && words[1] == "0")
      is_whole = resp::take_command(rest, words);  // the envelope only selects RESP3
    if (!is_whole) throw base::CannotStart("cannot check a Redis command of more than 64 KiB");
    const auto is = [&](std::string_view name, std::size_t size) {
      return words.size() == size && resp::is_keyword(words[0], name);
    };
    using history::Kind;
    if (is("get", 2)) return {{.kind = Kind::Get, .key = std::string(words[1])}};
    if (is("del", 2)) return {{.kind = Kind::Delete, .key = std::string(words[1])}};
    if (is("set", 3))
      return {{.kind = Kind::Put, .key = std::string(words[1]), .value = std::string(words[2])}};
    if (agents::redis_scope(event.text).read_only) return std::nullopt;
    for (rest = event.text; resp::take_command(rest, words); words.clear()) {
      for (const std::string_view name : {"flushall", "flushdb", "swapdb"})
        if (resp::is_keyword(words[0], name))
          throw base::CannotStart("cannot check a history with FLUSHALL, FLUSHDB or SWAPDB");
      for (std::size_t i = 1; i < words.size(); ++i) skipped_.emplace(words[i]);
    }
    return std::nullopt;
  }

  history::Recorder recorder_;
  std::map<std::string, std::int64_t> clients_;
  std::map<std::uint64_t, std::pair<std::size_t, bool>> open_;  // the operation; whether of Redis
  std::set<std::string> skipped_;
};

}  // namespace

RecordedCalls calls_of(const record::AgentEvents& events, const std::string& agents) {
  if (events.lacks_calls)
    throw base::CannotStart("a recording has lost calls; record with a larger --record-mb");
  const std::set<std::string> checked = checked_agents(events, agents);
  CallHistory history;
  for (const CallEvent& each : events.all) {
    if (each.kind < CallEvent::Kind::Invoke || !checked.contains(each.agent)) continue;
    if (each.kind == CallEvent::Kind::Invoke)
      history.invoke(each);
    else
      history.finish(each);
  }
  RecordedCalls calls = history.result();
  if (calls.history.operations.empty())
    throw base::CannotStart(
        "the recordings contain no calls that can be checked: GET, SET or DEL of Redis; get, put, "
        "cas or delete; read or write");
  return calls;
}

}  // namespace ovid::app
