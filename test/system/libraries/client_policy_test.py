"""One table of retries and waits, for the clients of all languages; see clients_test.py.

The rows mostly wait, so they run side by side, each with a driver and gateways of its own. A client
rightly repeats an attempt that is silent for 2 s. So the bursts, which keep this process's gateways
busy, run after the rows that count single attempts, and no other test runs meanwhile.
"""
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest
from drivers import NOT_YET, Driver
from mock_gateways import (Gateways, events, foreign, gathered, late, ok, problem, problem_event,
                           raw, silent)
from support import scaled

ADD = {"op": "call", "method": "add", "arguments": {"count": 1}}
TOTAL = {"op": "call", "method": "total", "arguments": {"least": 0}}
BURST = TOTAL | {"op": "burst", "count": 50}
START = {"op": "start", "arguments": {"seconds": 1}, "wait": 20}
OPEN = ok({"status": "open"})


def rejected(retry_after):
    return problem(503, "not-executed", **{"Retry-After": retry_after})


def by_server(first, others):
    def step(handler):
        is_first = handler.server.server_port == handler.server.owner.requests[0].server
        (first if is_first else others)(handler)
    return step


def if_held(step):
    return lambda handler: (step if "wait=" in handler.path else NOT_YET)(handler)


STOPPING = late(1, rejected(1))
ALL_WAIT = if_held(gathered(50, ok(1), NOT_YET))
ALL_LISTEN = events(problem_event(202, "not-yet"), gathered(50, raw(b"data: 1\n\n"), raw(b"")))


class Row(NamedTuple):
    addresses: int
    script: list
    command: dict
    outcome: object  # the result, or the kind of the error
    requests: range
    pause: float = 0  # the least time between two requests at one address


def exactly(count):
    return range(count, count + 1)


POLICY = {
    "a silent attempt is repeated at the only address":
        Row(1, [silent, ok(1)], ADD, 1, exactly(2), pause=1),
    "a call has at most four open attempts":
        Row(1, [silent], ADD | {"timeout": 11}, "outcome-unknown", range(2, 5), pause=1),
    "a rejected call waits for Retry-After":
        Row(1, [rejected(2), ok(1)], ADD, 1, exactly(2), pause=2),
    "a date in Retry-After counts as a second":
        Row(1, [foreign(429, **{"Retry-After": "Fri, 01 Jan 2100 00:00:00 GMT"}), ok(1)], ADD, 1,
            exactly(2), pause=1),
    "Retry-After does not delay the first attempt at another address":
        Row(2, [rejected(3600), ok(1)], ADD, 1, exactly(2)),
    "a Retry-After beyond the timeout ends the call":
        Row(2, [rejected(3600)], ADD | {"timeout": 3000}, "not-executed", exactly(2)),
    "after the first round each attempt waits for Retry-After":
        Row(3, [rejected(1)], TOTAL | {"timeout": 5}, "not-executed", range(3, 8), pause=1),
    "few of many slow calls are repeated":
        Row(3, [late(3, ok(1))], BURST | {"timeout": 30}, 50, range(50, 81)),
    "few of many rejected calls are repeated":
        Row(3, [rejected(1)], BURST | {"timeout": 4}, 0, range(1, 81)),
    "all calls get away from a frozen box":
        Row(2, [by_server(silent, ok(1))], BURST | {"timeout": 30}, 50, range(51, 121)),
    "all calls outlast a short outage":
        Row(1, [rejected(1)] * 60 + [ok(1)], BURST | {"timeout": 30}, 50, range(110, 121)),
    "all calls outlast an outage that empties the budget":
        Row(1, [rejected(1)] * 63 + [ok(1)], BURST | {"timeout": 30}, 50, range(113, 124)),
    "all waits get away from a box that stops":
        Row(2, [by_server(if_held(STOPPING), ALL_WAIT)], BURST | {"wait": 20}, 50,
            range(100, 301)),
    "all waits resume after an outage that empties the budget":
        Row(1, [if_held(STOPPING)] * 100 + [rejected(1)] * 13 + [ALL_WAIT],
            BURST | {"wait": 20}, 50, range(163, 301)),
    "few of many rejected waits are repeated":
        Row(3, [if_held(rejected(1))] * 50 + [rejected(1)], BURST | {"wait": 2, "timeout": 2}, 0,
            range(1, 161)),
    "all streams get away from a box that stops":
        Row(2, [by_server(STOPPING, ALL_LISTEN)], BURST | {"streams": True, "timeout": 20}, 50,
            range(51, 201)),
    "a wait ends with a read that begins after its end":
        Row(1, [late(1, NOT_YET), ok(1)], TOTAL | {"wait": 0.5}, 1, exactly(2)),
    "a start gets its result in one request":
        Row(2, [ok({"status": "completed", "result": 7})], START,
            {"is_open": False, "result": 7}, exactly(1)),
    "the refusal of a workflow is no error of its start":
        Row(2, [ok({"status": "refused", "reason": "no"})], START,
            {"is_open": False, "error": "refused"}, exactly(1)),
    "a start that is refused is an error":
        Row(2, [problem(409, "refused")], START, "refused", exactly(1)),
    "the wait for an open workflow goes on with queries":
        Row(2, [OPEN, NOT_YET, ok(7)], START, {"is_open": False, "result": 7}, exactly(3)),
    "an outage after the start leaves the workflow open":
        Row(1, [OPEN, rejected(3600)], START, {"is_open": True, "error": "not-executed"},
            exactly(2)),
    "a start without a wait is invalid":
        Row(1, [OPEN], START | {"wait": 0}, "invalid", exactly(0)),
}


def run_together(command, rows):
    # The drivers that are still starting must not take the CPU from a row whose time is running.
    connected = threading.Barrier(len(rows), timeout=scaled(120))

    def run(row):
        own = Driver(command)
        with Gateways(row.script, row.addresses, 0) as gateways:
            try:
                assert own.ask("connect", addresses=gateways.addresses) == {}
                connected.wait()
                return own.ask(key="k", **row.command), gateways.requests
            finally:
                own.stop()

    with ThreadPoolExecutor(len(rows)) as pool:
        return {name: pool.submit(run, row) for name, row in rows.items()}


@pytest.fixture(scope="module")
def runs(driver):
    bursts = {name: row for name, row in POLICY.items() if row.command["op"] == "burst"}
    singles = {name: row for name, row in POLICY.items() if name not in bursts}
    return run_together(driver.command, singles) | run_together(driver.command, bursts)


@pytest.mark.parametrize("name", POLICY)
def test_the_policy(runs, name):
    row, (answer, requests) = POLICY[name], runs[name].result()
    assert answer.get("result", answer.get("error")) == row.outcome, answer
    assert len(requests) in row.requests
    for first, second in itertools.combinations(requests if row.pause else [], 2):
        assert first.server != second.server or second.arrived - first.arrived >= row.pause
