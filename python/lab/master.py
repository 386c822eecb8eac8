"""Run a script: start chatroom nodes, send commands and print the replies.
For the commands of --lab threephase and --lab paxos, pass that option and type `help`.

{commands}
A script is UTF-8, or UTF-16 with a byte order mark, with LF or CRLF line endings. Blank lines and
lines that begin with # are ignored. An invalid command is not sent; it prints one of:
  Invalid port: <port>     the port is not in 10000..65535, or is in use
  Invalid pid: <id>        the node is unknown, not running, or in the wrong state: start or resume
                           of a running node; get, alive, count or pause of a paused one
  Invalid command: <line>  any other error

After start and resume, the master waits up to 3 s for the running nodes to agree on membership.
After crash and pause, it waits up to 1 s for them to detect the failure. Timeouts and unexpected
node exits are reported on standard error, and the script continues. With --lab-timing it sleeps
instead, 3 s after start and 1 s after crash, pause and resume, and fails after 120 s or if a node
does not listen after those 3 s. For the waits of the later labs, see docs/internals/grader.md.

example: master.py test/lab0/message.input

exit status: 0 success, 1 failure, 2 usage error, 128 + signal number after SIGINT, SIGTERM or
SIGHUP (all nodes are killed first; a signal ignored at startup stays ignored)
"""
import argparse
import contextlib
import dataclasses
import os
import pathlib
import stat
from typing import Iterator, Optional

from . import arguments, boxes, checkout, child, commands_help, labs, tool
from .actions import Actions
from .deliveries import Deliveries
from .grid import ANSWER_SECONDS, Grid
from .loop import Loop, OutOfTime, OutputClosed, Stopped
from .script import Refused, is_command, parse
from .settle import LAB_SECONDS_MAX
from .text import Lines, Unreadable

DEBUG_BYTES_MAX = 200


class Report:
    """Answers to standard output, reports to standard error."""

    def __init__(self, loop: Loop, debugging: bool) -> None:
        self._loop, self._debugging = loop, debugging

    def show(self, line: bytes) -> None:
        self._loop.write(1, line)

    def say(self, text: str) -> None:
        tool.say("master", text)

    def debug(self, text: str) -> None:
        if self._debugging:
            self.say(text)

    def debug_line(self, text: str, line: bytes) -> None:
        if self._debugging:
            start = line[:DEBUG_BYTES_MAX].decode("utf-8", "backslashreplace")
            more = f"... ({len(line)} bytes)" if len(line) > DEBUG_BYTES_MAX else ""
            self.say(f"{text} {start}{more}")


def script_lines(loop: Loop, script: Optional[pathlib.Path]) -> Iterator[bytes]:
    """The lines of standard input without their ends; waits for each while serving the nodes."""
    lines = Lines()
    while True:
        try:
            data = loop.read_when_ready(0)
        except OSError as error:
            raise OSError(error.errno, error.strerror, script or "standard input") from None
        if not data:
            break
        yield from lines.feed(data)
    yield from lines.end()


def run_script(actions: Actions, options: argparse.Namespace, grid: Grid, loop: Loop,
               report: Report) -> None:
    deliveries = Deliveries(grid, loop)
    for line in filter(is_command, script_lines(loop, options.script)):
        # In a script file, `help` is an invalid command, which its expected output may show.
        if line.split() == [b"help"] and not stat.S_ISREG(os.fstat(0).st_mode):
            boxes_help = commands_help.BOXES if options.boxes else ""
            report.show((options.lab.help + boxes_help).encode())
            continue
        try:
            command = parse(line, options.boxes, options.lab.language)
            if command.verb == b"exit":
                break
            report.debug_line("script:", line)
            if command.verb == b"sleep":
                deliveries.sleep(command.sleep_ms / 1000)
            else:
                actions.carry_out(command)
                if options.short_sleeps:
                    deliveries.note(command)
        except Refused as refusal:
            report.show(refusal.message + b"\n")
            if "\N{NO-BREAK SPACE}".encode() in refusal.message:
                report.say("that line has a no-break space (U+00A0); use ordinary spaces")
            elif os.isatty(0):
                report.say("type `help` for the commands")
        loop.check()
    actions.finish()


def open_script(parser: arguments.Parser, options: argparse.Namespace) -> None:
    """Tells FILE from the word `debug`, in either order, and makes the file standard input."""
    words = [word for word in (options.script, options.debug) if word is not None]
    files = [word for word in words if word != "debug"]
    if len(files) > 1:
        parser.error(f"expected one script, not {' and '.join(files)}; grading.py runs several")
    options.debug = "debug" in words
    options.script = pathlib.Path(files[0]) if files and files != ["-"] else None
    if options.script:
        try:
            with options.script.open("rb") as file:
                os.dup2(file.fileno(), 0)
        except OSError as error:
            parser.error(tool.reason(error))


def parse_arguments() -> argparse.Namespace:
    parser = arguments.Parser("master.py", (__doc__ or "").format(
        commands=f"{commands_help.CHATROOM}\n{commands_help.BOXES}"))
    parser.add_argument("script", metavar="FILE", nargs="?",
                        help="the script (default: standard input)")
    parser.add_argument("debug", nargs="?",
                        help="this word traces requests, replies, waits and node logs on standard "
                             "error; unchanged replies to polling are omitted")
    parser.add_argument("--lab-timing", action="store_true",
                        help="use the fixed delays and the 120 s limit of the course's master")
    parser.add_argument("--short-sleeps", action="store_true",
                        help="end a sleep that follows a broadcast once `count` shows that every "
                             "node has the message")
    labs.add_arguments(parser)
    boxes.add_arguments(parser)
    parser.add_argument("--answer-seconds", metavar="S", type=arguments.seconds(0.001, 1e6),
                        help="timeout for a node to read a request or to reply "
                             f"(default: {ANSWER_SECONDS:g}; for a reply in Labs 1 and 2 with "
                             f"fixed delays {LAB_SECONDS_MAX:g})")
    parser.add_argument("--log-dir", metavar="DIR", type=pathlib.Path,
                        help="append the output of each node to DIR/node-<id>.log")
    parser.add_argument("--version", action="version", version=f"ovid {checkout.version()}")
    options = parser.parse_intermixed_args()
    open_script(parser, options)
    labs.settle(parser, options, [options.script] if options.script else [])
    boxes.settle(parser, options)
    if options.log_dir:
        try:
            options.log_dir.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            parser.error(f"--log-dir: {tool.reason(error)}")
    return options


def run(options: argparse.Namespace, grid: Grid, loop: Loop, report: Report) -> int:
    pace = options.lab.pace_of(options.dialect)
    pace = dataclasses.replace(pace, reply=options.answer_seconds or pace.reply)
    actions = options.lab.actions(grid, loop, report, pace, options.lab_timing)
    try:
        run_script(actions, options, grid, loop, report)
    except Stopped as stopped:
        return 128 + stopped.signum
    except OutOfTime:
        report.say(f"timed out after {LAB_SECONDS_MAX:g} s")
        return 1
    except Unreadable as found:
        report.say(f"script: {found}")
        return 1
    except OutputClosed as closed:
        if not closed.unread:
            report.say(f"standard output: {closed}")
        return 1
    finally:
        grid.end()
    return 1 if grid.lost_words or actions.incomplete else 0


def main() -> int:
    options = parse_arguments()
    missing = checkout.missing_build(options.process)
    if missing:
        tool.say("master", missing)
        return 1
    child.adopt_orphans()
    child.want_descriptors()
    loop = Loop(LAB_SECONDS_MAX if options.lab_timing else None)
    report = Report(loop, bool(options.debug))
    grid = Grid(loop, options.process, report, options.lab.answers_of(options.dialect),
                answer_seconds=options.answer_seconds or ANSWER_SECONDS,
                log_dir=options.log_dir, logs_to_stderr=bool(options.debug),
                config=options.config)
    durable = options.config or options.lab is not labs.LABS["chatroom"]
    with boxes.durable_for_a_while() if durable else contextlib.nullcontext():
        return run(options, grid, loop, report)
