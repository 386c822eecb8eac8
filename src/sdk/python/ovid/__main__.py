"""The `ovid` command. It imports little until it knows that this interpreter will do."""
import gc
import os
import sys


def main() -> int:
    """Runs the command in sys.argv, in a new interpreter unless hashing is already repeatable."""
    if sys.flags.hash_randomization or sys.flags.optimize:  # -O would remove the assertions
        os.execve(sys.executable, [sys.executable, "-P", "-m", "ovid", *sys.argv[1:]],
                  {**os.environ, "PYTHONHASHSEED": "0", "PYTHONOPTIMIZE": ""})
    gc.disable()
    from . import _api  # noqa: F401  # All of the package precedes the user's modules.
    from ._command import command
    gc.freeze()  # The modules stay, so no collection needs to visit them, not even the last one.
    gc.enable()
    return command.run(sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
