"""The HTTP clients of Python, Go and JavaScript follow the rules of docs/internals/clients.md.

Each language has a driver: python/client.py, go/client/main.go and js/client.mjs. A driver declares
the entity of python/counter.py. It reads one JSON object from each line of its standard input, and
answers with one line on its standard output. The member `op` selects the command:

- `connect` replaces the client. It has `addresses`, and may have a `token`. The answer is {}.
- `call` has `method`, `key`, and `arguments` by name. It may have `idempotency_key`, and `wait` and
  `timeout` in seconds. The call is typed, unless `by_name` is true. The answer is {"result": ...}.
  With `cancel`, the caller cancels the call after that many seconds, and any error is right.
  With `streams`, the result is the first one of a new stream.
- `burst` makes `count` such calls at once. Its result is the number of successes.
- `start` starts the workflow Nap, and waits. Its result has `is_open`, and `result` or `error`.
- `stream` has the same members, and replaces the stream. Its method is `total`. The answer is {}.
- `next` answers with the stream's next result, as {"result": ...}.
- `close` ends the stream, as leaving its loop does. The answer is {}.

After an error, the answer is {"error": KIND, "text": MESSAGE}. KIND is `refused`, `not-yet`,
`invalid`, `handler-failed`, `not-executed`, `outcome-unknown`, or `other`. With `refused`, the text
is the reason alone. With `outcome-unknown`, the answer also has the error's `idempotency_key`.
"""
import contextlib
import json
import pathlib
import re
import shutil
import signal

import pytest
import support
from drivers import NOT_YET, TOKEN
from mock_gateways import (Gateways, events, foreign, late, ok, pause, problem, problem_event, raw,
                           reply, silent)
from support import LONG, TIMEOUT
from support.service import Service

HERE = pathlib.Path(__file__).parent
LOST = raw(b"")
JSON_HEAD = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
TRUNCATED = raw(JSON_HEAD + b"Content-Length: 3\r\n\r\n12")
NOT_EXECUTED, UNKNOWN = problem(503, "not-executed"), problem(504, "outcome-unknown")
NO_MAJORITY = problem(503, "not-executed", "no majority")


@pytest.fixture
def serve(driver):
    """Returns a function that starts mock gateways with a script, and connects the driver."""
    with contextlib.ExitStack() as stack:
        def start(*script, count=2, dead=0):
            gateways = stack.enter_context(Gateways(script, count, dead))
            assert driver.ask("connect", addresses=gateways.addresses, token=TOKEN + "\n") == {}
            return gateways

        yield start


def test_calls_have_the_token_and_fresh_keys_and_share_a_connection(driver, serve):
    requests = serve(ok(1), ok(2), ok(3), ok(4)).requests
    assert [driver.add(5), driver.add(5), driver.add(idempotency_key="mine"), driver.total(7)] == [
        {"result": each} for each in (1, 2, 3, 4)]
    first, second, third, query = requests
    assert (first.path, json.loads(first.body)) == ("/Counter/k/add", {"count": 5})
    assert len(first.key) >= 16 and first.key != second.key and third.key == "mine"
    assert (query.path, query.parameters) == ("/Counter/k/total", {"least": ["7"]})
    assert {each.headers["Authorization"] for each in requests} == {f"Bearer {TOKEN}"}
    assert len({(each.server, each.port) for each in requests}) == 1


def test_an_address_may_lack_its_scheme_and_may_have_a_prefix(driver, serve):
    gateways = serve(ok(1), count=1)
    for address in gateways.addresses[0][len("http://"):], gateways.addresses[0] + "/shop/":
        assert driver.ask("connect", addresses=[address]) == {}
        assert driver.add() == {"result": 1}
    assert [each.path for each in gateways.requests] == ["/Counter/k/add", "/shop/Counter/k/add"]
    assert "Authorization" not in gateways.requests[0].headers


@pytest.mark.parametrize("addresses, token", [
    ([], TOKEN), ([""], TOKEN), (["ftp://127.0.0.1:1"], TOKEN), (["127.0.0.1:port"], TOKEN),
    (["http://127.0.0.1:1?a=1"], TOKEN), ([f"http://me:{TOKEN}@127.0.0.1:1"], TOKEN),
    (["127.0.0.1:1"], f"{TOKEN}\r\nX: 1")])
def test_a_bad_address_or_token_is_an_error_at_once(driver, addresses, token):
    assert "error" in driver.ask("connect", addresses=addresses, token=token)


@pytest.mark.parametrize("options", [
    {"idempotency_key": "a\r\nX: 1"}, {"idempotency_key": "k" * 256}, {"timeout": -1},
    {"timeout": 3601}, {"wait": -1}], ids=lambda each: str(each)[:30])
def test_a_bad_option_is_an_error_and_sends_nothing(driver, serve, options):
    gateways = serve(ok(1))
    assert driver.add(**options)["error"] in ("invalid", "other") and not gateways.requests


@pytest.mark.parametrize("status, name, kind", [
    (409, "refused", "refused"), (400, "bad-request", "invalid"), (404, "not-found", "invalid"),
    (413, "content-too-large", "invalid"), (422, "idempotency-key-reused", "invalid"),
    (401, "unauthorized", "invalid"), (403, "cross-origin", "invalid"),
    (500, "handler-failed", "handler-failed")])
def test_a_final_problem_is_not_retried(driver, serve, status, name, kind):
    gateways = serve(problem(status, name, "the détail"))
    answer = driver.add()
    assert answer["error"] == kind and len(gateways.requests) == 1
    assert ("token" if status in (401, 403) else "the détail") in answer["text"]
    assert kind != "refused" or answer["text"] == "the détail"


@pytest.mark.parametrize("status", [202, 425, 429])
def test_not_yet_is_recognized_by_its_type(driver, serve, status):
    serve(problem(status, "not-yet"))
    assert driver.total()["error"] == "not-yet"


def test_a_redirect_is_not_followed(driver, serve):
    gateways = serve(foreign(307, Location="/Counter/other/add"), ok(1), count=1)
    assert "error" in driver.add() and len(gateways.requests) == 1


@pytest.mark.parametrize("status", [200, 302, 401, 404, 409])
def test_foreign_replies_from_every_address_end_a_call_at_once(driver, serve, status):
    for call, kind in (driver.add, "outcome-unknown"), (driver.total, "invalid"):
        requests = serve(foreign(status)).requests
        answer = call()
        assert answer["error"] == kind
        assert str(status) in answer["text"] and "not from an Ovid gateway" in answer["text"]
        assert len(requests) == len({each.server for each in requests}) == 2


def test_a_cancelled_call_moves_later_calls_to_the_next_address(driver, serve):
    requests = serve(silent, ok(1)).requests
    assert "error" in driver.add(cancel=0.7)
    assert driver.add() == {"result": 1}
    assert requests[0].server != requests[1].server


def test_no_attempt_begins_too_late_for_a_slow_not_executed(driver, serve):
    serve(late(0.8, NO_MAJORITY), count=1)
    answer = driver.add(timeout=2.3)
    assert answer["error"] == "not-executed" and "no majority" in answer["text"]


def test_an_error_keeps_its_most_informative_cause(driver, serve):
    for call, kind in (driver.add, "outcome-unknown"), (driver.total, "not-executed"):
        serve(NO_MAJORITY, silent)
        answer = call(timeout=0.8)
        assert answer["error"] == kind and "no majority" in answer["text"]


def test_errors_name_the_call_and_do_not_speak_of_http(driver, serve):
    serve(problem(413, "content-too-large"))
    assert re.search(r"Counter\W.*\badd\b", driver.add()["text"])
    serve(problem(405, "method-not-allowed", "use POST", Allow="POST"))
    answer = driver.stream()
    assert answer["error"] == "invalid" and "total" in answer["text"]
    assert "POST" not in answer["text"]


@pytest.mark.parametrize("failure", [
    LOST, TRUNCATED, silent, NOT_EXECUTED, UNKNOWN, problem(408, "request-timeout"), foreign(502),
    foreign(500), foreign(429), foreign(404), foreign(200)],
    ids=["lost", "truncated", "silent", "503", "504", "408", "502", "proxy 500", "proxy 429",
         "proxy 404", "proxy 200"])
def test_a_retry_repeats_the_call_at_the_next_address_and_stays_there(driver, serve, failure):
    requests = serve(failure, ok(1), ok(2)).requests
    assert [driver.add(), driver.add()] == [{"result": 1}, {"result": 2}]
    first, second, third = requests
    assert (first.key, first.body) == (second.key, second.body)
    assert first.server != second.server == third.server


def test_a_silent_address_is_asked_only_once_while_another_replies(driver, serve):
    requests = serve(silent, NOT_EXECUTED, NOT_EXECUTED, ok(1)).requests
    assert driver.add(timeout=TIMEOUT / 2) == {"result": 1}
    assert [each.server for each in requests].count(requests[0].server) == 1


@pytest.mark.parametrize("method, answer, kind", [
    ("total", NOT_YET, "not-yet"), ("add", problem(400, "bad-request"), "outcome-unknown")],
    ids=["query", "method"])
def test_a_late_problem_ends_the_call_but_says_nothing_of_an_open_attempt(
        driver, serve, method, answer, kind):
    gateways = serve(lambda handler: (pause(handler), answer(handler)),
                     lambda handler: (gateways.resume(), silent(handler)))
    assert getattr(driver, method)()["error"] == kind and len(gateways.requests) == 2


def test_a_short_timeout_leaves_time_for_a_second_address(driver, serve):
    serve(silent, ok(1))
    assert driver.add(timeout=1.9) == {"result": 1}


def test_the_order_of_named_arguments_does_not_change_a_repeated_call(driver, serve):
    requests = serve(ok(1)).requests
    for arguments in {"count": 1, "note": "a"}, {"note": "a", "count": 1}:
        assert driver.ask("call", method="add", key="k", by_name=True, idempotency_key="mine",
                          arguments=arguments) == {"result": 1}
    assert requests[0].body == requests[1].body


def test_addresses_that_refuse_connections_are_skipped(driver, serve):
    serve(ok(1), count=1, dead=4)
    assert driver.add() == {"result": 1}


def test_a_connection_that_the_gateway_has_closed_is_replaced(driver, serve):
    serve(raw(JSON_HEAD + b"Content-Length: 1\r\n\r\n1"), ok(2), count=1)
    assert [driver.add(), driver.add()] == [{"result": 1}, {"result": 2}]


def test_a_proxy_may_send_a_result_in_chunks(driver, serve):
    serve(raw(JSON_HEAD + b"Transfer-Encoding: chunked\r\n\r\n1\r\n1\r\n2\r\n23\r\n0\r\n\r\n"))
    assert driver.add() == {"result": 123}


def test_a_slow_handler_has_the_whole_timeout_at_a_single_address(driver, serve):
    serve(late(2.5, ok(1)), count=1)
    assert driver.add(timeout=4.4) == {"result": 1}


def test_a_call_that_no_box_has_executed_says_so_and_pauses_between_rounds(driver, serve):
    serve(count=0, dead=2)
    assert driver.add(timeout=0.3)["error"] == "not-executed"
    gateways = serve(NOT_EXECUTED)
    # On a busy machine, the timeout may interrupt an attempt, whose outcome is then unknown.
    assert any(driver.add(timeout=0.5)["error"] == "not-executed" for _ in range(5))
    keys = [each.key for each in gateways.requests]
    assert 2 <= keys.count(keys[-1]) < 40


@pytest.mark.parametrize("script", [
    [silent], [UNKNOWN], [foreign(500)], [foreign(503)], [LOST, NOT_EXECUTED],
    [LOST, problem(401, "unauthorized")], [UNKNOWN, problem(400, "bad-request")],
    [foreign(502), problem(500, "handler-failed")], [foreign(408)], [foreign(429)]],
    ids=["silent", "504", "proxy 500", "proxy 503", "then 503", "then 401", "then 400", "then 500",
         "proxy 408", "proxy 429"])
def test_an_unknown_outcome_stays_unknown_and_has_its_key(driver, serve, script):
    gateways = serve(*script)
    answer = driver.add(timeout=0.5)
    assert answer["error"] == "outcome-unknown"
    assert {each.key for each in gateways.requests} == {answer["idempotency_key"]}


def test_a_proxys_405_does_not_make_a_method_look_like_a_query(driver, serve):
    def forbid_both_verbs(handler):
        handler.do_GET = lambda: foreign(401)(handler)
        foreign(405)(handler)

    serve(LOST, forbid_both_verbs)
    assert driver.add(by_name=True)["error"] == "outcome-unknown"


def test_a_refusal_settles_an_unknown_outcome(driver, serve):
    serve(LOST, problem(409, "refused", "no"))
    assert driver.add() == {"error": "refused", "text": "no"}


def test_the_outcome_of_a_query_is_never_unknown(driver, serve):
    serve(LOST)
    assert driver.total(timeout=0.3)["error"] == "not-executed"
    serve(LOST, problem(400, "bad-request"))
    assert driver.total()["error"] == "invalid"


@pytest.mark.parametrize("body", ['"text"', "<html>"])
def test_a_result_that_cannot_be_decoded_does_not_look_unexecuted(driver, serve, body):
    serve(reply(200, body))
    assert driver.add(timeout=0.5)["error"] in ("other", "outcome-unknown")


def test_a_wait_has_slices_and_goes_on_through_failures(driver, serve):
    requests = serve(NOT_YET, LOST, NOT_EXECUTED, ok(3)).requests
    assert driver.total(3, wait=100) == {"result": 3}
    assert "wait" not in requests[0].parameters  # A frozen box must not delay a ready result.
    assert [0 < float(each.parameters["wait"][0]) <= 10 for each in requests[1:]] == [True] * 3


def test_a_wait_adds_to_the_timeout_and_ends_with_not_yet(driver, serve):
    serve(NOT_YET, late(0.8, ok(1)), late(0.3, NOT_YET))
    assert driver.total(wait=5, timeout=0.5) == {"result": 1}
    assert driver.total(wait=0.5)["error"] == "not-yet"


@pytest.mark.parametrize("chunked", [False, True])
def test_a_stream_yields_whole_results_and_closes_its_connection(driver, serve, chunked):
    gateways = serve(events(":\n\n:\n", problem_event(202, "not-yet"), "data: 1\n\nda", pause,
                            "ta: 2", "3\n", "\n", silent, chunked=chunked))
    assert driver.stream(1) == {"result": 1}
    gateways.resume()
    assert driver.ask("next") == {"result": 23}
    request, = gateways.requests
    assert request.headers["Accept"] == "text/event-stream"
    assert request.parameters == {"least": ["1"]}
    assert driver.ask("close") == {} and gateways.hung_up.wait(TIMEOUT)


def test_a_busy_consumer_gets_only_the_latest_result(driver, serve):
    gateways = serve(events("data: 1\n\n", pause, "data: 2\n\ndata: 3\n\ndata: 4\n\n", pause,
                            silent), late(0.2, ok(0)))
    assert driver.stream() == {"result": 1}
    gateways.resume()
    gateways.resume()
    assert driver.total() == {"result": 0}
    assert driver.ask("next") == {"result": 4}
    driver.ask("close")


@pytest.mark.parametrize("end", [
    pytest.param(problem_event(503, "not-executed"), id="not-executed"),
    pytest.param("data: 9", id="partial event"),
    pytest.param(silent, id="silence", marks=pytest.mark.skipif(not LONG, reason="in suite long"))])
def test_a_stream_resumes_elsewhere_and_repeats_no_result(driver, serve, end):
    gateways = serve(events("data: 1\n\n", pause, end), NOT_EXECUTED,
                     events("data: 1\n\n", late(0.1, lambda _: None), "data: 2\n\n", silent))
    assert driver.stream() == {"result": 1}
    gateways.resume()
    assert driver.ask("next") == {"result": 2}
    assert gateways.requests[0].server != gateways.requests[1].server
    driver.ask("close")


@pytest.mark.parametrize("script", [
    pytest.param([ok(0)], id="old result"), pytest.param([NOT_YET], id="old not-yet"),
    pytest.param([silent, silent], id="silence of two",
                 marks=pytest.mark.skipif(not LONG, reason="in suite long"))])
def test_a_stream_passes_over_boxes_that_cannot_serve_it(driver, serve, script):
    serve(*script, events("data: 1\n\n", silent), count=3)
    assert driver.stream() == {"result": 1}
    driver.ask("close")


def test_a_stream_outlasts_its_timeout_while_a_box_serves_it(driver, serve):
    serve(events(problem_event(202, "not-yet"), late(1.2, lambda _: None)),
          events("data: 1\n\n", silent))
    assert driver.stream(timeout=1) == {"result": 1}
    driver.ask("close")


@pytest.mark.parametrize("step, kind", [
    (problem(409, "refused"), "refused"), (problem(401, "unauthorized"), "invalid"),
    (events(problem_event(409, "refused")), "refused"),
    (events(problem_event(500, "handler-failed")), "handler-failed"),
    (NOT_EXECUTED, "not-executed"), (events(), "not-executed"),
    (events(late(10, lambda _: None), "data: 1\n\n"), "not-executed")],
    ids=["409", "401", "later 409", "later 500", "503", "no event", "late event"])
def test_a_stream_raises_its_problem(driver, serve, step, kind):
    gateways = serve(step)
    assert driver.stream(timeout=0.5)["error"] == kind and len(gateways.requests) < 40


@pytest.fixture(scope="module")
def grid():
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    listen = {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 8081)}
    with Service({"name": "test",
                  "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(listen, 5401)},
                  "agents": {"it": {"type": "python:counter", "replicas": 3}},
                  "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen}}}) as made:
        shutil.copy(HERE / "python/counter.py", made.directory)
        made.start_all()
        yield made, list(listen.values())


@pytest.mark.parametrize("by_name", [False, True])
def test_keys_and_arguments_reach_real_boxes_exactly(driver, grid, by_name):
    assert driver.ask("connect", addresses=grid[1]) == {}
    for key, text, words in [("a/b?c#d%20 é+", "1+1 & é=%", ["[]"]), ("k", "null", []),
                             ("k", "", ["", "1", "a,b"]), ("k", '"quoted"', ["null"])]:
        answer = driver.ask("call", method="echo", key=key, by_name=by_name, timeout=TIMEOUT / 2,
                            arguments={"text": text, "words": words})
        assert answer == {"result": [key, text, *words]}
    assert driver.add(-1, by_name=by_name) == {"error": "refused", "text": "negative"}


@pytest.mark.parametrize("by_name", [False, True])
def test_a_start_waits_at_real_boxes_and_again_with_its_key(driver, grid, by_name):
    def start(key, seconds, wait):
        return driver.ask("start", key=f"{driver.command[-1]} {by_name} {key}", wait=wait,
                          idempotency_key="mine", by_name=by_name, arguments={"seconds": seconds})

    assert driver.ask("connect", addresses=grid[1]) == {}
    for _ in range(2):
        assert start("short", 0, TIMEOUT / 2) == {"result": {"is_open": False, "result": 0}}
    assert start("bad", -1, TIMEOUT / 2) == {"result": {"is_open": False, "error": "refused"}}
    assert start("long", 1000, 0.05) == {"result": {"is_open": True, "error": "not-yet"}}


def test_calls_and_a_stream_outlast_a_killed_and_a_frozen_box(driver, grid):
    service, addresses = grid
    patient = {"timeout": TIMEOUT / 2}
    assert driver.ask("connect", addresses=addresses) == {}
    count = driver.total(**patient)["result"]
    assert driver.stream(**patient) == {"result": count}
    for box in "abc":  # One of them serves the stream.
        service.kill(box)
        count += 1
        assert driver.add(**patient) == driver.ask("next") == {"result": count}
        service.start(box)
    driver.ask("close")
    service.processes["a"].send_signal(signal.SIGSTOP)
    try:
        for _ in range(3):  # Each client starts at a random address.
            assert driver.ask("connect", addresses=addresses[:2]) == {}
            count += 1
            assert driver.add(**patient) == driver.total(count, wait=5) == {"result": count}
    finally:
        service.processes["a"].send_signal(signal.SIGCONT)
