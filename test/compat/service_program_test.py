"""The programs of release 4413bac work with today's library and package, and open their data.

For the class Cpp, $OVID names the built program.cpp; for Python, $PYTHONPATH has the package."""
import importlib
import os
import shutil
import sys
import tempfile
import unittest

from services import RELEASE, program_settings, unpacked, use_python_package
from support import isolate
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


class Python(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        tempfile.tempdir = directory  # a failed simulation leaves its files
        self.addCleanup(setattr, tempfile, "tempdir", None)
        use_python_package(directory)
        os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
        sys.path.append(str(RELEASE))
        self.program = importlib.import_module("program")

    def test_its_data_opens_and_its_client_calls(self):
        with unpacked("program-python") as (service, expected):
            shutil.copy(RELEASE / "program.py", service.directory)
            file = str(service.directory / service.file)
            self.assertEqual(self.program.call(file, "counters", "get a"), "NotExecuted")
            check_data(self, service, expected)
            self.assertEqual(self.program.call(file, "ticker", "please"), "tick")

    def test_the_simulator_runs_its_workload_and_checks_its_invariant(self):
        for increment in (1, -1):
            with Service(program_settings("python", increment=increment)) as service:
                shutil.copy(RELEASE / "program.py", service.directory)
                report = self.program.simulate(str(service.directory / service.file))
                self.assertEqual("a negative count" in report, increment < 0, report)
                self.assertEqual("replay:" in report, increment < 0, report)

    def test_it_checks_linearizability(self):
        self.assertTrue(self.program.reads_its_write("written"))
        self.assertFalse(self.program.reads_its_write("other"))


if __name__ == "__main__":
    isolate()
    unittest.main()
