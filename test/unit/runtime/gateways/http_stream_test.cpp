#include <algorithm>
#include <string>
#include <vector>

#include "http_session_fixture.hpp"
#include <gtest/gtest.h>

#include "agents/entities/records.hpp"

namespace ovid::gateways::http {
namespace {

using HttpStream = HttpSession;

std::string stream_request(const std::string& query = {}, const std::string& headers = {}) {
  return http_get("/Order/17/result" + query, "Accept: text/event-stream\r\n" + headers);
}

TEST_F(HttpStream, SendsTheResultAndThenEachChangedOne) {
  EXPECT_EQ(send(stream_request() + http_post("{}")), 0);
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_TRUE(has("Content-Type: text/event-stream; charset=utf-8\r\n") &&
              has("X-Accel-Buffering: no\r\n") && has("Transfer-Encoding: chunked\r\n") &&
              !has("Content-Length"));
  EXPECT_TRUE(received.ends_with("\r\n\r\n9\r\ndata: 1\n\n\r\n"));
  EXPECT_TRUE(calls.open.empty());
  for (const auto& [result, bytes] : {std::pair{"ok 1", ""},
                                      {"ok [1,\r\n2]", "f\r\ndata: [1,  2]\n\n\r\n"},
                                      {"ok 1", "9\r\ndata: 1\n\n\r\n"}}) {
    change();
    reply(result);
    EXPECT_EQ(received, bytes);
  }
  change();
  reply("not-yet unpaid");
  EXPECT_TRUE(has("event: not-yet\ndata: {") && has("unpaid"));
  pass(kHeartbeatInterval);
  EXPECT_EQ(received, "2\r\n:\n\r\n");
  EXPECT_EQ(meter.figures().methods.at("Order.result").counts.outcomes,
            (std::vector<std::uint64_t>{1, 0, 0, 0, 0, 0, 0, 0, 0}));
}

TEST_F(HttpStream, EscapesWhatSomeClientsTakeForTheEndOfALine) {
  send(stream_request());
  reply("ok \"\u2028é\xc2\x85\u2029\u2028\"");
  EXPECT_TRUE(has(R"(data: "\u2028é\u0085\u2029\u2028")")) << received;
}

TEST_F(HttpStream, IsPolledOnlyWhileItsQueryReadsTheTime) {
  const std::string notice = entities::time_notice_of("Order/17/result?query");
  calls.reached = agent::kTimeNoticeLevel;
  send(stream_request());
  reply("ok 1");
  calls.notify({.text = entities::time_notice_of("Order/17/since?query")});
  pass(seconds(1000));
  EXPECT_EQ(called(), "");
  calls.notify({cluster::Notice::Kind::NewLeader});
  pass({});
  calls.notify({.text = notice});
  reply("ok 2");
  pass(seconds(9));
  calls.notify({.text = notice});
  EXPECT_EQ(called(), "");
  pass(seconds(1));
  ASSERT_EQ(called(), "Order/17/result?query");
  reply("ok 3");
  pass(seconds(1000));
  EXPECT_EQ(called(), "");
}

TEST_F(HttpStream, WatchesItsEntityAndIsReadAgainWhenItsNoticesStart) {
  const std::uint16_t slot = entities::slot_of(entities::partition_of("17"));
  send(stream_request());
  reply("ok 1");
  EXPECT_EQ(calls.watched, std::multiset{slot});
  for (const agent::SlotRange started : {agent::SlotRange{0, slot}, agent::SlotRange{slot}}) {
    calls.notify({cluster::Notice::Kind::Start, {}, {&started, 1}});
    pass({});
    ASSERT_EQ(calls.open.size(), started.contains(slot) ? 1U : 0U);
  }
  reply("refused closed");
  EXPECT_TRUE(calls.watched.empty());
}

TEST_F(HttpStream, HasNoChunksInHttp10) {
  send("GET /Order/17/result HTTP/1.0\r\nAccept: a/b\r\nAccept: text/event-stream\r\n\r\n");
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_TRUE(!has("chunked") && received.ends_with("Connection: close\r\n\r\ndata: 1\n\n"));
  session->shut_down();
  pass({});
  EXPECT_TRUE(received.starts_with("event: problem\ndata: {") && received.ends_with("}\n\n"));
}

TEST_F(HttpStream, IsOnlyForAGetThatPrefersIt) {
  for (const auto& [accept, is_stream] : {std::pair{"TEXT/Event-Stream ; charset=utf-8", true},
                                          {"*/*, text/event-stream;q=0.1", true},
                                          {"text/event-stream, application/json", true},
                                          {"application/json;q=0.5, text/event-stream", true},
                                          {"application/json, text/event-stream", false},
                                          {"text/event-stream;q=0", false},
                                          {"text/*, */*", false},
                                          {"", false}})
    EXPECT_EQ(prefers_event_stream(accept), is_stream) << accept;
  for (const std::string& request :
       {http_post("{}", "Accept: text/event-stream\r\n"), "HEAD" + stream_request().substr(3)}) {
    send(request);
    EXPECT_EQ(reply("ok 1"), 200);
    EXPECT_TRUE(has("application/json"));
  }
  EXPECT_EQ(send(stream_request("?wait=5")), 400);
}

TEST_F(HttpStream, AProblemIsAStatusBeforeItHasBegunAndItsLastEventAfterwards) {
  for (const auto& [text, status] :
       {std::pair{"refused closed", 409}, {"failed secret", 500}, {"unavailable ", 503}}) {
    send(stream_request());
    EXPECT_EQ(reply(text), status);
    EXPECT_FALSE(session->finished());
  }
  send(stream_request());
  EXPECT_EQ(reply("not-yet "), 200);
  change();
  reply("refused closed");
  EXPECT_TRUE(has("event: problem\ndata: {") && has("problem:refused") && has("closed"));
  EXPECT_TRUE(received.ends_with("\n\n\r\n0\r\n\r\n") && session->finished());
  EXPECT_EQ(server.waiting_queries(), 0U);
}

TEST_F(HttpStream, OutlastsAShortOutageWithoutRepeatingItsResult) {
  for (const auto& [is_connected, limit] :
       {std::pair{true, kStreamOutageMax}, {false, kStreamIsolationMax}}) {
    HttpClient client;
    client.server.show_members({.is_connected = true});
    client.send(stream_request());
    client.reply("ok 1");
    const auto fail_after = [&client](base::Duration time) {
      client.pass(time);
      client.reply("no majority", cluster::Outcome::NotExecuted);
    };
    client.server.show_members({.is_connected = is_connected});
    client.calls.notify({cluster::Notice::Kind::NewLeader});
    client.pass({});
    ASSERT_EQ(client.calls.open.size(), 1U);
    fail_after(limit - seconds(1));
    client.pass(seconds(1));
    client.reply("ok 1");
    EXPECT_FALSE(client.has("data") || client.session->finished());
    client.change();
    fail_after(limit - seconds(1));
    EXPECT_FALSE(client.session->finished());
    fail_after(seconds(1));
    EXPECT_TRUE(client.has("problem:not-executed") && client.session->finished());
  }
}

TEST_F(HttpStream, AStalledReaderSkipsToTheLatestResultAndStaysConnected) {
  send(stream_request());
  reply("ok 0");
  is_stalled = true;
  for (int value = 1; value <= 100; ++value) {
    change();
    reply("ok " + std::to_string(value) + std::string(1000, ' '));
    pass(seconds(1));
  }
  EXPECT_LT(session->buffered_bytes(), 5000U);
  is_stalled = false;
  pass({});
  std::erase(received, ' ');
  EXPECT_EQ(received, "3f1\r\ndata:1\n\n\r\n3f3\r\ndata:100\n\n\r\n");
}

TEST_F(HttpStream, EndsAfterAWholeEventWhenItsBoxStopsAndDoesNotWaitLongForTheReader) {
  for (const bool resumes : {true, false}) {
    HttpClient client;
    client.send(stream_request());
    client.reply("ok 1");
    client.is_stalled = true;
    client.change();
    client.reply("ok 22");
    client.session->sent(5);
    client.session->shut_down();
    client.pass({});
    client.is_stalled = !resumes;
    client.pass(seconds(resumes ? 0 : 1));
    EXPECT_EQ(client.received.starts_with("ta: 22\n\n\r\n") && client.has("shutting"), resumes);
    EXPECT_TRUE(client.session->finished());
  }
}

TEST_F(HttpStream, StreamsShareTheMemoryOfAnEventAlsoWhenTheyEnd) {
  constexpr std::size_t kBytes = 100'000;
  const auto buffered = [this] {
    std::size_t sum = 0;
    for (const auto& each : others) sum += each->buffered_bytes();
    return sum;
  };
  for (const std::size_t streams : {1U, 20U}) {
    for (others.clear(); others.size() < streams;) connect(stream_request());
    pass({});
    reply("ok 1" + std::string(kBytes, ' '));
    EXPECT_GT(buffered(), 2 * kBytes);  // An answer has the result and its event.
    EXPECT_LT(buffered(), 3 * kBytes);
    change();
    reply("refused closed");
    EXPECT_LT(buffered(), 3 * kBytes);
    const std::string bytes = read_from(*others.back());
    EXPECT_TRUE(bytes.size() > kBytes && bytes.ends_with("}\n\n\r\n0\r\n\r\n"));
  }
}

TEST_F(HttpStream, ADrainDoesNotWaitForTheFirstRead) {
  send(stream_request());
  server.drain();
  EXPECT_EQ(pass({}), 503);
  EXPECT_EQ(server.waiting_queries(), 0U);
}

TEST_F(HttpStream, AListenerThatJoinsDuringAReadGetsItsFailure) {
  send(stream_request());
  StreamSession& during = connect(stream_request());
  pass({});
  EXPECT_EQ(reply("no majority", cluster::Outcome::NotExecuted), 503);
  EXPECT_TRUE(during.output().starts_with("HTTP/1.1 503"));
}

TEST_F(HttpStream, ADrainEndsStreamsAndRefusesNewOnesButLetsOtherRequestsGoOn) {
  StreamSession& waiting = connect(http_get("/Order/17/result?wait=9"));
  send(stream_request());
  reply("not-yet ");
  server.drain();
  StreamSession& late = connect(stream_request());
  pass({});
  EXPECT_TRUE(has("box a is shutting down") && session->finished());
  EXPECT_TRUE(late.output().starts_with("HTTP/1.1 503"));
  change();
  reply("ok 1");
  EXPECT_TRUE(waiting.output().starts_with("HTTP/1.1 200"));
}

TEST_F(HttpStream, EndsWhenItsTokenIsWithdrawnOrItsClientHasGone) {
  server.set_passwords({"old"});
  send(stream_request({}, "Authorization: Bearer old\r\n"));
  reply("ok 1");
  server.set_passwords({"new", "old"});
  EXPECT_TRUE(session->review_password());
  server.set_passwords({"new"});
  EXPECT_FALSE(session->review_password());
  change();
  session->retire();
  calls.complete({.text = "ok 2"});
  server.begin_turn(now);  // A box under backpressure runs no session.
  received = read_from(*session);
  EXPECT_TRUE(has("problem:not-executed") && !has("data: 2") && session->finished());
  HttpClient gone;
  gone.send(stream_request());
  gone.reply("ok 1");
  gone.session->hang_up();
  gone.pass({});
  EXPECT_TRUE(gone.session->finished());
  EXPECT_EQ(gone.server.waiting_queries(), 0U);
}

TEST_F(HttpStream, EqualQueriesShareOneReadAndATurnServesOnlySomeOfThem) {
  while (others.size() < 4 * kListenersPerTurn)
    connect(others.size() % 2 == 0 ? stream_request("?n=1&name=a")
                                   : http_get("/Order/17/result?name=a&wait=9&n=1"));
  send(stream_request("?n=2"));
  ASSERT_EQ(calls.open.size(), 2U);
  reply("not-yet ");
  reply("not-yet ");
  for (const auto& each : others) read_from(*each);
  change();
  ASSERT_EQ(calls.open.size(), 2U);
  calls.complete({.text = "ok 7"});
  calls.complete({.text = "ok 8"});
  const auto served = [this](std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(others, [text](const auto& each) {
      return each->output().find(text) != std::string::npos;
    }));
  };
  server.begin_turn(now);
  EXPECT_EQ(served("\n"), kListenersPerTurn);
  server.begin_turn(now);
  EXPECT_EQ(session->output(), "9\r\ndata: 8\n\n\r\n");
  pass({});
  EXPECT_EQ(served("data: 7\n"), 2 * kListenersPerTurn);
  EXPECT_EQ(served("\r\n\r\n7\n"), 2 * kListenersPerTurn);
  EXPECT_TRUE(calls.open.empty());
}

TEST_F(HttpStream, AListenerGetsNoResultOfAReadThatBeganBeforeItsRequest) {
  send(stream_request());
  StreamSession& during = connect(stream_request());
  StreamSession& waiting = connect(http_get("/Order/17/result?wait=9"));
  pass({});
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_TRUE(during.output().empty() && waiting.output().empty());
  reply("ok 2");
  EXPECT_TRUE(read_from(during).ends_with("\r\n\r\n9\r\ndata: 2\n\n\r\n"));
  EXPECT_TRUE(read_from(waiting).ends_with("\r\n\r\n2\n"));
  StreamSession& after = connect(stream_request());
  pass({});
  EXPECT_TRUE(after.output().empty());
  reply("ok 2");
  EXPECT_TRUE(received.empty() && read_from(after).ends_with("data: 2\n\n\r\n"));
}

TEST_F(HttpStream, ATurnCopiesALargeResultForFewWaits) {
  while (others.size() < kListenersPerTurn) connect(http_get("/Order/17/result?wait=9"));
  pass({});
  calls.complete({.text = "ok 1" + std::string(kBytesPerListener * kListenersPerTurn / 4, ' ')});
  server.begin_turn(now);
  EXPECT_EQ(std::ranges::count_if(others, [](const auto& each) { return !each->output().empty(); }),
            4);
}

TEST_F(HttpStream, AWaitTakesAResultThatIsOnItsWayWhenItsTimeIsUp) {
  send(http_get("/Order/17/result?wait=1"));
  reply("not-yet ");
  change();
  pass(seconds(1));
  EXPECT_EQ(reply("ok 1"), 200);
}

TEST_F(HttpStream, TheLastReadOfOneWaitDoesNotEndAnother) {
  send(http_get("/Order/17/result?wait=5"));
  StreamSession& early = connect(http_get("/Order/17/result?wait=1"));
  reply("not-yet ");
  reply("not-yet ");
  pass(seconds(1));
  EXPECT_EQ(reply("not-yet "), 0);
  EXPECT_TRUE(early.output().starts_with("HTTP/1.1 202"));
  change();
  others.clear();
  EXPECT_EQ(reply("ok 1"), 200);
}

}  // namespace
}  // namespace ovid::gateways::http
