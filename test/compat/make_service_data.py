"""Makes those fixtures of release 0.7.0 that no other script here makes:

    OVID=ITS_PROGRAM PYTHONPATH=ITS_PACKAGE python3 make_service_data.py DIR PROJECTS

PROJECTS has the directories `python`, `go` and `js`, whose sources are in the archives that this
writes. The generator of the earlier releases is in commit 15fb470d.

The replies asserted here are that release's. Committed fixtures are never regenerated."""
import json
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

from make_service_fixture import anonymous
from services import (MAIL_SEARCH, entities, post, request, result_fields, status_fields,
                      use_python_package, workflow_fields)
from support import isolate, wait_until
from support.service import Service

RELEASE, PROJECTS = (pathlib.Path(each).resolve() for each in sys.argv[1:])
OPEN_KINDS = "signal cancel timeout handle won run gather waiting reserve".split()
PARENTS = "signal cancel timeout run".split()


def write_facts(name, facts):
    (RELEASE / name).write_text("\n".join(sorted(facts)) + "\n")


def settings(language, boxes):
    def listen(first_port):
        return {box: f"127.0.0.1:{first_port + index}" for index, box in enumerate(boxes)}

    kind = {"python": "python:sales", "go": "worker:./sales", "js": "worker:sales.mjs"}[language]
    return {"name": "sales", "environment": {"TZ": "UTC"}, "boxes": listen(5101),
            "agents": {"it": {"type": kind, "replicas": len(boxes), "shards": 2,
                              "attrs": {"handler_seconds": 60, "drain_seconds": 1}}},
            "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen(8081)}}}


def make(name, write, language, boxes):
    if (RELEASE / f"{name}.tar.xz").exists():
        return
    with Service(settings(language, boxes)) as service:
        shutil.copytree(PROJECTS / language, service.directory, dirs_exist_ok=True)
        service.environment["TMPDIR"] = str(service.directory)
        if language != "python":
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
    service.environment["SALES_BUG"] = "1"
    service.check("explore", service.file, *MAIL_SEARCH, "--preemptions", "0")
    found = service.run("explore", service.file, *MAIL_SEARCH, *options)
    assert found.returncode == 1 and "planted bug" in found.stdout, found
    del service.environment["SALES_BUG"]


def leave_workflows(service, place):
    def succeed(path, **arguments):
        assert (reply := post(path, **arguments))[0] == 200, (path, reply)

    def kinds(action, condition=bool):
        return sorted(each["entity"]["key"].removeprefix(place + "-")
                      for each in entities(service, action)
                      if each["entity"]["key"].startswith(place) and condition(each))

    def has_stalled():
        return (kinds("workflows") == sorted(OPEN_KINDS + [each + "+" for each in PARENTS])
                and not kinds("sends") and kinds("parked") == ["gather", "run"]
                and kinds("tasks") == kinds("tasks", lambda each: each["failures"])
                == ["gather", "handle", "reserve", "waiting", "won"])

    for kind in *OPEN_KINDS, "finished":
        succeed(f"/Sale/{place}-{kind}/start", kind=kind)
    succeed(f"/Sale/{place}-won/note", text="early")
    succeed(f"/Desk/{place}-waiting/flood")
    wait_until(has_stalled, "the workflows to stall")
    succeed(f"/Sale/{place}-reserve/note", text="y" * 100_000)
    assert entities(service, "show", f"Sale/{place}-waiting")["workflow"]["waiting_signals"] == 2


def sales(service):
    """The same work is in the snapshots of a restore, and in the logs that follow them."""
    find_bug(service, "--save", "bug.schedule")
    service.start_all()
    leave_workflows(service, "snapshot")
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.check("restore", service.file, "it", "it.backup", "--delete-data")
    service.check("resume", service.file, "it")
    leave_workflows(service, "log")
    service.check("backup", service.file, "it", "-o", "it.backup")
    waits = sorted(each["entity"]["key"] for each in entities(service, "workflows"))
    if (service.directory / "sales.mjs").exists():
        write_facts("sales.txt", workflow_fields(service))
    service.kill(*service.processes)
    return {"unix_time": round(time.time()), "open": waits}


def recording(service):
    """Records a real run, a simulated one and a counterexample."""
    service.environment.update(OVID_RECORD_DIR="run", XDG_RUNTIME_DIR=".")
    service.start_all()
    assert post("/Sale/a/start", kind="signal")[0] == 200
    assert post("/Sale/a/note", text="won")[0] == 200
    assert request("GET", "/Sale/a/result?wait=60") == (200, "won")
    service.stop(*service.processes)
    shutil.rmtree(service.directory / "ovid-data")
    service.check("sim", service.file, "--seeds", "1", "--seconds", "2", "--faults", "none",
                  "--record", "sim.ovr")
    find_bug(service, "--record", "bug.ovr")
    return {name: service.check("show", name).splitlines()
            for name in ("run", "sim.ovr", "bug.ovr")}


def make_0_7():
    for language in "python", "js", "go":
        make("application-" + language, sales, language, "abc")
    make("service-recording", recording, "python", "a")
    write_facts("status.txt", status_fields())
    with tempfile.TemporaryDirectory() as scratch:
        use_python_package(scratch)
        write_facts("results.txt", result_fields("python"))


if __name__ == "__main__":
    isolate()
    make_0_7()
