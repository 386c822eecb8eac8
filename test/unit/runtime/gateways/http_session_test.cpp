#include <string>
#include <vector>

#include "http_session_fixture.hpp"
#include <gtest/gtest.h>

namespace ovid::gateways::http {
namespace {

const entities::Schema kTripSchema{
    .types = {{"Trip",
               "Trip",
               {{"#forget", "#forget"},
                {"book", "book", Visibility::Public, "{}", "{}", "", true},
                {"cancel", "cancel", Visibility::Public, "{}", "{}"},
                {"result", "result", Visibility::Query, "{}", "{}"},
                {"state", "state", Visibility::Query, "{}", "{}"}},
               "",
               true}}};

std::string chunked_post(const std::string& chunks) {
  return "POST /Order/17/place HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks;
}

TEST_F(HttpSession, NumbersKeepTheirDigitsUnlessAnOldLeaderMayCompareARetry) {
  const std::string body = R"({"a":[1.50,1e2,1234.000000000000000001]})";
  const auto call_for = [this](const std::string& request) {
    send(request);
    const std::string text = called();
    reply("ok 1");
    return text.substr(text.find(' ') + 1);
  };
  calls.reached = 4;
  EXPECT_EQ(call_for(http_post(body)), body);
  EXPECT_EQ(call_for(http_get("/Order/17/result?n=1.00000000000000000010")),
            R"({"n":1.00000000000000000010})");
  EXPECT_EQ(call_for(http_post(body, "Idempotency-Key: k\r\n")), R"({"a":[1.5,100.0,1234.0]})");
  calls.reached = 5;
  EXPECT_EQ(call_for(http_post(body, "Idempotency-Key: k\r\n")), body);
}

TEST_F(HttpSession, APostBecomesACallWithNormalizedArguments) {
  send(http_post(R"({ "b": [1.50, "\u00e9"], "a": 123456789012345678901234567890 })",
                 "Idempotency-Key: \"k 1\"\r\nContent-Type: Application/JSON; charset=utf-8\r\n"));
  EXPECT_EQ(called(),
            "Order/17/place?idempotency_key=k%201 "
            R"({"a":123456789012345678901234567890,"b":[1.5,"é"]})");
  EXPECT_EQ(reply("ok \"paid\""), 200);
  EXPECT_TRUE(received.ends_with("\r\n\r\n\"paid\"\n"));
  EXPECT_FALSE(session->finished());
}

TEST_F(HttpSession, ABodyTakesMemoryAsItArrivesAndOnlyOnce) {
  const std::string request = http_post(R"({"a":")" + std::string(1'000'000, 'x') + R"("})");
  std::size_t sent = 100;
  send(request.substr(0, sent));
  EXPECT_LT(session->buffered_bytes(), 2000U);
  for (; sent < request.size(); sent += 15'000) {
    send(request.substr(sent, 15'000));
    EXPECT_GT(session->buffered_bytes(), sent);
    EXPECT_LT(session->buffered_bytes(), 1'030'000U);
  }
  EXPECT_TRUE(session->awaits_result());
  EXPECT_FALSE(session->shed_request());
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_EQ(session->buffered_bytes(), 0U);
  send(chunked_post("fffff\r\n{    "));
  EXPECT_LT(session->buffered_bytes(), 2000U);
}

TEST_F(HttpSession, ARequestThatIsShedGets503AndFreesItsMemory) {
  send(http_post(std::string(500'000, ' ')).substr(0, 400'000));
  EXPECT_TRUE(session->shed_request());
  EXPECT_EQ(pass({}), 503);
  EXPECT_TRUE(session->finished());
  EXPECT_EQ(session->buffered_bytes(), 0U);
  EXPECT_TRUE(calls.open.empty());
}

TEST_F(HttpSession, NewTokensHoldFromTheNextRequestOn) {
  server.set_passwords({"new", "old"});
  send(http_post("{}", "Authorization: Bearer old\r\n"));
  server.set_passwords({"new"});
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_EQ(send(http_post("", "Authorization: Bearer old\r\n")), 401);
  send(http_post("{}", "Authorization: Bearer new\r\n"));
  EXPECT_EQ(reply("ok 2"), 200);
}

TEST_F(HttpSession, ARetiredSessionEndsAfterTheRequestThatHasBegun) {
  const std::string request = http_post("{}");
  send(request.substr(0, 10));
  session->retire();
  send(request.substr(10) + request);
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_TRUE(has("Connection: close"));
  EXPECT_TRUE(session->finished());
  EXPECT_TRUE(calls.open.empty());
  HttpClient idle;
  idle.session->retire();
  EXPECT_TRUE(idle.session->finished());
}

TEST_F(HttpSession, StatusesTellWhatHasHappened) {
  for (const auto& [text, status] : {std::pair{"refused no", 409},
                                     {"invalid no", 400},
                                     {"conflict no", 422},
                                     {"unavailable no", 503},
                                     {"failed secret", 500},
                                     {"nonsense", 504}}) {
    send(http_post(""));
    EXPECT_EQ(reply(text), status);
    EXPECT_TRUE(has("application/problem+json"));
    EXPECT_FALSE(has("secret"));
  }
  send(http_post(""));
  EXPECT_EQ(reply("", cluster::Outcome::NotExecuted), 503);
  send(http_post(""));
  EXPECT_EQ(reply("", cluster::Outcome::Unknown), 504);
  send(http_get("/Order/17/result"));
  EXPECT_EQ(reply("", cluster::Outcome::Unknown), 503);
}

TEST_F(HttpSession, AQueryReadsItsArgumentsByTheirTypes) {
  send(http_get("http://localhost/Order/a%2Fb+c/result?name=17+%22&n=17"));
  EXPECT_EQ(called(), R"(Order/a%2Fb+c/result?query {"n":17,"name":"17 \""})");
}

TEST_F(HttpSession, ABadRequestMakesNoCallAndKeepsTheConnection) {
  for (const auto& [request, status] : {std::pair{http_get("/Order/17/place"), 405},
                                        {http_get("/Order/17/expire"), 404},
                                        {http_get("/Nothing/17/result"), 404},
                                        {http_get("/Order/17"), 404},
                                        {http_get("/@visit/17/x"), 404},
                                        {http_get("/Order/%0A/result"), 400},
                                        {http_get("/Order/%G/result"), 400},
                                        {http_get("/Order/17/result?n=1&n=2"), 400},
                                        {http_get("/Order/17/result?name=%FF"), 400},
                                        {http_get("/Order/17/result?wait=nan"), 400},
                                        {http_get("/Order/17/result?wait=-1"), 400},
                                        {http_get("/Order/17/result?wait=1&wait=1"), 400},
                                        {http_post("[1]"), 400},
                                        {http_post("1"), 400},
                                        {http_post(R"({"a":1,"a":2})"), 400},
                                        {http_post(std::string("{}\0x", 4)), 400},
                                        {http_post("{\"a\":" + std::string(5000, '[')), 400},
                                        {http_post("{}", "Idempotency-Key:\r\n"), 400},
                                        {http_post("{}", "Content-Type: text/plain\r\n"), 415}}) {
    EXPECT_EQ(send(request), status) << request;
    EXPECT_FALSE(has("Hidden") || has("Connection: close")) << request;
  }
  EXPECT_TRUE(calls.open.empty());
}

TEST_F(HttpSession, ABoxWithOtherCodeLeavesWhatItDoesNotKnowToAnother) {
  is_outdated = true;
  EXPECT_EQ(send(http_get("/Order/17/added")), 503);
  EXPECT_EQ(send(http_get("/Order/17/result?added=1")), 503);
  send(http_get("/Order/17/result?n=1"));
  EXPECT_EQ(reply("ok 1"), 200);
}

TEST_F(HttpSession, AnAmbiguousOrOversizedRequestEndsItsConnection) {
  const std::string post = "POST /Order/17/place HTTP/1.1\r\nHost: h\r\n";
  for (const auto& [request, status] :
       {std::pair{http_post("{}", "Content-Length: 2\r\n"), 400},
        {http_post("{}", "Transfer-Encoding: chunked\r\n"), 400},
        {http_post("{}", "Transfer-Encoding: identity\r\n"), 400},
        {http_post("{}", "Host: other\r\n"), 400},
        {http_post("{}", "A: b\r\n c\r\n"), 400},
        {http_post("{}", "A : b\r\n"), 400},
        {http_post("{}", "Expect: more\r\n"), 417},
        {post + "Content-Length: +2\r\n\r\n{}", 400},
        {post + "Content-Length: 2, 2\r\n\r\n{}", 400},
        {post + "Content-Length: 18446744073709551618\r\n\r\n{}", 400},
        {post + "Content-Length: 1048577\r\n\r\n", 413},
        {post + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", 501},
        {post + "Transfer-Encoding: chunked, gzip\r\n\r\n0\r\n\r\n", 400},
        {chunked_post("10000000000000002\r\n{}\r\n0\r\n\r\n"), 400},
        {chunked_post("2;a=\"\n\"\r\n{}\r\n0\r\n\r\n"), 400},
        {chunked_post("2\r\n{}xx0\r\n\r\n"), 400},
        {chunked_post("100001\r\n"), 413},
        {chunked_post("1\r\n{\r\n100000\r\n"), 413},
        {chunked_post("1;" + std::string(kHeadBytesMax, 'a')), 400},
        {"GET /health HTTP/1.1\r\n\r\n", 400},
        {"GET /health HTTP/1.1\nHost: h\n\n", 400},
        {http_get("/" + std::string(kHeadBytesMax, 'a')), 414},
        {http_get("/", "A: " + std::string(kHeadBytesMax, 'a') + "\r\n"), 431}}) {
    HttpClient client;
    EXPECT_EQ(client.send(request + http_post("{}")), status) << request.substr(0, 200);
    EXPECT_TRUE(client.session->finished() && client.calls.open.empty()) << request.substr(0, 200);
  }
}

TEST_F(HttpSession, PipelinedRequestsRunInOrderHoweverTheyAreSplit) {
  for (const char byte :
       chunked_post("1;x=y\r\n{\r\n6\r\n\"a\":1}\r\n0\r\nIdempotency-Key: k\r\n\r\n") +
           "\r\nHEAD /Order/17/result HTTP/1.0\r\n\r\n")
    EXPECT_EQ(send({byte}), 0);
  EXPECT_EQ(called(), R"(Order/17/place {"a":1})");
  EXPECT_EQ(reply("ok null"), 200);
  EXPECT_EQ(called(), "Order/17/result?query");
  EXPECT_EQ(reply("ok 12"), 200);
  EXPECT_TRUE(has("Content-Length: 3\r\n") && received.ends_with("Connection: close\r\n\r\n"));
  EXPECT_TRUE(session->finished());
}

TEST_F(HttpSession, ALaterMinorVersionIsTreatedAsHttp11) {
  EXPECT_EQ(send("GET /openapi.json HTTP/1.2\r\nHost: h\r\n\r\n"), 200);
  EXPECT_FALSE(has("Connection:"));
  EXPECT_EQ(send("GET /openapi.json HTTP/1.9\r\nHost: h\r\n\r\n"), 200);
  for (const std::string version : {"2.0", "1.12", "1.x", "1."})
    EXPECT_EQ(HttpClient().send("GET /openapi.json HTTP/" + version + "\r\nHost: h\r\n\r\n"), 400)
        << version;
}

TEST_F(HttpSession, AChunkThatArrivesInPiecesCountsOnce) {
  for (const char byte : chunked_post("80001;a=\"\r\nabc\"")) EXPECT_EQ(send({byte}), 0);
  EXPECT_EQ(send("\r\n"), 400);
}

TEST_F(HttpSession, OnlyAnAcceptableRequestIsAskedToContinue) {
  const std::string request = http_post("{}", "Expect: 100-continue\r\n");
  const std::string head = request.substr(0, request.size() - 2);
  EXPECT_EQ(send(head), 100);
  send("{}");
  EXPECT_EQ(called(), "Order/17/place");
  HttpClient stranger({"token"});
  EXPECT_EQ(stranger.send(head), 401);
  EXPECT_TRUE(stranger.session->finished());
}

TEST_F(HttpSession, ATokenProtectsEverythingButHealth) {
  HttpClient client({"old", "new"});
  EXPECT_EQ(client.send(http_get("/openapi.json")), 401);
  EXPECT_EQ(client.send(http_get("/Nothing/1/x", "Authorization: Bearer ne\r\n")), 401);
  EXPECT_EQ(client.send(http_get("/openapi.json", "Authorization: bearer new\r\n")), 200);
  EXPECT_FALSE(client.has("expire") || client.has("Hidden"));
  EXPECT_EQ(client.send(http_get("/health")), 503);
  client.server.show_members({.is_connected = true});
  EXPECT_EQ(client.send(http_get("/health")), 200);
}

TEST_F(HttpSession, ABoxThatMissesTheLeaderOfItsMajorityIsNotHealthy) {
  HttpClient client;
  const auto health = [&](bool misses_leader) {
    client.server.show_members({.is_connected = true, .misses_leader = misses_leader});
    return client.send(http_get("/health"));
  };
  EXPECT_EQ(health(false), 200);
  EXPECT_EQ(health(true), 200);
  client.pass(LeaderWatch::kGrace);
  EXPECT_EQ(health(true), 503);
  EXPECT_EQ(health(false), 200);
}

TEST_F(HttpSession, WithoutATokenNoOtherOriginIsServed) {
  for (const auto& [headers, status] :
       {std::pair{"Host: localhost\r\nOrigin: http://localhost:3000", 403},
        {"Host: localhost\r\nOrigin: null", 403},
        {"Host: localhost\r\nSec-Fetch-Site: same-site", 403},
        {"Host: rebound.example.org\r\nOrigin: http://rebound.example.org", 403},
        {"Host: 127.0.0.1.example.org", 403},
        {"Host: 127.0.0.1:80\r\nOrigin: http://127.0.0.1:80", 200},
        {"Host: upstream\r\nOrigin: https://shop.example.org\r\nSec-Fetch-Site: same-origin", 200},
        {"Host: A.example.org:8081", 200},
        {"Host: [::1]:8081", 200}})
    EXPECT_EQ(send(std::string("GET /openapi.json HTTP/1.1\r\n") + headers + "\r\n\r\n"), status)
        << headers;
}

TEST_F(HttpSession, AWaitingQueryIsReadAgainAtItsNoticeAndAfterAGap) {
  const std::string own = entities::notice_of({"Order", "17"});
  send(http_get("/Order/17/result?wait=30"));
  calls.notify({.text = own});
  EXPECT_EQ(reply("not-yet "), 0);
  EXPECT_EQ(reply("not-yet "), 0);
  calls.notify({.text = entities::notice_of({"Order", "18"})});
  pass(seconds(1));
  EXPECT_EQ(called(), "");
  calls.notify({cluster::Notice::Kind::Gap});
  pass({});
  EXPECT_EQ(reply("no majority", cluster::Outcome::NotExecuted), 0);
  pass(seconds(1));
  EXPECT_EQ(reply("not-yet "), 0);
  pass(seconds(10));
  EXPECT_EQ(reply("ok 1"), 200);
  EXPECT_EQ(server.waiting_queries(), 0U);
}

TEST(HttpWorkflows, TheResultWaitsOnlyForTheEndAndHiddenHandlersAreNotFound) {
  const auto route = [](const std::string& target) {
    Request request;
    request.method = "GET";
    request.target = target;
    return invocation_of(request, {&kTripSchema, 1}, agent::kWorkflowLevel);
  };
  EXPECT_EQ(std::get<Invocation>(route("/Trip/a/result?wait=1")).notice,
            entities::end_notice_of({"Trip", "a"}));
  EXPECT_EQ(std::get<Invocation>(route("/Trip/a/state?wait=1")).notice,
            entities::notice_of({"Trip", "a"}));
  EXPECT_EQ(std::get<Response>(route("/Trip/a/%23forget")).status, 404);
}

class HttpStart : public HttpSession {
 public:
  HttpStart() { schema = &kTripSchema; }
  int post(const std::string& target) {
    return send("POST /Trip/a/" + target + " HTTP/1.1\r\nHost: h\r\n\r\n");
  }
};

TEST_F(HttpStart, WaitsForTheEndOfItsWorkflow) {
  for (const auto& [end, body] : {std::pair{"ok [7]", R"({"status":"completed","result":[7]})"},
                                  {"refused \"no\"", R"({"status":"refused","reason":"\"no\""})"},
                                  {"failed secret", R"({"status":"open"})"}}) {
    post("book?wait=5");
    EXPECT_EQ(called(), "Trip/a/book");
    EXPECT_EQ(reply("ok null"), 0);
    EXPECT_EQ(called(), "Trip/a/result?query");
    EXPECT_EQ(reply("not-yet "), 0);
    calls.notify({.text = entities::end_notice_of({"Trip", "a"})});
    pass({});
    EXPECT_EQ(reply(end), 200);
    EXPECT_TRUE(received.ends_with(std::string("\r\n\r\n") + body + "\n")) << received;
  }
}

TEST_F(HttpStart, HasTheStatus200ExactlyIfItHasCommitted) {
  for (const char* target : {"book?wait=-1", "book?wait=1&a=1", "book?a=1", "cancel?wait=1"})
    EXPECT_EQ(post(target), 400) << target;
  post("book?wait=5");
  EXPECT_EQ(reply("refused in use"), 409);
  post("book?wait=5");
  EXPECT_EQ(reply("", cluster::Outcome::Unknown), 504);
  for (const char* last : {"not-yet ", "unavailable "}) {
    post("book?wait=0");
    reply("ok null");
    EXPECT_EQ(reply(last), 200);
    EXPECT_TRUE(has(R"({"status":"open"})"));
  }
}

TEST_F(HttpStart, SaysThatTheWorkflowIsOpenWhenItsBoxStops) {
  for (const bool has_committed : {false, true}) {
    session = server.open(has_committed ? 2 : 3, [] {}, {});
    post("book?wait=30");
    if (has_committed) reply("ok null");
    session->shut_down();
    EXPECT_EQ(has_committed ? pass({}) : reply("ok null"), 200);
    EXPECT_TRUE(has(R"({"status":"open"})") && session->finished());
  }
}

TEST_F(HttpSession, AQueryIsDroppedIfItsClientHasGoneButNotIfThatStillReads) {
  for (const std::string& request :
       {http_get("/Order/17/result"), http_get("/Order/17/result?wait=9"), http_post("{}")})
    for (const bool is_gone : {false, true}) {
      HttpClient client;
      const bool is_query = request.starts_with("GET");
      client.send(request);
      client.session->hang_up();
      client.session->run(false);
      const std::string probe = read_from(*client.session);
      EXPECT_EQ(probe.empty(), !is_query);
      if (is_gone) client.session->lose_client();
      EXPECT_EQ(client.session->finished(), is_gone && is_query);
      client.calls.complete({.text = "ok 1"});
      client.server.begin_turn(now);
      EXPECT_EQ((probe + read_from(*client.session)).starts_with("HTTP/1.1 200 OK\r\n"),
                !(is_gone && is_query));
    }
}

TEST_F(HttpSession, AWaitEndsAtItsDeadlineOrWithItsBox) {
  send(http_get("/Order/17/result?wait=2.5"));
  reply("not-yet ");
  EXPECT_EQ(server.deadline(), now + std::chrono::milliseconds(2500));
  EXPECT_EQ(pass(seconds(3)), 0);
  EXPECT_EQ(reply("not-yet "), 202);
  send(http_get("/Order/17/result?wait=30"));
  reply("not-yet ");
  session->shut_down();
  EXPECT_EQ(pass({}), 503);
  EXPECT_TRUE(session->finished());
}

TEST_F(HttpSession, AWaitEndsWithAReadThatBeginsWhenItsTimeIsUp) {
  for (const auto& [last, status] :
       {std::pair{"ok 1", 200}, {"not-yet ", 202}, {"unavailable ", 503}})
    for (const bool is_slow : {false, true}) {
      send(http_get("/Order/17/result?wait=2"));
      if (is_slow) pass(seconds(2));
      EXPECT_EQ(reply("not-yet "), 0);
      EXPECT_EQ(pass(seconds(2)), 0);
      ASSERT_EQ(called(), "Order/17/result?query");
      EXPECT_EQ(reply(last), status);
    }
  send(http_get("/Order/17/result?wait=0.1"));
  reply("", cluster::Outcome::NotExecuted);
  pass(std::chrono::milliseconds(100));
  EXPECT_EQ(reply("ok 1"), 200);
}

TEST_F(HttpSession, WaitsThatEndTogetherTakeTurnsThatNoSilentShardCanKeep) {
  while (others.size() < 5 * kLastReadsMax)
    connect(http_get("/Order/17/result?wait=1&n=" + std::to_string(others.size())));
  pass({});
  while (!calls.open.empty()) reply("not-yet ");
  pass(seconds(1));
  EXPECT_EQ(calls.open.size(), kLastReadsMax);
  reply("ok 1");
  EXPECT_EQ(calls.open.size(), kLastReadsMax);
  EXPECT_EQ(server.deadline(), now + kLastReadsPatience);
  pass(kLastReadsPatience);
  EXPECT_EQ(calls.open.size(), 2 * kLastReadsMax);
  others.pop_back();  // Neither this client nor the next gets its turn.
  others.back()->shut_down();
  for (pass({}); !calls.open.empty();) reply("ok 1");
  for (const auto& each : others)
    EXPECT_TRUE(
        each->output().starts_with(each == others.back() ? "HTTP/1.1 503" : "HTTP/1.1 200"));
  EXPECT_EQ(server.waiting_queries(), 0U);
}

TEST_F(HttpSession, TheStatusOfNotYetCanChangeWhileAQueryWaits) {
  send(http_get("/Order/17/result?wait=20"));
  reply("not-yet ");
  not_yet_status = 425;
  server.show_members({});
  EXPECT_EQ(replies.count(425), 1U);
  pass(seconds(10));
  EXPECT_EQ(reply("not-yet "), 0);
  pass(seconds(10));
  EXPECT_EQ(reply("not-yet "), 425);
  EXPECT_TRUE(has("425 Too Early\r\n") && has("no-store") && has("problem:not-yet") &&
              has(R"("status":425)"));
  EXPECT_EQ(meter.figures().methods.at("Order.result").counts.outcomes,
            (std::vector<std::uint64_t>{0, 0, 1, 0, 0, 0, 0, 0, 0}));
  send(http_get("/openapi.json"));
  EXPECT_TRUE(has(R"("425")") && !has(R"("202")"));
  not_yet_status = 470;
  send(http_get("/Order/17/result"));
  EXPECT_EQ(reply("not-yet "), 470);
}

TEST_F(HttpSession, ARejectionNamesItsCause) {
  const std::string latin = "Content-Type: application/json; charset=ISO-8859-1\r\n";
  for (const auto& [request, cause] :
       {std::pair{http_post("{\"a\":\"\xe9\"}", latin), "charset=iso-8859-1; JSON must be"},
        {http_post("a=1", "Content-Type: application/x-www-form-urlencoded\r\n"), "x-www-form"},
        {http_post("[1]"), "the body is an array"},
        {http_get("/Order/17/result/"), "remove the slash"},
        {http_get("/Order/17/result?name=100%"), "name=100%"},
        {http_get("/Order/17/result?name=%E9"), "is not UTF-8"},
        {http_get("/Order/17/result?n=1&n=2"), "n occurs 2 times"},
        {http_get("/Order/17/result?wait=5s"), "5s"},
        {http_get("/Order/17/result?name=a b"), "%20"}}) {
    HttpClient client;
    client.send(request);
    EXPECT_TRUE(client.has(cause)) << client.received;
  }
  send(http_post(R"({"a":1})", latin));
  EXPECT_EQ(reply("ok null"), 200);
  send(http_get("/Order/17/since?time=2030-01-01T10:00:00+01:00"));
  EXPECT_EQ(reply("invalid no time"), 400);
  EXPECT_TRUE(has("no time; time has a plus sign") && has("%2B"));
}

TEST_F(HttpSession, AWaitingQueryCountsOnceWithTheLatencyOfItsLastRead) {
  send(http_get("/Order/17/result?wait=30"));
  reply("not-yet ");
  pass(seconds(10));
  pass(seconds(2));
  EXPECT_EQ(reply("ok 1"), 200);
  const entities::CallCounts counts = meter.figures().methods.at("Order.result").counts;
  EXPECT_EQ(counts.outcomes, (std::vector<std::uint64_t>{1, 0, 0, 0, 0, 0, 0, 0, 0}));
  EXPECT_EQ(counts.latency, seconds(2));
}

TEST_F(HttpSession, EveryReplyAndEveryCallIsCounted) {
  EXPECT_EQ(send(http_post("{")), 400);
  EXPECT_EQ(send(http_get("/Order/17/expire")), 404);
  EXPECT_EQ(send(http_get("/favicon.ico")), 404);
  server.refuse_connection();
  send(http_post("{}"));
  session.reset();
  EXPECT_EQ(replies.at(500), 0U);
  std::erase_if(replies, [](const auto& each) { return each.second == 0; });
  EXPECT_EQ(replies, (entities::ReplyCounts{{400, 1}, {404, 2}, {503, 1}}));
  const auto methods = meter.figures().methods;
  using Counts = std::vector<std::uint64_t>;
  EXPECT_EQ(methods.at("Order.place").counts.outcomes, (Counts{0, 0, 0, 1, 0, 0, 0, 0, 1}));
  EXPECT_EQ(methods.at("(unknown)").counts.outcomes, (Counts{0, 0, 0, 0, 1, 0, 0, 0, 0}));
}

TEST_F(HttpSession, ACallThatHasBegunIsAnsweredDuringAShutdown) {
  send(http_post("{}") + http_post("{}"));
  session->shut_down();
  EXPECT_EQ(reply("ok null"), 200);
  EXPECT_TRUE(has("Connection: close") && session->finished() && calls.open.empty());
}

TEST_F(HttpSession, SlowAndIdleClientsAreDisconnected) {
  send("GET /hea");
  pass(kTransferTimeMax - seconds(1));
  send("l");
  EXPECT_EQ(pass(seconds(1)), 408);
  EXPECT_TRUE(session->finished());
  HttpClient idle;
  idle.pass(kIdleTimeMax - seconds(1));
  idle.send(http_get("/health"));
  idle.pass(kIdleTimeMax - seconds(1));
  EXPECT_FALSE(idle.session->finished());
  EXPECT_EQ(idle.pass(seconds(1)), 0);
  EXPECT_TRUE(idle.session->finished());
}

TEST_F(HttpSession, AClientThatDoesNotReadHoldsLittleMemory) {
  std::string requests;
  for (int i = 0; i < 1000; ++i) requests += http_get("/");
  session->receive(requests);
  while (session->can_run()) session->run(false);
  EXPECT_LT(session->output().size(), std::size_t{70} << 10);
  EXPECT_FALSE(session->wants_input());
  server.begin_turn(now + kTransferTimeMax);
  EXPECT_TRUE(session->finished());
}

TEST(HttpDate, HasTheFormOfRfc9110) {
  EXPECT_EQ(date_text(seconds(1'709'210'096)), "Thu, 29 Feb 2024 12:34:56 GMT");
}

}  // namespace
}  // namespace ovid::gateways::http
