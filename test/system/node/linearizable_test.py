"""`ovid linearizable`: verdicts, exit statuses, what it prints."""
import json
import random
import subprocess
import unittest
from typing import Dict, List, Optional

from support import OVID, ROOT, TIMEOUT
from support.case import Case


Operation = Dict[str, object]


def operation(client: int, what: str, value: Optional[str], invoke: int,
              end: Optional[int] = None) -> Operation:
    return {"client": client, "operation": what, "key": "x", "value": value, "invoke": invoke,
            "return": end}


class Linearizable(Case):
    def setUp(self) -> None:
        self.folder = self.directory
        self.file = self.folder / "history.jsonl"

    def run_it(self, operations: List[Operation], *options: str
               ) -> "subprocess.CompletedProcess[str]":
        self.file.write_text("".join(json.dumps(each) + "\n" for each in operations),
                             encoding="utf-8")
        return self.command(str(self.file), *options)

    @staticmethod
    def command(*arguments: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([OVID, "linearizable", *arguments], text=True,
                              capture_output=True, timeout=TIMEOUT, check=False)

    def test_an_order_is_found(self) -> None:
        done = self.run_it([operation(1, "put", "a", 0, 10), operation(2, "get", None, 5, 6)])
        self.assertEqual((done.returncode, done.stdout, done.stderr),
                         (0, "linearizable: 2 operations, 1 key\n", ""))

    def test_a_stale_answer_is_drawn(self) -> None:
        picture = self.folder / "x.svg"
        done = self.run_it([operation(1, "put", "a", 0, 10), operation(2, "get", None, 15, 16)],
                           "-o", str(picture))
        self.assertEqual((done.returncode, done.stderr), (1, ""))
        self.assertIn('client 1  [put x "a"]\n', done.stdout)
        self.assertIn('client 2              [get x: nothing]\n', done.stdout)
        self.assertTrue(picture.read_text(encoding="utf-8").startswith("<svg"))

    def test_what_takes_too_long_stays_undecided(self) -> None:
        appends = [operation(client, "append", str(client), 10, 100) for client in range(25)]
        wrong = "a" + "".join(str(client) for client in reversed(range(25))) + "z"
        done = self.run_it([operation(25, "append", "a", 0, 1), *appends,
                            operation(26, "get", wrong, 200, 201)], "--mib", "1")
        self.assertEqual((done.returncode, done.stdout.split(":")[0]), (3, "undecided"), done)

    def test_what_cannot_be_read_is_no_verdict(self) -> None:
        self.file.write_text('{"client": 1}\n', encoding="utf-8")
        for path, what in ((self.file, f"{self.file}:1: "), (self.folder, "no recordings in"),
                           (self.folder / "none", "No such file")):
            done = self.command(str(path))
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn(what, done.stderr)
            self.assertEqual(done.stderr.count("\n"), 1)
        self.assertEqual(self.command().returncode, 2)

    def test_an_empty_history_is_reported_as_such(self) -> None:
        self.file.write_text("[{:process :nemesis, :type :info, :f :cut}]", encoding="utf-8")
        done = self.command(str(self.file))
        self.assertEqual(done.returncode, 0)
        self.assertIn("linearizable: the history is empty", done.stdout)

    def test_a_conflict_names_its_lines_when_events_share_one(self) -> None:
        self.file.write_text("\n[{:process 0 :type :invoke :f :read}"
                             " {:process 0 :type :ok :f :read :value 1}]", encoding="utf-8")
        self.assertIn("lines 2 to 2\n", self.command(str(self.file)).stdout)

    def test_a_recorded_simulation_has_a_history(self) -> None:
        run = str(self.folder / "run.ovr")
        subprocess.run([OVID, "sim", str(ROOT / "examples" / "kvs.json"),
                        "--seeds", "3", "--seconds", "10", "--draw", "none", "--record", run],
                       check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT)
        done = self.command(run, "--history", str(self.file))
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        self.assertGreater(len(self.file.read_text(encoding="utf-8").splitlines()), 5)
        self.assertEqual(self.command(str(self.file)).stdout, done.stdout)

    def test_a_simulated_person_types_the_script_of_the_configuration(self) -> None:
        agents = json.loads((ROOT / "examples" / "kvs.json").read_text(encoding="utf-8"))
        person = next(each for each in agents.values() if each["type"] == "tty")
        person["attrs"] = {"script": ["put colour blue", "get colour"]}
        file, run = self.folder / "kvs.json", str(self.folder / "run.ovr")
        file.write_text(json.dumps(agents), encoding="utf-8")
        subprocess.run([OVID, "sim", str(file), "--seeds", "1", "--seconds", "10",
                        "--faults", "none", "--record", run], check=True, stdout=subprocess.DEVNULL,
                       timeout=TIMEOUT)
        self.assertEqual(self.command(run, "--history", str(self.file)).returncode, 0)
        history = [json.loads(line) for line in self.file.read_text("utf-8").splitlines()]
        self.assertEqual([(each["operation"], each["key"], each["value"]) for each in history],
                         [("put", "colour", "blue"), ("get", "colour", "blue")])

    def test_a_large_history_of_many_clients(self) -> None:
        """Each operation takes effect in the middle of its time."""
        chance, state, operations = random.Random(1), {}, []
        for moment in range(10_000):
            key, half = f"k{chance.randrange(10)}", chance.randrange(1, 50)
            each = operation(moment % 50, "get", state.get(key), 10 * moment - half,
                             10 * moment + half)
            if chance.random() < 0.5:
                state[key] = str(moment)
                each.update(operation="put", value=state[key])
            operations.append({**each, "key": key})
        done = self.run_it(operations)
        self.assertEqual((done.returncode, done.stdout),
                         (0, "linearizable: 10000 operations, 10 keys\n"))


if __name__ == "__main__":
    unittest.main()
