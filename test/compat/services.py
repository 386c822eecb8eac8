"""What make_service_data.py and the tests of its fixtures share."""
import contextlib
import json
import pathlib
import sys
import tarfile

from fixtures import HERE
from interface import fields
import support
from support import configurations
from support.service import Service

RELEASE = HERE / "4413bac"


@contextlib.contextmanager
def unpacked(name):
    """Yields a stopped service and the contents of its expected.json."""
    with Service() as service:
        with tarfile.open(RELEASE / f"{name}.tar.xz") as archive:
            archive.extractall(service.directory)
        yield service, json.loads((service.directory / "expected.json").read_text())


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


def program_settings(language, **attributes):
    """A service of the agents in program.cpp or program.py."""
    counters = {"replicas": 3, "shards": 2, "attrs": attributes}
    agents = {
        "cpp": {"counters": {"type": "counters", **counters},
                "large": {"type": "large", **counters}},
        "python": {"counters": {"type": "python:program.Counters", **counters},
                   "ticker": {"type": "python:program.Ticker", "box": "a",
                              "routes": {"itself": "ticker"}}}}
    return {"name": "program", "boxes": configurations.store_service()["boxes"],
            "agents": agents[language]}


def use_python_package(directory):
    """Makes the tests run the `ovid` command of the package on $PYTHONPATH."""
    command = pathlib.Path(directory, "ovid")
    command.write_text(f'#!/bin/sh\nexec "{sys.executable}" -B -m ovid "$@"\n')
    command.chmod(0o755)
    support.OVID = str(command)
