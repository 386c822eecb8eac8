#pragma once

// Sessions of an HTTP gateway whose calls the test completes.

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "held_calls.hpp"
#include <gtest/gtest.h>

#include "runtime/gateways/http/session.hpp"

namespace ovid::gateways::http {

using std::chrono::seconds;
using Visibility = entities::Schema::Access;

inline const entities::Schema kShopSchema{
    .types = {{"Order",
               "Order",
               {{"place", "place", Visibility::Public, R"({"type":"object"})", "{}"},
                {"expire", "expire"},
                {"result", "result", Visibility::Query,
                 R"({"properties":{"name":{"type":"string"},"n":{"type":"integer"}}})", "{}"},
                {"since", "since", Visibility::Query,
                 R"({"properties":{"time":{"type":"string","format":"date-time"}}})", "{}"}}},
              {"Hidden", "Hidden", {{"run", "run"}}}}};

inline std::string http_get(const std::string& target, const std::string& headers = {}) {
  return "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n";
}

inline std::string http_post(const std::string& body, const std::string& headers = {}) {
  return "POST /Order/17/place HTTP/1.1\r\nHost: localhost\r\n" + headers +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

inline std::string read_from(StreamSession& session) {
  std::string bytes;
  while (!session.output().empty()) {
    bytes += session.output();
    session.sent(session.output().size());
  }
  return bytes;
}

/// One connection to a gateway of its own.
class HttpClient {
 public:
  explicit HttpClient(std::vector<std::string> tokens = {})
      : server(calls, {.box = "a",
                       .agent = "shop",
                       .code =
                           [this] {
                             return Code{schema, 1, [this] { return is_outdated; }};
                           },
                       .access = {std::move(tokens), {"a.example.org"}},
                       .poll_interval = seconds(10),
                       .meter = [this] { return &meter; },
                       .replies = &replies,
                       .not_yet_status = [this] { return not_yet_status; }}),
        session(server.open(1, [] {}, {})) {}

  /// These three return the status of the next response, or 0 if there is none.
  int send(const std::string& bytes) {
    session->receive(bytes);
    return pass({});
  }
  int reply(const std::string& text, cluster::Outcome outcome = cluster::Outcome::Replied) {
    calls.complete({outcome, text});
    return pass({});
  }
  int pass(base::Duration time) {
    now += time;
    do {
      server.begin_turn(now);
      while (session->can_run()) session->run(false);
      for (const auto& each : others)
        while (each->can_run()) each->run(false);
      server.end_turn();
    } while (server.deadline() <= now);
    received = is_stalled ? "" : read_from(*session);
    return received.starts_with("HTTP/") ? std::stoi(received.substr(9, 3)) : 0;
  }
  /// Opens another connection, whose request runs in the next pass().
  StreamSession& connect(const std::string& request) {
    others.push_back(server.open(others.size() + 2, [] {}, {}));
    others.back()->receive(request);
    return *others.back();
  }
  void change() {
    calls.notify({.text = entities::notice_of({"Order", "17"})});
    pass({});
  }
  std::string called() const { return calls.open.size() == 1 ? calls.open.front().second : ""; }
  bool has(std::string_view text) const { return received.find(text) != std::string::npos; }

  const entities::Schema* schema = &kShopSchema;
  bool is_outdated = false;
  bool is_stalled = false;
  int not_yet_status = 202;
  HeldCalls calls;
  entities::CallMeter meter{
      {kShopSchema, 1, [this] { return now; }, [] { return std::uint64_t{}; }}};
  entities::ReplyCounts replies;
  Server server;
  std::unique_ptr<StreamSession> session;
  std::vector<std::unique_ptr<StreamSession>> others;
  base::Time now{};
  std::string received;
};

class HttpSession : public testing::Test, public HttpClient {
  void SetUp() override {
    if (!is_supported()) GTEST_SKIP() << "this build has no Boost.Beast";
  }
};

}  // namespace ovid::gateways::http
