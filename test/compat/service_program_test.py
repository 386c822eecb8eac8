"""The programs of 0.2.0 and later work with today's library and package, and open their data.

For a class Cpp*, $OVID names the built program.cpp; for Python*, $PYTHONPATH has the package."""
import importlib
import json
import os
import shutil
import sys
import tempfile
import unittest

import interface
from fixtures import frozen
from services import (FAIR_SEARCH, LEVEL_4, SEARCH, V0_2, V0_3, V0_4, entity_contents, members,
                      peer_settings, program_settings, result_fields, stored_work, unpacked,
                      use_python_package)
from support import TIMEOUT, isolate, wait_until
from support.service import Service


def check_data(case, service, expected):
    def check_replies():
        for agent, replies in expected.items():
            case.assertEqual({each: service.call(agent, each) for each in replies}, replies)
            case.assertEqual(service.call(agent, "add a"), "5")

    service.start_all()
    check_replies()
    for agent in expected:
        service.check("restore", service.file, agent, agent + ".backup", "--delete-data")
    check_replies()
    service.wait_healthy()  # which a replica that disagrees with its leader is not


class Cpp(unittest.TestCase):
    def test_its_data_opens_and_its_replies_are_merged(self):
        with unpacked("program-cpp") as (service, expected):
            check_data(self, service, expected)
            self.assertEqual([service.call(agent, "total") for agent in expected], ["9", "9"])

    def test_the_simulator_runs_its_workload_and_checks_its_invariant(self):
        for increment, status in ((1, 0), (-1, 1)):
            with Service(program_settings("cpp", increment=increment)) as service:
                result = service.run("sim", service.file, "--seeds", "1..2", "--seconds", "8",
                                     "--faults", "crash", "--record", "run.ovr")
                self.assertEqual(result.returncode, status, result)
                self.assertEqual("a negative count" in result.stdout, status == 1, result)


class PythonCase(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        tempfile.tempdir = directory  # a failed simulation leaves its files
        self.addCleanup(setattr, tempfile, "tempdir", None)
        use_python_package(directory)
        os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
        sys.path.insert(0, str(self.release))
        self.addCleanup(sys.path.remove, str(self.release))
        self.program = importlib.import_module("program")
        self.addCleanup(sys.modules.pop, "program")  # every release has one


class Python(PythonCase):
    release = V0_2

    def test_its_data_opens_and_its_client_calls(self):
        with unpacked("program-python") as (service, expected):
            shutil.copy(V0_2 / "program.py", service.directory)
            file = str(service.directory / service.file)
            self.assertEqual(self.program.call(file, "counters", "get a"), "NotExecuted")
            check_data(self, service, expected)
            self.assertEqual(self.program.call(file, "ticker", "please"), "tick")

    def test_the_simulator_runs_its_workload_and_checks_its_invariant(self):
        for increment in (1, -1):
            with Service(program_settings("python", increment=increment)) as service:
                shutil.copy(V0_2 / "program.py", service.directory)
                report = self.program.simulate(str(service.directory / service.file))
                self.assertEqual("a negative count" in report, increment < 0, report)
                self.assertEqual("replay:" in report, increment < 0, report)

    def test_it_checks_linearizability(self):
        self.assertTrue(self.program.reads_its_write("written"))
        self.assertFalse(self.program.reads_its_write("other"))


class Peers:
    """The programs of 0.3.0 behave alike in both languages."""

    def service(self, bug):
        service = self.enterContext(Service(peer_settings(self.language, bug)))
        shutil.copy(V0_3 / "program.py", service.directory)
        return service

    def test_its_data_opens(self):
        with unpacked(f"program-{self.language}", V0_3) as (service, expected):
            shutil.copy(V0_3 / "program.py", service.directory)
            check_data(self, service, expected)
            self.assertEqual([service.call(f"member{id_}", "get") for id_ in (1, 2)], ["3", "3"])
            self.assertGreaterEqual(int(service.call("counters", "when a")),
                                    int(expected["counters"]["when d"]))

    def test_the_simulator_checks_safety_and_liveness(self):
        service = self.service(bug=False)
        self.assertIn("totals_converge", service.check(
            "sim", service.file, "--seeds", "1", "--seconds", "8", "--network", "unreliable"))

    def test_a_search_finds_its_bug(self):
        for bug in (False, True):
            service = self.service(bug)
            result = service.run("explore", service.file, *SEARCH)
            self.assertEqual(result.returncode, bug, result)
            self.assertEqual("a total has decreased" in result.stdout, bug, result)

    def test_its_counterexample_replays(self):
        service = self.service(bug=True)
        result = service.run("explore", service.file, "--replay",
                             V0_3 / f"{self.language}.schedule")
        self.assertEqual(result.returncode, 1, result)
        self.assertIn("a total has decreased", result.stdout)


class CppPeers(Peers, unittest.TestCase):
    language = "cpp"


class PythonPeers(Peers, PythonCase):
    language, release = "python", V0_3

    def test_the_package_keeps_its_names_and_parameters(self):
        promised = set(frozen("interface.txt", "python"))
        self.assertTrue(promised)
        self.assertEqual(promised - set(interface.python_package()), set())

    def test_it_explores_and_simulates_a_cluster(self):
        search = self.program.search()
        self.assertTrue(search.complete and search.states > 1 and search.depth > 1, search)
        self.assertEqual(self.program.walk().walks, 2)
        self.assertIn("totals_converge", self.program.simulate())

    def test_every_kind_of_step_replays(self):
        self.assertEqual(self.program.replay(V0_3 / "steps.schedule", bug=False), "0")


class Choices:
    """The programs of 0.4.0 behave alike in both languages."""

    def result(self, bug, command, *options):
        with members(self.language, bug) as service:
            done = service.run(command, service.file, *options, "--json")
        result = json.loads(done.stdout)
        self.assertEqual(done.returncode, {"passed": 0, "failed": 1}[result["result"]], done)
        return result

    def test_its_data_opens_with_the_same_choices(self):
        with unpacked(f"program-{self.language}", V0_4) as (service, expected):
            shutil.copy(V0_4 / "program.py", service.directory)
            check_data(self, service, expected)

    def test_the_simulator_reads_its_agents(self):
        options = ["--seeds", "1", "--seconds", "8", "--faults", "none"]
        self.assertEqual(self.result("none", "sim", *options)["result"], "passed")
        self.assertIn("the second member has asked",
                      self.result("rival", "sim", *options)["violation"])

    def test_a_search_checks_leads_to(self):
        correct = self.result("none", "explore", *FAIR_SEARCH)
        self.assertEqual((correct["result"], correct["search"]["complete"]), ("passed", True))
        for bug in ("livelock", "deadlock"):
            self.assertIn("waits leads to rests",
                          self.result(bug, "explore", *FAIR_SEARCH)["violation"])

    def test_its_cycle_and_its_stuck_state_replay_exactly(self):
        for bug in ("livelock", "deadlock"):
            result = self.result(bug, "explore", "--replay",
                                 V0_4 / f"{self.language}-{bug}.schedule")
            self.assertIn("waits leads to rests", result["violation"])
            self.assertEqual((result["skipped"], result["substituted"]), (0, 0))

    def test_results_keep_their_fields_and_their_types(self):
        self.assertEqual(set(frozen("results.txt")) - result_fields(self.language), set())


class CppChoices(Choices, unittest.TestCase):
    language = "cpp"


class PythonChoices(Choices, PythonCase):
    language, release = "python", V0_4

    def test_it_explores_and_simulates_a_cluster(self):
        search = self.program.search()
        self.assertTrue(search.complete, search)
        self.assertEqual(self.program.replay(search.examples["alone"]), (0, 0))
        self.assertIn("proceeds", self.program.simulate())


class CppNames(unittest.TestCase):
    """The program of 0.5.0 uses the standard names."""

    def test_the_simulator_calls_each_handler_of_its_checker(self):
        for bug in (False, True):
            settings = {"name": "program", "boxes": {"a": "127.0.0.1:5101"},
                        "agents": {"it": {"type": "mirror", "attrs": {"bug": bug}}}}
            with Service(settings) as service:
                result = service.run("sim", service.file, "--seeds", "1", "--seconds", "2",
                                     "--faults", "none", "--record", "run.ovr")
            self.assertEqual(result.returncode, bug, result)
            self.assertEqual("every handler has run" in result.stdout, bug, result)


class PythonApplication(unittest.TestCase):
    def test_its_directories_open_and_its_backup_restores(self):
        def call(target, arguments, *options):
            return json.loads(service.check("call", service.file, "it", "Mailbox/" + target,
                                            json.dumps(arguments), *options))

        use_python_package(self.enterContext(tempfile.TemporaryDirectory()))
        with unpacked("application", LEVEL_4) as (service, expected):
            service.start_all()
            self.assertEqual(stored_work(entity_contents(service)), stored_work(expected))
            service.check("restore", service.file, "it", "it.backup", "--delete-data")
            self.assertEqual(stored_work(entity_contents(service)), stored_work(expected))
            (service.directory / "repaired").touch()
            (service.directory / "absent").write_text("four")
            service.check("resume", service.file, "it")
            service.check("entities", service.file, "it", "retry", "--all")
            for place in "snapshot", "log":
                letter = {"to": place + "-receiver", "text": "first"}
                self.assertEqual(call(place + "/post", letter, "--idempotency-key", "first"), 1)
                self.assertEqual(call(place + "/post", letter), 4)
                self.assertEqual(call(place + "-receiver/read", {"at_least": 4},
                                      "--wait", str(TIMEOUT)),
                                 ["first", "bad", "last", "first"])
            wait_until(lambda: entity_contents(service)["log"]["state"]["size"] == 4, "a result")


if __name__ == "__main__":
    isolate()
    unittest.main()
