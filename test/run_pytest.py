"""Runs pytest in a network namespace, and leaves no files behind."""
import importlib.util
import os
import sys
import tempfile

from support import isolate, skip, skips

if not importlib.util.find_spec("pytest"):
    skip("pytest is not installed")

isolate()
with tempfile.TemporaryDirectory(prefix="ovid-test-") as directory:
    tempfile.tempdir = os.environ["TMPDIR"] = directory
    # Without this, each `ovid` command imports the package twice; handover_test.py covers that.
    os.environ["PYTHONHASHSEED"] = "0"
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    sys.exit(importlib.import_module("pytest").main(
        ["-p", "no:cacheprovider", "-o", "markers=nightly", "--tb=short", "--durations=5",
         f"--basetemp={directory}/pytest", *sys.argv[1:]],
        plugins=[skips]))
