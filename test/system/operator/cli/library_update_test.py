"""`ovid new --update`, for an inline copy of a library, the Go module and the npm package."""
import base64
import hashlib
import itertools
import json
import os
import shutil
import subprocess
import tarfile
import unittest

from support import ROOT
from support.case import ProjectCase

WITHOUT_MANIFEST = "82039310561a0d6e91f3424160ae63daebddee7e"  # 0.5.0
WITH_MANIFEST = "e00cf7eb"  # 0.6.0


def manifest_line(name, text):
    value = 0xcbf29ce484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return f"{value:016x} {name}\n"


def is_library(name):
    return name.startswith("ovid") and not name.endswith(("_test.go", "go.mod"))


class Update(ProjectCase):
    def update(self, status=0):
        return self.ovid("new", "--update", "app", status=status)

    def assert_refused(self, why):
        before = self.files(".")
        self.assertIn(why, self.update(status=1))
        self.assertEqual(self.files("."), before)

    def with_inline_copy(self, name):
        shutil.rmtree(self.directory / "app", ignore_errors=True)
        self.write("app/.ovid-library", manifest_line(name, ""))
        self.update()
        return self.files("app")

    def shell(self, script):
        self.env.update(npm_config_cache=str(self.directory / "cache"), npm_config_offline="true",
                        npm_config_audit="false", npm_config_update_notifier="false")
        return self.ovid("-ec", script, program="sh")

    def test_a_new_project_is_up_to_date(self):
        for language in "--go", "--js", "--ts":
            created = self.new(language)
            self.assertEqual(self.update(), "the library is up to date\n")
            self.assertEqual(self.files("app"), created)

    def test_a_project_of_a_release_is_renewed_in_its_own_layout(self):
        def git(*arguments):
            return subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)

        for release, language in itertools.product((WITHOUT_MANIFEST, WITH_MANIFEST), ("go", "js")):
            self.require("git", "-C", ROOT, "cat-file", "-e", release)
            shutil.rmtree(self.directory / "app", ignore_errors=True)
            tree = f"{release}:src/{language}"
            for name in filter(is_library, git("ls-tree", "-r", "--name-only", tree).split()):
                self.write(f"app/{name}", git("show", f"{tree}/{name}"))
            if release == WITH_MANIFEST:
                self.write("app/.ovid-library",
                           "".join(manifest_line(*each) for each in self.files("app").items()))
            self.assertRegex(self.update(), r"updated app/ovid.*\n(.*\n)*.*ted app/.ovid-library")
            renewed, current = self.files("app"), self.files(ROOT / "src/sdk" / language)
            del renewed[".ovid-library"]
            self.assertEqual(renewed, {name: current[name] for name in filter(is_library, current)})

    def test_an_update_removes_obsolete_files_and_keeps_edits_and_other_files(self):
        created = self.with_inline_copy("ovid/app.go")
        self.write("app/.ovid-library", created[".ovid-library"]
                   + manifest_line("ovid/old.go", "old") + manifest_line("ovid/older.go", "older"))
        own = {"ovid/mine.go": "mine", "ovid/app.go.orig": "an earlier edit", "main.go": "main"}
        for name, text in {**own, "ovid/old.go": "old", "ovid/older.go": "an edit",
                           "ovid/app.go": "another edit"}.items():
            self.write(f"app/{name}", text)
        os.remove(self.directory / "app/ovid/step.go")
        edits = ", which may have had edits; its former text is in app/ovid/"
        self.assertEqual(self.update().splitlines()[:-1], [
            f"updated app/ovid/app.go{edits}app.go.orig.2", "removed app/ovid/old.go",
            f"removed app/ovid/older.go{edits}older.go.orig", "created app/ovid/step.go",
            "updated app/.ovid-library"])
        self.assertEqual(self.files("app"), {**created, **own, "ovid/older.go.orig": "an edit",
                                             "ovid/app.go.orig.2": "another edit"})

    def test_an_update_that_is_refused_changes_nothing(self):
        self.assert_refused("app is not a directory")
        self.new("--python")
        self.assert_refused("app has no copy of the Go or JavaScript library")
        self.assertIn("this directory has no copy", self.ovid("new", "--update", status=1))
        self.with_inline_copy("ovid.mjs")
        self.write("app/ovid.d.mts", "old")
        self.write("app/ovid.mjs", "mine")
        listed = manifest_line("ovid.d.mts", "old")
        self.write("app/.ovid-library", listed)
        self.assert_refused("app/ovid.mjs is not from Ovid")
        self.write("outside", "text")
        for line in "<<<<<<< HEAD\n", manifest_line("../outside", "text"):
            self.write("app/.ovid-library", listed + line)
            self.assert_refused("is damaged in line 2")
        os.remove(self.directory / "app/.ovid-library")
        os.remove(self.directory / "app/ovid.mjs")
        os.symlink("../outside", self.directory / "app/ovid.mjs")
        self.assert_refused("app/ovid.mjs is reached through a symbolic link")

    def test_the_go_module_is_written_where_go_mod_points(self):
        self.new("--go")
        module = self.files("app/third_party/ovid")
        self.assertRegex(module["go.mod"], "(?m)^module ovid$")
        for directive, directory in (
                ("replace ovid => ../shared/ovid/ // for all", "shared/ovid"),
                ('replace (\r\n\tx => ./x\r\n\tovid v0.0.0 => "../a b"\r\n)\r', "a b"),
                ("// replace ovid => ./x\nreplace ovid => ./ovid", "app/ovid"),
                (f"replace ovid => {self.directory}/absolute", "absolute")):
            self.write("app/go.mod", f"module app\nrequire (\n\tovid v0.0.0\n)\n{directive}\n")
            self.update()
            self.assertEqual(self.files(directory), module)
            self.assertEqual(self.update(), "the library is up to date\n")
            self.write(f"{directory}/app.go", "an edit")
            self.ovid("new", "--update", directory)
            self.assertEqual(self.files(directory), {**module, "app.go.orig": "an edit"})
        self.write("app/vendor/ovid/app.go", "")
        self.assertIn("run `go mod vendor`", self.update())

    def test_a_library_from_elsewhere_is_left_alone(self):
        self.write("checkout/go.mod", "module ovid\n")
        for target, why in (("../checkout", "which `ovid new` has not written"),
                            ("example.com/ovid.git v0.7.0", "name a newer version there")):
            self.write("app/go.mod", f"module app\nreplace ovid => {target}\n")
            self.assert_refused(why)
        os.remove(self.directory / "app/go.mod")
        for specifier in ("^0.7.0", "file:../checkout", "https://example.com/ovid-agents.tgz",
                          "owner/repository.tgz"):
            self.write("app/package.json", json.dumps({"dependencies": {"ovid-agents": specifier}}))
            self.assert_refused(f'takes ovid-agents from "{specifier}"')

    def test_only_the_archives_entries_of_a_lock_file_change(self):
        created = self.new("--js")
        digest = hashlib.sha512((self.directory / "app/ovid-agents.tgz").read_bytes()).digest()
        version = json.loads(created["node_modules/ovid-agents/package.json"])["version"]

        def lock(version, integrity):
            ours = "file:app/ovid-agents.tgz"
            return "\ufeff" + json.dumps({
                "packages": {
                    "app/node_modules/ovid-agents":
                        {"version": version, "resolved": ours, "integrity": integrity},
                    "node_modules/ovid-agents":
                        {"version": "0.1.0", "resolved": "file:other.tgz", "integrity": "old"}},
                "dependencies": {"app": {"dependencies": {
                    "ovid-agents": {"version": ours, "integrity": integrity}}}},
            }, indent="\t").replace("\n", "\r\n")

        self.write("app/ovid-agents.tgz", "old")
        self.write("app/node_modules/ovid-agents/ovid-library/obsolete.mjs", "old")
        self.write("package-lock.json", "<<<<<<< HEAD\n" + lock("0.1.0", "old"))
        self.assert_refused("package-lock.json is not valid JSON")
        self.write("package-lock.json", lock("0.1.0", "old"))
        self.write("yarn.lock", "")
        (self.directory / "npm-shrinkwrap.json").mkdir()  # Not even root can read this.
        self.assertIn("yarn.lock is unchanged; add app/ovid-agents.tgz again", self.update())
        self.assertEqual(self.files(".")["package-lock.json"],
                         lock(version, "sha512-" + base64.b64encode(digest).decode()))
        self.assertEqual(self.files("app"), created)
        self.assertFalse((self.directory / "node_modules").exists())

    def test_npm_installs_the_renewed_package_although_it_has_cached_the_former(self):
        self.require("npm", "--version")
        for root in "app", ".":
            self.new("--js")
            package = self.files("app/node_modules/ovid-agents")
            self.write("app/package.json", json.dumps(
                {"name": "app", "dependencies": {"ovid-agents": "file:ovid-agents.tgz"}}))
            self.write("package.json", json.dumps({"workspaces": ["app"]} if root == "." else {}))
            self.write("package/package.json", '{"name": "ovid-agents", "version": "0.1.0"}')
            self.shell("tar -czf app/ovid-agents.tgz package; rm -r app/node_modules\n"
                       f"cd {root}; npm install")
            self.assertIn("package-lock.json", self.update())
            self.assertEqual(self.files(f"{root}/node_modules/ovid-agents"), package)
            self.shell(f"cd {root}; npm ci")
            self.assertEqual(self.files(f"{root}/node_modules/ovid-agents"), package)
            self.assertEqual(self.update(), "the library is up to date\n")

    def test_the_archive_has_the_files_that_npm_packs(self):
        self.require("npm", "--version")

        def members(path):
            with tarfile.open(path) as archive:
                return {each.name: archive.extractfile(each).read() for each in archive}

        self.new("--js")
        self.shell(f"npm pack '{ROOT}/src/sdk/js'")
        [packed] = self.directory.glob("ovid-agents-*.tgz")
        self.assertEqual(members(self.directory / "app/ovid-agents.tgz"), members(packed))


if __name__ == "__main__":
    unittest.main()
