"""A node publishes its events: any program can listen, and none can do harm."""
import itertools
import json
import os
import random
import re
import shlex
import signal
import socket
import subprocess
import tempfile
import time
import unittest
from typing import Any, Dict, Iterator, List, Optional, Tuple

from terminals import SIZES, Terminal
from support import OVID, PATIENCE, ROOT, eventually, grid, manual, zmtp
from support.cluster import Lines
from support.ports import HOST, is_free
from support.processes import Process
from support.seeds import seed


os.environ["OVID_NO_FEED"] = ""  # nodes of other tests have no feed (grid.Node)


class Listener(zmtp.Dealer):
    """A SUB socket of a foreign program."""

    def __init__(self, port: int, *topics: bytes) -> None:
        super().__init__(port, b"SUB")
        self.received = b""
        for topic in topics:
            self.say(b"\x01" + topic)

    def frames(self) -> Iterator[bytes]:
        while True:
            data = self.received
            long = len(data) > 0 and data[0] & 2
            head = 9 if long else 2
            if len(data) >= head:
                size = int.from_bytes(data[1:head], "big")
                if len(data) >= head + size:
                    self.received = data[head + size:]
                    yield data[head:head + size]
                    continue
            piece = self.socket.recv(65536)
            if not piece:
                return
            self.received += piece

    def events(self) -> Iterator[Dict[str, Any]]:
        frames = self.frames()
        for topic, content in zip(frames, frames):
            event = json.loads(content)
            assert event["kind"].encode() == topic, event
            yield event


def other_end(node: grid.Node, descriptor: int, nodes: Dict[int, grid.Node]) -> Optional[int]:
    """The node that has the other end of this TCP connection, as the kernel knows it."""
    with open("/proc/net/tcp", encoding="ascii") as table:
        sockets = [line.split() for line in table][1:]
    inode = re.findall(r"\d+", os.readlink(f"/proc/{node.pid}/fd/{descriptor}"))[0]
    here, there = next((each[1], each[2]) for each in sockets if each[9] == inode)
    other = next(f"socket:[{each[9]}]" for each in sockets if (each[1], each[2]) == (there, here))
    return next((number for number, each in nodes.items() if other in descriptors(each)), None)


def descriptors(node: grid.Node) -> List[str]:
    """What is behind the descriptors of this process."""
    folder = f"/proc/{node.pid}/fd"
    all_of_them = []
    for name in os.listdir(folder):
        try:
            all_of_them.append(os.readlink(f"{folder}/{name}"))
        except FileNotFoundError:  # closed meanwhile
            pass
    return all_of_them


class FeedTest(grid.SystemTest):
    def listen(self, nodes: grid.Grid, node: int, *topics: bytes) -> Listener:
        listener = Listener(nodes.ports.base + node + 1000, *topics)
        self.addCleanup(listener.close)
        return listener

    def until(self, listener: Listener, kind: str, **fields: object) -> Dict[str, Any]:
        """The first event of this kind with these fields."""
        for event in listener.events():
            if event["kind"] == kind and all(event.get(k) == v for k, v in fields.items()):
                return event
        self.fail(f"the feed has ended without {kind}")

    def test_a_crash_is_told_to_those_who_ask(self) -> None:
        nodes = self.whole_grid(2)
        listener = self.listen(nodes, 0, b"session_", b"figures_of_node")
        self.until(listener, "figures_of_node")  # now the node knows that somebody listens
        nodes.kill(1)
        ended = self.until(listener, "session_ended")
        self.assertEqual((ended["node"], ended["peer"], ended["cause"]), (0, 1, "refused"))
        self.assertLess(abs(ended["at"] - time.time()), 60)

    def test_records_are_told_from_the_offer_to_the_acknowledgement(self) -> None:
        nodes = self.whole_grid(2)
        listener = self.listen(nodes, 0, b"")
        self.until(listener, "figures_of_node")
        nodes.broadcast(0, b"hello")
        offered = self.until(listener, "records_offered")
        self.assertEqual(self.until(listener, "text_of_record")["text"], "hello")
        self.assertEqual(self.until(listener, "records_sent")["first"], offered["first"])
        self.assertEqual(self.until(listener, "records_acknowledged")["last"], offered["first"])

    def test_a_connection_from_a_peer_gets_its_name(self) -> None:
        nodes = self.whole_grid(2)
        listener = self.listen(nodes, 0, b"socket_event", b"figures_of_node")
        self.until(listener, "figures_of_node")
        nodes.kill(1)
        self.until(listener, "socket_event", socket="peer", what="disconnected", peer=1)
        nodes.start(1)
        accepted = self.until(listener, "socket_event", socket="mesh", what="accepted")
        self.assertEqual(accepted["peer_known_by"], "none")
        named = self.until(listener, "socket_event", what="named")
        self.assertEqual((named["peer"], named["peer_known_by"]), (1, "message"))

    def test_connections_that_get_old_descriptors_get_their_own_names(self) -> None:
        """Two nodes die while their messages wait to be read, and come back in the other order."""
        nodes = self.whole_grid(3)
        listener = self.listen(nodes, 0, b"socket_event", b"figures_of_node")
        self.until(listener, "figures_of_node")
        descriptors = []
        for _ in range(5):
            old = {each["incarnation"] for each in nodes.nodes[0].events("session_began")}
            for node in (1, 2):
                nodes.client(node).send(b"broadcast some text\n" * 5000)
            for node in (1, 2):
                nodes.kill(node)
            for node in (2, 1):
                nodes.start(node)
            missing = {1, 2}
            while missing:
                named = self.until(listener, "socket_event", what="named")
                if named["incarnation"] in old:
                    continue
                peer, descriptor = named["peer"], named["descriptor"]
                self.assertEqual(other_end(nodes.nodes[0], descriptor, nodes.nodes), peer)
                missing.discard(peer)
                descriptors.append(descriptor)
        self.assertLess(len(set(descriptors)), len(descriptors), "no descriptor was used again")

    def test_strangers_do_no_harm(self) -> None:
        nodes = self.whole_grid(2)
        port = nodes.ports.base + 1000
        with socket.create_connection((HOST, port)) as stranger:
            stranger.sendall(random.Random(seed()).randbytes(4096))
        greedy = self.listen(nodes, 0)
        with self.assertRaises(OSError):  # it is disconnected
            for i in range(10**6):
                greedy.say(b"\x01no topic %d" % i)
        self.until(self.listen(nodes, 0, b"figures_of_node"), "figures_of_node")
        self.assertEqual(nodes.alive(0), [0, 1])

    def test_nobody_can_end_what_others_listen_to(self) -> None:
        nodes = self.whole_grid(1)
        listener = self.listen(nodes, 0, b"line_read", b"figures_of_node")
        self.until(listener, "figures_of_node")
        stranger = self.listen(nodes, 0, b"node_stops")
        for nonsense in (b"\0line_read", b"\1line_read", b"\0line_read", b"\0line_read", b"Xline_read"):
            stranger.say(nonsense)
        for _ in range(2):  # in the second one, the node has certainly read all that
            self.until(listener, "figures_of_node")
        client = nodes.client(0)
        client.send(b"alive\n")
        self.until(listener, "line_read", text="alive")

    def test_a_taken_port_costs_the_feed_only(self) -> None:
        nodes = self.grid(1, start=[])
        with socket.create_server((HOST, nodes.ports.base + 1000)):
            nodes.start(0)
            self.assertEqual(nodes.alive(0), [0])
        expected = (f"no feed: tcp://127.0.0.1:{nodes.ports.base + 1000} is taken "
                    f"by process {os.getpid()} (")
        self.assertTrue(eventually(lambda: expected in "\n".join(nodes.nodes[0].log())))

    def test_a_node_without_room_for_its_feed_goes_on_without(self) -> None:
        master, mesh = [port for port in range(64600, 65000) if is_free(port)][:2]
        node = grid.Node(["node", "0", "1", str(master), "--base-port", str(mesh)])
        self.addCleanup(node.close)
        self.assertTrue(eventually(
            lambda: f"no feed: tcp://127.0.0.1:{mesh + 1000} is not a valid address" in "".join(node.log())))
        with socket.create_connection((HOST, master)):
            self.assertTrue(node.running())

    def test_who_has_a_port_for_its_feed_is_named(self) -> None:
        nodes = self.whole_grid(1)
        port = nodes.ports.base + 1000
        second = subprocess.run([OVID, "node", "0", "1", "10000", "--base-port", str(port)],
                                capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(second.returncode, 1)
        self.assertIn(f"mesh port {port} on 127.0.0.1 is taken by process {nodes.nodes[0].pid} (",
                      second.stderr)
        self.assertIn(", perhaps for its feed, which --no-feed disables", second.stderr)

    def watch(self, nodes: grid.Grid, *options: str) -> "subprocess.Popen[str]":
        command = [OVID, "watch", "--base-port", str(nodes.ports.base), *options]
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def test_watch_prints_a_line_an_event(self) -> None:
        nodes = self.whole_grid(2)
        watch = self.watch(nodes, "0", "--kind", "session_ended", "--kind", "figures_of_node")
        self.assertIn(" figures_of_node: up for ", watch.stdout.readline())  # the node knows now
        nodes.kill(1)
        line = next(line for line in watch.stdout if "session_ended" in line)
        self.assertRegex(line, r"^\d\d:\d\d:\d\d\.\d{6} node 0 peer 1 session_ended: down: ")
        watch.send_signal(signal.SIGINT)
        self.assertEqual(watch.communicate(timeout=PATIENCE)[1], "ovid: node 0: listening\n")

    def test_watch_shows_heartbeats_and_messages_if_asked(self) -> None:
        nodes = self.whole_grid(2)
        watch = self.watch(nodes, "1", "--heartbeats", "--messages", "--for", f"{PATIENCE}s")
        self.addCleanup(watch.communicate)
        self.addCleanup(watch.kill)

        def shows(text: str) -> None:
            self.assertTrue(any(line.endswith(f" node 1 peer 0 {text}\n") for line in watch.stdout))

        shows("heartbeat: sent ping")
        shows("heartbeat: received ping")
        nodes.broadcast(0, b"hello")
        shows("text_of_record: received record 1: hello")
        shows("heartbeat: sent ping, acknowledging record 1")
        nodes.kill(0)
        self.assertTrue(any(" session_ended: down: " in line for line in watch.stdout))

    def socket_events(self, nodes: grid.Grid) -> Iterator[Dict[str, Any]]:
        """Those of node 0 from now on."""
        listener = self.listen(nodes, 0, b"socket_event", b"figures_of_node")
        for _ in range(2):  # by the second, the node has replaced its monitors
            self.until(listener, "figures_of_node")
        end = time.monotonic() + PATIENCE
        in_time = itertools.takewhile(lambda _: time.monotonic() < end, listener.events())
        return (each for each in in_time if each["kind"] == "socket_event")

    def test_a_client_that_closes_has_failed_no_handshake(self) -> None:
        nodes = self.whole_grid(1)
        events = (each["what"] for each in self.socket_events(nodes) if each["socket"] == "clients")
        nodes.connect(0).close()
        self.assertEqual([next(events), next(events)], ["accepted", "disconnected"])

    def test_no_retry_is_announced_that_will_not_happen(self) -> None:
        nodes = self.whole_grid(2)
        events = (each["what"] for each in self.socket_events(nodes) if each["socket"] == "peer")
        nodes.kill(1)
        self.assertEqual({next(events) for _ in range(7)} - {"disconnected"},
                         {"connect_delayed", "closed"})

    def test_a_failed_handshake_has_its_real_cause(self) -> None:
        nodes = self.whole_grid(1)
        errors = (each["error"] for each in self.socket_events(nodes)
                  if each["what"] == "handshake_failed_no_detail")
        with socket.create_connection((HOST, nodes.ports.base)) as closing:
            closing.shutdown(socket.SHUT_WR)
            self.assertEqual(next(errors), "closed by the other side")
        with socket.create_connection((HOST, nodes.ports.base)):
            self.assertEqual(next(errors), "timed out")

    def test_watch_without_nodes_says_so(self) -> None:
        nodes = self.grid(1, start=[])
        watch = self.watch(nodes, "0", "--for", "500ms")
        out, err = watch.communicate(timeout=PATIENCE)
        self.assertEqual((out, err), ("", "ovid: node 0: no feed; waiting for it\n"))
        self.assertEqual(watch.returncode, 1)

    def test_watch_says_once_that_nobody_is_there(self) -> None:
        nodes = self.grid(1, start=[])
        watch = self.watch(nodes, "--for", "1s")
        self.assertEqual(watch.communicate(timeout=PATIENCE),
                         ("", "ovid: no event feed found; waiting for a node\n"))
        with socket.create_server((HOST, nodes.ports.base + 1000)):  # accepts and says nothing
            watch = self.watch(nodes, "0", "--for", "3s")
            self.assertEqual(watch.communicate(timeout=PATIENCE)[1],
                             "ovid: node 0: no feed; waiting for it\n")

    def test_nobody_is_suspected_because_somebody_listens_to_everything(self) -> None:
        nodes = self.whole_grid(3)
        for node in range(3):
            self.until(self.listen(nodes, node, b""), "figures_of_node")  # and does not read on
        clients = [nodes.client(node) for node in range(3)]
        for client in clients:
            client.send((b"broadcast " + b"x" * 32 + b"\n") * 20000)
        self.assertTrue(eventually(lambda: all(each.count() == 60000 for each in clients)))
        for node in range(3):
            self.assertEqual(nodes.nodes[node].events("session_ended"), [])

    def test_a_feed_can_be_in_a_socket_file_of_its_user(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            os.environ["XDG_RUNTIME_DIR"] = folder
            self.addCleanup(os.environ.pop, "XDG_RUNTIME_DIR")
            nodes = self.grid(1, "--feed", "ipc", "--grid", "lab")
            watch = self.watch(nodes, "--feed", "ipc", "--grid", "lab", "--kind", "figures_of_node",
                               "--count", "1", "--json")
            event = json.loads(watch.communicate(timeout=PATIENCE)[0])
            self.assertEqual((event["node"], event["kind"], event["nodes"]), (0, "figures_of_node", 1))
            self.assertEqual(os.stat(f"{folder}/ovid").st_mode & 0o777, 0o700)
            self.assertEqual(os.listdir(f"{folder}/ovid"), ["lab-0.feed"])

    def terminal(self, nodes: grid.Grid, size: Tuple[int, int], command: str, *words: str,
                 **environment: str) -> Terminal:
        terminal = Terminal([command, "--base-port", str(nodes.ports.base), *words], *size,
                            **environment)
        self.addCleanup(terminal.close)
        return terminal

    def test_watch_has_colours_on_a_terminal(self) -> None:
        nodes = self.whole_grid(2)
        for words, no_color, coloured in (([], "", True), ([], "1", False),
                                          (["--color", "always"], "1", True),
                                          (["--color", "never"], "", False)):
            watches = [self.terminal(nodes, size, "watch", "0", "--kind", "session_ended", "--kind",
                                     "figures_of_node", *words, NO_COLOR=no_color) for size in SIZES]
            self.assertTrue(all(watch.shows(b"figures_of_node") for watch in watches))
            nodes.kill(1)  # the node knows that somebody listens
            for watch in watches:
                self.assertTrue(watch.shows(b"session_ended: "))
                self.assertEqual(b"\x1b[" in watch.shown, coloured, (words, no_color))
            nodes.start(1)
            self.assertTrue(nodes.all_see(range(2)))

    def test_top_fills_a_terminal_until_it_is_told_to_quit(self) -> None:
        def selects(top, key, node):
            # The help covers everything, so that what comes after it is shown as a whole.
            self.assertTrue(top.answers(key + b"?", b"close this help"), top.shown)
            begin = len(top.shown)
            self.assertTrue(top.answers(b"?", b", incarnation"), top.shown)
            return b"node %d, incarnation" % node in top.shown[begin:]

        nodes = self.whole_grid(2)
        for size in SIZES:
            top = self.terminal(nodes, size, "top")
            self.assertTrue(top.shows(b"incarnation"))
            top.resize(30, 100)
            # Waits until both nodes are listed.
            self.assertTrue(eventually(lambda: selects(top, b"j", 1)), top.shown)
            self.assertTrue(eventually(lambda: selects(top, b"k", 0)), top.shown)
            for key, selected in ((b"j", 1), (b"k", 0), (b"\x1bOB", 1), (b"\x1bOA", 0)):
                top.resize(30, 100 + selected)
                self.assertTrue(selects(top, key, selected), top.shown)
            self.assertTrue(top.answers(b"s", b"UP"), top.shown)
            self.assertTrue(top.answers(b"/x", b"/x"), top.shown)
            top.type(b"\n")
            top.type(b"q")
            self.assertEqual(top.end(), 0)

    def test_top_prints_a_table(self) -> None:
        nodes = self.whole_grid(2)
        top = subprocess.run([OVID, "top", "--once", "--base-port", str(nodes.ports.base)],
                             stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=True)
        lines: List[str] = top.stdout.splitlines()
        self.assertEqual([line.split()[0] for line in lines], ["NODE", "0", "1"])
        self.assertEqual([line.split()[2] for line in lines], ["links", ".+", "+."])


class TourTest(grid.SystemTest):
    """Follows the code blocks of docs/labs/chatroom-tour.md, on the ports that the page names."""

    def start_master(self, command: str) -> Lines:
        process = self.directory / "process"
        node = shlex.join([OVID, "node", *grid.with_long_timeout([])])
        process.write_text(f'#!/bin/sh\nexec {node} "$@"\n')
        process.chmod(0o755)
        master = self.own(Process(
            [*command.split(), "--process", self.directory, "--answer-seconds", PATIENCE],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=ROOT))
        self.addCleanup(master.communicate, timeout=PATIENCE)  # it kills its nodes and exits
        return Lines(master.stdin, master.stdout)

    def await_event(self, watch: Process, quoted: str, after: int) -> int:
        """The number of the first line after this one that matches, whatever its time."""
        def find() -> int:
            lines = enumerate(watch.output().splitlines(True)[after:], after + 1)
            return next((number for number, line in lines
                         if manual.matches(f"... {quoted}\n", line)), 0)

        number = eventually(find)
        self.assertTrue(number, f"no `{quoted}` after line {after} of:\n{watch.output()}")
        return number

    def test_the_commands_print_what_the_page_quotes(self) -> None:
        page = (ROOT / "docs/labs/chatroom-tour.md").read_text(encoding="utf-8")
        _diagram, *blocks = re.findall(r"(?ms)^```\n(.*?)^```$", page)
        seen = {"0": 0, "1": 0}  # only the events of one node have a fixed order
        for line in "".join(blocks).splitlines():
            if line.startswith("python3 "):
                master = self.start_master(line)
            elif line.startswith("build/ovid-labs "):
                watch = self.own(Process([OVID, *line.split()[1:]]))
            elif event := re.fullmatch(r"[\d:.]+ (node (\d) .*)", line):
                seen[event[2]] = self.await_event(watch, event[1], seen[event[2]])
            elif line[0].isdigit():
                master.send(request := line)
            elif master.receive() != line:  # on a busy machine, the master stops waiting for nodes
                self.assertTrue(eventually(lambda: master.ask(request) == line), line)
        self.assertTrue(all(seen.values()), "the page quotes no events")


if __name__ == "__main__":
    unittest.main()
