"""The application of docs/operating/deploying-an-application.md, installed on three hosts."""
import concurrent.futures
import contextlib
import hmac
import http.client
import itertools
import json
import re
import ssl
import subprocess
import threading
import unittest

from guide import BOXES, write_wheel
from machines import Machines
from support import ROOT, TIMEOUT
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
                path = f"/Order/t{number}/receipt?wait={TIMEOUT // 2}"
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
