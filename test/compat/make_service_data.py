"""Makes those fixtures of release 4413bac that no other script here makes:

    OVID=ITS_PROGRAM PYTHONPATH=ITS_PACKAGE python3 make_service_data.py PROGRAM_CPP_BUILT_WITH_IT

The replies asserted here are that release's. Committed fixtures are never regenerated."""
import json
import os
import shutil
import sys
import tarfile
import tempfile
import time

from make_fixtures import anonymous
from services import RELEASE, program_settings, status_fields, use_python_package
import support
from support import configurations, isolate, wait_until
from support.resp import ReplyError
from support.service import Service

CAPACITY = 20_000  # bytes per shard
# These reach the log through the gateway. Keys with {t} share a shard.
REFUSED = [
    ["SET", "k", "v", "EX", 9],
    ["SET", "{t}kept", "v", "EX", 9],
    ["SET", "{t}kept", "v", "PX", 1],
    ["SET", "{t}kept", "v", "EXAT", 4_000_000_000],
    ["SET", "{t}lock", "v", "NX", "PX", 100_000_000_000],
    ["INCR", "{t}kept"],
]
# The gateway rejects these itself. They reach the log in a transaction that `ovid call` sends.
UNKNOWN = [
    ["HSET", "{t}hash", "field", "v"],
    ["LPUSH", "{t}list", "v"],
    ["SADD", "{t}set", "v"],
    ["ZADD", "{t}sorted", 1, "v"],
    ["SETEX", "{t}expiring", 100_000_000, "v"],
    ["PEXPIRE", "{t}kept", 1],
    ["RENAME", "{t}kept", "{t}renamed"],
    ["GETSET", "{t}kept", "v"],
    ["SELECT", 1],
]


def encoded(*commands):
    return "".join(f"*{len(command)}\r\n"
                   + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in command)
                   for command in commands)


def refuse_commands(service, redis, entries):
    assert all(isinstance(reply, ReplyError) for reply in redis.pipeline(REFUSED))
    for command in UNKNOWN:
        for commands in ([command], [["MULTI"], ["SET", "{t}partial", "v"], command, ["EXEC"]]):
            assert service.call("kv", encoded(*commands)).startswith("-ERR"), commands
    # A syntax error at run time does not undo the rest of its transaction.
    deleted, refused = redis.pipeline(
        [["MULTI"], ["DEL", "{t}old"], ["SET", "{t}new", "v", "EX", 9], ["EXEC"]])[-1]
    assert deleted == 1 and isinstance(refused, ReplyError)
    del entries["{t}old"]


def overflow(service, redis, entries):
    """Fills one shard to the last byte, so that any change in the accounting shows."""
    filler = ""
    for size in (2 ** exponent for exponent in range(15, -1, -1)):
        if not isinstance(redis.pipeline([["APPEND", "{t}filler", "x" * size]])[0], ReplyError):
            filler += "x" * size
    for command in (["SET", "{t}extra", "v"], ["APPEND", "{t}kept", "!"], ["INCR", "{t}count"],
                    ["MSET", "{t}kept", "new", "{t}extra", "v"]):
        assert str(redis.pipeline([command])[0]).startswith("OOM"), command
    assert "full" in service.call("kv", "put {t}text v")
    assert str(redis.pipeline([["MULTI"], ["DEL", "{t}kept"], ["SET", "{t}extra", "v" * 99],
                               ["EXEC"]])[-1]).startswith("OOM")
    redis("SET", "{t}same", "after")
    entries.update({"{t}filler": filler, "{t}same": "after"})


def refused(service):
    """Box c, if there is one, is down while the commands are refused."""
    service.start_all()
    redis = service.redis("a")
    entries = {f"key{index}": str(index) for index in range(50)}
    entries.update({"{t}kept": "old", "{t}old": "old", "{t}same": "first", "{t}room": "r" * 999})
    for key, value in entries.items():
        redis("SET", key, value)
    if "c" in service.processes:
        time.sleep(1)
        service.kill("c")
        wait_until(lambda: all(group["leader"] in ("a", "b")
                               for group in service.status()["groups"]), "new leaders")
    refuse_commands(service, redis, entries)
    overflow(service, redis, entries)
    redis("DEL", "{t}room")
    del entries["{t}room"]
    assert {key: redis("GET", key) for key in redis("KEYS", "*")} == entries
    service.check("backup", service.file, "kv", "-o", "kv.backup")
    time.sleep(1)
    service.kill(*service.processes)
    log = b"".join(path.read_bytes() for path in service.data("a").rglob("*") if path.is_file())
    for command in [*REFUSED, *UNKNOWN, ["SET", "{t}extra", "v"]]:
        assert encoded(command).encode() in log, command
    return entries


def keys(service):
    """Box a is in the middle of a key rotation, and both gateways are protected."""
    for options in (["--gateway", "redis"], ["--gateway", "api"], ["--operator", "ann"],
                    ["--rotate", "a"]):
        service.check("keys", service.file, *options)
    service.start_all()
    assert service.call("kv", "put colour blue") == "ok"
    return {"colour": "blue"}


def recording(service):
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert service.call("kv", "put colour blue") == "ok"
    service.kill("c")
    service.start_all()
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "8", "--faults", "crash",
                  "--record", "sim.ovr")
    return {name: service.check("show", name).splitlines() for name in ("run", "sim.ovr")}


def program(service):
    """Returns the replies to read requests, by agent."""
    agents = sorted({"counters", "large"} & set(service.settings()["agents"]))
    shutil.copy(RELEASE / "program.py", service.directory)
    service.start_all()
    for agent in agents:
        for name in "abacabad":
            service.call(agent, "add " + name)
        service.check("backup", service.file, agent, "-o", agent + ".backup")
    time.sleep(1)
    service.kill(*service.processes)
    return {agent: {"get a": "4", "get b": "2", "get c": "1", "get d": "1"} for agent in agents}


def make(name, write, settings):
    with Service(settings) as service:
        expected = write(service)
        service.stop(*service.processes)
        (service.directory / "expected.json").write_text(json.dumps(expected, indent=1))
        with tarfile.open(RELEASE / f"{name}.tar.xz", "w:xz") as archive:
            for pattern in ("expected.json", service.file, "ovid-data", "*.backup", "*.keys",
                            "run", "*.ovr"):
                for path in service.directory.glob(pattern):
                    archive.add(path, path.name, filter=anonymous)


if __name__ == "__main__":
    isolate()
    store, small = configurations.store_service, {"capacity": CAPACITY}
    (RELEASE / "status.txt").write_text("\n".join(sorted(status_fields())) + "\n")
    make("refused-single", refused, store("a", attrs=small))
    make("refused-replicated", refused, store(attrs=small))
    make("refused-sharded", refused, store(attrs=small, shards=3))
    make("service-recording", recording, store())
    keyed = store()
    keyed["gateways"]["api"] = {"protocol": "zmq", "to": "kv",
                                "listen": {"a": "127.0.0.1:7001", "b": "127.0.0.1:7002"}}
    make("keys", keys, keyed)
    support.OVID = os.path.abspath(sys.argv[1])
    make("program-cpp", program, program_settings("cpp"))
    with tempfile.TemporaryDirectory() as directory:
        use_python_package(directory)
        make("program-python", program, program_settings("python"))
