"""Plays the kubelet for a pod with code: fills and updates its volume, and runs its containers."""
import json
import os
import re
import shutil
import subprocess
import unittest

from support import ROOT, TIMEOUT, has_feature, isolate, wait_until
from support.manifests import ESCAPED_FILES, needs_yaml, objects_in, projected_files, write_files
from support.service import Service

TEMPLATE = "-$$ $(HOME)'s/mail.txt"
PYTHON = f'''import ovid, pathlib
HERE = pathlib.Path(__file__).resolve().parent
@ovid.task(timeout=60)
def mail(task: ovid.Task) -> str:
    import late
    return (HERE / "{TEMPLATE}").read_text() + late.TEXT
class A(ovid.Entity):
    text: str = ""
    @ovid.public
    def start(self) -> None: self.run(mail).then(self.keep)
    def keep(self, text: str) -> None: self.text = text
'''
JAVASCRIPT = '''import * as ovid from "ovid-agents";
import { readFileSync } from "node:fs";
const mail = ovid.task({ timeout: 60, run: async () =>
  readFileSync(new URL("./%s", import.meta.url)) + (await import("./late.mjs")).default });
class A extends ovid.Entity {
  static api = { start: ovid.public() };
  text = "";
  start() { this.run(mail).onResult(this.keep); }
  keep(text) { this.text = text; }
}
ovid.serve(import.meta.url, { entities: { A }, tasks: { mail } });
''' % TEMPLATE


@needs_yaml
class Pod(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(""))
        self.home = self.service.directory
        self.etc = self.home / "etc/ovid"

    def deploy(self, kind, files, include):
        write_files(self.home / "project", files)
        self.service.configure({
            "name": "app", "security": "none", "deploy": {"include": [include]},
            "boxes": {"a": "a:5101"}, "agents": {"app": {"type": kind}}}, "project/app.toml")
        said = self.service.check("deploy", "project/app.toml", "--to", "kubernetes", "-o", "out")
        self.assertIn("kubectl apply -f out", said)
        self.objects = objects_in(self.home / "out")
        self.pod = self.objects["StatefulSet", "app-a"]["spec"]["template"]["spec"]

    def update_volume(self, version):
        """Writes all files to a new directory, switches the link ..data, and deletes the others."""
        files = projected_files(self.pod, self.objects)
        files["service.toml"] = files["service.toml"].replace(b"app-a-0.app", b"127.0.0.1")
        write_files(self.etc / f"..{version}", {**files, "token": str(version)})
        (self.etc / "..next").symlink_to(f"..{version}")
        (self.etc / "..next").rename(self.etc / "..data")
        for name in set(os.listdir(self.etc / "..data")) - set(os.listdir(self.etc)):
            (self.etc / name).symlink_to(f"..data/{name}")
        shutil.rmtree(self.etc / f"..{version - 1}", ignore_errors=True)

    def start(self):
        box, = self.pod["containers"]
        for mount in box["volumeMounts"]:
            (self.home / mount["mountPath"][1:]).mkdir(parents=True, exist_ok=True)
        for each in self.pod.get("initContainers", []) * 2:  # A restarted node runs them again.
            subprocess.run([word.replace("$$", "$") for word in each["command"] + each["args"]],
                           cwd=self.home / each["workingDir"][1:], check=True)
        self.service.spawn("a", *(word.lstrip("/") for word in box["command"][1:]))

    def check_update(self, kind, files):
        self.deploy(kind, {**files, TEMPLATE: "dear "}, TEMPLATE)
        self.update_volume(1)
        write_files(self.etc, {"mounted/by-the-operator": ""})
        for each in self.pod.get("initContainers", []):
            each["args"].append("of-an-earlier-release")
        self.start()
        file = self.etc / "service.toml"
        self.service.check("status", file, "--wait", str(TIMEOUT))
        self.update_volume(2)
        self.service.check("call", file, "app", "A/1/start")
        wait_until(lambda: "dear customer" in self.service.check("entities", file, "app", "show",
                                                                 "A/1"), "the task's result")
        self.assertNotIn("differ", self.service.check("status", file))
        self.assertEqual((self.etc / TEMPLATE).read_text(), "dear ")
        self.assertEqual((self.etc / "ovid-releases/current/token").read_text(), "2")
        self.assertTrue((self.etc / "ovid-releases/current/mounted/by-the-operator").exists())

    @unittest.skipUnless(has_feature("python"), "this build runs no Python")
    def test_python_keeps_its_files_when_a_secret_changes(self):
        self.check_update("python:app", {"app.py": PYTHON, "late.py": 'TEXT = "customer"'})

    @unittest.skipUnless(shutil.which("node"), "node is not installed")
    def test_javascript_keeps_its_files_when_a_secret_changes(self):
        shutil.copytree(ROOT / "src/sdk/js", self.home / "project/node_modules/ovid-agents")
        self.check_update("worker:app.mjs",
                          {"app.mjs": JAVASCRIPT, "late.mjs": 'export default "customer";'})

    def test_files_that_json_escapes_fit_the_annotation_of_kubectl(self):
        self.deploy("kvs", ESCAPED_FILES, "web")
        self.assertTrue(ESCAPED_FILES.items() <= projected_files(self.pod, self.objects).items())
        for each in self.objects.values():
            self.assertLess(len(re.sub("[<>&]", "-" * 6, json.dumps(each))), 256 << 10)

    def test_a_large_secret_is_applied_on_the_server_or_refused(self):
        self.service.configure({
            "name": "app", "security": "none", "boxes": {"a": "a:5101"},
            "agents": {"kv": {"type": "kvs"}}, "gateways": {
                name: {"protocol": "resp", "to": "kv", "password_file": name,
                       "listen": {"a": f"0.0.0.0:{port}"}} for name, port in (("b", 1), ("c", 2))}})
        for size, status, text in (200_000, 0, "apply --server-side"), (600_000, 1, "Secret holds"):
            write_files(self.home, dict.fromkeys("bc", "password" + "\n" * size))
            result = self.service.run("deploy", self.service.file, "--to", "kubernetes")
            self.assertEqual(result.returncode, status, result)
            self.assertIn(text, result.stdout + result.stderr)


if __name__ == "__main__":
    isolate()
    unittest.main()
