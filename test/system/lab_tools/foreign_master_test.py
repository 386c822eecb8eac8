"""Masters of the lab family in the folders python, python/2019 and python/ovid, with the real node:
foreign masters as commands_test.py has them, on the lab's mesh ports."""
import json
import os
import shutil
import sys
import unittest

import commands_test
from support import OVID
from support.ports import free_ports

MESON = shutil.which("meson") and shutil.which("ninja")


class RealNodesTest(commands_test.CheckoutTest):
    """A checkout whose build gives it the real node."""

    def setUp(self) -> None:
        super().setUp()
        text = commands_test.MESON_BUILD.replace(str(commands_test.INTERPRETER), OVID)
        (self.checkout / "meson.build").write_text(text.format(folder=self.folder))
        (self.checkout / "node.txt").write_text("")


@unittest.skipUnless(MESON, "needs meson")
class ForeignMasterTest(RealNodesTest):
    def talk(self, folder: str, master: str) -> str:
        """The output of a master with that text in that folder of the checkout."""
        path = self.checkout / folder / "foreign.py"
        path.write_text(master)
        return self.run_command(sys.executable, path.name, *free_ports(2), cwd=path.parent,
                                env={**os.environ, "OVID_HOME": sys.base_prefix})

    def test_those_of_2016_and_2017_read_lines(self) -> None:
        for folder in ("python", "python/chatroom"):
            self.assertEqual(self.talk(folder, commands_test.FOREIGN_MASTER),
                             "alive 0,1\nmessages hello, world\nalive 0\n")

    def test_those_of_2018_and_2019_read_lengths(self) -> None:
        for _ in range(2):
            self.assertEqual(self.talk("python/2019", commands_test.FOREIGN_MASTER_2019),
                             "alive 0,1messages hello, worldalive 0")

    def test_those_of_boxes_name_a_configuration_and_a_box(self) -> None:
        boxes = sorted(f"127.0.0.1:{port}" for port in free_ports(4)[2:])
        (self.checkout / "python" / "ovid" / "grid.json").write_text(
            json.dumps({str(i): {"type": "dummy", "box": box} for i, box in enumerate(boxes)}))
        both, one = "alive " + ",".join(boxes), f"alive {boxes[0]}"
        master = commands_test.FOREIGN_MASTER.replace(
            "str(i), str(len(ports))", f"'grid.json', {boxes}[i]").replace(
            "alive 0,1", both).replace("alive 0", one)
        self.assertEqual(self.talk("python/ovid", master),
                         f"{both}\nmessages hello, world\n{one}\n")


if __name__ == "__main__":
    unittest.main()
