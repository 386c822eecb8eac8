"""The priorities of the lines that boxes and exporters write. A file stands in for the journal."""
import json
import re
import socket
import unittest

from support import TIMEOUT, has_feature, isolate, wait_until
from support.configurations import store_service
from support.service import SERVICE, Service

PRIORITIES = {"debug": "<7>", "info": "<6>", "warning": "<4>", "error": "<3>"}
APPLICATION = r'''import os, ovid
print("<0>imported\n<0>second\0<0>third", "<0>" * 20000)
print("unfinished", end="", flush=True)
class A(ovid.Entity):
    @ovid.public
    def fail(self) -> None:
        raise ValueError("first\n<0>raised")
    @ovid.public
    def crash(self) -> None:
        os._exit(9)
'''
needs_python = unittest.skipUnless(has_feature("python"), "needs the feature python")


class Priorities(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(store_service("ab")))
        journal = self.service.directory / "unit.stderr"
        journal.touch()
        status = journal.stat()
        self.service.environment["JOURNAL_STREAM"] = f"{status.st_dev}:{status.st_ino}"

    def entries(self):
        """Splits the stream as journald does."""
        return re.findall(r"[^\n\0]{1,49152}", self.service.log("unit"))

    def expect(self, pattern):
        wait_until(lambda: any(re.match(pattern, each) for each in self.entries()), pattern)

    def fail_with(self, text, *arguments):
        before = len(self.entries())
        self.service.spawn("unit", *arguments)
        self.service.processes.pop("unit").communicate(timeout=TIMEOUT)
        self.assertIn(text, "".join(self.entries()[before:]))
        self.assertEqual({each[:3] for each in self.entries()}, {"<3>"}, self.entries())

    def write_application(self, code):
        (self.service.directory / "app.py").write_text(code)
        self.service.configure({"name": "app", "boxes": {"a": "127.0.0.1:5101"},
                                "agents": {"app": {"type": "python:app"}}})

    def test_both_formats_have_priorities_but_only_in_the_journal(self):
        for form, warning in ("text", "<4>2"), ("json", "<4>{"):
            self.service.spawn("unit", "run", SERVICE, "a", "--log-format", form, "--debug")
            self.service.start("b")
            self.service.wait_healthy()
            self.service.kill("b")
            self.expect(warning)
            self.service.kill("unit")
        for each in self.entries():
            severity = (json.loads(each[3:])["severity"] if each[3] == "{" else
                        re.search(r" (\w+): ", each)[1])
            self.assertEqual(each[:3], PRIORITIES[severity], each)
        self.assertRegex(self.service.log("b"), r"\A(\d.*\n)+\Z")

    def test_a_log_file_has_no_priorities(self):
        self.service.spawn("unit", "run", SERVICE, "a", "--log", "logs")
        log = self.service.directory / "logs/a.log"
        self.assertRegex(wait_until(lambda: log.exists() and log.read_text(), "a line"), r"\A\d")

    def test_a_failed_start_is_an_error(self):
        self.fail_with("missing.toml", "run", "missing.toml", "a")
        self.fail_with("has no box", "run", SERVICE, "z")
        self.service.configure({**store_service(), "secrets": ["UNSET_KEY"]})
        self.fail_with("UNSET_KEY", "run", SERVICE, "a")
        self.service.configure({**store_service(), "unknown": 1})
        self.fail_with("unknown", "run", SERVICE, "a")

    @unittest.skipUnless(has_feature("metrics"), "needs the feature metrics")
    def test_the_exporter_warns_of_a_missing_box(self):
        with socket.create_server(("127.0.0.1", 9600)):
            self.fail_with("cannot listen", "metrics", SERVICE, "--port", "9600")
        self.service.spawn("unit", "metrics", SERVICE)
        self.expect("<6>ovid: metrics are at")
        self.expect("<4>ovid: box a: no feed")

    @needs_python
    def test_each_line_of_a_failed_import_is_an_error(self):
        self.write_application(r"raise ValueError('first\n<7>second')")
        self.fail_with("<3><7>second", "run", SERVICE, "a")

    @needs_python
    def test_an_application_cannot_choose_a_priority_and_its_failures_show(self):
        self.write_application(APPLICATION)
        self.service.spawn("unit", "run", SERVICE, "a")
        self.service.wait_healthy()
        self.expect("<6><0>third")
        self.service.run("call", SERVICE, "app", "A/1/fail")
        self.expect("<3>.*<0>raised")
        self.service.spawn("call", "call", SERVICE, "app", "A/1/crash")
        self.expect("<4>.*handler worker")
        self.assertLessEqual({each[:3] for each in self.entries()}, set(PRIORITIES.values()))
        self.assertNotIn("unfinished<", self.service.log("unit"))


if __name__ == "__main__":
    isolate()
    unittest.main()
