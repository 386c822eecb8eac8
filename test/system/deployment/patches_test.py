"""Real package managers patch and override the dependencies of a workspace. `ovid deploy` names
what `setup` would lack, and the manual's bundle and installed tree run what was installed."""
import json
import os
import re
import shutil
import subprocess
import tarfile
import tomllib
import unittest

from guide import prepared
from support import ROOT, TIMEOUT, isolate
from support.manifests import write_files
from support.service import Service

MANUAL = (ROOT / "docs/operating/packaging.md").read_text()
BUNDLE = re.search(r"(?s)### Shipping a bundle.*?```sh\n(.*?)```", MANUAL)[1]
TREE = tomllib.loads(re.search(r"(?s)### Shipping the installed.*?```toml\n(.*?)```", MANUAL)[1])
APP = '''import * as ovid from "ovid-agents";
import value from "rates";
class A extends ovid.Entity {
  static api = { get: ovid.query() };
  get() { return value; }
}
ovid.serve(import.meta.url, { entities: { A } });
'''
RATES = 'require("fs");\nconst own = "faulty";\nmodule.exports = [own, require("pad")];\n'
PATCH = '''diff --git a/{0}index.js b/{0}index.js
--- a/{0}index.js
+++ b/{0}index.js
@@ -1,3 +1,3 @@
 require("fs");
-const own = "faulty";
+const own = "patched";
 module.exports = [own, require("pad")];
'''
PATCH_PACKAGE = {"patches/rates+1.0.0.patch": PATCH.format("node_modules/rates/")}


def manifest(name, **fields):
    return json.dumps({"name": name, "version": "1.0.0", **fields})


class Workspace(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(""))
        self.home = self.service.directory
        self.root = self.home / "root"
        self.tools = prepared("package-managers/node_modules")
        write_files(self.home, {
            "rates/package.json": manifest("rates", dependencies={"pad": "9.0.0"}),
            "rates/index.js": RATES, "pad/package.json": manifest("pad"),
            "pad/index.js": 'module.exports = "overridden";'})
        self.overrides = {"pad": self.pack(self.home / "pad")}
        self.dependencies = {"rates": self.pack(self.home / "rates"),
                             "ovid-agents": self.pack(ROOT / "src/sdk/js")}

    def pack(self, directory):
        with tarfile.open(self.home / f"{directory.name}.tgz", "w:gz") as archive:
            archive.add(directory, "package")
        return f"file:{archive.name}"

    def shell(self, command, directory):
        subprocess.run(command, shell=True, check=True, cwd=directory, env={
            "HOME": str(self.home), "PATH": f"{self.tools}/.bin:{os.environ['PATH']}",
            "TOOLS": str(self.tools), "npm_config_offline": "true", "YARN_ENABLE_TELEMETRY": "0",
            "npm_config_update_notifier": "false"})

    def deploy(self, file, settings):
        self.service.configure({"name": "app", "security": "none",
                                "boxes": {"a": "127.0.0.1:5101"}, **settings}, file)
        result = self.service.run("deploy", file, "--to", "systemd", "-o", "out")
        self.assertEqual(result.returncode, 0, result)
        return result.stderr

    def check_release(self, file, settings):
        said = self.deploy(file, settings)
        with Service("") as host:
            file = shutil.copytree(self.home / "out/a/etc", host.directory / "etc") / "service.toml"
            host.spawn("a", "run", file, "a")
            host.check("status", file, "--wait", str(TIMEOUT))
            self.assertEqual(json.loads(host.check("call", file, "app", "A/1/get")),
                             ["patched", "overridden"])
        self.assertNotRegex(said, "imports packages|than you have tested")

    def check(self, command, files, named, **fields):
        write_files(self.root, {
            **files, "package.json": manifest("root", private=True, workspaces=["app"], **fields),
            "app/package.json": manifest("app", dependencies=self.dependencies),
            "app/app.mjs": APP})
        self.shell(command, self.root)
        self.check_release("root/app.toml", TREE)
        (self.root / "node_modules/.bin").mkdir(exist_ok=True)
        (self.root / "node_modules/.bin/esbuild").symlink_to(self.tools / ".bin/esbuild")
        self.shell(BUNDLE, self.root / "app")
        file = "root/app/app.toml"
        self.check_release(file, {"agents": {"app": {"type": "worker:dist/app.mjs"}}})
        self.assertRegex(self.deploy(file, {"deploy": {"setup": "npm install --omit=dev"},
                                            "agents": {"app": {"type": "worker:app.mjs"}}}), named)

    def test_npm_with_patch_package(self):
        self.check("npm install --no-audit", PATCH_PACKAGE, "patches/rates.*overrides.*postinstall",
                   overrides=self.overrides, scripts={"postinstall": "patch-package"},
                   dependencies=self.dependencies)

    def test_pnpm(self):
        settings = f"""packages: [app]
nodeLinker: hoisted
overrides: {json.dumps(self.overrides)}
patchedDependencies: {{rates: patches/rates.patch}}
"""
        self.check("pnpm install",
                   {"pnpm-workspace.yaml": settings, "patches/rates.patch": PATCH.format("")},
                   "rates.patch.*pnpm-lock.yaml.*overrides and patchedDependencies")

    def test_yarn_1_with_patch_package(self):
        self.check('node "$TOOLS/yarn/bin/yarn.js" --offline', PATCH_PACKAGE,
                   "patches/rates.*yarn.lock.*resolutions.*postinstall",
                   resolutions=self.overrides, scripts={"postinstall": "patch-package"})

    def test_yarn_4(self):
        source = self.dependencies["rates"].replace(":", "%3A")
        self.check('node "$TOOLS/@yarnpkg/cli-dist/bin/yarn.js"',
                   {".yarnrc.yml": "nodeLinker: node-modules\nenableNetwork: false\n",
                    ".yarn/patches/rates.patch": PATCH.format("")},
                   "rates.patch.*yarn.lock.*resolutions", resolutions={
                       **self.overrides,
                       "rates": f"patch:rates@{source}#~/.yarn/patches/rates.patch"})


if __name__ == "__main__":
    prepared("package-managers/node_modules")
    isolate()
    unittest.main()
