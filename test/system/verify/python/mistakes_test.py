"""Common mistakes get a clear error, and never a test that passes without checking anything."""
import ovid
import pytest


def define(service, body):
    (service.directory / "mine.py").write_text(f"import ovid\nclass A(ovid.Agent):\n {body}\n")
    return service.define("mine.A")


@pytest.mark.parametrize("body, error", [
    ("def on_mesage(self, message): pass", "misspelling of on_message"),
    ("def onStart(self, saved): pass", "misspelling of on_start"),
    ("async def on_message(self, message): yield", "async or yield"),
    ("@ovid.invariant\n def safe(self): pass", "safe would never run; move it out of A"),
    ("@staticmethod\n @ovid.at_end\n def safe(world): pass", "move it out of A"),
    ("pass\n@ovid.invariant\nasync def safe(world): pass", r"async or yield.*mine.py:4"),
    ("pass\n@ovid.at_end\ndef safe(world): yield False", "async or yield"),
])
def test_code_that_would_never_run_is_rejected(service, body, error):
    with pytest.raises(ValueError, match=error):
        ovid.simulate(define(service, body), seeds=1)


def test_helpers_may_resemble_handlers(service):
    names = ["on_read", "on_restart", "on_timeout", "on_message", "on_messages"]
    file = define(service, "\n ".join(f"def {name}(self, m): m.reply(1)" for name in names))
    assert "all invariants held" in ovid.simulate(file, seeds=1, faults="none", seconds=7)


def test_options_may_set_the_duration(service):
    file = service.define("Dice")
    assert "7 s each" in ovid.simulate(file, seeds=1, faults="none", options=["--seconds", 7])


@pytest.mark.parametrize("name, value", [
    ("seeds", [1, 3]), ("faults", None), ("options", "--coverage"), ("invariants", len),
    ("workloads", {"it": ["request"]}), ("workloads", len),
])
def test_an_argument_of_the_wrong_type_is_named(name, value):
    with pytest.raises(TypeError, match=f"^{name} must"):
        ovid.simulate("unused.toml", **{name: value})


@pytest.mark.parametrize("statement, error", [
    ("self.set_timer(1, 'tick')", "a name, then a number of seconds"),
    (r"raise ValueError('a\0b')", r"x00b \(mine.py:3\)"),
])
def test_a_failed_step_is_explained(service, statement, error):
    file = define(service, f"def on_start(self, saved): {statement}")
    with pytest.raises(ovid.SimulationFailure, match=error):
        ovid.simulate(file, seeds=1, faults="none")


def test_a_campaign_without_a_reply_fails(service):
    file = define(service, "def on_message(self, message): return 1")
    with pytest.raises(AssertionError, match=r"message\.reply"):
        ovid.simulate(file, seeds=1, faults="none")


def test_a_campaign_without_a_call_fails_unless_that_is_intended(service):
    peer = {"type": "python:subjects.Dice", "routes": {1: "it"}}
    file = service.define("Dice", {"peer": peer}, routes={1: "peer"})
    with pytest.raises(AssertionError, match="pass workloads="):
        ovid.simulate(file, seeds=1, faults="none")
    assert "warning" not in ovid.simulate(file, seeds=1, faults="none", expect_replies=False)


def simulate_reads(service, expression):
    file = define(service, f"""is_read_only = staticmethod(lambda request: True)
 def on_start(self, saved): self.seen, self.cache = [], dict()
 def on_message(self, message): message.reply(str({expression}))
import logging, time
class Clock: now, local = time.time, time.localtime
from datetime import UTC, date, datetime""")
    ovid.simulate(file, seeds=1, faults="none", seconds=8)


@pytest.mark.parametrize("expression", [
    "time.strftime('%F')", "time.gmtime().tm_hour", "date.today().year", "datetime.now(UTC).month",
    "datetime.utcnow().weekday()", "self.seen.append(1) or len(self.seen)",
])
def test_a_coarse_clock_or_a_read_that_changes_state_is_detected(service, expression):
    with pytest.raises(ovid.SimulationFailure, match="not deterministic"):
        simulate_reads(service, expression)


def test_clock_functions_do_not_become_methods(service):
    simulate_reads(service, "[self.log(Clock().now()), self.log(Clock().local()), self.log("
                            "logging.Formatter().formatTime(logging.makeLogRecord(dict())))]")


def test_fixed_dates_logged_times_and_caches_are_deterministic(service):
    simulate_reads(service, "[time.ctime(0), datetime.fromtimestamp(0).strftime('%c'), "
                            "self.log(datetime.now()), self.cache.setdefault(message.text, 1)]")
