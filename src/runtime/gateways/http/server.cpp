#include "runtime/gateways/http/server.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/gateways/http/openapi.hpp"
#include "runtime/gateways/http/session.hpp"

namespace ovid::gateways::http {

Server::Server(cluster::Calls& calls, Settings settings)
    : calls_(calls),
      settings_(std::move(settings)),
      queries_(calls, {.agent = settings_.agent,
                       .poll_interval = settings_.poll_interval,
                       .begin_call = std::bind_front(&Server::begin_call, this),
                       .not_yet_status = settings_.not_yet_status,
                       .deliver = [this](std::uint64_t session, const Read& read) {
                         sessions_.at(session)->on_read(read);
                       }}) {
  for (const auto& [status, phrase] : reason_phrases()) add_reply_counter(status);
  add_reply_counter(settings_.not_yet_status());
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

void Server::drain() {
  if (std::exchange(is_draining_, true)) return;
  for (const auto& [id, session] : sessions_) session->on_drain();
}

void Server::begin_turn(base::Time now) {
  now_ = now;
  // The heartbeats of thousands of streams may be due together.
  for (std::size_t left = kListenersPerTurn; left > 0 && timers_.next() <= now; --left)
    if (const auto id = timers_.pop_due(now)) sessions_.at(*id)->on_timer();
  queries_.begin_turn(now);
}

void Server::show_members(Sentinel::View view) {
  is_connected_ = leader_watch_.update(view, is_connected_, now_);
  add_reply_counter(settings_.not_yet_status());
}

base::Time Server::deadline() const {
  return std::min(timers_.next(), queries_.deadline());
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

std::string_view Server::date() {
  if (!settings_.unix_time) return {};
  const auto second = std::chrono::floor<std::chrono::seconds>(settings_.unix_time());
  if (std::exchange(date_second_, second) != second) date_ = date_text(second);
  return date_;
}

}  // namespace ovid::gateways::http
