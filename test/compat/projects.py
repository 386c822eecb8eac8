"""What the tests of frozen applications share. Each archive has a project, its data directories, a
backup and a counterexample.

http.txt has requests, as `> PORT VERB PATH [BODY [HEADER...]]` in shell quoting. After each,
`< STATUS [JSON]` is the reply, with the result or the name of the problem.

$OVID_WRONG_DATE names the library of test/system/operator/service/wrong_date.cpp."""
import json
import os
import re
import shlex
import shutil
import subprocess
import time
import unittest

from services import DAY, MAIL_SEARCH, request, unpacked
from support import ROOT, has_feature

PLACES = "snapshot", "log"


def set_date(service, unix_time):
    service.environment.update(
        LD_PRELOAD=os.environ["OVID_WRONG_DATE"], ASAN_OPTIONS="verify_asan_link_order=0",
        OVID_DATE_SHIFT=str(round(unix_time - time.time())))


class Project:
    """A subclass sets `release`, `language`, `days_later` and `bug_variable`."""

    search = MAIL_SEARCH  # The options with which `ovid explore` finds the bug.

    def setUp(self):
        if not has_feature("http"):
            self.skipTest("this build has no HTTP gateway")
        self.unpack("application-" + self.language)
        self.build()

    def unpack(self, name):
        """Ovid runs a fixed number of days after the data was written, because timers and
        idempotency keys expire. A failed search leaves its files in $TMPDIR."""
        self.service, self.expected = self.enterContext(unpacked(name, self.release))
        set_date(self.service, self.expected["unix_time"] + self.days_later * DAY)
        self.service.environment["TMPDIR"] = str(self.service.directory)

    def build(self):
        pass

    def run_program(self, *command):
        result = subprocess.run(command, cwd=self.service.directory, capture_output=True, text=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def start_empty(self):
        """Starts one box, and returns the directory to which the old data has moved."""
        service, settings = self.service, self.service.settings()
        for table in settings["boxes"], *(each["listen"] for each in settings["gateways"].values()):
            del table["b"], table["c"]
        settings["agents"]["it"]["replicas"] = 1
        service.configure(settings)
        old = (service.directory / "ovid-data").rename(service.directory / "old")
        service.start_all()
        return old / settings["name"]

    def result(self, command, *options):
        done = self.service.run(command, self.service.file, *options, "--json")
        self.assertEqual(done.returncode, self.bug_variable in self.service.environment, done)
        return json.loads(done.stdout)

    def check_replies(self):
        lines = (self.release / "http.txt").read_text().splitlines()
        self.assertTrue(lines)
        for asked, answer in zip(lines[::2], lines[1::2], strict=True):
            _, port, verb, path, *rest = shlex.split(asked)
            _, status, *value = answer.split(" ", 2)
            headers = dict(header.split(": ") for header in rest[1:])
            reply = request(verb, path, rest[0] if rest else None, headers, int(port))
            self.assertEqual(reply[:1 + len(value)], (int(status), *map(json.loads, value)), asked)

    def test_its_bug_is_found_and_its_counterexample_replays_exactly(self):
        self.service.environment[self.bug_variable] = "1"
        for options in self.search, ["--replay", "bug.schedule"]:
            result = self.result("explore", *options)
            self.assertIn("planted bug", result["violation"])
            self.assertIn(("violation", "error"),
                          [(each["kind"], each["severity"]) for each in result["findings"]])
        self.assertEqual((result["skipped"], result["substituted"]), (0, 0))


@unittest.skipUnless(shutil.which("go"), "go is not installed")
class GoProject:
    language = "go"

    def build(self):
        self.run_program("go", "build", "-buildvcs=false", "-trimpath")

    def renew_library(self):
        shutil.rmtree(self.service.directory / "ovid")
        shutil.copytree(ROOT / "src/sdk/go/ovid", self.service.directory / "ovid",
                        ignore=shutil.ignore_patterns("go.mod"))
        self.build()

    def switch_to_the_module(self):
        """Follows "Switching from copied sources" in CHANGELOG.md."""
        directory = self.service.directory
        self.run_program("go", "mod", "edit", "-require=ovid@v0.0.0",
                         "-replace=ovid=./third_party/ovid")
        shutil.rmtree(directory / "ovid")
        (directory / ".ovid-library").unlink(missing_ok=True)
        for file in directory.rglob("*.go"):
            file.write_text(re.sub(r'"\S+/ovid"', '"ovid"', file.read_text()))
        self.service.check("new", "--update")
        self.build()


@unittest.skipUnless(shutil.which("node"), "node is not installed")
class JavaScriptProject:
    language = "js"

    def renew_library(self):
        shutil.copytree(ROOT / "src/sdk/js", self.service.directory, dirs_exist_ok=True)
