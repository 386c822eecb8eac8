"""Base classes of tests that start processes."""
import contextlib
import functools
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from support import OVID, TIMEOUT, eventually, isolate
from support.processes import Process, processes_with


class Case(unittest.TestCase):
    def own(self, resource):
        """Returns the resource, and closes it after the test."""
        self.addCleanup(resource.close)
        return resource

    @functools.cached_property
    def directory(self):
        """Removed after the test, once all processes that mention it have been killed."""
        def remove():
            for pid in processes_with(str(path)):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            temporary.cleanup()

        temporary = tempfile.TemporaryDirectory(prefix="ovid-")
        path = pathlib.Path(temporary.name).resolve()
        self.addCleanup(remove)
        return path

    def await_condition(self, condition, what):
        self.assertTrue(eventually(condition, TIMEOUT, 0.01), f"timed out waiting for: {what}")

    def require(self, *command):
        """Runs a setup command, and skips the test where it is unavailable."""
        try:
            subprocess.run(command, check=True, capture_output=True)
        except (OSError, subprocess.CalledProcessError) as error:
            self.skipTest(str(error))


class Sandbox(Case):
    """Runs `ovid` in the test's directory, as root of private network and mount namespaces."""

    @classmethod
    def setUpClass(cls):
        os.environ["PATH"] += ":/usr/sbin:/sbin"
        isolate(as_root=True)

    def setUp(self):
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith("OVID_")}
        self.env["XDG_RUNTIME_DIR"] = str(self.directory)

    def start(self, *arguments):
        """A background process whose output() includes its standard error."""
        return self.own(Process([OVID, *arguments], stderr=subprocess.STDOUT, env=self.env,
                                cwd=self.directory))

    def ovid(self, *arguments, status=0, program=OVID):
        """Standard output, then standard error, of a command that exits by itself."""
        done = subprocess.run([program, *map(str, arguments)], env=self.env, cwd=self.directory,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def wait_until(self, condition, process):
        """Fails at once if the process exits first."""
        def holds():
            return condition() or self.assertTrue(process.running(), process.output())
        self.assertTrue(eventually(holds, TIMEOUT, 0.01), process.output())

    def wait_for_log(self, process, text):
        self.wait_until(lambda: text in process.output(), process)

    def assert_serves(self, process, port=10000):
        def replies():
            try:
                with socket.create_connection(("127.0.0.1", port), TIMEOUT) as client:
                    client.sendall(b"alive\n")
                    return client.recv(100).startswith(b"alive")
            except ConnectionError:
                return False
        self.wait_until(replies, process)


class ProjectCase(Sandbox):
    def write(self, name, text, mode=0o644):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def files(self, project):
        root = self.directory / project
        return {str(path.relative_to(root)): path.read_bytes().decode(errors="surrogateescape")
                for path in root.rglob("*") if path.is_file()}

    def new(self, language):
        shutil.rmtree(self.directory / "app", ignore_errors=True)
        self.ovid("new", "app", language)
        return self.files("app")
