"""docs/operating/troubleshooting.md has the messages that operators see, and all alerts."""
import re
import socket
import unittest

from support import ROOT, isolate, wait_until
from support.configurations import store_service
from support.manual import matches
from support.service import Service

PAGE = (ROOT / "docs/operating/troubleshooting.md").read_text(encoding="utf-8")


def keys_under(heading):
    """What is quoted in the first column of the tables that begin with this heading."""
    rows = "".join(re.findall(rf"(?m)^\| {heading} \|.*\n((?:\|.*\n)+)", PAGE))
    return [key for cell in re.findall(r"(?m)^\| (.*?) \|", rows)
            for key in re.findall(r"`(.*?)`", cell)]


KEYS = keys_under("Message")
# The parts of the keys that do not vary.
PHRASES = {part.strip(" ()") for key in KEYS for part in key.split("...")}


def source_of(*patterns):
    """The text of these files below src, with continued literals joined."""
    paths = [path for pattern in patterns for path in sorted((ROOT / "src").glob(pattern))]
    return re.sub(r'"\s*\n\s*f?"', "", "".join(path.read_text(encoding="utf-8") for path in paths))


SOURCE = source_of("**/*.[ch]pp", "**/*.sh")
LIBRARIES = source_of("sdk/python/ovid/**/*.py", "sdk/go/ovid/*.go", "sdk/js/ovid-library/*.mjs")
LITERAL = r'"(?:[^"\\\n]|\\.)*"'

# The functions that word the lines of `ovid status`, and the errors of steps and tasks.
REPORTERS = ["box_status(", "replica_status(", "print_status(", "Survey::obstacle(",
             "GridHealth::founding_obstacle(", "GridHealth::group_outage(", "version_outage(",
             "version_warnings(", "clock_warnings(", "text_of(DiskHealth", "text_of(RequestError",
             "ServiceBox::condition(", "Discovery::finish_round(", "Discovery::review(",
             "LocalGatewaySettings::overlay(", "FailureStreaks::text(", "missing_route(",
             "time_warnings(", "status_notes(", "CodeMonitor::warnings(", "complaint_about(",
             "violation_by(", "table_objection(", "giving_up(", "large_state_warning(",
             "TableReader::charge(", "Validity::warning("]
# The files whose sentences about applications reach an operator, mostly through a box's log.
REPORTING_FILES = [
    "app/commands/entities/entities_command.cpp", "app/commands/entities/entity_*.cpp",
    "agents/entities/attempts.cpp", "agents/entities/host.cpp",
    "agents/entities/shard_step.cpp", "agents/entities/task_*.cpp",
    "agents/entities/workflow_steps.cpp", "runtime/gateways/gateways.cpp",
    "runtime/gateways/tcp_gateway.cpp", "runtime/operator/applications.cpp",
    "runtime/operator/capacities.cpp", "runtime/operator/method_health.cpp",
    "runtime/server/security/password_file.cpp", "runtime/workers/box_workers.cpp",
    "runtime/workers/code_monitor.cpp", "runtime/workers/supervision/*.cpp",
    "runtime/workers/worker_process.cpp"]
# Their other sentences: remedies, headings, fragments of messages that have a key, usage errors,
# and what no operator sees.
NOT_KEYS = ["`ovid restore`", "Start the missing boxes", "time synchronization",
            "restart its box", "rejects the key\"", "the disk is healthy",
            "the request is too large", "If it lasts, run", "move its directory aside",
            "Allow connections in both directions", "Wait until it has copied the state",
            "keep large collections in a table", "changes that each count", " by an operator",
            "that a refusal could call", "would have called", '"timer or send"', "takes a TYPE",
            "or else pass --all", "the shard is frozen", "refuse writes that add data",
            "make all shards refuse", "hold back the messages", "refuse new idempotency keys",
            "refuse calls, messages and timers", "above all from", "it holds above all",
            '"{}; see the attribute {}"',
            '"create a socket"', '"create a pipe"', '"restart the box"', "renew its library"]


def body_of(function):
    definition = rf"(?m)^\w[^\n;=]*\b{re.escape(function)}[^;{{]*\{{\n((?s:.*?))^\}}"
    return "".join(re.findall(definition, SOURCE))


def sentences_without_key(code):
    """The string literals of three words or more that the page lacks, in their quotation marks.

    Comments, assertions, the names of states for coverage, questions and errors about options are
    no messages."""
    code = re.sub(rf'(?m)^ *//.*|\b(?:check|count_state)\((?:{LITERAL}|[^;"])*;', "", code)
    known = [phrase for phrase in PHRASES if len(phrase) > 7] + NOT_KEYS
    return [each for each in re.findall(LITERAL, code)
            if re.search(r"[a-z]+ [a-z]+ [a-z]+", each) and not re.search(r'^"--|\?"$', each)
            and not any(phrase in each for phrase in known)]


class Keys(unittest.TestCase):
    maxDiff = None

    def test_each_key_is_in_the_source(self):
        self.assertEqual([phrase for phrase in PHRASES
                          if phrase not in SOURCE and phrase not in LIBRARIES], [])

    def test_each_message_has_a_key(self):
        parts = {function: body_of(function) for function in REPORTERS}
        parts.update({pattern: source_of(pattern) for pattern in REPORTING_FILES})
        for name, code in parts.items():
            with self.subTest(name):
                self.assertTrue(code)
                self.assertEqual(sentences_without_key(code), [])

    def test_each_alert_has_a_row(self):
        rules = (ROOT / "share/ovid.rules.yml").read_text(encoding="utf-8")
        self.assertCountEqual(keys_under("Alert"), re.findall(r"alert: (\w+)", rules))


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
