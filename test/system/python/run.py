"""Runs pytest in a network namespace, and leaves no files behind."""
import importlib.util
import os
import pathlib
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "service"))
import cluster  # noqa: E402

if not importlib.util.find_spec("pytest"):
    print("skipped: pytest is not installed")
    sys.exit(77)
import pytest  # noqa: E402

cluster.isolate()
with tempfile.TemporaryDirectory(prefix="ovid-test-") as directory:
    tempfile.tempdir = os.environ["TMPDIR"] = directory
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    sys.exit(pytest.main(["-p", "no:cacheprovider", "--tb=short",
                          f"--basetemp={directory}/pytest", *sys.argv[1:]]))
