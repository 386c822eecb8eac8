// Fuzzes the HTTP gateway. An input is one byte, the size of the chunks in which the rest arrives,
// followed by a client's byte stream. In that, 0x9d repeats the next byte 4,096 times.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "input.hpp"
#include <nlohmann/json.hpp>

#include "core/base/letter_case.hpp"
#include "runtime/gateways/http/server.hpp"

namespace ovid::fuzz {
namespace {

namespace http = gateways::http;
using Access = entities::Schema::Access;

constexpr const char* kToken = "s3cret";
constexpr const char* kParameters = R"({"properties":{"item":{"type":"string"},"cents":{}}})";

const entities::Schema& schema() {
  static const entities::Schema kSchema{{{"Order",
                                          "Order",
                                          {{"place", "place", Access::Public, kParameters},
                                           {"result", "result", Access::Query, kParameters},
                                           {"expire", "expire", Access::Internal}}}}};
  return kSchema;
}

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

/// The first character of its key chooses the result of a call.
class AnyResults final : public cluster::Calls {
 public:
  base::ClientId connect(std::string, OnResult on_result, base::Duration) override {
    on_result_ = std::move(on_result);
    return {1};
  }
  void call(base::ClientId, std::string_view request) override {
    const auto parsed = entities::parse_call(request);
    const auto* call = std::get_if<entities::Call>(&parsed);
    check(call && (call->method == "place" || call->method == "result"), "calls are public");
    check(call->is_query == (call->method == "result"), "queries are marked");
    check(nlohmann::json::accept(call->arguments) && call->arguments.starts_with('{'),
          "arguments are JSON objects");
    check(!std::exchange(open_, *call), "a session has one call at a time");
    requests.emplace_back(request);
  }
  base::ClientId listen(std::string, OnNotice on_notice) override {
    notify = std::move(on_notice);
    return {2};
  }
  void disconnect(base::ClientId) override {}

  /// Returns whether a call was open.
  bool complete() {
    const auto call = std::exchange(open_, std::nullopt);
    if (!call) return false;
    const int kind = static_cast<unsigned char>(call->entity.key.front() - '0') % 10;
    if (kind < 8)
      on_result_({cluster::Outcome::Replied,
                  text_of(entities::Reply{static_cast<entities::Status>(kind), call->arguments})});
    else
      on_result_({kind == 8 ? cluster::Outcome::NotExecuted : cluster::Outcome::Unknown, "\xff"});
    return true;
  }

  OnNotice notify;
  std::vector<std::string> requests;

 private:
  OnResult on_result_;
  std::optional<entities::Call> open_;
};

struct Exchange {
  std::vector<std::string> calls;
  std::string responses;

  bool operator==(const Exchange&) const = default;
};

/// A waiting query is woken once, and then its time is up. A stream ends when it is idle.
Exchange exchange_of(std::string_view stream, std::size_t chunk, http::Access access = {}) {
  const std::string lower = ovid::base::lower_case(stream);
  const bool has_body = contains(lower, "content-length") || contains(lower, "chunked");
  // The spare capacity of the input counts too.
  const std::size_t buffered_max = 8 * http::kHeadBytesMax + (has_body ? http::kBodyBytesMax : 0);
  AnyResults application;
  http::Server server(application, {.box = "a",
                                    .agent = "shop",
                                    .code = [] { return http::Code{&schema()}; },
                                    .access = std::move(access)});
  auto session = server.open(
      1, [] {}, "client");
  std::string responses;
  base::Time now{};
  for (bool is_woken = false; !session->finished();) {
    if (session->wants_input()) {
      check(session->buffered_bytes() <= buffered_max, "incomplete requests are bounded");
      session->receive(stream.substr(0, chunk));
      stream.remove_prefix(std::min(chunk, stream.size()));
    } else if (!session->can_run() && session->output().empty() && server.deadline() > now &&
               !application.complete()) {
      check(server.waiting_queries() == 1, "the session makes progress");
      if ((is_woken = !is_woken))
        application.notify({cluster::Notice::Kind::Gap});
      else if (session->is_lossy())
        session->hang_up();
      else
        now += http::kWaitMax;
      check(session->can_run() || server.deadline() <= now, "a notice and a timeout end a wait");
    }
    server.begin_turn(now);
    session->run(false);
    server.end_turn();
    responses += session->output();
    session->sent(session->output().size());
  }
  session.reset();
  server.begin_turn(now);
  server.end_turn();
  check(server.waiting_queries() == 0 && server.deadline() == base::kNever, "nothing is left");
  return {std::move(application.requests), std::move(responses)};
}

void check_responses(std::string_view rest) {
  constexpr std::string_view kVersion = "HTTP/1.1 ";
  constexpr std::string_view kLength = "\r\nContent-Length: ";
  while (!rest.empty()) {
    check(rest.starts_with(kVersion) && contains(rest, "\r\n\r\n"), "a response has a head");
    const std::string head(rest.substr(0, rest.find("\r\n\r\n") + 4));
    rest.remove_prefix(head.size());
    const int status = std::stoi(head.substr(kVersion.size()));
    if (status == 100) continue;
    if (contains(head, http::kEventStreamType)) {
      check(contains(head, "Connection: close") && contains(rest, "event: problem\n") &&
                rest.ends_with(contains(head, "chunked") ? "\n\n\r\n0\r\n\r\n" : "\n\n"),
            "a stream is the last response, and says why it ends");
      return;
    }
    check(contains(head, kLength), "a response has a length");
    if (!rest.empty() && !rest.starts_with(kVersion)) {  // Otherwise it answers a HEAD.
      const std::size_t length = std::stoul(head.substr(head.find(kLength) + kLength.size()));
      const auto body = nlohmann::json::parse(rest.substr(0, length), nullptr, false);
      check(length <= rest.size() && body.is_object(), "a body is JSON of its stated length");
      check(status == 200 || body.value("status", 0) == status, "a problem repeats its status");
      rest.remove_prefix(length);
    }
    check(rest.empty() || !contains(head, "Connection: close"), "nothing follows a last response");
  }
}

/// Adds a header to every request, and perhaps to some bodies.
std::string with_header(std::string stream, const std::string& header) {
  for (std::string end = " HTTP/1.0\r\n"; end[8] <= '9'; ++end[8])
    for (std::size_t at = 0; (at = stream.find(end, at)) != std::string::npos;)
      stream.insert(at += end.size(), header + "\r\n");
  return stream;
}

void check_access(const std::string& stream) {
  const Exchange guarded = exchange_of(stream, stream.size() + 1, {.tokens = {kToken}});
  check_responses(guarded.responses);
  check(guarded.calls.empty() || contains(stream, kToken), "every call has the token");
  const auto calls_with = [&](const std::string& header) {
    const std::string foreign = with_header(stream, header);
    return exchange_of(foreign, foreign.size() + 1).calls;
  };
  check(calls_with("Sec-Fetch-Site: cross-site").empty(), "no other site makes a call");
  if (const std::string lower = ovid::base::lower_case(stream);
      !contains(lower, "sec-fetch-site") && !contains(lower, "elsewhere"))
    check(calls_with("Origin: http://elsewhere").empty(), "no other origin makes a call");
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ovid::fuzz;
  Input input(data, size);
  const std::size_t chunk = input.byte() + 1U;
  std::string stream;
  while (!input.ended())
    if (const std::uint8_t byte = input.byte(); byte == 0x9d)
      stream.append(4096, static_cast<char>(input.byte()));
    else
      stream += static_cast<char>(byte);
  const Exchange whole = exchange_of(stream, stream.size() + 1);
  check_responses(whole.responses);
  check(whole == exchange_of(stream, chunk + stream.size() / 1024), "chunking changes nothing");
  check_access(stream);
  return 0;
}
