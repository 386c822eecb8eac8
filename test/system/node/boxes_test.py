"""`ovid run` and `ovid grid`: services that are composed of agents."""
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import time
import unittest
from typing import List

import boxed
from boxed import Agents, answer, leave, say
from terminals import SIZES, Terminal
from support import OVID, PATIENCE, ROOT, eventually, grid
from support.ports import is_free

EXAMPLES = ROOT / "examples"


def store(boxes: List[str]) -> Agents:
    """A terminal with its client in the first box, and a key-value store in the second."""
    return {
        "100": {"type": "tty", "box": boxes[0], "routes": {"1": {"200": 1}}},
        "200": {"type": "client", "box": boxes[0], "attrs": {"myid": 200},
                "routes": {"1": {"100": 1}, "2": {"300": 1}}},
        "300": {"type": "kvs", "box": boxes[1], "routes": {"200": {"200": 2}}},
    }


def chats(boxes: List[str]) -> Agents:
    """Somebody in each box, who knows all the others."""
    names = range(len(boxes))
    return {str(i): {"type": "chat", "box": boxes[i],
                     "attrs": {"myname": f"name{i}", "contacts": [j for j in names if j != i]},
                     "routes": {str(j): {str(j): 100} for j in names if j != i}} for i in names}


class ServicesTest(boxed.BoxesTest):
    def test_a_store_keeps_what_it_has_answered(self) -> None:
        self.write(store(self.boxes))
        server = self.start(1)
        self.assertEqual(self.ask("put a 1 2\nget a\nget b\nput\nlist\n"),
                         ["ok", "1 2", "No such entry", "usage: put <key> <value>", "a"])
        server.kill()
        self.start(1)
        self.assertEqual(self.ask("get a\ncas a x 3\ncas a 1 3\ndelete a\nget a"),
                         ["1 2", "Not changed: the value is another one",
                          "Not changed: the value is another one", "ok", "No such entry"])

    def test_requests_wait_for_their_store(self) -> None:
        self.write(store(self.boxes))
        asking = self.person(0)
        say(asking, "put a 1\n")
        server = self.start(1)
        self.assertEqual(answer(asking), "ok")
        server.kill()
        say(asking, "put a 2\n")
        self.start(1)
        self.assertEqual(answer(asking), "ok")
        say(asking, "get a\n")
        self.assertEqual(leave(asking), "2\n")

    def test_what_clients_saw_of_a_store_that_was_killed_is_linearizable(self) -> None:
        agents = store(self.boxes)
        agents["110"] = {"type": "tty", "box": self.boxes[2], "routes": {"1": {"210": 1}}}
        agents["210"] = {"type": "client", "box": self.boxes[2], "attrs": {"myid": 210},
                         "routes": {"1": {"110": 1}, "2": {"300": 1}}}
        agents["300"]["routes"]["210"] = {"210": 2}
        self.write(agents)
        run, history = self.folder / "run", self.folder / "history.jsonl"
        os.environ["OVID_RECORD_DIR"] = str(run)
        self.addCleanup(os.environ.pop, "OVID_RECORD_DIR")
        server = self.start(1)
        people = [self.person(box) for box in (0, 2)]
        for life in range(3):
            for name, each in enumerate(people):
                say(each, "".join(f"put a {name}.{life}.{i}\nget a\n" for i in range(50)))
                answer(each)
            server.kill()
            server = self.start(1)
        for each in people:
            self.assertEqual(leave(each).count("\n"), 297)
        judged = self.pipe(["linearizable", str(run), "--history", str(history)], "")
        self.assertEqual((judged.returncode, judged.stdout),
                         (0, "linearizable: 600 operations, 1 key\n"), judged)
        operations = [json.loads(line) for line in history.read_text("utf-8").splitlines()]
        operations[-1].update(operation="get", value="0.0.0")  # long overwritten
        history.write_text("".join(json.dumps(each) + "\n" for each in operations), "utf-8")
        self.assertEqual(self.pipe(["linearizable", str(history)], "").returncode, 1)

    def test_boxes_can_have_addresses_of_both_families(self) -> None:
        self.boxes[1] = self.boxes[1].replace("127.0.0.1", "[::1]")
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError as error:
            self.skipTest(f"this machine has no IPv6: {error}")
        self.write(store(self.boxes))
        server = self.start(1)
        self.assertEqual(self.ask("put a 1\nget a\n"), ["ok", "1"])
        server.kill()
        self.start(1)
        self.assertEqual(self.ask("get a\n"), ["1"])

    def test_lost_and_delayed_messages_change_no_answer(self) -> None:
        self.write(store(self.boxes))
        self.start(1, "-loss=0.3", "--delay-ms", "0..20")
        lines = "".join(f"put a {i}\nget a\n" for i in range(10))
        expected = [text for i in range(10) for text in ("ok", str(i))]
        self.assertEqual(self.ask(lines), expected)
        ended = self.pipe(self.arguments(0, "-log", "-debug"), lines)
        self.assertEqual((ended.stdout.splitlines(), ended.stderr), (expected, ""))
        self.assertIn("started", (self.folder / f"{self.boxes[0]}.log").read_text("utf-8"))

    def test_people_see_each_other(self) -> None:
        self.write(chats(self.boxes))
        others = [self.person(i) for i in (1, 2)]
        self.assertEqual(sorted(self.ask("hello there\n")), ["name1 is here", "name2 is here"])
        for each in others:
            lines = [answer(each) for _ in range(4)]
            self.assertIn("name0 > hello there", lines)
            # The other one may come later.
            self.assertEqual([line for line in lines if "name0" in line][-1], "name0 has left")
            leave(each)

    def test_a_box_speaks_the_protocol_of_the_labs(self) -> None:
        self.write({str(i): {"type": "dummy", "box": box} for i, box in enumerate(self.boxes)})
        nodes = [self.start(i, f"-master={self.ports.master(i)}") for i in range(3)]
        client = self.client(0)
        everybody = ("alive " + ",".join(sorted(self.boxes))).encode()
        self.assertTrue(eventually(lambda: client.ask(b"alive") == everybody))
        client.send(b"broadcast hello\n")
        other = self.client(1)
        self.assertTrue(eventually(lambda: other.ask(b"get") == b"messages hello"))
        nodes[2].kill()
        self.assertTrue(eventually(lambda: client.ask(b"alive") != everybody))

    def client(self, box: int) -> grid.Client:
        def connect() -> bool:
            try:
                clients.append(grid.Client(self.ports.master(box)))
            except OSError:
                return False
            return True

        clients: List[grid.Client] = []
        self.assertTrue(eventually(connect))
        self.addCleanup(clients[0].close)
        return clients[0]

    def test_watchers_and_the_doctor_find_boxes(self) -> None:
        self.write(store(self.boxes))
        for name, value in (("XDG_RUNTIME_DIR", str(self.folder)), ("OVID_NO_FEED", "0")):
            os.environ[name] = value
            self.addCleanup(os.environ.pop, name)
        found = ["--config", str(self.file)]
        self.start(0, "--no-input", "--feed", "ipc")
        ended = self.pipe(["doctor", *found], "")
        self.assertEqual(ended.returncode, 1, ended)
        self.assertIn(f"run {self.file} {self.boxes[1]}", ended.stdout)
        self.start(1, "--feed", "ipc")
        self.assertTrue(eventually(
            lambda: "Nothing wrong was found." in self.pipe(["doctor", *found], "").stdout))
        watched = self.pipe(["watch", *found, "--kind", "figures_of_node", "--count", "2"], "")
        self.assertEqual((watched.returncode, len(watched.stdout.splitlines())), (0, 2), watched)

    def test_watchers_see_what_is_dropped_because_a_box_is_not_up(self) -> None:
        self.write(store(self.boxes))
        environment = {**os.environ, "XDG_RUNTIME_DIR": str(self.folder), "OVID_NO_FEED": "0"}
        found = ["--config", str(self.file), "--feed", "ipc"]
        with subprocess.Popen(
                [OVID, "watch", *found, "--kind", "dropped", "--count", "1", "--json"],
                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment) as watching, \
            subprocess.Popen([OVID, *self.arguments(0, "--feed", "ipc")], env=environment,
                             stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as asking:
            self.addCleanup(watching.kill)
            self.addCleanup(asking.kill)
            assert asking.stdin and watching.stdout
            asking.stdin.write(b"put a 1\n")
            asking.stdin.flush()
            event = json.loads(watching.stdout.readline())
            self.assertEqual((event["node"], event["peer"], event["reason"]), (0, 1, "not up"))
            top = subprocess.run([OVID, "top", *found, "--once"], stdout=subprocess.PIPE,
                                 text=True, check=True, env=environment)
            head, row = (line.split() for line in top.stdout.splitlines())
            self.assertGreaterEqual(int(row[head.index("drop")]), event["count"])
            asking.kill()

    def test_a_wrong_box_is_told_which_there_are(self) -> None:
        self.write(store(self.boxes))
        ended = self.pipe(["run", str(self.file), "127.0.0.1:1"], "")
        self.assertEqual(ended.returncode, 2)
        self.assertIn(f"has no box 127.0.0.1:1; there are {self.boxes[0]}, {self.boxes[1]}",
                      ended.stderr)

    def test_a_grid_runs_all_boxes_and_leaves_none(self) -> None:
        self.write(store(self.boxes))
        ended = self.pipe(["grid", str(self.file)], "put a 1\nget a\n")
        self.assertEqual((ended.returncode, ended.stdout, ended.stderr), (0, "ok\n1\n", ""))
        self.assertTrue(all(is_free(self.ports.mesh(i)) for i in range(2)))

    def test_a_thousand_agents_in_ten_boxes_start(self) -> None:
        self.boxes = [f"127.0.0.1:{self.ports.mesh(i)}" for i in range(10)]
        self.write({str(i): {"type": "dummy", "box": self.boxes[i % 10],
                             "routes": {"1": {str((i + 1) % 1000): 1}}} for i in range(1000)})
        running = self.grid("--masters", str(self.ports.master(0)))
        everybody = ("alive " + ",".join(sorted(self.boxes))).encode()
        for box in range(10):
            client = self.client(box)
            self.assertTrue(eventually(lambda: client.ask(b"alive") == everybody))
        running.send_signal(signal.SIGINT)

    def grid_with_an_entry(self, *options: str) -> "subprocess.Popen[bytes]":
        """It runs, and its store has `a`."""
        self.write(store(self.boxes))
        running = self.grid(*options)
        say(running, "put a 1\n")
        self.assertEqual(answer(running), "ok")
        return running

    def test_a_box_is_killed_and_started_again(self) -> None:
        running = self.grid_with_an_entry()
        say(running, f"/kill {self.boxes[1]}\nget a\n/start {self.boxes[1]}\n")
        self.assertEqual(leave(running), "1\n")

    def process_of(self, running: "subprocess.Popen[bytes]", box: int) -> int:
        children = pathlib.Path(f"/proc/{running.pid}/task/{running.pid}/children").read_text()
        return next(pid for pid in map(int, children.split()) if self.boxes[box].encode()
                    in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())

    def test_a_box_that_crashes_is_started_again_if_that_is_wanted(self) -> None:
        running = self.grid_with_an_entry("--restart")
        time.sleep(1.1)  # what ends within a second after its start is not started again
        os.kill(self.process_of(running, 1), signal.SIGKILL)
        self.assertTrue(eventually(lambda: not is_free(self.ports.mesh(1))))
        say(running, "get a\n")
        self.assertEqual(leave(running), "1\n")

    def test_a_grid_ends_with_its_input_also_if_the_box_at_the_terminal_was_killed(self) -> None:
        running = self.grid_with_an_entry()
        say(running, f"/kill {self.boxes[0]}\n")
        self.assertEqual(leave(running), "")

    def test_a_box_that_fails_ends_no_other(self) -> None:
        running = self.grid_with_an_entry()
        time.sleep(1.1)  # a box that ends sooner could not start, and then the grid ends
        resource.prlimit(self.process_of(running, 1), resource.RLIMIT_FSIZE, (0, 0))
        say(running, "put a " + "x" * 100_000 + "\n")

        def is_over() -> bool:
            say(running, "/up\n")
            return [answer(running) for _ in self.boxes[:2]][1].endswith("is stopped")

        self.assertTrue(eventually(is_over))
        say(running, f"/start {self.boxes[1]}\nget a\n")
        self.assertEqual([answer(running)[:9] for _ in range(2)], ["ok", "x" * 9])
        assert running.stdin and running.stdout
        running.stdin.close()
        self.assertEqual(running.wait(PATIENCE), 1, "a box has failed")
        running.stdout.close()

    def test_ports_for_masters_are_free_before_anything_starts(self) -> None:
        self.write(store(self.boxes))
        ended = self.pipe(["grid", str(self.file), "--masters", str(self.ports.mesh(0))], "")
        self.assertEqual((ended.returncode, ended.stdout), (1, ""))
        self.assertEqual(ended.stderr.count("master port"), 2, ended.stderr)
        ended = self.pipe(["grid", str(self.file), "--masters", "65535"], "")
        self.assertEqual((ended.returncode, ended.stderr),
                         (2, "ovid: --masters 65535: the last box would need port 65536\n"))

    def test_of_two_people_in_a_box_the_first_has_the_terminal(self) -> None:
        agents = store([self.boxes[0]] * 2)
        agents["400"] = agents["100"]
        self.write(agents)
        ended = self.pipe(self.arguments(0), "put a 1\nget a\n")
        self.assertEqual((ended.returncode, ended.stdout), (0, "ok\n1\n"))
        self.assertIn("2 agents are interactive; only agent 100 reads the terminal",
                      ended.stderr)

    def test_at_a_terminal_a_person_looks_after_the_boxes(self) -> None:
        self.write(chats(self.boxes))
        for size in SIZES:
            person = Terminal(["grid", str(self.file)], *size)
            self.addCleanup(person.close)
            self.assertTrue(person.shows(f"{self.boxes[1]} | name2 is here".encode()), person.shown)
            person.type(b"hello\r")
            self.assertTrue(person.shows(f"{self.boxes[1]} | name0 > hello".encode()), person.shown)
            person.type(f"/to {self.boxes[2]}\r/up\r".encode())
            self.assertTrue(person.shows(f"{self.boxes[2]} is running and receives input".encode()))
            self.assertTrue(person.answers(b"\x1b[A\x1b[A\x1b[A\r", b"name2 > hello"), person.shown)
            person.type(b"\x04")
            self.assertEqual(person.end(), 0)

    def example(self, name: str) -> None:
        """That file, with boxes on free ports."""
        agents = json.loads((EXAMPLES / f"{name}.json").read_text("utf-8"))
        boxes = sorted({each["box"] for each in agents.values()})
        for agent in agents.values():
            agent["box"] = self.boxes[boxes.index(agent["box"])]
        self.write(agents)

    def test_the_example_of_a_store_runs(self) -> None:
        self.example("kvs")
        ended = self.pipe(["grid", str(self.file)], "put colour blue\nget colour\n")
        self.assertEqual((ended.returncode, ended.stdout, ended.stderr), (0, "ok\nblue\n", ""))

    def test_the_example_of_a_chat_runs(self) -> None:
        self.example("chat")
        running = self.grid()
        # Of the others, also whom they meet.
        met = {answer(running) for _ in range(6)}
        self.assertLessEqual({"grace is here", "edsger is here"}, met)
        say(running, "hello\n")
        heard = {answer(running) for _ in range(2)}
        self.assertEqual(heard, {f"{box} | ada > hello" for box in self.boxes[1:]})
        leave(running)

    def test_no_box_outlives_its_grid(self) -> None:
        for number in (signal.SIGINT, signal.SIGKILL):
            running = self.grid_with_an_entry()
            os.kill(running.pid, number)
            running.communicate(timeout=PATIENCE)
            self.assertTrue(eventually(
                lambda: all(is_free(self.ports.mesh(i)) for i in range(2))))


if __name__ == "__main__":
    unittest.main()
