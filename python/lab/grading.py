"""Run test scripts through master.py and compare their output with the expected output.

Runs the implementation's ./build, if any, then feeds each script NAME.input to master.py and
compares the output with NAME.output. Leading and trailing whitespace is ignored, as are a byte
order mark and CRLF line endings in NAME.output. If the scripts' directory has exactly one *.json
file, they start the boxes of that configuration. Prints `NAME correct`, `NAME wrong` or
`NAME not run`; a failure includes a diff and the last log lines of the master and of each node.

With --process, each script runs in a fresh copy of the built directory; ./stopall is never run.
Scripts listed in an extras.txt beside them go beyond the lab's requirements: they are counted
separately and do not affect the exit status.

examples: grading.py test/lab0/message.input
          grading.py --lab paxos --process ~/my-paxos --lab-timing --skip-extras
          grading.py --lab paxos --lab-timing --submissions class/* --csv grades.csv

exit status: 0 all required scripts passed, 1 one was wrong or not run, or a build failed,
2 usage error
"""
import argparse
import collections
import contextlib
import copy
import fnmatch
import functools
import itertools
import os
import pathlib
from typing import Dict, List, Optional

from . import arguments, boxes, building, checkout, child, classroom, labs, namespace, tool
from .extras import extras_among
from .gradebook import Gradebook, Grades, is_gradebook
from .grader import Grader
from .job import Isolation, available_isolation
from .progress import Observer, Progress, totals
from .settle import START_SECONDS
from .side_by_side import CORRECT, Outcome, Verdicts, confirmed, graded, side_by_side

TIMEOUT_SECONDS = 120.0
LAB_TIMEOUT_SECONDS = 130.0
JOBS_MAX = 256
_JOBS_PER_CPU = 4  # With fixed delays, masters and nodes mostly sleep.
_DEFAULT_JOBS_MAX = 24
_ERROR_LINES = 20


def add_arguments(parser: arguments.Parser) -> None:
    parser.add_argument("paths", metavar="SCRIPTS", nargs="*", type=pathlib.Path,
                        help="NAME.input files, or directories of them (default: the lab's "
                             f"scripts in {checkout.REPOSITORY / 'test'})")
    labs.add_arguments(parser)
    boxes.add_arguments(parser)
    parser.add_argument("--submissions", metavar="DIR", nargs="+", action="extend",
                        type=pathlib.Path,
                        help="grade a class: each directory in turn, as with --process")
    parser.add_argument("--json", metavar="FILE", type=pathlib.Path,
                        help="write all verdicts and their details to this file")
    parser.add_argument("--csv", metavar="FILE", type=pathlib.Path,
                        help="write a table with a row for each submission to this file")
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
                        help="run N scripts in parallel, each in its own namespaces "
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
    # These abbreviations are older than --json and --csv, which would make them ambiguous.
    parser.add_argument("--j", dest="jobs", type=arguments.integer(1, JOBS_MAX),
                        help=argparse.SUPPRESS)
    parser.add_argument("--c", dest="config", type=pathlib.Path, help=argparse.SUPPRESS)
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
    """The only *.json file in the directory of the scripts, if there is one, apart from results."""
    found = [[file for file in folder.glob("*.json") if not is_gradebook(file)]
             for folder in {script.parent for script in scripts}]
    configs = {files[0].resolve() if len(files) == 1 else None for files in found}
    if len(configs) > 1:
        parser.error("the scripts need different configurations; grade each directory separately")
    return found[0][0] if configs.pop() else None


def settle_results(parser: arguments.Parser, options: argparse.Namespace) -> None:
    """Resolves the paths of --json and --csv, whose files are replaced after each verdict."""
    for option in ("json", "csv"):
        if path := getattr(options, option):
            if (path.exists() and not path.is_file()) or not path.parent.is_dir():
                parser.error(f"--{option}: {path} must be a regular file in an existing directory")
            setattr(options, option, path.resolve())
    if options.json and options.json == options.csv:
        parser.error("--json and --csv name the same file")


def parse_arguments() -> argparse.Namespace:
    parser = arguments.Parser("grading.py", __doc__)
    add_arguments(parser)
    options = parser.parse_intermixed_args()
    for option in ("process", "pictures"):
        if options.submissions and getattr(options, option):
            parser.error(f"--submissions cannot be combined with --{option}")
    if options.submissions and not any(map(os.path.isdir, options.submissions)):
        parser.error(f"--submissions: no such directory: {options.submissions[0]}")
    settle_results(parser, options)
    paths = options.paths or [labs.LABS[options.lab or "chatroom"].scripts]
    options.scripts = list(dict.fromkeys(
        script for path in paths for script in scripts_at(parser, path)
        if fnmatch.fnmatchcase(script.stem, options.only)))
    if not options.scripts:
        parser.error(f"no {options.only}.input in {', '.join(map(str, paths))}")
    if options.skip_extras:
        extras = extras_among(options.scripts, options.dialect)
        options.scripts = [script for script in options.scripts if script.stem not in extras]
        if not options.scripts:
            parser.error("--skip-extras: all selected scripts are extras")
    options.config = options.config or config_beside(parser, options.scripts)
    options.strict |= options.process is None and not options.submissions
    labs.settle(parser, options, options.scripts)
    boxes.settle(parser, options, builds=True)
    if options.timeout is None:
        options.timeout = LAB_TIMEOUT_SECONDS if options.lab_timing else TIMEOUT_SECONDS
    return options


def default_jobs(options: argparse.Namespace) -> int:
    """Scripts that share a directory cannot overlap, and --repeat must show every failure."""
    if not options.lab_timing or options.in_place or options.repeat > 1:
        return 1
    return min(_JOBS_PER_CPU * len(os.sched_getaffinity(0)), _DEFAULT_JOBS_MAX,
               len(options.scripts))


def verdicts(options: argparse.Namespace, observer: Observer, extras: Dict[str, str]) -> Verdicts:
    """Each script and what is wrong with it, as the scripts end."""
    runs = itertools.chain.from_iterable(itertools.repeat(options.scripts, options.repeat))
    count = options.jobs or default_jobs(options)
    has_daemon = child.has_children()  # The build has left it, and the nodes may look for it.
    available = available_isolation()
    tmp = available.tmp and not (options.pictures or options.in_place)
    # Without a second attempt, a parallel script is the only chance to find the daemon.
    isolation = available._replace(
        processes=available.processes and not (has_daemon and options.jobs),
        tmp=tmp, build_paths=tmp and not has_daemon)
    grader = Grader(options, mounts_copy=isolation.build_paths)

    def run_alone(script: pathlib.Path) -> Outcome:
        """On the host's network, as the course would, unless another program is in the way."""
        needed = Isolation(tmp=isolation.tmp, build_paths=isolation.build_paths)
        if options.submissions and not has_daemon:
            needed = needed._replace(processes=isolation.processes)
        if isolation.network and grader.has_port_conflict(script, only_certain=has_daemon):
            needed = isolation
        if not any(needed):
            return graded(grader.grade, script)
        (_, outcome), = side_by_side(grader.grade, [script], lambda _name: None, needed)
        return outcome

    if tmp and has_daemon:
        observer.note("grading: the build has left a daemon, so scripts share the existing "
                      "entries of /tmp and the submission's absolute path")
    if count > 1 and not available.network:
        observer.note(f"grading: network namespaces unavailable ({namespace.refusal()}); running "
                      "sequentially")
    elif count > 1 and not isolation.processes:
        cause = "the build has left a daemon" if available.processes else "no PID namespaces"
        observer.note(f"grading: scripts see each other's processes ({cause}); use --jobs 1 if "
                      "nodes kill by name")
    if count == 1 or not available.network:
        for script in runs:
            observer.begin(script.stem)
            yield script, run_alone(script)
        return
    # With fixed delays, scripts that began together would start all their nodes in lockstep.
    gap_seconds = START_SECONDS / count if options.lab_timing else 0.0
    with contextlib.closing(side_by_side(grader.grade, runs, observer.begin, isolation, count,
                                         gap_seconds)) as found:
        yield from found if options.jobs else confirmed(found, run_alone, extras, observer.note)


def build_and_grade(options: argparse.Namespace, directory: pathlib.Path, extras: Dict[str, str],
                    observer: Observer) -> None:
    options = copy.copy(options)
    options.process, options.is_ovid = directory, checkout.builds_own_nodes(directory)
    # Ovid's own nodes write only to OVID_DATA_DIR, which is new for each script.
    options.in_place |= directory in (options.lab.folder, checkout.BOXES_DIR)
    try:
        building.build(directory, options.build_timeout,
                       needs_full_program=options.pictures is not None, warn=observer.warn)
    except building.Failed as failed:
        observer.abort(failed.lines)
        return
    with contextlib.closing(verdicts(options, observer, extras)) as found:
        for script, outcome in found:
            observer.end(script, outcome)


def grade_submission(options: argparse.Namespace, book: Gradebook, grades: Grades,
                     extras: Dict[str, str]) -> None:
    def save() -> None:
        with contextlib.suppress(OSError):  # The last attempt, after all scripts, reports it.
            book.save()

    def record(script: pathlib.Path, outcome: Outcome) -> None:
        grades.record(script, outcome)
        save()

    labels = [f"{grades.name}: ", f"[{book.rows.index(grades) + 1}/{len(book.rows)}] "]
    progress = Progress(len(options.scripts) * options.repeat, extras, record,
                        *(labels if options.submissions else []))
    grade = functools.partial(build_and_grade, options, grades.directory, extras)
    try:
        if options.submissions:
            progress.note("building")
            if error := classroom.grade_in_job(grade, progress):
                progress.abort([f"grading: {error}"])
        else:
            grade(progress)
    finally:
        progress.interrupt()
    grades.error = "\n".join(map(tool.printable, progress.errors[-_ERROR_LINES:]))
    save()
    if not grades.error:
        progress.summarize()


def grade_all(options: argparse.Namespace) -> int:
    extras = {} if options.strict else extras_among(options.scripts, options.dialect)
    settings = {"version": checkout.version(), "lab": options.lab_name,
                "dialect": options.dialect or None, "lab_timing": options.lab_timing}
    book = Gradebook(classroom.named(options.submissions or [options.process]), options.scripts,
                     extras, settings, options.json, options.csv)
    book.save()
    try:
        for grades in book.rows:
            grade_submission(options, book, grades, extras)
        book.is_finished = True
    finally:
        book.save()
    if options.submissions:
        tool.show("")
        for grades in book.rows:
            tool.show(tool.printable(f"{grades.name} {grades.verdict} ({totals(grades.counts())})"))
        tool.show(f"submissions: {totals(collections.Counter(row.verdict for row in book.rows))}")
    return 0 if all(grades.verdict == CORRECT for grades in book.rows) else 1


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
