"""Makes the fixtures of a commit: OVID=ITS_PROGRAM python3 make_fixtures.py test/compat/COMMIT

The replies asserted here are that commit's, including refusals and a crash that were fixed later.
Committed fixtures are never regenerated."""
import json
import pathlib
import sys
import tarfile
import time

from fixtures import CLIENT, REPLICAS, SECOND_CLIENT, ask_lab, settle, start_lab
from support import configurations, isolate, wait_until
from support.cluster import CONFIGURATION, Cluster

DIFFERS = "Not changed: the value is another one"
FULL = "the store is full: it holds 33554432 bytes"
MISSING = "No such entry"


class Store:
    """A running store, and a model of what it has acknowledged."""

    def __init__(self, cluster, replicated):
        self.cluster, self.values = cluster, {}
        clients = [CLIENT, SECOND_CLIENT]
        cluster.configure(configurations.replicated_store(clients, REPLICAS) if replicated
                          else configurations.single_store(clients, REPLICAS[0]))
        cluster.start(*clients, *(REPLICAS if replicated else REPLICAS[:1]))
        self.put("first", "1")

    def expect(self, request, reply, client=CLIENT):
        actual = self.cluster.ask(client, request)
        assert actual == reply, (request[:80], actual[:80])

    def put(self, key, value, client=CLIENT):
        self.expect(f"put {key} {value}", "ok", client)
        self.values[key] = value

    def write_ambiguous_text(self):
        """Requests that a grammar with quoting or collapsed blanks would read differently."""
        for key, value in {
                "quoted": '"a b"', "single": "'a b'", "unbalanced": '"a', "empty": '""',
                "backslash": r"C:\new\table\x41\\", "escaped": r'"a\nb\"c"', "leading": "  a",
                "double": "a  b", "trailing": "a  ", "tab": "a\tb", "unicode": "значение",
                "netstring": "3:abc,", '"key"': "v", "words": "a b", "word": "a", "swap": '"a',
                "gone": "1"}.items():
            self.put(key, value)
        self.expect('cas words "a b" changed', DIFFERS)
        self.expect('cas word "a" changed', DIFFERS)
        self.expect("cas word b changed", DIFFERS, SECOND_CLIENT)
        self.expect("cas absent a b", MISSING)
        self.expect('delete "word"', MISSING)
        self.expect('cas swap "a  b" c', "ok")
        self.values["swap"] = ' b" c'
        self.expect("delete gone", "ok")
        del self.values["gone"]

    def fill(self):
        """Leaves about 3000 bytes free."""
        for index in range(33):
            self.put(f"large{index}", "x" * 1_000_000)
        self.put("padding", "p" * 530_000)
        self.put("shrunk", "s" * 10_000)
        self.put("swapped", "s" * 10_000)

    def overflow(self):
        self.expect("put shrunk " + "t" * 9000, FULL)
        self.expect(f"cas swapped {'s' * 10_000} {'t' * 9000}", FULL)
        self.expect("put extra " + "t" * 9000, FULL)

    def finish(self):
        """Checks the model against the release, and stops all boxes."""
        expected = {f"get {key}": value for key, value in self.values.items()}
        expected["list"] = " ".join(sorted(self.values))
        for request, reply in expected.items():
            self.expect(request, reply)
        time.sleep(1)  # followers learn the last decisions from a heartbeat
        self.cluster.stop(*self.cluster.processes)
        return expected


def dump(cluster):
    return cluster.run("data", "ovid-data", "--dump").stdout


def store(cluster, replicated=False, full=False, lagging=False):
    kvs = Store(cluster, replicated)
    if full:
        kvs.fill()
    if lagging:
        time.sleep(2)
        cluster.kill(REPLICAS[2])
    kvs.write_ambiguous_text()
    if full:
        kvs.overflow()
    expected = kvs.finish()
    assert not full or "put shrunk ttt" in dump(cluster), "the refused write is still in the log"
    return expected


def truncated(cluster):
    kvs = Store(cluster, replicated=True)
    kvs.write_ambiguous_text()
    for index in range(1500):
        kvs.put("filler", f"{index}" + "x" * 4000)
        time.sleep(0.002)
    expected = kvs.finish()
    assert "put first" not in dump(cluster), "the first slots are truncated"
    return expected


def stuck(cluster):
    """On restart, replicas batch the last two requests into an oversized message and exit."""
    kvs = Store(cluster, replicated=True)
    kvs.put("small", "x" * 20_000, SECOND_CLIENT)
    kvs.put("large", "y" * 1_040_000)
    expected = kvs.finish()
    cluster.start(*REPLICAS)
    wait_until(lambda: sum(each.poll() == 1 for each in cluster.processes.values()) >= 2,
               "a majority to exit")
    return expected


def roster_and_version_2(cluster):
    kvs = Store(cluster, replicated=True)
    kvs.put("words", "a b")
    kvs.expect(r'cas words "a b" c:\new d', "ok")
    kvs.values["words"] = r"c:\new d"
    expected = kvs.finish()
    assert "roster" in dump(cluster) and "v2 cas" in dump(cluster)
    return expected


def paxos_lab(cluster):
    masters = start_lab(cluster, "paxos")
    texts = ["first", 'two  "words"', "back\\slash", "last"]
    for number, text in enumerate(texts):
        assert ask_lab(masters[number % 3], f"msg {number} {text}").startswith("ack ")
    settle(masters)
    return {"get chatLog": "chatLog " + ",".join(texts)}


def three_phase_commit(cluster):
    masters = start_lab(cluster, "three-phase-commit")
    filler = "x" * 2000
    for request in ["add early url0", *[f"add {filler} url"] * 50, f"delete {filler}",
                    "add song url1", "add song url2", 'add "quoted" a\\b']:
        assert ask_lab(masters[0], request) == "ack commit"
    masters[1].send("vote NO")
    settle(masters)
    assert ask_lab(masters[0], "add aborted url3") == "ack abort"
    cluster.kill(*cluster.processes)
    assert " checkpoint " in dump(cluster)
    return {"get early": "resp url0", "get song": "resp url2", 'get "quoted"': "resp a\\b",
            f"get {filler}": "resp NONE", "get aborted": "resp NONE"}


def recording(cluster):
    cluster.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    kvs = Store(cluster, replicated=False)
    kvs.write_ambiguous_text()
    cluster.kill(REPLICAS[0])
    cluster.start(REPLICAS[0])
    kvs.finish()
    assert cluster.run("linearizable", "run", "--history", "history").returncode == 0
    history = (cluster.directory / "history").read_text().splitlines()
    return {"show": cluster.run("show", "run").stdout.splitlines(),
            "history": [json.loads(line) for line in history]}


def anonymous(member):
    member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", 0
    return member


def make(name, write, **options):
    with Cluster() as cluster:
        expected = write(cluster, **options)
        cluster.stop(*cluster.processes)
        (cluster.directory / "expected.json").write_text(json.dumps(expected, indent=1))
        with tarfile.open(pathlib.Path(sys.argv[1], name + ".tar.xz"), "w:xz", preset=1) as archive:
            for entry in ("expected.json", CONFIGURATION, "ovid-data", "run"):
                if (cluster.directory / entry).exists():
                    archive.add(cluster.directory / entry, entry, filter=anonymous)


if __name__ == "__main__":
    isolate()
    if pathlib.Path(sys.argv[1]).name == "259cc9a":
        make("roster-and-version-2", roster_and_version_2)
        sys.exit()
    make("kvs", store)
    make("recording", recording)
    make("paxos-lab", paxos_lab)
    make("three-phase-commit", three_phase_commit)
    make("replicated-lagging", store, replicated=True, lagging=True)
    make("replicated-stuck", stuck)
    make("replicated-truncated", truncated)
    make("kvs-full", store, full=True)
    make("replicated-full-lagging", store, replicated=True, full=True, lagging=True)
