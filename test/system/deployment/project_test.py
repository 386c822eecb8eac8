"""Which files of a project `ovid deploy` copies, and what it says about the others."""
import json
import os
import re
import shutil
import subprocess
import tarfile
import unittest

from support import ROOT, TIMEOUT, has_feature, isolate
from support.manifests import files_of, needs_yaml, objects_in, projected_files
from support.service import Service

PYTHON = "import ovid\nclass A(ovid.Entity):\n    pass\n"
SERVE = '''import * as ovid from "%s/ovid.mjs";
class A extends ovid.Entity {}
ovid.serve(import.meta.url, { entities: { A } });
'''
LIBRARY = {str(path.relative_to(ROOT / "src/sdk/js")): path.read_text()
           for path in (ROOT / "src/sdk/js").rglob("*.mjs")}
LIBRARY_THAT_LISTS_NOTHING = {name: text.replace("files, packages: [...this.#packages] ", "")
                              for name, text in LIBRARY.items()}
PACKAGED = '''import * as ovid from "ovid-agents";
%s
class A extends ovid.Entity {
  static api = { get: ovid.query() };
  get() { return value; }
}
ovid.serve(import.meta.url, { entities: { A } });
'''

needs_npm = unittest.skipUnless(shutil.which("npm"), "npm is not installed")
needs_node = unittest.skipUnless(shutil.which("node"), "node is not installed")
needs_python = unittest.skipUnless(has_feature("python"), "this build runs no Python")


def manifest(name, **fields):
    return json.dumps({"name": name, "version": "1.0.0", "type": "module", **fields})


class Project(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(""))
        self.home = self.service.directory / "project"
        self.etc = self.home / "out/a/etc"

    def write(self, files):
        for name, text in files.items():
            path = self.home / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def deploy(self, kind, target="systemd", status=0, top=None, **settings):
        self.service.configure({
            "name": "app", "security": "none", **(top or {}), "deploy": settings,
            "boxes": {"a": "127.0.0.1:5101"}, "agents": {"app": {"type": kind}}},
            "project/app.toml")
        result = self.service.run("deploy", "project/app.toml", "--to", target, "-o", "project/out")
        self.assertEqual(result.returncode, status, result)
        return result.stdout + result.stderr

    def assert_copied(self, names):
        found = {str(each.relative_to(self.etc)) for each in self.etc.rglob("*") if each.is_file()}
        self.assertCountEqual(found - {"environment", "service.toml"}, names)

    def link(self, links):
        for name, target in links.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).symlink_to(self.home / target)

    def pack(self, directory, archive):
        with tarfile.open(self.home / archive, "w:gz") as file:
            file.add(self.home / directory, "package")

    def npm(self, directory, *arguments):
        subprocess.run(["npm", *arguments, "--offline", "--no-audit", "--silent", "--cache",
                        self.service.directory / ".npm"], cwd=directory, check=True,
                       timeout=TIMEOUT)

    def on_host(self):
        """Returns a copy of the release, from which no package of the project can be found."""
        return shutil.copytree(self.etc, self.enterContext(Service("")).directory / "etc")

    def assert_serves(self, release, value):
        self.service.spawn("a", "run", release / "service.toml", "a")
        self.assert_replies(value)

    def assert_replies(self, value):
        """The code that runs must also count as the same as the project's."""
        self.assertNotIn("differ", self.service.check("status", "project/app.toml",
                                                      "--wait", str(TIMEOUT)))
        self.assertEqual(json.loads(self.service.check("call", "project/app.toml", "app",
                                                       "A/1/get")), value)
        self.assertFalse(self.has_new_code())

    def has_new_code(self):
        result = self.service.run("apply", "project/app.toml")
        self.assertEqual(result.returncode, 0, result)
        return "differs from what runs" in result.stderr

    def assert_is_code(self, name):
        text = (self.home / name).read_text()
        self.write({name: text + "\n"})
        self.assertTrue(self.has_new_code(), name)
        self.write({name: text})

    @needs_node
    def test_the_library_and_the_packages_of_a_workspace_are_deployed_as_code(self):
        store = "../node_modules/.pnpm/pad@1/node_modules/pad"
        self.write({
            "app.mjs": PACKAGED % 'import value from "@our/prices/eu/net";',
            "../prices/package.json": manifest("@our/prices", exports={
                "./eu/*": {"types": "./lib/*.d.ts", "import": "./lib/*.js"}}),
            "../prices/lib/net.js": 'import tax from "tax"; export default 400 + tax;',
            "../prices/lib/net.d.ts": "", "../prices/rates.csv": "", "../prices/notes.txt": "",
            "../tax/package.json": '{"main": "lib/main"}', "../tax/rate.json": "50",
            "../tax/lib/main.js": 'module.exports = require("../rate"); () => require("pad");',
            f"{store}/package.json": "{}", f"{store}/index.js": ""})
        shutil.copytree(ROOT / "src/sdk/js", self.home / "../node_modules/ovid-agents")
        self.link({"../node_modules/@our/prices": "../prices",
                   "../prices/node_modules/tax": "../tax", "../tax/node_modules/pad": store})
        said = self.deploy("worker:app.mjs", include=["node_modules/@our/prices/rates.csv"])
        self.assertRegex(said, r"imports packages .*: pad\n")
        self.assertIn("left out: node_modules/@our/prices/notes.txt;", said)
        self.assertTrue((self.etc / "node_modules/@our/prices/rates.csv").exists())
        self.assertFalse(list(self.etc.rglob("*.d.*ts")))
        self.assert_serves(self.on_host(), 450)
        self.assert_is_code("../tax/rate.json")
        self.assert_is_code("../node_modules/ovid-agents/ovid-library/task.mjs")

    @needs_npm
    def test_npm_installs_the_locked_versions_in_the_release_of_a_member_of_a_workspace(self):
        for version in "12":
            self.write({"../pad/package.json": manifest("pad", version=f"{version}.0.0"),
                        "../pad/index.js": f"export default {version};"})
            self.pack("../pad", f"../pad{version}.tgz")
        self.pack(ROOT / "src/sdk/js", "ovid-agents.tgz")
        self.write({
            "../package.json": manifest("all", workspaces=["prices", "project", "types"]),
            "../types/package.json": manifest("types"),
            "../prices/package.json": manifest("prices", dependencies={"pad": "file:../pad1.tgz"}),
            "../prices/index.js": 'export { default } from "pad";',
            "package.json": manifest("project", dependencies={
                "ovid-agents": "file:ovid-agents.tgz", "pad": "file:../pad2.tgz", "prices": "*",
                "types": "*"}),
            "app.mjs": PACKAGED % """import a from "prices"; import b from "pad";
                const value = [a, b];"""})
        self.npm(self.home.parent, "install")
        self.deploy("worker:app.mjs", include=["package-lock.json"], setup="npm ci --omit=dev")
        release = self.on_host()
        self.npm(release, "ci", "--omit=dev")
        self.assert_serves(release, [1, 2])

    @needs_node
    def test_a_project_outside_a_workspace_keeps_its_manifest_and_gets_its_archive_for_setup(self):
        needed = {"app.mjs": PACKAGED % "", "package-lock.json": "{}", "ovid-agents.tgz": "archive",
                  "package.json": manifest("app", dependencies={
                      "ovid-agents": "file:ovid-agents.tgz"})}
        self.write(needed)
        shutil.copytree(ROOT / "src/sdk/js", self.home / "node_modules/ovid-agents")
        self.assertNotRegex(self.deploy("worker:app.mjs"), "left out|imports packages")
        self.deploy("worker:app.mjs", include=["package-lock.json"], setup="npm ci")
        self.assertEqual({name: (self.etc / name).read_text() for name in needed}, needed)

    @needs_node
    def test_an_archive_is_deployed_if_npm_reads_its_specifier_as_a_path(self):
        local = {"a.tgz": "a.tgz", "./v/b.tgz": "v/b.tgz", "v/w/c.tar": "v/w/c.tar",
                 "FILE:v/d.tgz": "v/d.tgz", "file://./e.tgz": "e.tgz"}
        remote = ["owner/repository.tgz", "latest", "npm:f.tgz"]
        files = dict.fromkeys([*local.values(), *remote], "")
        self.write({**files, "app.mjs": PACKAGED % "", "package.json": manifest(
            "app", dependencies={f"p{at}": each for at, each in enumerate([*local, *remote])})})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js"})
        self.deploy("worker:app.mjs", setup="npm install")
        self.assertCountEqual([each for each in files if (self.etc / each).exists()],
                              local.values())

    @needs_node
    def test_a_malformed_lock_file_above_matters_only_to_the_members_of_its_workspace(self):
        self.write({"app.mjs": PACKAGED % "", "package.json": manifest("app"),
                    "../package-lock.json": "<<<<<<<"})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js"})
        for unrelated in "{", "{}", manifest("all", workspaces=["packages/*"]):
            self.write({"../package.json": unrelated})
            self.deploy("worker:app.mjs", setup="npm install")
        for workspaces in ["./project/"], {"packages": ["*"]}:
            self.write({"../package.json": manifest("all", workspaces=workspaces)})
            self.assertIn("package-lock.json is not a valid JSON object",
                          self.deploy("worker:app.mjs", status=1, setup="npm install"))

    def dropped(self, target="systemd", **settings):
        said = self.deploy("worker:app.mjs", target, **settings)
        found = re.search("than you have tested, .*?: (.*); to ship .* bundle .*node_modules", said)
        return found[1].split(", ") if found else []

    @needs_node
    def test_the_settings_of_a_workspace_that_setup_lacks_are_named(self):
        pin = {"pad": "1.0.0"}
        files = ["../patches/pad+1.patch", "../.yarn/patches/pad.patch", "../yarn.lock",
                 "../pnpm-lock.yaml", "../.pnpmfile.cjs", "../.npmrc"]
        self.write({
            **dict.fromkeys(files, ""), "../node_modules/pad/index.js": "",
            "../pnpm-workspace.yaml": "overrides:\n  a: b\npatchedDependencies:\n  a: b\n",
            "../package.json": manifest("all", overrides=pin, resolutions=pin,
                                        pnpm={"overrides": pin},
                                        scripts={"postinstall": "x", "prepare": "husky"}),
            "../own/package.json": manifest("own", scripts={"install": "x", "prepare": "tsc"}),
            "../own/index.js": "", "package.json": manifest("app"),
            "app.mjs": PACKAGED % 'import "pad"; import "own";'})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js", "node_modules/own": "../own"})
        for target in "systemd", "kubernetes":
            self.assertCountEqual(self.dropped(target, setup="npm install"), [
                *files, "overrides and patchedDependencies in ../pnpm-workspace.yaml",
                "overrides in ../package.json", "resolutions in ../package.json",
                "pnpm.overrides in ../package.json", "the postinstall script of ../package.json",
                "the install script of ../own/package.json"])
        self.write({"app.mjs": PACKAGED % ""})
        self.assertEqual(self.dropped(), [])

    @needs_node
    def test_a_release_has_only_the_overrides_of_the_root_of_an_npm_workspace(self):
        self.write({"app.mjs": PACKAGED % "", "package.json": manifest("app"),
                    "../package-lock.json": '{"packages": {"project": {}}}'})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js"})
        lost = ["overrides in ../package.json"]
        for pad, expected in ("1.0.0", []), ("$pad", lost), ("file:pad.tgz", lost):
            self.write({"../package.json": manifest("all", workspaces=["*"],
                                                    overrides={"pad": pad})})
            self.assertEqual(self.dropped(setup="npm ci"), expected)
        self.write({"../package.json": manifest("all", workspaces=["*"]),
                    "package.json": manifest("app", overrides={"pad": "2.0.0"})})
        self.assertEqual(self.dropped(setup="npm ci"), ["overrides in package.json"])
        self.assertNotIn("overrides", (self.etc / "package.json").read_text())

    @needs_node
    def test_the_settings_of_a_single_project_need_their_files_and_their_package_manager(self):
        self.write({"app.mjs": PACKAGED % "", "yarn.lock": "", "patches/a.patch": "",
                    "../package.json": manifest("unrelated", resolutions={"b": "1"}),
                    "package.json": manifest("app", resolutions={"a": "1"},
                                             scripts={"postinstall": "patch-package"})})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js"})
        both = ["yarn.lock", "patches"]
        self.assertEqual(self.dropped(setup="yarn install", include=both), [])
        self.assertEqual(self.dropped(setup="yarn install"), ["patches/a.patch", "yarn.lock"])
        self.assertEqual(self.dropped(setup="npm install --ignore-scripts", include=both), [
            "resolutions in package.json", "the postinstall script of package.json", "yarn.lock"])
        self.write({"package-lock.json": "{}"})
        self.assertEqual(self.dropped(setup="yarn install", include=both), ["package-lock.json"])

    @needs_node
    def test_a_package_of_a_member_that_the_installed_tree_lacks_is_named(self):
        self.write({"app/app.mjs": PACKAGED % 'import "ms";', "package.json": manifest("all")})
        for home in "node_modules/ms", "app/node_modules/ms":
            self.write({f"{home}/package.json": manifest("ms"), f"{home}/index.js": ""})
        shutil.copytree(ROOT / "src/sdk/js", self.home / "node_modules/ovid-agents")
        self.assertRegex(self.deploy("worker:app/app.mjs", include=["node_modules"]),
                         "app/node_modules/ms is left out.*; list app/node_modules in")
        self.assertNotIn("another version", self.deploy(
            "worker:app/app.mjs", include=["node_modules", "app/node_modules"]))

    @needs_yaml
    def test_pods_get_any_file_that_fits_a_config_map_and_a_larger_one_is_named(self):
        page = "<p>\n" * 75_000
        self.write({"web/a.css": "", "web/page.html": page})
        self.assertIn("apply --server-side", self.deploy("kvs", "kubernetes", include=["web"]))
        objects = objects_in(self.home / "out")
        pod = objects["StatefulSet", "app-a"]["spec"]["template"]["spec"]
        self.assertEqual(projected_files(pod, objects)["web/page.html"], page.encode())
        self.write({"web/page.html": page * 4})
        self.assertRegex(self.deploy("kvs", "kubernetes", include=["web"]),
                         "all code is left out.* web/page.html, with 1171 KiB; .* in the image")

    @needs_node
    @needs_yaml
    def test_pods_get_the_library_from_config_maps_that_kubectl_can_apply(self):
        self.write({"app.mjs": PACKAGED % ""})
        self.link({"node_modules/ovid-agents": ROOT / "src/sdk/js"})
        self.assertNotIn("the image", self.deploy("worker:app.mjs", "kubernetes"))
        objects = objects_in(self.home / "out")
        self.assertLess(max(len(json.dumps(each)) for each in objects.values()), 256 << 10)
        pod = objects["StatefulSet", "app-a"]["spec"]["template"]["spec"]
        for source in pod["volumes"][1]["projected"]["sources"][2:]:
            files = files_of(objects["ConfigMap", source["configMap"]["name"]])
            self.write({f"../pod/..data/{item['path']}": files[item["key"]].decode()
                        for item in source["configMap"]["items"]})
        self.link({f"../pod/{each.name}": each for each in (self.home / "../pod/..data").iterdir()})
        self.service.check("check", shutil.copy(self.home / "app.toml", self.home.parent / "pod"))

    @needs_python
    def test_an_editable_installation_is_deployed_as_code(self):
        root = self.home.parent
        self.write({
            "app.py": "import ovid, prices\nclass A(ovid.Entity):\n    @ovid.query\n"
                      "    def get(self) -> int: return prices.NET\n",
            "../src/prices/__init__.py": "from .net import NET", "../src/prices/rates.csv": "",
            "../src/prices/net.py": "import tax\nNET = 400 + tax.RATE",
            "../src/tax.py": "RATE = 50", "../site-packages/prices.pth": f"{root}/src\n",
            "../hook/sitecustomize.py": "import site, os\nif 'EDITABLE' in os.environ:\n"
                                        f"    site.addsitedir('{root}/site-packages')"})
        self.service.environment.update(PYTHONPATH=str(root / "hook"), EDITABLE="1")
        self.link({"../src/prices/.#net.py": "an editor's lock"})
        said = self.deploy("python:app")
        self.assertNotIn("left out", said)
        self.assertIn("are copied with it: prices/rates.csv;", said)
        self.assert_copied(["app.py", "prices/__init__.py", "prices/net.py", "prices/rates.csv",
                            "tax.py"])
        del self.service.environment["EDITABLE"]
        self.service.spawn("a", "run", self.on_host() / "service.toml", "a")
        self.service.environment["EDITABLE"] = "1"
        self.assert_replies(450)
        self.assert_is_code("../src/tax.py")

    @needs_python
    def test_a_shadowed_module_of_an_editable_installation_is_neither_deployed_nor_run(self):
        root = self.home.parent
        self.write({
            "app.py": "import ovid, tax\nfrom fees import flat\nclass A(ovid.Entity):\n"
                      "    @ovid.query\n    def get(self) -> int: return tax.RATE + flat\n",
            "../src/tax.py": "RATE = 0", "../src/fees/__init__.py": "", "../src/fees/flat.py": "",
            "../site-packages/tax.py": "RATE = 50", "../site-packages/fees/__init__.py": "flat = 1",
            "../site-packages/own.pth": f"{root}/src\n",
            "../hook/sitecustomize.py": f"import site; site.addsitedir('{root}/site-packages')"})
        self.service.environment.update(PYTHONPATH=str(root / "hook"))
        self.deploy("python:app")
        self.assert_copied(["app.py"])
        self.assert_serves(self.on_host(), 51)

    @needs_node
    def test_a_script_lists_its_modules_and_packages(self):
        needed = {
            "package.json": """{"name": "app", "type": "module", "exports": {"./self": "./self.js"},
                "imports": {"#fees": {"import": "./lib/fees.js"}, "#p/*": "./lib/p/*.js"}}""",
            "dist/app.js": SERVE % ".." + """import "#fees"; import "#p/x"; import "app/self";
                import "../shared/a.mjs"; import "./old.cjs"; import "left-pad"; import "fs";
                const late = (x) => x["from"] + import(/* late */ "./la%20te.js?v=1");
                const other = () => import("../../outside.mjs");
                const computed = () => import(`../plugins/${late}.js`);""",
            "dist/old.cjs": 'require("./table"); require("./folder");', "dist/table.json": "1",
            "dist/folder/package.json": '{"main": "main.js"}', "dist/folder/main.js": "",
            "dist/la te.js": "", "lib/fees.js": "", "lib/p/x.js": "", "self.js": "",
            "plugins/one.js": "", **LIBRARY}
        self.write({**needed, "../common/a.mjs": 'import "./b.mjs";', "../common/b.mjs": "",
                    "../outside.mjs": "", "tools/one.js": "", "app.test.mjs": "",
                    "node_modules/left-pad/index.js": ""})
        (self.home / "shared").symlink_to("../common")
        said = self.deploy("worker:dist/app.js")
        self.assert_copied([*needed, "shared/a.mjs", "shared/b.mjs"])
        self.assertRegex(said, r"imports packages .*: left-pad\n")
        self.assertRegex(said, r"left out, .*: \S+/outside.mjs;")
        self.assertIn("these files are left out: tools/;", said)
        self.service.check("check", self.etc / "service.toml")

    @needs_node
    def test_a_script_whose_library_lists_nothing_is_deployed(self):
        self.assertNotEqual(LIBRARY_THAT_LISTS_NOTHING, LIBRARY)
        needed = {"app.mjs": SERVE % "." + 'import "./lib/a.cjs";', **LIBRARY_THAT_LISTS_NOTHING,
                  "lib/a.cjs": 'require("./b");', "lib/b/index.js": 'require("../table");',
                  "lib/table.json": "1"}
        self.write({**needed, "credentials.json": "", "tool.mjs": ""})
        for _ in range(2):
            self.assertIn("left out: credentials.json, tool.mjs;", self.deploy("worker:app.mjs"))
            self.assert_copied(needed)

    @needs_node
    def test_an_index_beside_a_script_whose_library_lists_nothing_is_deployed(self):
        needed = {"dist/app.mjs": SERVE % "." + 'import "./index.mjs";', "dist/index.mjs": "",
                  **{f"dist/{name}": text for name, text in LIBRARY_THAT_LISTS_NOTHING.items()}}
        self.write(needed)
        self.deploy("worker:dist/app.mjs")
        self.assert_copied(needed)

    @needs_python
    def test_python_code_is_copied_with_its_late_imports(self):
        needed = {
            "app.py": PYTHON + """import importlib, os, sys
sys.path.append(os.path.join(os.path.dirname(__file__), "vendor"))
import vendored, far
importlib.import_module("com" + "puted".lower())
def late(name):
    import space.inner.one, absent_library, pack
    importlib.import_module("named"), importlib.import_module(f"plugins.{name}")
""", "vendor/vendored.py": "", "computed.py": "def f(): import deeper", "deeper.py": "",
            "space/inner/one.py": "from . import two", "space/inner/two.py": "", "named.py": "",
            "plugins/p.py": "", "pack/__init__.py": "", "pack/member.py": ""}
        self.write({**needed, "../far/far.py": "", "pack/test_it.py": "", "tool.py": "",
                    "pack/table.csv": "", "tests/a.py": "", ".git/HEAD": "", "ovid-data/a": "",
                    "app.keys/a": "", ".venv/pyvenv.cfg": "", "pack/__pycache__/a.pyc": ""})
        self.service.environment["PYTHONPATH"] = str(self.home.parent / "far")
        said = self.deploy("python:app")
        self.assert_copied(needed)
        self.assertRegex(said, r"imports packages .*: absent_library\n")
        self.assertRegex(said, r"left out, .*: \S+/far.py;")
        self.assertIn("these files are left out: pack/table.csv, tool.py;", said)

    @needs_python
    def test_a_function_that_imports_any_name_gets_the_modules_of_the_directory(self):
        needed = {"app.py": PYTHON + "def late(name): __import__(name)\n", "tax.py": "",
                  "pack/__init__.py": "", "pack/member.py": ""}
        self.write({**needed, "test_app.py": "", "scripts/tool.py": "", "secrets.env": ""})
        for _ in range(2):
            self.assertIn("these files are left out: scripts/;", self.deploy("python:app"))
            self.assert_copied(needed)

    @needs_python
    def test_the_module_of_an_agent_class_is_copied(self):
        self.write({"it.py": "import ovid\nclass It(ovid.Agent): pass\n"})
        self.deploy("python:it.It")
        self.assert_copied(["it.py"])

    def test_an_included_directory_brings_no_secret_along(self):
        secrets = {"app.keys/operator.key_secret": "", "conf/.env": "", "conf/secrets.env": "",
                   "conf/tls.pem": "text\n-----BEGIN EC PRIVATE KEY-----\n"}
        self.write({**secrets, "conf/plain": "", ".git/HEAD": "", "app-backups/1/it.backup": "",
                    "it.backup": ""})
        (self.home / "conf/link").symlink_to("../app.keys/operator.key_secret")
        for _ in range(2):
            said = self.deploy("kvs", include=["."])
            self.assert_copied(["conf/plain"])
            self.assertIn(": app.keys, conf/.env, conf/link, conf/secrets.env, conf/tls.pem\n",
                          said)
        self.assertIn("conf/.env looks like a secret", self.deploy("kvs", include=["conf/.env"]))
        self.assert_copied(["conf/.env"])

    def test_what_cannot_be_included_is_refused(self):
        self.write({"app.keys/a": "", "environment": "", ".venv/pyvenv.cfg": "", "loop/a": ""})
        (self.home / "loop/back").symlink_to(".")
        os.mkfifo(self.home / "pipe")
        for name in "app.keys", "environment", ".venv", "loop", "pipe", "missing":
            self.assertIn(f"cannot deploy {name}", self.deploy("kvs", status=1, include=[name]))
        self.assertFalse((self.home / "out").exists())

    def test_deploying_again_deletes_the_previous_release_and_nothing_else(self):
        self.write({"data/a/b": "", "data/c": ""})
        self.deploy("kvs", include=["data"])
        shutil.rmtree(self.home / "data")
        self.write({"data/a": "", "data/c/d": "", "out/a/etc/mine": "", "out/notes": ""})
        self.assertRegex(self.deploy("kvs", include=["data"]),
                         "ignores .*: project/out/a/etc/mine\n")
        self.assert_copied(["data/a", "data/c/d", "mine"])
        self.assertTrue((self.home / "out/notes").exists())

    @needs_yaml
    def test_pods_get_the_secret_of_the_operator_but_no_setup(self):
        self.write({"run": ""})
        (self.home / "run").chmod(0o755)
        said = self.deploy("kvs", "kubernetes", top={"secrets": ["KEY"]}, include=["run"],
                           setup="x")
        self.assertIn("does not run in pods", said)
        objects = objects_in(self.home / "out")
        pod = objects["StatefulSet", "app-a"]["spec"]["template"]["spec"]
        name, = re.findall(r"kubectl create secret generic (\S+)", said)
        self.assertEqual(pod["containers"][0]["envFrom"],
                         [{"secretRef": {"name": name, "optional": True}}])
        self.assertNotIn(("Secret", name), objects)
        self.assertEqual(pod["volumes"][1]["projected"]["sources"][-1]["configMap"]["items"],
                         [{"key": "run", "path": "run", "mode": 0o550}])

    def test_pods_request_memory_for_the_capacities_of_their_replicas(self):
        self.home.mkdir()
        self.deploy("kvs", "kubernetes")
        pod = objects_in(self.home / "out")["StatefulSet", "app-a"]["spec"]["template"]["spec"]
        self.assertEqual(pod["containers"][0]["resources"]["requests"]["memory"], "2816Mi")


if __name__ == "__main__":
    isolate()
    unittest.main()
