#include "agents/kvs/script.hpp"

#include <array>
#include <span>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/lua/interpreter.hpp"
#include "agents/kvs/rules.hpp"
#include "core/agent/scripting.hpp"

namespace ovid::agents {
namespace redis {
namespace {

#ifdef OVID_HAS_LUA
class ScriptHost final : public lua::Host {
 public:
  ScriptHost(Transaction& txn, agent::SlotRange slots, bool may_write)
      : txn_(txn), slots_(slots), may_write_(may_write) {}

  std::optional<std::string> call(const Arguments& args, bool resp3) override {
    const Command* const command = find_command(args[0], txn_.settings().level);
    if (command == nullptr && omitted_feature(args[0])) return unsupported(args[0]);
    if (command == nullptr || command->arity_of(args) == 0)
      return resp::error("ERR Unknown Redis command called from script");
    if (!command->accepts(args))
      return resp::error("ERR Wrong number of args calling Redis command from script");
    if (command->name == "info" || command->name == "command") return unsupported(command->name);
    if (command->has(kNoScript | kInternal) || command->run == nullptr)
      return resp::error("ERR This Redis command is not allowed from script");
    if (command->keys.follow_streams && find_read_option(args, "block") != 0)
      return resp::error(
          fmt::format("ERR {} command is not allowed with BLOCK option from scripts", args[0]));
    if (command->has(kWrite) && !may_write_)
      return resp::error("ERR Write commands are not allowed from read-only scripts.");
    if (!may_touch(*command, args))
      return fail("CROSSSLOT with shards, a script may touch only the hash slot of its KEYS");
    const std::size_t start = txn_.reply_size();
    txn_.set_resp3(resp3);
    command->run(args, txn_);
    if (txn_.failed()) return std::nullopt;
    return txn_.take_reply(start);
  }

  bool charge(std::size_t work) override {
    txn_.charge(work);
    return !txn_.failed();
  }
  std::uint64_t random() override { return txn_.random(); }

 private:
  /// For what Redis would have executed: the script cannot expect it to fail halfway.
  std::nullopt_t fail(std::string_view error) {
    txn_.fail(resp::error(fmt::format("{}; it had no effect", error)));
    return std::nullopt;
  }

  std::nullopt_t unsupported(std::string_view name) {
    return fail(fmt::format("ERR the script calls '{}', which Ovid does not support there", name));
  }

  bool may_touch(const Command& command, const Arguments& args) const {
    if (txn_.settings().owns_all_slots) return true;
    std::optional<agent::SlotRange> touched;
    include_slots(touched, command, args);
    return !touched || touched == slots_;
  }

  Transaction& txn_;
  const agent::SlotRange slots_;  // empty without keys
  const bool may_write_;
};

lua::Edition edition_at(agent::Level level) {
  const redis::Rules rules = redis::rules_of(level);
  if (rules.has_portable_math) return lua::Edition::Portable;
  return rules.revises_scripts ? lua::Edition::Revised : lua::Edition::Original;
}

void run_script(const Arguments& args, bool may_write, Transaction& txn) {
  const auto count = static_cast<std::size_t>(resp::parse_integer(args[2]).value_or(0));
  const auto keys = std::span(args).subspan(3, count);
  const lua::Script script{args[1], keys, std::span(args).subspan(3 + keys.size()), txn.resp3(),
                           edition_at(txn.settings().level)};
  std::optional<agent::SlotRange> slots;
  for (const std::string_view key : keys) include_key(slots, key);
  ScriptHost host(txn, slots.value_or(agent::SlotRange{0, 0}),
                  may_write && !lua::declares_no_writes(script.body));
  const Database selected = txn.database();
  const lua::Outcome outcome = lua::run(script, host);
  txn.select(selected);
  txn.set_resp3(script.resp3);
  if (!outcome.aborted)
    txn.reply(outcome.reply);
  else if (txn.work_left() < 0)
    txn.fail(resp::error("ERR the script exceeds the work limit; it had no effect"));
  else if (!txn.failed())
    txn.fail(outcome.reply);
}
#endif

template <bool kMayWrite>
void eval(const Arguments& args, Transaction& txn) {
  if (!txn.settings().runs_scripts) return txn.fail(std::string(kScriptsOffError));
  if (const auto error = key_count_error(args)) return txn.reply(*error);
  if (const auto& obstacle = script_obstacle())
    throw agent::ScriptsUnavailable(fmt::format(
        "the store has to run a script, but {}; use a build for which `ovid features` shows "
        "`scripts yes`",
        *obstacle));
#ifdef OVID_HAS_LUA
  run_script(args, kMayWrite, txn);
#endif
}

}  // namespace

Commands script_commands() {
  constexpr KeySpec kCounted{.count_at = 2};
  static constexpr std::array<Command, 5> kRows{{
      {"eval", -3, kCounted, kWrite | kNoScript | kMayPublish, eval<true>},
      {"eval_ro", -3, kCounted, kLogged | kNoScript, eval<false>},
      {"evalsha", -3, kCounted, kInternal, nullptr},
      {"evalsha_ro", -3, kCounted, kInternal, nullptr},
      {"script", -2, kNoKeys, kInternal, nullptr},
  }};
  return kRows;
}

}  // namespace redis

std::optional<std::string> key_count_error(const resp::Arguments& args) {
  const auto count = resp::parse_integer(args[2]);
  if (!count) return std::string(resp::kNotAnInteger);
  if (*count < 0) return resp::error("ERR Number of keys can't be negative");
  if (*count > std::ssize(args) - 3)
    return resp::error("ERR Number of keys can't be greater than number of args");
  return std::nullopt;
}

#ifdef OVID_HAS_LUA
const std::optional<std::string>& script_obstacle() {
  static const auto kObstacle = []() -> std::optional<std::string> {
    const auto difference = lua::nonconformity();
    if (!difference) return std::nullopt;
    return fmt::format("this program's Lua does not conform ({})", *difference);
  }();
  return kObstacle;
}

std::optional<std::string> script_syntax_error(std::string_view body) {
  return script_obstacle() ? std::nullopt : lua::syntax_error(body);
}
#else
const std::optional<std::string>& script_obstacle() {
  static const std::optional<std::string> kObstacle = "this program was built without Lua";
  return kObstacle;
}

std::optional<std::string> script_syntax_error(std::string_view /*body*/) {
  return std::nullopt;
}
#endif

}  // namespace ovid::agents
