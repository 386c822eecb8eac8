"""Makes those fixtures of a release, 0.2.0 or later, that no other script here makes:

    OVID=ITS_PROGRAM PYTHONPATH=ITS_PACKAGE python3 make_service_data.py DIR ITS_PROGRAM_CPP

From 0.5.0 on, the last argument is a directory with the projects `python`, `go` and `js`, whose sources
are in the archives that this writes. For the unreleased level,
`make_service_data.py services-4` adds the archives that are missing.

The replies asserted here are that release's. Committed fixtures are never regenerated."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

from make_service_fixture import anonymous
from services import (CENTURY, FAIR_SEARCH, LEVEL_4, MAIL_SEARCH, SEARCH, V0_2, V0_3, V0_4, V0_5,
                      V0_6, workflow_fields,
                      application_fields, choice_settings, contents, entities, entity_contents,
                      members, peer_settings, post, program_settings, request, result_fields,
                      secure_redis, status_fields, use_python_package)
import support
from support import configurations, isolate, wait_until
from support.resp import ReplyError
from support.service import Service

RELEASE = pathlib.Path(sys.argv[1]).resolve()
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
# Each script sets its key. A long string makes instructions expensive, so the loop is short.
BUDGET = "local s = string.rep('x', 2^20) redis.call('SET', KEYS[1], 1) for i = 1, ARGV[1] do end"
SCRIPTS = {
    "random": "redis.call('SET', KEYS[1], math.random(1e9) .. ' ' .. tostring({}))",
    "pairs": "for name in pairs({a=1, bb=2, ccc=3, [4.5]=4}) do "
             "redis.call('RPUSH', KEYS[1], name) end",
    "cjson": "redis.call('SET', KEYS[1], cjson.encode(cjson.decode("
             "'{\"a\":[1,2.5,1e300,null],\"b\":\"/\\\\u00e9\"}')))",
    "format": "redis.call('SET', KEYS[1], string.format('%5.2f %q', 1/3, 'a\\n') .. 2^53 .. "
              "string.upper('\\233a') .. tostring('a' < 'B') .. redis.sha1hex(''))",
    "time": "redis.call('RPUSH', KEYS[1], unpack(redis.call('TIME')))",
    "caught": "redis.call('SET', KEYS[1], 'v') "
              "redis.call('SET', KEYS[1], redis.pcall('LPUSH', KEYS[1], 'v').err)",
    "failed": "redis.call('SET', KEYS[1], 'kept') error('failure')",
}
# These are undone.
REFUSED_SCRIPTS = ["pcall(redis.call, 'SETBIT', KEYS[1], 1, 1)", "pcall(function() bit.bor(1) end)",
                   "redis.call('SET', 'other slot', 1)"]
LEVEL_3_SCRIPTS = {
    "bit": "redis.call('RPUSH', KEYS[1], bit.tohex(bit.bswap(bit.rol(-2, 5))), "
           "bit.arshift(2^31, 4), bit.bxor(1.5, 2^40 + 7))",
    "struct": "local packed = struct.pack('>!4bI3d<sc2', -1, 70000, 0.1, 'text', 'abc') "
              "redis.call('RPUSH', KEYS[1], packed, struct.unpack('>!4bI3d<sc2', packed))",
    "cmsgpack": "local packed = cmsgpack.pack({a=1, bb={0.5, 2^40, false}, [4.5]='c'}, -33) "
                "redis.call('RPUSH', KEYS[1], packed, cjson.encode({cmsgpack.unpack(packed)}))",
    "line": "redis.call('SET', KEYS[1], select(2, pcall(function()\n return {} + 1 end)))",
    "xadd": "redis.call('XADD', KEYS[1], '*', 'permitted', tostring(redis.acl_check_cmd('PING')))",
}
# Level 3 also charges for the rehashing of a table that gains and loses keys.
REHASHING = ("local t = {} for i = 1, 1023 do t[-i] = i end redis.call('SET', KEYS[1], 1) "
             "for i = 1, ARGV[1] do t[i + 0.5] = i t[i + 0.5] = nil end")
# Level 4 computes these itself, and charges for each power.
MATH = ("for _, name in ipairs(ARGV) do for i = 1, 20 do "
        "redis.call('RPUSH', KEYS[1], tostring(i ^ 0.3), math[name](i / 21, i * 1.7)) end end "
        "redis.call('RPUSH', KEYS[1], 10 ^ 23, -7.3 % 0.1, math.sin(1e300), math.log(-1))")
POWERS = BUDGET.replace("do end", "do local root = i ^ 0.5 end")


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


def write_types(redis, tag, refused_scripts=REFUSED_SCRIPTS):
    """The large collections have several pages."""
    numbers = range(150)
    for command in (
            ["SET", "string", b"\xff\0\r\n"], ["INCRBYFLOAT", "float", "0.1"],
            ["SETRANGE", "padded", 3, "v"], ["HSET", "hash", "field", "value", "", ""],
            ["HSET", "large hash", *(f"{word}{n}" for n in numbers for word in "fv")],
            ["RPUSH", "list", *numbers], ["LREM", "list", 0, 7], ["LSET", "list", 9, "x" * 2000],
            ["BLPOP", "list", 1], ["SADD", "set", *numbers, "word", -2 ** 40], ["SPOP", "set", 70],
            ["ZADD", "sorted", "-inf", "low", *(word for n in numbers for word in (n / 7, n))],
            ["ZPOPMAX", "sorted", 3], ["COPY", "sorted", f"{{{tag}}}copy", "DB", 15],
            ["SET", "moved", "v"], ["MOVE", "moved", 3],
            ["SET", "relative", "v", "EX", CENTURY], ["EXPIRE", "list", 2 * CENTURY],
            ["SET", "absolute", "v", "EXAT", 3 * CENTURY], ["SET", "expired", "v", "PX", 1],
            ["SET", "persisted", "v", "EX", 100], ["PERSIST", "persisted"], ["WATCH", "string"],
            ["PUBLISH", "channel", "message"]):
        redis(command[0], f"{{{tag}}}{command[1]}", *command[2:])
    redis.pipeline([["MULTI"], ["SADD", f"{{{tag}}}watched", "v"], ["EXEC"]])
    for name, script in SCRIPTS.items():
        reply, = redis.pipeline([["EVAL", script, 1, f"{{{tag}}}{name}"]])
        assert isinstance(reply, ReplyError) == (name == "failed"), (name, reply)
    cached = redis("SCRIPT", "LOAD", "return redis.call('INCRBY', KEYS[1], ARGV[1])")
    assert redis("EVALSHA", cached, 1, f"{{{tag}}}cached", 7) == 7
    for script in refused_scripts:
        redis.pipeline([["EVAL", "redis.call('SET', KEYS[1], 1) " + script, 1, f"{{{tag}}}undone"]])
    assert redis("EXISTS", f"{{{tag}}}undone") == 0


def write_level_3(redis, tag):
    """Adds streams and the new libraries. The entries and the pending list have several pages."""
    write_types(redis, tag, [each for each in REFUSED_SCRIPTS if "bit." not in each])
    key, empty = f"{{{tag}}}stream", f"{{{tag}}}empty stream"
    for command in (
            *(["XADD", key, f"{n // 3 + 1}-*", "field", n, "", b"\xff"] for n in range(160)),
            ["XTRIM", key, "MAXLEN", "~", 50], ["XADD", key, "MINID", 35, "*", "time", "now"],
            ["XGROUP", "CREATE", key, "group", 0], ["XGROUP", "CREATE", key, "late", "$"],
            ["XGROUP", "CREATE", key, "gone", 0], ["XGROUP", "DESTROY", key, "gone"],
            *(["XREADGROUP", "GROUP", "group", consumer, "COUNT", count, "BLOCK", 0, "STREAMS",
               key, ">"] for consumer, count in (("ann", 45), ("bob", 3), ("carol", 2))),
            ["XREADGROUP", "GROUP", "group", "bob", "COUNT", 2, "NOACK", "STREAMS", key, ">"],
            ["XREADGROUP", "GROUP", "group", "bob", "STREAMS", key, 0],
            ["XGROUP", "DELCONSUMER", key, "group", "carol"],
            ["XGROUP", "CREATECONSUMER", key, "late", "idle"],
            ["XGROUP", "SETID", key, "late", 40, "ENTRIESREAD", 118],
            ["XACK", key, "group", "35-0"], ["XDEL", key, "35-1", "45-1"],
            ["XCLAIM", key, "group", "bob", 0, "40-0", "RETRYCOUNT", 7],
            ["XAUTOCLAIM", key, "group", "dave", 0, 0, "COUNT", 3],
            ["COPY", key, key + " copy", "DB", 15], ["EXPIRE", key, CENTURY],
            ["XGROUP", "CREATE", empty, "group", "$", "MKSTREAM"],
            ["XSETID", empty, "9-9", "ENTRIESADDED", 5, "MAXDELETEDID", "3-3"]):
        redis(*command)
    for name, script in LEVEL_3_SCRIPTS.items():  # the log has each text once, and a reference
        call = ["EVALSHA", redis("SCRIPT", "LOAD", script), 1, f"{{{tag}}}{name}"]
        assert redis.pipeline([["MULTI"], call, call, ["EXEC"]])[-1] == [None, None], name


def write_level_4(redis, tag):
    """Adds the results of `math`, and a group that has read one page of a trimmed backlog."""
    write_level_3(redis, tag)
    redis("EVAL", MATH, 1, f"{{{tag}}}math",
          *"acos asin atan atan2 cos cosh exp fmod log log10 pow sin sinh sqrt tan tanh".split())
    key = f"{{{tag}}}backlog"
    read = ["XREADGROUP", "GROUP", "group", "ann", "NOACK", "STREAMS", key, ">"]
    add = "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], '1-*', 'n', i) end"
    for command in (["XGROUP", "CREATE", key, "group", 0, "MKSTREAM"], ["EVAL", add, 1, key, 2],
                    read, *[["EVAL", add, 1, key, 1001]] * (30 if tag == "log" else 1),
                    ["XTRIM", key, "MINID", "1-10"], read, ["XTRIM", key, "MAXLEN", 5]):
        redis(*command)


def full_store(service):
    """Workers take jobs beyond the capacity."""
    service.start_all()
    redis = service.redis("a")
    redis("XGROUP", "CREATE", "jobs", "group", 0, "MKSTREAM")
    redis("RPUSH", "list", "first", "second")
    while not isinstance(redis.pipeline([["XADD", "jobs", "*", "n", "x" * 200]])[0], ReplyError):
        pass
    redis("XREADGROUP", "GROUP", "group", "ann", "COUNT", 20, "STREAMS", "jobs", ">")
    redis("XAUTOCLAIM", "jobs", "group", "a longer name", 0, 0, "COUNT", 5)
    redis("LMOVE", "list", "taken", "LEFT", "RIGHT")
    assert str(redis.pipeline([["SET", "refused", "v"]])[0]).startswith("OOM")
    redis("XTRIM", "jobs", "MAXLEN", 10)
    entries = contents(redis)
    service.check("backup", service.file, "kv", "-o", "kv.backup")
    time.sleep(1)
    service.kill(*service.processes)
    return entries


def exhaust_budget(redis, script, prefix):
    """Logs the longest loop that succeeds and the shortest that is undone."""
    fits, exceeds = 0, 2 ** 17
    while exceeds - fits > 1:
        count = (fits + exceeds) // 2
        reply, = redis.pipeline([["EVAL", script, 1, f"{prefix}{count:06}", f"{count:06}"]])
        fits, exceeds = (fits, count) if isinstance(reply, ReplyError) else (count, exceeds)
    assert fits > 0 and exceeds < 2 ** 17


def data_types(service, write, budgets):
    """The same writes are in the snapshots and in the logs of both shards. Box c lacks the logs."""
    def log():
        return b"".join(path.read_bytes() for path in service.data("a").rglob("*.log"))

    service.start_all()
    redis = service.redis("a")
    for tag in ("snapshot", "image"):
        write(redis, tag)
        for _ in range(10):  # enough for a snapshot
            redis("SET", f"{{{tag}}}filler", "x" * 1_000_000)
            redis("DEL", f"{{{tag}}}filler")
    time.sleep(1)
    service.stop("c")
    for tag in ("log", "journal"):
        write(redis, tag)
    for prefix, script in budgets.items():
        exhaust_budget(redis, script, prefix)
    entries = contents(redis)
    service.check("backup", service.file, "kv", "-o", "kv.backup")
    time.sleep(1)
    service.kill(*service.processes)
    assert all(script.encode() in log() for script in [*budgets.values(), *SCRIPTS.values()])
    return entries


def keys(service):
    """Box a is in the middle of a key rotation, and both gateways are protected."""
    for options in (["--gateway", "redis"], ["--gateway", "api"], ["--operator", "ann"],
                    ["--rotate", "a"]):
        service.check("keys", service.file, *options)
    service.start_all()
    assert service.call("kv", "put colour blue") == "ok"
    return {"colour": "blue"}


def secure(service):
    """The applied file has TLS, `announce`, `max_version` and an agent of type `exec:`."""
    shutil.copy(RELEASE / "examples/node.py", service.directory)
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "
                   "36500 -subj /CN=store -addext subjectAltName=IP:127.0.0.1 -keyout redis.key "
                   "-out redis.crt".split(), cwd=service.directory, check=True)
    service.start_all()
    redis = secure_redis(service)
    redis("SET", "colour", "blue")
    return contents(redis)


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


def peer_program(service):
    shutil.copy(RELEASE / "program.py", service.directory)
    service.start_all()
    for member in ("member1", "member2", "member1"):
        service.call(member, "add")
    expected = program(service)
    service.start_all()
    expected["counters"]["when d"] = service.call("counters", "when d")
    return expected


def agent_recording(service):
    """A real run, a simulated one and a counterexample, with the fields of Python agents."""
    shutil.copy(RELEASE / "program.py", service.directory)
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert service.call("member1", "add") == service.call("counters", "add a") == "1"
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "8", "--faults", "crash",
                  "--network", "unreliable", "--record", "sim.ovr")
    service.configure(peer_settings("python", bug=True))
    assert service.run("explore", service.file, *SEARCH, "--record", "explore.ovr").returncode == 1
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "explore.ovr")}


def save_counterexample(language):
    with Service(peer_settings(language, bug=True)) as service:
        shutil.copy(RELEASE / "program.py", service.directory)
        result = service.run("explore", service.file, *SEARCH, "--save",
                             RELEASE / f"{language}.schedule")
        assert result.returncode == 1, result


def choice_program(service):
    """The logs have the first increments, a restore of them, and later increments."""
    expected = program(service)
    service.start_all()
    service.check("restore", service.file, "counters", "counters.backup", "--delete-data")
    for _ in range(12):
        service.call("counters", "add e")
    service.check("backup", service.file, "counters", "-o", "counters.backup")
    for text in ("rolls a", "rolls e"):
        expected["counters"][text] = service.call("counters", text)
    service.kill(*service.processes)
    return expected


def save_lassos(language):
    """A fair cycle with choices, and a stuck state after a crash."""
    for bug in ("livelock", "deadlock"):
        with members(language, bug) as service:
            result = service.run("explore", service.file, *FAIR_SEARCH, "--save",
                                 RELEASE / f"{language}-{bug}.schedule")
            assert result.returncode == 1, result


def lasso_recording(service):
    """A real run, a simulated one, and both kinds of counterexample to a leads-to check."""
    shutil.copy(RELEASE / "program.py", service.directory)
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert service.call("counters", "add a") == "1"
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "2", "--faults", "none",
                  "--record", "sim.ovr")
    for bug in ("livelock", "deadlock"):
        service.configure(choice_settings("python", bug))
        result = service.run("explore", service.file, *FAIR_SEARCH, "--record", bug + ".ovr")
        assert result.returncode == 1, result
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "livelock.ovr", "deadlock.ovr")}


def make(name, write, settings):
    if (RELEASE / f"{name}.tar.xz").exists():
        return
    with Service(settings) as service:
        expected = write(service)
        service.stop(*service.processes)
        (service.directory / "expected.json").write_text(json.dumps(expected, indent=1))
        with tarfile.open(RELEASE / f"{name}.tar.xz", "w:xz", preset=9) as archive:
            for pattern in ("expected.json", service.file, "ovid-data", "*.backup", "*.keys",
                            "run", "*.ovr", "redis.*", "node.py", "mailboxes.py", "*.schedule",
                            "token", "*mail.py", "*.go", "go.mod", "ovid", "*.mjs", "*.mts",
                            "*desk.py", "ovid-library"):
                for path in service.directory.glob(pattern):
                    archive.add(path, path.name, filter=anonymous)


def make_0_2(program_cpp, directory):
    store, small = configurations.store_service, {"capacity": CAPACITY}
    make("refused-single", refused, store("a", attrs=small))
    make("refused-replicated", refused, store(attrs=small))
    make("refused-sharded", refused, store(attrs=small, shards=3))
    make("service-recording", recording, store())
    keyed = store()
    keyed["gateways"]["api"] = {"protocol": "zmq", "to": "kv",
                                "listen": {"a": "127.0.0.1:7001", "b": "127.0.0.1:7002"}}
    make("keys", keys, keyed)
    support.OVID = program_cpp
    make("program-cpp", program, program_settings("cpp"))
    use_python_package(directory)
    make("program-python", program, program_settings("python"))


def make_0_3(program_cpp, directory):
    make("data-types", lambda service: data_types(service, write_types, {"budget": BUDGET}),
         configurations.store_service(shards=2))
    support.OVID = program_cpp
    make("program-cpp", peer_program, peer_settings("cpp"))
    save_counterexample("cpp")
    use_python_package(directory)
    make("program-python", peer_program, peer_settings("python"))
    save_counterexample("python")
    make("service-recording", agent_recording, peer_settings("python"))


def make_0_4(program_cpp, directory):
    budgets = {"budget": BUDGET, "rehashing": REHASHING}
    make("data-types", lambda service: data_types(service, write_level_3, budgets),
         configurations.store_service(shards=2))
    make("secure", secure, (RELEASE / "examples/secure.toml").read_text())
    support.OVID = program_cpp
    make("program-cpp", choice_program, choice_settings("cpp"))
    save_lassos("cpp")
    (RELEASE / "results.txt").write_text("\n".join(sorted(result_fields("cpp"))) + "\n")
    use_python_package(directory)
    make("program-python", choice_program, choice_settings("python"))
    save_lassos("python")
    make("service-recording", lasso_recording, choice_settings("python"))


def application(service):
    """Has every kind of record, first in the snapshots of a restore and then in their logs."""
    def call(target, *options, **arguments):
        service.check("call", service.file, "it", "Mailbox/" + target, json.dumps(arguments),
                      *options)

    shutil.copy(support.ROOT / "test/system/python/mailboxes.py", service.directory)
    service.start_all()
    for place in "snapshot", "log":
        for text in "first", "bad", "last":
            call(place + "/post", "--idempotency-key", text, to=place + "-receiver", text=text)
        call(place + "/remind", seconds=CENTURY // 2, text="late")
        call(place + "/measure", path="absent")
        wait_until(lambda: not entity_contents(service)[place]["sends"], "the acknowledgements")
        service.check("backup", service.file, "it", "-o", "it.backup")
        if place == "snapshot":
            service.check("restore", service.file, "it", "it.backup", "--delete-data")
            service.check("resume", service.file, "it")
    return entity_contents(service)


def extend_level_4():
    """Each addition to the level gets an archive of its own."""
    store = configurations.store_service
    archives = {
        "data-types": (lambda service: data_types(service, write_level_4, {"powers": POWERS}),
                       store(shards=2)),
        "full-store": (full_store, store("a", attrs={"capacity": CAPACITY})),
        "application": (application, {
            "name": "mail", "boxes": store()["boxes"],
            "agents": {"it": {"type": "python:mailboxes", "replicas": 3, "shards": 2}}}),
    }
    for name, (write, settings) in archives.items():
        make(name, write, settings)


def mail_settings(language, boxes="abc"):
    def listen(first_port):
        return {box: f"127.0.0.1:{first_port + index}" for index, box in enumerate(boxes)}

    kind = {"python": "python:mail", "go": "worker:./mail", "js": "worker:mail.mjs"}[language]
    attributes = {"idempotency_seconds": 365 * 86400, "capacity": 2 ** 26,
                  "backlog_capacity": 2 ** 24, "parked_capacity": 2 ** 22,
                  "idempotency_capacity": 2 ** 22}
    return {"name": "mail", "boxes": listen(5101),
            "agents": {"it": {"type": kind, "replicas": len(boxes), "shards": 2,
                              "attrs": attributes}},
            "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen(8081)},
                         "private": {"protocol": "http", "to": "it", "listen": listen(8091),
                                     "password_file": "token"}}}


def install(service, project):
    shutil.copytree(project, service.directory, dirs_exist_ok=True)
    (service.directory / "token").write_text("this-token-protects-nothing\n")
    (service.directory / "token").chmod(0o600)
    if project.name == "go":
        subprocess.run(["go", "build"], cwd=service.directory, check=True)


def leave_work(service, place):
    """Leaves parked events, timers, open and orphaned tasks, and idempotency keys."""
    def succeed(target, key=None, **arguments):
        assert post(f"{place}-{target}", key, **arguments)[0] == 200, target

    for target in "receiver/jam", "sender/jam", "sender/plan", "closed/plan", "closed/close":
        succeed(target)
    succeed("sender/post", to=place + "-receiver")
    letter = request("GET", f"/Mailbox/{place}-sender/kept")[1]
    succeed("keys/add", "added", count=1, letter=letter)
    succeed("keys/jam")
    assert post(place + "-keys/add", "refused", count=1) == (409, "refused")
    succeed("keys/close")
    wait_until(lambda: sum(each["entity"]["key"].startswith(place)
                           for each in entities(service, "parked")) == 4
               and all(each["failures"] for each in entities(service, "tasks"))
               and not entity_contents(service)[place + "-sender"]["sends"], "the work to stall")
    return letter


def restore_paused(service, source):
    """Returns the entities of the source, which must still have a send and a reminder."""
    service.check("restore", service.file, "it", *source, "--delete-data")
    shown = entity_contents(service)
    assert shown["reminded"]["timers"] and shown["ping"]["sends"] + shown["pong"]["sends"], shown
    return shown


def mail(service, project):
    """The same work is in the snapshots of a restore, and in the logs that follow them."""
    install(service, project)
    service.environment["MAIL_BUG"] = "1"
    found = service.run("explore", service.file, *MAIL_SEARCH, "--save", "bug.schedule")
    assert found.returncode == 1 and "planted bug" in found.stdout, found
    del service.environment["MAIL_BUG"]
    service.start_all()
    leave_work(service, "snapshot")
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.check("restore", service.file, "it", "it.backup", "--delete-data")
    service.check("resume", service.file, "it")
    letter = leave_work(service, "log")
    assert post("ping/bounce", to="pong", count=0)[0] == 200
    wait_until(lambda: entities(service, "show", "Mailbox/pong")["state"], "the first bounce")
    assert post("reminded/remind", seconds=4)[0] == 200
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.kill(*service.processes)

    def paused(copy):
        install(copy, project)
        if project.name == "python":  # Only the package restores its agents from directories.
            copy.command = lambda _, words: [
                *([sys.executable, "-m", "ovid"] if words[0] == "restore" else [support.OVID]),
                *words]
        copy.start_all()
        restore_paused(copy, map(service.data, "abc"))
        expected["entities"] = restore_paused(copy, [service.directory / "it.backup"])
        if project.name == "js":
            facts = sorted(application_fields(copy))
            (RELEASE / "application.txt").write_text("\n".join(facts) + "\n")
        return expected

    expected = {"letter": letter, "unix_time": round(time.time())}
    if project.name == "python":
        make("paused-python", paused, mail_settings("python", "a"))
    else:
        with Service(mail_settings(project.name, "a")) as copy:
            paused(copy)
    return expected


def mail_recording(service, project):
    """A real run, a simulated one and a counterexample."""
    install(service, project)
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert post("a/post", to="b")[0] == 200
    assert request("GET", "/Mailbox/a/read?at_least=2&wait=60")[0] == 200
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "2", "--faults", "none",
                  "--record", "sim.ovr")
    service.environment["MAIL_BUG"] = "1"
    assert service.run("explore", service.file, *MAIL_SEARCH, "--record", "bug.ovr").returncode == 1
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "bug.ovr")}


def make_0_5(projects, _directory):
    make("data-types", lambda service: data_types(service, write_level_4, {"powers": POWERS}),
         configurations.store_service(shards=2))
    for language in "go", "js", "python":
        make("application-" + language,
             lambda service: mail(service, pathlib.Path(projects, language)),
             mail_settings(language))
    make("service-recording",
         lambda service: mail_recording(service, pathlib.Path(projects, "python")),
         mail_settings("python", "a"))
    (RELEASE / "results.txt").write_text("\n".join(sorted(result_fields("python"))) + "\n")


OPEN_KINDS = ("task retry succeeded call child parent within overdue gather first sleep receive "
              "limit timeout queued cancelled").split()


def desk_settings(language, boxes="abc"):
    settings = mail_settings(language, boxes)
    agent, gateways = settings["agents"]["it"], settings["gateways"]
    agent["type"] = agent["type"].replace("mail", "desk")
    agent["attrs"].update(handler_seconds=60, drain_seconds=1)
    gateways["private"].update(password_file=["token"], not_yet_status=425)
    return {**settings, "name": "desk", "environment": {"DESK_SITE": "north"}}


def leave_workflows(service, place):
    """Leaves tables, tasks that retry, and a workflow at each kind of await."""
    def succeed(path, **arguments):
        assert (reply := post(path, **arguments))[0] == 200, (path, reply)

    def has_stalled():
        waiting = [request("GET", f"/Order/{place}-{kind}/phase") == (200, "waiting")
                   for kind in (*OPEN_KINDS, "finished", "refused")]
        return (all(waiting) and all(each["failures"] for each in entities(service, "tasks"))
                and not entities(service, "sends")
                and any(each["entity"]["key"] == place + "-call"
                        for each in entities(service, "parked")))

    for method in "fill", "ship":
        succeed(f"/Shelf/{place}/{method}")
    succeed(f"/Shelf/{place}/withdraw", mode="withdrawn", weight=0)
    for kind in *OPEN_KINDS, "finished", "refused":
        succeed(f"/Order/{place}-{kind}/start", kind=kind)
    wait_until(has_stalled, "the workflows to stall")
    succeed(f"/Order/{place}-queued/note", text="early")
    succeed(f"/Order/{place}-cancelled/cancel")


def desk(service, project):
    """The same work is in the snapshots of a restore, and in the logs that follow them."""
    install(service, project)
    service.environment["DESK_BUG"] = "1"
    found = service.run("explore", service.file, *MAIL_SEARCH, "--save", "bug.schedule")
    assert found.returncode == 1 and "planted bug" in found.stdout, found
    del service.environment["DESK_BUG"]
    service.start_all()
    leave_workflows(service, "snapshot")
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.check("restore", service.file, "it", "it.backup", "--delete-data")
    service.check("resume", service.file, "it")
    leave_workflows(service, "log")
    service.check("backup", service.file, "it", "-o", "it.backup")
    waits = sorted(each["entity"]["key"] for each in entities(service, "workflows"))
    assert len(waits) == 2 * (len(OPEN_KINDS) + 4), waits
    if project.name == "js":
        (RELEASE / "workflows.txt").write_text("\n".join(sorted(workflow_fields(service))) + "\n")
    service.kill(*service.processes)
    return {"unix_time": round(time.time()), "open": waits}


def desk_recording(service, project):
    """A real run, a simulated one and a counterexample."""
    install(service, project)
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert post("/Order/a/start", kind="finished")[0] == 200
    assert request("GET", "/Order/a/result?wait=60") == (200, "finished")
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "2", "--faults", "none",
                  "--record", "sim.ovr")
    service.environment["DESK_BUG"] = "1"
    assert service.run("explore", service.file, *MAIL_SEARCH, "--record", "bug.ovr").returncode == 1
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "bug.ovr")}


def make_0_6(projects, _directory):
    for language in "go", "js", "python":
        make("application-" + language,
             lambda service: desk(service, pathlib.Path(projects, language)),
             desk_settings(language))
    make("service-recording",
         lambda service: desk_recording(service, pathlib.Path(projects, "python")),
         desk_settings("python", "a"))
    (RELEASE / "results.txt").write_text("\n".join(sorted(result_fields("python"))) + "\n")


def freeze_release():
    (RELEASE / "status.txt").write_text("\n".join(sorted(status_fields())) + "\n")
    with tempfile.TemporaryDirectory() as scratch:
        makers = {V0_2: make_0_2, V0_3: make_0_3, V0_4: make_0_4, V0_5: make_0_5,
                  V0_6: make_0_6}
        makers[RELEASE](os.path.abspath(sys.argv[2]), scratch)


if __name__ == "__main__":
    isolate()
    extend_level_4() if RELEASE == LEVEL_4 else freeze_release()
