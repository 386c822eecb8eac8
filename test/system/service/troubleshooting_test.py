"""docs/operating/troubleshooting.md has the messages of `ovid status`, and no others."""
import re
import socket
import unittest

from support import ROOT, isolate, wait_until
from support.configurations import store_service
from support.manual import matches
from support.service import Service

PAGE = (ROOT / "docs/operating/troubleshooting.md").read_text(encoding="utf-8")
TABLES = "".join(re.findall(r"(?m)^\| Message \|.*\n((?:\|.*\n)+)", PAGE))
KEYS = [key for cell in re.findall(r"(?m)^\| (.*?) \|", TABLES)
        for key in re.findall(r"`(.*?)`", cell)]
# The parts of the keys that do not vary.
PHRASES = {part.strip(" ()") for key in KEYS for part in key.split("...")}
SOURCE = re.sub(r'"\s*\n\s*"', "", "".join(  # with continued literals joined
    path.read_text(encoding="utf-8") for path in sorted((ROOT / "src").rglob("*.[ch]pp"))))

# The functions that word the lines of `ovid status`.
REPORTERS = ["box_status(", "replica_status(", "print_status(", "Survey::obstacle(",
             "GridHealth::founding_obstacle(", "GridHealth::group_outage(", "version_outage(",
             "version_warnings(", "clock_warnings(", "text_of(DiskHealth", "text_of(RequestError",
             "ServiceBox::condition(", "Discovery::finish_round(", "Discovery::review(",
             "LocalGatewaySettings::overlay(", "FailureStreaks::text(", "missing_route(",
             "time_warnings(", "status_notes(", "CodeMonitor::warnings(", "complaint_about("]
# Their other sentences: remedies, headings, and what `ovid status` never prints.
NOT_KEYS = ["`ovid restore`", "Start the missing boxes", "time synchronization",
            "restart its box", "rejects the key\"", "the disk is healthy",
            "the request is too large", "If it lasts, run", "move its directory aside",
            "Allow connections in both directions", "Wait until it has copied the state"]


def sentences_of(function):
    """The string literals of three words or more in a function, in their quotation marks."""
    definition = rf"(?m)^\w[^\n;=]*\b{re.escape(function)}[^;{{]*\{{\n((?s:.*?))^\}}"
    literals = re.findall(r'"(?:[^"\\\n]|\\.)*"', "".join(re.findall(definition, SOURCE)))
    return [each for each in literals if re.search(r"[a-z]+ [a-z]+ [a-z]+", each)]


class Keys(unittest.TestCase):
    def test_each_key_is_in_the_source(self):
        self.assertEqual([phrase for phrase in PHRASES if phrase not in SOURCE], [])

    def test_each_message_has_a_key(self):
        known = [phrase for phrase in PHRASES if len(phrase) > 7] + NOT_KEYS
        for function in REPORTERS:
            with self.subTest(function):
                self.assertRegex(SOURCE, rf"(?m)^\w[^\n;=]*\b{re.escape(function)}[^;{{]*\{{$")
                self.assertEqual([sentence for sentence in sentences_of(function)
                                  if not any(phrase in sentence for phrase in known)], [])


class RealBoxes(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(store_service("abc")))

    def status(self):
        """The lines above the tables."""
        return self.service.run("status", self.service.file).stdout.partition("\n\n")[0] + "\n"

    def await_key(self, key):
        self.assertIn(key, KEYS)
        wait_until(lambda: matches(f"...\n...{key}...\n...\n", self.status()), key)

    def test_founding(self):
        self.await_key("no box is reachable (...)")
        self.service.start("a")
        self.await_key("the grid is not founded: waiting for ...")
        self.service.configure(store_service("abc", replicas=2))
        self.service.start("b")
        self.await_key("the grid is not founded: boxes ... and ... run different service files")

    def test_losing_a_majority_and_then_its_data(self):
        self.service.start_all()
        self.service.kill("b", "c")
        example = re.search(r"(?s)```text\n(.*?)```", PAGE)[1]
        wait_until(lambda: matches(example, self.status()), "the page's example")
        self.service.wipe("b", "c")
        self.service.start("b", "c")
        self.await_key("has lost the data of a majority of its replicas")
        self.await_key("not voting")
        self.service.check("restore", self.service.file, "kv", self.service.data("a"))
        self.service.wait_healthy()

    def test_a_taken_port_and_an_edited_file(self):
        self.service.start_all()
        self.service.stop("c")
        with socket.create_server(self.service.gateway("c")):
            self.service.start("c")
            self.await_key("gateway ...: ...")
        self.service.wait_healthy()
        self.service.configure(store_service("abc", replicas=2))
        self.await_key("this file differs from what the grid runs")


if __name__ == "__main__":
    isolate()
    unittest.main()
