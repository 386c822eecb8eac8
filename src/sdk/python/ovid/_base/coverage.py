"""Lets coverage.py measure the handlers, which run in other processes than their test."""
import contextlib
import glob
import json
import os
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

_VARIABLE = "OVID_COVERAGE"  # the arguments of coverage.Coverage


def _current() -> Any:
    cls = getattr(sys.modules.get("coverage"), "Coverage", None)
    return cls and cls.current()


@contextlib.contextmanager
def collected() -> Iterator[dict[str, str]]:
    """Yields the environment for `ovid` commands, and adds their data to the test's measurement."""
    if not (own := _current()) or "COVERAGE_PROCESS_START" in os.environ:
        yield {}
        return
    with tempfile.TemporaryDirectory(prefix="ovid-coverage-") as directory:
        options = {key: own.get_option(f"run:{key}")
                   for key in ("branch", "source", "include", "omit")}
        try:
            yield {_VARIABLE: json.dumps({
                **options, "data_file": os.path.join(directory, "data"), "data_suffix": True,
                "config_file": own.config.config_file or False})}
        finally:
            for file in glob.glob(os.path.join(glob.escape(directory), "data.*")):
                data = sys.modules["coverage"].CoverageData(file)
                data.read()
                own.get_data().update(data)


def start() -> None:
    if _VARIABLE in os.environ and not _current():
        measurement = __import__("coverage").Coverage(**json.loads(os.environ[_VARIABLE]))
        measurement.set_option("run:disable_warnings", ["no-data-collected", "module-not-imported",
                                                        "module-not-measured"])
        measurement.start()


def save() -> None:
    """For processes that end without running their exit handlers."""
    if measurement := _current():
        measurement.save()
