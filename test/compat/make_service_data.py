"""Makes those fixtures of release 0.8.0 that no other script here makes:

    OVID=ITS_PROGRAM PYTHONPATH=ITS_PACKAGE:.. python3 make_service_data.py DIR PROJECTS

PROJECTS has the directories `python`, `go` and `js`, whose sources are in the archives that this
writes, and the program `mesh`, which is DIR/mesh.cc linked with that release's library. The
generator of 0.7.0 is in commit fcc44f88.

The replies asserted here are that release's. Committed fixtures are never regenerated."""
import json
import lzma
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

from make_service_fixture import anonymous
from mesh_peer import BASE_PORT, zmq
from services import (CENTURY, TRACE_ID, TRACEPARENT, contents, ended_workflows, entities, history,
                      history_fields, post, request, result_fields, status_fields,
                      use_python_package)
from support import configurations, isolate, wait_until
from support.service import Service
from support.service_case import apply

RELEASE, PROJECTS = (pathlib.Path(each).resolve() for each in sys.argv[1:])
OPEN_KINDS = "held plain pending delayed".split()
OUTCOMES = "completed refused cancelled timed_out terminated".split()


def write_facts(name, facts):
    (RELEASE / name).write_text("\n".join(sorted(facts)) + "\n")


def with_zones(settings, agent):
    settings["boxes"] = {box: {"address": address, "zone": "zone_" + box}
                         for box, address in settings["boxes"].items()}
    settings["agents"][agent]["leader_zone"] = "zone_a"
    return settings


def settings(language, boxes):
    def listen(first_port):
        return {box: f"127.0.0.1:{first_port + index}" for index, box in enumerate(boxes)}

    kind = {"python": "python:visits", "go": "worker:./visits", "js": "worker:visits.mjs"}[language]
    attributes = {"handler_seconds": 60, "drain_seconds": 1, "capacity_margin": 8 << 20,
                  "history_capacity": 4 << 20}
    return with_zones({
        "name": "visits", "environment": {"TZ": "UTC"}, "boxes": listen(5101),
        "agents": {"it": {"type": kind, "replicas": len(boxes), "shards": 2, "attrs": attributes}},
        "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen(8081)}}}, "it")


def make(name, write, settings, language=None):
    if (RELEASE / f"{name}.tar.xz").exists():
        return
    with Service(settings) as service:
        service.environment["TMPDIR"] = str(service.directory)
        if language:
            shutil.copytree(PROJECTS / language, service.directory, dirs_exist_ok=True)
        if language in ("go", "js"):
            service.check("new", "--update")
        if language == "go":
            subprocess.run(["go", "build", "-trimpath"], cwd=service.directory, check=True)
        (service.directory / "expected.json").write_text(json.dumps(write(service), indent=1))
        with tarfile.open(RELEASE / f"{name}.tar.xz", "w:xz", preset=9) as archive:
            for pattern in ("expected.json", service.file, "ovid-data", "*.backup", "run",
                            "sim.ovr", "bug.*", "*.py", "*.go", "go.mod", "third_party", "*.mjs",
                            "package.json", "*.tgz", "node_modules"):
                for path in service.directory.glob(pattern):
                    archive.add(path, path.name, filter=anonymous)


def find_bug(service, *options):
    service.check("explore", service.file, "--exhaustive")
    service.environment["VISITS_BUG"] = "1"
    found = service.run("explore", service.file, "--exhaustive", *options)
    assert found.returncode == 1 and "planted bug" in found.stdout, found
    del service.environment["VISITS_BUG"]


def succeed(path, **arguments):
    """Calls a method within the trace."""
    reply = request("POST", path, json.dumps(arguments), {"traceparent": TRACEPARENT})
    assert reply[0] == 200, (path, reply)


def leave_workflows(service, place):
    def kinds(action, condition=bool):
        return sorted(each["entity"]["key"].removeprefix(place).removeprefix("-")
                      for each in entities(service, action)
                      if each["entity"]["key"].startswith(place) and condition(each))

    for kind in *OPEN_KINDS, *OUTCOMES:
        succeed(f"/Visit/{place}-{kind}/start", kind=kind)
    succeed(f"/Visit/{place}-cancelled/cancel")
    entities(service, "terminate", f"Visit/{place}-terminated", "--yes")
    succeed(f"/Desk/{place}/begin")
    succeed(f"/Visit/{place}-pending/close")
    for kind in "held", "pending":
        succeed(f"/Desk/{place}-{kind}/tell")
    wait_until(lambda: kinds("parked") == ["+", "held", "pending"], "the events to be parked")
    succeed(f"/Visit/{place}-pending/go")
    assert request("POST", f"/Visit/{place}-held/note", '{"text": "paid"}')[0] == 503
    service.check("entities", service.file, "it", "drop", f"Visit/{place}-held", "--yes")
    wait_until(lambda: kinds("workflows") == sorted(OPEN_KINDS) and not kinds("sends")
               and kinds("tasks") == kinds("tasks", lambda each: each["failures"]) == ["delayed"],
               "the workflows to stall")
    wait_until(lambda: kinds("parked") == ["+", "pending", "pending"], "the timeout of the race")
    histories = {key: history(service, key)
                 for key in (f"{place}-{kind}" for kind in (*OUTCOMES, "refused+"))}
    assert [each["outcome"] for each in histories.values()] == [*OUTCOMES, "completed"], histories
    assert all(each["has_history"] and each["trace_id"] == TRACE_ID for each in histories.values())
    return histories


def visits(service):
    """The same work is in the snapshots of a restore, and in the logs that follow them."""
    find_bug(service, "--save", "bug.schedule")
    service.start_all()
    histories = leave_workflows(service, "snapshot")
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.check("restore", service.file, "it", "it.backup", "--delete-data")
    service.check("resume", service.file, "it")
    service.wait_healthy()
    histories |= leave_workflows(service, "log")
    service.check("backup", service.file, "it", "-o", "it.backup")
    wait_until(lambda: ended_workflows(service).total() == len(histories), "the counts of ends")
    ends = ended_workflows(service)
    service.kill(*service.processes)
    return {"unix_time": round(time.time()), "histories": histories, "ends": ends}


def finished_visits(service):
    """Returns the fields of one box whose work has all ended, as it has in the test."""
    service.start_all()
    for kind in "completed", "refused", "timed_out":
        succeed(f"/Visit/log-{kind}/start", kind=kind)
    wait_until(lambda: ended_workflows(service).total() == 4, "the counts of ends")
    wait_until(lambda: not entities(service, "sends"), "the child's reply to be confirmed")
    return history_fields(service)


def recording(service):
    """Records a real run, a simulated one and a counterexample."""
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    succeed("/Visit/a/start", kind="plain")
    assert post("/Visit/a/note", text="won")[0] == 200
    assert request("GET", "/Visit/a/result?wait=60") == (200, "won")
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "2", "--faults", "none",
                  "--record", "sim.ovr")
    find_bug(service, "--record", "bug.ovr")
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "bug.ovr")}


def write_collections(redis, place):
    """Each type has collections that are packed, that have outgrown that, and that have shrunk."""
    for name, size, kept in ("one", 1, 1), ("small", 9, 9), ("large", 300, 300), ("shrunk", 300, 2):
        items = [f"item{index}" for index in range(size)]
        key = f"{place}:{name}:".__add__
        redis("RPUSH", key("list"), *items)
        redis("SADD", key("set"), *items)
        redis("HSET", key("hash"), *(word for each in items for word in (each, each + "\0")))
        redis("ZADD", key("zset"), *(word for index, each in enumerate(items)
                                     for word in (index / 4 - 1, each)))
        if kept < size:
            redis("LTRIM", key("list"), 0, kept - 1)
            for verb, kind in ("SREM", "set"), ("HDEL", "hash"), ("ZREM", "zset"):
                redis(verb, key(kind), *items[kept:])
    redis("EXPIRE", f"{place}:small:hash", CENTURY)


def packed(service):
    """A restore and a purge write the snapshots. The logs have zones and a rebalancing."""
    service.start_all()
    write_collections(service.redis("a"), "snapshot")
    service.check("backup", service.file, "kv", "-o", "kv.backup")
    service.check("restore", service.file, "kv", "kv.backup", "--delete-data")
    service.check("purge", service.file)
    apply(service, with_zones(service.settings(), "kv"), "--rebalance")
    redis = service.redis("a")
    write_collections(redis, "log")
    entries = contents(redis)
    service.check("backup", service.file, "kv", "-o", "kv.backup")
    wait_until(lambda: all(replica["lag"] == 0 for group in service.status()["groups"]
                           for replica in group["replicas"]), "every replica to catch up")
    service.kill(*service.processes)
    return entries


def mesh_session():
    """Relays a session of two nodes, and returns the frames that node 1 has sent. That node starts
    first, so that its first greeting echoes nothing."""
    def start(mode, base_port):
        return subprocess.Popen([PROJECTS / "mesh", mode, str(base_port)])

    other_port, recorded, relays, poller = BASE_PORT + 100, [], {}, zmq.Poller()
    context = zmq.Context()
    for source, target in (other_port, BASE_PORT), (BASE_PORT + 1, other_port + 1):
        router, dealer = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
        router.bind(f"tcp://127.0.0.1:{source}")
        dealer.connect(f"tcp://127.0.0.1:{target}")
        poller.register(router, zmq.POLLIN)
        relays[router] = dealer, recorded if source == other_port else []
    sender, receiver = start("send", other_port), None
    while sender.poll() is None:
        for router, _ in poller.poll(100):
            _, *frames = router.recv_multipart()
            dealer, kept = relays[router]
            dealer.send_multipart(frames)
            kept.append([each.hex() for each in frames])
            receiver = receiver or start("echo", BASE_PORT)
    receiver.kill()
    receiver.wait()
    context.destroy(linger=0)
    assert sender.returncode == 0
    return recorded


def make_0_8():
    if not (session := RELEASE / "mesh-session.json.xz").exists():
        session.write_bytes(lzma.compress(json.dumps(mesh_session(), indent=1).encode()))
    for language in "python", "js", "go":
        make("application-" + language, visits, settings(language, "abc"), language)
    make("service-recording", recording, settings("python", "a"), "python")
    make("packed", packed, configurations.store_service(shards=3))
    with Service(settings("js", "a")) as service:
        shutil.copytree(PROJECTS / "js", service.directory, dirs_exist_ok=True)
        service.check("new", "--update")
        write_facts("visits.txt", finished_visits(service))
    write_facts("status.txt", status_fields())
    with tempfile.TemporaryDirectory() as scratch:
        use_python_package(scratch)
        write_facts("results.txt", result_fields("python"))


if __name__ == "__main__":
    isolate()
    make_0_8()
