"""Unpacks and reads the fixtures of services. Tests and the generator of a release share it."""
import collections
import contextlib
import http.client
import json
import pathlib
import re
import shutil
import ssl
import sys
import tarfile

from fixtures import HERE
from interface import features, fields, metric_facts, scrape
import support
from support import TIMEOUT, configurations, wait_until
from support.service import Service

V0_2, V0_3, V0_4, V0_5 = (HERE / name for name in ("4413bac", "04cb7be6", "25aac058", "82039310"))
V0_6, V0_7, V0_8 = (HERE / name for name in ("e00cf7eb", "92bb4c98", "27731871"))
LEVEL_4, LEVEL_5, LEVEL_6, LEVEL_7 = (HERE / f"services-{level}" for level in (4, 5, 6, 7))
DAY = 86400  # seconds
CENTURY = 100 * 365 * DAY
# The options with which `ovid explore` finds the bug in the programs of 0.3.0.
SEARCH = ["--exhaustive", "--network", "unreliable", "--calls", "2", "--timers", "0",
          "--depth", "5"]
# The same for 0.4.0.
FAIR_SEARCH = ["--exhaustive", "--calls", "0", "--crashes", "1", "--ordered-timers"]
# The same for the applications of 0.5.0.
MAIL_SEARCH = ["--exhaustive", "--calls", "1"]
APPLICATION_METRIC = re.compile(
    r"metric ovid_(entit|open_tasks|oldest_task|parked|backlog|limits_reached|is_paused)")
HISTORY_METRICS = "ovid_ended_workflows_total", "ovid_history_bytes"
TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
TRACEPARENT = f"00-{TRACE_ID}-00f067aa0ba902b7-01"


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
    return without_nulls(facts)


def without_nulls(facts):
    """A null may become a value, so only the name of such a field is promised."""
    names = {" ".join(fact.split()[:2]) for fact in facts}
    return names | {fact for fact in facts if not fact.endswith("NoneType")}


def secure_redis(service):
    """A TLS client of examples/secure.toml of 0.4.0. Both sides use the same certificate."""
    context = ssl.create_default_context(cafile=service.directory / "redis.crt")
    context.load_cert_chain(service.directory / "redis.crt", service.directory / "redis.key")
    redis = service.redis("a")
    redis.socket = context.wrap_socket(redis.socket, server_hostname="127.0.0.1")
    redis.replies = redis.socket.makefile("rb")
    return redis


def entities(service, *arguments):
    return json.loads(service.check("entities", service.file, "it", *arguments, "--json"))


def entity_contents(service):
    """All that `ovid entities` shows of the agent "it"."""
    return {each["key"]: entities(service, "show", "Mailbox/" + each["key"])
            for each in entities(service, "keys")}


def stored_work(shown):
    """The parts of entity_contents that are neither dates nor text for people."""
    names = {"timers": ["method"], "sends": ["id", "method", "to"],
             "tasks": ["id", "task", "task_id"], "parked": ["id", "method", "cause", "from"]}
    return {key: {"state": entity["state"],
                  **{kind: sorted(json.dumps([item[name] for name in names[kind]], sort_keys=True)
                                  for item in entity[kind]) for kind in names}}
            for key, entity in shown.items()}


def request(verb, path, body=None, headers=None, port=8081):
    """Returns the HTTP status, and the result or the name of the problem."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=2 * TIMEOUT)
    with contextlib.closing(connection):
        connection.request(verb, path, body,
                           {"Content-Type": "application/json", **(headers or {})})
        reply = connection.getresponse()
        value = json.loads(reply.read() or "null")
    if reply.status != 200:
        value = value["type"].removeprefix("urn:ovid:problem:")
    return reply.status, value


def post(target, key=None, **arguments):
    """Calls KEY/METHOD of a Mailbox, or a path. It repeats a call that was not executed."""
    def executed():
        reply = request("POST", target if target[0] == "/" else "/Mailbox/" + target,
                        json.dumps(arguments),
                        key and {"Idempotency-Key": key})
        return reply[0] != 503 and reply

    return wait_until(executed, target)


def pending_work(service):
    """The number of timers, sends, tasks and parked events, or None unless both shards report."""
    reports = [group["application"] for group in service.status()["groups"] if group["application"]]
    if len(reports) < 2:
        return None
    return sum(each[kind] for each in reports for kind in ("timers", "sends", "tasks", "parked"))


def application_fields(service):
    """Resumes an application that has each kind of pending work. Returns its fields and metrics."""
    facts = {fact for fact in fields("entities.show", list(entity_contents(service).values()))
             if ".state." not in fact}
    for action in "keys", "parked", "tasks":
        facts.update(fields("entities." + action, entities(service, action)))
    service.check("resume", service.file, "it")
    wait_until(lambda: pending_work(service), "the reports of the shards")
    facts = without_nulls({*facts, *fields("status", service.status())})
    if features()["metrics"] == "yes":
        service.spawn("metrics", "metrics", service.file)
        wait_until(lambda: service.log("metrics"), "the exporter")
        wait_until(lambda: "ovid_parked_events{" in scrape(), "the report of a leader")
        facts.update(fact for fact in metric_facts(scrape()) if APPLICATION_METRIC.match(fact))
    return facts


def workflow_fields(service):
    """The JSON fields that `ovid entities` has for workflows, tables and tasks."""
    listed = entities(service, "keys")
    shown = [entities(service, "show", f"{each['type']}/{each['key']}") for each in listed
             if each["key"].startswith("log")]
    facts = {fact for fact in fields("entities.show", shown) if ".state." not in fact}
    for action in "workflows", "tasks", "parked", "timers":
        facts.update(fields("entities." + action, entities(service, action)))
    return without_nulls(facts)


def history_fields(service):
    """The JSON fields and the metrics of a running application with finished workflows."""
    facts = {*(fact for fact in fields("status", service.status()) if ".application." in fact),
             *fields("entities.workflows", entities(service, "workflows", "--all"))}
    facts = without_nulls(facts) | workflow_fields(service)
    if features()["metrics"] == "yes":
        service.spawn("metrics", "metrics", service.file)
        wait_until(lambda: service.log("metrics"), "the exporter")
        for name in HISTORY_METRICS:
            page = wait_until(lambda: name + "{" in (page := scrape()) and page, name)
            facts.update(fact for fact in metric_facts(page) if fact.split()[1] == name)
    return facts


def history(service, key):
    """What `ovid entities show` says of a Visit, without the texts for people."""
    shown = entities(service, "show", "Visit/" + key)["workflow"]
    names = "kind", "name", "to", "outcome", "value", "started_at", "ended_at"
    return {"journal": [{name: each.get(name) for name in (*names, "attempts", "last_error")}
                        for each in shown["journal"]],
            **{name: shown[name] for name in ("outcome", "started_at", "ended_at", "has_history",
                                              "trace_id", "arguments", "parent")}}


def ended_workflows(service):
    """The counts of all shards, by outcome."""
    return sum((collections.Counter(each["outcomes"]) for group in service.status()["groups"]
                for each in (group["application"] or {}).get("ended_workflows", ())),
               collections.Counter())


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
    command.write_text(f'#!/bin/sh\nPYTHONHASHSEED=0 exec "{sys.executable}" -B -m ovid "$@"\n')
    command.chmod(0o755)
    support.OVID = str(command)
