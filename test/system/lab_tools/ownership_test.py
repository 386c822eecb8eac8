"""killall.sh and stopall signal only processes that provably belong to their checkout."""
import subprocess
import sys
import unittest

import commands_test
from support.processes import runs


class OwnershipTest(commands_test.CheckoutTest):
    def assert_survive(self, *processes):
        commands_test.awaits_tick()
        self.assertEqual(self.run_command(self.checkout / "python" / "killall.sh"), "")
        self.assertEqual([each.args for each in processes if not runs(each.pid)], [])

    def start_script(self, script, *command, **options):
        script.write_text("print(flush=True)\n" + commands_test.SLEEPING_NODE)
        process = self.start(*command, **options)
        self.assertEqual(process.stdout.readline(), b"\n")
        return process

    def test_a_script_whose_file_is_not_visible_survives(self):
        master, grader = self.folder / "master.py", self.folder / "grading.py"
        processes = [self.start_script(master, sys.executable, master),
                     self.start_script(grader, sys.executable, grader.name, cwd=self.folder)]
        master.unlink()
        grader.unlink()
        self.assert_survive(*processes)

    def test_a_program_that_takes_the_master_as_an_argument_survives(self):
        editor = self.folder / "removed" / "editor.py"
        editor.parent.mkdir()
        master = self.checkout / "python" / "master.py"
        processes = [self.start_script(editor, sys.executable, name, master, cwd=editor.parent)
                     for name in (editor, "-meditor", "-umeditor")]
        editor.unlink()
        editor.parent.rmdir()
        self.assert_survive(*processes)

    def test_a_container_with_another_checkout_at_the_same_path_survives(self):
        other = self.make_checkout("other")
        self.put_ovid(other)
        ovid, master = self.put_ovid(self.checkout), self.checkout / "python" / "master.py"

        def container(path):
            return ["unshare", "-rm", "sh", "-c", 'mount --bind "$0" "$1" && shift && exec "$@"',
                    other / path, self.checkout / path, "env", f"PYTHONHOME={sys.base_prefix}"]

        if subprocess.run([*container("."), "true"], capture_output=True).returncode != 0:
            self.skipTest("needs a mount namespace")
        processes = [
            *(self.start_script(other / "python/master.py", *container(path), sys.executable,
                                master) for path in (".", "python", "python/master.py")),
            *(self.start_script(self.folder / "node", *container(path), ovid, "node",
                                cwd=self.folder) for path in (".", "build", "build/ovid"))]
        self.assert_survive(*processes)
        (other / "build/ovid").unlink()
        self.assert_survive(*processes)


if __name__ == "__main__":
    unittest.main()
