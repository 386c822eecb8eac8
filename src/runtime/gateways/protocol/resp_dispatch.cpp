// What a RespSession does with each command.

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/rules.hpp"
#include "agents/kvs/script.hpp"
#include "agents/kvs/sha1.hpp"
#include "runtime/gateways/protocol/resp_session.hpp"
#include "runtime/gateways/protocol/server_info.hpp"

namespace ovid::gateways {
namespace {

constexpr std::size_t kWatchedBytesMax = std::size_t{512} << 10;
constexpr std::size_t kTopicNameBytesMax = std::size_t{64} << 10;
/// What a watched key or a subscription is taken to need besides its name.
constexpr std::size_t kNameOverheadBytes = 48;
constexpr std::size_t kSha1HexBytes = 40;
constexpr std::string_view kClientGone = "the client has closed its side of the connection";

std::optional<agents::Database> parse_database(std::string_view text) {
  const auto index = resp::parse_integer(text);
  if (!index || *index < 0 || *index >= std::int64_t{agents::kDatabases}) return std::nullopt;
  return static_cast<agents::Database>(*index);
}

/// Returns whether clients choose a sentinel by the outcome of this command. Lettuce asks the next
/// one only if its handshake fails, which with RESP2 and a password has just AUTH and SETINFO. AUTH
/// must succeed, or redis-cli could not ask what is wrong.
bool probes_sentinel(Verb verb, const resp::Arguments& args) {
  if (verb == Verb::Client)
    return args.size() == 4 && resp::is_keyword(args[1], "setinfo") &&
           args[3].starts_with("Lettuce");
  return verb == Verb::Hello || verb == Verb::Ping || verb == Verb::Sentinel;
}

}  // namespace

void RespSession::dispatch(const resp::Arguments& args) {
  const agents::redis::Command* const row = agents::redis::find_command(args[0]);
  const GatewayCommand* const own = row ? find_gateway_command(*row) : nullptr;
  const auto is = [&](auto... verbs) { return own && ((own->verb == verbs) || ...); };
  if (server_.is_isolated()) schedule_closing();
  if (!connection_.authenticated() && !is(Verb::Auth, Verb::Hello, Verb::Quit, Verb::Reset)) {
    note_refusal(args);
    return reply(resp::error("NOAUTH Authentication required."));
  }
  if (own && !row->accepts(args)) {
    note_refusal(args);
    if (!is(Verb::Exec)) return reject(resp::arity_error(own->name));
    if (std::exchange(transaction_, std::nullopt)) watched_ = {};
    return reply(
        resp::error("EXECABORT Transaction discarded because of: wrong number of arguments for "
                    "'exec' command"));
  }
  if (subscription_count() > 0 && !connection_.uses_resp3() &&
      !is(Verb::Subscribe, Verb::Unsubscribe, Verb::Ping, Verb::Quit, Verb::Reset)) {
    note_refusal(args);
    return reply(resp::error(
        fmt::format("ERR Can't execute '{}': only (P)SUBSCRIBE, (P)UNSUBSCRIBE, PING, QUIT and "
                    "RESET are allowed while subscribed",
                    args[0].substr(0, 128))));
  }
  if (is(Verb::Eval, Verb::EvalSha, Verb::Script) &&
      server_.calls.refuses_scripts(server_.settings.agent))
    return reject(agents::kScriptsOffError);
  if (!own)
    submit(row, parser_.text(), args);
  else if (transaction_ && !is(Verb::Exec, Verb::Discard, Verb::Quit, Verb::Reset))
    queue(*own, args);
  else if (server_.is_isolated() && probes_sentinel(own->verb, args))
    turn_away(*own, args);
  else
    execute(*own, args);
}

/// Makes a client ask the next sentinel. Only a connection that ends without a reply does that for
/// all of them: some take a null as final, and others an error.
void RespSession::turn_away(const GatewayCommand& command, const resp::Arguments& args) {
  if (awaits_recovery()) {
    pace_ = Pace::Held;
    return;
  }
  begin_closing();
  if (command.verb == Verb::Ping)  // redis-py takes this code for a failed connection.
    reply(resp::error(fmt::format("LOADING {}", server_.sentinel.isolation_reason())));
  else if (command.verb == Verb::Sentinel && !server_.sentinel.asks_for_master(args))
    execute(command, args);
  else
    quit();
}

void RespSession::note_refusal(const resp::Arguments& args) {
  if (args.size() < 2) return;  // it names no key and no database
  watched_.failed |= resp::is_keyword(args[0], "watch");
  database_.is_refused |=
      resp::is_keyword(args[0], "select") && parse_database(args[1]) != database_.current;
}

void RespSession::execute(const GatewayCommand& command, const resp::Arguments& args) {
  switch (command.verb) {
    case Verb::Auth:
      return reply(connection_.auth(args));
    case Verb::Hello:
      return reply(connection_.hello(args));
    case Verb::Client:
      return reply(connection_.client(args));
    case Verb::Script:
      return reply(connection_.script(args));
    case Verb::Role:
      return reply("*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
    case Verb::Sentinel:
      return reply(server_.sentinel.answer(args, connection_.uses_resp3()));
    case Verb::Command:
      return reply(describe_commands(args, connection_.uses_resp3()));
    case Verb::Config:
    case Verb::Info:
      if (needs_statistics(args)) return call(agents::kStatisticsRequest, {Purpose::Statistics});
      return reply(describe_server(args, server_, connection_.uses_resp3(), std::nullopt));
    case Verb::Ping:
      if (args.size() > 2) return reply(resp::arity_error("ping"));
      if (subscription_count() > 0 && !connection_.uses_resp3())
        return reply(resp::command({"pong", args.size() == 2 ? args[1] : ""}));
      [[fallthrough]];
    case Verb::Echo:
      return reply(args.size() == 1 ? "+PONG\r\n" : resp::bulk(args[1]));
    case Verb::Quit:
      quit();
      unsubscribe_all();
      return reply(resp::kOk);
    case Verb::Reset:
      return reset();
    case Verb::Select:
      return select(args[1]);
    case Verb::Eval:
    case Verb::EvalSha:
      return evaluate(command, args);
    case Verb::Multi:
      transaction_ = Transaction{std::string(resp::kMulti)};
      database_.queued = database_.current;
      return reply(resp::kOk);
    case Verb::Exec:
      return exec();
    case Verb::Discard:
      if (!std::exchange(transaction_, std::nullopt))
        return reply(resp::error("ERR DISCARD without MULTI"));
      [[fallthrough]];
    case Verb::Unwatch:
      watched_ = {};
      return reply(resp::kOk);
    case Verb::Watch:
      return watch(args);
    case Verb::Subscribe:
    case Verb::Unsubscribe:
      return change_subscriptions(command, args);
  }
}

/// One of the gateway's commands, inside MULTI.
void RespSession::queue(const GatewayCommand& command, const resp::Arguments& args) {
  const Verb verb = command.verb;
  if (verb == Verb::Multi) return reply(resp::error("ERR MULTI calls can not be nested"));
  if (verb == Verb::Watch) return reply(resp::error("ERR WATCH inside MULTI is not allowed"));
  if (verb == Verb::Eval || verb == Verb::EvalSha) return evaluate(command, args);
  if (verb == Verb::Ping || verb == Verb::Echo) return enqueue(parser_.text(), false);
  if (verb == Verb::Select) return select(args[1]);
  if (verb == Verb::Unwatch)  // it only has to reply OK
    return enqueue(resp::command({"select", std::to_string(database_.queued)}), false);
  reject(resp::error("ERR Command not allowed inside a transaction"));
}

void RespSession::select(std::string_view index) {
  const auto database = parse_database(index);
  if (!database) {
    database_.is_refused = true;
    return reject(resp::parse_integer(index) ? "-ERR DB index is out of range\r\n"
                                             : resp::kNotAnInteger);
  }
  if (transaction_) {
    database_.queued = *database;
    transaction_->call.purpose = Purpose::Select;
    return enqueue(parser_.text(), false);
  }
  database_.current = *database;
  database_.is_refused = false;
  reply(resp::kOk);
}

bool RespSession::refuses_database() {
  if (database_.is_refused)
    reject(resp::error("ERR SELECT was refused; select a database from 0 to 15"));
  return database_.is_refused;
}

void RespSession::reset() {
  connection_.reset();
  transaction_.reset();
  watched_ = {};
  database_ = {};
  unsubscribe_all();
  reply("+RESET\r\n");
}

/// A command for the store; null if it is unknown. `text` is the encoding of `args`.
void RespSession::submit(const agents::redis::Command* command, std::string_view text,
                         const resp::Arguments& args) {
  namespace redis = agents::redis;
  if (command && command->has(redis::kInternal)) command = nullptr;
  if (const auto error = redis::check_command(command, args)) return reject(*error);
  if (refuses_database()) return;
  const bool writes = command->has(redis::kWrite);
  if (transaction_) return enqueue(text, writes);
  if (command->has(redis::kBlocking) &&
      (!command->keys.follow_streams || redis::find_read_option(args, "block") != 0))
    return begin_pop(*command, args);
  if (!server_.settings.splits_commands || !split(*command, args))
    call(text, {.writes = writes, .is_lookup = command->has(redis::kLookup)});
}

bool RespSession::split(const agents::redis::Command& command, const resp::Arguments& args) {
  if (const auto error = SplitCommand::refusal(command, args)) {
    reply(*error);
    return true;
  }
  SplitCommand whole;
  const std::vector<std::string> parts = whole.divide(command, args);
  if (parts.empty()) return false;
  splits_.push_back(std::move(whole));
  for (const std::string& part : parts)
    call(part, {Purpose::Part, command.has(agents::redis::kWrite)});
  return true;
}

void RespSession::evaluate(const GatewayCommand& command, const resp::Arguments& args) {
  agents::ScriptCache& scripts = server_.scripts;
  if (command.verb == Verb::Eval) {
    if (!scripts.find(agents::sha1_hex(args[1])) && !agents::key_count_error(args) &&
        !agents::script_syntax_error(args[1]))
      scripts.add(args[1]);
    return submit(agents::redis::find_command(args[0]), parser_.text(), args);
  }
  const std::string* const body = scripts.find(args[1]);
  if (!body) {
    const auto error =
        args[1].size() == kSha1HexBytes ? agents::key_count_error(args) : std::nullopt;
    return reject(error.value_or(resp::error("NOSCRIPT No matching script. Please use EVAL.")));
  }
  resp::Arguments expanded = args;
  expanded[0] = command.name.ends_with("_ro") ? "eval_ro" : "eval";
  expanded[1] = *body;
  std::string reference;
  if (transaction_ && agents::redis::rules_of(server_.calls.level()).resolves_script_references) {
    const auto [first, is_new] = transaction_->scripts.emplace(args[1], transaction_->call.queued);
    if (!is_new) expanded[1] = reference = agents::script_reference(first->second);
  }
  submit(agents::redis::find_command(expanded[0]), resp::command(expanded), expanded);
}

void RespSession::enqueue(std::string_view command, bool writes) {
  if (watched_.bytes + transaction_->commands.size() + command.size() + resp::kExec.size() >
      kRequestBytesMax)
    return reject(resp::error(
        fmt::format("ERR transaction exceeds the limit of {} bytes", kRequestBytesMax)));
  if (!transaction_->aborted) transaction_->commands += command;
  transaction_->call.writes |= writes;
  ++transaction_->call.queued;
  reply("+QUEUED\r\n");
}

void RespSession::exec() {
  auto ended = std::exchange(transaction_, std::nullopt);
  if (!ended) return reply(resp::error("ERR EXEC without MULTI"));
  const Watched watched = std::exchange(watched_, {});
  database_.is_refused |= ended->aborted && database_.queued != database_.current;
  if (ended->aborted)
    reply(resp::error("EXECABORT Transaction discarded because of previous errors."));
  else if (watched.failed)
    reply(connection_.null_array());
  else
    call(ended->commands += resp::kExec, ended->call, &watched);
}

void RespSession::watch(const resp::Arguments& args) {
  const bool fits =
      watched_.bytes + parser_.text().size() + args.size() * kNameOverheadBytes <= kWatchedBytesMax;
  watched_.failed |= !fits || database_.is_refused;
  if (!fits)
    reply(resp::error(
        fmt::format("ERR watched keys exceed the limit of {} bytes", kWatchedBytesMax)));
  else if (!refuses_database())
    call(parser_.text(), {Purpose::Watch});
}

/// Returns the reply for the client.
std::string RespSession::record_tokens(std::string reply) {
  const resp::Arguments& args = parser_.arguments();
  std::string_view rest = reply;
  if (resp::take_header(rest, '*') != args.size() - 1) {
    watched_.failed = true;
    return reply;
  }
  for (std::size_t i = 1; i < args.size(); ++i) {
    const auto token = resp::take_header(rest, ':');
    const auto [first, is_new] =
        watched_.tokens.try_emplace({database_.current, std::string(args[i])}, token.value_or(0));
    // So a logged transaction depends only on the client's latest WATCH of each key.
    watched_.failed |= token != first->second;
    if (is_new) watched_.bytes += args[i].size() + kNameOverheadBytes;
  }
  return std::string(resp::kOk);
}

bool RespSession::run_alone() {
  pace_ = open_.empty() ? Pace::Exclusive : Pace::Deferred;
  return open_.empty();
}

void RespSession::begin_pop(const agents::redis::Command& command, const resp::Arguments& args) {
  if (!run_alone()) return;
  if (withheld_) release(false);
  pop_.emplace(server_.waiters, connection_.id(), command, args, database_.current, server_.now());
  continue_pop();
}

void RespSession::continue_pop() {
  std::string last_reply;
  if (has_hung_up() && pop_->is_attempting()) {
    caller_.abandon();  // which withdraws the attempt, unless it has left the box
    const OpenCall attempt = open_.pop_front();
    held_bytes_ = 0;
    last_reply =
        resp::error(fmt::format("TIMEOUT outcome unknown: {}", kClientGone)) + attempt.followed_by;
  } else if (has_hung_up() && !pop_->wants_attempt() && pop_->failure().empty()) {
    last_reply =
        connection_.null_array();  // ioredis disconnects this way, and would report an error
  } else if (has_hung_up()) {
    last_reply = resp::error(fmt::format("NOTEXECUTED {}", kClientGone));
  } else if (pop_->has_timed_out()) {
    last_reply = pop_->failure().empty() ? connection_.null_array() : pop_->failure();
  } else if (const auto* const draining = std::get_if<Draining>(&lifecycle_)) {
    last_reply = resp::error(fmt::format("CLUSTERDOWN not executed: {}", draining->reason));
  } else {
    pop_->begin_attempt();
    return call(pop_->request(), {Purpose::Pop, pop_->writes()});
  }
  pop_.reset();
  pace_ = Pace::Free;
  answer({}, std::move(last_reply));
}

bool RespSession::keeps_waiting(const std::string& reply) {
  const bool has_ids = reply.starts_with(agents::redis::kWaitStatus);
  if (has_ids) pop_->replace_ids(std::string_view(reply).substr(agents::redis::kWaitStatus.size()));
  if (has_ids || reply == resp::kNull || reply == connection_.null_array())
    pop_->found_nothing();
  else if (reply.starts_with("-CLUSTERDOWN"))
    pop_->retry_later(reply, server_.now());
  else
    pop_.reset();
  return pop_.has_value();
}

/// The confirmations wait for the registration, so that a later PUBLISH counts the change.
void RespSession::change_subscriptions(const GatewayCommand& command, const resp::Arguments& args) {
  if (std::ranges::any_of(args, [](auto name) { return name.size() > kTopicNameBytesMax; }))
    return reply(
        resp::error(fmt::format("ERR name exceeds the limit of {} bytes", kTopicNameBytesMax)));
  if (!run_alone()) return;
  const Topic topic = command.name.starts_with('p') ? Topic::Pattern : Topic::Channel;
  std::set<std::string>& own = subscribed_.names[static_cast<std::size_t>(topic)];
  const auto confirm = [&](std::string_view encoded_name) {
    reply(fmt::format("{}{}{}:{}\r\n", connection_.push_header(3), resp::bulk(command.name),
                      encoded_name, subscription_count()));
  };
  std::vector<std::string> names(args.begin() + 1, args.end());
  if (names.empty()) names.assign(own.begin(), own.end());
  const bool is_local = std::ranges::all_of(names, Sentinel::is_event);
  if (is_local) {
    pace_ = Pace::Free;
  } else {
    open_.push_back({command.verb == Verb::Subscribe ? Purpose::Registration : Purpose::Departure});
    server_.subscriptions.await_registration(connection_.id());
  }
  if (names.empty()) confirm(connection_.null());
  for (const std::string& name : names) {
    if (command.verb == Verb::Subscribe && own.insert(name).second) {
      server_.subscriptions.add(topic, name, connection_.id());
      subscribed_.bytes += 3 * (name.size() + kNameOverheadBytes);
    } else if (command.verb == Verb::Unsubscribe && own.erase(name) > 0) {
      server_.subscriptions.remove(topic, name, connection_.id(), !is_local);
      subscribed_.bytes -= 3 * (name.size() + kNameOverheadBytes);
    }
    confirm(resp::bulk(name));
  }
}

void RespSession::unsubscribe_all() {
  for (const Topic topic : {Topic::Channel, Topic::Pattern})
    for (const std::string& name :
         std::exchange(subscribed_.names[static_cast<std::size_t>(topic)], {}))
      server_.subscriptions.remove(topic, name, connection_.id());
  subscribed_ = {};
}

}  // namespace ovid::gateways
