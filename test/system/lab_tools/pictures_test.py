"""Pictures of what real nodes did, which grading.py and demo.py draw, in a checkout of its own."""
import pathlib
import shutil
import subprocess
import sys
import unittest

import support
from lab_case import PYTHON_DIR, LabCase
from support import TIMEOUT
from support.ports import free_ports

OVID = pathlib.Path(support.OVID)


class PicturesTest(LabCase):
    def setUp(self) -> None:
        super().setUp()
        shutil.copytree(PYTHON_DIR, self.folder / "python",
                        ignore=lambda *_: ["__pycache__", "build"])
        self.base_port, *_, self.master_port = free_ports(4)
        self.ovid = self.folder / "build" / "ovid"
        self.ovid.parent.mkdir()
        self.ovid.symlink_to(OVID)
        (self.folder / "examples").symlink_to(support.ROOT / "examples")

    def run_program(self, name: str, *options: object, status: int = 0) -> str:
        done = subprocess.run(
            [sys.executable, self.folder / "python" / name, "--base-port", str(self.base_port),
             *map(str, options)],
            cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.await_no_process()
        return done.stdout

    def break_draw(self) -> None:
        """From now on, everything but `ovid draw` works."""
        self.ovid.unlink()
        self.write_program(self.ovid, "#!/bin/sh\nif [ \"$1\" = draw ]; then echo no ink >&2; exit 1"
                           f"; fi\nexec '{OVID}' \"$@\"\n")

    def grade(self) -> str:
        """A wrong script and a correct one."""
        for name, expected in (("wrong", "alive 1"), ("correct", "alive 0")):
            (self.folder / f"{name}.input").write_text(f"0 start 1 {self.master_port}\n0 alive\nexit\n")
            (self.folder / f"{name}.output").write_text(expected + "\n")
        return self.run_program("grading.py", self.folder, "--pictures", "pictures", status=1)

    def test_grading_draws_what_the_nodes_did_in_a_wrong_script(self) -> None:
        self.assertIn("    picture: pictures/wrong.html\n", self.grade())
        pictures = self.folder / "pictures"
        self.assertEqual([path.name for path in pictures.iterdir()], ["wrong.html"])
        self.assertIn("</html>", (pictures / "wrong.html").read_text(encoding="utf-8"))

    def test_grading_says_why_there_is_no_picture(self) -> None:
        self.break_draw()
        self.assertIn("    no picture: no ink\n", self.grade())

    def test_the_demo_names_its_picture(self) -> None:
        self.assertTrue(self.run_program("demo.py").endswith(" build/demo.html\n"))
        self.assertIn("</html>", (self.ovid.parent / "demo.html").read_text(encoding="utf-8"))

    def test_the_demo_works_without_a_picture(self) -> None:
        self.break_draw()
        self.assertTrue(self.run_program("demo.py").endswith("draw the diagram: no ink\n"))


if __name__ == "__main__":
    unittest.main()
