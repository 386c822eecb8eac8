"""A box whose data directory is deleted, or belongs to another box."""
import shutil
import unittest

from support import TIMEOUT, isolate
from support.configurations import store_service
from support.service import Service


class DataDirectory(unittest.TestCase):
    def test_no_write_is_acknowledged_after_a_deletion(self):
        with Service(store_service("a")) as grid:
            grid.start_all()
            shutil.rmtree(grid.data("a"))
            result = grid.run("call", grid.file, "kv", "put a 1", "--timeout", "3")
            self.assertNotEqual(result.returncode, 0)
            self.assertGreater(grid.processes["a"].wait(TIMEOUT), 0)
            self.assertIn("deleted while in use", grid.log("a"))

    def test_the_owner_of_misplaced_data_is_named(self):
        with Service(store_service("ab")) as grid:
            grid.start_all()
            grid.stop("a")
            grid.wipe("b")
            grid.data("a").rename(grid.data("b"))
            self.assertIn("data of box store/a, not of box store/b",
                          grid.run("run", grid.file, "b").stderr)


if __name__ == "__main__":
    isolate()
    unittest.main()
