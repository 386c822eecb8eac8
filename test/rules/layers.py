#!/usr/bin/env python3
"""Includes only go down, sources have headers, and the layers below the drivers do no I/O.

A file's layer is the longest key of MAY_INCLUDE that is a prefix of its directory under src.
"""
import pathlib
import re
from typing import Dict, Iterator, List, Set

import cpp_text
import findings
from findings import Finding

_NODE = {"core/agent", "core/link", "core/node", "core/observe", "core/store", "core/wire"}
_AGENT = {"core/agent", "core/wire"}
_CLUSTER = {"core/agent", "core/attributes", "core/observe", "core/table", "replication/paxos"}
_KIND = {*_AGENT, "core/attributes"}

# The layers that a layer may include, besides itself and core/base.
_PURE: Dict[str, Set[str]] = {
    "core/base": set(),
    "core/agent": set(),
    "core/attributes": {"core/agent"},
    "core/observe": set(),
    "core/store": set(),
    "core/table": {"core/agent"},
    "core/wire": set(),
    "core/record": {"core/observe"},
    "core/link": {"core/observe", "core/wire"},
    "core/node": {"core/agent", "core/link", "core/observe", "core/wire"},
    "analysis/feed": {"core/observe"},
    "analysis/history": set(),
    "analysis/transactions": {"analysis/history"},
    "analysis/view": {"core/observe", "core/record"},
    "replication/paxos": _AGENT,
    "agents/kvs": {*_KIND, "analysis/history", "core/table"},
    "replication/cluster/layout": _CLUSTER,
    "replication/cluster/machine": {*_CLUSTER, "core/node", "replication/cluster/layout"},
    "replication/cluster/replica": {*_CLUSTER, "core/store", "replication/cluster/layout", "replication/cluster/machine"},
    "replication/cluster/box": {*_CLUSTER, "core/store", "replication/cluster/layout", "replication/cluster/machine", "replication/cluster/replica"},
    "agents/entities": {*_KIND, "core/observe", "core/table", "replication/cluster/layout"},
    "agents/entities/check": {*_AGENT, "replication/cluster/layout", "agents/entities"},
    "runtime/workers/supervision": {"core/agent", "agents/entities"},
    "replication/config": {"core/attributes"},
    "runtime/operator": {*_CLUSTER, "core/store", "replication/cluster/layout", "replication/cluster/box", "replication/config", "agents/entities",
                 "agents/kvs"},
    "runtime/operator/salvage": {*_CLUSTER, "core/store", "replication/cluster/layout", "replication/cluster/machine",
                         "replication/cluster/replica", "replication/cluster/box", "agents/kvs", "runtime/operator"},
    "replication/config/service": {*_KIND, "replication/cluster/layout", "replication/config"},
    "runtime/gateways/protocol": {*_AGENT, "replication/cluster/layout", "agents/kvs"},
    "runtime/gateways/http": {*_AGENT, "replication/cluster/layout", "agents/entities", "runtime/gateways/protocol"},
    "labs/chatroom": _AGENT,
    "labs/paxos": {*_AGENT, "replication/paxos"},
    "labs/three_phase_commit": _AGENT,
    "agents/legacy_json/config": {"core/attributes", "replication/config"},
    "agents/legacy_json/replication": {*_AGENT, "replication/paxos"},
    "agents/legacy_json/kvs": {*_KIND, "analysis/history", "agents/legacy_json/replication", "replication/config", "agents/kvs"},
    "agents/kinds/agents": _AGENT,
    "agents/kinds/examples": _KIND,
}
_DRIVERS = {"platform/disk", "platform/zeromq"}
_SIM = {"verify/sim", "verify/sim/network"}
_COMPAT = {layer for layer in _PURE if layer.startswith("agents/legacy_json/")}
_LIBRARIES = {*_PURE, "agents/kinds"} - _COMPAT
_BELOW_SERVER = {*_LIBRARIES, *_DRIVERS, "platform/cli", "runtime/gateways", "platform/os", "runtime/workers"}
_SERVER = {"runtime/server/log": _BELOW_SERVER, "runtime/server/terminal": _BELOW_SERVER}
_SERVER["runtime/server"] = {*_BELOW_SERVER, *_SERVER}  # a node and its options
_SERVER["runtime/server/security"] = {*_BELOW_SERVER, *_SERVER}
_SERVER["runtime/server/service"] = {*_BELOW_SERVER, *_SERVER}
_BELOW_COMMANDS = {*_BELOW_SERVER, *_SERVER}
_COMMANDS = {
    **{f"app/commands/{name}": _BELOW_COMMANDS for name in (
        "chat", "replication/config", "deploy", "doctor", "grid", "keys", "labs", "monitor", "new")},
    "app/commands/operate": _BELOW_COMMANDS,
    "app/commands/entities": {*_BELOW_COMMANDS, "app/commands/operate"},
    "app/commands/status": {*_BELOW_COMMANDS, "app/commands/entities", "app/commands/operate",
                            "platform/web"},
    "app/commands/inspect": {*_BELOW_COMMANDS, "app/commands/monitor"},
    "app/commands/explore": {*_BELOW_COMMANDS, "app/commands/sim", "verify/explore",
                             "verify/explore/stepper", "verify/maelstrom"},
    "app/commands/maelstrom": {*_BELOW_COMMANDS, "app/commands/sim", "verify/maelstrom"},
    "app/commands/sim": {*_BELOW_COMMANDS, *_SIM, "app/commands/inspect", "verify/explore", "verify/sim/service",
                         "verify/maelstrom"},
}
MAY_INCLUDE: Dict[str, Set[str]] = {
    **_PURE,
    "verify/sim/network": {"core/link", "core/wire"},
    "verify/sim": {*_NODE, "core/record", "verify/sim/network"},  # with its checkers and faults
    "platform/disk": {"core/record", "core/store"},
    "platform/zeromq": {*_NODE, "analysis/feed", "platform/disk"},
    "runtime/gateways": {*_KIND, *_DRIVERS, "replication/cluster/layout", "runtime/gateways/http", "runtime/gateways/protocol"},
    "platform/os": {"core/observe", *_DRIVERS},
    "platform/cli": {"core/attributes", "core/wire", "platform/os"},
    "agents/legacy_json": {*_NODE, *_COMPAT, *_DRIVERS, "analysis/history", "core/attributes", "core/record",
                    "replication/config", "agents/kvs", "labs/paxos"},
    "agents/kinds": _LIBRARIES - {"agents/kinds"},
    "runtime/workers": {*_KIND, *_DRIVERS, "replication/cluster/layout", "replication/config", "agents/entities", "platform/os",
                "runtime/workers/supervision"},
    **_SERVER,
    "verify/sim/service": {*_LIBRARIES, *_SIM},
    "verify/exec": {"platform/os", "verify/sim/network"},
    "verify/maelstrom": {*_LIBRARIES, *_SIM, "verify/exec", "platform/os"},
    "verify/explore": {*_LIBRARIES, *_SIM, "verify/sim/service", "runtime/workers"},  # with explore/application
    "verify/explore/stepper": {"analysis/view", "core/agent", "core/observe", "verify/explore", "platform/web"},
    "platform/web": set(),
    **_COMMANDS,
    "app": {*_BELOW_COMMANDS, *_SIM, *_COMMANDS, "verify/explore", "verify/explore/stepper", "verify/maelstrom", "platform/web"},
    "sdk/python": {*_BELOW_COMMANDS, "app", "app/commands/explore", "app/commands/sim", "verify/explore",
               "verify/maelstrom"},
    "bench": {*_BELOW_COMMANDS, "app"},
}

# The only way into compat, open to the layers above it.
SEAM = "agents/legacy_json/interface.hpp"
_ABOVE_COMPAT = ("app", "verify/sim/service", "agents/kinds", "runtime/server")

# Installed headers keep their paths. This is where they belong under src.
_PUBLIC = {"ovid/agent/peers": "core/attributes/peers",
           "ovid/agent/": "core/agent/", "ovid/base/": "core/base/",
           "ovid/config/": "core/attributes/", "ovid/app/program": "app/program",
           "ovid/app/agent_kinds": "core/attributes/agent_kinds"}

# Single headers that a layer may include although they are above it.
_EXCEPTIONS = {
    ("app/commands/doctor", "app/options.hpp"),  # parses the command lines of running nodes
    *((layer, SEAM) for layer in MAY_INCLUDE
      if layer not in _PURE and layer.startswith(_ABOVE_COMPAT)),
}

# Headers of clocks, devices, threads, files and sockets, and of containers without an order.
_IMPURE_HEADERS = re.compile(
    r"(thread|mutex|shared_mutex|condition_variable|future|atomic|semaphore|stop_token|latch"
    r"|barrier|random|fstream|filesystem|iostream|ctime|csignal|unordered_map|unordered_set"
    r"|coroutine|[a-z_]+\.h|(sys|arpa|net|netinet|linux|boost|spdlog|CLI)/.*)$")
_IMPURE_NAMES = re.compile(
    r"\b(system_clock|steady_clock|high_resolution_clock|utc_clock|file_clock|clock_gettime"
    r"|gettimeofday|getrandom|random_device|s?rand|sleep_for|sleep_until|u?sleep|nanosleep|getenv"
    r"|fopen|freopen|tmpfile|popen|system)\s*[(:{;]"
    r"|\bthread_local\b|\bstd::(jthread|thread|mutex)\b")

# Keeps a trap for each thread, so that a failed check ends one seed of a parallel campaign.
_CHECKS = "src/core/base/check.hpp"
# Uses the parser of Boost.Beast, which performs no I/O.
_HTTP_PARSER = "src/runtime/gateways/http/parser.cpp"
# Uses C libraries, and keeps an interpreter for each thread, but stays deterministic.
_SCRIPTING = "src/agents/kvs/lua/"

# Where these may be included; everywhere else they are out of place.
_ONLY_IN = {re.compile(r"zmq(_addon)?\.hp?p?$"): "platform/zeromq",
            re.compile(r"xxh[a-z0-9]+\.h$"): "core/store"}

_FILE = re.compile(r"include/ovid/[a-z0-9_/]+\.hpp|src/[a-z0-9_/]+\.[ch]pp")

# The sources without a header, one for each program.
MAINS = ("src/app/main.cpp", "src/app/labs_main.cpp", "src/bench/main.cpp",
         "src/sdk/python/module.cpp")
# These implement the seam, an installed header, the families of agents/kvs/command.hpp, or half a class.
_NO_HEADER = re.compile(r"src/agents/legacy_json/\w+\.cpp|src/agents/kinds/agent_kinds\.cpp"
                        r"|src/agents/kvs/\w+_commands\.cpp|src/runtime/gateways/protocol/resp_dispatch\.cpp"
                        r"|src/replication/cluster/box/operator_requests\.cpp")


def check(root: pathlib.Path) -> List[Finding]:
    found: List[Finding] = []
    graph: Dict[str, List[str]] = {}
    for path in findings.files(root, ("include", "src"), ".hpp", ".cpp", ".h", ".cc", ".ipp"):
        name = findings.name(root, path)
        source = path.read_text(encoding="utf-8")
        layer = _layer(name.partition("/")[2]) if _FILE.fullmatch(name) else None
        graph[name] = [("include/" if target.startswith("ovid/") else "src/") + target
                       for _, target, _ in cpp_text.includes(source)]
        if layer is None:
            found.append(Finding(name, 1, "is in no layer of test/rules/layers.py"))
            continue
        found += _misplaced(root, name)
        for line, target, angled in cpp_text.includes(source):
            if not (angled and name.startswith((_SCRIPTING, _HTTP_PARSER))):
                found += (Finding(name, line, what) for what in _wrong(layer, target, angled))
        if layer in _PURE and not name.startswith((_CHECKS, _SCRIPTING)):
            code = cpp_text.code(source)
            found += (Finding(name, cpp_text.line_of(code, hit.start()),
                              f"`{hit.group().rstrip('(:{; ')}` in {layer}, which is below the "
                              "platform") for hit in _IMPURE_NAMES.finditer(code))
    return found + [Finding(cycle[0], 1, "includes itself: " + " -> ".join(cycle))
                    for cycle in _cycles(graph)]


def _layer(included_as: str) -> "str | None":
    for public, private in _PUBLIC.items():
        included_as = included_as.replace(public, private)
    layers = [layer for layer in MAY_INCLUDE if included_as.startswith(layer + "/")]
    return None if ".." in included_as else max(layers, key=len, default=None)


def _misplaced(root: pathlib.Path, name: str) -> Iterator[Finding]:
    """A source without its header."""
    if name.endswith(".cpp") and not _NO_HEADER.fullmatch(name) and name not in MAINS:
        header = name[:-len("cpp")] + "hpp"
        places = (header.replace(f"src/{private}", f"include/{public}")
                  for public, private in _PUBLIC.items())
        if not any((root / place).is_file() for place in (header, *places)):
            yield Finding(name, 1, f"has no header {header}")


def _wrong(layer: str, target: str, angled: bool) -> Iterator[str]:
    """What is wrong with one include of a file of this layer."""
    for pattern, home in _ONLY_IN.items():
        if pattern.match(target) and layer != home:
            yield f"<{target}> in {layer}: it belongs to {home} alone"
            return
    other = _layer(target)
    if other is None:
        if not angled:
            yield f'"{target}": write it as "<layer>/x.hpp", or <...> if it is not ours'
        elif (layer in _PURE and _IMPURE_HEADERS.match(target)
              and not any(pattern.match(target) for pattern in _ONLY_IN)):
            yield f"<{target}> in {layer}, which is below the drivers"
        return
    if angled:
        yield f'<{target}>: own headers are included as "{target}"'
    below = {"core/base", *MAY_INCLUDE[layer]}
    if other != layer and other not in below and (layer, target) not in _EXCEPTIONS:
        allowed = ", ".join(sorted(below))
        yield f'"{target}": {layer} may not include {other}; the layers below it are: {allowed}'


def _cycles(graph: Dict[str, List[str]]) -> Iterator[List[str]]:
    """Every ring of includes, once, beginning and ending with the same file."""
    done: Set[str] = set()

    def walk(name: str, way: List[str]) -> Iterator[List[str]]:
        if name in way:
            yield way[way.index(name):] + [name]
        elif name in graph and name not in done:
            for target in graph[name]:
                yield from walk(target, way + [name])
            done.add(name)

    for name in graph:
        yield from walk(name, [])


if __name__ == "__main__":
    findings.run(check, __doc__)
