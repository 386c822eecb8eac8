"""The labs of the course: for each, its language, what its commands do, and how it is graded."""
import argparse
import dataclasses
import functools
import os
import pathlib
from typing import Callable, Mapping, Sequence, Type

from . import arguments, chat_sets, commands_help, verdict
from .actions import Actions, Chatroom
from .caught_up import Unsupported
from .checkout import PYTHON_DIR, REPOSITORY
from .connection import Answers, ByWord, InOrder
from .fixed_delays import FixedDelays, FixedPaxos, FixedThreePhase
from .grid import Grid, Report
from .later_lab import LaterLab
from .loop import Loop
from .paxos import Paxos
from .script import CHATROOM, PAXOS, THREE_PHASE, Command, Language
from .settle import Pace
from .three_phase import ThreePhase

DIALECTS = ("2016", "2017", "2018", "2019")
DIALECT = "OVID_DIALECT"  # the environment variable that tells nodes how to answer
_DIALECT = "2017"
_WITH_LENGTHS = ("2018", "2019")


@dataclasses.dataclass(frozen=True)
class Lab:
    """All that master.py and grading.py have to know of one lab."""

    language: Language
    help: str
    actions: Callable[[Grid, Loop, Report, Pace, bool], Actions]  # the flag is --lab-timing
    answers: Answers
    paces: Mapping[str, Pace]  # by year; those that are missing are as in 2017
    folder: pathlib.Path  # with ./process
    scripts: pathlib.Path
    differences: Callable[[bytes, bytes], "list[str]"]  # between expected and actual output

    def answers_of(self, dialect: str) -> Answers:
        return dataclasses.replace(self.answers,
                                   lengths=dialect in _WITH_LENGTHS if dialect else None)

    def pace_of(self, dialect: str) -> Pace:
        return self.paces.get(dialect, self.paces[_DIALECT])


class PolledOrFixed:
    """The actions of a later lab: fixed delays if asked for, or if the nodes cannot be polled."""

    def __init__(self, polled: Type[LaterLab], fixed: Type[FixedDelays], grid: Grid, loop: Loop,
                 report: Report, pace: Pace, lab_timing: bool) -> None:
        self._fixed = functools.partial(fixed, grid, loop, report, pace)
        self._actions: Actions = self._fixed() if lab_timing else polled(grid, loop, report)
        self._report = report

    @property
    def incomplete(self) -> bool:
        return self._actions.incomplete

    def carry_out(self, command: Command) -> None:
        try:
            self._actions.carry_out(command)
        except Unsupported as unsupported:
            self._report.say(f"{unsupported}; using fixed delays")
            self._actions = fixed = self._fixed()
            fixed.take_over(unsupported.node)

    def finish(self) -> None:
        self._actions.finish()


def _later(verbs: Mapping[bytes, bytes]) -> Answers:
    return Answers({**verbs, b"settled": b"settled"}, ByWord, poll=b"settled")


_TEST = REPOSITORY / "test"
LABS = {
    "chatroom": Lab(
        CHATROOM, commands_help.CHATROOM, Chatroom,
        Answers({b"get": b"messages", b"alive": b"alive", b"count": b"count"}, InOrder),
        paces={_DIALECT: Pace()},
        folder=PYTHON_DIR, scripts=_TEST / "lab0", differences=verdict.differences),
    "threephase": Lab(
        THREE_PHASE, commands_help.THREE_PHASE,
        functools.partial(PolledOrFixed, ThreePhase, FixedThreePhase),
        _later({b"add": b"ack", b"delete": b"ack", b"get": b"resp"}),
        paces={"2016": Pace(start=1.0, line=1.0),
               _DIALECT: Pace(start=3.0, connected=0.1, line=2.0)},
        folder=PYTHON_DIR / "threephase", scripts=_TEST / "lab1", differences=verdict.differences),
    "paxos": Lab(
        PAXOS, commands_help.PAXOS, functools.partial(PolledOrFixed, Paxos, FixedPaxos),
        _later({b"get": b"chatLog"}),
        paces={"2016": Pace(start=1.0, restart=2.0, get=1.0),
               _DIALECT: Pace(start=3.0, restart=2.0, get=1.0)},
        folder=PYTHON_DIR / "paxos", scripts=_TEST / "lab2", differences=chat_sets.differences),
}


def add_arguments(parser: arguments.Parser) -> None:
    parser.add_argument("--lab", choices=list(LABS),
                        help="the lab that the scripts are written for (default: threephase for "
                             "scripts in test/lab1, paxos for test/lab2, otherwise chatroom)")
    parser.add_argument("--dialect", choices=DIALECTS, default="",
                        help="use the delays and reply framing of that year's master (lines until "
                             "2017, then <length>-<text>), and grade by that year's handout "
                             f"(default: the delays of {_DIALECT}, either framing, and what all "
                             "handouts share)")


def _lab_of(script: pathlib.Path) -> str:
    folder = os.path.realpath(script.parent)
    return next((name for name, lab in LABS.items() if str(lab.scripts) == folder), "chatroom")


def settle(parser: arguments.Parser, options: argparse.Namespace,
           scripts: Sequence[pathlib.Path]) -> None:
    """Replaces the name of the lab, and sets the folder of ./process if none was given.

    All children learn the dialect from the environment.
    """
    if options.lab is None:
        names = sorted(set(map(_lab_of, scripts))) or ["chatroom"]
        if len(names) > 1:
            parser.error(f"the scripts belong to different labs: {', '.join(names)}")
        options.lab = names[0]
    options.lab_options = ["--lab", options.lab, *(["--dialect", options.dialect]
                                                   if options.dialect else [])]
    if options.config and options.lab != "chatroom":
        parser.error(f"--lab {options.lab} cannot be combined with a configuration")
    options.lab_name, options.lab = options.lab, LABS[options.lab]
    if options.process is None and not options.config:
        options.process = str(options.lab.folder)
    if options.dialect:
        os.environ[DIALECT] = options.dialect
