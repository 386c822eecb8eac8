"""Runs the tests of this directory in network and mount namespaces of their own."""
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
OVID = os.path.abspath(os.environ.get("OVID", ROOT / "build/ovid"))
TIMEOUT = 60


class Case(unittest.TestCase):
    def setUp(self):
        if "OVID_TEST_SANDBOX" not in os.environ:
            self.skipTest("run this file as a script, so that it enters its namespaces")
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.directory = pathlib.Path(temporary.name)
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith("OVID_")}
        self.env["XDG_RUNTIME_DIR"] = temporary.name

    def ovid(self, *arguments, status=0, program=OVID):
        """Standard output and standard error of a command that exits by itself."""
        done = subprocess.run([program, *map(str, arguments)], env=self.env, cwd=self.directory,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def start(self, *arguments):
        """A background process; its attribute `log` is the path of its output."""
        with tempfile.NamedTemporaryFile(dir=self.directory, delete=False) as log:
            process = subprocess.Popen([OVID, *map(str, arguments)], env=self.env,
                                       cwd=self.directory, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log)
        process.log = pathlib.Path(log.name)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def wait_until(self, condition, process):
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            self.assertIsNone(process.poll(), process.log.read_text())
            self.assertLess(time.monotonic(), deadline, process.log.read_text())
            time.sleep(0.01)

    def wait_for_log(self, process, text):
        self.wait_until(lambda: text in process.log.read_text(), process)

    def assert_serves(self, process, port=10000):
        def replies():
            try:
                with socket.create_connection(("127.0.0.1", port), TIMEOUT) as client:
                    client.sendall(b"alive\n")
                    return client.recv(100).startswith(b"alive")
            except ConnectionError:
                return False
        self.wait_until(replies, process)

    def require(self, *command):
        """Runs a setup command, and skips the test where it is unavailable."""
        try:
            subprocess.run(command, check=True, capture_output=True)
        except (OSError, subprocess.CalledProcessError) as error:
            self.skipTest(str(error))


def main():
    if "OVID_TEST_SANDBOX" in os.environ:
        unittest.main(verbosity=2)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    enter = ["unshare", "-nm" if os.geteuid() == 0 else "-rnm",
             "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run(["env", *enter, "true"]).returncode != 0:
        print("skipped: needs unshare, ip and permission to create namespaces")
        sys.exit(77)
    os.environ["OVID_TEST_SANDBOX"] = "1"
    os.execvp(enter[0], [*enter, sys.executable, "-B", *sys.argv])
