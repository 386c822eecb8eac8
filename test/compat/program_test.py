"""5588f09/program.cpp works with today's library. $OVID names that program, $OVID_BUILD the build
directory."""
import json
import os
import pathlib
import unittest

from fixtures import CLIENT, REPLICAS, frozen
from support import isolate
from support.cluster import CONFIGURATION, Cluster


def configuration(**attributes):
    return {"1": {"type": "user", "box": CLIENT, "attrs": {"script": ["add"]},
                  "routes": {"1": {"2": 1}}},
            "2": {"type": "sum", "box": REPLICAS[0], "attrs": attributes,
                  "routes": {"1": {"1": 1}}}}


class ProgramTest(unittest.TestCase):
    def test_its_agent_runs_and_recovers(self):
        with Cluster(configuration()) as cluster:
            for totals in ("5\n10\n", "15\n20\n"):
                result = cluster.run("grid", CONFIGURATION, stdin="add\nadd\n")
                self.assertEqual((result.returncode, result.stdout), (0, totals), result)

    def test_the_simulator_checks_its_invariant(self):
        for increment, status in ((1, 0), (0, 1)):
            with Cluster(configuration(increment=increment)) as cluster:
                result = cluster.run("sim", CONFIGURATION, "--seeds", "1..3",
                                     "--seconds", "10", "--record", "run.ovr")
                self.assertEqual(result.returncode, status, result)
                self.assertEqual("zero from adder 2" in result.stdout, status == 1, result)

    def test_it_has_the_agents_of_ovid_node_without_listing_them(self):
        with Cluster() as cluster:
            cluster.spawn("node", "node", "0", "1", "10000", "--agent", "echo", "--data", "data")
            self.assertEqual(cluster.connect(10000).ask("a"), "1 a")

    def test_released_headers_are_installed_and_released_libraries_are_not_replaced(self):
        manifest = pathlib.Path(os.environ["OVID_BUILD"], "meson-info", "intro-installed.json")
        installed = "\n".join(json.loads(manifest.read_text()).values())
        headers = [fact.split()[1] for fact in frozen("interface.txt", "header")]
        self.assertTrue(headers)
        self.assertEqual([each for each in headers if "/" + each not in installed], [])
        for name in "ovid", "ovid-mesh":
            for file in f"lib{name}.so", f"pkgconfig/{name}.pc", f"{name}/{name}-config.cmake":
                self.assertIn(f"/{file}\n", installed + "\n")
        self.assertNotRegex(installed, r"libovid(-mesh)?\.so\.0\.[1-8]\b", "the ABI has changed")


if __name__ == "__main__":
    isolate()
    unittest.main()
