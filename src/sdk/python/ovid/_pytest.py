"""`ovid test`: runs pytest, or says how to install it for this interpreter."""
import importlib.util
import os
import runpy
import shlex
import sys


def _install_command() -> str:
    if os.path.isdir(os.path.join(sys.prefix, "conda-meta")):
        return f"conda install --prefix {shlex.quote(sys.prefix)} pytest"
    if sys.prefix == "/usr" and os.path.exists("/etc/debian_version"):
        return "sudo apt install python3-pytest"
    return f"{shlex.quote(sys.executable)} -m pip install pytest"


if __name__ == "__main__":
    if not importlib.util.find_spec("pytest"):
        sys.exit(f"ovid: pytest is not installed for {sys.executable}; run `{_install_command()}`")
    runpy.run_module("pytest", run_name="__main__", alter_sys=True)
