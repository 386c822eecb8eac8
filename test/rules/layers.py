#!/usr/bin/env python3
"""Includes only go down, sources have headers, and the layers below the drivers do no I/O.

A directory of src includes only earlier ones in ORDER, and so does a directory within its group.
MAY_INCLUDE narrows that for each layer. A file's layer is the longest key of MAY_INCLUDE that is a
prefix of its directory under src. Within _ACYCLIC, a source and its header count as one module, and
no modules depend on each other in a cycle.
"""
import pathlib
import re
from typing import Dict, Iterator, List, Set, Tuple

import cpp_text
import findings
from findings import Finding

ORDER: Dict[str, List[str]] = {
    "core": ["base", "agent", "attributes", "observe", "store", "table", "wire", "record", "link",
             "node"],
    "analysis": ["feed", "history", "transactions", "view"],
    "platform": ["disk", "zeromq", "os", "cli", "web"],
    "replication": ["paxos", "cluster", "config"],
    "labs": ["chatroom", "three_phase_commit", "paxos"],
    "agents": ["kvs", "entities", "legacy_json", "kinds"],
    "runtime": ["gateways", "workers", "operator", "server"],
    "verify": ["sim", "exec", "maelstrom", "explore"],
    "app": ["commands", "launch"],
    "sdk": ["go", "js", "mesh", "python"],
    "bench": [],
}


def _position(layer: str) -> Tuple[int, int]:
    """The files directly in a group come after its directories."""
    group, *below = layer.split("/")
    return list(ORDER).index(group), ORDER[group].index(below[0]) if below else len(ORDER[group])


def _within(directory: str, *names: str) -> Set[str]:
    return {f"{directory}/{name}" for name in names}


_NODE = _within("core", "agent", "link", "node", "observe", "store", "wire")
_AGENT = _within("core", "agent", "wire")
_KIND = {*_AGENT, "core/attributes"}
_CLUSTER = {*_within("core", "agent", "attributes", "observe", "table"), "replication/paxos"}
_LAYOUT, _MACHINE, _REPLICA, _BOX = (
    f"replication/cluster/{name}" for name in ("layout", "machine", "replica", "box"))
_CONFIG, _KVS, _ENTITIES = "replication/config", "agents/kvs", "agents/entities"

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
    _LAYOUT: _CLUSTER,
    _MACHINE: {*_CLUSTER, "core/node", _LAYOUT},
    _REPLICA: {*_CLUSTER, "core/store", _LAYOUT, _MACHINE},
    _BOX: {*_CLUSTER, "core/store", _LAYOUT, _MACHINE, _REPLICA},
    _CONFIG: {"core/attributes"},
    "replication/config/service": {*_KIND, _LAYOUT, _CONFIG},
    "labs/chatroom": _AGENT,
    "labs/three_phase_commit": _AGENT,
    "labs/paxos": {*_AGENT, "replication/paxos"},
    _KVS: {*_KIND, "analysis/history", "core/table"},
    _ENTITIES: {*_KIND, "core/observe", "core/table", _LAYOUT},
    "agents/entities/check": {*_AGENT, _LAYOUT, _ENTITIES},
    "agents/legacy_json/config": {"core/attributes", _CONFIG},
    "agents/legacy_json/replication": {*_AGENT, "replication/paxos"},
    "agents/legacy_json/kvs": {*_KIND, "analysis/history", _CONFIG, _KVS,
                               "agents/legacy_json/replication"},
    "agents/kinds/agents": _AGENT,
    "agents/kinds/examples": _KIND,
    "runtime/gateways/protocol": {*_AGENT, _LAYOUT, _KVS},
    "runtime/gateways/http": {*_AGENT, _LAYOUT, _ENTITIES, "runtime/gateways/protocol"},
    "runtime/workers/supervision": {"core/agent", _LAYOUT, _ENTITIES},
    "runtime/operator": {*_CLUSTER, "core/store", _LAYOUT, _BOX, _CONFIG, _ENTITIES, _KVS,
                         "runtime/gateways/protocol"},
    "runtime/operator/salvage": {*_CLUSTER, "core/store", _LAYOUT, _MACHINE, _REPLICA, _BOX, _KVS,
                                 "runtime/operator"},
    "sdk/mesh/membership": {"core/wire"},
    "sdk/mesh/queues": {"core/wire"},
    "sdk/mesh/bridge": {*_NODE, "sdk/mesh/membership", "sdk/mesh/queues"},
}
_DRIVERS = {"platform/disk", "platform/zeromq"}
_SIM = {"verify/sim", "verify/sim/network"}
_EXPLORE = {"verify/explore", "verify/maelstrom"}
_LEGACY = {layer for layer in _PURE if layer.startswith("agents/legacy_json/")}
_MESH = {"sdk/mesh/bridge", "sdk/mesh/membership", "sdk/mesh/queues"}
_LIBRARIES = {*_PURE, "agents/kinds"} - _LEGACY - _MESH
_BELOW_SERVER = {*_LIBRARIES, *_DRIVERS, "platform/cli", "platform/os", "runtime/gateways",
                 "runtime/workers"}
_SERVER = dict.fromkeys(_within("runtime/server", "log", "terminal"), _BELOW_SERVER)
_SERVER["runtime/server"] = {*_BELOW_SERVER, *_SERVER}  # a node and its options
_SERVER["runtime/server/security"] = {*_BELOW_SERVER, *_SERVER}
_SERVER["runtime/server/service"] = {*_BELOW_SERVER, *_SERVER}
_BELOW_COMMANDS = {*_BELOW_SERVER, *_SERVER}
_COMMANDS = {
    **dict.fromkeys(_within("app/commands", "chat", "config", "deploy", "doctor", "grid", "keys",
                            "labs", "monitor", "new", "operate"), _BELOW_COMMANDS),
    "app/commands/entities": {*_BELOW_COMMANDS, "app/commands/operate"},
    "app/commands/status": {*_BELOW_COMMANDS, "platform/web", "app/commands/entities",
                            "app/commands/operate"},
    "app/commands/inspect": {*_BELOW_COMMANDS, "app/commands/monitor"},
    "app/commands/sim": {*_BELOW_COMMANDS, *_SIM, *_EXPLORE, "verify/sim/service",
                         "app/commands/inspect"},
    "app/commands/explore": {*_BELOW_COMMANDS, *_EXPLORE, "verify/explore/stepper",
                             "app/commands/sim"},
    "app/commands/maelstrom": {*_BELOW_COMMANDS, "verify/maelstrom", "app/commands/sim"},
}
MAY_INCLUDE: Dict[str, Set[str]] = {
    **_PURE,
    "platform/disk": {"core/record", "core/store"},
    "platform/zeromq": {*_NODE, "analysis/feed", "platform/disk"},
    "platform/os": {"core/observe", *_DRIVERS},
    "platform/cli": {"core/attributes", "core/wire", "platform/os"},
    "platform/web": set(),
    "agents/legacy_json": {*_NODE, *_LEGACY, *_DRIVERS, "core/attributes", "core/record",
                           "analysis/history", _CONFIG, "labs/paxos", _KVS},
    "agents/kinds": {layer for layer in _PURE.keys() - _LEGACY
                     if not layer.startswith(("runtime/", "sdk/"))},
    "runtime/gateways": {*_KIND, *_DRIVERS, _LAYOUT, "runtime/gateways/http",
                         "runtime/gateways/protocol"},
    "runtime/workers": {*_KIND, *_DRIVERS, "platform/os", _LAYOUT, _CONFIG, _ENTITIES,
                        "runtime/workers/supervision"},
    **_SERVER,
    "verify/sim/network": {"core/link", "core/wire"},
    "verify/sim": {*_NODE, "core/record", "verify/sim/network"},  # with its checkers and faults
    "verify/sim/service": {*_LIBRARIES, *_SIM},
    "verify/exec": {"platform/os", "verify/sim/network"},
    "verify/maelstrom": {*_LIBRARIES, *_SIM, "platform/os", "verify/exec"},
    "verify/explore": {*_LIBRARIES, *_SIM, "runtime/workers", "verify/sim/service"},
    "verify/explore/stepper": {"core/agent", "core/observe", "analysis/view", "platform/web",
                               "verify/explore"},
    **_COMMANDS,
    "app/launch": {*_BELOW_COMMANDS, "app/commands/chat", "app/commands/monitor"},
    "app": {*_BELOW_COMMANDS, *_SIM, *_EXPLORE, *_COMMANDS, "platform/web",
            "verify/explore/stepper", "app/launch"},
    "sdk/mesh": {*_NODE, *_DRIVERS, *_MESH, "platform/os"},
    "sdk/python": {*_BELOW_COMMANDS, *_EXPLORE, "app", "app/commands/explore", "app/commands/sim",
                   "sdk/mesh"},
    "bench": {*_BELOW_COMMANDS, "app", "sdk/mesh"},
}

# The only way into legacy_json, open to the layers above it.
SEAM = "agents/legacy_json/interface.hpp"
_ABOVE_LEGACY = ("agents/kinds", "runtime/server", "verify/sim/service", "app")

# Installed headers keep their paths. This is where they belong under src.
_PUBLIC = {"ovid/agent/peers": "core/attributes/peers", "ovid/mesh": "sdk/mesh/mesh",
           "ovid/agent/": "core/agent/", "ovid/base/": "core/base/",
           "ovid/config/": "core/attributes/", "ovid/app/program": "app/program",
           "ovid/app/agent_kinds": "core/attributes/agent_kinds"}

# Single headers that a layer may include although they are above it.
_EXCEPTIONS = {
    ("sdk/mesh/bridge", "ovid/mesh.hpp"),
    ("sdk/mesh/queues", "ovid/mesh.hpp"),  # It has the events and the options.
    ("app/commands/doctor", "app/options.hpp"),  # parses the command lines of running nodes
    *((layer, SEAM) for layer in MAY_INCLUDE
      if layer not in _PURE and layer.startswith(_ABOVE_LEGACY)),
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

_ACYCLIC = "src/agents/entities/"

# The sources without a header, one for each program.
MAINS = ("src/app/main.cpp", "src/app/labs_main.cpp", "src/bench/main.cpp",
         "src/sdk/python/mesh_module.cpp", "src/sdk/python/module.cpp")
# These implement the seam, an installed header, the families of the store's commands, or half a
# class.
_NO_HEADER = re.compile(r"src/agents/legacy_json/\w+\.cpp|src/agents/kinds/agent_kinds\.cpp"
                        r"|src/agents/kvs/\w+_commands\.cpp"
                        r"|src/runtime/gateways/protocol/resp_dispatch\.cpp"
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
    found += (Finding(cycle[0], 1, "includes itself: " + " -> ".join(cycle))
              for cycle in _cycles(graph))
    return found + [Finding(cycle[0], 1, "is in a cycle of modules: " + " -> ".join(cycle))
                    for cycle in _cycles(_modules(graph))]


def _modules(graph: Dict[str, List[str]]) -> Dict[str, List[str]]:
    """Returns the graph of _ACYCLIC, in which each header also has the includes of its source."""
    return {name: [target for part in (name, name[:-len("hpp")] + "cpp")
                   for target in graph.get(part, []) if target != name]
            for name in graph if name.startswith(_ACYCLIC) and name.endswith(".hpp")}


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
    if other == layer or (layer, target) in _EXCEPTIONS:
        return
    if _position(other) > _position(layer):
        yield f'"{target}": {layer} may not include {other}, which comes later in the order'
    elif other not in below:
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
