"""Real `ovid` processes that share a temporary working directory. support.OVID is the program."""
import contextlib
import json
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import sys
import tempfile

import support
from support import TIMEOUT, wait_until
from support.processes import Process

CONFIGURATION = "grid.json"
OPERATOR = "operator"  # the machine of every process that has none of its own

# These commands are the same C++ code in each program, and tests poll them. So they skip the start
# of an interpreter, which takes ten times as long as they do. Tests that use a shell still run them
# through the Python package's command.
NATIVE_COMMANDS = ("backup", "call", "draw", "entities", "purge", "resume", "show", "status")


class Lines:
    """A line protocol on two borrowed file objects."""

    def __init__(self, requests, replies):
        self.requests, self.replies = requests, replies
        self.received = b""

    def fileno(self):
        return self.replies.fileno()

    def send(self, line):
        self.requests.write(line.encode() + b"\n")
        self.requests.flush()

    def receive(self, timeout=TIMEOUT):
        """Raises TimeoutError or EOFError if there is no complete line."""
        while b"\n" not in self.received:
            if not select.select([self], [], [], timeout)[0]:
                raise TimeoutError("no reply")
            if not (data := os.read(self.fileno(), 1 << 16)):
                raise EOFError("the process has exited")
            self.received += data
        line, self.received = self.received.split(b"\n", 1)
        return line.decode()

    def ask(self, line):
        self.send(line)
        return self.receive()


class Cluster(contextlib.ExitStack):
    """Closing it kills the processes and removes the directory. An exception prints their logs."""

    file = CONFIGURATION

    def __init__(self, agents=None, machines=None):
        """`machines` maps a box to its network namespace (namespaces.py)."""
        super().__init__()
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.environment = {**os.environ, "XDG_RUNTIME_DIR": str(self.directory)}
        self.machines = machines or {}
        self.processes = {}
        self.box_options = ()
        self.terminals = {}
        self.push(self._shut_down)
        if agents:
            self.configure(agents)

    def configure(self, agents, file=CONFIGURATION):
        (self.directory / file).write_text(json.dumps(agents, indent=1))

    def machine(self, name):
        return self.machines.get(name, self.machines.get(OPERATOR))

    def on_machine(self, name):
        return self.machine(name).entered() if self.machine(name) else contextlib.nullcontext()

    def command(self, name, arguments):
        return [*getattr(self.machine(name), "prefix", ()), support.OVID, *arguments]

    def run(self, *arguments, stdin=""):
        """Runs an `ovid` command to completion."""
        command = self.command(OPERATOR, arguments)
        is_native = (arguments and command[0] == support.OVID and command[1] in NATIVE_COMMANDS
                     and os.path.exists(support.NATIVE_OVID))
        with self.on_machine(OPERATOR):
            return subprocess.run(command, executable=support.NATIVE_OVID if is_native else None,
                                  input=stdin, text=True, capture_output=True, cwd=self.directory,
                                  env=self.environment, timeout=2 * TIMEOUT)

    def popen(self, name, *arguments, stderr=sys.stderr, **options):
        with self.on_machine(name):
            return Process(self.command(name, arguments), stdin=subprocess.PIPE,
                           stdout=subprocess.PIPE, stderr=stderr, cwd=self.directory,
                           env=self.environment, **options)

    def spawn(self, name, *arguments):
        """Starts an `ovid` command and returns its terminal."""
        assert name not in self.processes
        with open(self.directory / f"{name}.stderr", "ab") as log:
            process = self.popen(name, *arguments, stderr=log)
        self.processes[name] = process
        self.terminals[name] = Lines(process.stdin, process.stdout)
        return self.terminals[name]

    def start(self, *boxes):
        for box in boxes:
            self.spawn(box, "run", self.file, box, *self.box_options)

    def ask(self, box, line):
        return self.terminals[box].ask(line)

    def connect(self, port):
        """Connects to a master port as soon as it is open."""
        master = self.enter_context(socket.socket())
        wait_until(lambda: master.connect_ex(("127.0.0.1", port)) == 0, f"port {port}")
        return Lines(self.enter_context(master.makefile("wb")), master)

    def stop(self, *names, how=signal.SIGTERM):
        for name in names:
            self.processes[name].interrupt(how)
        for name in names:
            self.processes[name].communicate(timeout=TIMEOUT)
            del self.processes[name], self.terminals[name]

    def kill(self, *names):
        self.stop(*names, how=signal.SIGKILL)

    def log(self, name):
        return (self.directory / f"{name}.stderr").read_text(errors="replace")

    def await_log(self, text, times=1, box="a"):
        """A thread of the box writes its log, so a line can appear after a later reply."""
        wait_until(lambda: self.log(box).count(text) >= times, f"{text!r} in the log of {box}")

    def _shut_down(self, error_type, *_):
        self.kill(*self.processes)
        logs = {path.stem: self.log(path.stem) for path in sorted(self.directory.glob("*.stderr"))}
        for name, log in logs.items():
            for line in log.splitlines()[-8:] if error_type else ():
                print(f"{name} | {line[:300]}", file=sys.stderr)
        # The other replicas would otherwise hide that a sanitizer has ended one of them.
        for name, log in logs.items():
            if found := re.search(r"(?m)^SUMMARY: \w+Sanitizer: .*", log):
                raise AssertionError(f"{name}: {log[:found.end()][-20_000:]}")
