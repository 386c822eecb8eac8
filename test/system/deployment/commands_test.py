"""Runs the command lines of the unit and of the pods on hosts in namespaces. Each host has a
directory that stands for its /etc and /var."""
import contextlib
import http.client
import os
import re
import shutil
import signal
import socket
import subprocess
import unittest

from guide import BOXES, BUILD, STORE
from machines import script
from support import ROOT, TIMEOUT, isolate, wait_until
from support.cluster import OPERATOR
from support.configurations import store_service
from support.hosts import Hosts, require_hosts
from support.manifests import PASSWORDS, files_of, needs_yaml, objects_in, yaml
from support.service import SERVICE, Service

# The directory `pod` stands for the operator's pod. The test gets an empty line when the manifests
# are applied, and the name of each pod that is deleted. `objects` has the applied files.
KUBECTL = """ask() { echo "$1" >&"$CLUSTER" && read -r <&"$CLUSTER"; }
case $* in
create*) cat >pod.yaml ;;
wait* | delete*-rollout-*) ;;
exec*-rollout-*) while [ "$1" != -- ]; do shift; done; shift; cd pod && exec "$@" ;;
get*jsonpath=*) key=${!#}; key=${key#*.data.}; file=objects/$3/${key//[\\\\\\}]}
  [ ! -e "$file" ] || if [ "$2" = secret ]; then base64 -w 0 "$file"; else cat "$file"; fi ;;
apply*) ask "" ;;
delete*) ask "${!#}" ;;
*) exit 1 ;;
esac"""


class Commands(unittest.TestCase):
    def deploy(self, target, names):
        hosts = self.enterContext(contextlib.closing(Hosts([*names, OPERATOR])))
        self.service = self.enterContext(
            Service(STORE, dict(zip([*BOXES, OPERATOR], hosts.machines))))
        self.home = self.service.directory
        self.exporter_host = hosts.addresses(len(names))[0]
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
            name, value = (etc / "environment").read_text().splitlines()[-1].split("=")
            command = line.replace("%i", etc.name).replace(f"${{{name}}}", value).split()
            self.service.spawn(box, *self.arguments(box, command))
            wait_until(lambda: b"READY=1" in manager.recv(4096), "the notification")
        self.service.wait_healthy()
        self.check_store()
        unit = (self.home / "out/metrics/ovid-store-metrics.service").read_text()
        self.assertCountEqual(re.findall("LoadCredential=(.*):", unit),
                              os.listdir(self.home / "out/metrics/etc"))
        command = re.search("ExecStart=(.*)", unit)[1].replace("%d", "out/metrics/etc").split()
        self.check_exporter(lambda: self.service.spawn("metrics", *command[1:]))

    def test_a_probe_socket_replaces_neither_a_file_nor_that_of_a_running_box(self):
        self.service = self.enterContext(Service(store_service("ab")))
        self.service.spawn("a", "run", SERVICE, "a", "--probe-socket", "a.socket")
        wait_until(lambda: self.service.run("probe", "a.socket", "--live").returncode == 0, "a")
        for path in ("a.socket", SERVICE, "missing/b.socket", "b" * 200):
            result = self.service.run("run", SERVICE, "b", "--probe-socket", path)
            self.assertEqual(result.returncode, 1, result)
            self.assertIn("cannot listen on the probe socket", result.stderr)
        self.assertEqual(self.service.settings(), store_service("ab"))
        self.assertRegex(self.service.run("probe", "a.socket").stdout, "^not ready: .*found")
        self.assertEqual(self.service.run("probe", SERVICE, "--live").returncode, 1)

    def project(self, name):
        """Like the kubelet, fills the volume of a pod's original spec from the current objects."""
        objects = objects_in(self.home / "out")
        for source in self.pods[name]["volumes"][-1]["projected"]["sources"]:
            (kind, reference), = source.items()
            self.assertNotIn("items", reference)
            found = objects.get((kind[0].upper() + kind[1:], reference["name"]))
            for file, contents in files_of(found).items() if found else ():
                draft = self.home / name / "etc/ovid/.draft"
                draft.parent.mkdir(parents=True, exist_ok=True)
                draft.write_bytes(contents)
                draft.chmod(0o440)
                draft.replace(draft.with_name(file))

    def start_pod(self, name, kind="StatefulSet"):
        template = objects_in(self.home / "out")[kind, f"store-{name}"]["spec"]["template"]
        self.pods[name] = template["spec"]
        self.project(name)
        self.start_container(name)

    def start_container(self, name):
        self.service.spawn(name, *self.arguments(name, self.pods[name]["containers"][0]["command"]))

    def probe(self, box, kind):
        command = self.pods[box]["containers"][0][f"{kind}Probe"]["exec"]["command"]
        process = self.service.popen(box, *self.arguments(box, command))
        process.communicate(timeout=TIMEOUT)
        return process.returncode == 0

    def wait_ready(self):
        wait_until(lambda: all(self.probe(box, "readiness") for box in BOXES), "readiness")

    def deploy_pods(self):
        self.pods = {}
        self.deploy("kubernetes", [f"store-{box}-0.store" for box in BOXES])

    def update_manifests(self, settings, *key_options):
        self.service.configure(settings)
        self.service.check("keys", SERVICE, *key_options)
        self.service.check("deploy", SERVICE, "--to", "kubernetes", "-o", "out")
        for box in BOXES:
            self.project(box)

    def check_exporter(self, start):
        """Scrapes it from another host."""
        start()
        if "built without" in wait_until(lambda: self.service.log("metrics"), "the exporter"):
            return

        def scrape():
            with self.service.on_machine("alpha"), contextlib.closing(
                    http.client.HTTPConnection(self.exporter_host, 9600, TIMEOUT)) as exporter:
                exporter.request("GET", "/metrics")
                return exporter.getresponse().read().decode()

        wait_until(lambda: all(f'ovid_uptime_seconds{{node="{box}"}}' in scrape() for box in BOXES),
                   "the metrics of all boxes")

    @needs_yaml
    def test_running_pods_follow_new_manifests_and_their_probes_ignore_them(self):
        self.deploy_pods()
        for box in BOXES:
            self.start_pod(box)
        self.wait_ready()
        self.check_exporter(lambda: self.start_pod("metrics", "Deployment"))
        settings = self.service.settings()
        for name, protocol, port in (("second", "resp", 6380), ("api", "zmq", 7000)):
            settings["gateways"][name] = {"protocol": protocol, "to": "kv",
                                          "listen": dict.fromkeys(BOXES, f"0.0.0.0:{port}")}
        self.update_manifests(settings, "--rotate", "beta")
        self.assertTrue(self.probe("beta", "liveness"))
        self.service.check("apply", "out/service.toml", "--yes", "--key", "store.keys")
        self.wait_ready()
        password = (self.home / "store.keys/second.password").read_text().strip()
        self.assertEqual(self.service.redis("gamma", "second")("AUTH", password), "OK")

        settings = self.service.settings()
        settings["agents"]["kv"]["replicas"] = 2
        del settings["boxes"]["gamma"]
        for gateway in settings["gateways"].values():
            del gateway["listen"]["gamma"]
        self.update_manifests(settings)
        self.assertTrue(self.probe("gamma", "liveness"))
        self.service.kill("gamma")
        self.start_container("gamma")
        self.wait_ready()

    @needs_yaml
    def test_pods_are_live_without_a_quorum_and_ready_with_one(self):
        self.deploy_pods()
        headless = objects_in(self.home / "out")["Service", "store"]
        self.assertTrue(headless["spec"]["publishNotReadyAddresses"])
        self.start_pod("alpha")
        wait_until(lambda: self.probe("alpha", "startup"), "the startup probe")
        self.assertFalse(self.probe("alpha", "readiness"))
        self.start_pod("beta")
        self.start_pod("gamma")
        self.wait_ready()
        self.check_store()
        key = (self.home / "store.keys/operator.key_secret").read_text()
        for words in (["status", "--wait", str(TIMEOUT)], ["apply", "--yes"]):
            result = self.service.run(*words, "out/service.toml", "--key", "/dev/stdin", stdin=key)
            self.assertEqual(result.returncode, 0, result)
        self.service.kill("beta")
        wait_until(lambda: self.probe("alpha", "readiness"), "readiness with a majority")
        self.service.kill("gamma")
        wait_until(lambda: not self.probe("alpha", "readiness"), "the loss of readiness")
        self.assertTrue(self.probe("alpha", "liveness"))
        self.assertFalse(self.probe("gamma", "liveness"))
        self.start_container("gamma")  # its old socket is still there
        wait_until(lambda: self.probe("gamma", "readiness"), "readiness after a restart")
        self.service.processes["gamma"].send_signal(signal.SIGSTOP)
        self.assertFalse(self.probe("gamma", "liveness"))

    def store_objects(self):
        for (kind, name), each in objects_in(self.home / "out").items():
            for file, contents in files_of(each).items() if kind in ("Secret", "ConfigMap") else ():
                (self.home / "objects" / name).mkdir(parents=True, exist_ok=True)
                (self.home / "objects" / name / file).write_bytes(contents)

    def roll_out(self, refusal=""):
        """Plays the cluster for kubectl's stand-in. Returns the boxes whose pods were deleted."""
        script(self.home / "kubectl", KUBECTL)
        (self.home / "pod").mkdir(exist_ok=True)
        cluster, theirs = map(self.enterContext, socket.socketpair())
        operator = self.service.machines[OPERATOR]
        with operator.entered():
            rollout = self.enterContext(subprocess.Popen(
                [*operator.prefix, "bash", "out/rollout.sh", "--yes"], cwd=self.home,
                pass_fds=[theirs.fileno()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                text=True,
                env={**os.environ, "PATH": f"{BUILD}:{os.environ['PATH']}", "ROLLOUT_SETTLE": "0",
                     "ROLLOUT_KUBECTL": "./kubectl", "CLUSTER": str(theirs.fileno())}))
        theirs.close()
        deleted = []
        for request in self.enterContext(cluster.makefile()):
            if box := request.strip().removeprefix("store-").removesuffix("-0"):
                deleted.append(box)
                self.service.stop(*{box} & self.service.processes.keys())
                self.start_pod(box)
            else:
                self.store_objects()
                for box in BOXES:
                    self.project(box) if box in self.pods else self.start_pod(box)
            cluster.sendall(b"\n")
        output = rollout.communicate(timeout=TIMEOUT)[0]
        self.assertEqual(rollout.returncode, 1 if refusal else 0, output)
        self.assertIn(refusal, output)
        return deleted

    @needs_yaml
    def test_the_rollout_script_compares_passwords_with_those_of_the_secrets(self):
        self.deploy_pods()
        password = self.home / "store.keys/redis.password"
        for contents in PASSWORDS[:2]:
            password.write_bytes(contents)
            self.service.check("deploy", SERVICE, "--to", "kubernetes", "-o", "out")
            self.store_objects()
            (self.home / "objects/store-beta/store.keys_2fredis.password").write_text("another")
            self.assertEqual(self.roll_out("redis on beta: none of the installed passwords"), [])
            self.assertEqual(self.pods, {})

    @needs_yaml
    def test_the_rollout_script_replaces_one_pod_at_a_time_and_applies_the_file(self):
        self.deploy_pods()
        self.roll_out()
        self.check_store()
        settings = self.service.settings()
        settings["agents"]["kv"]["shards"] = 2
        self.update_manifests(settings)
        self.service.kill("gamma")
        self.assertEqual(self.roll_out(), ["gamma", "alpha", "beta"])
        status = self.service.check("status", "out/service.toml", "--key", "store.keys")
        self.assertIn("kv/shard2", status)
        backup, = self.home.glob("store-backups/kv.*.backup")
        self.service.check("restore", SERVICE, "kv", backup, "--dry-run", "--offline")
        pod, = yaml.safe_load_all((self.home / "pod.yaml").read_text())
        for key in ("image", "securityContext"):
            self.assertEqual(pod["spec"]["containers"][0][key],
                             self.pods["alpha"]["containers"][0][key])


if __name__ == "__main__":
    isolate()
    require_hosts()
    unittest.main(buffer=True)
