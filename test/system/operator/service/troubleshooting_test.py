"""The messages that docs/operating/troubleshooting.md quotes exist, and others have a remedy."""
import re
import socket
import unittest

from support import ROOT, isolate, wait_until
from support.configurations import store_service
from support.manual import matches
from support.service import Service

PAGE = (ROOT / "docs/operating/troubleshooting.md").read_text(encoding="utf-8")
ROWS = "".join(re.findall(r"(?m)^\| Message \|.*\n((?:\|.*\n)+)", PAGE))
# A key is a message that the first column quotes.
KEYS = [key for cell in re.findall(r"(?m)^\| (.*?) \|", ROWS)
        for key in re.findall(r"`(.*?)`", cell)]
# The parts of the keys that do not vary.
PHRASES = {part.strip(" ()") for key in KEYS for part in key.split("...")}


def source_of(*patterns):
    """The text of these files below src, with continued literals joined."""
    paths = [path for pattern in patterns for path in sorted((ROOT / "src").glob(pattern))]
    return re.sub(r'"\s*\n\s*f?"', "", "".join(path.read_text(encoding="utf-8") for path in paths))


SOURCE = source_of("**/*.[ch]pp", "**/*.sh")
LIBRARIES = source_of("sdk/python/ovid/**/*.py", "sdk/go/ovid/*.go", "sdk/js/ovid-library/*.mjs")


class Keys(unittest.TestCase):
    maxDiff = None

    def test_each_key_is_in_the_source(self):
        self.assertTrue(PHRASES)
        self.assertEqual([phrase for phrase in PHRASES
                          if phrase not in SOURCE and phrase not in LIBRARIES], [])

    def test_each_kind_of_finding_is_in_the_source(self):
        kinds = re.findall(r"`(\w+)`", PAGE.partition("| Kinds of findings |")[2])
        doctor = source_of("app/commands/doctor/*.cpp")
        self.assertTrue(kinds)
        self.assertEqual([kind for kind in kinds if f'"{kind}"' not in doctor], [])


class RealBoxes(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(store_service("abc")))

    def status(self):
        """The lines above the tables."""
        return self.service.run("status", self.service.file).stdout.partition("\n\n")[0] + "\n"

    def await_line(self, text, hint=""):
        lines = f"...{text}...\n" + (f"hint: ...{hint}...\n" if hint else "")
        wait_until(lambda: matches(f"...\n{lines}...\n", self.status()), text)

    def test_founding(self):
        self.await_line("no box is reachable (...)")
        self.service.start("a")
        self.await_line("the grid is not founded: waiting for ...", hint="Start all boxes")
        self.service.configure(store_service("abc", replicas=2))
        self.service.start("b")
        self.await_line("the grid is not founded: boxes ... and ... run different service files",
                        hint="from the same file")

    def test_losing_a_majority_and_then_its_data(self):
        self.service.start_all()
        self.service.kill("b", "c")
        example = re.search(r"(?s)```text\n(.*?)```", PAGE)[1]
        wait_until(lambda: matches(example, self.status()), "the page's example")
        self.service.wipe("b", "c")
        self.service.start("b", "c")
        self.await_line("has lost the data of a majority of its replicas")
        self.await_line("not voting", hint="stop no other box")
        self.await_line("not voting", hint="Attend to the group first")
        self.service.check("restore", self.service.file, "kv", self.service.data("a"))
        self.service.wait_healthy()

    def test_a_taken_port_and_an_edited_file(self):
        self.service.start_all()
        self.service.stop("c")
        with socket.create_server(self.service.gateway("c")):
            self.service.start("c")
            self.await_line("gateway ...: ...")
        self.service.wait_healthy()
        self.service.configure(store_service("abc", replicas=2))
        self.await_line("this file differs from what the grid runs")


if __name__ == "__main__":
    isolate()
    unittest.main()
