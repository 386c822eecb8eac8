"""`ovid grid` and `ovid data` on a service file."""
import contextlib
import os
import pathlib
import signal
import socket
import unittest

from support import isolate, wait_until
from support.service import Service


def store(boxes):
    return {"name": "store", "boxes": {box: f"127.0.0.1:{5000 + ord(box)}" for box in boxes},
            "agents": {"kv": {"type": "kvs", "replicas": 3}}}


class Grid(Service):
    def launch(self, *options):
        """Starts `ovid grid` with its input at end of file."""
        self.spawn("grid", "grid", self.file, *options)
        self.processes["grid"].stdin.close()
        self.processes["grid"].stdin = None
        self.wait_healthy()

    def running(self):
        """The process id of each box."""
        grid, found = self.processes["grid"].pid, {}
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError, IndexError):
                if f"\nPPid:\t{grid}\n" in (process / "status").read_text():
                    found[(process / "cmdline").read_text().split("\0")[3]] = int(process.name)
        return found

    def apply(self, boxes):
        self.configure(store(boxes), "new.toml")
        self.check("apply", "new.toml", "--yes")

    def await_boxes(self, boxes):
        wait_until(lambda: set(self.running()) == set(boxes), f"the boxes {boxes}")


class GridTest(unittest.TestCase):
    def test_it_survives_a_kill_and_leaves_stores_that_data_understands(self):
        with Grid(store("abc")) as grid:
            grid.launch()
            grid.call("kv", "put colour blue")
            os.kill(grid.running()["a"], signal.SIGKILL)
            wait_until(lambda: "a exited: killed" in grid.log("grid"), "the report")
            self.assertEqual(grid.call("kv", "get colour"), "blue")
            process = grid.processes["grid"]
            grid.stop("grid")
            self.assertEqual(process.returncode, 0)
            for directory, stores in (("", 3), ("/store", 3), ("/store/b", 1)):
                listing = grid.check("data", "ovid-data" + directory)
                self.assertIn("box b of store, revision 1, groups (controller), kv", listing)
                self.assertEqual(len(listing.splitlines()), stores)
            self.assertRegex(grid.check("data", "ovid-data", "--dump"), "stream 1.*colour")
            grid.check("data", "ovid-data", "--compact")
            self.assertEqual(grid.check("data", "ovid-data", "--verify").count("intact"), 3)
            grid.launch()
            self.assertEqual(grid.call("kv", "get colour"), "blue")
            grid.stop("grid")
            for file in grid.data("c").glob("[0-9]*"):
                file.write_bytes(b"damaged" + file.read_bytes()[7:])
            result = grid.run("data", "ovid-data", "--verify")
            self.assertEqual(result.returncode, 1)
            self.assertIn("store/c", result.stderr)

    def test_it_follows_apply_even_when_restarted_with_the_old_file(self):
        with Grid(store("abc")) as grid:
            grid.launch("--restart", "--", "--data", "elsewhere")
            grid.call("kv", "put colour blue")
            grid.apply("bcd")
            grid.await_boxes("bcd")
            self.assertNotIn("restarting", grid.log("grid"))
            grid.stop("grid")
            grid.launch("--", "--data=elsewhere")
            grid.await_boxes("bcd")
            grid.apply("abc")
            grid.apply("abcd")  # while d is still exiting
            grid.wait_healthy()
            grid.await_boxes("abcd")
            self.assertEqual(grid.call("kv", "get colour"), "blue")

    def test_an_added_box_that_cannot_start_stops_no_other(self):
        with Grid(store("abc")) as grid, socket.create_server(("127.0.0.1", 5000 + ord("d"))):
            grid.launch()
            grid.configure(store("abcd"), "new.toml")
            grid.spawn("apply", "apply", "new.toml", "--yes")
            wait_until(lambda: "d exited: exit status 1" in grid.log("grid"), "the failure")
            self.assertEqual(grid.call("kv", "put colour blue"), "ok")

    def test_a_terminal_talks_straight_to_a_replicated_store(self):
        settings = store("abc")
        settings["agents"]["kv"]["routes"] = {"1": "tty"}
        settings["agents"]["tty"] = {"type": "tty", "routes": {"1": "kv"}}
        with Grid(settings) as grid:
            for requests, replies in (("put k v\nget k\n", "ok\nv\n"), ("get k\n", "v\n")):
                result = grid.run("grid", grid.file, stdin=requests)
                self.assertEqual((result.returncode, result.stdout), (0, replies), result.stderr)

    def test_the_recorded_requests_of_a_client_can_be_checked(self):
        settings = store("abc")
        settings["agents"]["kv"]["routes"] = {"5": "client:2"}
        settings["agents"]["tty"] = {"type": "tty", "box": "a", "routes": {"1": "client"}}
        settings["agents"]["client"] = {"type": "client", "box": "a", "attrs": {"myid": 5},
                                        "routes": {"1": "tty", "2": "kv"}}
        with Grid(settings) as grid:
            grid.environment["OVID_RECORD_DIR"] = "recordings"
            self.assertEqual(grid.run("grid", grid.file, stdin="put k v\nget k\n").stdout,
                             "ok\nv\n")
            self.assertIn("2 operations",
                          grid.check("linearizable", "recordings", "--config", grid.file))


if __name__ == "__main__":
    isolate()
    unittest.main()
