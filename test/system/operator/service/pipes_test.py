"""The exit status tells a script whether all of its requests were delivered."""
import unittest

from support import configurations, isolate
from support.cluster import CONFIGURATION, Cluster

BOX, OTHER = configurations.loopback(2)
OVERSIZED = "put a " + "x" * (1 << 20)


class Pipes(unittest.TestCase):
    def test_an_oversized_request_fails_the_command_but_not_the_other_requests(self):
        with Cluster(configurations.single_store([BOX], BOX)) as cluster:
            for command in (["run", CONFIGURATION, BOX], ["grid", CONFIGURATION]):
                for status, lines in ((0, ["put a 1", "get a"]),
                                      (1, ["put a 1", OVERSIZED, "get a"]),
                                      (1, ["put a 1", "get a", OVERSIZED])):
                    result = cluster.run(*command, stdin="\n".join(lines))
                    replies = [line for line in result.stdout.splitlines() if "1 MiB" not in line]
                    self.assertEqual((result.returncode, replies), (status, ["ok", "1"]), result)

    def test_a_request_for_a_box_that_is_down_fails_the_grid(self):
        with Cluster(configurations.single_store([BOX], OTHER)) as cluster:
            result = cluster.run("grid", CONFIGURATION, stdin=f"/kill {BOX}\nput a 1\n")
            self.assertEqual(result.returncode, 1, result)


if __name__ == "__main__":
    isolate()
    unittest.main()
