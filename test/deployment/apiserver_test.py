"""A real kube-apiserver, alone in a network namespace, accepts the generated manifests."""
import json
import subprocess
import unittest

from cluster import isolate, wait_until
from configurations import store_service
from guide import STORE, prepared
from service import Service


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
        wait_until(lambda: self.kubectl("get --raw /readyz").returncode == 0, "kube-apiserver")

    def serve(self, name, *arguments):
        with open(self.home / f"{name}.stderr", "w") as log:
            server = self.enterContext(subprocess.Popen(
                [prepared(f"kubernetes/bin/{name}"), *arguments], cwd=self.home, stderr=log))
        self.addCleanup(server.kill)

    def kubectl(self, words):
        return subprocess.run(
            [prepared("kubernetes/bin/kubectl"), "--server=https://127.0.0.1:6443", "--token=test",
             "--certificate-authority=apiserver.crt", "--warnings-as-errors", *words.split()],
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

    def test_manifests_with_and_without_keys_are_valid_and_restricted(self):
        self.service.check("keys", self.service.file)
        self.deploy("curve")
        self.service.configure({**store_service("nxy"), "security": "none"})  # YAML's booleans
        self.deploy("plain")


if __name__ == "__main__":
    prepared("kubernetes/bin/kube-apiserver")
    isolate()
    unittest.main()
