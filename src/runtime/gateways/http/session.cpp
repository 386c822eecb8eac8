#include "runtime/gateways/http/session.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::gateways::http {
namespace {

/// With this much unread output, a client's further requests wait.
constexpr std::size_t kUnreadBytesMax = std::size_t{64} << 10;
constexpr int kRequestsPerTurn = 16;
/// A client that takes no byte for this long does not get the end of its stream.
constexpr std::chrono::seconds kStreamEndTimeMax{1};

}  // namespace

Session::Session(Server& server, std::uint64_t id, std::function<void()> on_output)
    : server_(server),
      id_(id),
      on_output_(std::move(on_output)),
      active_at_(server.now_),
      caller_(
          server.calls_, server.settings_.agent,
          [this](const cluster::Result& result) { complete(result); }, kHttpReplyTimeout) {
  base::check(server_.sessions_.emplace(id_, this).second, "sessions have distinct ids");
  set_timer();
}

Session::~Session() {
  end_request();
  server_.timers_.cancel(id_);
  server_.sessions_.erase(id_);
}

bool Session::wants_input() const {
  return takes_input() && state_ == State::Reading && is_starved_;
}

bool Session::can_read_ahead() const {
  return takes_input() && input_.view().size() < kHeadBytesMax;
}

void Session::receive(std::string_view bytes) {
  if (!takes_input()) return;
  if (bytes.empty()) has_hung_up_ = has_ended_ = true;
  input_.bytes += bytes;
  is_starved_ &= bytes.empty();
}

/// A stream's head and heartbeats are in output_, and never interrupt an event.
std::string_view Session::output() const {
  return stream_ && output_.view().empty() ? stream_->output() : output_.view();
}

void Session::sent(std::size_t bytes) {
  if (stream_ && output_.view().empty())
    stream_->sent(bytes);
  else
    output_.consume(bytes);
  if (bytes > 0) active_at_ = server_.now_;
}

std::size_t Session::buffered_bytes() const {
  return memory_of(input_.bytes) + parser_.buffered_bytes() + memory_of(output_.bytes) +
         memory_of(invocation_.text) + caller_.open_bytes() +
         (stream_ ? stream_->buffered_bytes() : 0);
}

bool Session::shed_request() {
  if (state_ != State::Reading || !is_inside_request() || !output().empty()) return false;
  respond(response_for(kNotExecuted, "the gateway's buffers are full"), false);
  set_timer();
  return true;
}

void Session::retire() {
  is_retired_ = true;
  if (state_ == State::Reading && !is_inside_request()) state_ = State::Closing;
}

bool Session::review_password() {
  return !invocation_.is_stream || is_authorized(credentials_, server_.settings_.access);
}

bool Session::awaits_first_answer() const {
  return invocation_.is_query &&
         (state_ == State::Calling || (state_ == State::Waiting && !latest_));
}

void Session::lose_client() {
  if (!awaits_first_answer()) return;
  caller_.abandon();
  state_ = State::Closing;
  output_ = {};
  end_request();
}

bool Session::must_stop_waiting() const {
  return has_hung_up_ || is_draining_ || is_stream_revoked();
}

bool Session::can_run() const {
  switch (state_) {
    case State::Reading:
      return is_starved_ ? !takes_input() : output().size() < kUnreadBytesMax;
    case State::Waiting:
      return is_stream_revoked() || (has_started() && must_stop_waiting()) ||
             (latest_ && (must_stop_waiting() || server_.now_ >= wait_until_));
    case State::Streaming:
      return must_stop_waiting();
    case State::Calling:
    case State::Closing:
      break;
  }
  return false;
}

void Session::run(bool /*has_more_input*/) {
  for (int left = kRequestsPerTurn; left > 0 && can_run(); --left) {
    if (state_ == State::Reading)
      is_starved_ ? end_input() : read();
    else if (state_ == State::Waiting && !invocation_.is_stream)
      continue_waiting();
    else
      revoke_stream();
  }
  // A client that has hung up may still read. Only one that has gone resets the connection when it
  // gets these first bytes of the response.
  if (has_hung_up_ && awaits_first_answer() && !std::exchange(has_probed_, true))
    output_.bytes += kResponseStart;
  set_timer();
}

void Session::read() {
  began_at_ = std::min(began_at_, server_.now_);
  std::string_view rest = input_.view();
  const RequestParser::Progress progress = parser_.parse(rest);
  input_.consume(input_.view().size() - rest.size());
  const Request& request = parser_.request();
  framing_ = {.omits_body = request.method == "HEAD",
              .closes = !request.keeps_alive,
              .is_http_10 = request.is_http_10};
  switch (progress) {
    case RequestParser::Progress::NeedsInput:
      is_starved_ = true;
      // Empty lines may follow a request, and do not begin the next.
      if (!is_inside_request()) began_at_ = base::kNever;
      return;
    case RequestParser::Progress::Rejected:
      return respond(parser_.rejection(), false);
    case RequestParser::Progress::Head:
      if (const auto denial = denial_of(request, server_.settings_.access))
        return respond(*denial, !request.has_body);
      if (request.expects_continue) output_.bytes += "HTTP/1.1 100 Continue\r\n\r\n";
      return;
    case RequestParser::Progress::Complete:
      break;
  }
  begin_request();
}

void Session::end_input() {
  if (!is_inside_request())
    state_ = State::Closing;
  else if (has_ended_)
    respond(response_for(kBadRequest, "the request is incomplete"), false);
  else
    respond(response_for(kNotExecuted, shutdown_text()), false);
}

void Session::begin_request() {
  auto routed = server_.route(parser_.request());
  if (const auto* response = std::get_if<Response>(&routed)) {
    server_.count_rejection(parser_.request(), *response);
    return respond(*response);
  }
  invocation_ = std::get<Invocation>(std::move(routed));
  if (invocation_.is_stream) credentials_ = parser_.request().authorization.value_or("");
  parser_.reset();
  // The token may have been withdrawn since the request's head arrived.
  if (!review_password()) retire();
  metered_ = server_.begin_call(invocation_.text);
  if (server_.is_draining_) on_drain();
  if (is_stream_revoked()) return revoke_stream();
  last_read_from_ = wait_until_ = server_.now_ + invocation_.wait;
  if (invocation_.is_query && !invocation_.notice.empty()) return begin_waiting(invocation_.text);
  state_ = State::Calling;
  caller_.call(invocation_.text);
  std::string().swap(invocation_.text);  // The box has its own copy.
}

void Session::begin_waiting(const std::string& query) {
  state_ = State::Waiting;
  query_ = server_.queries_.join(invocation_.notice, query, id_);
}

void Session::complete(const cluster::Result& result) {
  base::check(state_ == State::Calling, "each call has one result");
  metered_.end(result);
  const Response response = response_to(result);
  if (response.status != 200 || invocation_.result_query.empty()) {
    respond(response);
  } else {
    metered_.count();
    begin_waiting(invocation_.result_query);
    // A box that stops may run no further turn.
    if (is_draining_) continue_waiting();
  }
  set_timer();
  on_output_();
}

Response Session::response_to(const cluster::Result& result) const {
  if (has_started()) return response_for_start(result);
  const int not_yet = server_.settings_.not_yet_status();
  Response response = response_for(result, invocation_.is_query, not_yet);
  if (response.status != kBadRequest.status || invocation_.advice.empty()) return response;
  return response_for({result.outcome, result.text + invocation_.advice}, true, not_yet);
}

void Session::on_drain() {
  if (!invocation_.is_stream) return;
  shut_down();
  on_output_();
}

void Session::on_read(const Read& read) {
  using Kind = Answer::Kind;
  const Kind kind = read.answer->kind;
  if (state_ == State::Waiting) metered_ = read.metered;
  if (is_stream_revoked()) {
    revoke_stream();
  } else if (state_ == State::Streaming) {
    continue_stream(read);
  } else if (invocation_.is_stream && (kind == Kind::Result || kind == Kind::NotYet)) {
    begin_stream();
    continue_stream(read);
  } else if (kind == Kind::Unavailable ? server_.now_ < last_read_from_
                                       : kind == Kind::NotYet && read.began_at < last_read_from_) {
    latest_ = read.answer;
  } else {
    respond(response_to(read.answer->result));
  }
  set_timer();
  on_output_();
}

void Session::continue_waiting() {
  if (has_started() && must_stop_waiting()) return respond(response_for_start({}));
  // This status makes a proxy repeat the query at another box.
  if (is_draining_) return respond(response_for(kNotExecuted, shutdown_text()));
  if (has_hung_up_) return respond(response_to(latest_->result));
  wait_until_ = base::kNever;
  if (query_) server_.queries_.request_last_read(*query_, id_);
}

void Session::begin_stream() {
  framing_.closes = true;
  write({.is_stream = true});
  metered_.count();
  stream_.emplace(!framing_.is_http_10);
  state_ = State::Streaming;
  is_lossy_ = true;
  active_at_ = server_.now_;
}

void Session::continue_stream(const Read& read) {
  if (read.answer->kind == Answer::Kind::Unavailable) {
    failing_since_ = std::min(failing_since_, read.began_at);
    const base::Duration limit = server_.is_connected_ ? kStreamOutageMax : kStreamIsolationMax;
    if (server_.now_ < failing_since_ + limit) return;
  } else if (read.answer->kind != Answer::Kind::Problem) {
    failing_since_ = base::kNever;
    return stream_->offer(read.answer);
  }
  end_stream(response_to(read.answer->result));
}

void Session::revoke_stream() {
  const Response problem = response_for(kNotExecuted, shutdown_text());
  stream_ ? end_stream(problem) : respond(problem);
}

void Session::end_stream(const Response& problem) {
  stream_->end(problem);
  state_ = State::Closing;
  end_request();
}

void Session::write(const Response& response) {
  const std::size_t start = output_.bytes.size();
  server_.write(output_.bytes, response, framing_);
  if (std::exchange(has_probed_, false)) output_.bytes.erase(start, kResponseStart.size());
}

void Session::respond(const Response& response, bool is_in_sync) {
  framing_.closes |= !is_in_sync || is_draining_ || is_retired_;
  write(response);
  state_ = std::exchange(framing_, {}).closes ? State::Closing : State::Reading;
  if (state_ == State::Closing) input_.consume(input_.view().size());
  is_starved_ = input_.view().empty();
  parser_.reset();
  end_request();
}

void Session::end_request() {
  metered_.count();
  if (query_) server_.queries_.leave(*query_, id_);
  query_.reset();
  latest_.reset();
  invocation_ = {};
  began_at_ = base::kNever;
  active_at_ = server_.now_;
}

std::string Session::shutdown_text() const {
  if (is_retired_) return "the gateway's settings have changed";
  if (!is_draining_) return "the client has closed its side of the connection";
  return fmt::format("box {} is shutting down", server_.settings_.box);
}

base::Time Session::deadline() const {
  switch (state_) {
    case State::Calling:  // The router ends every call in time.
      return base::kNever;
    case State::Waiting:
      return !latest_ || can_run() ? base::kNever : wait_until_;
    case State::Streaming:
      return active_at_ - active_at_.time_since_epoch() % kHeartbeatGrain + kHeartbeatInterval;
    case State::Reading:
    case State::Closing:
      break;
  }
  if (finished()) return base::kNever;
  if (is_lossy_) return active_at_ + kStreamEndTimeMax;
  if (is_starved_ && began_at_ != base::kNever) return began_at_ + kTransferTimeMax;
  return active_at_ + (output().empty() ? kIdleTimeMax : kTransferTimeMax);
}

/// Most requests only postpone the deadline, and then the timer stays as it is.
void Session::set_timer() {
  if (const base::Time at = deadline(); at < timer_at_) server_.timers_.set(id_, timer_at_ = at);
}

void Session::on_timer() {
  timer_at_ = base::kNever;
  if (deadline() > server_.now_) {
    if (can_run()) on_output_();
  } else if (state_ == State::Streaming) {
    // A stream that is stalled stays open, since it holds little. The gateway recounts its memory.
    if (output().empty()) output_.bytes += stream_->heartbeat();
    active_at_ = server_.now_;
    on_output_();
  } else if (is_starved_ && began_at_ != base::kNever) {
    respond(response_for(kTooSlow, fmt::format("the limit is {} s", kTransferTimeMax.count())),
            false);
    on_output_();
  } else {
    state_ = State::Closing;
    output_ = {};
    stream_.reset();
    on_output_();
  }
  set_timer();
}

}  // namespace ovid::gateways::http
