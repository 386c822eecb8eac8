#include "gateways/protocol/resp_session.hpp"

#include <utility>

#include <fmt/format.h>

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
  return !input_ended_ && (starved_ || (paused && input_.view().size() < kPausedInputBytesMax));
}

void RespSession::receive(std::string_view bytes) {
  input_.bytes += bytes;
  input_ended_ = bytes.empty();
  starved_ = false;
  backlog_error_.clear();
}

bool RespSession::can_run() const {
  const std::size_t limit =
      connection_.authenticated() ? kUnreadBytesMax : kUnauthenticatedBytesMax;
  return !starved_ && caller_.has_room() && output().size() + held_bytes_ < limit;
}

bool RespSession::finished() const {
  return input_ended_ && starved_ && open_.empty() && output().empty();
}

std::size_t RespSession::buffered_bytes() const {
  return input_.bytes.size() + parser_.text().size() + output_.bytes.size() + held_bytes_ +
         (transaction_ ? transaction_->commands.size() : 0);
}

std::size_t RespSession::request_limit() const {
  return connection_.authenticated() ? kRespRequestBytesMax : kUnauthenticatedBytesMax;
}

void RespSession::run() {
  if (std::exchange(succeeded_, false)) backlog_error_.clear();
  std::string_view input = input_.view();
  resp::Arguments args;
  for (int left = kCommandsPerTurn; left > 0 && can_run(); --left) {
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
  if (const auto error = agents::check_redis_command(args); !error) {
    if (transaction_) return enqueue(command);
    if (args.size() > 2 || !(is("ping") || is("echo"))) return call(command);
    reply(args.size() == 1 ? "+PONG\r\n" : resp::bulk(args[1]));
  } else if (ConnectionCommands::handles(args[0])) {
    if (transaction_) return reject(resp::error("ERR Command not allowed inside a transaction"));
    reply(connection_.execute(args));
  } else if (!control_transaction(args)) {
    reject(*error);
  }
}

/// False if the command is not MULTI, EXEC or DISCARD.
bool RespSession::control_transaction(const resp::Arguments& args) {
  const bool multi = resp::is_keyword(args[0], "multi");
  const bool exec = resp::is_keyword(args[0], "exec");
  if (!multi && !exec && !resp::is_keyword(args[0], "discard")) return false;
  if (args.size() > 1 && !exec) {
    reject(resp::arity_error(multi ? "multi" : "discard"));
  } else if (multi && transaction_) {
    reply(resp::error("ERR MULTI calls can not be nested"));
  } else if (multi) {
    transaction_ = Transaction{std::string(resp::kMulti), false};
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
    call(std::move(ended->commands += resp::kExec));
  }
  return true;
}

void RespSession::enqueue(const std::string& command) {
  if (transaction_->commands.size() + command.size() + resp::kExec.size() > kRespRequestBytesMax)
    return reject(resp::error(
        fmt::format("ERR transaction exceeds the limit of {} bytes", kRespRequestBytesMax)));
  if (!transaction_->aborted) transaction_->commands += command;
  reply("+QUEUED\r\n");
}

void RespSession::call(std::string request) {
  if (!backlog_error_.empty()) return reply(backlog_error_);
  open_.push_back({connection_.uses_resp3()});
  caller_.call(std::move(request));
}

void RespSession::complete(const cluster::Result& result) {
  const OpenCall completed = open_.pop_front();
  if (result.outcome == cluster::Outcome::Replied)
    succeeded_ = true;
  else if (result.outcome != cluster::Outcome::CrossShard)
    backlog_error_ = failure_reply({cluster::Outcome::NotExecuted, result.text});
  if (result.outcome == cluster::Outcome::Replied && result.text.ends_with("\r\n"))
    append_reply(output_.bytes, result.text, completed.resp3);
  else
    output_.bytes += failure_reply(result);
  output_.bytes += completed.followed_by;
  held_bytes_ -= completed.followed_by.size();
  on_output_();
}

void RespSession::reply(std::string_view encoded) {
  std::string& to = open_.empty() ? output_.bytes : open_[open_.size() - 1].followed_by;
  const std::size_t before = to.size();
  append_reply(to, encoded, connection_.uses_resp3());
  if (!open_.empty()) held_bytes_ += to.size() - before;
}

void RespSession::reject(std::string_view error) {
  if (transaction_) transaction_.emplace(Transaction{{}, true});
  reply(error);
}

}  // namespace ovid::gateways
