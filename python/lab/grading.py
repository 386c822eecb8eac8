"""Run test scripts through master.py and compare their output with the expected output.

Runs the implementation's ./build, if any, then feeds each script NAME.input to master.py and
compares the output with NAME.output. Leading and trailing whitespace is ignored, as are a byte
order mark and CRLF line endings in NAME.output. If the scripts' directory has exactly one *.json
file, they start the boxes of that configuration. Prints `NAME correct` or `NAME wrong`; a failure
includes a diff and the last log lines of the master and of each node.

With --process, each script runs in a fresh copy of the built directory; ./stopall is never run.
Scripts listed in an extras.txt beside them go beyond the lab's requirements: they are counted
separately and do not affect the exit status.

examples: grading.py test/lab0/message.input
          grading.py --lab paxos --process ~/my-paxos --lab-timing --skip-extras

exit status: 0 all required scripts passed, 1 a script or the build failed, 2 usage error
"""
import argparse
import contextlib
import fnmatch
import itertools
import os
import pathlib
import signal
import subprocess
import time
from typing import Dict, Iterator, List, Optional, Set

from . import (arguments, boxes, building, checkout, child, labs, namespace, picture, submission,
               text, tool, verdict)
from .script import Refused, is_command, parse
from .settle import START_SECONDS
from .side_by_side import Outcome, SideBySide, Verdict, confirmed, one_by_one

TIMEOUT_SECONDS = 120.0
LAB_TIMEOUT_SECONDS = 130.0
LOG_LINES = 10
JOBS_MAX = 256
_JOBS_PER_CPU = 4  # With fixed delays, masters and nodes mostly sleep.
_DEFAULT_JOBS_MAX = 24
_PORT_SECONDS_MAX = 10.0
_ENDING_SECONDS_MAX = 3.0


class Grader:
    """Runs one script after the other and leaves no process behind."""

    def __init__(self, options: argparse.Namespace) -> None:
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
            return Outcome([f"no expected output: {tool.reason(error)}"])
        try:
            taken = self._await_ports(ports_of(script.read_bytes(), self._options))
        except text.Unreadable as found:
            return Outcome([f"not run: {found}"])
        if taken:
            which = self._options.config or f"--base-port or {arguments.BASE_PORT}"
            return Outcome([f"not run: ports in use: {taken}; stop leftover Ovid nodes with "
                            f"python/stopall, or change the master ports in {script.name} and the "
                            f"mesh ports with {which}"])
        return self._run(script, expected, folder)

    def _run(self, script: pathlib.Path, expected: List[bytes], folder: pathlib.Path) -> Outcome:
        """One run; everything it writes goes to the folder."""
        output, words, logs = folder / "output", folder / "words", folder / "nodes"
        recordings = folder / "recordings"
        environment = picture.recording_to(recordings) if self._pictures else dict(os.environ)
        environment[boxes.DATA_DIR] = str(folder / "data")
        process = self._options.process
        if not self._options.in_place:
            process = submission.fresh_copy(process, folder / "copy")
        command = [*self._command, "--process", str(process), "--log-dir", str(logs)]
        if (self._options.is_ovid and not self._options.lab_timing
                and script.parent.resolve() == self._options.lab.scripts):
            command.append("--short-sleeps")
        daemons = child.descendants() or []  # The build has left these, and nodes may need them.
        with script.open("rb") as stdin, output.open("wb") as out, words.open("wb") as err:
            master = subprocess.Popen(command, stdin=stdin, stdout=out, stderr=err,
                                      start_new_session=True, env=environment,
                                      preexec_fn=child.dies_with_parent(signal.SIGTERM))
            try:
                status: Optional[int] = master.wait(self._timeout)
            except subprocess.TimeoutExpired:
                status = None
            finally:
                end_master(master, daemons)
        wrong = []
        if status is None:
            wrong.append(f"timed out after {self._timeout:g} s")
        elif status != 0:
            wrong.append(f"the master failed, {child.how_it_ended(status)}")
        actual = output.read_bytes()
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
            last = path.read_bytes()
        except OSError as error:
            lines.append(f"the output of {name} cannot be read: {tool.reason(error)}")
            continue
        if last.strip():
            lines.append(f"last lines of {name}:")
            lines += ("  " + line for line in verdict.tail(last, LOG_LINES))
    return lines


def ports_of(script: bytes, options: argparse.Namespace) -> Set[checkout.Address]:
    """The ports that the nodes of the script use; raises Unreadable."""
    ports = set()
    for line in filter(is_command, text.lines_of(script)):
        try:
            command = parse(line, options.boxes, options.lab.language)
        except Refused:
            continue
        if command.verb == b"start":
            ports |= {(checkout.HOST, command.port), options.boxes[command.node] if options.boxes
                      else (checkout.HOST, options.base_port + command.node)}
    return {(host, port) for host, port in ports if port <= checkout.PORT_MAX}


def read_extras(directory: pathlib.Path) -> Dict[str, str]:
    """For each extra script, what it requires beyond the lab."""
    try:
        lines = (directory / "extras.txt").read_text("utf-8-sig", "replace").splitlines()
    except FileNotFoundError:
        return {}
    rows = (line.partition(":") for line in lines if not line.startswith("#"))
    return {name.strip(): reason.strip() for name, _, reason in rows}


def extras_among(scripts: List[pathlib.Path]) -> Dict[str, str]:
    """Results go by name, so a name is an extra only if every script with that name is one."""
    listed = {folder: read_extras(folder) for folder in {script.parent for script in scripts}}
    required = {script.stem for script in scripts if script.stem not in listed[script.parent]}
    return {script.stem: listed[script.parent][script.stem] for script in scripts
            if script.stem not in required}


class Progress:
    """Which script is running: a line that rewrites itself on a terminal, else plain lines."""

    def __init__(self, total: int, extras: Dict[str, str]) -> None:
        self._total, self._count, self.wrong = total, 0, 0
        self._extras, self._extras_run, self._extras_wrong = extras, 0, 0
        self._forgiven: List[str] = []
        self._terminal = os.isatty(2)

    def begin(self, name: str) -> None:
        self._count += 1
        line = f"[{self._count}/{self._total}] {tool.printable(name)}"
        if self.wrong:
            line += f" ({self.wrong} wrong so far)"
        self._write(f"\r\033[K{line}" if self._terminal else line + "\n")

    def note(self, line: str) -> None:
        self._write(("\r\033[K" if self._terminal else "") + tool.printable(line) + "\n")

    def end(self, name: str, outcome: Outcome) -> None:
        wrong = outcome.wrong
        if self._terminal:
            self._write("\r\033[K")
        line = f"{name} {'wrong' if wrong else 'correct'}"
        if name in self._extras:
            line += f" (extra: {self._extras[name] or 'not required'})"
            self._extras_run += 1
            self._extras_wrong += bool(wrong)
        else:
            self.wrong += bool(wrong)
        if outcome.forgiven:
            line += " (alone; beside other scripts it failed as follows)"
            self._forgiven.append(tool.printable(name))
        tool.show("\n    ".join(map(tool.printable, [line, *wrong, *outcome.forgiven])))

    def _write(self, words: str) -> None:
        """Ignores errors: standard error may be closed."""
        try:
            os.write(2, words.encode("utf-8", "backslashreplace"))
        except OSError:
            pass

    def summary(self) -> str:
        required = f"{self._count - self._extras_run - self.wrong} correct, {self.wrong} wrong"
        if self._forgiven:
            required = (f"correct only at the second attempt: {', '.join(self._forgiven)}; "
                        f"use --repeat to look for a race\n{required}")
        if not self._extras_run:
            return required
        return (f"extras: {self._extras_run - self._extras_wrong} correct, "
                f"{self._extras_wrong} wrong\n{required}")


def add_arguments(parser: arguments.Parser) -> None:
    parser.add_argument("paths", metavar="SCRIPTS", nargs="*", type=pathlib.Path,
                        help="NAME.input files, or directories of them (default: the lab's "
                             f"scripts in {checkout.REPOSITORY / 'test'})")
    labs.add_arguments(parser)
    boxes.add_arguments(parser)
    parser.add_argument("--lab-timing", action="store_true",
                        help="use the fixed delays of the course's master")
    extras = parser.add_mutually_exclusive_group()
    extras.add_argument("--skip-extras", action="store_true", help="run only the required scripts")
    extras.add_argument("--strict", action="store_true",
                        help="require the extra scripts too (the default without --process)")
    parser.add_argument("--in-place", action="store_true",
                        help="do not copy the --process directory; scripts then share its files")
    parser.add_argument("--only", metavar="PATTERN", default="*",
                        help="run the scripts whose NAME matches, such as 'crash*'")
    parser.add_argument("--repeat", metavar="N", type=arguments.integer(1, 1_000_000), default=1,
                        help="run each script N times")
    parser.add_argument("--jobs", metavar="N", type=arguments.integer(1, JOBS_MAX),
                        help="run N scripts in parallel, each in its own network namespace "
                             f"(default: 1; with --process and --lab-timing {_JOBS_PER_CPU} for "
                             "each CPU, and failed scripts are checked again alone)")
    parser.add_argument("--pictures", metavar="OUT", type=pathlib.Path,
                        help="write a message diagram of each failed script to OUT/NAME.html")
    parser.add_argument("--timeout", metavar="S", type=arguments.seconds(0.001, 1e6),
                        help=f"timeout per script in seconds (default: {TIMEOUT_SECONDS:g}; with "
                             f"--lab-timing {LAB_TIMEOUT_SECONDS:g})")
    parser.add_argument("--build-timeout", metavar="S", type=arguments.seconds(0.001, 1e6),
                        default=building.TIMEOUT_SECONDS,
                        help="timeout for the ./build of --process (default: %(default)g)")
    parser.add_argument("--version", action="version", version=f"ovid {checkout.version()}")


def scripts_at(parser: arguments.Parser, path: pathlib.Path) -> List[pathlib.Path]:
    """NAME.output stands for its script, so that a shell pattern such as crash* works."""
    if path.is_dir():
        return sorted(path.glob("*.input"))
    if path.suffix not in (".input", ".output") and (path.exists() or path.suffix
                                                     or not path.with_suffix(".input").exists()):
        parser.error(f"{path} is not named NAME.input" if path.exists()
                     else f"no such directory: {path}")
    script = path.with_suffix(".input")
    if not script.exists():
        parser.error(f"no such file: {script}")
    return [script]


def config_beside(parser: arguments.Parser, scripts: List[pathlib.Path]) -> Optional[pathlib.Path]:
    """The only *.json file in the directory of the scripts, if there is one."""
    found = [list(folder.glob("*.json")) for folder in {script.parent for script in scripts}]
    configs = {files[0].resolve() if len(files) == 1 else None for files in found}
    if len(configs) > 1:
        parser.error("the scripts need different configurations; grade each directory separately")
    return found[0][0] if configs.pop() else None


def parse_arguments() -> argparse.Namespace:
    parser = arguments.Parser("grading.py", __doc__)
    add_arguments(parser)
    options = parser.parse_intermixed_args()
    paths = options.paths or [labs.LABS[options.lab or "chatroom"].scripts]
    options.scripts = list(dict.fromkeys(
        script for path in paths for script in scripts_at(parser, path)
        if fnmatch.fnmatchcase(script.stem, options.only)))
    if not options.scripts:
        parser.error(f"no {options.only}.input in {', '.join(map(str, paths))}")
    if options.skip_extras:
        extras = extras_among(options.scripts)
        options.scripts = [script for script in options.scripts if script.stem not in extras]
        if not options.scripts:
            parser.error("--skip-extras: all selected scripts are extras")
    options.config = options.config or config_beside(parser, options.scripts)
    options.strict |= options.process is None
    labs.settle(parser, options, options.scripts)
    boxes.settle(parser, options, builds=True)
    options.is_ovid = checkout.builds_own_nodes(options.process)
    # Ovid's own nodes write only to OVID_DATA_DIR, which is new for each script.
    options.in_place |= options.process in (options.lab.folder, checkout.BOXES_DIR)
    if options.timeout is None:
        options.timeout = LAB_TIMEOUT_SECONDS if options.lab_timing else TIMEOUT_SECONDS
    return options


def default_jobs(options: argparse.Namespace) -> int:
    """Scripts that share a directory cannot overlap, and --repeat must show every failure."""
    if not options.lab_timing or options.in_place or options.repeat > 1:
        return 1
    return min(_JOBS_PER_CPU * len(os.sched_getaffinity(0)), _DEFAULT_JOBS_MAX,
               len(options.scripts))


def verdicts(options: argparse.Namespace, progress: Progress, extras: Dict[str, str]
             ) -> Iterator[Verdict]:
    """Each script and what is wrong with it, in order."""
    grader = Grader(options)
    runs = itertools.chain.from_iterable(itertools.repeat(options.scripts, options.repeat))
    count = options.jobs or default_jobs(options)
    refused = namespace.refusal() if count > 1 else ""
    if refused:
        tool.say("grading", f"network namespaces unavailable ({refused}); running sequentially")
    if refused or count == 1:
        yield from one_by_one(grader.grade, runs, progress.begin)
        return
    # With fixed delays, scripts that began together would start all their nodes in lockstep.
    jobs = SideBySide(grader.grade, count, START_SECONDS / count if options.lab_timing else 0.0)
    with contextlib.ExitStack() as stack:
        stack.callback(jobs.end)
        found = jobs.run(runs, progress.begin)
        yield from found if options.jobs else confirmed(found, grader.grade, extras, progress.note)


def grade_all(options: argparse.Namespace) -> int:
    if not building.build(options.process, options.build_timeout,
                          needs_full_program=options.pictures is not None):
        return 1
    extras = {} if options.strict else extras_among(options.scripts)
    progress = Progress(len(options.scripts) * options.repeat, extras)
    with contextlib.closing(verdicts(options, progress, extras)) as found:
        for script, outcome in found:
            progress.end(script.stem, outcome)
    tool.show(progress.summary())
    return 1 if progress.wrong else 0


def main() -> int:
    options = parse_arguments()
    child.adopt_orphans()
    child.on_ending_signals(child.interrupt)
    try:
        try:
            return grade_all(options)
        finally:
            child.end_descendants()
    except child.Interrupted as interrupted:
        child.end_descendants()
        tool.say("\ngrading", "interrupted")
        return 128 + interrupted.signum
