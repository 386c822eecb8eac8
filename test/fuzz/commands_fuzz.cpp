// Fuzzes every row of the store's command table. An input is a series of requests, each of them
//
//   a byte     bit 0: RESP3; bit 1: database 1; bits 2 and 3: the number of commands in a
//              transaction, or 0 for a single one; bits 4 to 7: the milliseconds that pass
//   commands   two bytes for the row, one for the number of optional arguments, and one for each
//              argument: the index of a word, or 240 + the number of bytes that follow
//
// A replica, which keeps restarting from its snapshot, must give the same replies.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>
#include <vector>

#include "input.hpp"

#include "agents/kvs/command.hpp"
#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/script.hpp"
#include "core/base/words.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::fuzz {
namespace {

namespace redis = agents::redis;

constexpr std::size_t kCapacity = 4000;
constexpr std::size_t kKeyWords = 6;

const std::vector<std::string_view>& vocabulary() {
  static const std::vector<std::string_view> kWords = [] {
    std::vector<std::string_view> words;
    for (std::string_view left =
             "a b {a}1 h l z 0 1 2 -1 0 1 2 -1 3 20 1.5 inf -inf (1 [a (b - + * "
             "9223372036854775807 -9223372036854775808 nx xx gt lt ch incr get ex px exat pxat "
             "keepttl persist ifeq db replace usage samples match count type len idx withmatchlen "
             "minmatchlen left right before after rank maxlen min max rev byscore bylex limit "
             "withscores withvalues weights aggregate sum channels numsub numpat "
             "return(redis.call(unpack(ARGV))) set del";
         !left.empty(); left = base::first_word(left).second)
      words.push_back(base::first_word(left).first);
    return words;
  }();
  return kWords;
}

const redis::Command& take_row(Input& input) {
  for (std::size_t index = input.number(2);;) {
    for (const redis::Family& family : redis::families()) {
      if (index < family.commands.size()) return family.commands[index];
      index -= family.commands.size();
    }
  }
}

std::string take_command(Input& input, const redis::Command& row) {
  const int count = std::abs(row.arity) + input.byte() % (row.arity < 0 ? 7 : 1);
  std::string text = resp::header('*', static_cast<std::size_t>(count)) + resp::bulk(row.name);
  for (int i = 1; i < count; ++i) {
    const std::size_t word = input.byte();
    const std::size_t choices = i == row.keys.first ? kKeyWords : vocabulary().size();
    resp::append_bulk(text, word >= 240 ? input.take(word - 240) : vocabulary()[word % choices]);
  }
  return text;
}

bool is_one_reply(std::string_view reply) {
  for (std::size_t left = 1; left > 0; --left) {
    std::string_view rest = reply;
    const char type = reply.empty() ? '\0' : reply.front();
    const auto number = resp::take_header(rest, type);
    const std::size_t bulk = number && type == '$' ? *number + 2 : 0;
    if (number && (type == '*' || type == '~' || type == '%'))
      left += *number * (type == '%' ? 2 : 1);
    const std::size_t line = reply.find("\r\n");
    if (line == std::string_view::npos || line + 2 + bulk > reply.size()) return false;
    reply.remove_prefix(line + 2 + bulk);
  }
  return reply.empty();
}

struct Replica {
  std::string execute(std::string_view message, agent::Effects& clock) {
    agents::Transaction transaction(keyspace, {.capacity = kCapacity,
                                               .level = 2,
                                               .clock = &clock,
                                               .owns_all_slots = false,
                                               .runs_scripts = !agents::script_obstacle()});
    return agents::execute_redis(Exact(message).view(), transaction);
  }
  void restart() {
    base::PieceStream pieces = keyspace.stream({}, {.is_packed = ++restarts % 2 == 0});
    pieces.append(keyspace.stream_progress());
    keyspace = {};
    while (!pieces.empty()) keyspace.restore(pieces.take().view());
  }
  std::string contents(agent::SlotRange slots) const {
    return base::flatten(keyspace.share(slots));
  }
  std::string outside(agent::SlotRange slots) const {
    return contents({0, slots.first}) + contents({slots.end});
  }

  agents::Keyspace keyspace;
  int restarts = 0;
};

void run_requests(Input input) {
  Replica leader;
  Replica follower;
  agent::Recorder clock;
  for (std::chrono::milliseconds now{}; !input.ended();) {
    const unsigned bits = input.byte();
    now += std::chrono::milliseconds(bits >> 4);
    clock.set_time({now, now});
    const unsigned queued = bits >> 2 & 3;
    std::string message =
        agents::encode_envelope({static_cast<agents::Database>(bits >> 1 & 1), (bits & 1) != 0});
    bool has_script = false;  // one that ends with an error keeps its writes
    if (queued > 0) message += resp::kMulti;
    for (unsigned i = 0; i < std::max(queued, 1U); ++i) {
      const redis::Command& row = take_row(input);
      has_script |= row.name.starts_with("eval");
      message += take_command(input, row);
    }
    if (queued > 0) message += resp::kExec;

    const agent::Scope scope = agents::redis_scope(message);
    const std::string before = leader.contents({});
    const std::string outside = leader.outside(scope.slots);
    const std::string reply = leader.execute(message, clock);
    check(is_one_reply(reply), "a request has one well-formed reply");
    check(leader.outside(scope.slots) == outside, "writes stay within their scope");
    check(leader.keyspace.bytes() <= kCapacity, "the capacity holds");
    if (scope.read_only || (reply.starts_with('-') && !has_script))
      check(leader.contents({}) == before, "reads and failed requests have no effect");
    check(follower.execute(message, clock) == reply, "replicas give the same reply");
    if (bits >> 4 != 15) continue;
    for (Replica* const each : {&leader, &follower})
      agents::Transaction(each->keyspace, {.clock = &clock}).sweep();
    follower.restart();
    check(follower.keyspace.bytes() == leader.keyspace.bytes(), "a snapshot has everything");
  }
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ovid::fuzz::run_requests({data, size});
  return 0;
}
