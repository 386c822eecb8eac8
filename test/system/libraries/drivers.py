"""Talks to the driver of a client. clients_test.py describes the commands."""
import json
import select
import subprocess

from mock_gateways import problem
from support import TIMEOUT

TOKEN = "s3cret-t0ken"
NOT_YET = problem(202, "not-yet")


class Driver:
    def __init__(self, command):
        self.command, self._process = command, None

    def send(self, op, **members):
        self._process = self._process or subprocess.Popen(
            self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._process.stdin.write(json.dumps({"op": op, **members}).encode() + b"\n")
        self._process.stdin.flush()

    def receive(self):
        if not select.select([self._process.stdout], [], [], TIMEOUT)[0]:
            self.stop()  # The next case gets a new process.
            raise TimeoutError("the driver does not answer")
        line = self._process.stdout.readline().decode()
        assert TOKEN not in line
        return json.loads(line)

    def ask(self, op, **members):
        self.send(op, **members)
        return self.receive()

    def add(self, count=1, **options):
        return self.ask("call", method="add", key="k", arguments={"count": count}, **options)

    def total(self, least=0, op="call", **options):
        return self.ask(op, method="total", key="k", arguments={"least": least}, **options)

    def stream(self, least=0, **options):
        """Returns the first result or error."""
        return self.total(least, "stream", **options) or self.ask("next")

    def stop(self):
        if process := self._process:
            self._process = None
            process.kill()
            process.communicate()
