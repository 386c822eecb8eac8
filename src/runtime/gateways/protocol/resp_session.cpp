#include "runtime/gateways/protocol/resp_session.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/redis_commands.hpp"
#include "agents/kvs/rules.hpp"
#include "core/base/check.hpp"
#include "runtime/gateways/protocol/server_info.hpp"

namespace ovid::gateways {
namespace {

constexpr std::size_t kUnauthenticatedBytesMax = std::size_t{16} << 10;
/// With this much unread output, a client's commands pause.
constexpr std::size_t kUnreadBytesMax = std::size_t{1} << 20;
/// Many clients write a whole pipeline before they read, so input is still accepted during a pause.
constexpr std::size_t kPausedInputBytesMax = std::size_t{32} << 20;
/// The input of such a client grows in steps of this size, because spare capacity counts too.
constexpr std::size_t kInputGrowthBytesMax = std::size_t{32} << 20;
/// Of input that is read only to notice that the client has closed its side.
constexpr std::size_t kReadAheadBytes = std::size_t{16} << 10;
constexpr std::size_t kBlockedReadAheadBytes = std::size_t{1} << 20;
constexpr std::size_t kSubscriberBacklogBytesMax = std::size_t{32} << 20;
constexpr int kCommandsPerTurn = 512;
constexpr std::string_view kResendCode = "-CLUSTERDOWN";
constexpr std::string_view kNoResendCode = "-NOTEXECUTED";
static_assert(kResendCode.size() == kNoResendCode.size(), "one replaces the other in place");

std::string_view name_of(std::string_view command) {
  resp::take_header(command, '*');
  const std::size_t size = resp::take_header(command, '$').value_or(0);
  return command.substr(0, size);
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

RespSession::RespSession(RespServer& server, std::uint64_t id, std::function<void()> on_output,
                         std::string address)
    : server_(server),
      on_output_(std::move(on_output)),
      address_(std::move(address)),
      connection_(server, id),
      caller_(server.calls, server.settings.agent,
              [this](cluster::Result result) { complete(std::move(result)); }) {
  server_.clients.emplace(id, static_cast<RespClient*>(this));
  ++server_.counters.connections;
}

RespSession::~RespSession() {
  pop_.reset();
  unsubscribe_all();
  server_.clients.erase(connection_.id());
}

void RespSession::begin_closing() {
  if (is_in<Open>()) lifecycle_ = Closing{};
}

void RespSession::hang_up() {
  if (takes_input())
    lifecycle_ = HalfClosed{};
  else if (is_in<Draining>())
    lifecycle_ = ClientGone{};
}

void RespSession::end_input(std::string_view reason) {
  if (is_in<Open, Closing>())
    lifecycle_ = Draining{reason};
  else if (is_in<HalfClosed>())
    lifecycle_ = ClientGone{};
}

void RespSession::shut_down() {
  end_input(is_retired_ ? "the gateway's settings have changed" : "the box is shutting down");
}

void RespSession::retire() {
  is_retired_ = true;
}

/// The input is not starved while a blocking command waits.
void RespSession::end_input_if_retired() {
  if (is_retired_ && input_.is_starved && !is_inside_pipeline()) shut_down();
}

void RespSession::drop(bool if_confirmed) {
  if (if_confirmed && !subscribed_.is_confirmed) return;
  lifecycle_ = Dropped{};
  on_output_();
}

void RespSession::quit() {
  base::check(!pop_, "no command is parsed behind a blocking one");
  end_input({});
  input_.is_starved = true;
}

void RespSession::schedule_closing() {
  if (Open* const open = std::get_if<Open>(&lifecycle_))
    open->close_at = std::min(open->close_at, server_.now() + RespServer::kIsolationGrace);
}

/// An open call decides by its result: the session closes if it fails.
void RespSession::review_isolation() {
  if (pace_ == Pace::Held) on_output_();
  Open* const open = std::get_if<Open>(&lifecycle_);
  if (!open) return;
  if (!server_.is_isolated()) {
    open->close_at = base::kNever;
  } else if (open->close_at <= server_.now() && open_.empty()) {
    begin_closing();
    on_output_();
  } else if (pop_ || subscription_count() > 0) {
    schedule_closing();
  }
}

bool RespSession::is_inside_pipeline() const {
  return !input_.view().empty() || parser_.is_inside_command() || transaction_;
}

bool RespSession::can_end_input() const {
  return is_in<Closing>() && (pop_ || (input_.is_starved && !is_inside_pipeline()));
}

bool RespSession::awaits_recovery() const {
  return takes_input() && server_.is_isolated() && !server_.is_isolated_beyond_grace();
}

bool RespSession::can_read_ahead() const {
  return takes_input() && input_.view().size() < (pop_ ? kBlockedReadAheadBytes : kReadAheadBytes);
}

bool RespSession::wants_input() const {
  const bool paused = connection_.authenticated() && output().size() >= kUnreadBytesMax;
  const bool has_room = input_.is_unlimited || input_.view().size() < kPausedInputBytesMax;
  return takes_input() && (input_.is_starved || (paused && has_room));
}

bool RespSession::is_blocked() const {
  return takes_input() && !wants_input() && output().size() >= unread_limit();
}

bool RespSession::unblock() {
  input_.is_unlimited = connection_.authenticated();
  return input_.is_unlimited;
}

void RespSession::sent(std::size_t bytes) {
  output_.consume(bytes);
  server_.counters.output_bytes += bytes;
  input_.is_unlimited &= bytes == 0;
}

void RespSession::receive(std::string_view bytes) {
  if (bytes.empty()) hang_up();
  if (!takes_input()) return;
  if (bytes.empty()) end_input({});
  append_within(input_.bytes, bytes, input_.bytes.size() + kInputGrowthBytesMax);
  active_at_ = server_.now();
  server_.counters.input_bytes += bytes.size();
  input_.is_starved = false;
}

std::size_t RespSession::unread_limit() const {
  return connection_.authenticated() ? kUnreadBytesMax : kUnauthenticatedBytesMax;
}

std::size_t RespSession::unread_bytes() const {
  return output().size() + held_bytes_ + (withheld_ ? withheld_->replies.size() : 0);
}

bool RespSession::can_parse() const {
  return pace_ == Pace::Free && !input_.is_starved && caller_.has_room() &&
         unread_bytes() < unread_limit();
}

/// A pop does not wait for the client to read, because other clients wait for its wake-up.
bool RespSession::can_resume() const {
  if (pop_ && is_in<Draining>() && !pop_->is_attempting()) return true;
  if (pop_) return has_hung_up() || pop_->has_timed_out() || pop_->wants_attempt();
  if (pace_ == Pace::Held) return !awaits_recovery();
  return pace_ == Pace::Deferred && open_.empty();
}

bool RespSession::can_run() const {
  return !is_in<Dropped>() &&
         (can_parse() || can_resume() || can_end_pipeline() || can_end_input());
}

bool RespSession::finished() const {
  return is_in<Dropped>() || (!takes_input() && input_.is_starved && open_.empty() &&
                              pace_ == Pace::Free && !withheld_ && output().empty());
}

std::size_t RespSession::buffered_bytes() const {
  return memory_of(input_.bytes) + parser_.buffered_bytes() + caller_.open_bytes() +
         memory_of(output_.bytes) + held_bytes_ + (withheld_ ? memory_of(withheld_->replies) : 0) +
         (transaction_ ? memory_of(transaction_->commands) : 0) + watched_.bytes +
         subscribed_.bytes + (pop_ ? pop_->bytes() : 0);
}

std::size_t RespSession::request_limit() const {
  return connection_.authenticated() ? kRequestBytesMax : kUnauthenticatedBytesMax;
}

bool RespSession::can_end_pipeline() const {
  return withheld_ && withheld_->calls_left == 0 &&
         (input_.is_starved || unread_bytes() >= unread_limit());
}

/// A pipeline ends where the input runs out between two commands.
void RespSession::end_pipeline() {
  if (!input_.is_starved || (is_inside_pipeline() && takes_input())) return release(false);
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

void RespSession::run(bool has_more_input) {
  if (is_in<Dropped>()) return;
  if (can_end_input() && (pop_ || !has_more_input)) end_input(server_.sentinel.isolation_reason());
  if (can_end_pipeline()) end_pipeline();
  if (pop_ && can_resume()) {
    continue_pop();
  } else if (can_resume()) {
    pace_ = Pace::Free;
    dispatch(parser_.arguments());
  }
  std::string_view input = input_.view();
  for (int left = kCommandsPerTurn; left > 0 && can_parse(); --left) {
    switch (parser_.parse(input, request_limit())) {
      case RespParser::Status::Incomplete:
        input_.is_starved = true;
        break;
      case RespParser::Status::Command:
        ++server_.counters.commands;
        dispatch(parser_.arguments());
        break;
      case RespParser::Status::TooLarge:
        note_refusal({name_of(parser_.text()), ""});
        reject(resp::error(fmt::format("{} request exceeds the limit of {} bytes",
                                       connection_.authenticated() ? "ERR" : "NOAUTH",
                                       request_limit())));
        break;
      case RespParser::Status::Invalid:
        reply(resp::error("ERR Protocol error: " + parser_.text()));
        quit();
        break;
    }
  }
  input_.consume(input_.view().size() - input.size());
  caller_.flush();
  if (!has_more_input) end_input_if_retired();
}

void RespSession::call(std::string_view commands, OpenCall open, const Watched* watched) {
  agents::Envelope envelope{database_.current, connection_.uses_resp3()};
  // A store that has streams knows attempts, even if this box has yet to learn its level.
  if (open.purpose == Purpose::Pop &&
      (!open.writes || agents::redis::rules_of(server_.calls.level()).reads_attempts))
    envelope.attempt = pop_->attempt();
  if (watched)
    for (const auto& [key, token] : watched->tokens)
      envelope.watched.push_back({key.first, key.second, token});
  // With the script in place of its hash. A pop that has outgrown the limit is refused by the box.
  if (commands.size() > kRequestBytesMax && open.purpose != Purpose::Pop)
    return reply(
        resp::error(fmt::format("ERR request exceeds the limit of {} bytes", kRequestBytesMax)));
  if (open.purpose != Purpose::Reply && open.purpose != Purpose::Part) pace_ = Pace::Exclusive;
  const bool is_lookup = open.is_lookup;
  open_.push_back(std::move(open));
  caller_.call(agents::encode_envelope(envelope), commands, is_lookup);
}

void RespSession::complete(cluster::Result result) {
  using cluster::Outcome;
  base::check(!open_.empty(), "a result has its call");
  const OpenCall completed = open_.pop_front();
  const bool executed = result.outcome == Outcome::Replied || result.outcome == Outcome::Unknown;
  if (withheld_ && completed.writes && executed) release(false);
  // A request that spans shards is the client's error, and says nothing about this box.
  const bool has_failed =
      result.outcome != Outcome::Replied && result.outcome != Outcome::CrossShard;
  if (has_failed && server_.is_isolated()) begin_closing();
  const bool replied = result.outcome == Outcome::Replied && result.text.ends_with("\r\n");
  std::string text = replied ? std::move(result.text) : failure_reply(result);
  switch (completed.purpose) {
    case Purpose::Reply:
      break;
    case Purpose::Part:
      text = splits_.front().add(text) ? splits_.pop_front().merge() : "";
      break;
    case Purpose::Pop:
      if (keeps_waiting(text)) text.clear();
      break;
    case Purpose::Watch:
      text = record_tokens(std::move(text));
      break;
    case Purpose::Statistics:
      text = describe_server(parser_.arguments(), server_, connection_.uses_resp3(),
                             agents::parse_statistics(text));
      break;
    case Purpose::Select:
      if (text.starts_with('-'))
        database_.is_refused |= database_.queued != database_.current;
      else if (text != connection_.null_array())
        database_.current = database_.queued;
      break;
    case Purpose::Registration:
    case Purpose::Departure:
      subscribed_.is_confirmed = subscription_count() > 0;
      text.clear();
      break;
  }
  if (pace_ == Pace::Exclusive && open_.empty() && !pop_) pace_ = Pace::Free;
  answer(completed, std::move(text));
  if (withheld_ && withheld_->calls_left > 0 && --withheld_->calls_left == 0) release(true);
  on_output_();
}

void RespSession::answer(const OpenCall& call, std::string reply) {
  if (reply.starts_with('-')) {
    const bool invites_resending = reply.starts_with(kResendCode);
    if (invites_resending && !withheld_) withheld_ = Withheld{};
    // php-redis reads one reply for each queued command, whatever EXEC returns.
    if (call.queued > 0) answered() += resp::header('*', call.queued);
    for (std::size_t i = 0; i < std::max<std::size_t>(call.queued, 1); ++i) {
      if (invites_resending) withheld_->codes.push_back(answered().size());
      answered() += reply;
    }
  } else if (answered().empty() && reply.size() > answered().capacity()) {
    answered() = std::move(reply);
  } else {
    answered() += reply;
  }
  if (call.followed_by.empty()) return;
  answered() += call.followed_by;
  held_bytes_ -= call.followed_by.size();
}

void RespSession::wake(std::size_t streak) {
  pop_->wake(streak);
  on_output_();
}

void RespSession::on_timer() {
  pop_->on_timer(server_.now());
  on_output_();
}

void RespSession::push(std::size_t count, std::string_view elements) {
  if (is_in<Dropped>() || unread_bytes() > kSubscriberBacklogBytesMax) return drop(false);
  const bool is_leaving = !open_.empty() && open_.front().purpose == Purpose::Departure;
  const std::string header = connection_.push_header(count);
  for (const std::string_view part : {std::string_view(header), elements})
    if (is_leaving)
      answered() += part;
    else
      reply(part);
  on_output_();
}

void RespSession::on_registered() {
  complete({cluster::Outcome::Replied, std::string(resp::kOk)});
}

std::string RespSession::describe() const {
  const char flag = pop_ ? 'b' : transaction_ ? 'x' : subscription_count() > 0 ? 'P' : 'N';
  const auto seconds_since = [this](base::Time time) {
    return (server_.now() - time) / std::chrono::seconds(1);
  };
  return fmt::format(
      "id={} addr={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub=0 multi={} qbuf={} "
      "qbuf-free={} argv-mem={} multi-mem={} obl=0 oll=0 omem={} tot-mem={} user=default redir=-1 "
      "resp={}\n",
      connection_.id(), address_, connection_.name(), seconds_since(connected_at_),
      seconds_since(active_at_), flag, int{database_.current}, subscribed_.names[0].size(),
      subscribed_.names[1].size(),
      transaction_ ? static_cast<std::int64_t>(transaction_->call.queued) : -1,
      input_.view().size(), input_.bytes.capacity() - input_.bytes.size(), parser_.buffered_bytes(),
      transaction_ ? transaction_->commands.size() : 0, unread_bytes(), buffered_bytes(),
      connection_.uses_resp3() ? 3 : 2);
}

void RespSession::reply(std::string_view encoded) {
  (open_.empty() ? answered() : open_[open_.size() - 1].followed_by) += encoded;
  if (!open_.empty()) held_bytes_ += encoded.size();
}

void RespSession::reject(std::string_view error) {
  if (transaction_) transaction_.emplace(Transaction{.aborted = true});
  reply(error);
}

}  // namespace ovid::gateways
