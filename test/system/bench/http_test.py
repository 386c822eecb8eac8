#!/usr/bin/env python3
"""`ovid-bench http` without Restate: its rows, its check of the counters, and its options."""
import json
import os
import pathlib
import resource
import subprocess
import tempfile
import unittest

from support import LONG, scaled

OVID_BENCH = os.path.abspath(os.environ.get("OVID_BENCH", "build/ovid-bench"))

COUNTER = """
import ovid

class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self, amount: int) -> int:
        {add}
        return self.count

    @ovid.query
    def value(self) -> int:
        return self.count
"""

# The task gives each box a worker, which imports the module as well.
BALLAST = """
MEMORY = b"x" * (40 << 20)

@ovid.task(timeout=1, fake=[None])
def idle(task: ovid.Task) -> None:
    pass
"""


class HttpBenchTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def bench(self, *arguments, status=0, figure="http", **options):
        """Runs one round in the test's directory, which it must leave as it was."""
        before = self.files()
        done = subprocess.run(
            [OVID_BENCH, figure, "--json", "--rounds", "1", "--seconds", "1", *arguments],
            cwd=self.directory, capture_output=True, text=True, timeout=scaled(200), check=False,
            **options)
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertEqual(self.files(), before)
        return done

    def files(self):
        return {path: path.is_file() and path.read_bytes() for path in self.directory.rglob("*")}

    def counter(self, add, rest=""):
        (self.directory / "other.py").write_text(COUNTER.format(add=add) + rest, encoding="utf-8")
        return "--counter", "python:other"

    def test_ovid_is_measured_alone_and_the_output_says_how_to_get_restate(self):
        done = self.bench()
        rows = json.loads(done.stdout)
        self.assertLessEqual({("add, 64 conn.", "calls/s"), ("add, 1 conn., median", "ms"),
                              ("add, memory", "MiB"), ("keyed, 64 conn.", "calls/s"),
                              ("shop, 64 conn.", "orders/s"), ("workflow, 64 conn.", "runs/s"),
                              ("workflow, 1 conn., median", "ms")},
                             {(row["figure"], row["unit"]) for row in rows})
        for row in rows:
            self.assertEqual(row["of"], "ovid")
            self.assertGreater(row["median"], 0, row)
        self.assertRegex(done.stderr, "skipped: Restate: .*npm install.* --restate DIR")

    def test_waiting_workflows_need_no_threads(self):
        rows = json.loads(self.bench("--keys", "10000", figure="waiting").stdout)
        threads = {row["of"]: row["median"] for row in rows if row["figure"] == "waiting, threads"}
        self.assertEqual({row["unit"] for row in rows}, {"ms/s", "threads", "MiB"})
        self.assertGreaterEqual(threads["ovid, 1 waiting"], 3)
        # A box may have started a thread for a snapshot.
        self.assertLessEqual(threads["ovid, 1000 waiting"], threads["ovid, 1 waiting"] + 3)

    def test_a_change_reaches_the_listeners_for_few_runs_of_the_handler(self):
        rows = json.loads(self.bench("--keys", "30000", figure="listeners").stdout)
        self.assertLessEqual({"ms", "ms CPU", "runs"},
                             {row["unit"] for row in rows if row["median"] > 0})
        self.assertEqual([row["median"] for row in rows if row["unit"] == "reruns"], [0, 0])
        runs = {row["of"]: row["median"] for row in rows if row["unit"] == "runs"}
        # A box also reads the query under a new leader.
        self.assertIn(runs["ovid, 300 at 3 boxes"], range(3, 30))
        self.assertIn(runs["ovid, 300 at 1 box"], range(1, 10))

    @unittest.skipUnless(LONG, "in suite long")
    def test_long_workflows_are_compared_with_another_build(self):
        done = self.bench("--against", pathlib.Path(OVID_BENCH).with_name("ovid"),
                          figure="journals")
        self.assertEqual(
            [(row["figure"], row["of"]) for row in json.loads(done.stdout) if row["median"] > 0],
            [(figure, of)
             for figure in ("100 steps, 16 conn.", "100 steps, 1 conn.", "1000 steps, 1 conn.")
             for of in ("ovid", "the other", "ovid / the other")])

    @unittest.skipUnless(LONG, "in suite long")
    def test_an_overload_is_rejected_and_a_stall_ends(self):
        rows = json.loads(self.bench("--seconds", "3", figure="overload").stdout)
        self.assertLessEqual({"overload, rate", "overload, rejected, p99", "overload, recovery"},
                             {row["figure"] for row in rows})

    @unittest.skipUnless(LONG, "in suite long")
    def test_the_distance_and_the_cost_of_a_handler_take_effect(self):
        done = self.bench("--round-trip-ms", "20", "--handler-ms", "25", figure="distance")
        of = {row["figure"]: row["median"] for row in json.loads(done.stdout)}
        # No machine can beat these bounds.
        self.assertLessEqual(of["costly calls"], 40)
        self.assertLessEqual(of["trivial calls"], 128 * 50)
        self.assertGreaterEqual(of["workflow of 3 tasks"], 4)
        self.assertGreaterEqual(of["call after a workflow"], 1)
        self.assertGreater(of["trivial timers"], 0)

    def test_too_few_descriptors_for_the_listeners_are_reported(self):
        def lower_limit():
            resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))

        self.assertIn("10000 streams need 11000 file descriptors, but the hard limit is 1024",
                      self.bench(figure="listeners", preexec_fn=lower_limit).stderr)

    def test_a_counter_that_loses_the_calls_to_one_key_fails_the_run(self):
        # The service file of the benchmark has the same name.
        (self.directory / "store.toml").write_text("# mine\n", encoding="utf-8")
        counter = self.counter('self.count += 0 if self.key == "k00000005761" else amount')
        self.assertIn("python:other: /Counter/k00000005761/value returned 0; expected ",
                      self.bench(*counter, status=1).stderr)

    def test_an_error_reply_fails_the_run(self):
        counter = self.counter('raise ovid.Refused("closed")')
        self.assertRegex(self.bench(*counter, status=1).stderr, "/add: 409.*closed")

    def test_a_directory_without_restate_is_reported(self):
        self.assertRegex(self.bench("--restate", ".", status=1).stderr,
                         "no restate-server in .*npm install")

    @unittest.skipUnless(LONG, "the comparison of two counters is tested in suite long")
    def test_another_counter_is_compared_and_its_memory_includes_the_workers(self):
        done = self.bench(*self.counter("self.count += amount", BALLAST))
        of = {(row["figure"], row["of"]): row["median"] for row in json.loads(done.stdout)}
        self.assertEqual(of["add, 64 conn.", "python:other / ovid"],
                         of["add, 64 conn.", "python:other"] / of["add, 64 conn.", "ovid"])
        self.assertGreater(of["add, memory", "python:other"] - of["add, memory", "ovid"], 5 * 40)

    @unittest.skipUnless(LONG, "the comparison of two builds is tested in suite long")
    def test_only_the_rates_are_compared_with_another_build(self):
        done = self.bench("--rates-only", "--against", pathlib.Path(OVID_BENCH).with_name("ovid"))
        rows = {(row["figure"], row["of"]) for row in json.loads(done.stdout)}
        rates = "add, 64 conn.", "keyed, 64 conn."
        for figure in rates:
            self.assertIn((figure, "ovid / the other"), rows)
        self.assertEqual([figure for figure, _ in rows if not figure.startswith(rates)], [])


if __name__ == "__main__":
    unittest.main()
