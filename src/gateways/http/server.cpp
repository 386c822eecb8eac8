#include "gateways/http/server.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "gateways/http/openapi.hpp"
#include "gateways/http/session.hpp"

namespace ovid::gateways::http {
namespace {

/// The polls of all waiting queries are this far apart, on average.
constexpr base::Duration kPollSpacing = std::chrono::milliseconds(5);

}  // namespace

Server::Server(cluster::Calls& calls, Settings settings)
    : calls_(calls), settings_(std::move(settings)) {
  for (const auto& [status, phrase] : reason_phrases()) add_reply_counter(status);
  add_reply_counter(settings_.not_yet_status());
}

Server::~Server() {
  if (listener_) calls_.disconnect(*listener_);
}

std::unique_ptr<StreamSession> Server::open(std::uint64_t id, std::function<void()> on_output,
                                            std::string /*address*/) {
  return std::make_unique<Session>(*this, id, std::move(on_output));
}

std::string Server::refuse_connection() {
  std::string bytes;
  write(bytes, response_for(kNotExecuted, "the box has too many connections"), {.closes = true});
  return bytes;
}

void Server::begin_turn(base::Time now) {
  now_ = now;
  while (const auto id = timers_.pop_due(now)) sessions_.at(*id)->on_timer();
  begin_last_reads();
}

void Server::show_members(Sentinel::View view) {
  is_connected_ = leader_watch_.update(view, is_connected_, now_);
  add_reply_counter(settings_.not_yet_status());
}

base::Time Server::deadline() const {
  return std::min(timers_.next(), next_last_read());
}

void Server::add_reply_counter(int status) const {
  if (settings_.replies) settings_.replies->try_emplace(status);
}

std::variant<Invocation, Response> Server::route(const Request& request) const {
  const std::string_view path = Target(request).path;
  if (path == kHealthPath || path == kOpenApiPath)
    if (auto rejection = rejection_unless_read(request)) return *std::move(rejection);
  const Code code = settings_.code();
  if (!code.schema || (path == kHealthPath && !is_connected_))
    return response_for(kNotExecuted,
                        fmt::format("box {} cannot reach {}", settings_.box, settings_.agent));
  if (path == kHealthPath) return Response{.body = R"({"status":"ok"})"};
  if (path == kOpenApiPath)
    return Response{.body = openapi_document(*code.schema, settings_.agent, code.version,
                                             !settings_.access.tokens.empty(),
                                             settings_.not_yet_status())};
  return invocation_of(request, code, calls_.level());
}

entities::MeteredCall Server::begin_call(std::string_view text) const {
  return {settings_.meter ? settings_.meter() : nullptr, text};
}

void Server::count_rejection(const Request& request, const Response& response) const {
  using entities::CallOutcome;
  const std::string_view path = Target(request).path;
  if (!is_call_path(path)) return;
  entities::MeteredCall call = begin_call(path.substr(1));
  call.end(response.status == kNotFound.status      ? CallOutcome::NotFound
           : response.status == kNotExecuted.status ? CallOutcome::NotExecuted
                                                    : CallOutcome::Invalid);
  call.count();
}

void Server::write(std::string& output, const Response& response, Framing framing) {
  framing.date = date();
  append_response(output, response, framing);
  if (settings_.replies) ++(*settings_.replies)[response.status];
}

void Server::watch(const std::string& notice, std::uint64_t session) {
  waiting_.emplace(notice, session);
  if (!listener_)
    listener_ =
        calls_.listen(settings_.agent, [this](const cluster::Notice& each) { receive(each); });
}

void Server::receive(const cluster::Notice& notice) {
  if (notice.kind != cluster::Notice::Kind::Text) {
    for (const auto& [text, session] : waiting_) sessions_.at(session)->wake();
    return;
  }
  for (auto each = waiting_.lower_bound({std::string(notice.text), 0});
       each != waiting_.end() && each->first == notice.text; ++each)
    sessions_.at(each->second)->wake();
}

base::Duration Server::poll_delay() const {
  return std::max(settings_.poll_interval, kPollSpacing * std::ssize(waiting_));
}

void Server::forget(const std::string& notice, base::Time wait_until, std::uint64_t session) {
  waiting_.erase({notice, session});
  ended_.erase({wait_until, session});
  last_reads_.erase(session);
}

base::Time Server::next_last_read() const {
  if (ended_.empty()) return base::kNever;
  return last_reads_.size() < kLastReadsMax ? now_ : last_read_at_ + kLastReadsPatience;
}

void Server::begin_last_reads() {
  if (next_last_read() > now_) return;
  if (last_reads_.size() == kLastReadsMax) last_reads_.clear();
  last_read_at_ = now_;
  while (!ended_.empty() && last_reads_.size() < kLastReadsMax) {
    const std::uint64_t session = ended_.extract(ended_.begin()).value().second;
    last_reads_.insert(session);
    sessions_.at(session)->allow_last_read();
  }
}

std::string_view Server::date() {
  if (!settings_.unix_time) return {};
  const auto second = std::chrono::floor<std::chrono::seconds>(settings_.unix_time());
  if (std::exchange(date_second_, second) != second) date_ = date_text(second);
  return date_;
}

}  // namespace ovid::gateways::http
