#include "verify/sim/service/clients/http_client.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/parts.hpp"
#include "core/base/shown.hpp"
#include "runtime/gateways/http/openapi.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"

namespace ovid::service_sim {
namespace {

namespace http = gateways::http;

constexpr std::size_t kWaitingQueriesMax = 6;
constexpr std::uint64_t kStallMsMax = 1000;
/// It is short, because the client's later calls are behind the start.
constexpr std::chrono::milliseconds kStartWait{100};
constexpr base::Duration kSegmentDelay = std::chrono::microseconds(200);
constexpr std::string_view kHttpHeaders = " HTTP/1.1\r\nHost: localhost\r\n";

std::string url_encoded(std::string_view text) {
  std::string encoded;
  for (const char each : text)
    if ((each >= '0' && each <= '9') || ((each | ' ') >= 'a' && (each | ' ') <= 'z'))
      encoded += each;
    else
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(each));
  return encoded;
}

const entities::Schema::Method* method_of(const entities::Call& call,
                                          const entities::Schema& schema) {
  const entities::Schema::Type* type = schema.type_named(call.entity.type);
  return type ? type->method_named(call.method) : nullptr;
}

nlohmann::ordered_json parameters_of(const entities::Schema::Method& method) {
  auto schema = nlohmann::ordered_json::parse(method.parameters, nullptr, false);
  return schema.is_object() ? schema["properties"] : nlohmann::ordered_json();
}

/// A workload may pass arguments by position, but HTTP only by name.
void name_arguments(std::string& arguments, const entities::Schema::Method& method) {
  if (!entities::normalize_arguments(arguments).empty() || !arguments.starts_with('[')) return;
  const auto parameters = parameters_of(method);
  std::string members;
  auto parameter = parameters.begin();
  for (const auto& [unnamed, value] : entities::json_parts(arguments)) {
    if (parameter == parameters.end()) return;
    members += fmt::format("{}\"{}\":{}", members.empty() ? "" : ",", (parameter++).key(), value);
  }
  arguments = "{" + members + "}";
  entities::normalize_arguments(arguments);
}

std::string target_of(const entities::Call& call) {
  return fmt::format("/{}/{}/{}", url_encoded(call.entity.type), url_encoded(call.entity.key),
                     url_encoded(call.method));
}

std::string query_target(const entities::Call& call, const entities::Schema::Method& method,
                         std::chrono::seconds wait) {
  std::string target = fmt::format("{}?wait={}", target_of(call), wait.count());
  // Malformed arguments become one unknown parameter, which the application rejects.
  if (std::string copy = call.arguments; !entities::normalize_arguments(copy).empty())
    return fmt::format("{}&{}", target, url_encoded(call.arguments));
  nlohmann::json parameters = http::schema_of(method.parameters)["properties"];
  for (const entities::JsonPart& each : entities::json_parts(call.arguments)) {
    const std::string name = each.decoded_name();
    std::string value(each.value);
    if (http::takes_only_text(parameters[name])) {
      const auto parsed = nlohmann::json::parse(value, nullptr, false);
      if (parsed.is_null()) continue;
      if (parsed.is_string()) value = parsed.get<std::string>();
    }
    target += fmt::format("&{}={}", url_encoded(name), url_encoded(value));
  }
  return target;
}

std::string get_request(std::string_view target) {
  return fmt::format("GET {}{}\r\n", target, kHttpHeaders);
}

/// Returns the event that stands for a read, or an empty string if it has none.
std::string event_of(const RecordedReads::Read& read) {
  if (!read.result) return {};
  const http::Response response = http::response_for(*read.result, true, http::kNotYet.status);
  if (response.status == 200) return "data: " + response.body;
  return response.status == http::kNotYet.status ? "event: not-yet\ndata: " + response.body : "";
}

std::string post_request(const entities::Call& call, bool waits, bool is_chunked) {
  const std::string option = waits ? fmt::format("?wait={}e-3", kStartWait.count()) : "";
  std::string head = fmt::format("POST {}{}{}Content-Type: application/json\r\n", target_of(call),
                                 option, kHttpHeaders);
  if (!call.idempotency_key.empty()) head += "Idempotency-Key: " + call.idempotency_key + "\r\n";
  const std::string& body = call.arguments;
  return is_chunked ? fmt::format("{}Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{}\r\n0\r\n\r\n",
                                  head, body.size(), body)
                    : fmt::format("{}Content-Length: {}\r\n\r\n{}", head, body.size(), body);
}

}  // namespace

HttpClient::HttpClient(ServiceRun& run, SimulatedBox& box, cluster::Calls& calls, std::string agent,
                       cluster::Calls::OnResult on_result)
    : run_(run),
      box_(box),
      agent_(std::move(agent)),
      schema_(run.kind_of(run.id_of(agent_)).application->schema()),
      checker_(*run.find<HttpChecker>()),
      on_result_(std::move(on_result)),
      reads_(calls),
      // Polls would hide a lost wake-up.
      server_(reads_, {.box = box.name,
                       .agent = agent_,
                       .code = [this] { return http::Code{&schema_}; },
                       .poll_interval = http::kWaitMax}) {
  server_.show_members({.is_connected = true});
}

void HttpClient::call(const std::string& text) {
  auto parsed = entities::parse_call(text);
  // The gateway is to reject a malformed call.
  entities::Call call = std::holds_alternative<entities::Call>(parsed)
                            ? std::get<entities::Call>(std::move(parsed))
                            : entities::Call{{text, "?"}, "?"};
  const entities::Schema::Method* method = method_of(call, schema_);
  if (method) name_arguments(call.arguments, *method);
  if (one_in(4)) enqueue(main_, {}, get_request(http::kHealthPath));
  const bool is_query = method && method->access == entities::Schema::Access::Query &&
                        call.arguments.starts_with('{');
  call.idempotency_key = is_query ? "" : url_encoded(call.idempotency_key);
  if (is_query) return enqueue(main_, {call, true}, get_request(query_target(call, *method, {})));
  checker_.posted(agent_, call);
  const bool waits = method && method->starts_workflow && one_in(4);
  enqueue(main_, {call, false, waits ? run_.world().now() + kStartWait : base::Time()},
          post_request(call, waits, one_in(3)));
}

void HttpClient::listen_to(const entities::Call& query, bool is_stream) {
  std::chrono::seconds wait{};
  if (!is_stream) wait = one_in(4) ? std::chrono::seconds(1) : http::kWaitMax;
  const std::string target = query_target(query, *method_of(query, schema_), wait);
  const auto routed = http::invocation_of({"GET", target}, {&schema_}, reads_.level());
  if (!std::holds_alternative<http::Invocation>(routed)) return;
  if (waiting_.size() == kWaitingQueriesMax) waiting_.pop_front();
  Connection& connection = waiting_.emplace_back();
  connection.text = std::get<http::Invocation>(routed).text;
  if (!is_stream) connection.notice = std::get<http::Invocation>(routed).notice;
  // With HTTP/1.0, a stream has no chunks.
  enqueue(connection, {query, true, is_stream ? base::kNever : run_.world().now() + wait},
          is_stream
              ? fmt::format("GET {} HTTP/1.0\r\nAccept: {}\r\n\r\n", target, http::kEventStreamType)
              : get_request(target));
}

void HttpClient::enqueue(Connection& connection, Request request, const std::string& bytes) {
  connection.open.push_back(std::move(request));
  connection.unsent += bytes;
}

void HttpClient::send() {
  server_.begin_turn(run_.world().now());
  if (!box_.stopping_since && !box_.serves(agent_)) waiting_.clear();
  send(main_);
  for (Connection& each : waiting_) send(each);
  const std::size_t calls_before = box_.open_calls;
  reads_.record({checker_.moment(), run_.world().now()}, [this] { server_.end_turn(); });
  if (box_.open_calls > calls_before && !waiting_.empty()) disconnect_by_chance(waiting_.back());
}

void HttpClient::send(Connection& connection) {
  if (connection.open.empty()) return;
  if (!connection.session)
    connection.session = server_.open(
        ++connections_, [] {}, "client");
  gateways::StreamSession& session = *connection.session;
  if (box_.stopping_since) session.shut_down();
  if (!connection.unsent.empty() && session.wants_input()) {
    const std::size_t all = connection.unsent.size();
    const std::size_t size = one_in(3) ? 1 + run_.random(all) : all;
    session.receive(std::string_view(connection.unsent).substr(0, size));
    connection.unsent.erase(0, size);
    connection.next_read = reads_.of(connection.text).size();
  }
  const std::size_t calls_before = box_.open_calls;
  while (session.can_run()) session.run(false);
  if (box_.open_calls > calls_before) disconnect_by_chance(connection);
}

void HttpClient::disconnect_by_chance(Connection& connection) {
  if (run_.world().idle() || !run_.world().has_had_fault() || !one_in(24)) return;
  ++run_.coverage.states[HttpChecker::kDisconnected];
  disconnect(connection);
}

void HttpClient::receive() {
  receive(main_);
  for (Connection& each : waiting_) receive(each);
  std::erase_if(waiting_, [](const Connection& each) { return each.open.empty(); });
  const auto has_work = [](const Connection& each) {
    if (!each.session) return !each.open.empty();
    return !each.open.empty() &&
           (each.session->can_run() || (!each.unsent.empty() && each.session->wants_input()));
  };
  base::Time at = has_work(main_) || std::ranges::any_of(waiting_, has_work)
                      ? run_.world().now() + kSegmentDelay
                      : server_.deadline();
  for (const Connection& each : waiting_)
    if (each.stalled_until > run_.world().now()) at = std::min(at, each.stalled_until);
  if (at != base::kNever) run_.world().wake_at({box_.number}, at);
}

void HttpClient::receive(Connection& connection) {
  if (!connection.session) return;
  constexpr std::string_view kLength = "Content-Length: ";
  for (std::string_view output; !(output = connection.session->output()).empty();) {
    if (connection.is_streaming) break;
    if (connection.open.empty())
      return run_.fail("an HTTP response has no request: " + base::shown(output));
    const std::string head(output.substr(0, output.find("\r\n\r\n") + 4));
    const int status = std::stoi(head.substr(head.find(' ')));
    if (head.find(http::kEventStreamType) != std::string::npos) {
      connection.session->sent(head.size());
      connection.is_streaming = true;
      break;
    }
    const std::size_t length = std::stoul(head.substr(head.find(kLength) + kLength.size()));
    const std::string body(output.substr(head.size(), length - 1));  // without its line feed
    connection.session->sent(head.size() + length);
    const Request request = std::move(connection.open.front());
    connection.open.pop_front();
    if (&connection == &main_)
      complete(request, status, body);
    else
      end_wait(connection, request, status, body);
  }
  if (connection.is_streaming) receive_events(connection);
  if (connection.session->finished()) disconnect(connection);
}

void HttpClient::receive_events(Connection& connection) {
  const base::Time now = run_.world().now();
  for (std::string_view output;
       now >= connection.stalled_until && !(output = connection.session->output()).empty();) {
    const bool is_comment = output.starts_with(':');
    const std::string_view end = is_comment ? "\n" : "\n\n";
    const std::string event(output.substr(0, output.find(end)));
    connection.session->sent(event.size() + end.size());
    if (is_comment) continue;
    check_event(connection, event);
    if (!run_.world().idle() && one_in(4))
      connection.stalled_until = now + std::chrono::milliseconds(run_.random(kStallMsMax));
  }
}

void HttpClient::check_event(Connection& connection, const std::string& event) {
  const auto fail = [&](std::string_view what) {
    run_.fail(fmt::format("{}: the stream of {} {}: {}", agent_, base::shown(connection.text), what,
                          base::shown(event)));
  };
  if (event.starts_with("event: problem")) {
    const auto ends = [](const auto& read) { return read.result && event_of(read).empty(); };
    if (!box_.stopping_since && !pass_read(connection, ends)) fail("ended without a cause");
    return;
  }
  if (!connection.latest_event.empty()) ++run_.coverage.states[HttpChecker::kStreamChanged];
  if (event == std::exchange(connection.latest_event, event)) return fail("repeated an event");
  if (!pass_read(connection, [&](const auto& read) { return event_of(read) == event; }))
    fail("went back to the result of an earlier read");
}

bool HttpClient::pass_read(Connection& connection,
                           const std::function<bool(const RecordedReads::Read&)>& matches) const {
  for (const auto& reads = reads_.of(connection.text); connection.next_read < reads.size();)
    if (matches(reads[connection.next_read++])) return true;
  return false;
}

void HttpClient::complete(const Request& request, int status, const std::string& body) {
  const bool is_unserved = status == http::kNotExecuted.status || status == http::kTooSlow.status;
  if (!request.call) {
    if (status != 200 && !is_unserved) run_.fail("an HTTP health check got the response " + body);
    return;
  }
  const bool has_waited = status == 200 && request.waits_until != base::Time();
  if (has_waited) check_start(request, body);
  if (!request.is_query)
    checker_.answered(agent_, *request.call, status, has_waited ? "null" : body);
  if (request.is_query && status == http::kNotYet.status) listen_to(*request.call, false);
  if (request.is_query && !is_unserved && one_in(4)) listen_to(*request.call, true);
  // A late listener of an equal query must not get a result that is older than this reply.
  if (!request.is_query && !waiting_.empty() && !waiting_.back().open.empty() && one_in(8))
    listen_to(entities::Call(*waiting_.back().open.front().call), one_in(2));
  if (status == http::kBadRequest.status || status == http::kNotFound.status)
    run_.coverage.warnings[rejected_call_warning(
        agent_, nlohmann::json::parse(body)["detail"].get<std::string>())] = 1;
  if (status == http::kOutcomeUnknown.status) return on_result_({cluster::Outcome::Unknown, body});
  if (status == 200)
    return on_result_({cluster::Outcome::Replied,
                       text_of(entities::Reply{entities::Status::Ok, has_waited ? "null" : body})});
  on_result_({is_unserved ? cluster::Outcome::NotExecuted : cluster::Outcome::Replied, body});
}

void HttpClient::check_start(const Request& request, const std::string& body) {
  const std::string query =
      text_of(entities::Call{.entity = request.call->entity,
                             .method = std::string(entities::kWorkflowResultQuery),
                             .is_query = true});
  ++run_.coverage.states["HTTP start waited for its workflow"];
  const bool is_open = body == http::response_for_start({}).body;
  const auto is_source = [&](const RecordedReads::Read& read) {
    const bool is_last = run_.world().now() >= request.waits_until;
    return read.began_at >= request.waits_until - kStartWait && (is_last || !is_open) &&
           http::response_for_start(read.result).body == body;
  };
  if (!std::ranges::any_of(reads_.of(query), is_source) && !(is_open && box_.stopping_since))
    run_.fail(fmt::format("{}: the waiting start {} got {}, which no read of its result supports",
                          agent_, base::shown(text_of(*request.call)), base::shown(body)));
}

void HttpClient::end_wait(Connection& connection, const Request& request, int status,
                          const std::string& body) {
  const auto fail = [&](std::string_view what) {
    run_.fail(
        fmt::format("{}: the waiting query {} {}", agent_, base::shown(connection.text), what));
  };
  if (request.waits_until == base::kNever) return;  // The first read of a stream has failed.
  if (status == 200) {
    ++run_.coverage.states[HttpChecker::kWaitAnswered];
    if (!pass_read(connection, [&](const auto& read) { return event_of(read) == "data: " + body; }))
      fail("got the result of a read that began before its request");
  }
  const bool gives_up = status == http::kNotYet.status || status == http::kNotExecuted.status;
  if (gives_up && run_.world().now() < request.waits_until && !box_.stopping_since)
    fail(fmt::format("got the status {} before its time was up", status));
  const auto is_last = [&](const auto& read) {
    return read.result && read.began_at >= request.waits_until;
  };
  if (status == http::kNotYet.status && !pass_read(connection, is_last))
    fail("was not read again when its time was up");
}

void HttpClient::disconnect(Connection& connection) {
  const std::deque<Request> lost = std::move(connection.open);
  connection = {};
  for (const Request& each : lost)
    if (each.call && &connection == &main_)
      on_result_({cluster::Outcome::Unknown, "the connection was lost"});
}

std::optional<std::string> HttpClient::pending() const {
  if (!box_.serves(agent_)) return std::nullopt;
  for (const Connection& each : waiting_) {
    if (each.open.empty()) continue;
    const auto& reads = reads_.of(each.text);
    if (checker_.has_changed(agent_, *each.open.front().call, each.notice,
                             reads.empty() ? 0 : reads.back().moment))
      return fmt::format("{}: the waiting query {} was not read again after its entity had changed",
                         agent_, base::shown(each.text));
    if (!each.is_streaming) continue;
    if (const std::string event = event_of(reads.back());
        !event.empty() && event != each.latest_event)
      return fmt::format("{}: the stream of {} lacks its latest result", agent_,
                         base::shown(each.text));
  }
  return std::nullopt;
}

}  // namespace ovid::service_sim
