"""test/isolate.py, the wrapper around every test."""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest

from support import TIMEOUT

TESTS = pathlib.Path(__file__).resolve().parent.parent
ISOLATE = [sys.executable, "-B", str(TESTS / "isolate.py")]
WITHOUT_NAMESPACES = [sys.executable, "-B", "-c", """import isolate, sys
isolate.namespace.refusal = lambda: "not permitted"
sys.exit(isolate.main(sys.argv[1:]))"""]


class Isolate(unittest.TestCase):
    def start(self, script, wrapper=ISOLATE, **options):
        process = subprocess.Popen([*wrapper, "sh", "-c", script], stdout=subprocess.PIPE,
                                   text=True, cwd=TESTS, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.terminate)
        return process

    def output(self, script):
        return self.start(script).communicate(timeout=TIMEOUT)[0].split()

    def require_namespace(self, kind):
        if self.output(f"readlink /proc/self/ns/{kind}") == [os.readlink(f"/proc/self/ns/{kind}")]:
            self.skipTest(f"{kind} namespaces are unavailable")

    def test_the_exit_status_is_passed_on(self):
        for script, status in (("exit 77", 77), ("kill -9 $$", 137)):
            self.assertEqual(self.start(script).wait(), status)

    def test_the_uid_is_kept_and_the_directories_are_removed(self):
        uid, *directories = self.output(
            'id -u; cd "$TMPDIR" && mkdir -p a/b && chmod 0 a && pwd; cd "$XDG_RUNTIME_DIR" && pwd')
        self.assertEqual(int(uid), os.geteuid())
        self.assertEqual([os.path.exists(each) for each in directories], [False, False])

    def test_a_terminated_test_is_cleaned_up(self):
        process = self.start('echo "$TMPDIR"; exec sleep 600')
        directory = process.stdout.readline().strip()
        self.assertTrue(os.path.isdir(directory))
        process.terminate()
        self.assertNotEqual(process.wait(TIMEOUT), 0)
        self.assertFalse(os.path.exists(directory))

    def test_ignored_and_blocked_signals_are_not_inherited(self):
        def disable_signals():
            for number in signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP}:
                signal.signal(number, signal.SIG_IGN)
            signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())

        # Not through a shell, which resets some of them itself.
        masks = subprocess.check_output([*ISOLATE, "grep", "^Sig[BI]", "/proc/self/status"],
                                        preexec_fn=disable_signals, text=True, timeout=TIMEOUT)
        usable = sum(1 << number - 1 for number in signal.valid_signals())
        self.assertEqual([int(mask, 16) & usable for mask in masks.split()[1::2]], [0, 0])

    def test_under_nohup_a_hangup_does_not_reach_the_test(self):
        process = self.start("echo started; read line; sleep 0.2; echo $line", ["nohup", *ISOLATE],
                             stdin=subprocess.PIPE)
        self.assertEqual(process.stdout.readline(), "started\n")
        process.send_signal(signal.SIGHUP)
        self.assertEqual(process.communicate("alive\n", timeout=TIMEOUT)[0], "alive\n")
        self.assertEqual(process.returncode, 0)

    def test_no_process_outlives_the_test(self):
        self.require_namespace("pid")
        self.assertEqual(self.output("setsid sleep 600 & echo started"), ["started"])

    def test_without_namespaces_tests_run_one_at_a_time(self):
        self.require_namespace("net")  # otherwise this test holds the lock itself
        with tempfile.TemporaryDirectory() as directory:
            script = f"cd '{directory}' && mkdir busy && sleep 0.5 && rmdir busy"
            processes = [self.start(script, WITHOUT_NAMESPACES) for _ in range(3)]
            self.assertEqual([each.wait() for each in processes], [0, 0, 0])


if __name__ == "__main__":
    unittest.main()
