"""What is particular to Python's worker: odd values and exceptions, async tasks, late imports.

The tests take the place of the box, and speak the worker protocol."""
import importlib.util
import resource
import shutil

import ovid
import pytest
from ovid._applications import own_modules
from ovid._applications.import_record import ImportRecord
from support.task_worker import Worker, write

APP = '''
import asyncio, bdb, dataclasses, functools, importlib, os, pkgutil, sys, threading, time, typing
import ovid

asyncio.set_event_loop(LOOP := asyncio.new_event_loop())
notes = []

def throw(error): raise error
def recurse(): recurse()
def broken(*_): raise SystemExit
def cyclic(): return (items := [], items.append(items))[0]
def doubled(wrap): return functools.reduce(lambda x, _: wrap(x), range(40), None)
def late(name): return importlib.import_module(name).EDITION

def hostile(base, *members):
    return type("Hostile", (base,), {each: property(broken) for each in members})(5)

class SoldOut(ovid.Refused):
    reason = "sold out"

@dataclasses.dataclass
class Pair:
    left: typing.Any
    right: typing.Any

def careless(name):
    notes.append(name)
    try:
        return late(name)
    except Exception:
        return "fallback"

async def awaited(function, *arguments): return function(*arguments)

async def grouped(coroutine):
    async with asyncio.TaskGroup() as group:
        group.create_task(coroutine)

async def cleaned_up():
    try:
        await asyncio.sleep(600)
    except asyncio.CancelledError:
        return "cleaned up"

@ovid.task(timeout=600)
def plain(task: ovid.Task, code: str) -> typing.Any:
    return eval(code)

@ovid.task(timeout=600)
async def coroutine(task: ovid.Task, code: str) -> typing.Any:
    return await value if asyncio.iscoroutine(value := eval(code)) else value

@ovid.task(timeout=0.05)
async def brief(task: ovid.Task, code: str) -> None:
    await eval(code)

@ovid.task(timeout=600)
def wrapper(task: ovid.Task, code: str) -> typing.Awaitable[int]:
    return eval(code)

class A(ovid.Entity):
    @ovid.public
    def act(self, code: str) -> typing.Any:
        return eval(code)
'''


@ovid.task(timeout=1)
def reserve(task: ovid.Task) -> list[str]:
    return []


class Order(ovid.Entity):
    reason: str = ""

    @ovid.public
    def place(self) -> None:
        self.run(reserve).then(self.reserved).otherwise(self.refused)

    def reserved(self, items: list[str]) -> None:
        pass

    def refused(self, reason: str) -> None:
        self.reason = reason


@pytest.fixture(scope="module")
def worker(tmp_path_factory):
    write(directory := tmp_path_factory.mktemp("app"), {"app.py": APP})
    with Worker(directory) as made:
        yield made


EXCEPTIONS = [
    ("sys.exit(3)", "error", "SystemExit: 3"),
    ("throw(KeyboardInterrupt)", "error", "KeyboardInterrupt"),
    ("throw(GeneratorExit)", "error", "GeneratorExit"),
    ("throw(asyncio.CancelledError)", "error", "CancelledError"),
    ("throw(StopIteration)", "error", "StopIteration"),
    ("throw(bdb.BdbQuit)", "error", "BdbQuit"),
    ("recurse()", "error", "RecursionError"),
    ("throw(ValueError('\\ud83d' * 10**6))", "error", "ValueError: \\ud83d"),
    ("throw(hostile(Exception, '__str__'))", "error", "Hostile: <exception str() failed>"),
    ("throw(hostile(Exception, '__class__', '__cause__', '__notes__'))", "error", "Hostile: 5"),
    ("throw(hostile(ovid.RetryAfter, 'seconds'))", "error", "Hostile: 5 s"),
    ("throw(hostile(ovid.Refused, '__str__'))", "refusal", "<exception str() failed>"),
    ("throw(hostile(ovid.Refused, 'reason'))", "refusal", "<exception str() failed>"),
    ("throw(SoldOut)", "refusal", "sold out"),
    ("throw(ovid.Refused('cut \\ud83d'))", "refusal", "cut \\ud83d"),
    ("throw(ovid.Refused('x' * 10**7))", "refusal", "xxx"),
]


@pytest.mark.parametrize("name", ["plain", "coroutine"])
@pytest.mark.parametrize("code, field, text", EXCEPTIONS + [
    ("'cut \\ud83d'", "result", '"cut \\ud83d"'),
    ("'x' * (2**20 - 2)", "result", "xxx"),
    ("'x' * (2**20 - 1)", "unstorable", "has 1048577 bytes"),
    ("'é' * 500000 + '\\ud83d'", "result", 'éé\\ud83d"'),
    ("'é' * 2**19", "unstorable", "the limit is 1048576"),
    ("[0] * (2**19 - 1)", "result", "0,0]"),
    ("object()", "unstorable", "cannot encode a object"),
    ("float('nan')", "unstorable", "the result of task"),
    ("10**5000", "unstorable", "the result of task"),
    ("cyclic()", "unstorable", "recursion"),
    ("type('Hostile', (list,), {'__iter__': broken})()", "unstorable", "SystemExit"),
])
def test_every_end_of_a_task_gets_a_reply(worker, name, code, field, text):
    reply = worker.run(code, name)
    assert reply.keys() - {"traceback"} == {field} and text in reply[field]


@pytest.mark.parametrize("code, field, text", EXCEPTIONS)
def test_every_exception_of_a_handler_gets_a_reply(worker, code, field, text):
    assert text in worker.handle(code)[field]


@pytest.mark.parametrize("code", [
    "['x' * 10**6] * 10**5", "[b'x' * 10**6] * 10**5", "[{'x' * 10**6: 0}] * 10**5",
    "doubled(lambda x: [x, x])", "doubled(lambda x: {'a': x, 'b': x})",
    "doubled(lambda x: Pair(x, x))"])
def test_a_huge_result_is_not_encoded(tmp_path, code):
    write(tmp_path, {"app.py": APP})
    with Worker(tmp_path) as worker:
        resource.prlimit(worker.value("os.getpid()"), resource.RLIMIT_DATA, (2**28, 2**28))
        assert "the limit is 1048576" in worker.run(code)["unstorable"]


def test_a_sandbox_ends_a_task_as_the_worker_does():
    class SoldOut(ovid.Refused):
        reason = "sold out"

    order = ovid.Sandbox(Order, "k")
    order.call(Order.place)
    with pytest.raises(ValueError, match="parked: the result has too many bytes"):
        order.finish(reserve, ["x" * 10**6] * 10)
    order.finish(reserve, SoldOut())
    assert order.state.reason == "sold out"


def test_a_child_that_a_task_has_forked_does_not_reply(worker):
    assert worker.value("os.waitpid(child, 0)[1] if (child := os.fork()) else 'child'") == 0


def test_async_tasks_share_the_loop_of_the_import_and_need_no_threads(worker):
    worker.value("notes.append(asyncio.Event())")
    waiting = [worker.start("notes[-1].wait()", "coroutine") for _ in range(1000)]
    assert worker.value("threading.active_count()", "coroutine") < 10
    assert worker.value("asyncio.get_running_loop() is LOOP", "coroutine")
    worker.value("notes[-1].set()", "coroutine")
    assert all(worker.reply(each) == {"result": "true"} for each in waiting)


def test_a_plain_function_may_return_an_awaitable(worker):
    assert worker.value("asyncio.sleep(0, 7)", "wrapper") == 7
    assert "expected int" in worker.run("asyncio.sleep(0, '7')", "wrapper")["unstorable"]


def test_no_task_ends_the_event_loop(worker):
    assert "SystemExit" in worker.run("grouped(awaited(sys.exit))", "coroutine")["error"]
    worker.value("LOOP.stop()", "coroutine")
    assert "await asyncio.sleep" in worker.run("task.sleep(600)", "coroutine")["error"]


def test_a_cancellation_reaches_all_attempts_of_its_task_and_no_other(worker):
    attempts = [worker.start(code, name, "doomed") for code, name in [
        ("[task.sleep(600), task.cancelled]", "plain"), ("cleaned_up()", "coroutine"),
        ("asyncio.sleep(600)", "coroutine"), ("task.sleep(600) or asyncio.sleep(600)", "wrapper")]]
    other = worker.start("[task.sleep(0.3), task.cancelled]")
    worker.value("asyncio.sleep(0.01)", "coroutine")  # By then, the earlier coroutines have begun.
    assert worker.ask("cancel", task_id="doomed") == worker.ask("cancel", task_id="unknown") == {}
    slept, cleaned, *interrupted = map(worker.reply, attempts)
    assert (slept, cleaned) == ({"result": "[false,true]"}, {"result": '"cleaned up"'})
    assert all("CancelledError" in each["error"] for each in interrupted)
    assert worker.reply(other) == {"result": "[true,false]"}


def test_the_timeout_cancels_a_coroutine(worker):
    assert "timed out after 0.05 s" in worker.run("asyncio.sleep(600)", "brief")["error"]


def test_a_ping_waits_for_a_task_that_blocks_the_event_loop(worker):
    worker.value("notes.append(threading.Event())")
    worker.start("notes[-1].set() or time.sleep(0.2) or notes.append('unblocked')", "coroutine")
    worker.value("(last := notes[-1]) == 'unblocked' or last.wait()")  # The task has begun.
    assert worker.ask("ping") == {} and worker.value("notes[-1]") == "unblocked"


def test_an_attempt_replies_before_the_next_one_can_end_the_worker(tmp_path):
    write(tmp_path, {"app.py": APP})
    with Worker(tmp_path) as worker:
        with worker.together():
            first, _ = (worker.start(code, "coroutine") for code in ("7", "os._exit(1)"))
        assert worker.reply(first) == {"result": "7"}


def test_attempts_that_arrive_together_stay_apart(worker):
    worker.value("notes.append(__import__('contextvars').ContextVar('own', default='unset'))")
    with worker.together():
        attempts = [worker.start(*each) for each in [
            ("notes[-1].set('set') and 1", "coroutine"), ("notes[-1].get()", "coroutine"),
            ("asyncio.sleep(600)", "brief"), ("asyncio.sleep(600)", "coroutine", "doomed")]]
        cancel = worker.send("cancel", task_id="doomed")
    _, unset, late, doomed = map(worker.reply, attempts)
    assert unset == {"result": '"unset"'} and worker.reply(cancel) == {}
    assert "timed out after 0.05 s" in late["error"] and "CancelledError" in doomed["error"]


OLD, NEW = "EDITION = 'old'", "EDITION = 'new'"


def sources_of_box(directory, files):
    write(directory, {"app.py": APP, **files})
    (record := ImportRecord(str(directory))).keep_directory()
    return record.pack({})


def test_late_imports_get_the_modules_of_the_box(tmp_path):
    modules = {"top": "top.py", "pkg": "pkg/__init__.py", "pkg.0001-a": "pkg/0001-a.py",
               "space.deep.b": "space/deep/b.py", "vendored": "lib/vendored.py"}
    sources = sources_of_box(tmp_path / "v", {
        "app.py": APP + "sys.path.append(os.path.dirname(__file__) + '/lib')\n"
                        "try: import optional\nexcept ImportError: optional = None\n",
        **dict.fromkeys(modules.values(), OLD)})
    for files in dict.fromkeys([*modules.values(), "top/__init__.py", "optional.py",
                                "pkg/added.py"], NEW), {}:
        shutil.rmtree(tmp_path / "v")
        write(tmp_path / "v", files)
        with Worker(tmp_path / "v", sources=sources) as worker:
            assert worker.handle("late('top')")["result"] == '"old"'
            assert worker.value(f"list(map(late, {list(modules)}))") == ["old"] * len(modules)
            assert worker.value("optional or [each.name for each in pkgutil.iter_modules("
                                "sys.modules['pkg'].__path__)]") == ["0001-a"]
            assert "ModuleNotFoundError" in worker.run("late('nowhere')")["error"]


def test_a_task_waits_for_a_module_that_the_box_has_not_kept(tmp_path, monkeypatch):
    monkeypatch.setattr(own_modules, "_DIRECTORIES_MAX", 2)
    large = OLD + " " * 2**20
    sources = sources_of_box(tmp_path, {
        "same.py": large, "changed.py": large, "deleted.py": large, "a/x.py": OLD, "b/same.py": OLD,
        "c/changed.py": OLD, "pkg/__init__.py": OLD, "env/site-packages/third.py": OLD})
    with Worker(tmp_path, sources=sources) as worker:
        write(tmp_path, dict.fromkeys(["changed.py", "added.py", "c/changed.py", "pkg/__init__.py",
                                       "env/site-packages/third.py"], NEW))
        (tmp_path / "deleted.py").unlink()
        worker.value(f"sys.path.append('{tmp_path}/env/site-packages')")
        assert worker.value("list(map(late, ['same', 'b.same', 'pkg', 'third']))") == [
            "old", "old", "old", "new"]
        for name in "changed", "deleted", "added", "c.changed":
            reason = worker.run(f"careless('{name}')")["postponed"]
            assert f"/{name.replace('.', '/')}.py" in reason and "restart the box" in reason
        assert "postponed" in worker.run("grouped(awaited(late, 'added'))", "coroutine")
        assert "added.py" in worker.handle("careless('added')")["error"]
        worker.value("notes.clear()")
        assert all("postponed" in worker.run("careless('added')", "plain", "id") for _ in range(3))
        assert worker.value("notes") == ["added"]
        (tmp_path / "added.py").unlink()
        assert worker.value("careless('added')", "plain", "id") == "fallback"


def test_only_its_own_change_stops_a_module_in_an_unlisted_directory(tmp_path):
    write(tmp_path, dict.fromkeys(["outside/d.py", "outside/e.py", "file.py"], OLD))
    write(root := tmp_path / "v", dict.fromkeys(["lib-1.2/a.py", "lib-1.2/b.py", "one/c.py"], OLD))
    for name, target in ("two", "one"), ("out", "../outside"), ("linked.py", "../file.py"):
        (root / name).symlink_to(target)
    files = own_modules.take_snapshot(str(root)).files
    assert {name for name, source in files.items() if source} == {"one/c.py"}
    with Worker(root, sources=sources_of_box(root, {})) as worker:
        write(root, dict.fromkeys(["lib-1.2/log", "two/log", "out/log", "lib-1.2/b.py",
                                   "out/e.py"], NEW))
        worker.value(f"sys.path.append('{root}/lib-1.2')")
        assert worker.value("list(map(late, ['a', 'two.c', 'out.d', 'linked']))") == ["old"] * 4
        assert all("postponed" in worker.run(f"late('{name}')") for name in ("b", "out.e"))


def test_a_task_may_generate_modules_where_the_application_has_none(tmp_path):
    sources = sources_of_box(tmp_path, {"protos/a.proto": "", "lib/pkg/__init__.py": OLD,
                                        ".generated/again.py": OLD})
    generated = {"protos": "protos/__init__.py", "protos.a": "protos/a.py", "new.b": "new/b.py",
                 "built": "build/lib.3/built/__init__.py", "again": ".generated/again.py"}
    released = {"top": "top.py", "added": "added/__init__.py", "lib.c": "lib/c.py",
                "lib.pkg.d": "lib/pkg/d.py"}
    with Worker(tmp_path, sources=sources) as worker:
        write(tmp_path, dict.fromkeys([*generated.values(), *released.values()], NEW))
        worker.value(f"sys.path.extend(['{tmp_path}/build/lib.3', '{tmp_path}/.generated'])")
        assert [worker.value(f"late('{name}')") for name in generated] == ["new"] * len(generated)
        assert all("postponed" in worker.run(f"late('{name}')") for name in released)


@pytest.mark.parametrize("target", ["", "vendor/"])
@pytest.mark.parametrize("library, code, expected", [
    ("pkg_resources", "get_distribution('thing').version", "1.2"),
    ("pkg_resources", "resource_string('thing', 'data').decode()", "text"),
    ("importlib.metadata", "version('thing')", "1.2"),
    ("importlib.resources", "files('thing').joinpath('data').read_text()", "text"),
    ("pkgutil", "iter_modules(__import__('thing').__path__).__next__()[0].path[-5:]", "thing"),
])
def test_libraries_find_a_vendored_distribution(tmp_path, target, library, code, expected):
    if not importlib.util.find_spec(library):
        pytest.skip(f"{library} is not installed")
    sources = sources_of_box(tmp_path, {
        f"{target}thing/__init__.py": "", f"{target}thing/part.py": "",
        f"{target}thing/data": "text",
        f"{target}thing-1.2.dist-info/METADATA": "Name: thing\nVersion: 1.2\n"})
    with Worker(tmp_path, sources=sources) as worker:
        worker.value(f"sys.path.append('{tmp_path}/vendor')")
        assert worker.value(f"importlib.import_module('{library}').{code}") == expected


def test_a_box_keeps_no_libraries_and_survives_odd_directories(tmp_path):
    write(tmp_path, dict.fromkeys(["a.py", "env/pyvenv.cfg", "env/bin/b.py", ".git/c.py", "d.py/e",
                                   "node_modules/f.py", "site-packages/g.py", "\udce9.py"], ""))
    (tmp_path / "cycle").symlink_to(".")
    (tmp_path / "dangling.py").symlink_to("nowhere")
    assert set(own_modules.take_snapshot(str(tmp_path)).files) == {"a.py", "\udce9.py"}


OUTSIDE = '''
class Fake(ovid.Fake): ...

def create():
    notes.append("created")
    return {"pid": os.getpid()}

given, made = ovid.outside(json, fake=Fake), ovid.outside(create, fake=Fake)
'''


def test_tasks_reach_the_real_outside_service_and_handlers_do_not(tmp_path):
    write(tmp_path, {"app.py": f"import json\n{APP}{OUTSIDE}"})
    with Worker(tmp_path) as worker:
        assert worker.value("[given.loads('5'), notes]") == [5, []]
        assert worker.value("[made['pid'] == os.getpid(), made.get('x'), len(made), notes]",
                            "coroutine") == [True, None, 1, ["created"]]
    with Worker(tmp_path, role="handlers") as worker:
        assert "only a task can use the outside service" in worker.handle("made.get('x')")["error"]
