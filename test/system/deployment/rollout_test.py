"""Follows docs/operating/deploying-an-application.md on the hosts of machines.py.

To try the guide by hand, run this as root, after a build. It opens a shell on the workstation, from
which `ssh alpha COMMAND` reaches a host. Without a terminal, the shell reads standard input. pip
finds a stand-in for itsdangerous, and the wheels that you put in $WHEELS. Leaving the shell deletes
everything.

    PYTHONPATH=test /usr/bin/python3 -B test/system/deployment/rollout_test.py --shell
"""
import re
import shutil
import subprocess
import sys
import unittest

from deployed import Deployed, machines_with_wheel
from guide import BOXES
from machines import require_machines
from support import has_feature, isolate, require_programs, skip
from support.cluster import OPERATOR


class Guide(Deployed):
    def test_the_guide_loses_no_call_and_shows_the_secret_nowhere(self):
        with self.ordering():
            self.follow_through("Next")
        self.assertRegex(self.secret, "^[0-9a-f]{64}$")
        self.assertNotIn(self.secret, self.output + self.shell.run("ovid status shop.toml --json"))
        backups = list(self.project.glob("shop-backups/*.backup"))
        self.assertEqual([each.stat().st_mode & 0o777 for each in backups], [0o600] * 5)
        find = f"grep -rlF -D skip {self.secret}"
        self.assertEqual(self.machines.run(OPERATOR, f"ls -A $TMPDIR; {find} . || true"), "")
        for box in BOXES:
            self.assertEqual(self.machines.run(box, f"{find} /etc/ovid /var/lib/ovid /run/units"),
                             f"/etc/ovid/shop-{box}/secrets.env\n")
            self.assertEqual(self.machines.run(box, "find . $TMPDIR -type f"),
                             "./ovid_stand-in.deb\n")
        if shutil.which("shellcheck"):
            self.shell.run("shellcheck shop-systemd/rollout.sh")


class Troubles(Deployed):
    def test_nothing_changes_without_consent_or_if_the_shipped_code_cannot_read_the_backup(self):
        before = self.process_ids()
        self.shell.run("! sh shop-systemd/rollout.sh", "...\nThis cannot be undone:\n...\n")
        self.shell.run("cp shop.py shop.good")
        self.release("""sed -i 's/signed: str = ""/signed: int = 0/' shop.py""")
        self.shell.run("cp shop.good shop.py")
        output = self.roll_out("The rollout has stopped: the new code cannot start from the...")
        self.assertNotIn("To go back", output)
        self.assertEqual(output.count("taken at"), 1)
        self.release("sed -i 's/:5101/:5102/' shop.toml")
        self.roll_out("The rollout has stopped: box alpha is running, but does not answer...")
        self.assertEqual(self.process_ids(), before)

    def test_a_box_that_cannot_start_stops_each_run_until_it_is_repaired(self):
        path = "/etc/ovid/shop-beta/secrets"
        with self.ordering():
            self.machines.run("beta", f"mv {path}.env {path}.old")
            before = self.process_ids()
            self.release("sed -i 's/sold/sent/' shop.py")
            output = self.roll_out(f"Host beta lacks RECEIPT_KEY in {path}.env\n\n"
                                   "The rollout has stopped: ... a secret is missing")
            self.assertNotRegex(output, "To go back|[Bb]ackup of|Host (alpha|gamma)")
            self.assertEqual(self.process_ids(), before)
            for _ in range(2):
                output = self.roll_out("The rollout has stopped: box beta ...",
                                       "--yes --ignore-secrets")
                self.assertRegex(output, "(?s)RECEIPT_KEY.*alpha has the new code.*beta is down")
            self.assertEqual(self.process_ids()[2], before[2])
            self.machines.run("beta", f"mv {path}.old {path}.env")
            self.roll_out("The rollout of shop is complete.")

    def test_a_majority_that_is_down_is_repaired_first_and_the_file_is_applied(self):
        for box in ("beta", "gamma"):
            self.machines.run(box, f"systemctl stop ovid@shop-{box}")
        self.release("sed -i 's/replicas = 3/&\\nshards = 2/' shop.toml")
        output = self.roll_out("The rollout of shop is complete.")
        self.assertEqual(re.findall(r"Waiting for box (\w+)", output), ["beta", "gamma", "alpha"])
        self.assertIn("shop/shard2", output.partition("shop: healthy")[2])

    def test_newly_parked_events_stop_a_release_but_not_its_repair(self):
        with self.ordering():
            self.release("cp shop.py shop.good && sed -i 's/= signed$/= signed.text/; "
                         "s/code_version = 1/code_version = 2/' shop.py")
            self.shell.run("export ROLLOUT_SETTLE=4")
            self.roll_out("The rollout has stopped: box beta ...\n  shop has ... parked event...\n"
                          "    the latest is keep of Order/...AttributeError...")
            self.release("sed 's/code_version = 1/code_version = 3/' shop.good > shop.py")
            self.roll_out("The rollout of shop is complete.")

    def test_a_task_that_begins_to_fail_stops_a_release_but_not_its_repair(self):
        with self.ordering():
            self.release("cp shop.py shop.good && sed -i 's/SHOP_NAME/NO_NAME/' shop.py")
            self.shell.run("export ROLLOUT_SETTLE=4")
            output = self.roll_out("The rollout has stopped: box ...\n"
                                   "  task sign of shop keeps failing; ...KeyError: 'NO_NAME'...")
            self.assertRegex(output, "(?s)ends with:.*NO_NAME.*The rollout has stopped")
            self.release("cp shop.good shop.py && sed -i 's/^SHOP_NAME/A = 1\\n&/' shop.toml")
            self.shell.run("export ROLLOUT_SETTLE=0")
            output = self.roll_out("The rollout of shop is complete.")
            self.assertIn("set the variable A at the next start", output)


def open_shell():
    with machines_with_wheel() as machines:
        return subprocess.call([*machines.prefixes[OPERATOR], f"WHEELS={machines.wheels}",
                                r"PS1=workstation:\W\$ ", "bash", "--norc"])


if __name__ == "__main__":
    require_programs("curl", "openssl", "perl")
    if not (has_feature("python") and has_feature("tls") and has_feature("http")):
        skip("the guide needs the features python, tls and http")
    if subprocess.run(["/usr/bin/python3", "-c", "import ensurepip"]).returncode != 0:
        skip("python3-venv is not installed")
    isolate()
    require_machines()
    sys.exit(open_shell()) if sys.argv[1:] == ["--shell"] else unittest.main(buffer=True)
