"""A real kube-apiserver, alone in a network namespace, accepts the generated manifests. Its
controllers enforce their disruption budget, and its scheduler spreads their pods over zones."""
import json
import pathlib
import re
import subprocess
import unittest

from guide import BOXES, STORE, prepared
from machines import script
from support import isolate, wait_until
from support.configurations import store_service
from support.manifests import ESCAPED_FILES, PASSWORDS, files_of, projected_files, write_files
from support.service import Service

PREVIOUS = pathlib.Path(__file__).resolve().with_name("previous_manifests.yaml")
ZONE = "topology.kubernetes.io/zone"


class ApiServer(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(STORE))
        self.home = self.service.directory
        (self.home / "tokens").write_text("test,test,1,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", self.home / "accounts.key"], check=True)
        self.serve("etcd")
        self.serve("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.",
                   "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                   "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
                   "--service-account-issuer=test", "--service-account-key-file=accounts.key",
                   "--service-account-signing-key-file=accounts.key")
        (self.home / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {
                "server": "https://127.0.0.1:6443", "certificate-authority": "apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": "test"}}]}))
        wait_until(lambda: self.kubectl("get --raw /readyz").returncode == 0, "kube-apiserver")

    def serve(self, name, *arguments):
        with open(self.home / f"{name}.stderr", "w") as log:
            server = self.enterContext(subprocess.Popen(
                [prepared(f"kubernetes/bin/{name}"), *arguments], cwd=self.home, stderr=log))
        self.addCleanup(server.kill)

    def kubectl(self, words):
        return subprocess.run(
            [prepared("kubernetes/bin/kubectl"), "--kubeconfig=kubeconfig", "--warnings-as-errors",
             *words.split()],
            cwd=self.home, env={"HOME": str(self.home)}, capture_output=True, text=True)

    def check(self, words):
        result = self.kubectl(words)
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def create_namespace(self, namespace):
        self.check(f"create namespace {namespace}")
        self.check(f"label namespace {namespace} pod-security.kubernetes.io/warn=restricted")
        self.check(f"-n {namespace} create serviceaccount default")

    def apply(self, namespace):
        """Runs the command that `ovid deploy` prints, and returns its words before -f."""
        said = self.service.check("deploy", self.service.file, "--to=kubernetes", "-o", namespace)
        command = re.search(r"by hand: kubectl (.*) -f", said)[1]
        self.assertIn(f"kube {command} -f", (self.home / namespace / "rollout.sh").read_text())
        self.check(f"-n {namespace} {command} --validate=strict -f {namespace}")
        return command

    def deploy(self, namespace):
        self.create_namespace(namespace)
        self.assertEqual(self.apply(namespace), "apply")
        sets = json.loads(self.check(f"-n {namespace} get statefulsets -o json"))["items"]
        self.assertEqual(len(sets), 3)
        # The server validates a template only once a controller makes a pod of it.
        pod = {"apiVersion": "v1", "kind": "Pod", **sets[0]["spec"]["template"]}
        pod["metadata"]["name"] = "pod"
        pod["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "d"}})
        (self.home / "pod.json").write_text(json.dumps(pod))
        self.check(f"-n {namespace} create -f pod.json")

    def check_passwords(self, namespace):
        for password in PASSWORDS:
            (self.home / "store.keys/redis.password").write_bytes(password)
            self.service.check("deploy", self.service.file, "--to", "kubernetes", "-o", namespace)
            self.check(f"-n {namespace} apply -f {namespace}/secrets.yaml")
            secret = json.loads(self.check(f"-n {namespace} get secret store-beta -o json"))
            self.assertIn(password, files_of(secret).values())

    def start_controllers(self):
        self.serve("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
                   "--secure-port=0",
                   "--controllers=statefulset,disruption,persistentvolume-binder")

    def check_budget(self, namespace):
        def healthy():
            return self.check(f"-n {namespace} get pdb -o jsonpath={{..currentHealthy}}")

        def evicts(pod):
            (self.home / "eviction.json").write_text(json.dumps(
                {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))
            return self.kubectl(f"create -f eviction.json --raw /api/v1/namespaces/{namespace}"
                                f"/pods/{pod}/eviction?dryRun=All").returncode == 0

        self.check(f"-n {namespace} delete pod pod")
        self.start_controllers()
        ready = json.dumps({"status": {"phase": "Running", "conditions": [
            {"type": "Ready", "status": "True"}]}}).replace(" ", "")
        for box in BOXES:  # in place of a kubelet
            patch = f"-n {namespace} patch pod store-{box}-0 --subresource=status -p {ready}"
            wait_until(lambda: self.kubectl(patch).returncode == 0, "the pod")
        wait_until(lambda: healthy() == "3", "three healthy pods")
        self.assertTrue(evicts("store-beta-0"))
        self.check(f"-n {namespace} scale statefulset store-alpha --replicas=0")
        wait_until(lambda: self.kubectl(f"-n {namespace} get pod store-alpha-0").returncode != 0
                   and healthy() == "2", "the pod to go")
        self.assertFalse(evicts("store-beta-0"))

    def test_manifests_with_and_without_keys_are_valid_and_restricted(self):
        self.service.check("keys", self.service.file)
        self.deploy("curve")
        self.check_passwords("curve")
        self.service.configure({**store_service("nxy"), "security": "none"})  # YAML's booleans
        self.deploy("plain")
        self.check_budget("curve")

    def test_a_rollout_compares_passwords_with_the_secrets_even_if_its_image_is_old(self):
        def plan():
            self.service.check("deploy", self.service.file, "--to=kubernetes", "-o", "default")
            result = subprocess.run(
                ["env", "ROLLOUT_KUBECTL=./kubectl", "sh", "default/rollout.sh"],
                cwd=self.home, input="no", text=True, capture_output=True)
            return result.stdout + result.stderr

        # No kubelet runs the operator's pod. Its stand-in has no steps, and an old `ovid`.
        script(self.home / "kubectl", f"""case $* in
            get*) HOME=. exec {prepared("kubernetes/bin/kubectl")} --kubeconfig=kubeconfig "$@" ;;
            *credentials) exit 2 ;;
            create* | "exec -i"*) cat >/dev/null ;;
            esac""")
        self.service.check("keys", self.service.file)
        self.assertRegex(plan(), "accept the new password.*\nGo on")
        for password in PASSWORDS[:2]:
            self.check("apply -f default")
            self.assertRegex(plan(), "^Go on")
            (self.home / "store.keys/redis.password").write_bytes(password)
            self.assertIn("on alpha, beta, gamma: none of the installed passwords", plan())

    def configure_site(self, files):
        write_files(self.home, files)
        self.service.configure({"name": "site", "security": "none", "deploy": {"include": ["web"]},
                                "boxes": {"a": "a:5101"}, "agents": {"kv": {"type": "kvs"}}})

    def pod_with(self, namespace, files):
        """Returns the pod that the controller has made, which must get these files."""
        pod = json.loads(wait_until(
            lambda: self.kubectl(f"-n {namespace} get pod site-a-0 -o json").stdout, "the pod"))
        stored = json.loads(self.check(f"-n {namespace} get configmaps,secrets -o json"))["items"]
        found = projected_files(
            pod["spec"], {(each["kind"], each["metadata"]["name"]): each for each in stored})
        self.assertEqual([name for name in files if found.get(name) != files[name]], [])
        return pod

    def replace_pod(self, namespace):
        query = f"-n {namespace} get sts -o jsonpath={{..generation}},{{..observedGeneration}}"
        wait_until(lambda: len(set(self.check(query).split(","))) == 1, "the controller")
        self.check(f"-n {namespace} delete pod site-a-0")

    def test_code_reaches_the_pods_of_a_first_installation_and_of_an_update(self):
        self.start_controllers()
        self.create_namespace("old")
        write_files(self.home, {"previous.yaml": PREVIOUS.read_text()})
        self.check("-n old apply -f previous.yaml")
        page = {"web/index.html": b"<p>\n"}
        running = self.pod_with("old", page)["metadata"]["uid"]
        for files in page, ESCAPED_FILES:
            self.configure_site(files)
            self.assertEqual(self.apply("old"), "apply")
            self.assertEqual(self.pod_with("old", page)["metadata"]["uid"], running)
        self.replace_pod("old")
        self.create_namespace("new")
        self.assertEqual(self.apply("new"), "apply")
        for namespace in "old", "new":
            self.assertIn("initContainers", self.pod_with(namespace, ESCAPED_FILES)["spec"])

        self.check("-n old apply -f previous.yaml")  # This is a rollback.
        self.replace_pod("old")
        self.assertNotIn("initContainers", self.pod_with("old", page)["spec"])

        many = {f"web/&&&&&&&&&&&&&&&&{at}": b"" for at in range(2000)}
        self.configure_site(many)
        self.assertIn("--server-side", self.apply("old"))
        self.replace_pod("old")
        self.assertIn("initContainers", self.pod_with("old", many)["spec"])
        self.assertIn("Too long", self.kubectl("-n new apply -f old").stderr)
        self.check("-n old apply --warnings-as-errors=false -f new")  # The annotation is missing.
        self.replace_pod("old")
        self.pod_with("old", ESCAPED_FILES)

    def test_one_file_may_fill_a_config_map(self):
        self.start_controllers()
        for namespace, lines in ("page", 75_000), ("full", 262_000):
            files = {"web/index.html": b"<p>\n" * lines}
            self.configure_site(files)
            self.create_namespace(namespace)
            self.assertIn("--server-side", self.apply(namespace))
            self.pod_with(namespace, files)

    def create(self, kind, name, labels=None, **fields):
        (self.home / "object.json").write_text(json.dumps({
            "apiVersion": "v1", "kind": kind, "metadata": {"name": name, "labels": labels},
            **fields}))
        self.check("create -f object.json")

    def start_scheduler(self):
        """The name of a node begins with its zone. Zone x has the most room, and so attracts pods.
        A claim is bound only once its pod has a node."""
        self.start_controllers()
        self.serve("kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false",
                   "--secure-port=0")
        for node in "x1", "x2", "x3", "x4", "x5", "y1", "y2", "z1", "z2":
            size = 1000 if node[0] == "x" else 16
            self.create("Node", node, {"kubernetes.io/hostname": node, ZONE: node[0]}, status={
                "allocatable": {"cpu": size, "memory": f"{4 * size}Gi", "pods": 99}})
        self.check("taint nodes --all node.kubernetes.io/not-ready-")
        self.create("StorageClass", "zonal", apiVersion="storage.k8s.io/v1",
                    provisioner="kubernetes.io/no-provisioner",
                    volumeBindingMode="WaitForFirstConsumer")
        self.check("annotate storageclass zonal storageclass.kubernetes.io/is-default-class=true")

    def create_volume(self, name, zone, **spec):
        if zone:
            spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [
                {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}]}}
        self.create("PersistentVolume", name, spec={
            "storageClassName": "zonal", "capacity": {"storage": "8Gi"},
            "accessModes": ["ReadWriteOnce"], "csi": {"driver": "test", "volumeHandle": name},
            **spec})

    def scheduled_zones(self, namespace, boxes, bound=""):
        """`boxes` has the zone of each box, or a dash. `bound` is the zone of existing volumes."""
        names = "abcde"[:len(boxes)]
        self.service.configure({
            "name": "store", "security": "none", "agents": {"kv": {"type": "kvs"}},
            "boxes": {name: {"address": f"{name}:5101", **({} if zone == "-" else {"zone": zone})}
                      for name, zone in zip(names, boxes, strict=True)}})
        self.create_namespace(namespace)
        for name in names:
            claim = {"claimRef": {"namespace": namespace, "name": f"data-store-{name}-0"}}
            self.create_volume(f"{namespace}-{name}", bound, **(claim if bound else {}))
        self.apply(namespace)

        def nodes():
            found = self.check(f"-n {namespace} get pods -o jsonpath={{..nodeName}}").split()
            return len(set(found)) == len(boxes) and found

        return "".join(sorted(node[0] for node in wait_until(nodes, "a node for each pod", 0.5)))

    def test_boxes_spread_over_zones_but_no_pod_stays_pending_for_that(self):
        self.start_scheduler()
        for namespace, boxes, expected in (("three", "---", "xyz"), ("five", "-----", "xxyy?zz?"),
                                           ("one-stated", "--x", "xyz"),
                                           ("two-stated", "---xx", "xxyy?zz?"),
                                           ("all-stated", "xxx", "xxx")):
            with self.subTest(namespace):
                self.assertRegex(self.scheduled_zones(namespace, boxes), f"^{expected}$")
        self.assertEqual(self.scheduled_zones("bound", "---", bound="x"), "xxx")
        self.check("cordon y1 y2 z1 z2")
        self.assertEqual(self.scheduled_zones("full", "---"), "xxx")
        self.check("delete nodes y1 y2 z1 z2")
        self.assertEqual(self.scheduled_zones("one-zone", "---"), "xxx")
        self.check(f"label nodes --all {ZONE}-")
        self.assertEqual(self.scheduled_zones("unlabelled", "---"), "xxx")


if __name__ == "__main__":
    prepared("kubernetes/bin/kube-apiserver")
    isolate()
    unittest.main()
