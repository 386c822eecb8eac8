"""What programs do to their supervisor, and beginners' mistakes."""
import os
import pathlib
import subprocess

import pytest
from programs import SHORT, command_of, echo, run, script, stored
from support import wait_until

pytestmark = pytest.mark.usefixtures("virtual_time")


@pytest.mark.parametrize("action, message", [
    ("print('got it')", "debugging output to standard error): got it"),
    ("print('[' * 100000)", "not a JSON object"),
    ("print(json.dumps(body, indent=1))", "each message on one line"),
    ("open('data.txt')", "empty directory"),
    ("send('n7')", 'unknown address "n7"'),
    ("1 / 0", "ZeroDivisionError"),
    ("os.kill(os.getpid(), signal.SIGSEGV)", "crashed: Segmentation fault"),
    ("while True: pass", "endless loop"),
    ("while True: os.write(1, json.dumps(line).encode() + b'\\n')", "without waiting"),
    ("send('n0', type='again'); continue", "endless storm"),
    ("send('c1', type='echo_ok', in_reply_to=1); send('n0', type='again'); continue", "storm"),
    ("print('x' * (17 << 20))", "16 MiB"),
    ("kept = [b'x' * (1 << 20) for _ in range(1300)]", "1024 MiB"),
    ("signal.alarm(1)", "system call alarm"),
    ("import socket; socket.socket()", "called socket"),
])
def test_a_mistake_gets_one_message_with_the_node_the_seed_and_the_log(action, message):
    report = run(255, echo(action), "echo", SHORT)
    assert all(each in report for each in (message, "\nn0 ", "seed 1", "<b>hello")), report
    assert "\x1b" not in report and "<b>" not in stored("report.html")
    assert "<b>hello" in stored("node-logs/n0.log")


def test_a_failure_at_a_limit_is_run_again():
    marker = pathlib.Path("first run").absolute()
    marker.touch()
    once = f"if os.path.exists('{marker}'): os.remove('{marker}'); print('x' * (17 << 20))"
    assert "second run of this seed differed" in run(255, echo(once), "echo", SHORT)


def test_programs_that_do_not_start():
    assert "did not answer init" in run(255, echo("pass", "time.sleep(11)"), "echo", SHORT)
    assert "chmod +x" in run(255, script("#!/bin/sh\n", mode=0o644), "echo")
    assert "compile it" in run(255, script("package main\n", "main.go", mode=0o644), "echo")
    assert "CR LF" in run(255, script("#!/bin/sh\r\n"), "echo")
    assert "first line" in run(255, script("print(1)\n"), "echo")


@pytest.mark.parametrize("wait", [
    "time.sleep(2)", "select.select([os.pipe()[0]], [], [], 2)", "select.poll().poll(2000)",
    "select.epoll().poll(2)", "__import__('threading').Event().wait(2)", "os.system('sleep 2')",
    "__import__('subprocess').check_output('sleep 2 | cat; echo', shell=True)",
    "any(os.sched_yield() for _ in iter(lambda: time.time() < began + 2, False))",
    "all(iter(lambda: time.time() < began + 2, False))",
    "signal.signal(1, lambda *_: 0); os.system(f'(sleep 2; kill -1 {os.getpid()}) &'); "
    "signal.pause()"])
def test_each_way_to_wait_takes_its_virtual_time(wait):
    run(0, echo(f"began = time.time(); {wait}; assert 2 <= time.time() - began < 2.1"), "echo",
        SHORT)


def test_large_messages_pass_through_a_wrapper():
    inner = echo("if 'text' in body: print(len(body['text']), file=sys.stderr); continue",
                 "send('n0', type='large', text='x' * 3_000_000)")[0]
    run(0, script(f'#!/bin/sh\n"$(dirname "$0")/{inner.name}"\nexit 1\n', "wrapper"), "echo", SHORT)
    assert "3000000" in stored("node-logs/n0.log")


@pytest.mark.parametrize("other", ["lin-tso", "n0"])
def test_a_node_may_wait_for_a_service_or_a_peer_within_init(other):
    run(0, echo("pass", f"init = json.loads(input()); send('{other}', type='ts'); input()\n"
                "send(init['src'], type='init_ok', in_reply_to=1)"), "echo", SHORT)


def test_the_seed_chooses_the_order_of_threads():
    program = echo("pass", "import threading\nfor n in 'abcdef': threading.Thread("
                   "target=lambda n: (time.sleep(0.5 - time.time() % 0.5), os.write(2, n)), "
                   "args=[n.encode()]).start()")

    def order(seed):
        run(0, program, "echo", f"{SHORT} --seed {seed}")
        return stored("node-logs/n0.log")

    assert order(1) == order(1) and len(set(map(order, range(6)))) > 1


def test_a_second_run_that_differs_is_reported(tmp_path):
    program = echo(f"body['echo'] = os.write(f := os.open('{tmp_path}/leak', 0o2101), b'x') + "
                   "os.fstat(f).st_size")
    assert "second run of this seed differed" in run(1, program, "echo", SHORT)


@pytest.mark.parametrize("options", ["", "--real-time"])
def test_no_child_outlives_a_killed_run(tmp_path, options):
    inner = echo("pass", f"os.symlink(os.readlink('/proc/self'), '{tmp_path}/pid')\n"
                 "while True: pass")
    wrapper = script(f"#!/bin/sh\n{inner[0]}\nexit 1\n", "wrapper")
    with subprocess.Popen(command_of(wrapper, "echo", f"{SHORT} {options}")) as test:
        try:
            wait_until(lambda: os.path.islink("pid"), "the program to start")
        finally:
            test.kill()
    wait_until(lambda: not os.path.exists(f"/proc/{os.readlink('pid')}/exe"), "the program to end")


def test_short_handlers_overlap():
    racy = echo("threading.Thread(target=generate, args=[line]).start(); continue", """
import threading
count, output = 0, threading.Lock()
def generate(line):
    global count
    seen = count
    time.sleep(0.0001)
    count = seen + 1
    with output: send(line["src"], type="generate_ok", in_reply_to=line["body"]["msg_id"], id=seen)
""")
    assert "duplicate id" in run(1, racy, "unique-ids",
                                 "--node-count 1 --concurrency 4 --time-limit 1 --rate 1000")


def test_a_slow_token_is_no_storm():
    run(0, echo("if line['src'] == 'n0': send('n0', type='token'); continue",
                "send('n0', type='token')"),
        "echo", "--node-count 1 --time-limit 15 --rate 1 --latency 10")


def test_processes_share_a_semaphore():
    run(0, echo("asked.release(); done.acquire()", "from multiprocessing import Semaphore\n"
                "asked, done = Semaphore(0), Semaphore(0)\nif not os.fork():\n"
                "    while True: asked.acquire(); done.release()"), "echo", SHORT)


def test_a_loop_that_reads_the_clock_is_named():
    assert "endless loop" in run(1, echo("while True: time.time()"), "echo", SHORT)


def test_an_unsigned_counter_does_not_wrap_back():
    program = echo("count += body.get('delta', 0); send(line['src'], type=body['type'] + '_ok', "
                   "in_reply_to=body['msg_id'], **{} if 'delta' in body else "
                   "{'value': count % 2**64}); continue", "count = 0")
    assert "returned 18446744" in run(1, program, "pn-counter", "--node-count 1 --rate 100")


def test_a_wrong_id_is_named():
    assert "in_reply_to 77" in run(1, echo("body['msg_id'] = 77"), "echo", SHORT)


def test_an_interrupted_run_removes_its_directories(tmp_path):
    command = command_of(echo("open('mark', 'w'); any(iter(int, 1))"), "echo", SHORT)
    with subprocess.Popen(command, env=dict(os.environ, TMPDIR=str(tmp_path))) as test:
        try:
            wait_until(lambda: list(tmp_path.glob("ovid-node-*/*/mark")), "the program to start")
        finally:
            test.terminate()
    assert not list(tmp_path.glob("ovid-node-*"))
