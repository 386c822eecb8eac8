import json
import subprocess

import ovid
import pytest
from support import TIMEOUT, wait_until


def start(service, cls, *others, **settings):
    file = service.define(cls, *others, **settings)
    service.start_all()
    return service.enter_context(ovid.Client(file))


def test_misuse_raises_and_restarts_only_the_agent(service):
    client = start(service, "Evaluator", box="a")
    client.call("it", r"self.checkpoint(b'\xff\0'), self.append(''), self.log('noted', 'error')")
    for expression, error in [
        ("self.previous.reply(1)", "kept beyond its step"),
        ("self.checkpoint('discarded'), sys.exit()", "SystemExit"),
        ("self.on_message(message)", "RecursionError"),
        ("self.send(65536, '')", "unknown route"),
        ("self.set_timer(1, float('nan'))", "seconds"),
        ("bytes(2 << 20)", "exceed the limit"),
        ("object()", "cannot encode"),
        ("input()", "EOFError"),
        ("ovid_typo", "NameError"),
        ("self._ovid.effects.append(None)", "threw"),
        ("sys.modules['ovid']._native.run_program([], None)", "one ovid command"),
        ("self.random.random() # read", "can only reply"),
    ]:
        with pytest.raises(ovid.CallError, match=error):
            client.call("it", expression)
    assert client.call("it", "self.saved.checkpoint").data == b"\xff\0"
    assert client.call("it", "len(self.saved.appended) # read").decode(int) == 1
    service.await_log("message.reply(eval(")
    service.await_log("it: noted")
    with pytest.raises(ovid.NotExecuted):
        client.call("nobody", "")


@pytest.mark.parametrize("expression", ["time.sleep(600)", "sum(range(10**15))"])
def test_a_blocked_handler_is_named_and_its_box_can_be_stopped(service, expression):
    start(service, "Evaluator", box="a")
    service.spawn("caller", "call", service.file, "it", expression)
    wait_until(lambda: "it (subjects.Evaluator): on_message has blocked" in service.log("a"),
               "the warning")
    service.processes["a"].terminate()
    assert service.processes["a"].wait(TIMEOUT) == 1


@pytest.mark.nightly
def test_an_agent_that_kills_its_box_is_held_back_until_it_is_changed(service):
    def define(fatal):
        service.define("Fatal", {"kv": {"type": "kvs", "replicas": 3}}, replicas=3,
                       attrs={"fatal": fatal})

    def restart_boxes():
        for box in "abc":
            if service.processes[box].poll() is not None:
                service.stop(box)
                service.start(box)

    def is_held_back():
        restart_boxes()
        return "is held back on box" in service.run("status", service.file).stdout

    define(False)
    service.start_all()
    service.call("kv", "put colour blue")
    define(True)
    service.spawn("apply", "apply", service.file, "--yes")
    wait_until(is_held_back, "a box to hold the agent back")
    define(False)
    wait_until(lambda: restart_boxes() or
               service.run("apply", service.file, "--yes").returncode == 0, "the former file")
    wait_until(lambda: restart_boxes() or service.healthy(), "a healthy grid")
    assert service.call("kv", "get colour") == "blue"
    assert service.call("it", "1 + 1") == "2"


def test_a_python_agent_calls_a_cpp_agent_under_grid(service):
    service.define("Proxy", {"kv": {"type": "kvs", "routes": {1: "it"}}}, routes={"store": "kv"})
    service.spawn("grid", "grid", service.file)
    service.wait_healthy()
    wait_until(lambda: service.call("it", "put colour blue"), "the route")
    assert "blue" in service.call("it", "get colour")
    service.processes["grid"].terminate()
    assert service.processes["grid"].wait(TIMEOUT) == 0


def test_print_stays_out_of_the_replies_of_a_json_configuration(service):
    file = service.directory / "grid.json"
    file.write_text(json.dumps({
        1: {"type": "python:subjects.Evaluator", "box": "127.0.0.1:5401", "routes": {1: {2: 1}}},
        2: {"type": "tty", "box": "127.0.0.1:5401", "routes": {1: {1: 1}}}}))
    result = subprocess.run(["ovid", "grid", file], input="print('noise') or 42\n", text=True,
                            cwd=service.directory, capture_output=True, timeout=TIMEOUT)
    assert result.stdout == "42\n" and "noise" in result.stderr


def test_replicas_draw_the_same_numbers_after_a_snapshot(service):
    client = start(service, "Evaluator", replicas=3)
    draw = "print('drew', x := [self.random.random(), hash('text')]) or str(x)"
    first = client.call("it", draw).text
    service.wipe("b")
    service.start_all()
    with pytest.raises(ovid.CallError):
        client.call("it", "1 / 0")  # a rebuilt replica runs the agent from its next restart on
    second = service.call("it", draw)
    assert second != first
    wait_until(lambda: all(second in service.log(box) for box in "abc"), "all replicas")


def test_apply_backup_and_restore(service):
    client = start(service, "counters.Counters")
    for name in "abcdef":
        client.call("it", f"add {name}")
    service.define("counters.Counters", {"new": {"type": "python:subjects.Evaluator"}},
                   shards=3, replicas=3)
    service.check("apply", service.file, "--yes")
    assert client.call("new", "6 * 7").text == "42"
    service.check("backup", service.file, "it", "-o", "backup")
    assert [client.call("it", f"add {name}").text for name in "abcdef"] == ["2"] * 6
    service.check("restore", service.file, "it", "backup", "--delete-data")
    assert [client.call("it", f"get {name}").text for name in "abcdef"] == ["1"] * 6


@pytest.mark.parametrize("action", ["pass", "client.close()",
                                    "client = ovid.Client(sys.argv[1]); client.call('it', '1')"])
def test_a_forked_worker_gets_rid_of_the_client_of_its_parent(service, action):
    start(service, "Evaluator", box="a")
    script = f"""import os, signal, sys, ovid
client = ovid.Client(sys.argv[1])
client.call("it", "1")
if os.fork() == 0:
    signal.alarm({TIMEOUT:.0f} // 2)
    {action}
    sys.exit()
print(os.wait()[1], client.call("it", "6 * 7").text)"""
    result = subprocess.run(["python", "-c", script, service.directory / service.file], text=True,
                            capture_output=True, timeout=TIMEOUT)
    assert result.stdout == "0 42\n", result


def test_status_warns_of_a_saved_value_that_differs_between_replicas(service):
    client = start(service, "Evaluator", replicas=3)
    client.call("it", "self.checkpoint(str(__import__('os').getpid())) or 'saved'")
    wait_until(lambda: "different checkpoint" in str(service.status()["warnings"]), "the warning")
    assert service.healthy()


def test_an_alias_keeps_the_data_of_a_renamed_class_and_module(service):
    start(service, "counters.Counters").call("it", "add x")
    service.stop(*"abc")
    old = service.directory / "counters.py"
    old.with_name("tally.py").write_text(old.read_text().replace("Counters", "Tally"))
    old.write_text("from tally import *\nCounters = Tally\n")
    service.start_all()
    assert service.call("it", "add x") == "2"
    assert "each_add_counts_once" in ovid.simulate(service.directory / service.file, seeds=1)
    assert "--delete-data" in service.run("apply", service.define("tally.Tally"), "--yes").stderr


def test_deploy_says_where_systemd_can_start_the_wheel(service):
    result = service.run("deploy", service.define("Dice"), "--to", "systemd")
    assert result.returncode == 0 and "outside /home" in result.stdout, result
