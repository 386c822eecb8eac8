"""master.py and grading.py with the boxes of a configuration, as fake nodes."""
import json
import pathlib
import socket
import subprocess
import sys
import unittest
from typing import Iterable, Tuple

from lab_case import PYTHON_DIR, WITHOUT_NAMESPACES, LabCase
from support import TIMEOUT
from support.ports import free_ports
from lab import boxes
from masters import MasterTest


def configuration(names: Iterable[str]) -> str:
    return json.dumps({str(i): {"type": "dummy", "box": name} for i, name in enumerate(names)})


class ConfigurationTest(LabCase):
    def read(self, text: str) -> boxes.Boxes:
        file = self.folder / "grid.json"
        file.write_text(text)
        return boxes.read(file)

    def test_a_box_has_one_name_however_it_is_written(self) -> None:
        self.assertEqual(
            self.read(configuration(["LocalHost:5000", "127.0.0.1:5000", "127.2:05001",
                                     "[0:0::1]:05000", "[::1]:5000"])),
            {"localhost:5000": ("127.0.0.1", 5000), "127.0.0.2:5001": ("127.0.0.2", 5001),
             "[::1]:5000": ("::1", 5000)})

    def test_what_has_no_boxes_is_refused(self) -> None:
        for text, reason in (("{", "is not JSON"), ("[" * 100_000, "is not JSON"),
                             ("{}", "has no agents"), ("[]", "without a box"),
                             ('{"1": {}}', "without a box"), ('{"1": {"box": 5}}', "without a"),
                             (configuration(["127.0.0.1"]), "the box 127.0.0.1 is not"),
                             (configuration([":5000"]), "the box :5000 is not"),
                             (configuration(["127.0.0.1:65536"]), "the box 127.0.0.1:65536 is"),
                             (configuration(["[::g]:5000"]), "the box [::g]:5000 is not")):
            with self.subTest(text=text[:50]), self.assertRaisesRegex(
                    boxes.Unusable, "grid.json.*" + reason.replace("[", r"\[")):
                self.read(text)


class BoxesCase(MasterTest):
    """Masters of a configuration with three boxes."""

    def setUp(self) -> None:
        super().setUp()
        # In byte order, which is not that of their numbers.
        self.names = [f"127.0.0.1:{port}" for port in (10005, 5000, 5001)]
        self.scripts = self.folder / "scripts"
        self.scripts.mkdir()
        self.file = self.scripts / "grid.json"
        self.file.write_text(configuration(self.names))

    def script(self, text: str) -> str:
        """Starts all boxes; in the text a, b and c stand for their names."""
        lines = [f"{name} start {port}" for name, port in zip(self.names, self.ports)]
        for line in text.splitlines():
            word, space, rest = line.partition(" ")
            name = self.names["abc".index(word)] if word in ("a", "b", "c") else word
            lines.append(name + space + rest)
        return "\n".join(lines) + "\n"


class BoxesTest(BoxesCase):
    def run_boxes(self, text: str, *options: str) -> Tuple["list[str]", str]:
        output, words = self.run_script(self.script(text).encode(), "--config", str(self.file),
                                        *options)
        return [line.decode() for line in output], words

    def test_after_a_start_all_agree_and_after_a_crash_no_box_shows_the_dead(self) -> None:
        a, b, c = self.names
        output, words = self.run_boxes("c alive\na broadcast !stale\nb crash\na alive\nc alive\n")
        self.assertEqual(output, [f"alive {a},{b},{c}"] + [f"alive {a},{c}"] * 2)
        self.assertEqual(words, "")

    def test_what_cannot_be_carried_out_is_answered(self) -> None:
        a, _, c = self.names
        output, _ = self.run_boxes(f"0 alive\nb crash\nb get\na start 10000\nc start 3 10000\n"
                                   f"b start {self.ports[0]}\na pause\na get\na resume\na alive\n")
        self.assertEqual(output, [
            "Invalid pid: 0", f"Invalid pid: {self.names[1]}", f"Invalid pid: {a}",
            f"Invalid command: {c} start 3 10000", f"Invalid port: {self.ports[0]}",
            f"Invalid pid: {a}", f"alive {a},{c}"])

    def test_reports_and_logs_name_the_box(self) -> None:
        logs = self.folder / "logs"
        _, words = self.run_boxes("b broadcast !die\nb get\n", "--log-dir", str(logs))
        self.assertIn(f"node {self.names[1]} exited unexpectedly, exit status 3", words)
        self.assertEqual((logs / f"node-{self.names[0]}.log").read_text(),
                         f"fake node {self.names[0]}: ready\n")

    def test_disagreement_is_reported_with_names(self) -> None:
        """The second box has a file in which it is alone."""
        other = self.folder / "other.json"
        other.write_text(configuration(self.names[1:2]))
        process = (self.nodes / "process").read_text().replace(
            "exec ", f"[ \"$2\" = '{self.names[1]}' ] && set -- '{other}' \"$2\" \"$3\"\nexec ")
        self.write_program(self.nodes / "process", process)
        a, b, _ = self.names
        start = f"{a} start {self.ports[0]}\n{b} start {self.ports[1]}\n"
        _, words = self.run_script(start.encode(), "--config", str(self.file))
        self.assertIn(f"after the start of node {b} ({a} reports {a},{b}; {b} reports {b})", words)

    def test_durable_values_last_until_the_end_of_the_script(self) -> None:
        process = (self.nodes / "process").read_text().replace(
            "exec ", f'echo "$OVID_DATA_DIR" >>\'{self.folder}/said\'\n'
            f'touch "$OVID_DATA_DIR/kept" || exit\nexec ')
        self.write_program(self.nodes / "process", process)
        for _ in range(2):
            self.run_boxes(f"b crash\nb start {self.ports[1]}\n")
        said = (self.folder / "said").read_text().splitlines()
        self.assertEqual([len(set(said[:4])), len(set(said[4:])), len(set(said))], [1, 1, 2])
        self.assertFalse([name for name in said if pathlib.Path(name).exists()])

    def test_a_file_that_cannot_be_used_is_a_usage_error(self) -> None:
        self.file.write_text("{}")
        for options, reason in ((["--config", str(self.file)], "has no agents"),
                                (["--config", "/nonexistent"], "No such file"),
                                (["--config", str(self.file), "--base-port", "20000"],
                                 "already sets the box addresses")):
            _, words = self.run_script(b"", *options, status=2)
            self.assertRegex(words, f"^master.py: --[^\n]*{reason}[^\n]*\n$")


class GradingTest(BoxesCase):
    program: tuple = (PYTHON_DIR / "grading.py",)

    def grade(self, *options: object, status: int = 0) -> str:
        command = [sys.executable, *self.program, self.scripts, "--process",
                   self.nodes, *options]
        done = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False, timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.await_no_process()
        return done.stdout

    def setUp(self) -> None:
        super().setUp()
        self.add_script()

    def add_script(self) -> None:
        (self.scripts / "alive.input").write_text(self.script("b alive\n"))
        (self.scripts / "alive.output").write_text("alive " + ",".join(sorted(self.names)))

    def test_the_one_configuration_beside_the_scripts_is_taken(self) -> None:
        self.assertEqual(self.grade(), "alive correct\n1 correct, 0 wrong\n")
        self.file.rename(self.folder / "grid.json")
        self.assertIn("+Invalid command: ", self.grade(status=1))
        self.grade("--config", self.folder / "grid.json")

    def test_with_several_the_option_chooses(self) -> None:
        (self.scripts / "more.json").write_text(configuration(self.names[:1]))
        self.assertIn("+Invalid command: ", self.grade(status=1))
        self.grade("--config", self.file)

    def test_the_ports_of_the_boxes_must_be_free(self) -> None:
        self.program = WITHOUT_NAMESPACES
        port = free_ports(4)[3]
        self.names[1] = f"127.0.0.2:{port}"
        self.file.write_text(configuration(self.names))
        self.add_script()
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            other.bind(("127.0.0.1", port))
            other.listen()
            self.grade()
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            other.bind(("127.0.0.2", port))
            other.listen()
            output = self.grade(status=1)
        self.assertIn(f"ports in use: [{port}]; stop leftover Ovid nodes with python/stopall",
                      output)
        self.assertIn(f"the mesh ports with {self.file}", output)


if __name__ == "__main__":
    unittest.main()
