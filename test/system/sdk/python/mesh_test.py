"""ovid.mesh on real sockets. The rules of the node itself are tested in test/unit/sdk/mesh."""
import array
import concurrent.futures
import contextlib
import copy
import ctypes
import gc
import inspect
import math
import os
import pathlib
import pickle
import queue
import re
import select
import signal
import socket
import subprocess
import sys
import textwrap
import threading
import typing

import pytest
from ovid import mesh
from ovid.mesh import Message, PeerDown, PeerUp, Sent
from support import ROOT, TIMEOUT, ports, wait_until
from support.hosts import ETC, with_mounts
from support.processes import Process

MIB = 1 << 20
CHAT = ROOT / "examples/mesh/chat.py"
PRELUDE = """\
import os, signal, sys, threading
from ovid import mesh

def connected(**options):
    node = mesh.Node(1, 2, silence=60, **options)
    assert node.receive() == mesh.PeerUp(0)
    return node
"""


@pytest.fixture
def own():
    with contextlib.ExitStack() as stack:
        yield lambda resource: stack.enter_context(contextlib.closing(resource))


@pytest.fixture
def make(own):
    """No session of these nodes times out on a busy machine."""
    return lambda *arguments, **options: own(mesh.Node(*arguments, **{"silence": 60, **options}))


@pytest.fixture
def pair(make):
    def connect(**options):
        first, second = make(0, 2, **options), make(1, 2, **{**options, "log": None})
        assert (first.receive(TIMEOUT), second.receive(TIMEOUT)) == (PeerUp(1), PeerUp(0))
        return first, second

    return connect


@pytest.fixture
def python(own):
    return lambda code, prefix=(), **options: own(Process(
        [*prefix, sys.executable, "-c", PRELUDE + textwrap.dedent(code)], **options))


@pytest.fixture
def stuck(make, python):
    """A node with a full outbox, whose `peer` is up but confirms nothing."""
    node = make(0, 2, outbox_bytes_max=MIB, linger=math.inf)
    node.peer = python("node = connected(); signal.pause()")
    assert node.receive(TIMEOUT) == PeerUp(1)
    node.peer.send_signal(signal.SIGSTOP)
    os.waitpid(node.peer.pid, os.WUNTRACED)
    assert node.send(1, bytes(MIB)) is Sent.Queued
    return node


@contextlib.contextmanager
def handling_a_signal_in_a_wait(action):
    """Runs `action` in a signal handler, once three signals have found the same call of a node."""
    places = []

    def handle(_number, frame):
        places.append((frame, frame.f_lasti))
        if frame.f_code.co_filename == mesh.__file__ and places[-3:] == [places[-1]] * 3:
            signal.setitimer(signal.ITIMER_REAL, 0)
            action()

    previous = signal.signal(signal.SIGALRM, handle)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


def press_ctrl_c():
    signal.raise_signal(signal.SIGINT)


def is_in_a_call(thread):
    return sys._current_frames()[thread.ident].f_code.co_filename == mesh.__file__


def is_readable(node, timeout=0):
    return select.select([node], [], [], timeout)[0] == [node]


def result_of(process):
    return process.wait(TIMEOUT), process.output(), process.error_output()


def events_of_a_session(node):
    events = [node.receive(TIMEOUT)]
    while isinstance(events[-1], PeerUp | Message):
        events.append(node.receive(TIMEOUT))
    return events


@pytest.mark.parametrize("statement", ["import ovid.mesh", "from ovid import mesh", "import ovid"])
def test_the_module_loads_without_the_rest_of_the_package(statement):
    code = (f"{statement}; import ovid, sys; ovid.mesh.Node().close(); "
            "assert 'ovid._native' not in sys.modules")
    subprocess.run([sys.executable, "-c", code], check=True)


def test_each_public_name_has_a_docstring_and_is_found_in_the_module():
    public = [getattr(mesh, name) for name in mesh.__all__
              if name != "Event" and not name.isupper()]
    methods = [each for name, each in vars(mesh.Node).items() if not name.startswith("_")]
    for each in public + methods:
        assert each.__module__ == "ovid.mesh" and each.__doc__
        assert pickle.loads(pickle.dumps(each)) is each
        typing.get_type_hints(each)
    assert (mesh.MESSAGE_BYTES_MAX, mesh.CLOSED) == (MIB, "closed")
    assert issubclass(mesh.Closed, RuntimeError) and issubclass(mesh.Deadlock, RuntimeError)
    assert list(Sent) == [Sent.Queued, Sent.PeerDown, Sent.WouldBlock]
    assert list(filter(None, Sent)) == [Sent.Queued]


def test_the_node_has_the_options_and_members_of_the_header():
    header = re.sub("//.*", "", (ROOT / "include/ovid/mesh.hpp").read_text())
    options, members = (re.search(rf"(?s){name} {{(.*?)\n}};", header)[1]
                        for name in ("struct Options", "class Node"))
    assert (re.findall(r"(\w+)(?: = .*|\{.*\});", options)
            == list(inspect.signature(mesh.Node).parameters))
    assert set(re.findall(r" ([a-z_]+)\(", members)) <= set(vars(mesh.Node))


def test_events_are_values():
    events = [Message(1, b"x"), PeerUp(1), PeerDown(1, "closed", 2, 3)]
    assert pickle.loads(pickle.dumps(events)) == eval(repr(events)) == events
    assert len({*events, Message(1, b"x"), Message(2, b"x")}) == 4
    assert getattr(events[0], "from") == events[0].from_ == 1
    assert events[2].clean and not PeerDown(1, "refused").clean
    match events:
        case [Message(1, b"x"), PeerUp(peer=1), PeerDown(1, mesh.CLOSED, 2, 3)]:
            pass
        case _:
            pytest.fail("no match")


def test_messages_arrive_between_the_events_of_a_session(make):
    first, second, third = (make(id, 3) for id in range(3))
    assert first.wait_for_peers(2, TIMEOUT) and first.alive() == [1, 2]
    results = first.send(1, b"one"), first.broadcast(b"\0\xff"), first.multicast({2}, b"")
    assert results == (Sent.Queued,) * 3 and first.flush()
    status = first.status(1)
    assert status == mesh.PeerStatus(True, "127.0.0.1:3001", 0, 0, 2, 0, status.round_trip, "")
    assert 0 <= status.round_trip < TIMEOUT
    first.close()
    for node, messages in (second, [b"one", b"\0\xff"]), (third, [b"\0\xff", b""]):
        events = [each for each in events_of_a_session(node) if each not in (PeerUp(1), PeerUp(2))]
        assert events == [PeerUp(0), *(Message(0, each) for each in messages),
                          PeerDown(0, mesh.CLOSED)]
    assert second.send(0, b"late") is Sent.PeerDown


def test_a_send_takes_any_contiguous_bytes_like_object_and_nothing_else(make):
    node = make()
    for data in bytearray(b"abcd"), memoryview(b"abcd")[1:], array.array("d", [1, 2]):
        node.send(0, data)
        assert node.receive() == Message(0, bytes(data))
    for send in lambda data: node.send(0, data), node.broadcast, lambda x: node.multicast([0], x):
        for data, error in [("text", TypeError), (3, TypeError), (None, TypeError),
                            (memoryview(b"abcd")[::2], BufferError), (bytes(MIB + 1), ValueError)]:
            with pytest.raises(error):
                send(data)


def test_a_message_may_be_as_long_as_the_option_says(pair):
    first, second = pair(message_bytes_max=16 * MIB)
    data = os.urandom(16 * MIB)
    first.send(1, data)
    assert second.receive(TIMEOUT) == Message(0, data)


def test_nodes_meet_at_given_addresses_and_with_keys(make):
    pairs = [mesh.generate_key_pair() for _ in range(2)]
    assert pairs[0].secret_key not in repr(pairs[0])
    nodes = [make(id, 2, peers={0: "127.0.0.1:3100", 1: "127.0.0.1:3200"}, grid="test",
                  secret_key=pair.secret_key, public_keys=[each.public_key for each in pairs])
             for id, pair in enumerate(pairs)]
    assert nodes[0].wait_for_peers(1, TIMEOUT) and nodes[0].status(1).address == "127.0.0.1:3200"


def test_nodes_join_through_a_seed(make):
    nodes = [make(id, seeds=["127.0.0.1:3005"]) for id in (5, 17, 40)]
    assert nodes[2].wait_for_peers(2, TIMEOUT) and nodes[2].alive() == [5, 17]


def test_disconnect_ends_the_session_on_both_sides(pair):
    first, second = pair()
    first.disconnect(1, pause=math.inf)
    for node in first, second:
        assert not node.receive(TIMEOUT).clean
    assert not first.status(1).up and first.status(1).reason


@pytest.mark.parametrize("options, error, text", [
    ({"id": 2, "nodes": 2}, ValueError, "id 2"),
    ({"id": 1 << 40}, ValueError, "id 1099511627776 is out of range"),
    ({"id": "0"}, TypeError, "invalid id of type str; expected an int"),
    ({"inbox_bytes_max": -1}, ValueError, "inbox_bytes_max -1"),
    ({"silence": 0.0001}, ValueError, "silence"),
    ({"silence": 61}, ValueError, "silence"),
    ({"silence_max": math.inf}, ValueError, "silence_max"),
    ({"linger": -1}, ValueError, "linger"),
    ({"linger": math.nan}, ValueError, "linger is NaN"),
    ({"seeds": "127.0.0.1:3000"}, TypeError, "seeds of type str; expected a list of str"),
    ({"public_keys": "SECRET"}, TypeError, "public_keys of type str"),
    ({"peers": ["127.0.0.1:3000"]}, TypeError, "peers of type list; expected a dict"),
    ({"log": "file"}, TypeError, "log of type str"),
    ({"port": 3000}, TypeError, "port"),
    ({}, ValueError, "secret_key"),
])
def test_the_error_names_a_bad_option_and_quotes_no_key(options, error, text):
    key = "SECRET" if not options else ""
    with pytest.raises(error, match=text) as raised:
        mesh.Node(**options, secret_key=key)
    assert "SECRET" not in str(raised.value)


def test_a_taken_port_and_bad_arguments_raise_errors(make):
    node = make()
    with pytest.raises(RuntimeError, match="3000"):
        mesh.Node()
    for call in (lambda: node.send(1, b""), lambda: node.status(1 << 70),
                 lambda: node.multicast([-1], b""), lambda: node.disconnect(0),
                 lambda: node.wait_for_peers(-1), lambda: node.receive(math.nan)):
        pytest.raises(ValueError, call)
    for call in (lambda: node.send(0.0, b""), lambda: node.multicast(0, b""),
                 lambda: node.receive("1"), lambda: copy.copy(node)):
        pytest.raises(TypeError, call)


@pytest.mark.parametrize("timeout", [0, -1, -math.inf, 0.01])
def test_a_call_gives_up_after_its_timeout(stuck, timeout):
    assert stuck.receive(timeout) is None
    assert not stuck.flush(timeout) and not stuck.wait_for_peers(2, timeout)
    assert {stuck.send(1, b"", timeout), stuck.broadcast(b"", timeout),
            stuck.multicast([1], b"", timeout)} == {Sent.WouldBlock}


def test_two_nodes_that_only_send_raise_deadlock(pair):
    nodes = pair(inbox_bytes_max=MIB, outbox_bytes_max=MIB, linger=0)

    def flood(node):
        while True:
            node.broadcast(bytes(MIB))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        errors = [each.exception() for each in [pool.submit(flood, node) for node in nodes]]
    assert [type(each) for each in errors] == [mesh.Deadlock] * 2


def test_the_descriptor_is_readable_while_an_event_waits_and_after_close(make):
    with make() as node:
        assert node.fileno() == node.descriptor() and not is_readable(node)
        node.send(0, b"")
        assert is_readable(node, TIMEOUT) and node.receive(0) and not is_readable(node)
    assert is_readable(node) and ports.is_free(3000)
    pytest.raises(mesh.Closed, node.receive)
    pytest.raises(mesh.Closed, node.send, 0, b"")


def test_iteration_ends_when_another_thread_closes_the_node(make):
    node, events = make(), queue.SimpleQueue()
    thread = threading.Thread(target=lambda: [events.put(each) for each in node])
    thread.start()
    node.send(0, b"x")
    assert events.get(timeout=TIMEOUT) == Message(0, b"x")
    node.close()
    thread.join(TIMEOUT)
    assert not thread.is_alive()


WAITS = {
    "receive": lambda node: node.receive(),
    "receive with a timeout": lambda node: node.receive(math.inf),
    "iteration": list,
    "send": lambda node: node.send(1, b""),
    "broadcast": lambda node: node.broadcast(b""),
    "multicast": lambda node: node.multicast([1], b""),
    "flush": lambda node: node.flush(),
    "wait_for_peers": lambda node: node.wait_for_peers(2),
    "close": lambda node: node.close(),
}


@pytest.mark.parametrize("name", WAITS)
def test_ctrl_c_interrupts_a_wait(stuck, name):
    with pytest.raises(KeyboardInterrupt), handling_a_signal_in_a_wait(press_ctrl_c):
        WAITS[name](stuck)
    assert stuck.status(1).sent == 1
    assert ports.is_free(3000) == (name == "close")


@pytest.mark.parametrize("name", WAITS)
def test_a_wait_releases_the_gil(stuck, name):
    def wait():
        with contextlib.suppress(mesh.Closed):
            WAITS[name](stuck)

    thread = threading.Thread(target=wait, daemon=True)
    thread.start()
    wait_until(lambda: is_in_a_call(thread), "the call")
    stuck.peer.kill()
    stuck.close()
    thread.join(TIMEOUT)
    assert not thread.is_alive()


def test_a_signal_handler_that_returns_lets_the_wait_go_on(make):
    node = make()
    with handling_a_signal_in_a_wait(lambda: node.send(0, b"from the handler")):
        assert node.receive() == Message(0, b"from the handler")


def test_a_signal_handler_may_close_the_node_that_waits(make):
    node = make(log=lambda line: None)
    with handling_a_signal_in_a_wait(node.close):
        assert list(node) == []


def test_a_signal_handler_may_close_the_node_that_is_closing(stuck):
    with handling_a_signal_in_a_wait(lambda: (stuck.close(), press_ctrl_c())):
        pytest.raises(KeyboardInterrupt, stuck.close)
    assert ports.is_free(3000)


def test_ctrl_c_interrupts_the_lookup_of_the_host(python, own, tmp_path):
    files = {**ETC, "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n"}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    prefix = with_mounts({f"/etc/{name}": tmp_path / name for name in files})
    if subprocess.run([*prefix, "true"]).returncode != 0:
        pytest.skip("cannot replace /etc/resolv.conf")
    name_server = own(socket.socket(type=socket.SOCK_DGRAM))
    name_server.bind(("127.0.0.1", 53))
    process = python("""
        try:
            mesh.Node(host="unanswered.test")
        except KeyboardInterrupt:
            print("interrupted")""", prefix)
    assert is_readable(name_server, TIMEOUT)
    process.send_signal(signal.SIGINT)
    assert process.wait(20) == 0  # The lookup would give up after 30 s.
    assert process.output() == "interrupted\n"


def test_a_node_that_is_collected_closes_cleanly_although_its_log_refers_to_it(make):
    lines = []

    class Owner:
        def __init__(self):
            self.node = mesh.Node(1, 2, silence=60, log=self.log)

        def log(self, line):
            lines.append(line)

    peer, owner = make(0, 2), Owner()
    assert owner.node.wait_for_peers(1, TIMEOUT)
    owner.node.send(0, b"last")
    owner.node.send(1, b"unread")
    del owner
    wait_until(lambda: (gc.collect(), ports.is_free(3001))[1], "the collection")
    assert events_of_a_session(peer) == [PeerUp(1), Message(1, b"last"), PeerDown(1, mesh.CLOSED)]
    assert any("1 unread message" in line for line in lines)


@pytest.mark.parametrize("ending, status", [("", 0), ("sys.exit(3)", 3)])
def test_the_exit_closes_a_node_cleanly_and_ends_its_daemon_threads_silently(
        make, python, ending, status):
    peer = make(0, 2)
    process = python(f"""
        node = connected(log=lambda line: None)
        def poll():
            while True:
                node.receive(0)
        def iterate():
            print(list(node))
        for target in 4 * [node.receive, poll, iterate, lambda: print(node.wait_for_peers(2))]:
            threading.Thread(target=target, daemon=True).start()
        node.send(0, b"last")
        {ending}""")
    assert events_of_a_session(peer) == [PeerUp(1), Message(1, b"last"), PeerDown(1, mesh.CLOSED)]
    assert result_of(process) == (status, "", "")


def test_a_daemon_thread_that_wakes_while_the_interpreter_is_finalized_does_not_crash_it(python):
    process = python("""
        import atexit
        node = mesh.Node()
        atexit._clear()
        def poll(node):
            while True:
                node.receive(0.0001)
        for _ in range(8):
            threading.Thread(target=poll, args=(node,), daemon=True).start()""")
    assert result_of(process) == (0, "", "")


def test_a_forked_child_can_only_close_the_node_and_does_not_disturb_the_parent(make, python):
    peer = make(0, 2)
    process = python("""
        import multiprocessing, warnings
        warnings.simplefilter("ignore", DeprecationWarning)  # of a fork in a process with threads
        node = connected(log=lambda line: None)
        def use():
            for call in node.receive, node.fileno, node.alive, lambda: node.send(0, b"child"):
                try:
                    call()
                except RuntimeError as error:
                    assert "a forked child must create its own" in str(error)
                else:
                    raise AssertionError(call)
            node.close()
            with mesh.Node(base_port=3100) as own:
                own.send(0, b"x")
                assert own.receive() == mesh.Message(0, b"x")
        for action in "pass", "use()", "del node":
            if (child := os.fork()) == 0:
                exec(action)
                sys.exit(7)
            assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7
        child = multiprocessing.get_context("fork").Process(target=use)
        child.start()
        child.join()
        assert child.exitcode == 0
        node.send(0, b"parent")""")
    assert result_of(process) == (0, "", "")
    assert events_of_a_session(peer) == [PeerUp(1), Message(1, b"parent"), PeerDown(1, mesh.CLOSED)]


def test_the_log_arrives_without_any_call_of_the_node_and_is_complete_after_close(make):
    lines = []
    node, _ = make(0, 2, log=lines.append), make(1, 2)
    wait_until(lambda: any(line.startswith("node 0 peer 1") for line in lines), "a line")
    node.send(0, b"unread")
    node.close()
    assert any("1 unread message" in line for line in lines)
    wait_until(lambda: "ovid-mesh-log" not in [each.name for each in threading.enumerate()],
               "the end of the log's thread")


def test_a_node_connects_and_confirms_while_another_thread_holds_the_gil(make, python):
    lines = []
    make(0, 2, log=lines.append)
    peer = python("""
        sys.stdin.read(1)
        node = connected()
        node.send(0, b"x")
        print(node.flush(), flush=True)""", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    libc, answer = ctypes.PyDLL(None), ctypes.create_string_buffer(4)  # It keeps the GIL.
    libc.write(peer.stdin.fileno(), b"!", 1)
    libc.read(peer.stdout.fileno(), answer, 4)
    assert answer.raw == b"True"


def test_a_slow_log_loses_its_oldest_lines_and_learns_how_many(pair, monkeypatch):
    monkeypatch.setattr(mesh, "_LOG_LINES_MAX", 1)
    monkeypatch.setattr(mesh, "_LOG_WAIT_SECONDS_MAX", 0)
    lines, released = [], threading.Event()
    node, peer = pair(log=lambda line: (lines.append(line), released.wait()))
    wait_until(lambda: lines, "the first line")
    peer.close()
    assert node.receive(TIMEOUT).clean
    node.send(0, b"unread")
    node.close()  # A log that hangs does not hold it up for ever.
    released.set()
    wait_until(lambda: "1 unread message" in lines[-1], "the last line")
    assert re.fullmatch(r"node 0 warning: `log` is too slow; dropped \d+ lines?", lines[-2])


def test_the_log_may_raise_exceptions_and_close_the_node(make, monkeypatch):
    errors = []
    monkeypatch.setattr(sys, "excepthook", lambda kind, error, traceback: errors.append(str(error)))

    def log(line):
        if "peer 1" in line:
            node.close()
        raise ValueError(line)

    node = make(0, 2, log=log)
    node.send(0, b"unread")
    make(1, 2)
    wait_until(lambda: "peer 1" in str(errors) and "1 unread message" in str(errors), "the errors")
    assert list(node) == []


@pytest.fixture
def chat(own):
    def start(*command, stdin=subprocess.PIPE):
        return own(Process(command, stdin=stdin, bufsize=0))

    return start


def test_the_example_chats_with_that_in_cpp(chat):
    ours = chat(sys.executable, CHAT, 0, 2)
    ours.stdin.write(b"first\nfrom Python\n")
    theirs = chat(pathlib.Path(os.environ["OVID_BUILD"], "mesh-chat"), 1, 2)
    wait_until(lambda: "0: first\n0: from Python\n" in theirs.output(), "the lines of Python")
    theirs.stdin.write(b"from C++\n")
    wait_until(lambda: "1: from C++\n" in ours.output(), "the line of C++")
    ours.stdin.close()
    assert result_of(ours) == (0, "1 has joined\n1: from C++\n", "")
    wait_until(lambda: "0 has left (closed)" in theirs.output(), "the clean exit")


def test_the_example_sends_a_file_and_ends_cleanly_at_ctrl_c(chat, tmp_path):
    (tmp_path / "lines").write_text("".join(f"{number}\n" for number in range(1000)))
    listener = chat(sys.executable, CHAT, 0, 2)
    with (tmp_path / "lines").open() as lines:
        assert chat(sys.executable, CHAT, 1, 2, stdin=lines).wait(TIMEOUT) == 0
    wait_until(lambda: "1 has left (closed)" in listener.output(), "the clean exit")
    listener.send_signal(signal.SIGINT)
    status, output, errors = result_of(listener)
    assert (status, errors) == (130, "")
    assert output.splitlines()[1:-1] == [f"1: {number}" for number in range(1000)]
