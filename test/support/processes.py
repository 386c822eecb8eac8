"""Starts, observes and reaps processes."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import tempfile


class Process(subprocess.Popen):
    """Must be closed. By default it has no input, and writes to the files `out` and `err`."""

    def __init__(self, command, stdin=subprocess.DEVNULL, stdout=None, stderr=None, **options):
        self.out = tempfile.TemporaryFile() if stdout is None else None
        self.err = tempfile.TemporaryFile() if stderr is None else None
        super().__init__([str(word) for word in command], stdin=stdin, stdout=self.out or stdout,
                         stderr=self.err or stderr, **options)

    def output(self):
        """What was written to `out` so far."""
        return _text_of(self.out)

    def error_output(self):
        """What was written to `err` so far."""
        return _text_of(self.err)

    def running(self):
        return self.poll() is None

    def interrupt(self, how):
        """Sends a signal that also takes effect if the process is stopped."""
        # Sent later, SIGCONT could cancel the SIGSTOP that LeakSanitizer waits for at exit.
        if how != signal.SIGKILL:
            self.send_signal(signal.SIGCONT)
        self.send_signal(how)

    def rss_kib(self):
        return self._kib("VmRSS")

    def peak_kib(self):
        return self._kib("VmHWM")

    def _kib(self, name):
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(re.search(name + r":\s+(\d+) kB", status)[1])

    def close(self):
        self.kill()
        self.wait()
        for file in filter(None, (self.stdin, self.stdout, self.stderr, self.out, self.err)):
            with contextlib.suppress(BrokenPipeError):
                file.close()


def _text_of(file):
    data = os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0) if file else b""
    return data.decode(errors="replace")


def processes_with(text):
    """The processes except zombies that have this text in an argument or their program's path."""
    found = []
    for process in pathlib.Path("/proc").iterdir():
        if process.name.isdigit() and int(process.name) != os.getpid():
            with contextlib.suppress(OSError):
                program = os.readlink(process / "exe")
                if text in program or text.encode() in (process / "cmdline").read_bytes():
                    found.append(int(process.name))
    return found


def _stat_of(pid):
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


def runs(pid):
    """Whether a process exists and is not a zombie."""
    try:
        return _stat_of(pid)[0] not in "ZX"
    except OSError:
        return False


def start_time(pid):
    """In clock ticks since the machine was started."""
    return int(_stat_of(pid)[19])


def running_boxes(grid):
    """Maps the name of each box that is a live child of `grid` to its directory in /proc."""
    boxes = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has just exited
            if int((process / "stat").read_bytes().rpartition(b")")[2].split()[1]) == grid.pid:
                arguments = (process / "cmdline").read_text().split("\0")
                if arguments[1:2] == ["run"]:
                    boxes[arguments[3]] = process
    return boxes
