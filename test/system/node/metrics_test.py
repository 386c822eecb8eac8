"""`ovid metrics` serves to Prometheus what nodes tell."""
import os
import unittest
import urllib.request
from typing import Dict

from support import PATIENCE, eventually, grid

os.environ["OVID_NO_FEED"] = ""  # nodes of other tests have no feed (grid.Node)


class MetricsTest(grid.SystemTest):
    def serve(self, nodes: grid.Grid, port: int) -> grid.Node:
        metrics = self.node("metrics", "--port", str(port), "--base-port", str(nodes.ports.base),
                            "--nodes", str(nodes.n))
        self.assertTrue(eventually(metrics.log))
        if "built without" in metrics.log()[0]:
            self.assertEqual(metrics.wait(), 1)
            self.skipTest(metrics.log()[0])
        return metrics

    def collect(self, port: int) -> Dict[str, float]:
        """The values by name and labels, as in the text that Prometheus gets."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{port}/metrics", timeout=PATIENCE) as page:
            lines = page.read().decode().splitlines()
        pairs = (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))
        return {name: float(value) for name, value in pairs}

    def test_a_crash_is_in_the_counter_and_in_the_histogram(self) -> None:
        nodes = self.whole_grid(3)
        port = nodes.ports.master(3)
        self.serve(nodes, port)

        def value(name: str) -> float:
            return self.collect(port).get(name, -1)
        ended = 'ovid_ended_sessions_total{node="%d",peer="1",reason="refused"}'
        detected = 'ovid_detection_seconds_%s{node="%d",reason="refused"%s}'
        for node in (0, 2):
            self.assertTrue(eventually(lambda: value(ended % node) == 0, pause=0.05))
        self.assertTrue(eventually(lambda: value('ovid_memory_bytes{node="1"}') > 0))
        nodes.kill(1)
        for node in (0, 2):
            self.assertTrue(eventually(lambda: value(ended % node) == 1, pause=0.05))
            self.assertEqual(value(detected % ("count", node, "")), 1)
            self.assertEqual(value(detected % ("bucket", node, ',le="+Inf"')), 1)
            self.assertGreater(value(detected % ("sum", node, "")), 0)
        self.assertTrue(eventually(lambda: value('ovid_memory_bytes{node="1"}') == -1))

    def test_a_port_that_is_taken_is_named(self) -> None:
        nodes = self.grid(2, start=[])
        port = nodes.ports.master(3)
        self.serve(nodes, port)
        second = self.node("metrics", "--port", str(port))
        self.assertEqual(second.wait(), 1)
        self.assertEqual(second.log(), [f"ovid: cannot listen on port {port} of 127.0.0.1"])


if __name__ == "__main__":
    unittest.main()
