"""Follows docs/operating/deploying-an-application.md on the hosts of machines.py.

To try the guide by hand, run this as root, after a build. It opens a shell on the workstation, from
which `ssh alpha COMMAND` reaches a host. Without a terminal, the shell reads standard input. pip
finds a stand-in for itsdangerous, and the wheels that you put in $WHEELS. Leaving the shell deletes
everything.

    /usr/bin/python3 -B test/system/deployment/rollout_test.py --shell
"""
import concurrent.futures
import contextlib
import hmac
import http.client
import itertools
import json
import re
import shutil
import ssl
import subprocess
import sys
import threading
import unittest

from guide import BOXES, write_wheel
from machines import Machines, require_machines
from support import ROOT, TIMEOUT, has_feature, isolate, require_programs, skip
from support.cluster import OPERATOR
from support.manual import Shell

GUIDE = (ROOT / "docs/operating/deploying-an-application.md").read_text(encoding="utf-8")
SECTIONS = dict(each.split("\n", 1) for each in GUIDE.split("\n## ")[1:])
# Installing pip in each of twenty virtual environments would take most of the test's time.
PYTHON_WITH_SHARED_PIP = """[ "$1 $2" = "-m venv" ] || exec /usr/bin/python3 "$@"
/usr/bin/python3 -m venv --without-pip "$3" || exit
pip=$(sed -n 's/^find-links = //p' /etc/pip.conf)/../pip
[ -d "$pip" ] || /usr/bin/python3 -m zipfile -e /usr/share/python-wheels/pip-*.whl "$pip"
printf '#!/bin/sh\\nPYTHONPATH=%s exec "${0%%/*}/python" -m pip "$@"\\n' "$pip" >"$3/bin/pip"
chmod +x "$3/bin/pip\""""


def machines_with_wheel(programs=()):
    machines = Machines(programs)
    write_wheel(machines.wheels)
    return machines


class Deployed(unittest.TestCase):
    """Each test begins after the guide's first installation, and runs under a light load."""

    def boot(self):
        return machines_with_wheel({"python3": PYTHON_WITH_SHARED_PIP})

    def setUp(self):
        self.machines = self.enterContext(self.boot())
        self.shell = self.enterContext(
            Shell("bash", "/", self.machines.prefixes[OPERATOR], stderr=subprocess.STDOUT))
        self.project = self.machines.home / "shop"
        self.output = ""
        self.addCleanup(lambda: print(self.output, *map(self.log, BOXES), sep="\n"))
        self.shell.run("trap failed=1 ERR")
        self.unread = list(SECTIONS)
        self.follow_through("The first installation")
        self.secret = self.shell.run("echo $receipt_key").strip()
        self.token = (self.project / "shop.keys/web.token").read_text().strip()
        self.tls = ssl.create_default_context(cafile=self.project / "web.crt")
        self.tls.check_hostname = False  # This process cannot resolve the names.

    def follow_through(self, last):
        while last in self.unread:
            section = SECTIONS[self.unread.pop(0)]
            # The clients need some time to find a bug.
            self.shell.run(f"export ROLLOUT_SETTLE={4 if 'has stopped' in section else 0}")
            for kind, block in re.findall(r"(?s)```(\w+)\n(.*?)```", section):
                self.output += (self.shell.follow(block) if kind == "console" else
                                self.shell.run(f'failed=\n{block}[ -z "$failed" ]'))

    def log(self, box):
        return self.machines.run(box, f"journalctl -u ovid@shop-{box} || true")

    def connect(self, box):
        network = self.machines.network
        connection = http.client.HTTPSConnection(
            network.address(network.names.index(box)), 8443, timeout=TIMEOUT, context=self.tls)
        with network.machines[0].entered():
            connection.connect()
        return contextlib.closing(connection)

    def request(self, connection, method, path, body=None):
        connection.request(method, path, body, {"Authorization": f"Bearer {self.token}",
                                                "Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, json.loads(response.read())

    @contextlib.contextmanager
    def ordering(self):
        """Afterwards, each acknowledged order must have a receipt, signed with the secret."""
        placed, done = [], threading.Event()

        def order():
            for number, box in enumerate(itertools.cycle(BOXES)):
                if done.wait(0.1):
                    return
                with contextlib.suppress(OSError, http.client.HTTPException), \
                        self.connect(box) as connection:
                    body = json.dumps({"item": f"item {number}"})
                    if self.request(connection, "POST", f"/Order/t{number}/place", body)[0] == 200:
                        placed.append(number)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            client = pool.submit(order)
            try:
                yield
            finally:
                done.set()
            client.result()
        self.assertTrue(placed)
        with self.connect("beta") as connection:
            for number in placed:
                path = f"/Order/t{number}/receipt?wait=30"
                status, receipt = self.request(connection, "GET", path)
                self.assertEqual(status, 200, number)
                text, signature = receipt.split(".")
                self.assertRegex(text, f"^Corner Shop: .* item {number}$")
                self.assertEqual(signature,
                                 hmac.new(self.secret.encode(), text.encode(), "sha1").hexdigest())

    def roll_out(self, expected, options="--yes"):
        output = self.shell.run(f"sh shop-systemd/rollout.sh {options}", f"...\n{expected}\n...\n")
        self.output += output
        return output

    def release(self, edit):
        self.shell.run(f"{edit} && ovid deploy shop.toml --to systemd")

    def process_ids(self):
        return [self.machines.run(box, "cat /run/units/*/pid || true") for box in BOXES]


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
