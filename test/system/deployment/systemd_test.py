"""Follows the deployment guides under a real systemd, and then operates what they have deployed."""
import json
import pathlib
import re
import shlex
import ssl
import subprocess
import tempfile
import unittest

import deployed
from guide import BOXES, COMMANDS
from support import TIMEOUT, eventually, has_feature, skip, wait_until
from support.certificates import AUTHORITY, issue
from support.cluster import OPERATOR
from support.manual import Shell
from systemd_machines import SystemdMachines, require_systemd_machines

COMPLETE = "The rollout of shop is complete."
REFUSED = "The rollout has stopped: its credentials could lock out clients\n"
DEFAULT_STOP_SECONDS = 90  # This default of systemd also exceeds the unit's WatchdogSec.
JOBS = '''

import subprocess


@ovid.task(timeout=600, fake=[""])
def work(task: ovid.Task, command: str) -> str:
    if command == "allocate":
        return str(len(b"x" * (1 << 30)))
    return subprocess.getoutput(command)


class Job(ovid.Entity):
    outputs: list[str] = []

    @ovid.public
    def start(self, command: str) -> None:
        self.run(work, command).then(self.keep)

    def keep(self, output: str) -> None:
        self.outputs.append(output)

    @ovid.query
    def output(self) -> str:
        if not self.outputs:
            raise ovid.NotYet
        return self.outputs[0]
'''


class Operator:
    """These are the commands of the user on the workstation, for a test case with a `shell`."""

    service = "shop"

    def ssh(self, box, command):
        """$unit is the unit of the box."""
        command = f"set -e; unit=ovid@{self.service}-{box}; {command}"
        return self.shell.run(f"ssh {box} {shlex.quote(command)}")

    def show(self, box, name, unit="$unit"):
        return self.ssh(box, f"systemctl show --value -p {name} {unit}").strip()

    def show_all(self, name):
        return [self.show(box, name) for box in BOXES]

    def journal(self, box, unit="$unit", priority="warning"):
        """Returns the unit's lines of at least this priority, without systemd's own."""
        return self.ssh(box, f"sudo journalctl -qp {priority} -o cat _SYSTEMD_UNIT={unit}.service")

    def wait_until_healthy(self):
        self.shell.run(f"ovid status {self.service}.toml --wait {TIMEOUT}")


class Shop(Operator, deployed.Deployed):
    """Each test begins after the first installation of deploying-an-application.md."""

    def boot(self):
        return SystemdMachines()

    def release_jobs(self):
        with open(self.project / "shop.py", "a") as module:
            module.write(JOBS)
        self.release(r"sed -i 's/replicas = 3/&\nattrs = { drain_seconds = 300 }/' shop.toml")
        self.roll_out(COMPLETE)

    def start_job(self, key, command):
        body = shlex.quote(json.dumps({"command": command}))
        self.shell.run(f"shop https://alpha:8443/Job/{key}/start --json {body}")

    def job_output(self, key):
        return json.loads(self.shell.run(
            f"shop 'https://alpha:8443/Job/{key}/output?wait={TIMEOUT // 2}'"))

    def test_the_guide_loses_no_call_and_installs_its_requirements_once(self):
        for box in BOXES:
            self.ssh(box, "sudo mv /srv/wheels /srv/hidden")  # From now on, pip would fail.
        with self.ordering():
            self.follow_through("Next")
        self.assertEqual(self.show_all("NRestarts"), ["0"] * 3)
        self.assertIn("AttributeError", "".join(map(self.journal, BOXES)))
        for box in BOXES:
            self.assertNotIn(self.secret, self.ssh(box, "sudo journalctl; systemctl show $unit"))
            self.ssh(box, f"! cat /etc/ovid/shop-{box}/secrets.env && ! ls /var/lib/ovid")
        current = "/etc/ovid/shop-alpha/ovid-releases/current"
        self.assertIn(self.ssh("alpha", f"sudo realpath {current}").strip(),
                      self.ssh("alpha", f"sudo {current}/.venv/bin/pip --version"))

        before = self.show_all("MainPID")
        self.release("echo 'itsdangerous>=2' > requirements.txt")
        self.roll_out("...setup has failed...\n...\nThe rollout has stopped: ...")
        self.assertEqual(self.show_all("MainPID"), before)
        for box in BOXES:
            self.ssh(box, "sudo mv /srv/hidden /srv/wheels")
        self.roll_out(COMPLETE)

    def served_certificates(self):
        def served(box):
            with self.connect(box) as connection:
                return ssl.DER_cert_to_PEM_cert(connection.sock.getpeercert(binary_form=True))

        return list(map(served, BOXES))

    def renew_on_hosts(self, issued):
        """Gives each host its own certificate. Alpha gets links to the files, as from certbot."""
        for box in BOXES:
            issue(issued, box, "root", (0, 90), f"subjectAltName=DNS:{box}")
            for kind in "crt", "key":
                self.machines.run(box, f"""printf %s '{(issued / f"{box}.{kind}").read_text()}' |
                    install -m 640 -g ovid /dev/stdin /etc/web.{kind}
                    {"ln -sf" if box == "alpha" else "mv"} /etc/web.{kind} /etc/ovid/shop-{box}""")
        renewed = [(issued / f"{box}.crt").read_text() for box in BOXES]
        wait_until(lambda: self.served_certificates() == renewed, "the new certificates")
        return renewed

    def test_a_rollout_keeps_the_certificates_that_were_renewed_on_the_hosts(self):
        def release_certificate(days):
            issue(issued, "web", "root", days, "subjectAltName=DNS:alpha,DNS:beta,DNS:gamma")
            for name in "web.crt", "web.key":
                (self.project / name).write_text((issued / name).read_text())
            self.release("echo >>shop.py")

        issued = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        issue(issued, "root", "root", (-200, 200), AUTHORITY)
        self.tls.load_verify_locations(issued / "root.crt")
        renewed = self.renew_on_hosts(issued)
        with self.ordering():
            # With a terminal, ssh and sudo use one too.
            self.output += self.shell.run(
                "script -qec 'sh shop-systemd/rollout.sh --yes' /dev/null")
            self.assertRegex(self.output, "keep the installed certificate in web.crt .* is older")
            release_certificate((-100, -10))
            self.assertIn("that of the release has expired", self.roll_out(COMPLETE))
            self.assertEqual(self.served_certificates(), renewed)
            self.ssh("alpha", "sudo test -L /etc/ovid/shop-alpha/web.key")

            before = self.show_all("MainPID")
            release_certificate((2, 90))
            self.roll_out(REFUSED + "...on alpha, beta, gamma: ...web.crt is not valid before...")
            self.assertEqual(self.show_all("MainPID"), before)
            release_certificate((-60, 30))
            self.roll_out(COMPLETE, "--yes --allow-older-certificates")
        self.assertEqual(self.served_certificates(), [(issued / "web.crt").read_text()] * 3)
        # The last alternative is the start of a PEM file in base64.
        self.assertNotRegex(self.output + self.ssh("beta", "sudo journalctl"),
                            f"{self.token}|PRIVATE KEY|LS0tLS1CRUdJTi")
        self.assertEqual(self.ssh("beta", "sudo find /tmp -type f -user user"), "")

    def test_a_token_is_rotated_in_two_rollouts_or_replaced_on_request(self):
        def release_tokens(*names):
            files = json.dumps([f"shop.keys/{name}.token" for name in names])
            self.release(f"sed -i 's|^password_file.*|password_file = {files}|' shop.toml && "
                         "ovid keys shop.toml --gateway web")
            return (self.project / f"shop.keys/{names[0]}.token").read_text().strip()

        def statuses():
            for box in BOXES:
                with self.connect(box) as connection:
                    yield self.request(connection, "GET", "/Order/1/receipt")[0]

        token = release_tokens("next", "web")
        self.assertIn("accept the new token in shop.keys/next.token", self.roll_out(COMPLETE))
        self.assertEqual(set(statuses()), {200})
        self.token = token
        release_tokens("next")
        self.assertIn("revoke the installed token in shop.keys/web.token", self.roll_out(COMPLETE))
        release_tokens("web")  # The hosts still have this file.
        self.roll_out(REFUSED + "...none of the installed tokens stays valid...--allow-lockout")
        self.assertEqual(set(statuses()), {200})
        self.roll_out(COMPLETE, "--yes --allow-lockout")
        self.assertEqual(set(statuses()), {401})
        self.assertNotIn(token, self.output)

    def test_boxes_come_back_after_a_crash_a_hang_a_missing_secret_and_a_reboot(self):
        with self.ordering():
            for box, signal, result in ("alpha", "KILL", "signal"), ("beta", "STOP", "watchdog"):
                self.ssh(box, f"sudo kill -{signal} {self.show(box, 'MainPID')}")
                self.assertTrue(eventually(lambda: self.show(box, "NRestarts") == "1",
                                           patience=4 * TIMEOUT, pause=2))
                self.assertIn(f"Failed with result '{result}'", self.log(box))
                self.wait_until_healthy()
            self.check_missing_secret()
            self.machines.reboot(BOXES)
            self.wait_until_healthy()
        self.shell.run(r"curl -s --cacert web.crt -o /dev/null -w '%{http_code}\n' "
                       "https://alpha:8443/Order/1/receipt", "401\n")

    def check_missing_secret(self):
        path = "/etc/ovid/shop-gamma/secrets"
        self.ssh("gamma", f"sudo mv {path}.env {path}.old")
        before = self.show_all("MainPID")
        self.roll_out("The rollout has stopped: ... a secret is missing")
        self.assertEqual(self.show_all("MainPID"), before)
        self.ssh("gamma", "! sudo systemctl restart $unit")
        self.assertEqual(self.show("gamma", "ActiveState"), "failed")
        wait_until(lambda: "RECEIPT_KEY" in self.journal("gamma", priority="err"), "the error")
        self.ssh("gamma", f"sudo mv {path}.old {path}.env; sudo systemctl start $unit")
        self.wait_until_healthy()

    def test_a_long_task_runs_once_in_the_sandbox_although_its_box_restarts(self):
        def hosts_with_task():
            return [box for box in BOXES if "begun" in self.ssh(box, "sudo ls /var/lib/ovid")]

        self.release_jobs()
        self.start_job("sandbox", "id -un; ls /home; touch /etc/ovid/file")
        self.assertRegex(self.job_output("sandbox"),
                         "^ovid\n.*Permission denied\n.*Read-only file system$")
        self.start_job("long", "echo >>~/begun; until [ -e ~/stopping ]; do sleep 1; done; "
                               f"sleep {DEFAULT_STOP_SECONDS + 5}; hostname")
        [box] = wait_until(hosts_with_task, "the task to begin")
        with self.ordering():
            self.ssh(box, "sudo systemctl stop --no-block $unit")
            wait_until(lambda: "draining" in self.shell.run("ovid status shop.toml || true"),
                       "the box to drain")
            self.ssh(box, "sudo touch /var/lib/ovid/stopping; sudo systemctl stop $unit")
            self.assertEqual(self.show(box, "Result"), "success")
            self.ssh(box, "sudo systemctl start $unit")
            self.wait_until_healthy()
        self.assertEqual(self.job_output("long"), box)
        self.assertEqual(hosts_with_task(), [box])
        self.assertEqual(self.ssh(box, "sudo cat /var/lib/ovid/begun"), "\n")

    def test_a_memory_limit_kills_the_worker_and_spares_the_box(self):
        if not self.show("alpha", "MemoryCurrent").isdigit():
            self.skipTest("the test's cgroup does not delegate the memory controller")
        self.release_jobs()
        for box in BOXES:
            self.ssh(box, "sudo systemctl set-property $unit MemoryMax=400M MemorySwapMax=0")
        before = self.show_all("MainPID")
        with self.ordering():
            self.start_job("greedy", "allocate")
            wait_until(lambda: "has run out of memory" in self.shell.run(
                "ovid entities shop.toml shop parked"), "the task to be parked", pause=1)
        self.assertIn("has run out of memory", "".join(map(self.journal, BOXES)))
        self.assertEqual(self.show_all("MainPID"), before)


class Workstation(Operator, unittest.TestCase):
    def setUp(self):
        self.machines = self.enterContext(SystemdMachines())
        self.shell = self.enterContext(
            Shell("bash", "/", self.machines.prefixes[OPERATOR], stderr=subprocess.STDOUT))
        self.addCleanup(
            lambda: print(*(self.machines.run(box, "journalctl -u 'ovid*'") for box in BOXES)))

    def run_script(self, commands):
        return self.shell.run(f"bash -ec {shlex.quote(commands)}")


class Store(Workstation):
    """Each test begins after the ten commands of systemd.md, with the exporter on alpha."""

    service = "store"
    UNITS = "$unit ovid-store-metrics"

    def setUp(self):
        super().setUp()
        # `prepare` has run the first command.
        output = self.run_script(COMMANDS.removeprefix("share/packaging/make-deb\n"))
        self.assertEqual(output.splitlines()[-2:], ["OK", "blue"])
        self.shell.run("scp -r store-systemd/metrics alpha: && "
                       "ssh alpha sudo sh metrics/install.sh")
        self.check_serving()

    def check_serving(self):
        self.wait_until_healthy()
        self.shell.run("REDISCLI_AUTH=$(cat store.keys/redis.password) "
                       "redis-cli -h alpha get colour", "blue\n")
        wait_until(lambda: '"gamma"' in self.shell.run("curl -s alpha:9600/metrics || true"),
                   "the metrics of another host", pause=0.5)

    def wait_until_stopped(self):
        wait_until(lambda: self.show("alpha", "ActiveState", self.UNITS).split()
                   == ["inactive"] * 2, "the box and the exporter to stop")

    def status_page(self):
        self.shell.run(": >page.log; ovid status store.toml --serve >page.log 2>&1 &")
        url = wait_until(lambda: re.search(r"(http://\S+)#(\w+)", self.shell.run("cat page.log")),
                         "the address of the page")
        return lambda: self.shell.run(
            f"curl -fsS -H 'X-Ovid-Token: {url[2]}' -d 0 {url[1]}status && echo")

    def test_the_target_stops_and_starts_a_host_and_the_operator_sees_what_to_do(self):
        page = self.status_page()
        for reboots in (False, True):
            if reboots:
                self.machines.reboot(["alpha"])
                self.check_serving()
            self.ssh("alpha", "sudo systemctl stop ovid.target")
            self.wait_until_stopped()
            wait_until(lambda: "systemctl start ovid@store-alpha" in page(), "the page's advice")
            self.assertNotIn("ovid run", page())
            self.ssh("alpha", "sudo systemctl start ovid.target")
            self.check_serving()
        self.ssh("alpha", "sudo systemctl stop ovid.target; sudo systemctl start $unit")
        self.assertNotEqual(self.show("alpha", "ActiveState", "ovid-store-metrics"), "active")
        self.ssh("alpha", "sudo systemctl disable --now $unit; sudo systemctl start ovid.target")
        self.assertEqual(self.show("alpha", "ActiveState", self.UNITS).split(),
                         ["inactive", "active"])

    def test_the_journal_knows_which_lines_are_warnings(self):
        self.ssh("beta", f"sudo kill -STOP {self.show('beta', 'MainPID')}")
        for unit, warning, info in (("$unit", "peer beta warning:", " info: "),
                                    ("ovid-store-metrics", "no feed", "metrics are at")):
            wait_until(lambda: warning in self.journal("alpha", unit), warning, pause=0.5)
            self.assertNotIn(info, self.journal("alpha", unit))
            self.assertIn(info, self.journal("alpha", unit, "info"))

    def test_an_upgrade_leaves_the_boxes_alone_and_a_purge_keeps_their_data(self):
        install = "sudo apt-get install -y --reinstall ./ovid_*.deb"
        before = self.show("alpha", "MainPID", self.UNITS)
        # Release 0.6.0 did not make these links.
        self.ssh("alpha", f"sudo rm -r /etc/systemd/system/ovid.target.wants; {install}")
        self.assertEqual(self.show("alpha", "MainPID", self.UNITS), before)
        self.ssh("beta", f"sudo systemctl stop $unit; {install}")
        self.assertEqual(self.show("beta", "ActiveState"), "inactive")
        self.ssh("beta", "sudo systemctl start $unit")
        self.ssh("alpha", "sudo systemctl stop ovid.target; sudo systemctl start ovid.target")
        self.check_serving()

        for box in BOXES:
            self.ssh(box, "sudo apt-get purge -y ovid; test ! -e /usr/bin/ovid")
        self.wait_until_stopped()
        wait_until(lambda: self.show_all("MainPID") == ["0"] * 3, "all boxes to stop")
        for box in BOXES:
            self.ssh(box, f"{install}; sudo systemctl start ovid.target")
        self.check_serving()


class Node(Workstation):
    service = "bank"

    def call(self, box, request, expected):
        self.shell.run('curl -sS -H "Authorization: Bearer $(cat bank.keys/web.token)" '
                       f"http://{box}:8443/Account/alice/{request}", expected + "\n")

    def roll_out(self):
        return self.shell.run("ovid deploy bank.toml --to systemd && "
                              "ROLLOUT_SETTLE=0 sh bank-systemd/rollout.sh --yes")

    def test_a_new_project_runs_with_and_without_npm(self):
        self.run_script(re.search(r"(?s)```sh\n(.*?)```", deployed.GUIDE)[1])
        self.shell.run("ovid new bank --js && cd bank")
        file = self.machines.home / "bank/bank.toml"
        text = file.read_text()
        for old, box in zip("abc", BOXES):
            text = re.sub(rf'(?m)^{old} = ".*"',
                          f'{box} = {{ address = "{box}:5101", bind = "0.0.0.0" }}', text)
            text = re.sub(rf' {old} = ".*?"', f' {box} = "0.0.0.0:8443"', text)
        file.write_text(text)
        self.shell.run("ovid keys bank.toml")
        self.roll_out()
        self.call("alpha", """deposit --json '{"cents": 500}'""", "null")
        self.call("gamma", "balance", "500")

        row = re.search(r"(?m)^\| Node.js .*", deployed.SECTIONS["Dependencies"])[0]
        settings = re.findall(r"`(\w+ = .*?)`", row)
        file.write_text("\n".join([file.read_text(), "[deploy]", *settings, ""]))
        self.shell.run("npm install --offline")
        self.assertEqual(self.roll_out().count("added 1 package"), 3)
        self.shell.run("sed -i 's/return this.cents/& + 1/' entities.mjs")
        self.assertNotIn("added 1 package", self.roll_out())
        self.call("beta", "balance", "501")


if __name__ == "__main__":
    if not all(map(has_feature, ("python", "tls", "http", "metrics", "stepper"))):
        skip("the test needs the features python, tls, http, metrics and stepper")
    require_systemd_machines()
    unittest.main(buffer=True)
