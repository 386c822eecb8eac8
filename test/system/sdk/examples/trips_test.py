"""The trips of `ovid examples` end with exact seats and charges, through every kind of disruption.
"""
import collections
import contextlib
import functools
import http.client
import itertools
import json
import runpy
import shutil
import subprocess
import sys
import threading
import time
import tomllib

import pytest
from support import LONG, ROOT, TIMEOUT, eventually, has_feature, namespaces, scaled, wait_until
from support.disruptions import BOXES, Disrupted

PROVIDER = runpy.run_path(str(ROOT / "examples/trip/provider.py"))
PHASES = 8  # Each but the last books trips, and each but the first decides those of the one before.
TRIPS = 1000 if LONG else 49
BATCH = -(-TRIPS // (PHASES - 1))
FATES = ["booked", "declined", "the payment failed", "cancelled", "sold out", "scarce"]
SEATS = {"LH0": TRIPS, "LH1": TRIPS, "LH2": TRIPS, "large": TRIPS, "full": 0, "scarce": TRIPS // 12}

# The source in each language, and the text that its second version inserts before each anchor.
# That version has a new first await, which the trips that are open at the switch must not reach.
LANGUAGES = {
    "python": ("trip.py", {
        "class FakePayments": "code_version = 2\n",
        "legs = ": "if self.version >= 2:\n            await self.run(refund, '')\n        "}),
    "go": ("go/main.go", {
        "1,\n\tEntities:": "1 + ",
        "var legs ": 'if ctx.Version() >= 2 { ovid.Run(ctx, refund, "").Await(ctx) }\n'}),
    "js": ("js/trip.mjs", {
        "entities: {": "codeVersion: 2, ",
        "const legs = ": 'if (this.version >= 2) await this.run(refund, "");\n'}),
}


def fate_of(number):
    return FATES[number % len(FATES)]


def seats_of(number):
    hotel = {"sold out": "full", "scarce": "scarce"}.get(fate_of(number), "large")
    return {"flight": f"LH{number // len(FATES) % 3}", "hotel": hotel}


def cents_of(number):
    return {"declined": PROVIDER["LIMIT_CENTS"] + 1,
            "the payment failed": PROVIDER["UNLUCKY_CENTS"]}.get(fate_of(number), 20_000 + number)


class SlowHandler(PROVIDER["Handler"]):
    """Keeps tasks running, so that the disruptions hit some."""

    def do_POST(self):
        time.sleep(0.1)
        super().do_POST()

    def log_message(self, *_):
        pass


class Agency(Disrupted):
    def __init__(self, cables, language):
        super().__init__(cables, "trip", {})
        self.check("examples")
        path, self.insertions = LANGUAGES[language]
        source = self.directory / "examples/trip" / path
        shutil.copytree(source.parent, self.directory, dirs_exist_ok=True)
        self.source = self.directory / source.name
        self.build()
        example = tomllib.loads((self.directory / "trip.toml").read_text())
        self.configure(self.settings() | {each: example[each] for each in ("agents", "gateways")})
        self.provider = self.start_provider()

    def build(self):
        if self.source.suffix == ".go":
            subprocess.run(["go", "build", "-trimpath"], cwd=self.directory, check=True)

    def start_provider(self):
        """The provider listens on the loopback of each box, so even a box that is cut off charges.
        """
        servers = []
        for box in BOXES:
            with self.on_machine(box):
                server = self.enter_context(PROVIDER["Provider"](8100))
            servers.append(server)
            server.RequestHandlerClass = SlowHandler
            for shared in "lock", "charges", "refunded":
                setattr(server, shared, getattr(servers[0], shared))
            threading.Thread(target=server.serve_forever, args=[0.05]).start()
            self.callback(server.shutdown)
        self.environment["PAYMENTS_URL"] = "http://127.0.0.1:8100"
        return servers[0]

    def request(self, boxes, path, arguments=None):
        """Tries the boxes in turn until one has an answer. Returns its status and its body."""
        headers = {"Content-Type": "application/json", "Idempotency-Key": path}
        deadline = time.monotonic() + TIMEOUT
        for box in itertools.cycle(boxes):
            connection = http.client.HTTPConnection(*self.gateway(box, "web"), timeout=3)
            try:
                with contextlib.closing(connection), self.on_machine(box):
                    if arguments is None:
                        connection.request("GET", path)
                    else:
                        connection.request("POST", path, json.dumps(arguments), headers)
                    reply = connection.getresponse()
                    answer = reply.status, json.load(reply)
                if reply.status in (200, 409):
                    return answer
                assert reply.status in (425, 503, 504), (path, answer)
            except (OSError, http.client.HTTPException) as error:
                answer = error
            assert time.monotonic() < deadline, (path, answer)
            time.sleep(0.02)

    def run_client(self, numbers, order):
        """Each job books one trip, and decides an earlier one, which is open in between."""
        for number in numbers:
            if number < TRIPS:
                assert self.request(order, f"/Trip/{number}/book", seats_of(number)) == (200, None)
            if 0 <= (earlier := number - BATCH) < TRIPS:
                method, arguments = (("cancel", {}) if fate_of(earlier) == "cancelled"
                                     else ("approve", {"cents": cents_of(earlier)}))
                assert self.request(order, f"/Trip/{earlier}/{method}", arguments)[0] == 200
            self.acknowledged.add(number)

    def kill_leader(self, numbers):
        self.kill_box(wait_until(lambda: self.shards()[0]["leader"], "a leader"), numbers)

    def change_code(self, _):
        text = self.source.read_text()
        for anchor, insertion in self.insertions.items():
            assert text.count(anchor) == 1, anchor
            text = text.replace(anchor, insertion + anchor)
        self.source.write_text(text)
        self.build()
        self.roll_out(version=2)

    def outcome_of(self, number):
        status, body = self.request(BOXES, f"/Trip/{number}/result?wait=2")
        if status == 409:
            return body["detail"]
        assert body == f"receipt-{number}"
        return "booked"

    def taken_seats(self):
        return collections.Counter({key: total - self.request(BOXES, f"/Seats/{key}/free")[1]
                                    for key, total in SEATS.items()})


@pytest.mark.parametrize("language", LANGUAGES if LONG else ["python"])
def test_trips_end_with_exact_seats_and_charges(language):
    if reason := namespaces.impossible():
        pytest.skip(f"cannot create machines: {reason}")
    if not has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    if (tool := {"go": "go", "js": "node"}.get(language)) and not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    with (contextlib.closing(namespaces.Cables(len(BOXES) + 1)) as cables,
          Agency(cables, language) as agency):
        agency.start_all()
        for key, total in SEATS.items():
            assert agency.request(BOXES, f"/Seats/{key}/resize", {"total": total})[0] == 200
        disruptions = [None, agency.kill_leader, agency.kill_workers, agency.partition,
                       functools.partial(agency.reshard, 3), agency.change_code, agency.kill_all,
                       None]
        for phase, disrupt in zip(range(PHASES), disruptions, strict=True):
            agency.under_load(range(phase * BATCH, (phase + 1) * BATCH), disrupt)

        outcomes = list(agency.pool.map(agency.outcome_of, range(TRIPS)))
        for number, outcome in enumerate(outcomes):
            fate = fate_of(number)
            assert outcome in (["booked", "sold out"] if fate == "scarce" else [fate]), number
        booked = [number for number, outcome in enumerate(outcomes) if outcome == "booked"]
        assert agency.provider.charges == {str(number): cents_of(number) for number in booked}
        assert "" in agency.provider.refunded, "no trip has run the new code"
        held = collections.Counter(key for number in booked for key in seats_of(number).values())
        assert held["scarce"] == SEATS["scarce"]
        # A trip ends before its releases arrive.
        eventually(lambda: not any(each["application"]["sends"] for each in agency.shards())
                   and agency.taken_seats() == held, TIMEOUT, 0.2)
        assert agency.taken_seats() == held
        assert not any(each["application"]["parked"] for each in agency.shards())


@pytest.mark.parametrize("example", ["trip", "workflows"])
def test_the_examples_pass_their_own_tests(example):
    subprocess.run([sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"],
                   cwd=ROOT / "examples" / example, check=True, timeout=scaled(200))
