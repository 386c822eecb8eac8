"""What `ovid sim` checks of every application, and how it shows one."""
import json
import re
import subprocess

import pytest
from support import TIMEOUT, wait_until
from support.seeds import reach

APPLICATION = """import ovid

steps = []

@ovid.task(timeout=1, fake=FAKE, LIMITS)
def weigh(task: ovid.Task, count: int) -> int:
    return 1000

class Shelf(ovid.Entity):
    items: int = 0

    def put(self, count: int) -> None:
        self.items += count
        ON_SEND
        self.after(0.5, self.check)

    def check(self) -> None:
        ON_TIMER
        self.run(weigh, self.items).then(self.weighed)OTHERWISE

    def weighed(self, grams: int) -> None:
        ON_RESULT

    def failed(self, reason: str) -> None:
        pass

class Cart(ovid.Entity):
    @ovid.public
    def unload(self, shelf: str, count: int) -> int:
        ON_CALL
        self.send(Shelf.put, shelf, count)
        return self.random.randrange(100)

    @ovid.query
    def size(self) -> int:
        ON_QUERY
        return 0

ON_IMPORT
"""


def write_application(directory, **parts):
    parts = {"FAKE": "[5, 7]", "LIMITS": "", "OTHERWISE": "", **parts}
    (directory / "app.py").write_text(re.sub(
        r"FAKE|LIMITS|OTHERWISE|ON_[A-Z]+", lambda found: parts.get(found[0], "pass"), APPLICATION))


def sim(directory, options, tables="", **parts):
    write_application(directory, **parts)
    (directory / "s.toml").write_text(
        'name = "test"\n[boxes]\na = "127.0.0.1:5401"\nb = "127.0.0.1:5402"\nc = "127.0.0.1:5403"\n'
        '[agents.app]\ntype = "python:app"\nreplicas = 3\nshards = 2\n' + tables)
    return run(directory, f"sim s.toml {options}")


def run(directory, arguments):
    return subprocess.run(["ovid", *arguments.split()], cwd=directory, text=True,
                          capture_output=True, timeout=10 * TIMEOUT)


def coverage_of(directory, tables="", **parts):
    def simulate(seeds):
        done = sim(directory, f"--seeds {seeds} --seconds 14 --coverage", tables, **parts)
        output = done.stdout + done.stderr
        assert done.returncode == 0 and "warning" not in output, output
        assert "checked: handlers are deterministic" in output
        return output
    return simulate


def test_an_application_without_a_workload_passes_under_all_faults(tmp_path):
    reach({"task run twice", "recorded reply repeated"}, coverage_of(tmp_path), seeds=4)


def test_a_task_with_one_attempt_may_run_twice_and_give_up_after_its_work(tmp_path):
    states = {"task run twice with attempts=1", "task gave up after its work",
              "task gave up before its work", "task asked for a delay"}
    reach(states, coverage_of(tmp_path, LIMITS="attempts=1", OTHERWISE=".otherwise(self.failed)",
                              FAKE="[5, 7, ovid.RetryAfter(3600)]"), seeds=2)


@pytest.mark.parametrize("limit", ["attempts=10", "give_up_after=3600"])
def test_a_task_gives_up_although_the_run_is_too_short_for_its_limit(tmp_path, limit):
    done = sim(tmp_path, "--seeds 3..3 --no-shrink", LIMITS=limit)
    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(r"task weigh of Shelf/[ab] gives up, and its entity would wait", done.stdout)


@pytest.mark.parametrize("parts, finding, cause", [
    ({"FAKE": "lambda task, count: 'heavy'"}, r"task weigh of Shelf/[ab] would be parked",
     "cannot be stored"),
    ({"ON_SEND": "1 // 0"}, r"Shelf/[ab] put\(\d\) would be parked", "ZeroDivisionError"),
    ({"ON_TIMER": "raise ovid.Refused('no')"}, r"check\(\) would be parked", "refused: no"),
    ({"ON_RESULT": "{}[grams]"}, r"weighed\([57]\) would be parked", "KeyError"),
    ({"ON_CALL": "1 // 0"}, r"the call Cart/[ab]/unload.* failed", "ZeroDivisionError"),
    ({"ON_QUERY": "1 // 0"}, r"the call Cart/[ab]/size.* failed", "ZeroDivisionError"),
    ({"ON_SEND": "steps.append(1); self.items = len(steps)"},
     r"Shelf/[ab] put\(\d\) is not deterministic", "the state"),
    ({"FAKE": "[ovid.Refused('no')]"}, r"task weigh of Shelf/[ab] is refused", "no `otherwise`"),
    ({"ON_IMPORT": "def workload(caller): pass"}, "the workload of app", "must yield each request"),
    ({"FAKE": "None"}, r"the fake of weigh\(\d+\) of Shelf/[ab] failed", "fake"),
])
def test_a_mistake_fails_the_run_and_is_named(tmp_path, parts, finding, cause):
    done = sim(tmp_path, "--seeds 1..1 --seconds 8 --faults none --no-shrink", **parts)
    assert done.returncode == 1, done.stdout + done.stderr
    assert re.search(finding, done.stdout) and cause in done.stdout, done.stdout


WEB = '[gateways.web]\nprotocol = "http"\nto = "app"\nlisten = { a = "127.0.0.1:8081" }\n'
OVER_HTTP = r'''
TEXT = 'a b&"c\\,]+%\u00e9'

class Gate(ovid.Entity):
    is_open: bool = False

    @ovid.public
    def open(self, text: str, count: int) -> None:
        assert (text, count) in ((TEXT, 10 ** 30), ("by position", 2))
        self.is_open = True

    @ovid.query
    def passed(self, text: str, digits: str, counts: list[int]) -> bool:
        assert (text, digits, counts) == (TEXT, "12", [1, 10 ** 30])
        if not self.is_open:
            raise ovid.NotYet
        return True

def workload(caller):
    while True:
        key = caller.unique() + "/#? "
        yield caller.call(Gate.passed, key, TEXT, "12", [1, 10 ** 30])
        yield caller.call(Gate.open, key, TEXT, 10 ** 30)
        yield b'Gate/a/open ["by position", 2]'
'''


def test_an_http_gateway_carries_the_workload_unchanged_and_its_queries_wait(tmp_path):
    if not re.search(r"(?m)^http +yes", run(tmp_path, "features").stdout):
        pytest.skip("this build has no HTTP gateway")
    reach({"waiting HTTP query answered"}, coverage_of(tmp_path, WEB, ON_IMPORT=OVER_HTTP), seeds=2)


@pytest.mark.parametrize("tables", ["", WEB], ids=["directly", "over_http"])
def test_calls_that_the_application_rejects_are_a_warning(tmp_path, tables):
    done = sim(tmp_path, "--seeds 1..1 --seconds 8 --faults none --json", tables,
               ON_IMPORT="def workload(caller):\n    yield b'Cart/a/missing'")
    assert "rejected-calls" in [each["kind"] for each in json.loads(done.stdout)["findings"]]


def test_a_run_in_which_every_call_is_refused_is_a_warning(tmp_path):
    (tmp_path / "closed.py").write_text(
        "import ovid\nclass Shop(ovid.Entity):\n    @ovid.public\n"
        "    def enter(self) -> None:\n        raise ovid.Refused('closed')\n")
    (tmp_path / "closed.toml").write_text(
        'name = "closed"\n[boxes]\na = "127.0.0.1:5401"\n[agents.it]\ntype = "python:closed"\n')
    done = run(tmp_path, "sim closed.toml --seeds 1..1 --seconds 8 --faults none --json")
    assert "refused-calls" in [each["kind"] for each in json.loads(done.stdout)["findings"]]


def test_a_pass_names_what_it_has_not_covered_and_strict_fails_for_that(tmp_path):
    options = "--seeds 1..2 --seconds 3 --faults none --json"
    for strict, status, kinds in ("", 0, []), (" --strict", 1, ["not-covered"]):
        done = sim(tmp_path, options + strict)
        result = json.loads(done.stdout)
        assert (done.returncode, [each["kind"] for each in result["findings"]]) == (status, kinds)
        assert result["not_covered"] == ["never ran: Shelf.failed"]
        assert "never ran: Shelf.failed\n" in result["report"]
        assert "use no fake outside service (weigh)" in result["report"]


def test_a_timer_that_outlasts_the_run_is_a_warning(tmp_path):
    done = sim(tmp_path, "--seeds 1..1 --seconds 8 --faults none --json",
               ON_SEND="self.after(600, self.weighed, 1)")
    [finding] = json.loads(done.stdout)["findings"]
    assert finding["kind"] == "long-timer" and "Shelf.weighed" in finding["text"]


def test_traces_and_diagrams_have_a_lane_for_each_entity_and_no_records(tmp_path):
    trace = sim(tmp_path, "--seed 1 --seconds 9 --faults none --trace --record r.ovr").stdout
    for line in (r'client@[abc] -> Cart/[ab] unload\(count=\d, shelf="[ab]"\)',
                 r"  sends put\(\d\) to Shelf/[ab]", r"Cart/[ab] -> Shelf/[ab] put\(\d\)$",
                 r"  items = \d+", r"  schedules check\(\) in 0.5 s", r"Shelf/[ab] timer check\(\)",
                 r"  runs weigh\(\d+\)", r"Shelf/[ab] gets the end of a task: weighed\([57]\)"):
        assert re.search(line, trace, re.MULTILINE), line
    assert not re.search(r"@deliver|@acknowledge|@finish|\\x", trace)
    assert run(tmp_path, "draw r.ovr -o r.html").returncode == 0
    page = (tmp_path / "r.html").read_text()
    assert all(f">{lane}<" in page for lane in ("Cart/a", "Cart/b", "Shelf/a", "Shelf/b"))
    assert "app/shard" not in page and "@deliver" not in page


def test_a_trace_shows_the_wrong_clocks_of_a_box(tmp_path):
    traces = (sim(tmp_path, f"--seed {seed} --seconds 9 --faults drift --trace").stdout
              for seed in range(1, 9))
    assert any(re.search(r"fault: box [abc] has wrong clocks: monotonic", each) for each in traces)


def test_a_recording_of_a_real_box_has_the_same_lanes(service):
    write_application(service.directory)
    service.configure({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                       "agents": {"app": {"type": "python:app"}}})
    service.spawn("a", "run", service.file, "a", "--record", "a.ovr")
    service.start_all()
    service.check("call", service.file, "app", "Cart/a/unload", '{"shelf": "b", "count": 3}')
    wait_until(lambda: "weighed(1000)" in service.run("show", "a.ovr").stdout, "the task's result")
    shown = service.check("show", "a.ovr")
    assert "deliver Shelf/b Cart/a put(3)" in shown
    assert not re.search("@deliver|@acknowledge|@finish", shown)


def test_a_gateway_whose_clients_could_pose_as_a_relay_is_refused(tmp_path):
    done = sim(tmp_path, "--seeds 1..1", tables='[gateways.open]\nprotocol = "zmq"\nto = "app"\n'
               'listen = { a = "127.0.0.1:5501" }\n')
    assert done.returncode == 2
    assert 'a zmq gateway cannot serve the application app; expected "http"' in done.stderr


def test_defaults_that_json_parsers_reject_do_not_keep_an_application_from_loading(tmp_path):
    (tmp_path / "odd.py").write_text(
        "import ovid\nclass A(ovid.Entity):\n    @ovid.public\n"
        "    def go(self, number: int = 10**400, text: str = '\\ud800') -> None: ...\n")
    (tmp_path / "odd.toml").write_text(
        'name = "odd"\nboxes = { a = "127.0.0.1:5401" }\nagents.it.type = "python:odd"\n')
    subprocess.run(["ovid", "sim", "odd.toml", "--seed", "1", "--seconds", "4", "--faults", "none"],
                   cwd=tmp_path, timeout=TIMEOUT, check=True)
