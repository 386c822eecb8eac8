"""Lists the interface of a release, one fact per line:

    export OVID=ITS_PROGRAM PYTHONPATH=ITS_PACKAGE:..
    python3 interface.py ITS_CHECKOUT > COMMIT/interface.txt

A later release may add facts but never remove one."""
import contextlib
import http.client
import importlib
import inspect
import json
import pathlib
import re
import subprocess
import sys

import support
from support import TIMEOUT, configurations, isolate, wait_until
from support.cluster import Cluster
from support.service import Service

CONSTRUCTED_BY_OVID = {"ApplicationClient", "AsyncApplicationClient", "AsyncStream", "Caller",
                       "Cluster", "Entity", "Handle", "Invocation", "Keys", "Message", "Started",
                       "Stream", "Table", "Workflow", "WorkflowStatus", "World"}
OPAQUE = {"TaskFunction"}  # Only Ovid uses their members.
MAELSTROM_NODE = pathlib.Path(__file__).resolve().with_name("25aac058") / "examples/node.py"


def help_of(*command):
    for flag in ("--help-all", "--help"):
        result = subprocess.run([*command, flag], capture_output=True, text=True)
        if result.returncode == 0:
            return result.stdout
    raise AssertionError(result)


def options():
    names = re.findall(r"^  ([a-z-]+)  ", help_of(support.OVID), re.MULTILINE)
    commands = {name: [support.OVID, name] for name in names if not name.startswith("-")}
    commands |= {f"ovid-labs {name}": [support.OVID + "-labs", name]
                 for name in ("node", "chat", "watch")}
    for name, command in {**commands, "ovid-bench": [support.OVID + "-bench"]}.items():
        for flags, choices in re.findall(r"^  ((?:-[\w-]+, ?)*--[\w-]+)(?: ([\w-]+\|[\w|-]+))?",
                                         help_of(*command), re.MULTILINE):
            for flag in re.split(", ?", flags):
                yield f"option {name} {flag}"
                yield from (f"option {name} {flag} {each}" for each in choices.split("|") if each)


def events(checkout):
    """Read from their declarations, because no short run provokes every kind of event."""
    for header in [*checkout.glob("src/**/observe/*.hpp"), *checkout.glob("include/*/observe/*")]:
        for kind, body in re.findall(r'kName = "(\w+)"(.*?)\n};', header.read_text(), re.DOTALL):
            yield f"event {kind}"
            yield from (f"event {kind} {field}" for field in re.findall(r'\bf\("(\w+)"', body))


def headers(checkout):
    include = checkout / "include"
    return (f"header {path.relative_to(include)}" for path in include.glob("ovid/**/*.hpp"))


def parameters(name, function):
    for index, each in enumerate(inspect.signature(function).parameters.values()):
        if each.name == "self":
            continue
        yield f"python {name}({each.name})"
        if each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD):
            yield f"python {name}({each.name}) at {index}"
        if each.default is not each.empty:
            yield f"python {name}({each.name}) optional"


def python_package():
    """The exported names, the public members of the classes, and the parameters of both."""
    package = importlib.import_module("ovid")
    for name in package.__all__:
        value = getattr(package, name)
        members = {name: value}
        for base in reversed(getattr(value, "__mro__", ())):
            if base.__module__.startswith("ovid") and name not in OPAQUE:
                declared = dict.fromkeys(inspect.get_annotations(base)) | dict(vars(base))
                members |= {f"{name}.{each}": getattr(base, each, None) for each in declared
                            if not each.startswith("_")
                            or (each == "__init__" and name not in CONSTRUCTED_BY_OVID)}
        for path, member in members.items():
            yield f"python {path}"
            if inspect.isfunction(member):
                yield from parameters(path, member)


def sdk_of(checkout):
    """The directory that has `go` and `js`. Up to release 0.6.0, that is `src` itself."""
    return checkout / "src/sdk" if (checkout / "src/sdk").is_dir() else checkout / "src"


def go_library(checkout):
    """The exported functions, types and methods, and the fields of the structs."""
    text = "".join(path.read_text() for path in sdk_of(checkout).glob("go/ovid/*.go")
                   if not path.name.endswith("_test.go"))
    for owner, name in re.findall(r"^(?:func|type|var) (?:\(\w+ \*?([A-Z]\w*)\S*\) )?([A-Z]\w*)",
                                  text, re.MULTILINE):
        yield f"go {owner}.{name}" if owner else f"go {name}"
    for owner, body in re.findall(r"^type ([A-Z]\w*).* struct \{\n((?s:.*?))^\}", text,
                                  re.MULTILINE):
        for names in re.findall(r"^\t([A-Z]\w*(?:, \w+)*)", body, re.MULTILINE):
            yield from (f"go {owner}.{name}" for name in names.split(", "))


def javascript_library(checkout):
    """The exported names, and the public members of the classes."""
    script = """
        for (const [name, value] of Object.entries(await import(process.argv[1]))) {
          console.log(`javascript ${name}`);
          for (const member of Object.getOwnPropertyNames(value.prototype ?? {}))
            if (!/^(_|constructor$)/.test(member)) console.log(`javascript ${name}.${member}`);
        }"""
    library = (sdk_of(checkout) / "js/ovid.mjs").resolve().as_uri()
    return subprocess.check_output(["node", "--input-type=module", "-e", script, library],
                                   text=True).splitlines()


def redis_commands():
    with Service(configurations.store_service("a")) as service:
        service.start_all()
        return [f"redis {name.upper()}" for name in service.redis("a")("COMMAND", "LIST")]


def features():
    listing = subprocess.check_output([support.OVID, "features"], text=True)
    return dict(re.findall(r"^([\w-]+) +(yes|no) ", listing, re.MULTILINE))


def maelstrom_keys():
    """The result and the files of `ovid maelstrom test`, and the keywords in those that are EDN."""
    with Cluster() as cluster:
        result = cluster.run("maelstrom", "test", "-w", "unique-ids", "--bin", MAELSTROM_NODE,
                             "--seed", "1", "--node-count", "1", "--time-limit", "1", "--rate",
                             "20", "--json")
        yield from (f"maelstrom --json {name}" for name in json.loads(result.stdout))
        latest = (cluster.directory / "store/latest").resolve()
        for path in latest.rglob("*.*"):
            yield f"maelstrom {path.relative_to(latest)}"
            if path.suffix == ".edn":
                yield from (f"maelstrom {path.name} {keyword}"
                            for keyword in re.findall(r":[a-z][\w?-]*", path.read_text()))


def fields(path, value):
    if isinstance(value, dict):
        for name, member in value.items():
            yield from fields(f"{path}.{name}", member)
    elif isinstance(value, list):
        for element in value:
            yield from fields(path + "[]", element)
    else:
        yield f"json {path} {'number' if type(value) in (int, float) else type(value).__name__}"


def start_nodes(cluster):
    """Nodes 0 and 1 of three."""
    for node in range(2):
        cluster.spawn(str(node), "node", str(node), "3", str(10000 + node), "--log-format", "json")
    master = cluster.connect(10000)
    wait_until(lambda: master.ask("alive") == "alive 0,1", "the nodes to connect")


def json_fields():
    with Cluster() as cluster:
        start_nodes(cluster)
        yield from fields("doctor", json.loads(cluster.run("doctor", "--json").stdout))
        watched = cluster.run("watch", "0", "--json", "--kind", "figures_of_link", "--count", "1")
        yield from fields("watch", json.loads(watched.stdout))
        cluster.stop("0")
        yield from fields("log", json.loads(re.search(".*session_began.*", cluster.log("0"))[0]))


def scrape():
    connection = http.client.HTTPConnection("127.0.0.1", 9600, timeout=TIMEOUT)
    with contextlib.closing(connection):
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()


def metrics():
    """Nothing if the program was built without them."""
    with Cluster() as cluster:
        start_nodes(cluster)
        cluster.spawn("metrics", "metrics", "--nodes", "3")
        if "built without" in wait_until(lambda: cluster.log("metrics"), "the exporter"):
            return
        wait_until(lambda: 'ovid_outage_seconds{node="0"' in scrape(), "the first report")
        cluster.kill("1")
        wait_until(lambda: "ovid_detection_seconds_count" in scrape(), "a detected failure")
        page = scrape()
    with Service(configurations.store_service("a")) as service:
        service.start_all()
        service.spawn("metrics", "metrics", service.file)
        wait_until(lambda: service.log("metrics"), "the exporter")
        wait_until(lambda: service.call("kv", "put a b")
                   and "ovid_commit_seconds_count" in scrape(), "a commit")
        page += scrape()
    yield from metric_facts(page)


def metric_facts(page):
    yield from ("metric " + each for each in re.findall(r"# TYPE (ovid_.*)", page))
    for name, labels in re.findall(r"^(ovid_\w+)\{(.*)\}", page, re.MULTILINE):
        yield f"metric {name} {{{','.join(sorted(re.findall('([a-z_]+)=', labels)))}}}"


if __name__ == "__main__":
    isolate()
    root = pathlib.Path(sys.argv[1])
    facts = {*options(), *events(root), *headers(root), *python_package(), *redis_commands(),
             *json_fields(), *metrics(), *maelstrom_keys(), *go_library(root),
             *javascript_library(root), *("feature " + name for name in features())}
    print("\n".join(sorted(facts)))
