"""A short history for each exit status of `ovid transactions` and `ovid linearizable`."""
import json
import resource
import subprocess
import unittest

from support import OVID, SANITIZED, TIMEOUT
from support.case import Case


def events(*calls, process=True):
    """Returns Jepsen's JSON for calls that do not overlap."""
    return json.dumps([{"type": kind, "f": function, "value": value}
                       | ({"process": 0} if process else {})
                       for function, value in calls for kind in ("invoke", "ok")])


def register(read, **options):
    return events(*(("txn", [each]) for each in (["w", 1, 1], ["w", 1, 2], ["r", 1, read])),
                  **options)


class Verdicts(Case):
    def expect(self, status, text, command, history, *options, mib=None):
        """A number in place of a history is the size of a sparse file."""
        file = self.directory / "history"
        with open(file, "w") as stream:
            stream.truncate(history) if isinstance(history, int) else stream.write(history)
        done = subprocess.run(
            [OVID, command, file, *options], text=True, capture_output=True, timeout=TIMEOUT,
            preexec_fn=mib and (lambda: resource.setrlimit(resource.RLIMIT_AS, (mib << 20,) * 2)))
        self.assertEqual(done.returncode, status, done)
        self.assertIn(text, done.stdout + done.stderr)

    def test_transactions(self):
        for process in True, False:
            fresh, stale = register(2, process=process), register(1, process=process)
            self.expect(0, "3 committed: no anomaly was found", "transactions", fresh)
            self.expect(1, "not strict-serializable\nG-single-realtime", "transactions", stale)
            self.expect(0, "allowed: G-single-realtime", "transactions", stale,
                        "--model", "serializable")
        self.expect(2, "history:1: ", "transactions", events(("txn", 1)))
        self.expect(2, "larger than 1024 MiB", "transactions", 1100 << 20)

    def test_linearizable(self):
        self.expect(0, "linearizable: 2 op", "linearizable", events(("write", 1), ("read", 1)))
        self.expect(1, "not linearizable", "linearizable", events(("write", 1), ("read", 2)))
        self.expect(2, "history:1: ", "linearizable", events(("swap", 1)))

    if not SANITIZED:  # A sanitizer reserves terabytes of addresses.
        def test_running_out_of_memory_is_no_verdict(self):
            self.expect(2, "larger than 1024 MiB", "transactions", 1100 << 20, mib=200)
            self.expect(2, "out of memory", "transactions", 1000 << 20, mib=200)
            self.expect(3, "undecided: out of memory", "linearizable", 1000 << 20, mib=200)


if __name__ == "__main__":
    unittest.main()
