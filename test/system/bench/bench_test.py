#!/usr/bin/env python3
"""`ovid-bench` on small grids: it measures what its output names. The speed of this machine does
not matter here."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from support import LONG, OVID, has_feature, scaled

OVID_BENCH = os.path.abspath(os.environ.get("OVID_BENCH", "build/ovid-bench"))
SMALL = ("--deliveries", "3000", "--rounds", "2", "--trials", "2", "--pairs", "2", "--bytes", "40")

# A node that reports that all nodes see each other, and ends at the first broadcast.
LEAVING_NODE = """
import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[4])))
peer = server.accept()[0]
for line in peer.makefile("rb"):
    if line != b"alive\\n":
        sys.exit(print("out of paper", file=sys.stderr) or 9)
    peer.sendall(b"alive 0,1\\n")
"""

# Speaks as much of NATS as the benchmark uses; a PING may come between any two messages.
NATS_SERVER = """
import asyncio, sys
subscribers = set()
async def serve(reader, writer):
    writer.write(b"INFO {}\\r\\n")
    while True:
        words = (await reader.readline()).split()
        if not words:
            return writer.close()
        if words[0] == b"PUB":
            text = await reader.readexactly(int(words[2]) + 2)
            for each in subscribers - {writer}:
                if SLOW:
                    each.close()
                each.write(b"PING\\r\\nMSG %s 1 %s\\r\\n%s" % (words[1], words[2], text))
        elif words[0] == b"SUB":
            subscribers.add(writer)
        elif words[0] == b"PING":
            writer.write(b"PONG\\r\\n")
async def main():
    server = await asyncio.start_server(serve, sys.argv[2], int(sys.argv[4]))
    await server.serve_forever()
asyncio.run(main())
"""


class BenchTest(unittest.TestCase):
    def bench(self, *arguments: str, status: int = 0,
              path: str = "") -> "subprocess.CompletedProcess[str]":
        """`path` instead of PATH, if given."""
        done = subprocess.run([OVID_BENCH, *arguments], stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=scaled(200),
                              check=False, env={**os.environ, **({"PATH": path} if path else {})})
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def rows(self, *figures: str, nodes: str = "2,3",
             path: str = "") -> "list[dict[str, object]]":
        done = self.bench("--json", *SMALL, "--nodes", nodes, *figures, path=path)
        rows = json.loads(done.stdout)
        as_text = [line for line in done.stderr.splitlines() if not line.startswith("skipped: ")]
        self.assertEqual(len(as_text), len(rows), "the rows as text")
        for row in rows:
            self.assertGreaterEqual(row["median"], row["min"])
            self.assertLessEqual(row["median"], row["max"])
            if row["figure"] not in ("idle", "logged message") and row["of"] != "failed":
                self.assertGreater(row["min"], 0, row)
        return rows

    @unittest.skipUnless(LONG, "the commits benchmark is tested in suite long")
    def test_replicated_services_answer_and_go_on_without_their_leader(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            rows = self.rows("commits", "--seconds", "1", "--data", folder, path=folder)
            self.assertEqual(os.listdir(folder), [])
        rates = {(row["figure"], row["of"]) for row in rows if row["unit"] == "commits/s"}
        self.assertEqual(rates, {(figure, of) for figure in ("commits, 1 waits", "commits, 256 wait")
                                 for of in ("ovid, a list", "ovid, a store", "ovid, replicas = 3")})
        self.assertEqual([row["figure"] for row in rows][-5:],
                         ["leader killed", "leader stopped", *3 * ["transaction, time"]])

    @unittest.skipUnless(LONG, "the benchmarks of service files are tested in suite long")
    def test_the_store_of_a_service_file_is_compared_in_pairs(self) -> None:
        expected = {"failover": "no answer for", "absent": "peak in third 3", "resp": "ovid",
                    "size": "2000 keys / 200 keys", "curve": "ovid, CURVE / ovid",
                    "changes": "during / before", "shards": "shards = 4 / shards = 1"}
        if shutil.which("redis-server"):
            expected["pipeline"] = "ovid / redis-server"
            expected["values"] = "ovid / redis-server"
            expected["redis"] = "ovid / 3 x Redis"
        for figure, of in expected.items():
            with self.subTest(figure), tempfile.TemporaryDirectory() as folder:
                rows = self.rows(figure, "--seconds", "2" if figure == "failover" else "1",
                                 "--keys", "1000", "--data", folder)
                self.assertIn(of, [row["of"] for row in rows])
                self.assertEqual([row for row in rows if row["of"] == "failed" and row["max"]], [])
                self.assertEqual(os.listdir(folder), [])

    def store_samples(self, figure: str, *options: str) -> "dict[tuple[str, str], float]":
        """One round on a tiny store, by figure and contender."""
        with tempfile.TemporaryDirectory() as folder:
            done = self.bench(figure, "--json", "--rounds", "1", "--seconds", "1", "--keys", "2000",
                              "--data", folder, *options)
            self.assertEqual(os.listdir(folder), [])
        return {(row["figure"], row["of"]): row["median"] for row in json.loads(done.stdout)}

    @unittest.skipUnless(LONG, "the benchmark of tables is tested in suite long")
    def test_a_write_to_a_table_logs_about_as_much_as_one_to_a_counter(self) -> None:
        if not all(map(has_feature, ("http", "python"))):
            self.skipTest("it needs the features http and python")
        of = self.store_samples("tables")
        self.assertGreater(of["write, 1 conn., median", "ovid, add of 2000"], 0)
        for write in ("put of 1000", "add of 2000"):
            self.assertTrue(0 < of["write, log", "ovid, " + write]
                            < 3 * of["write, log", "ovid, counter"], of)

    def test_a_slow_disk_is_compared_with_a_healthy_one(self) -> None:
        of = self.store_samples("slow")
        self.assertEqual(of["SET, 4 shards", "slow disk / healthy"],
                         of["SET, 4 shards", "slow disk"] / of["SET, 4 shards", "healthy"])
        for figure in ("slow disk, onset", "slow disk"):
            self.assertGreater(of[figure, "slowest request"], 0)

    @unittest.skipUnless(LONG, "a store of 128 shards is tested in suite long")
    def test_the_traffic_of_a_repair_includes_all_the_data(self) -> None:
        of = self.store_samples("repair")
        for figure in ("repair, shards = 1", "repair, shards = 128"):
            self.assertEqual(of[figure, "data"], 2000 * 112 / 2**20)
            self.assertGreater(of[figure, "traffic / data"], 1)

    @unittest.skipUnless(LONG, "a store of 64 shards is tested in suite long")
    def test_the_traffic_of_a_wider_grid_is_compared_with_that_of_three_boxes(self) -> None:
        of = self.store_samples("traffic", "--nodes", "4")
        self.assertGreater(of["traffic, idle", "4 boxes"], 0)
        self.assertGreater(of["traffic, 65th shard", "4 boxes"], 0)
        self.assertEqual(of["traffic, write", "4 boxes / 3 boxes"],
                         of["traffic, write", "4 boxes"] / of["traffic, write", "3 boxes"])

    def test_a_restart_is_compared_with_a_running_box_and_with_redis(self) -> None:
        of = self.store_samples("restart")
        self.assertGreater(of["restart, memory", "peak"], 20000 * 112 / 2**20)
        self.assertEqual(of["restart, memory", "peak / running"],
                         of["restart, memory", "peak"] / of["restart, memory", "running"])
        self.assertGreater(of["restart, 20000 keys", "ovid"], 0)
        if shutil.which("redis-server") and shutil.which("redis-benchmark"):
            self.assertGreater(of["restart, 20000 keys", "ovid / redis-server"], 0)

    def test_broadcasts_are_measured_in_turn_and_compared(self) -> None:
        rows = self.rows("one", "all", "--against", OVID, path=self.nats_server())
        for figure in ("broadcast, one sends", "broadcast, all send"):
            for nodes in (2, 3):
                of = {row["of"]: row for row in rows if row["figure"] == figure
                      and row["nodes"] == nodes and row["unit"] == "deliveries/s"}
                self.assertEqual(set(of), {"bare, copied", "bare, shared", "bare, kept",
                                           "TCP fan-out", "TCP mesh", "NATS core", "ovid",
                                           "the other", "ovid again"})
                self.assertEqual({row["of"] for row in rows if row["figure"] == figure
                                  and row["nodes"] == nodes and row["unit"] == "us CPU/delivery"},
                                 set(of))
                ratio = next(row for row in rows if row["figure"] == figure
                             and row["nodes"] == nodes and row["of"] == "ovid / bare, shared")
                self.assertEqual(ratio["samples"], [
                    mine / bare for mine, bare in zip(of["ovid"]["samples"],
                                                      of["bare, shared"]["samples"])])

    def test_what_it_costs_that_others_follow_is_measured(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            rows = self.rows("watch", "--data", folder, nodes="2")
            self.assertEqual(os.listdir(folder), [])
        others = ("ovid again", "no feed", "listener", "listener, texts too", "recorded")
        self.assertEqual([row["of"] for row in rows if row["unit"] == "deliveries/s"],
                         ["ovid", *others])
        of = {(row["figure"], row["of"], row["unit"]): row["samples"] for row in rows}
        for unit, figure in (("deliveries/s", "watched, one sends"),
                             ("us CPU/delivery", "watched, CPU time")):
            for other in others:
                self.assertEqual(of[figure, f"{other} / ovid", "x"],
                                 [a / b for a, b in zip(of["watched, one sends", other, unit],
                                                        of["watched, one sends", "ovid", unit])])

    def test_the_store_is_measured_beside_plain_loops_and_leaves_nothing(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            rows = self.rows("store", "--data", folder)
            self.assertEqual(os.listdir(folder), [])
        for figure in ("store, 1 a sync", "store, 1000 a sync"):
            of = {row["of"] for row in rows if row["figure"] == figure}
            self.assertLessEqual({"ovid", "growing file", "allocated file", "ovid / growing file",
                                  "ovid / allocated file"}, of)
        self.assertIn("restart, 1,000,000 values", [row["figure"] for row in rows])

    def test_the_nats_server_that_is_installed_is_measured(self) -> None:
        if not shutil.which("nats-server"):
            self.skipTest("there is no nats-server")
        self.assertIn("NATS core", {row["of"] for row in self.rows("one", "all")})

    def test_nats_core_is_skipped_by_name_where_there_is_no_server(self) -> None:
        arguments = ("one", *SMALL, "--nodes", "2")
        done = self.bench(*arguments, path="/none")
        self.assertEqual(done.stdout.splitlines()[-1], "skipped: NATS core: nats-server not found "
                         "in PATH (Debian package nats-server)")
        self.assertNotIn("NATS", "".join(done.stdout.splitlines()[:-1]))
        self.assertNotIn("NATS", self.bench(*arguments, "--json", path="/none").stdout)

    def test_a_server_that_drops_a_client_is_told(self) -> None:
        done = self.bench("one", *SMALL, "--nodes", "2", status=1, path=self.nats_server(slow=True))
        self.assertIn("nats-server closed a connection", done.stderr)
        self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)

    def test_processes_have_sessions_of_their_own_unless_they_shall_share_one(self) -> None:
        for option, own in (([], True), (["--sessions", "own"], True),
                            (["--sessions", "shared"], False)):
            program = self.program('echo "$$ $(cut -d" " -f6 /proc/$$/stat)" >>"$0.sessions"\n'
                                   f"exec '{OVID}' \"$@\"\n")
            self.bench("one", *SMALL, *option, "--nodes", "2", "--against", program)
            lines = pathlib.Path(f"{program}.sessions").read_text(encoding="utf-8").splitlines()
            leads = {process == session for process, session in map(str.split, lines)}
            self.assertEqual((len(lines), leads), (4, {own}), option)

    def test_latency_is_measured_in_pairs(self) -> None:
        of = {(row["figure"], row["of"]): row for row in self.rows("latency")}
        self.assertEqual(len(of["one-way latency", "ovid / bare"]["samples"]), 2)
        self.assertIn(("one-way latency, p99.9", "ovid"), of)

    def test_the_mesh_library_is_compared_with_libzmq(self) -> None:
        self.assertLessEqual({("mesh latency", "ovid / bare"),
                              ("mesh broadcast", "ovid / bare, copied")},
                             {(row["figure"], row["of"]) for row in self.rows("mesh")})

    @unittest.skipUnless(os.path.exists("/usr/include/nng/nng.h"), "needs libnng-dev")
    def test_it_is_compared_with_nng_also_above_the_default_limit_of_a_message(self) -> None:
        rows = self.rows("mesh", "--bytes", "2000000", nodes="3")
        self.assertEqual([(row["figure"], row["bytes"]) for row in rows
                          if row["of"] == "ovid / NNG"],
                         [("mesh latency", 32), ("mesh broadcast", 40),
                          ("mesh broadcast", 2_000_000)])

    def test_grids_start_lose_and_regain_members(self) -> None:
        sizes = (2, 3) if LONG else (3,)
        rows = self.rows("start", "crash", "stop", "idle", nodes=",".join(map(str, sizes)))
        self.assertEqual({(row["figure"], row["nodes"]) for row in rows},
                         {(figure, nodes) for figure in ("start", "crash", "stop", "idle")
                          for nodes in sizes})
        for row in rows:
            if (row["figure"], row["of"]) == ("stop", "seen by the last"):
                self.assertGreater(row["max"], 150, "noticed before it was silent for long")
        for nodes in sizes:
            of = {row["of"]: row["samples"] for row in rows if row["figure"] == "crash"
                  and row["nodes"] == nodes}
            self.assertEqual(of["seen by the last / seen, TCP mesh"],
                             [ovid / floor for ovid, floor in zip(of["seen by the last"],
                                                                  of["seen, TCP mesh"])])

    def test_a_grid_of_one_has_no_peers_to_lose(self) -> None:
        rows = self.rows("start", "crash", "stop", "one", nodes="1")
        self.assertEqual([row["figure"] for row in rows], ["start"])

    def test_what_measures_nothing_is_no_success(self) -> None:
        for arguments, part in ((["one", "--nodes", "1"], "nothing to measure"),
                                (["one", "--nodes", "1000", "--deliveries", "1000"],
                                 "less than one record of each node")):
            done = self.bench(*arguments, status=1)
            self.assertEqual(done.stdout, "")
            self.assertIn(part, done.stderr)
            self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)

    def test_rows_that_cannot_be_written_are_a_failure(self) -> None:
        for json_too in ([], ["--json"]):
            with open("/dev/full", "wb") as full:
                done = subprocess.run([OVID_BENCH, "start", "--nodes", "1", *json_too],
                                      stdin=subprocess.DEVNULL, stdout=full, stderr=subprocess.PIPE,
                                      text=True, timeout=scaled(200), check=False)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn("standard output cannot be written: No space left on device",
                          done.stderr.splitlines()[-1])

    def test_the_users_variables_are_not_for_what_is_measured(self) -> None:
        variables = {"OVID_DIALECT": "2019", "OVID_BASE_PORT": "nonsense", "OVID_GRID": "a b"}
        with mock.patch.dict(os.environ, variables):
            self.assertEqual(len(self.rows("start", nodes="1")), 1)

    def test_the_program_beside_it_is_what_is_measured(self) -> None:
        folder = pathlib.Path(self.program("")).parent
        alone = shutil.copy(OVID_BENCH, folder / "ovid-bench")
        done = subprocess.run([alone, "start", "--nodes", "1"], stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=scaled(200),
                              check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertIn(f"{folder}/ovid cannot be run: No such file", done.stderr)
        self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)

    def test_what_cannot_be_measured_is_refused(self) -> None:
        for arguments, offending in ((["speed"], "speed"), (["--nodes", "0"], "0"),
                                     (["--nodes", "1001"], "1001"), (["--bytes", "0"], "0"),
                                     (["--rounds", "0"], "0"), (["--against", "/none"], "/none")):
            done = self.bench(*arguments, status=2)
            self.assertEqual(done.stdout, "")
            self.assertIn(offending, done.stderr)
            self.assertEqual(len(done.stderr.splitlines()), 1, done.stderr)

    def program(self, text: str) -> str:
        """A program that stands in for a node."""
        folder = tempfile.TemporaryDirectory(prefix="ovid-bench-")
        self.addCleanup(folder.cleanup)
        path = pathlib.Path(folder.name) / "program"
        path.write_text("#!/bin/sh\n" + text, encoding="utf-8")
        path.chmod(0o755)
        return str(path)

    def nats_server(self, slow: bool = False) -> str:
        """A PATH with a stand-in for the server, which drops subscribers if they are slow."""
        server = NATS_SERVER.replace("SLOW", str(slow))
        program = pathlib.Path(self.program(f"exec '{sys.executable}' -c '{server}' \"$@\"\n"))
        program.rename(program.with_name("nats-server"))
        return f"{program.parent}:{os.environ['PATH']}"

    def failure(self, program: str, *figures: str) -> str:
        """The one output line of a measurement that failed. It must come long before any time limit
        is over."""
        began = time.monotonic()
        done = self.bench(*figures, *SMALL, "--nodes", "2", "--against", program, status=1)
        self.assertLess(time.monotonic() - began, 30)
        lines = done.stderr.splitlines()
        self.assertEqual(len(lines), 1, done.stderr)
        return lines[0]

    def test_a_node_that_ends_ends_the_wait_and_its_last_words_are_shown(self) -> None:
        words = self.failure(self.program("echo nothing of interest >&2\n\n"
                                          "echo 'the port is taken' >&2\nexit 7\n"), "one")
        self.assertIn("exited: exit status 7: nothing of interest; the port is taken", words)
        self.assertIn("killed by signal 9", self.failure(self.program("kill -9 $$\n"), "one"))

    def test_a_program_that_cannot_be_run_is_told(self) -> None:
        program = self.program("")
        pathlib.Path(program).write_text("#!/no/such/interpreter\n", encoding="utf-8")
        self.assertIn(f"{program} cannot be run: No such file", self.failure(program, "one"))

    def test_a_node_that_ends_while_another_one_is_asked_is_noticed(self) -> None:
        words = self.failure(self.program(f'[ "$2" = 0 ] && exec \'{OVID}\' "$@"\n'
                                          "echo 'no node for me' >&2\nexit 3\n"), "one")
        self.assertIn("node 1 exited: exit status 3: no node for me", words)

    def test_a_node_that_ends_later_is_reported_with_its_last_lines(self) -> None:
        program = self.program(f"exec '{sys.executable}' -c '{LEAVING_NODE}' \"$@\"\n")
        words = self.failure(program, "one")
        self.assertRegex(words, "a node exited")
        self.assertIn("exit status 9: out of paper", words)


if __name__ == "__main__":
    unittest.main()
