"""What make_service_data.py and the tests of its fixtures share."""
import contextlib
import json
import pathlib
import shutil
import ssl
import sys
import tarfile

from fixtures import HERE
from interface import fields
import support
from support import configurations
from support.service import Service

V0_2, V0_3, V0_4 = HERE / "4413bac", HERE / "04cb7be6", HERE / "25aac058"
LEVEL_4 = HERE / "services-4"
CENTURY = 100 * 365 * 86400  # seconds
# The options with which `ovid explore` finds the bug in the programs of 0.3.0.
SEARCH = ["--exhaustive", "--network", "unreliable", "--calls", "2", "--timers", "0",
          "--depth", "5"]
# The same for 0.4.0.
FAIR_SEARCH = ["--exhaustive", "--calls", "0", "--crashes", "1", "--ordered-timers"]


@contextlib.contextmanager
def unpacked(name, release=V0_2):
    """Yields a stopped service and the contents of its expected.json."""
    with Service() as service:
        with tarfile.open(release / f"{name}.tar.xz") as archive:
            archive.extractall(service.directory)
        yield service, json.loads((service.directory / "expected.json").read_text())


def contents(redis):
    """All keys of a store. A string in database 0 without a deadline is just its value."""
    reads = {"string": ["GET"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"], "hash": ["HGETALL"],
             "zset": ["ZRANGE", 0, -1, "WITHSCORES"],
             "stream": ["XINFO STREAM", "FULL", "COUNT", 0]}
    entries = {}
    for database in reversed(range(16)):
        redis("SELECT", database)
        keys = redis("KEYS", "*")
        for key, kind in zip(keys, redis.pipeline([["TYPE", key] for key in keys])):
            verb, *arguments = reads[kind]
            value, deadline = redis(*verb.split(), key, *arguments), redis("EXPIRETIME", key)
            if kind == "set":
                value.sort()
            elif kind == "hash":
                value = dict(zip(value[::2], value[1::2]))
            if deadline > 0 and "absolute" not in key:  # it moves while the store is stopped
                deadline = f"in {round(redis('TTL', key) / CENTURY)} centuries"
            if (database, kind, deadline) == (0, "string", -1):
                entries[key] = value
            else:
                entries[f"{database} {key}"] = [kind, value, deadline]
    return entries


def status_fields():
    """The fields of `ovid status --json` with their types, for a healthy and a degraded grid."""
    with Service(configurations.store_service()) as service:
        service.start_all()
        facts = set(fields("status", service.status()))
        service.kill("c")
        status = service.status()
    facts |= {*fields("status", status), *(f"json status.{name}" for name in status)}
    facts |= {" ".join(fact.split()[:2]) for fact in facts}  # a null may become a value
    return {fact for fact in facts if not fact.endswith("NoneType")}


def secure_redis(service):
    """A TLS client of examples/secure.toml of 0.4.0. Both sides use the same certificate."""
    context = ssl.create_default_context(cafile=service.directory / "redis.crt")
    context.load_cert_chain(service.directory / "redis.crt", service.directory / "redis.key")
    redis = service.redis("a")
    redis.socket = context.wrap_socket(redis.socket, server_hostname="127.0.0.1")
    redis.replies = redis.socket.makefile("rb")
    return redis


def entity_contents(service):
    """All that `ovid entities` shows of the agent "it"."""
    def listed(*arguments):
        return json.loads(service.check("entities", service.file, "it", *arguments, "--json"))

    shown = {each["key"]: listed("show", "Mailbox/" + each["key"]) for each in listed("keys")}
    for entity in shown.values():
        for task in entity["tasks"]:  # It is attempted again and again.
            del task["failures"], task["error"]
    return shown


def program_settings(language, **attributes):
    """A service of the agents in program.cpp or program.py of 0.2.0."""
    counters = {"replicas": 3, "shards": 2, "attrs": attributes}
    agents = {
        "cpp": {"counters": {"type": "counters", **counters},
                "large": {"type": "large", **counters}},
        "python": {"counters": {"type": "python:program.Counters", **counters},
                   "ticker": {"type": "python:program.Ticker", "box": "a",
                              "routes": {"itself": "ticker"}}}}
    return {"name": "program", "boxes": configurations.store_service()["boxes"],
            "agents": agents[language]}


def peer_settings(language, bug=False):
    """The same for 0.3.0."""
    counters, member = {"cpp": ("counters", "member"),
                        "python": ("python:program.Counters", "python:program.Member")}[language]
    return {"name": "program", "boxes": configurations.store_service()["boxes"],
            "agents": {"counters": {"type": counters, "replicas": 3, "connect": "member"},
                       "member": {"type": member, "instances": 2,
                                  "attrs": {"bug": bug, "period": 0.25, "scales": [2.0]}}}}


def choice_settings(language, bug="none"):
    """The same for 0.4.0."""
    settings = peer_settings(language)
    agents = settings["agents"]
    del agents["counters"]["connect"]
    agents["counters"]["max_version"] = 2
    agents["member"]["attrs"] = {"bug": bug}
    return settings


@contextlib.contextmanager
def members(language, bug):
    """Yields a stopped service that has only the members of 0.4.0. Their protocol is correct only
    if they connect at the start and never restart."""
    settings = choice_settings(language, bug)
    del settings["agents"]["counters"]
    with Service(settings) as service:
        shutil.copy(V0_4 / "program.py", service.directory)
        service.environment["TMPDIR"] = str(service.directory)  # a failure leaves files there
        yield service


def result_fields(language):
    """The fields of `ovid sim --json` and `ovid explore --json` with their types."""
    sim = ["--seeds", "1", "--seconds", "8", "--faults", "none"]
    facts = set()
    for bug, command, *options in (
            ["none", "sim", *sim], ["rival", "sim", *sim, "--record", "run.ovr"],
            ["none", "explore", *FAIR_SEARCH], ["livelock", "explore", *FAIR_SEARCH],
            ["none", "explore", "--walks", "2", "--crashes", "1", "--restarts", "0",
             "--disconnects", "0"],
            ["livelock", "explore", "--replay", V0_4 / f"{language}-livelock.schedule"]):
        with members(language, bug) as service:
            result = json.loads(service.run(command, service.file, *options, "--json").stdout)
        path = f"{command}.{result['result']}"
        for prefix, table in ((path, result), (path + ".search", result.get("search", {}))):
            facts |= {f"json {prefix}.{name} {type(table[name]).__name__}" for name in table}
    return facts


def use_python_package(directory):
    """Makes the tests run the `ovid` command of the package on $PYTHONPATH."""
    command = pathlib.Path(directory, "ovid")
    command.write_text(f'#!/bin/sh\nexec "{sys.executable}" -B -m ovid "$@"\n')
    command.chmod(0o755)
    support.OVID = str(command)
