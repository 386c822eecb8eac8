"""Runs one script through master.py, and compares its output with the expected output."""
import argparse
import contextlib
import os
import pathlib
import signal
import subprocess
import time
from typing import List, Optional, Set, Tuple

from . import (arguments, boxes, checkout, child, namespace, picture, submission, text, tool,
               verdict)
from .script import Refused, is_command, parse
from .side_by_side import Outcome, not_run
from .words import Words

LOG_LINES = 10
_HANDOUT_PORTS = range(20000, 30000)  # for the traffic between a submission's nodes
_PORT_SECONDS_MAX = 10.0
_ENDING_SECONDS_MAX = 3.0
_WATCH_SECONDS = 0.1
_SURPLUS_BYTES_MAX = 1 << 20
_TAIL_BYTES = 1 << 16


class Grader:
    """Runs one script after the other and leaves no process behind."""

    def __init__(self, options: argparse.Namespace, mounts_copy: bool) -> None:
        """With `mounts_copy`, grade() needs a mount namespace that ends with the script."""
        self._mounts_copy = mounts_copy
        self._options, self._timeout = options, options.timeout
        self._pictures: Optional[pathlib.Path] = options.pictures
        where = ["--config", options.config] if options.config else ["--base-port",
                                                                     options.base_port]
        self._command = [*checkout.MASTER_COMMAND, *options.lab_options, *map(str, where)]
        if options.lab_timing:
            self._command.append("--lab-timing")
        self._taken: Set[checkout.Address] = set()

    def grade(self, script: pathlib.Path, folder: pathlib.Path) -> Outcome:
        try:
            expected = text.meanings(script.with_suffix(".output").read_bytes())
        except (OSError, text.Unreadable) as error:
            return not_run(f"no expected output: {tool.reason(error)}")
        try:
            needed, possible = ports_of(script.read_bytes(), self._options)
        except text.Unreadable as found:
            return not_run(str(found))
        taken = self._await_ports(needed)
        if taken:
            which = self._options.config or f"--base-port or {arguments.BASE_PORT}"
            return not_run(f"ports in use: {taken}; stop leftover Ovid nodes with python/stopall, "
                           f"or change the master ports in {script.name} and the mesh ports with "
                           f"{which}")
        suspects = sorted(possible & checkout.listening_ports())
        outcome = self._run(script, expected, folder)
        if outcome.wrong and suspects:
            outcome.wrong.append(f"other programs had ports that the nodes may need: {suspects}")
        return outcome

    def has_port_conflict(self, script: pathlib.Path, only_certain: bool) -> bool:
        """Whether another program has a port that the script's nodes need, or may need."""
        try:
            needed, possible = ports_of(script.read_bytes(), self._options)
        except (OSError, text.Unreadable):
            return False  # grade() reports it.
        return (not all(checkout.port_is_free(port, host) for host, port in needed)
                or (not only_certain and bool(possible & checkout.listening_ports())))

    def _run(self, script: pathlib.Path, expected: List[bytes], folder: pathlib.Path) -> Outcome:
        """One run; everything it writes goes to the folder."""
        output, words, logs = folder / "output", folder / "words", folder / "nodes"
        recordings = folder / "recordings"
        environment = picture.recording_to(recordings) if self._pictures else dict(os.environ)
        environment[boxes.DATA_DIR] = str(folder / "data")
        process = self._options.process
        if not self._options.in_place:
            process = submission.fresh_copy(process, folder / "copy")
            if self._mounts_copy and not folder.is_relative_to(self._options.process):
                # A build may have written the absolute path of its directory into the program.
                namespace.bind(process, self._options.process)
        command = [*self._command, "--process", str(process), "--log-dir", str(logs)]
        if (self._options.is_ovid and not self._options.lab_timing
                and script.parent.resolve() == self._options.lab.scripts):
            command.append("--short-sleeps")
        daemons = child.descendants() or []  # The build has left these, and nodes may need them.
        with script.open("rb") as stdin, output.open("wb") as out, words.open("wb") as err:
            master = subprocess.Popen(command, stdin=stdin, stdout=out, stderr=err,
                                      start_new_session=True, env=environment,
                                      preexec_fn=child.dies_with_parent(signal.SIGTERM))
            output_max = 2 * len(expected[0]) + _SURPLUS_BYTES_MAX
            try:
                wrong = self._watch(master, output, output_max, logs)
            finally:
                end_master(master, daemons)
        with output.open("rb") as file:
            actual = file.read(output_max)
        found = [self._options.lab.differences(meaning, actual) for meaning in expected]
        if all(found):
            wrong += found[-1]
        if wrong and self._pictures:
            page = self._pictures / f"{script.stem}.html"
            why_not = picture.draw(recordings, page)
            wrong.append(f"no picture: {why_not}" if why_not else f"picture: {page}")
        if not wrong:
            return Outcome([])
        return Outcome(wrong + evidence(words, logs), verdict.is_reordered(expected[-1], actual))

    def _watch(self, master: "subprocess.Popen[bytes]", output: pathlib.Path, output_max: int,
               logs: pathlib.Path) -> List[str]:
        """Waits for the master, and returns how it has failed. Keeps the nodes' output from filling
        the disk that other runs need."""
        end = time.monotonic() + self._timeout
        while (left := end - time.monotonic()) > 0:
            with contextlib.suppress(subprocess.TimeoutExpired):
                status = master.wait(min(left, _WATCH_SECONDS))
                return [f"the master failed, {child.how_it_ended(status)}"] if status else []
            if output.stat().st_size > output_max:
                return [f"stopped after more than {output_max} bytes of output"]
            for log in logs.glob("*.log"):
                with contextlib.suppress(OSError), log.open("r+b") as file:
                    Words(file.fileno(), in_memory=True).trim()
        return [f"timed out after {self._timeout:g} s"]

    def _await_ports(self, ports: Set[checkout.Address]) -> List[int]:
        """Wait until these ports are free; those that are not in time.

        The nodes of the script before may still be closing theirs; a port that was not free in
        time once belongs to somebody else and is not waited for again.
        """
        end = time.monotonic() + _PORT_SECONDS_MAX
        while True:
            taken = [(host, port) for host, port in ports if not checkout.port_is_free(port, host)]
            if not taken or self._taken.intersection(taken) or time.monotonic() > end:
                self._taken.update(taken)
                return sorted({port for _, port in taken})
            time.sleep(0.01)


def end_master(master: "subprocess.Popen[bytes]", spared: List[int]) -> None:
    """Let the master end its nodes if it still runs, then end whatever is left."""
    if master.poll() is None:
        master.terminate()
        try:
            master.wait(_ENDING_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            master.kill()
            master.wait()
    left = child.end_descendants(spared)
    if left:
        tool.say("grading", f"cannot kill processes: {left}")


def evidence(words: pathlib.Path, logs: pathlib.Path) -> List[str]:
    """The last lines of the master and of each node."""
    lines = []
    sources = [("master.py", words)]
    if logs.is_dir():
        sources += sorted(((path.stem.replace("-", " "), path) for path in logs.iterdir()),
                          key=lambda source: (len(source[0]), source[0]))
    for name, path in sources:
        try:
            with path.open("rb") as file:
                file.seek(max(0, path.stat().st_size - _TAIL_BYTES))
                last = file.read().lstrip(b"\0")  # A trimmed log begins with a hole.
        except OSError as error:
            lines.append(f"the output of {name} cannot be read: {tool.reason(error)}")
            continue
        if last.strip():
            lines.append(f"last lines of {name}:")
            lines += ("  " + line for line in verdict.tail(last, LOG_LINES))
    return lines


def ports_of(script: bytes, options: argparse.Namespace) -> Tuple[Set[checkout.Address], Set[int]]:
    """The addresses that the nodes of the script need, and the further ports that they may use.

    Raises Unreadable.
    """
    masters, mesh = set(), set()
    for line in filter(is_command, text.lines_of(script)):
        try:
            command = parse(line, options.boxes, options.lab.language)
        except Refused:
            continue
        if command.verb == b"start":
            masters.add((checkout.HOST, command.port))
            mesh.add(options.boxes[command.node] if options.boxes
                     else (checkout.HOST, options.base_port + command.node))
    mesh = {(host, port) for host, port in mesh if port <= checkout.PORT_MAX}
    if options.is_ovid or options.boxes:
        return masters | mesh, set()
    # A submission may wrap Ovid's nodes.
    return masters, {*_HANDOUT_PORTS, *(port for _, port in mesh)}
