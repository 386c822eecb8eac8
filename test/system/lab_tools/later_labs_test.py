"""build, process and stopall of the labs whose nodes keep what they know: each master finds only what
its own nodes have kept. `ovid` is the python interpreter, as in commands_test.py."""
import os
import pathlib
import signal
import subprocess
import sys
import unittest
from typing import List, NamedTuple

import commands_test
from support import TIMEOUT
from support.processes import runs, start_time

# Makes the folder that it is given as Ovid's nodes do, and then sleeps.
KEEPING_NODE = """import os, sys
os.makedirs(sys.argv[sys.argv.index('--data') + 1] + '/' + sys.argv[1], exist_ok=True)
""" + commands_test.SLEEPING_NODE
# Starts a node as its arguments say, tells its process id, and is there until its input ends.
MASTER = """import subprocess, sys
print(subprocess.Popen(sys.argv[1:], preexec_fn=__import__('os').setsid).pid, flush=True)
sys.stdin.read()
"""


class Started(NamedTuple):
    """A node, and who has started it."""

    master: "subprocess.Popen[bytes]"
    pid: int
    words: List[str]
    data: pathlib.Path


class LaterLabsTest(commands_test.CheckoutTest):
    def setUp(self) -> None:
        super().setUp()
        self.put_ovid(self.checkout)
        self.lab = self.checkout / "python" / "threephase"

    def begin(self, *master: object, folder: str = "", node: int = 0) -> Started:
        """A node that a master of its own starts in that folder of the lab."""
        where = self.lab / folder
        (where / "node").write_text(KEEPING_NODE)
        process = self.start(*(master or (sys.executable, "-c", MASTER)), "./process", node, 3, 10000,
                             cwd=where, stderr=subprocess.DEVNULL,
                             env={**os.environ, "PYTHONHOME": sys.base_prefix})
        pid = int(process.stdout.readline())
        self.await_condition(lambda: not self.is_shell(pid) and self.sleeps(pid), "the node sleeps")
        words = pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1:-1]
        return Started(process, pid, words, where / words[-1])

    def end(self, started: Started) -> None:
        """The master and its node."""
        os.kill(started.pid, signal.SIGKILL)
        started.master.communicate(timeout=TIMEOUT)

    def environment(self, pid: int) -> List[str]:
        return pathlib.Path(f"/proc/{pid}/environ").read_text().split("\0")

    def test_each_folder_has_its_lab_and_its_dialect(self) -> None:
        for lab, agent, year in (("threephase", "three-phase-commit", ""), ("paxos", "paxos", "2016"),
                                 ("threephase", "three-phase-commit", "2017"),
                                 ("paxos", "paxos", "2019")):
            with self.subTest(lab=lab, year=year):
                self.lab = self.checkout / "python" / lab
                node = self.begin(folder=year)
                run = f"{node.master.pid}-{start_time(node.master.pid)}"
                self.assertEqual(node.words[:-1],
                                 ["node", "0", "3", "10000", "--agent", agent, "--data"])
                self.assertEqual(node.data.resolve(), self.lab / "state" / run)
                environment = self.environment(node.pid)
                self.assertIn(f"OVID_GRID={lab}-{run}", environment)
                self.assertEqual([f"OVID_DIALECT={year}"] if year else [],
                                 [word for word in environment if "DIALECT" in word])
                self.end(node)

    def test_a_master_finds_what_its_own_nodes_have_kept_and_nothing_else(self) -> None:
        first, other = self.begin(), self.begin(node=1)
        self.assertNotEqual(first.data, other.data)
        self.assertTrue((first.data / "0").is_dir() and (other.data / "1").is_dir())
        self.end(first)
        third = self.begin(folder="2019")
        self.assertFalse(first.data.exists())
        self.assertTrue((other.data / "1").is_dir() and (third.data / "0").is_dir())

    def test_nodes_that_one_shell_starts_keep_their_data(self) -> None:
        shell = ("sh", "-c", '"$@" & echo $!; wait; "$@" & echo $!; wait; :', "sh")
        first = self.begin(*shell)
        (first.data / "0" / "kept").write_text("")
        self.assertFalse([word for word in self.environment(first.pid) if "OVID_GRID" in word])
        os.kill(first.pid, signal.SIGKILL)
        again = int(first.master.stdout.readline())
        self.await_condition(lambda: not self.is_shell(again) and self.sleeps(again), "it sleeps")
        words = pathlib.Path(f"/proc/{again}/cmdline").read_text().split("\0")[1:-1]
        self.assertEqual(words, first.words)
        self.assertTrue((first.data / "0" / "kept").exists())

    def test_stopall_leaves_alone_what_begins_after_it(self) -> None:
        old = self.begin()
        commands_test.awaits_tick()
        stopall = self.start("sh", "-c", "kill -s STOP $$; exec ./stopall", cwd=self.lab / "2016")
        os.waitpid(stopall.pid, os.WUNTRACED)
        commands_test.awaits_tick()
        new = self.begin()
        stopall.send_signal(signal.SIGCONT)
        self.assertEqual(stopall.communicate(timeout=TIMEOUT), (b"", b""))
        self.assertEqual(stopall.returncode, 0)
        self.assertFalse(runs(old.pid) or old.data.exists())
        self.assertTrue(runs(new.pid) and (new.data / "0").is_dir())

    def test_a_named_folder_is_used_as_it_is(self) -> None:
        named = self.folder / "named by hand"
        node = self.begin("env", f"OVID_DATA_DIR={named}", sys.executable, "-c", MASTER)
        self.assertEqual(node.data, named)
        self.assertFalse([path for path in (self.lab / "state").iterdir() if path.is_dir()])


if __name__ == "__main__":
    unittest.main()
