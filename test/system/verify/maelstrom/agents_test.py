"""Agents of type exec:, in the simulator and on real boxes."""
import json
import pathlib
import subprocess

import pytest
from programs import EXAMPLE, PYTHON, echo
from support import OVID, wait_until
from support.service import Service, toml


def settings(program, workload=None, **more):
    attrs = {"args": list(map(str, program[1:])), **({"workload": workload} if workload else {})}
    return {"name": "test",
            "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)},
            "agents": {"node": {"type": f"exec:{program[0]}", "attrs": attrs,
                                **(more or {"instances": 3})}}}


def ovid(status, command, service, options=""):
    pathlib.Path("service.toml").write_text(toml(service))
    result = subprocess.run([OVID, command, "service.toml", *options.split()], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert result.returncode == status, result.stdout
    return result.stdout


@pytest.mark.usefixtures("virtual_time")
def test_the_simulator_checks_the_workload_and_traces_the_messages():
    options = "--faults partition --seconds 12 --seeds 1..3"
    right = settings([*EXAMPLE, "retry"], "broadcast")
    summary = ovid(0, "sim", right, options)
    assert "eventually broadcast" in summary and summary == ovid(0, "sim", right, options)
    assert "node1 -> node2 gossip(message=" in ovid(0, "sim", right, options + " --trace")
    assert "lost message" in ovid(1, "sim", settings(EXAMPLE, "broadcast"),
                                  "--faults partition --no-shrink")
    assert "calls needed, 1:" in ovid(1, "sim", settings([*PYTHON, "echo", "wrong"], "echo"),
                                      "--faults none --seconds 8")


@pytest.mark.usefixtures("virtual_time")
def test_the_simulator_gives_no_silent_pass():
    refuser = echo("send(line['src'], type='error', code=11, in_reply_to=body['msg_id']); continue")
    for status, program, workload, text in (
            (1, refuser, "g-counter", "failed final read"),
            (0, refuser, "lin-kv", "warning: node: no cas succeeded"),
            (0, [*PYTHON, "broadcast", "careless"], "broadcast", "warning: node: invented")):
        assert text in ovid(status, "sim", settings(program, workload),
                            "--faults none --seconds 8 --seeds 1 --no-shrink")


def test_replicas_and_explore_give_their_reasons():
    assert "cannot be replicated, because" in ovid(1, "check", settings(EXAMPLE, replicas=3))
    assert "cannot be explored, because" in ovid(2, "explore", settings(EXAMPLE))


def test_a_real_node_relays_the_answer_of_another_and_restarts():
    with Service("") as service:
        def echoes():
            request = json.dumps({"type": "echo", "echo": "hi", "msg_id": 7})
            reply = service.run("call", service.file, "node3", request, "--timeout", "1").stdout
            return reply and json.loads(reply) == {"type": "echo_ok", "echo": "hi",
                                                   "in_reply_to": 7}

        service.configure(settings([*PYTHON, "echo", "forward"]))
        service.start_all()
        wait_until(echoes, "an echo")
        assert json.loads(service.call("node2", "hello"))["code"] == 12
        service.run("call", service.file, "node1", '{"type": "merge"}')  # which it dies of
        wait_until(echoes, "the program to restart")
