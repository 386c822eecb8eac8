"""share/ovid.lua reads what real nodes send to each other, as dumpcap captures it."""
import pathlib
import subprocess
import tempfile
import unittest

import captures
from support import eventually, grid, require_programs, skip

TEXTS = [b"text %d" % i for i in range(500)] + [b"long " * 2000, b"the end"]


class Dumpcap:
    """Captures as soon as the object exists. Raises an OSError where that is not allowed."""

    def __init__(self, path: pathlib.Path, first_port: int, last_port: int) -> None:
        self.process = subprocess.Popen(
            ["dumpcap", "-q", "-i", "lo", "-w", str(path), "-f",
             f"tcp portrange {first_port}-{last_port}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        why = "it says nothing"
        for line in self.process.stderr:
            if line.startswith(b"File: "):
                return
            if line.startswith(b"dumpcap: "):
                why = line.decode().strip()
        self.close()
        raise OSError(why)

    def close(self) -> None:
        self.process.terminate()
        self.process.wait()
        self.process.stderr.close()


class CaptureTest(captures.CableTest):
    def test_all_that_nodes_say_can_be_read(self) -> None:
        nodes, path = grid.Grid(3, start=()), self.home / "real"
        self.addCleanup(nodes.close)
        ports = (nodes.ports.mesh(0), nodes.ports.mesh(2))
        dumpcap = Dumpcap(path, *ports)
        self.addCleanup(dumpcap.close)
        for node in range(3):
            nodes.start(node)
        self.assertTrue(nodes.all_see(range(3)))
        for text in TEXTS:
            nodes.broadcast(1, text)
        self.assertTrue(eventually(lambda: path.read_bytes().count(TEXTS[-1]) == 2, pause=0.1))
        dumpcap.close()

        rows = self.read(path, "ovid.first", "ovid.last", "ovid.record", "_ws.expert.message",
                         shown="ovid.from == 1 && ovid.to == 0 && ovid.record",
                         options=("-o", f"ovid.ports:{ports[0]}-{ports[1]}"))
        self.assertEqual("".join(row[2] for row in rows).replace("|", ""), b"".join(TEXTS).decode())
        firsts, lasts = ([int(number) for row in rows for number in row[at].split("|")]
                         for at in (0, 1))
        self.assertEqual(firsts, [1] + [last + 1 for last in lasts[:-1]])
        self.assertEqual({row[3] for row in rows}, {""})


def main() -> None:
    require_programs("tshark", "dumpcap")
    with tempfile.TemporaryDirectory() as folder:
        try:
            Dumpcap(pathlib.Path(folder) / "probe", 1, 2).close()
        except OSError as error:
            skip(f"{error}")
    unittest.main()


if __name__ == "__main__":
    main()
