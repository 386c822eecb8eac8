"""The stages of ./check, and the lists of them that its options run."""
import fnmatch
import json
from pathlib import Path
from typing import Any, Dict, List, NamedTuple, Tuple

Test = Dict[str, Any]  # an element of `meson introspect --tests`
MANUAL = ("docs/**", "*.md")


class Stage(NamedTuple):
    name: str
    tests: str = ""  # patterns for the names of tests, and `@suite`s, separated by commas
    computes: bool = False  # whether its tests only compute, so that one runs on each core
    ignores: Tuple[str, ...] = MANUAL  # the files that neither its tests nor their build read
    target: str = "all"  # what it builds besides the programs that its tests name
    sanitized_at: str = ""  # the level of optimization of its build in build-asan, if it has one
    omitted_cases: str = ""  # a file with patterns for the cases of GoogleTest that it leaves out
    downloads: str = ""  # the arguments of test/system/deployment/prepare
    time_share: float = 0  # the test's `--seconds`, as a part of the time until the deadline
    command: str = ""  # a program that runs as root instead of tests of Meson

    @property
    def folder(self) -> str:
        return "build-asan" if self.sanitized_at else "build"


# A test's labels determine its list. It belongs to the first stage of that list that matches it.
LISTS = {
    "quick": [
        Stage("quick-unit", "@unit, @sim, @rules", computes=True, ignores=(), target="program"),
        Stage("quick-system", "*", ignores=(), target="program"),
    ],
    "ci": [
        Stage("build"),
        Stage("manual", ignores=(), target="program", tests="""
            rule links, rule public_headers, rule suites, redis manual, page, library/mesh *,
            node/feed, node/signals, deployment/*, */zmq_gateway, */http/http, */streams, */help,
            */redis_differential, */reference, */growing, */readme, */service_file, */erasing,
            */troubleshooting, */finished_workflows, */chat_room, */operator_decisions, */tutorial,
            */starter,
            sdk/go/*, sdk/javascript/client, sdk/python/tables, verify/maelstrom/workloads *"""),
        Stage("lint", "@lint, @rules", computes=True, target="build.ninja"),
        Stage("unit", "@unit, @fuzz", computes=True, target="build.ninja"),
        Stage("sim", "@sim", computes=True, target="program"),
        Stage("labs", "@lab, @net, @cable, @view, lab_tools/*, node/*, boxes", target="program"),
        Stage("sdk", "sdk/*, libraries/*, workers/*, verify/*", target="program"),
        Stage("system", "*", target="program"),
        Stage("sanitizers", "@unit, @fuzz", computes=True, sanitized_at="0", target="build.ninja",
              omitted_cases=".ci/slow-with-sanitizers.txt"),
    ],
    "nightly": [
        Stage("runtimes", "* newest runtimes", downloads="build --runtimes"),
        Stage("recipes", "*/recipes long, */pydantic long", downloads="build --stack", ignores=()),
        Stage("upgrade", "@upgrade", ignores=()),
        Stage("planted", "@planted"),
        Stage("campaigns", "campaign *, @sim", computes=True),
        Stage("nightly-tools", "@rules, @bench, @faults, lab_tools/*, library/*", ignores=()),
        Stage("nightly-system", "@system, */*", ignores=()),
        Stage("sanitizers-all", "@unit, @fuzz", computes=True, sanitized_at="0",
              target="build.ninja"),
        Stage("fuzzers", "fuzzers", time_share=1 / 16),
        Stage("seeds", "fresh seeds", time_share=1),
    ],
    "release": [
        Stage("headers", "rule headers long", computes=True, target="build.ninja"),
        Stage("long-sim", "campaign long, lab * long, agreement long, verify/*", computes=True),
        Stage("long-nodes", "node/*, worlds long, wireshark/*, view/*, lab_tools/*, @lab",
              ignores=()),
        Stage("long-paths", "faults/paths long"),
        Stage("long-chaos", "faults/chaos *, faults/store_*"),
        Stage("long-faults", "faults/*"),
        Stage("long-shards", "operator/*"),
        Stage("long-runtimes", "sdk/newest_runtimes", downloads="build --pydantic", ignores=()),
        Stage("wheel", "sdk/python/pip long", ignores=()),
        Stage("packages", "deployment/*", downloads="build", ignores=()),
        Stage("long-system", "*", ignores=()),
        Stage("asan-unit", "@unit, @fuzz, @sim", computes=True, sanitized_at="g", ignores=()),
        Stage("asan-nodes", "@net, @faults, @lab, @bench, node/*", sanitized_at="g", ignores=()),
        Stage("asan-operator", "operator/*, gateways/*", sanitized_at="g", ignores=()),
        Stage("asan-system", "*", sanitized_at="g", ignores=()),
        Stage("readme", command="test/system/bare/run"),
        Stage("soak", command="env PYTHONPATH=test build/ovid python test/system/soak/soak.py"),
    ],
}
LISTS_BY_OPTION = {"--fast": ["quick"], "--ci": ["ci"], "--all": ["ci", "nightly"],
                   "--release": ["release"]}
LIST_OF = {stage: name for name, stages in LISTS.items() for stage in stages}


def matches(stage: Stage, test: Test) -> bool:
    suites = {suite.partition(":")[2] for suite in test["suite"]}
    if stage.sanitized_at:
        is_candidate = not suites & {"long", "lint"}
    elif LIST_OF[stage] == "quick":
        is_candidate = "quick" in suites
    elif suites & {"nightly", "planted", "timed", "upgrade"}:
        is_candidate = LIST_OF[stage] == "nightly"
    else:
        is_candidate = LIST_OF[stage] == ("release" if "long" in suites else "ci")
    words = [test["name"], *(f"@{suite}" for suite in suites)]
    return is_candidate and any(fnmatch.filter(words, pattern.strip())
                                for pattern in stage.tests.split(","))


def tests_of(stage: Stage, build: str = "") -> List[Test]:
    """The tests that match the stage, and no earlier stage with the same list and build."""
    stages = LISTS[LIST_OF[stage]]
    earlier = [each for each in stages[:stages.index(stage)] if each.folder == stage.folder]
    tests = json.loads(Path(build or stage.folder, "meson-info/intro-tests.json").read_bytes())
    return [test for test in tests
            if matches(stage, test) and not any(matches(each, test) for each in earlier)]
