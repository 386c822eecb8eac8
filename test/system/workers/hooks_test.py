"""Wrappers of attempts, failure hooks and exit handlers work alike in every language."""
import contextlib
import pathlib
import re
import shutil
import signal
import subprocess

import ovid
import pytest
from support import ROOT, TIMEOUT, wait_until
from support.service import Service

TYPES = {"go": "worker:hooked", "node": "worker:hooked.mjs"}
SOURCES = pathlib.Path(__file__).with_name("hooked")
in_each_language = pytest.mark.parametrize("style", ["plain", *TYPES])


class Hooked(Service):
    def begin(self):
        self.start_all()
        client = self.enter_context(ovid.Client(self.directory / self.file))
        # A call that crashes its worker waits for two restarts, which may outlast the default.
        self.app = client.application("it").with_options(timeout=TIMEOUT)

    def do(self, key, what):
        with contextlib.suppress(ovid.HandlerFailed, ovid.Refused, ovid.InvalidCall):
            self.app.call_by_name("Item", key, "do", what=what)

    def notes(self, word, count=0):
        """Waits for so many lines that begin with this word, and returns the rest of each."""
        def found():
            return sorted(re.findall(rf"note: {word} ?(.*)", self.log("a")))

        wait_until(lambda: len(found()) >= count, f"{count} times {word}")
        return found()


@pytest.fixture
def service(style, monkeypatch):
    if style in TYPES and not shutil.which(style):
        pytest.skip(f"{style} is not installed")
    monkeypatch.setenv("STYLE", style)
    with Hooked({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                 "agents": {"it": {"type": TYPES.get(style, "python:hooked")}}}) as service:
        for name in "hooked.py", "hooked.mjs":
            shutil.copy(SOURCES / name, service.directory)
        shutil.copytree(ROOT / "src/sdk/js", service.directory / "node_modules/ovid-agents")
        if style == "go":
            subprocess.run(["go", "build", "-buildvcs=false", "-o", service.directory],
                           cwd=SOURCES, check=True)
        yield service


@pytest.mark.parametrize("style", ["plain", "coroutine", "decorated", *TYPES])
def test_each_attempt_is_wrapped_and_only_failed_ones_are_reported(service, style):
    service.begin()
    keys = ["fails", "refuses", "returns", "translates", "waits"]
    for key in keys:
        service.do(key, "work")
    service.notes("waiting", 1)
    service.do("waits", "cancel")
    assert service.notes("left", 5) == [f"work {key}" for key in keys]
    assert service.notes("awaited") == (keys if style in ("coroutine", "decorated") else [])
    assert [each.split()[1] for each in service.notes("done", 4)] == [
        "gave", "no", "returns", "translated"]
    service.stop("a", how=signal.SIGINT)
    assert service.notes("failed") == ["fails task work Item 1 bug fails"]
    assert len(service.notes("exited")) == 2 and "is killed" not in service.log("a")


@in_each_language
def test_each_failed_step_and_each_crash_is_reported_once(service):
    service.begin()
    for key, what in {"dead": "crashes", "hook-throws": "fails", "call": "fails", "invalid": 7,
                      "refused": "refuses", "send": "send", "crashes": "work"}.items():
        service.do(key, what)
    with pytest.raises(ovid.HandlerFailed):  # A query that reads the clock runs twice.
        service.app.call_by_name("Item", "query", "peek")
    service.app.call_by_name("Flow", "flow", "start")
    service.notes("failed", 6)
    service.stop("a")
    assert service.notes("failed") == [
        "call handler Item.do Item 0 bug none", "crashes task work Item 2 other none",
        "dead handler Item.do Item 0 other none", "flow handler Flow Flow 0 bug none",
        "query handler Item.peek Item 0 bug none", "send handler Item.do Item 0 refusal none"]
    assert service.log("a").count("the failure hook failed") == 1


@in_each_language
def test_hung_attempts_are_reported_and_their_replaced_worker_runs_its_exit_handlers(service):
    service.begin()
    for key in range(63):
        service.do(str(key), "hang")
    assert sorted(each.rpartition(" ")[0] for each in service.notes("failed", 63)) == sorted(
        f"{key} task hang Item 1 timeout" for key in range(63))
    service.do("last", "hang")
    service.notes("exited", 1)


@in_each_language
def test_hooks_that_hang_hold_up_neither_calls_nor_the_stop(service):
    service.begin()
    (service.directory / "exit-hangs").touch()
    service.do("hook-hangs", "fails")
    service.do("hook-hangs", "work")
    service.notes("done", 1)
    service.do("returns", "work")
    service.notes("done", 2)
    box = service.processes["a"]
    service.stop("a")
    assert box.returncode == 0 and len(service.notes("exited")) == 2
    assert service.log("a").count("has not exited within 3 s, and is killed") == 2


@pytest.mark.parametrize("style", ["plain"])
def test_without_a_hook_failures_go_to_a_logger_and_a_busy_worker_still_exits(service):
    (service.directory / "hooked.py").write_text("""import atexit, logging, ovid, time
logging.basicConfig(format="note: root %(message)s")
logging.getLogger("ovid.failures").addFilter(lambda it: not print("note: heard", it.exc_info[1]))
class Item(ovid.Entity):
    @ovid.public
    def do(self, what: str) -> None:
        self.send(Item.block, {"block": "k"}[what])
    def block(self) -> None:
        atexit.register(print, "note: exited")
        print("note: blocking")
        time.sleep(3600)
""")
    service.begin()
    service.do("k", "fails")
    assert service.notes("heard", 1) == ["'fails'"]
    service.do("k", "block")
    service.notes("blocking", 1)
    service.stop("a")
    assert service.notes("exited") and not service.notes("root")


@in_each_language
def test_a_grid_shows_what_the_exit_handlers_print(service):
    service.spawn("a", "grid", service.file)
    service.wait_healthy()
    grid = service.processes["a"]
    grid.terminate()
    assert grid.wait(TIMEOUT) == 0 and service.notes("exited")


@pytest.mark.parametrize("style", ["plain"])
def test_the_workers_of_a_removed_application_run_their_exit_handlers(service):
    service.begin()
    service.configure({**service.settings(), "agents": {"other": {"type": "kvs"}}})
    service.check("apply", service.file, "--yes", "--delete-data")
    assert len(service.notes("exited", 2)) == 2 and service.processes["a"].poll() is None


@pytest.mark.parametrize("style", ["node"])
def test_a_box_does_not_wait_for_a_library_that_declares_no_exit_handlers(service):
    library = service.directory / "node_modules/ovid-agents/ovid-library/application.mjs"
    library.write_text(library.read_text().replace("runs_exit_handlers: true,", ""))
    service.begin()
    (service.directory / "exit-hangs").touch()
    service.stop("a")
    assert not service.notes("exited") and "is killed" not in service.log("a")


@pytest.mark.parametrize("declare, function", [
    (ovid.around_task, lambda task: None), (ovid.around_task, lambda: (yield)),
    (ovid.on_failure, lambda failure: (yield)), (ovid.on_failure, lambda: None),
    (ovid.on_failure, None)])
def test_a_hook_of_the_wrong_shape_is_rejected(declare, function):
    with pytest.raises(TypeError, match=f"@ovid.{declare.__name__} expects"):
        declare(function)


@pytest.mark.parametrize("style", ["plain"])
def test_a_thread_from_the_import_does_not_turn_a_stop_into_a_crash(service):
    with open(service.directory / "hooked.py", "a") as module:
        module.write("import threading\n"
                     "threading.Thread(target=threading.Event().wait, daemon=True).start()\n")
    service.begin()
    service.do("returns", "work")
    service.notes("done", 1)
    service.stop("a")
    assert "stopped by a signal" in service.log("a") and len(service.notes("exited")) == 2
