"""Runs the command lines of the unit and of the pods on hosts in namespaces. Each host has a
directory that stands for its /etc and /var."""
import contextlib
import importlib.util
import re
import shutil
import socket
import unittest

from cluster import OPERATOR, ROOT, TIMEOUT, isolate, wait_until
from guide import BOXES, STORE
from hosts import Hosts, require_hosts
from service import SERVICE, Service


class Commands(unittest.TestCase):
    def deploy(self, target, names):
        hosts = self.enterContext(contextlib.closing(Hosts([*names, OPERATOR])))
        self.service = self.enterContext(
            Service(STORE, dict(zip([*BOXES, OPERATOR], hosts.machines))))
        self.home = self.service.directory
        for box in BOXES:
            (self.home / box / "var/lib/ovid").mkdir(parents=True)
        self.addCleanup(lambda: print(*map(self.service.log, self.service.processes)))
        self.service.check("keys", SERVICE)
        self.service.check("deploy", SERVICE, "--to", target, "-o", "out")

    def arguments(self, box, command):
        self.assertIn(command[0], ("ovid", "/usr/bin/ovid"))
        return [box + word if word.startswith("/") else word for word in command[1:]]

    def check_store(self):
        first, last = self.service.redis("alpha"), self.service.redis("gamma")
        for client in (first, last):
            client("AUTH", (self.home / "store.keys/redis.password").read_text().strip())
        first("SET", "colour", "blue")
        self.assertEqual(last("GET", "colour"), "blue")

    def test_each_unit_reports_readiness_without_waiting_for_the_others(self):
        self.deploy("systemd", BOXES)
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(self.home / "notify"))
        manager.settimeout(TIMEOUT)
        self.service.environment["NOTIFY_SOCKET"] = manager.getsockname()
        line = re.search("ExecStart=(.*)", (ROOT / "share/packaging/ovid@.service").read_text())[1]
        for box in BOXES:
            etc = shutil.copytree(self.home / "out" / box / "etc",
                                  self.home / box / f"etc/ovid/store-{box}")
            name, value = (etc / "environment").read_text().strip().split("=")
            command = line.replace("%i", etc.name).replace(f"${{{name}}}", value).split()
            self.service.spawn(box, *self.arguments(box, command))
            wait_until(lambda: b"READY=1" in manager.recv(4096), "the notification")
        self.service.wait_healthy()
        self.check_store()

    def pod(self, box):
        return self.objects["StatefulSet", f"store-{box}"]["spec"]["template"]["spec"]

    def start_pod(self, box):
        public, secret = self.pod(box)["volumes"][-1]["projected"]["sources"]
        secrets = self.objects["Secret", secret["secret"]["name"]]["stringData"]
        files = {**self.objects["ConfigMap", public["configMap"]["name"]]["data"],
                 **{item["path"]: secrets[item["key"]] for item in secret["secret"]["items"]}}
        for name, text in files.items():
            path = self.home / box / "etc/ovid" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            path.chmod(0o440)
        self.service.spawn(box, *self.arguments(box, self.pod(box)["containers"][0]["command"]))

    def probe(self, box, kind):
        command = self.pod(box)["containers"][0][f"{kind}Probe"]["exec"]["command"]
        process = self.service.popen(box, *self.arguments(box, command))
        process.communicate(timeout=TIMEOUT)
        return process.returncode == 0

    @unittest.skipUnless(importlib.util.find_spec("yaml"), "python3-yaml is not installed")
    def test_pods_are_live_without_a_quorum_and_ready_with_one(self):
        import yaml
        self.deploy("kubernetes", [f"store-{box}-0.store" for box in BOXES])
        self.objects = {(each["kind"], each["metadata"]["name"]): each
                        for file in self.home.glob("out/*.yaml")
                        for each in yaml.safe_load_all(file.read_text())}
        self.assertTrue(self.objects["Service", "store"]["spec"]["publishNotReadyAddresses"])
        self.start_pod("alpha")
        wait_until(lambda: self.probe("alpha", "startup"), "the startup probe")
        self.assertFalse(self.probe("alpha", "readiness"))
        self.start_pod("beta")
        self.start_pod("gamma")
        wait_until(lambda: all(self.probe(box, "readiness") for box in BOXES), "readiness")
        self.check_store()
        key = (self.home / "store.keys/operator.key_secret").read_text()
        for words in (["status", "--wait", "60"], ["apply", "--yes"]):
            result = self.service.run(*words, "out/service.toml", "--key", "/dev/stdin", stdin=key)
            self.assertEqual(result.returncode, 0, result)
        self.service.kill("beta")
        wait_until(lambda: self.probe("alpha", "readiness"), "readiness with a majority")
        self.service.kill("gamma")
        wait_until(lambda: not self.probe("alpha", "readiness"), "the loss of readiness")
        self.assertTrue(self.probe("alpha", "liveness"))


if __name__ == "__main__":
    isolate()
    require_hosts()
    unittest.main(buffer=True)
