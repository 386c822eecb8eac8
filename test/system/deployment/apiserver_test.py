"""A real kube-apiserver, alone in a network namespace, accepts the generated manifests, and its
controllers enforce their disruption budget."""
import json
import subprocess
import unittest

from guide import BOXES, STORE, prepared
from manifests import PASSWORDS, files_of
from support import isolate, wait_until
from support.configurations import store_service
from support.service import Service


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

    def deploy(self, namespace):
        self.service.check("deploy", self.service.file, "--to", "kubernetes", "-o", namespace)
        self.check(f"create namespace {namespace}")
        self.check(f"label namespace {namespace} pod-security.kubernetes.io/warn=restricted")
        self.check(f"-n {namespace} create serviceaccount default")
        self.check(f"-n {namespace} apply --validate=strict -f {namespace}")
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

    def check_budget(self, namespace):
        def healthy():
            return self.check(f"-n {namespace} get pdb -o jsonpath={{..currentHealthy}}")

        def evicts(pod):
            (self.home / "eviction.json").write_text(json.dumps(
                {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))
            return self.kubectl(f"create -f eviction.json --raw /api/v1/namespaces/{namespace}"
                                f"/pods/{pod}/eviction?dryRun=All").returncode == 0

        self.check(f"-n {namespace} delete pod pod")
        self.serve("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false",
                   "--secure-port=0", "--controllers=statefulset,disruption")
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


if __name__ == "__main__":
    prepared("kubernetes/bin/kube-apiserver")
    isolate()
    unittest.main()
