"""What tests of `ovid draw` share: recordings, and the pages drawn of them."""
import os
import pathlib
import subprocess
import tempfile
import unittest
from typing import List

from support import OVID, browser, require_programs

SCREENSHOTS = pathlib.Path(os.environ["SCREENSHOTS"])


def recordings(folder: pathlib.Path, sample: str) -> List[pathlib.Path]:
    """The files of a made-up run (samples.cpp)."""
    folder.mkdir(exist_ok=True)
    subprocess.run([os.environ["SAMPLES"], folder, sample], check=True)
    return sorted(folder.glob("*.ovr"))


def draw(*arguments: object) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([OVID, "draw", *map(str, arguments)], check=False,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True)


def main() -> None:
    """Runs the tests of a file; without a browser it ends as skipped."""
    require_programs("chromium", "chromedriver")
    unittest.main()


class PageTest(unittest.TestCase):
    """Opens pages, and fails if one of them complains in the browser's console."""

    home: pathlib.Path
    browser: browser.Browser

    @classmethod
    def setUpClass(cls) -> None:
        home = tempfile.TemporaryDirectory()
        cls.addClassCleanup(home.cleanup)
        cls.home = pathlib.Path(home.name)
        cls.browser = browser.Browser()
        cls.addClassCleanup(cls.browser.close)

    @classmethod
    def page_of(cls, sample: str) -> pathlib.Path:
        page = cls.home / f"{sample}.html"
        if not page.exists():
            drawn = draw(*recordings(cls.home / sample, sample), "-o", page)
            if drawn.returncode != 0:
                raise AssertionError(drawn.stderr)
        return page

    def tearDown(self) -> None:
        self.assertEqual(self.browser.errors(), [])
        self.browser.screenshot(SCREENSHOTS / f"{self.id().rpartition('.')[2]}.png")
