#include "gateways/protocol/resp_session.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "kvs/redis_commands.hpp"

namespace ovid::gateways {
namespace {

/// Leaves room for the slot range that a shard's part begins with.
constexpr std::size_t kRespRequestBytesMax = agent::kContentsBytesMax - 64;
constexpr std::size_t kUnauthenticatedBytesMax = std::size_t{16} << 10;
/// With this much unread output, a client's commands pause.
constexpr std::size_t kUnreadBytesMax = std::size_t{1} << 20;
/// Many clients write a whole pipeline before they read, so input is still accepted during a pause.
constexpr std::size_t kPausedInputBytesMax = std::size_t{32} << 20;
constexpr std::size_t kRetainedBufferBytes = std::size_t{8} << 10;
constexpr int kCommandsPerTurn = 512;
constexpr std::string_view kResendCode = "-CLUSTERDOWN";
constexpr std::string_view kNoResendCode = "-NOTEXECUTED";
static_assert(kResendCode.size() == kNoResendCode.size(), "one replaces the other in place");

/// The replies of the store differ between the two protocol versions only in their nulls.
void append_reply(std::string& output, std::string_view reply, bool resp3) {
  while (resp3 && reply.find('\n') != std::string_view::npos) {
    std::string_view rest = reply;
    const auto bulk_size = resp::take_header(rest, '$');
    const std::string_view element = reply.substr(
        0, reply.find('\n') + 1 + (bulk_size ? std::min(*bulk_size, rest.size()) + 2 : 0));
    output += element == resp::kNull ? "_\r\n" : element;
    reply.remove_prefix(element.size());
  }
  output += reply;
}

std::string failure_reply(const cluster::Result& result) {
  switch (result.outcome) {
    case cluster::Outcome::Replied:
      return resp::error("ERR the agent behind this gateway did not reply in RESP");
    case cluster::Outcome::Unknown:
      return resp::error("TIMEOUT outcome unknown: " + result.text);
    case cluster::Outcome::CrossShard:
      return resp::error("CROSSSLOT Keys in request don't hash to the same slot");
    case cluster::Outcome::NotExecuted:
    case cluster::Outcome::Redirected:
    case cluster::Outcome::Parked:
    case cluster::Outcome::NeedsLog:
      break;
  }
  return resp::error("CLUSTERDOWN not executed: " + result.text);
}

}  // namespace

void RespSession::Buffer::consume(std::size_t count) {
  consumed += count;
  if (2 * consumed < bytes.size()) return;
  bytes.erase(0, std::exchange(consumed, 0));
  if (bytes.capacity() > kRetainedBufferBytes + 4 * bytes.size()) bytes.shrink_to_fit();
}

RespSession::RespSession(cluster::Calls& calls, const RespServer& server, std::uint64_t id,
                         std::function<void()> on_output)
    : on_output_(std::move(on_output)),
      connection_(server, id),
      caller_(calls, server.agent, [this](const cluster::Result& result) { complete(result); }) {}

bool RespSession::wants_input() const {
  const bool paused = connection_.authenticated() && output().size() >= kUnreadBytesMax;
  const bool has_room = unblocked_ || input_.view().size() < kPausedInputBytesMax;
  return !input_ended_ && (starved_ || (paused && has_room));
}

bool RespSession::is_blocked() const {
  return !input_ended_ && !wants_input() && output().size() >= unread_limit();
}

bool RespSession::unblock() {
  unblocked_ = connection_.authenticated();
  return unblocked_;
}

void RespSession::sent(std::size_t bytes) {
  output_.consume(bytes);
  unblocked_ &= bytes == 0;
}

void RespSession::receive(std::string_view bytes) {
  input_.bytes += bytes;
  input_ended_ = bytes.empty();
  starved_ = false;
}

std::size_t RespSession::unread_limit() const {
  return connection_.authenticated() ? kUnreadBytesMax : kUnauthenticatedBytesMax;
}

bool RespSession::has_output_room() const {
  return output().size() + held_bytes_ + (withheld_ ? withheld_->replies.size() : 0) <
         unread_limit();
}

bool RespSession::can_run() const {
  return (!starved_ && caller_.has_room() && has_output_room()) || can_end_pipeline();
}

bool RespSession::finished() const {
  return input_ended_ && starved_ && open_.empty() && !withheld_ && output().empty();
}

std::size_t RespSession::buffered_bytes() const {
  return input_.bytes.size() + parser_.text().size() + output_.bytes.size() + held_bytes_ +
         (withheld_ ? withheld_->replies.size() : 0) +
         (transaction_ ? transaction_->commands.size() : 0);
}

std::size_t RespSession::request_limit() const {
  return connection_.authenticated() ? kRespRequestBytesMax : kUnauthenticatedBytesMax;
}

bool RespSession::can_end_pipeline() const {
  return withheld_ && withheld_->calls_left == 0 && (starved_ || !has_output_room());
}

/// A pipeline ends where the input runs out between two commands.
void RespSession::end_pipeline() {
  const bool is_midway = !input_.view().empty() || parser_.is_inside_command() || transaction_;
  if (!starved_ || (is_midway && !input_ended_)) return release(false);
  for (std::size_t i = 0; i < open_.size(); ++i)
    if (open_[i].writes) withheld_->calls_left = i + 1;
  if (withheld_->calls_left == 0) release(true);
}

void RespSession::release(bool safe_to_resend) {
  if (!safe_to_resend)
    for (const std::size_t offset : withheld_->codes)
      kNoResendCode.copy(&withheld_->replies[offset], kNoResendCode.size());
  output_.bytes += withheld_->replies;
  withheld_.reset();
}

void RespSession::run() {
  if (can_end_pipeline()) end_pipeline();
  std::string_view input = input_.view();
  resp::Arguments args;
  for (int left = kCommandsPerTurn; left > 0; --left) {
    if (starved_ || !caller_.has_room() || !has_output_room()) break;
    switch (parser_.parse(input, request_limit())) {
      case RespParser::Status::Incomplete:
        starved_ = true;
        break;
      case RespParser::Status::Command:
        if (std::string_view text = parser_.text(); resp::take_command(text, args))
          dispatch(parser_.text(), args);
        break;
      case RespParser::Status::TooLarge:
        reject(resp::error(fmt::format("{} request exceeds the limit of {} bytes",
                                       connection_.authenticated() ? "ERR" : "NOAUTH",
                                       request_limit())));
        break;
      case RespParser::Status::Invalid:
        reply(resp::error("ERR Protocol error: " + parser_.text()));
        input_ended_ = starved_ = true;
        break;
    }
  }
  input_.consume(input_.view().size() - input.size());
}

void RespSession::dispatch(const std::string& command, const resp::Arguments& args) {
  const auto is = [&](std::string_view name) { return resp::is_keyword(args[0], name); };
  if (is("quit")) {
    input_ended_ = starved_ = true;
    return reply(resp::kOk);
  }
  if (!connection_.authenticated() && !is("auth") && !is("hello"))
    return reply(resp::error("NOAUTH Authentication required."));
  const agents::CheckedCommand checked = agents::check_redis_command(args);
  if (checked.error.empty()) return submit(command, args, checked.writes);
  note_refusals(args);
  if (ConnectionCommands::handles(args[0])) {
    if (transaction_) return reject(resp::error("ERR Command not allowed inside a transaction"));
    reply(connection_.execute(args));
  } else if (!control_transaction(args)) {
    reject(checked.error);
  }
}

void RespSession::note_refusals(const resp::Arguments& args) {
  if (resp::is_keyword(args[0], "select") && args.size() == 2) select_refused_ = args[1] != "0";
  if (resp::is_keyword(args[0], "watch")) watch_refused_ = true;
  if (resp::is_keyword(args[0], "unwatch") && !transaction_) watch_refused_ = false;
}

/// A valid command of the store.
void RespSession::submit(const std::string& command, const resp::Arguments& args, bool writes) {
  const bool is_echo = resp::is_keyword(args[0], "ping") || resp::is_keyword(args[0], "echo");
  if (select_refused_ && !is_echo)
    reject(resp::error("ERR SELECT was refused: only database 0 exists; send SELECT 0 to use it"));
  else if (transaction_ && watch_refused_)
    reject(resp::error("NOTEXECUTED WATCH is not supported, so this transaction is refused"));
  else if (transaction_)
    enqueue(command, writes);
  else if (is_echo && args.size() <= 2)
    reply(args.size() == 1 ? "+PONG\r\n" : resp::bulk(args[1]));
  else
    call(command, {writes});
}

/// False if the command is not MULTI, EXEC or DISCARD.
bool RespSession::control_transaction(const resp::Arguments& args) {
  const bool multi = resp::is_keyword(args[0], "multi");
  const bool exec = resp::is_keyword(args[0], "exec");
  if (!multi && !exec && !resp::is_keyword(args[0], "discard")) return false;
  if (transaction_ && (exec || (!multi && args.size() == 1))) watch_refused_ = false;
  if (args.size() > 1 && !exec) {
    reject(resp::arity_error(multi ? "multi" : "discard"));
  } else if (multi && transaction_) {
    reply(resp::error("ERR MULTI calls can not be nested"));
  } else if (multi) {
    transaction_ = Transaction{std::string(resp::kMulti)};
    reply(resp::kOk);
  } else if (auto ended = std::exchange(transaction_, std::nullopt); args.size() > 1) {
    reply(
        resp::error("EXECABORT Transaction discarded because of: wrong number of arguments for "
                    "'exec' command"));
  } else if (!ended) {
    reply(resp::error(exec ? "ERR EXEC without MULTI" : "ERR DISCARD without MULTI"));
  } else if (!exec) {
    reply(resp::kOk);
  } else if (ended->aborted) {
    reply(resp::error("EXECABORT Transaction discarded because of previous errors."));
  } else {
    call(std::move(ended->commands += resp::kExec), ended->call);
  }
  return true;
}

void RespSession::enqueue(const std::string& command, bool writes) {
  if (transaction_->commands.size() + command.size() + resp::kExec.size() > kRespRequestBytesMax)
    return reject(resp::error(
        fmt::format("ERR transaction exceeds the limit of {} bytes", kRespRequestBytesMax)));
  if (!transaction_->aborted) transaction_->commands += command;
  transaction_->call.writes |= writes;
  ++transaction_->call.queued;
  reply("+QUEUED\r\n");
}

void RespSession::call(std::string request, OpenCall open) {
  open.resp3 = connection_.uses_resp3();
  open_.push_back(std::move(open));
  caller_.call(std::move(request));
}

void RespSession::complete(const cluster::Result& result) {
  using cluster::Outcome;
  base::check(!open_.empty(), "a result has its call");
  const OpenCall completed = open_.pop_front();
  const bool executed = result.outcome == Outcome::Replied || result.outcome == Outcome::Unknown;
  if (withheld_ && completed.writes && executed) release(false);
  const bool replied = result.outcome == Outcome::Replied && result.text.ends_with("\r\n");
  if (replied && !result.text.starts_with('-')) {
    append_reply(answered(), result.text, completed.resp3);
  } else {
    const std::string error = replied ? result.text : failure_reply(result);
    const bool invites_resending = error.starts_with(kResendCode);
    if (invites_resending && !withheld_) withheld_ = Withheld{};
    // php-redis reads one reply for each queued command, whatever EXEC returns.
    if (completed.queued > 0) answered() += resp::header('*', completed.queued);
    for (std::size_t i = 0; i < std::max<std::size_t>(completed.queued, 1); ++i) {
      if (invites_resending) withheld_->codes.push_back(answered().size());
      answered() += error;
    }
  }
  answered() += completed.followed_by;
  held_bytes_ -= completed.followed_by.size();
  if (withheld_ && withheld_->calls_left > 0 && --withheld_->calls_left == 0) release(true);
  on_output_();
}

void RespSession::reply(std::string_view encoded) {
  std::string& to = open_.empty() ? answered() : open_[open_.size() - 1].followed_by;
  const std::size_t before = to.size();
  append_reply(to, encoded, connection_.uses_resp3());
  if (!open_.empty()) held_bytes_ += to.size() - before;
}

void RespSession::reject(std::string_view error) {
  if (transaction_) transaction_.emplace(Transaction{.aborted = true});
  reply(error);
}

}  // namespace ovid::gateways
