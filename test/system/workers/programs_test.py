"""Programs of the type "worker:" in real boxes, and in the commands that load them."""
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import support
from support import ROOT, TIMEOUT, isolate, wait_until
from support.processes import processes_with, runs
from support.service import Service

PORTS = {"a": 8081, "b": 8082, "c": 8083}
PROBE = pathlib.Path(__file__).with_name("probe_worker.py")


def call(path, arguments=None, box="a", key=None):
    """Returns the status, and the result or the detail. With arguments, it is a POST."""
    connection = http.client.HTTPConnection("127.0.0.1", PORTS[box], timeout=TIMEOUT)
    try:
        connection.request(
            "GET" if arguments is None else "POST", path,
            None if arguments is None else json.dumps(arguments),
            {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})})
        reply = connection.getresponse()
        body = json.load(reply)
    finally:
        connection.close()
    return reply.status, body if reply.status == 200 else body.get("detail")


def run(expression, key="k", box="a"):
    return call(f"/Probe/{key}/run", {"expression": expression}, box)


class Program(Service):
    def __init__(self, boxes="a", program="probe", **agent):
        super().__init__({
            "name": "test", "boxes": {box: f"127.0.0.1:{5401 + i}" for i, box in enumerate(boxes)},
            "agents": {"it": {"type": f"worker:{program}", "replicas": len(boxes), **agent},
                       "kv": {"type": "kvs", "replicas": len(boxes)}},
            "gateways": {"web": {"protocol": "http", "to": "it", "listen": {
                box: f"127.0.0.1:{PORTS[box]}" for box in boxes}}}})
        self.program = self.directory / program

    def install(self, old="", new=""):
        draft = self.directory / "draft"
        source = PROBE.read_text().replace("/usr/bin/env python3", f"{sys.executable} -S")
        assert old in source
        draft.write_text(source.replace(old, new))
        draft.chmod(0o755)
        draft.replace(self.program)
        return self

    def children(self):
        return processes_with(str(self.program))

    def leader(self):
        return wait_until(lambda: next(each["leader"] for each in self.status()["groups"]
                                       if each["name"].startswith("it")), "a leader")


@unittest.skipUnless(support.has_feature("http"), "this build has no HTTP gateway")
class Boxes(unittest.TestCase):
    def start(self, boxes="a", **agent):
        self.service = self.enterContext(Program(boxes, **agent).install())
        self.service.start_all()
        self.pool = self.enterContext(ThreadPoolExecutor())
        return self.service

    def assert_fails(self, reply, text, leader="a"):
        self.assertEqual(reply[0], 500, reply)
        self.service.await_log(text, box=leader)

    def assert_unavailable(self, cause, details):
        """A client learns the cause, and only an operator the details."""
        logged = f"error: probe: handler worker: .*{re.escape(details)}"
        wait_until(lambda: re.search(logged, self.service.log("a")), logged)
        self.assertEqual(run("count"), (503, "the application's worker is unavailable: the program "
                                        f"probe {cause}; see `ovid status`"))
        status = self.service.run("status", self.service.file)
        self.assertRegex(status.stdout, f"the handler worker of probe .*{re.escape(details)}")
        self.assertEqual(status.returncode, 1)

    def test_arguments_are_checked_and_completed(self):
        self.start()
        self.assertEqual(call("/Probe/k/echo", {"number": 10**30}), (200, [10**30, []]))
        self.assertEqual(call("/Probe/k/echo", {"number": 1, "lines": [{"item": "rum"}]}), (
            400, 'argument lines of Probe.echo: item 0: field item: expected "tea" or "jam", '
            'not "rum"'))
        self.assertEqual(call("/Probe/k/echo", {}),
                         (400, "Probe.echo(number, lines): missing argument number"))

    def test_tasks_have_their_own_process_and_may_refuse(self):
        self.start()
        for key, expression in ("a", "os.getpid()"), ("b", "False"):
            self.assertEqual(call(f"/Probe/{key}/start", {"expression": expression}), (200, None))
        self.assertCountEqual([call(f"/Probe/a/noted?wait={TIMEOUT}")[1], run("os.getpid()")[1]],
                              self.service.children())
        self.assertEqual(call(f"/Probe/b/noted?wait={TIMEOUT}"), (200, 'a "false" result'))

    def test_no_reply_to_a_task_ends_its_worker_and_a_postponement_is_a_warning(self):
        service = self.start()
        call("/Probe/a/start", {"expression": (
            "[{'error': '\\ud83d'}, {}, {'error': 5}][n] if (n := request['attempt'] - 1) < 3 else "
            "{'refusal': 'cut \\ud83d'} if os.path.exists('go') else {'postponed': 'no module'}")})
        wait_until(lambda: "box a: the task worker of it postpones tasks: no module"
                   in service.status()["warnings"], "the warning")
        (service.directory / "go").touch()
        self.assertEqual(call(f"/Probe/a/noted?wait={TIMEOUT}"), (200, "cut \ufffd"))
        self.assertEqual(service.log("a").count("task worker"), 1)

    def test_tasks_wait_while_their_program_has_changed(self):
        service = self.start()
        call("/Probe/a/start", {"expression": "os.getpid()"})
        worker = call(f"/Probe/a/noted?wait={TIMEOUT}")[1]
        service.install("PROTOCOL, VERSION = 1, 1", "PROTOCOL, VERSION = 1, 2")
        os.kill(worker, signal.SIGKILL)
        wait_until(lambda: len(service.status()["warnings"]) == 2, "the warnings")
        of_files, of_worker = sorted(service.status()["warnings"])
        self.assertRegex(of_worker, "the task worker of it has found other code .* restart the box")
        self.assertIn("the files of it differ from the running code", of_files)
        call("/Probe/b/start", {"expression": "[VERSION, request['attempt']]"})
        service.install()
        self.assertEqual(call(f"/Probe/b/noted?wait={TIMEOUT}"), (200, [1, 1]))

    def test_printing_and_large_messages_are_harmless(self):
        self.start()
        self.assertEqual(run("os.write(1, (b'x' * 9999 + b'\\n') * 300)"), (200, 3000000))
        self.assertEqual(run("os.write(2, b'hello\\n')"), (200, 6))
        self.service.await_log("probe: handler worker: hello")
        self.assertEqual(run(repr(text := "x" * 900000)), (200, text))
        self.assertEqual(run("os.close(1), os.close(2), count"), (200, [None, None, 4]))

    def test_a_handler_that_raises_or_ends_its_process_fails_one_call(self):
        self.start()
        self.assert_fails(run("1 / 0"), "Probe/k/run failed: ZeroDivisionError")
        self.assert_fails(run("os.write(2, b'no line feed'), os._exit(7)"),
                          "ended its process 3 times; the last one has ended (exit status 7)")
        self.service.await_log("handler worker: no line feed\n", 3)
        self.assertEqual(self.service.log("a").count("handler worker: no line feed\n"), 3)
        self.assert_fails(run("os.write(3, b'nonsense\\n')"), "last one has sent a malformed reply")
        self.assert_fails(run("os.close(3), time.sleep(.05), os._exit(8)"),
                          "3 times; the last one has ended (exit status 8)")
        run("FIELDS.update(note=float('nan'))", "other")
        self.assert_fails(run("FIELDS.update(note=None)"), "the field state is not JSON")
        self.assertEqual(run("count"), (200, 1))

    def test_a_killed_or_stopped_child_loses_nothing(self):
        service = self.start(shards=2)
        run("count")
        slow = self.pool.submit(run, "wait_for('go'), count")
        for times, how in enumerate([signal.SIGKILL] * 3 + [signal.SIGTERM, signal.SIGSTOP], 1):
            service.await_log("waiting for", times)
            child = int(service.log("a").rsplit("waiting for go in ", 1)[1].split()[0])
            os.kill(child, how)
        others = [self.pool.submit(run, "count", key) for key in "abcd"]
        service.await_log("waiting for", 6)
        self.assertEqual(service.call("kv", "put key 1"), "ok")
        (service.directory / "go").touch()
        self.assertEqual(slow.result(), (200, [None, 2]))
        self.assertEqual([each.result() for each in others], [(200, 1)] * 4)

    def test_a_slow_handler_succeeds_and_a_hanging_one_fails(self):
        service = self.start("abc")
        leader = service.leader()
        follower = min(set(PORTS) - {leader})
        self.assertEqual(run("time.sleep(3), count", box=follower), (200, [None, 1]))
        self.assertEqual(call("/Probe/k/read?expression=time.sleep(.1),count"), (200, [None, 1]))
        hanging = self.pool.submit(run, "wait_for('never')", box=follower)
        service.await_log("waiting for", box=leader)
        self.assertEqual(service.call("kv", "put key 1"), "ok")
        wait_until(lambda: "it waits for Probe.run" in str(service.status()), "a warning")
        self.assert_fails(hanging.result(), "exceeded the deadline of 10 s", leader)
        self.assert_fails(run("count"), "on this entity, and is not run again for", leader)
        self.assertEqual(run("count", "other"), (200, 1))
        self.assertEqual(call("/Probe/k/read?expression=count"), (200, 1))

    def test_no_child_outlives_its_box(self):
        """A wrapper starts each worker without `exec`, and each worker forks and then hangs."""
        service = self.service = self.enterContext(Program().install())
        service.program.rename(f"{service.program}.py")
        service.program.write_text('#!/bin/sh\n"$0.py"\nexit $?\n')
        service.program.chmod(0o755)
        service.start_all()
        self.pool = self.enterContext(ThreadPoolExecutor())
        self.addCleanup(lambda: [os.kill(each, signal.SIGKILL) for each in service.children()])
        spin = "os.fork() and print('spinning', flush=True), time.sleep(600)"
        call("/Probe/k/start", {"expression": spin})
        service.await_log("spinning")
        self.pool.submit(run, spin)
        service.await_log("spinning", 2)
        children = service.children()
        self.assertEqual(len(children), 6)
        service.kill("a")
        wait_until(lambda: not any(map(runs, children)), "the end of the children")

    def test_a_changed_or_missing_program_is_named(self):
        service = self.start()
        child = run("os.getpid()")[1]
        service.install("PROTOCOL, VERSION = 1, 1", "PROTOCOL, VERSION = 1, 2")
        os.kill(child, signal.SIGKILL)
        self.assert_unavailable("has changed", "has found other code (version 2")
        service.install("serve(socket.socket(fileno=3))", "1 / 0")
        self.assert_unavailable("cannot start", "ZeroDivisionError")
        service.program.unlink()
        self.assert_unavailable("is missing", f"{service.program} cannot be run")
        self.assertEqual(service.call("kv", "put key 1"), "ok")
        self.assertRegex(" ".join(service.check("doctor", service.file).split()),
                         "On box a, the handler worker of probe .* cannot be run")
        service.install()
        self.assertEqual(wait_until(lambda: (reply := run("count"))[0] == 200 and reply, "a call"),
                         (200, 2))

    def test_a_leader_without_its_program_yields(self):
        service = self.start("abc")
        leader, child = service.leader(), run("os.getpid()")[1]
        service.install("PROTOCOL, VERSION = 1, 1", "PROTOCOL, VERSION = 1, 2")
        os.kill(child, signal.SIGKILL)
        wait_until(lambda: service.leader() != leader, "another leader")
        self.assertEqual(run("count, VERSION"), (200, [2, 1]))
        for box in PORTS:
            service.wait_healthy()
            service.stop(box)
            service.start(box)
        service.wait_healthy()
        wait_until(lambda: call("/Probe/k/read?expression=count,VERSION") == (200, [2, 2]),
                   "the new version")

    def test_a_stopping_leader_passes_over_a_box_whose_worker_is_starting(self):
        service = self.service = self.enterContext(Program("abc"))
        service.install("def answer(request):\n", PLANNED_START).start_all()
        run("count")
        # The first process for handlers only describes the program.
        for role, earlier in ("handlers", "\n"), ("tasks", ""):
            leader = service.leader()
            slow, other = sorted(set(PORTS) - {leader})
            service.stop(slow)
            (service.directory / role).write_text(f"{earlier}wait_for('{role} may start')")
            service.start(slow)
            wait_until(lambda: "is starting" in " ".join(service.status()["problems"]), "a start")
            service.stop(leader)
            self.assertEqual(run("1 + 1", box=slow), (200, 2))
            self.assertEqual(service.leader(), other)
            (service.directory / f"{role} may start").touch()
            service.start(leader)
            service.wait_healthy()

    def test_an_added_box_is_not_ready_and_apply_waits_until_its_workers_have_started(self):
        service = self.service = self.enterContext(Program("ab"))
        service.install("def answer(request):\n", PLANNED_START).start_all()
        settings = service.settings()
        settings["boxes"]["c"] = "127.0.0.1:5403"
        settings["agents"]["it"]["replicas"] = 3
        service.configure(settings)
        (service.directory / "tasks").write_text("wait_for('it may start')")
        service.start("c")
        service.spawn("apply", "apply", service.file, "--yes")
        service.await_log("waiting for the workers of a new or restarted box", box="apply")
        self.assertFalse(service.healthy("--box", "c", "--probe", "ready"))
        (service.directory / "it may start").touch()
        self.assertEqual(service.processes["apply"].wait(TIMEOUT), 0)
        service.stop("apply")

    def test_replicas_stay_with_their_workers_until_a_new_box_has_its_own(self):
        service = self.service = self.enterContext(Program("abc"))
        service.install("def answer(request):\n", PLANNED_START).start_all()
        run("count")
        leader = service.leader()
        other, slow = sorted(set(PORTS) - {leader})
        service.stop(slow)
        (service.directory / "tasks").write_text("wait_for('it may start')")
        service.start(slow)
        wait_until(lambda: "is starting" in " ".join(service.status()["problems"]), "a start")
        settings = service.settings()
        settings["agents"]["it"].update(boxes=[slow], replicas=1)
        service.configure(settings)
        service.spawn("apply", "apply", service.file, "--yes")
        service.await_log("none of its new boxes has started its workers", box="apply")
        service.stop(leader)
        self.assertEqual(run("1 + 1", box=slow), (200, 2))
        self.assertEqual(service.leader(), other)
        self.assertIn("has started its workers", service.run("status", service.file).stdout)
        (service.directory / "it may start").touch()
        service.start(leader)
        self.assertEqual(service.processes["apply"].wait(TIMEOUT), 0)
        service.stop("apply")
        self.assertEqual(service.leader(), slow)

    def test_a_dry_run_decodes_the_entities(self):
        service = self.start()
        run("count")
        service.check("backup", service.file, "it", "-o", "it.backup")
        restore = "restore", service.file, "it", "it.backup", "--dry-run"
        service.check(*restore)
        service.install('"count": 0, "note"', '"note"')
        result = service.run(*restore)
        self.assertEqual(result.returncode, 1, result)
        self.assertIn("Probe/k: unknown field count", result.stderr)

    def test_a_dry_run_decodes_arguments_if_the_worker_can(self):
        service = self.start()
        service.check("call", service.file, "it", "Probe/k/start", '{"expression": "1 / 0"}')
        service.check("backup", service.file, "it", "-o", "it.backup")
        restore = "restore", service.file, "it", "it.backup", "--dry-run"
        result = service.run(*restore)
        self.assertEqual(result.returncode, 0, result)
        self.assertIn("were not checked", result.stderr)
        service.install('"protocol": PROTOCOL,', '"protocol": PROTOCOL, "decodes_arguments": True,')
        result = service.run(*restore)
        self.assertEqual(result.returncode, 1, result)
        self.assertIn("Probe/k: the stored arguments of its task evaluate do not fit: unknown type",
                      result.stderr)


# Each start runs the next statement of the file that is named after the worker's role.
PLANNED_START = '''
def take(seconds):
    with open("skipped-seconds", "a") as skipped:
        skipped.write("." * seconds)
    os.write(1, (b"." * 49999 + b"\\n") * 5)  # The box needs several turns to read this.


def answer(request):
    if request["type"] == "hello" and (path := pathlib.Path(request["role"])).exists():
        first, _, rest = path.read_text().partition("\\n")
        path.write_text(rest)
        exec(first)
'''
TIMED_OUT = "has not started within {} s"


@unittest.skipUnless(support.has_feature("http"), "this build has no HTTP gateway")
class SlowStarts(unittest.TestCase):
    """Programs that start slowly advance the clock of their box, instead of sleeping."""

    def setUp(self):
        self.service = self.enterContext(Program()).install("def answer(request):\n", PLANNED_START)
        self.service.environment.update(LD_PRELOAD=os.environ["OVID_WRONG_DATE"], OVID_SYSEXITS="1",
                                        ASAN_OPTIONS="verify_asan_link_order=0")

    def plan(self, *statements, role="handlers"):
        """Each of the next starts of a worker runs one of these statements."""
        (self.service.directory / role).write_text("\n".join(statements))

    def assert_exits(self, status, text, box="a"):
        result = self.service.run("run", self.service.file, box)
        self.assertEqual(result.returncode, status, result.stderr[-2000:])
        self.assertIn(text, result.stderr)

    def start_without_the_program(self):
        """Moves the settings with the program to new.toml."""
        service, settings = self.service, self.service.settings()
        service.configure({**settings, "agents": {"kv": settings["agents"]["kv"]}, "gateways": {}})
        service.configure(settings, "new.toml")
        service.start_all()

    def test_a_starting_box_waits_for_the_description_and_for_each_worker(self):
        for role, starts in ("handlers", 2), ("tasks", 1):
            self.plan(*["take(30)"] * starts, role=role)
            self.service.start_all()
            self.assertEqual(run("1 + 1"), (200, 2))
            self.service.stop("a")
        self.assertNotIn("has not started", self.service.log("a"))

    def test_an_added_box_keeps_its_first_worker_while_it_is_admitted(self):
        service, settings = self.service, self.service.settings()
        service.start_all()
        settings["boxes"]["b"] = "127.0.0.1:5402"
        settings["agents"]["it"]["replicas"] = 2
        service.configure(settings)
        pid = service.directory / "pid"
        # The box loads the program, and then starts its worker.
        self.plan("", "pathlib.Path('pid').write_text(str(os.getpid()))")
        service.start("b")
        worker = int(support.eventually(lambda: pid.exists() and pid.read_text()))
        service.check("apply", service.file, "--yes")
        self.assertTrue(runs(worker))

    def test_a_worker_that_exceeds_its_time_is_started_again(self):
        for role, statements in ("handlers", ["", "take(61)"]), ("tasks", ["take(61)"]):
            self.plan(*statements, role=role)
            self.service.start_all()
            self.service.await_log(f"{role[:-1]} worker: {TIMED_OUT.format(60)}")
            self.service.stop("a")

    def test_only_a_broken_program_is_an_error_of_configuration(self):
        for statement, status, text in [
                ("take(61)", 1, TIMED_OUT.format(60)),
                ("os.kill(os.getpid(), 9)", 1, "signal 9"),
                ("os.kill(os.getpid(), 14)", 1, "signal 14"),
                ("os._exit(128 + 9)", 1, "exit status 137"),  # as a wrapper script does
                ("os._exit(3)", 78, "exit status 3"),
                ("os._exit(255)", 78, "exit status 255"),
                ("global PROTOCOL; PROTOCOL = 0", 78, "speaks protocol 0")]:
            with self.subTest(statement):
                self.plan(*[statement] * 10)
                self.assert_exits(status, text)

    def test_a_starting_box_waits_for_a_program_that_its_file_lacks(self):
        service = self.service
        self.start_without_the_program()
        service.check("apply", "new.toml", "--yes")
        service.stop("a")
        self.plan("take(61)")
        self.assert_exits(1, "worker:probe")
        self.plan("take(30)")
        service.start_all()
        self.assertEqual(run("1 + 1"), (200, 2))

    def test_a_timeout_does_not_make_the_applied_file_invalid(self):
        """A box that its own file lacks reads the applied file of its neighbor."""
        self.start_without_the_program()
        self.service.check("apply", "new.toml", "--yes")
        self.service.stop("a")
        self.plan("take(61)")
        self.assert_exits(1, TIMED_OUT.format(60), box="b")

    def test_a_serving_box_waits_less_than_a_command(self):
        self.start_without_the_program()
        self.plan("", "take(11)")
        result = self.service.run("apply", "new.toml", "--yes")
        self.assertIn("has no type worker:probe", result.stdout + result.stderr)
        self.plan("take(30)")
        self.service.check("check", "new.toml")

    def test_calls_wait_less_for_a_restart_and_later_attempts_get_more_time(self):
        self.service.start_all()
        worker = run("os.getpid()")[1]
        self.plan("take(11)", "take(21)", "take(30)")
        os.kill(worker, signal.SIGKILL)
        for text in TIMED_OUT.format(10), TIMED_OUT.format(20), "handler worker: has started":
            self.service.await_log(text)
        self.assertNotIn(TIMED_OUT.format(40), self.service.log("a"))
        wait_until(lambda: run("1 + 1") == (200, 2), "a reply")


class Commands(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Program())

    def assert_refused(self, *texts):
        for command in ("check", self.service.file), ("run", self.service.file, "a"):
            result = self.service.run(*command)
            self.assertNotEqual(result.returncode, 0, result)
            for text in texts:
                self.assertIn(text, result.stderr)
        self.assertEqual(self.service.children(), [])

    def test_an_unusable_program_is_named(self):
        service = self.service
        self.assert_refused("the program probe is missing")
        service.install().program.chmod(0o644)
        self.assert_refused("the program probe is not executable")
        service.install("PROTOCOL, VERSION = 1, 1", "PROTOCOL, VERSION = 0, 1")
        self.assert_refused("the program probe speaks protocol 0, not 1")
        service.install('"name": "echo"', '"name": "run"')
        self.assert_refused("two methods of Probe have the name run")
        service.program.write_text("#!/bin/sh\necho 'usage: probe FILE'\nexit 2\n")
        self.assert_refused("the program probe has ended (exit status 2)",
                            "it printed: usage: probe FILE")

    def test_the_first_worker_may_die(self):
        for marker, end in ("exited", "os._exit(1)"), ("killed", "os.kill(os.getpid(), 9)"):
            self.service.install("serve(socket.socket(fileno=3))",
                                 f"os.path.exists('{marker}') or (os.mkdir('{marker}'), {end}); "
                                 "serve(socket.socket(fileno=3))")
            self.service.check("check", self.service.file)
            self.assertTrue((self.service.directory / marker).exists())

    def test_a_script_needs_node(self):
        self.service = self.enterContext(Program(program="probe.mjs").install())
        self.service.environment["PATH"] = str(self.service.directory)
        self.assert_refused("the program probe.mjs needs Node.js")

    def test_deploy_copies_the_program(self):
        service = self.service.install()
        service.check("deploy", service.file, "--to", "systemd", "-o", "out")
        self.assertEqual((service.directory / "out/a/etc/probe").read_bytes(),
                         service.program.read_bytes())
        self.assertIn('\nexecutables() { "$@" \\\n    ./probe; }\n',
                      (service.directory / "out/a/install.sh").read_text())

    def test_deploy_allows_for_the_longest_drain(self):
        service = self.service.install()
        settings = {**service.settings(), "security": "none"}
        agent = settings["agents"]["it"]
        agent["type"] = f"worker:{service.program}"
        settings["agents"]["other"] = other = dict(agent)
        for seconds, added in (0, 23), (600, 603):
            other["attrs"] = {"drain_seconds": seconds}
            service.configure(settings)
            for target, file, text in (
                    ("systemd", "a/install.sh", f"TimeoutStopSec={90 + added}\\n"),
                    ("kubernetes", "service.yaml", f"GracePeriodSeconds: {30 + added}\n")):
                service.check("deploy", service.file, "--to", target, "-o", target)
                self.assertIn(text, (service.directory / target / file).read_text())
        self.assertIn("\nKillMode=mixed\n", (ROOT / "share/packaging/ovid@.service").read_text())

    @unittest.skipUnless(shutil.which("node"), "node is not installed")
    def test_deploy_copies_the_modules_of_a_script(self):
        service = self.enterContext(Program(program="shop.mjs"))
        shutil.copytree(ROOT / "examples/shop/js", service.directory, dirs_exist_ok=True)
        service.check("deploy", service.file, "--to", "systemd", "-o", "out")
        self.assertCountEqual(os.listdir(service.directory / "out/a/etc"),
                              ["environment", "service.toml", "shop.mjs", "bank.mjs",
                               "package.json", "node_modules"])
        self.assertIn("MemoryDenyWriteExecute=no",
                      (service.directory / "out/a/install.sh").read_text())


@unittest.skipUnless(support.has_feature("http"), "this build has no HTTP gateway")
class Shops(unittest.TestCase):
    """Orders go on through a failover, a resharding, a version switch and the loss of children."""

    ITEMS = 100000

    def until_executed(self, path, arguments=None, key="1"):
        boxes = itertools.cycle(PORTS)

        def attempt():
            try:
                reply = call(path, arguments, next(boxes), key)
            except (OSError, http.client.HTTPException):
                return None
            return reply if reply[0] not in (202, 503, 504) else None

        return wait_until(attempt, path)

    def order_until(self, done):
        while not done.wait(0.02):
            order = f"/Order/{self.orders}"
            self.assertEqual(self.until_executed(f"{order}/place", {"item": "tea", "cents": 1}),
                             (200, None))
            self.assertEqual(self.until_executed(f"{order}/result?wait=5"), (200, "paid"))
            self.orders += 1

    def disrupt(self, service, build):
        for child in service.children():
            os.kill(child, signal.SIGKILL)
        yield
        service.kill(service.leader())
        yield
        service.start_all()
        settings = service.settings()
        settings["agents"]["it"]["shards"] = 3
        service.configure(settings)
        service.check("apply", service.file, "--yes")
        yield
        build(2)
        for box in PORTS:
            service.stop(box)
            service.start_all()
            yield

    def check_shop(self, service, build):
        build(1)
        service.start_all()
        self.until_executed("/Stock/tea/add", {"count": self.ITEMS})
        self.orders, done = 0, threading.Event()
        with ThreadPoolExecutor() as pool:
            client = pool.submit(self.order_until, done)
            try:
                for _ in itertools.chain([None], self.disrupt(service, build)):
                    goal = self.orders + 3
                    wait_until(lambda: self.orders >= goal or client.done(), "further orders")
            finally:
                done.set()
            client.result()
        self.until_executed("/Stock/tea/add", {"count": 1}, key="2")
        stock = json.loads(service.check("entities", service.file, "it", "show", "Stock/tea",
                                         "--json"))
        self.assertEqual((stock["state"], stock["version"]),
                         ({"free": self.ITEMS + 1 - self.orders}, 2))

    def shop(self, language, program, source, anchor, version):
        service = self.enterContext(Program("abc", program, shards=2))
        shutil.copytree(ROOT / "examples/shop" / language, service.directory, dirs_exist_ok=True)
        text = (service.directory / source).read_text()
        self.assertIn(anchor, text)

        def build(number):
            (service.directory / source).write_text(
                text.replace(anchor, f"{anchor} {version}: {number},"))
            if language == "go":
                subprocess.run(["go", "build", "-trimpath", "-o", program], check=True,
                               cwd=service.directory)

        return service, build

    @unittest.skipUnless(shutil.which("go"), "go is not installed")
    def test_go(self):
        self.check_shop(*self.shop("go", "shop", "main.go", "&ovid.App{", "Version"))

    @unittest.skipUnless(shutil.which("node"), "node is not installed")
    def test_javascript(self):
        self.check_shop(*self.shop("js", "shop.mjs", "shop.mjs", "import.meta.url, {",
                                   "codeVersion"))


if __name__ == "__main__":
    isolate()
    unittest.main()
