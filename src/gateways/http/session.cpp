#include "gateways/http/session.hpp"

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
constexpr base::Duration kReadRetryDelay = std::chrono::milliseconds(500);
/// It exceeds the deadline of a worker, so that a handler that hangs gets 500 and not 504.
constexpr base::Duration kHttpReplyTimeout = std::chrono::seconds(15);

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
  metered_.count();
  server_.forget(invocation_.notice, wait_until_, id_);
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

void Session::sent(std::size_t bytes) {
  output_.consume(bytes);
  if (bytes > 0) active_at_ = server_.now_;
}

std::size_t Session::buffered_bytes() const {
  return memory_of(input_.bytes) + parser_.buffered_bytes() + memory_of(output_.bytes) +
         memory_of(invocation_.text) + caller_.open_bytes();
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

bool Session::must_stop_waiting() const {
  return has_hung_up_ || is_draining_;
}

bool Session::can_run() const {
  switch (state_) {
    case State::Reading:
      return is_starved_ ? !takes_input() : output().size() < kUnreadBytesMax;
    case State::Waiting:
      return must_stop_waiting() || is_woken_ || server_.now_ >= std::min(read_at_, wait_until_);
    case State::Queued:
      return must_stop_waiting() || has_turn_;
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
    else
      continue_waiting();
  }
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
  parser_.reset();
  invocation_ = std::get<Invocation>(std::move(routed));
  wait_until_ = server_.now_ + invocation_.wait;
  if (!invocation_.notice.empty()) server_.watch(invocation_.notice, id_);
  call();
}

void Session::call() {
  base::check(state_ == State::Reading || invocation_.is_query, "only a query is repeated");
  state_ = State::Calling;
  is_last_read_ = server_.now_ >= wait_until_;
  is_woken_ = false;
  metered_ = server_.begin_call(invocation_.text);
  caller_.call(invocation_.text);
  if (!invocation_.is_query) std::string().swap(invocation_.text);  // The box has its own copy.
}

void Session::complete(const cluster::Result& result) {
  base::check(state_ == State::Calling, "each call has one result");
  metered_.end(result);
  const int not_yet = server_.settings_.not_yet_status();
  Response response = response_for(result, invocation_.is_query, not_yet);
  if (response.status == kBadRequest.status && !invocation_.advice.empty())
    response = response_for({result.outcome, result.text + invocation_.advice}, true, not_yet);
  const bool has_failed = response.status == kNotExecuted.status;
  if (has_failed ? server_.now_ < wait_until_ : response.status == not_yet && !is_last_read_) {
    state_ = State::Waiting;
    latest_ = std::move(response);
    read_at_ = server_.now_ + (has_failed ? kReadRetryDelay : server_.poll_delay());
  } else {
    respond(response);
  }
  set_timer();
  on_output_();
}

void Session::continue_waiting() {
  // This status makes a proxy repeat the query at another box.
  if (is_draining_) latest_ = response_for(kNotExecuted, shutdown_text());
  if (must_stop_waiting()) return respond(std::exchange(latest_, {}));
  // A read of a shard that is down would only keep others from their turns.
  const bool has_failed = latest_.status == kNotExecuted.status;
  if (state_ == State::Queued || server_.now_ < wait_until_ || has_failed) return call();
  state_ = State::Queued;
  has_turn_ = false;
  server_.ended_.emplace(wait_until_, id_);
}

void Session::allow_last_read() {
  base::check(state_ == State::Queued, "only a queued query gets a turn");
  has_turn_ = true;
  on_output_();
}

void Session::respond(const Response& response, bool is_in_sync) {
  framing_.closes |= !is_in_sync || is_draining_ || is_retired_;
  server_.write(output_.bytes, response, framing_);
  metered_.count();
  state_ = std::exchange(framing_, {}).closes ? State::Closing : State::Reading;
  if (state_ == State::Closing) input_.consume(input_.view().size());
  is_starved_ = input_.view().empty();
  began_at_ = base::kNever;
  active_at_ = server_.now_;
  server_.forget(std::exchange(invocation_, {}).notice, wait_until_, id_);
  parser_.reset();
}

std::string Session::shutdown_text() const {
  if (is_retired_) return "the gateway's settings have changed";
  return fmt::format("box {} is shutting down", server_.settings_.box);
}

void Session::wake() {
  if (!std::exchange(is_woken_, true) && state_ == State::Waiting) on_output_();
}

base::Time Session::deadline() const {
  switch (state_) {
    case State::Calling:  // The router ends every call in time.
    case State::Queued:
      return base::kNever;
    case State::Waiting:
      return can_run() ? base::kNever : std::min(wait_until_, read_at_);
    case State::Reading:
    case State::Closing:
      break;
  }
  if (finished()) return base::kNever;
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
  } else if (is_starved_ && began_at_ != base::kNever) {
    respond(response_for(kTooSlow, fmt::format("the limit is {} s", kTransferTimeMax.count())),
            false);
    on_output_();
  } else {
    state_ = State::Closing;
    output_ = {};
    on_output_();
  }
  set_timer();
}

}  // namespace ovid::gateways::http
