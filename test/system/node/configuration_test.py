"""`ovid check` and `ovid plan`, with configurations as people write them."""
import os
import pathlib
import subprocess
import tempfile
import unittest
from typing import Optional
from xml.etree import ElementTree

from support import OVID, PATIENCE

STORE = """{
  "100": {
    "type": "kvs_tty",
    "box": "127.0.0.1:5000",
    "routes": {"1": {"200": 1}}
  },
  "200": {
    "type": "client",
    "box": "localhost:5000",
    "attrs": {"myid": 200},
    "routes": {"1": {"100": 1}, "2": {"300": 1}}
  },
  "300": {
    "type": "kvs",
    "box": "[::1]:5001",
    "attrs": {"log": "300.log"},
    "routes": {"200": {"200": 2}}
  }
}
"""


class Configuration(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="ovid-configuration-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def ovid(self, command: str, text: str, *options: str,
             path: Optional[str] = None) -> "subprocess.CompletedProcess[str]":
        """Runs it in a folder where the text is the file `grid.json`."""
        (self.folder / "grid.json").write_text(text, encoding="utf-8")
        return subprocess.run(
            [os.path.abspath(OVID), command, "grid.json", *options], cwd=self.folder,
            env={**os.environ, **({} if path is None else {"PATH": path})}, capture_output=True,
            text=True, timeout=PATIENCE, check=False)

    def test_a_file_without_mistakes(self) -> None:
        done = self.ovid("check", STORE)
        self.assertEqual((done.returncode, done.stdout, done.stderr),
                         (0, "grid.json: no errors; 3 agents, 2 boxes\n", ""))

    def test_all_mistakes_are_printed_with_their_lines(self) -> None:
        text = STORE.replace('"300": 1', '"320": 1').replace("myid", "my id")
        text = text.replace("kvs_tty", "chat")
        for command in ("check", "plan"):
            done = self.ovid(command, text)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertEqual([line.split(";")[0] for line in done.stderr.splitlines()], [
                "grid.json:2: agent 100: attrs.myname: missing",
                "grid.json:2: agent 100: attrs.contacts: missing",
                "grid.json:10: agent 200: attrs.myid: missing",
                "grid.json:10: agent 200: attrs.my id: agents of type kvs_client have no such "
                "attribute",
                "grid.json:11: agent 200: routes.2: unknown agent 320"])
            self.assertEqual([path.name for path in self.folder.iterdir()], ["grid.json"])

    def test_master_ports_are_kept_free(self) -> None:
        self.assertEqual(self.ovid("check", STORE, "--master-ports", "10000").returncode, 0)
        done = self.ovid("check", STORE, "--master-ports", "10000,5000")
        self.assertEqual(done.returncode, 1)
        self.assertIn("master port 127.0.0.1:5000", done.stderr)

    def test_a_file_that_cannot_be_read_has_a_status_of_its_own(self) -> None:
        for name in ("none.json", "."):
            for command in ("check", "plan"):
                done = subprocess.run([OVID, command, str(self.folder / name)],
                                      capture_output=True, text=True, timeout=PATIENCE,
                                      check=False)
                self.assertEqual((done.returncode, done.stdout), (2, ""))
                self.assertRegex(done.stderr, r"^ovid: cannot read .*: .*\n$")

    def test_a_plan_is_a_table_and_a_picture(self) -> None:
        done = self.ovid("plan", STORE, path="/nowhere")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual(done.stdout, """\
AGENT  TYPE         BOX             ROUTES
100    kvs_tty      127.0.0.1:5000  1 -> 200:1
200    kvs_client   127.0.0.1:5000  1 -> 100:1, 2 -> 300:1
300    kvs_replica  [::1]:5001      200 -> 200:2

BOX             AGENTS
127.0.0.1:5000  100, 200
[::1]:5001      300

plan.svg: diagram written
""")
        self.assertIn("200 kvs_client", self.texts("plan.svg"))

    def texts(self, name: str) -> "list[str]":
        """What is written in an SVG image."""
        return [each.text or "" for each in ElementTree.parse(self.folder / name).iter()
                if each.tag == "{http://www.w3.org/2000/svg}text"]

    def test_the_picture_is_laid_out_by_graphviz_if_that_works(self) -> None:
        dot = self.folder / "dot"
        dot.write_text('#!/bin/sh\n[ "$*" = -Tsvg ] && exec cat\n', encoding="utf-8")
        dot.chmod(0o755)
        path = f"{self.folder}:{os.environ['PATH']}"
        done = self.ovid("plan", STORE, "-o", "x.svg", path=path)
        self.assertTrue(done.stdout.endswith(
            "\nx.svg: diagram written, laid out by Graphviz\n"), done.stdout)
        self.assertIn("200 -> 300", (self.folder / "x.svg").read_text(encoding="utf-8"))
        dot.write_text("#!/bin/sh\necho half an image\nexit 1\n", encoding="utf-8")
        done = self.ovid("plan", STORE, path=path)
        self.assertTrue(done.stdout.endswith("\nplan.svg: diagram written\n"), done.stdout)
        self.assertIn("200 kvs_client", self.texts("plan.svg"))

    def test_a_picture_that_cannot_be_written_is_an_error(self) -> None:
        done = self.ovid("plan", STORE, "-o", "none/x.svg")
        self.assertEqual(done.returncode, 1)
        self.assertIn("cannot write none/x.svg: No such file", done.stderr)


if __name__ == "__main__":
    unittest.main()
