"""Lists the interface of a release, one fact per line:

    OVID=ITS_PROGRAM python3 interface.py ITS_CHECKOUT > COMMIT/interface.txt

A later release may add facts but never remove one."""
import contextlib
import http.client
import json
import pathlib
import re
import subprocess
import sys

import support
from support import TIMEOUT, isolate, wait_until
from support.cluster import Cluster


def help_of(*command):
    for flag in ("--help-all", "--help"):
        result = subprocess.run([*command, flag], capture_output=True, text=True)
        if result.returncode == 0:
            return result.stdout
    raise AssertionError(result)


def options():
    names = re.findall(r"^  ([a-z-]+)  ", help_of(support.OVID), re.MULTILINE)
    commands = {name: [support.OVID, name] for name in names if not name.startswith("-")}
    for name, command in {**commands, "ovid-bench": [support.OVID + "-bench"]}.items():
        for flags, choices in re.findall(r"^  ((?:-\w, ?)?--[\w-]+)(?: ([\w-]+\|[\w|-]+))?",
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
    yield from ("metric " + each for each in re.findall(r"# TYPE (ovid_.*)", page))
    for name, labels in re.findall(r"^(ovid_\w+)\{(.*)\}", page, re.MULTILINE):
        yield f"metric {name} {{{','.join(sorted(re.findall('([a-z_]+)=', labels)))}}}"


if __name__ == "__main__":
    isolate()
    facts = {*options(), *events(pathlib.Path(sys.argv[1])), *json_fields(), *metrics()}
    print("\n".join(sorted(facts)))
