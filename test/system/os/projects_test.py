"""`ovid new`, the renewal of a project's library, and advice for those who name source code."""
import os
import shutil
import subprocess
import unittest

from support import ROOT
from support.case import Sandbox

PREVIOUS = "82039310561a0d6e91f3424160ae63daebddee7e"  # 0.5.0, whose projects have no manifest
SERVICE = 'name = "s"\n[boxes]\na = "127.0.0.1:5401"\n[agents.app]\ntype = "{}"\n'
GO_BUILD = "`go build -trimpath -buildvcs=false -o app`"


def manifest_line(name, text):
    value = 0xcbf29ce484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return f"{value:016x} {name}\n"


class Projects(Sandbox):
    def write(self, name, text, mode=0o644):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def files(self, project):
        root = self.directory / project
        return {str(path.relative_to(root)): path.read_text()
                for path in root.rglob("*") if path.is_file()}

    def new(self, language):
        shutil.rmtree(self.directory / "app", ignore_errors=True)
        self.ovid("new", "app", language)
        return self.files("app")

    def update(self, status=0):
        return self.ovid("new", "--update", "app", status=status)

    def assert_refused(self, why):
        before = self.files(".")
        self.assertIn(why, self.update(status=1))
        self.assertEqual(self.files("."), before)

    def test_the_service_files_of_the_languages_differ_only_in_the_type(self):
        for name in "starter", "shop":
            files = list((ROOT / "examples" / name).rglob(f"{name}.toml"))
            [lines] = {tuple(line for line in file.read_text().splitlines()
                             if not line.startswith("type = ")) for file in files}
            self.assertGreaterEqual(len(files), 3)
            self.assertRegex(lines[-1], "^not_yet_status = 425 ")

    def test_git_ignores_data_keys_and_builds_but_no_file_of_a_new_project(self):
        self.require("git", "--version")
        for language, built in (("--python", "__pycache__/app.pyc"), ("--cpp", "build/app"),
                                ("--go", "app"), ("--js", "node_modules/a/a.js"),
                                ("--ts", "dist/app.js")):
            created = self.new(language)
            for name in built, "ovid-data/app/a/1", "app.keys/a.key", "app-systemd/a/install.sh":
                self.write(f"app/{name}", "")
            listed = self.ovid("-c", "cd app; git init -q 2>&-; git ls-files -o --exclude-standard",
                               program="sh")
            self.assertCountEqual(listed.split(), created)

    def test_a_new_project_is_up_to_date(self):
        for language in "--go", "--js", "--ts":
            created = self.new(language)
            self.assertEqual(self.update(), "the library is up to date\n")
            self.assertEqual(self.files("app"), created)

    def test_a_project_of_the_previous_release_is_renewed(self):
        self.require("git", "-C", ROOT, "cat-file", "-e", PREVIOUS)

        def git(*arguments):
            return subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)

        for language in "go", "js":
            created = self.new(f"--{language}")
            for line in created[".ovid-library"].splitlines()[1:]:
                os.remove(self.directory / "app" / line.split()[1])
            os.remove(self.directory / "app/.ovid-library")
            tree = f"{PREVIOUS}:src/{language}"
            for name in git("ls-tree", "-r", "--name-only", tree).split():
                if name.startswith("ovid") and "_test" not in name:
                    self.write(f"app/{name}", git("show", f"{tree}/{name}"))
            self.assertRegex(self.update(), r"updated app/ovid.*\n(.*\n)*created app/.ovid-library")
            self.assertEqual(self.files("app"), created)

    def test_an_update_removes_obsolete_files_and_keeps_edits_and_other_files(self):
        created = self.new("--go")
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
        self.new("--js")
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

    def test_source_code_as_the_type_gets_advice(self):
        for name in "main.go", "go.mod", "app.py", "shop.mjs", "src/app.ts", "tsconfig.json":
            self.write(name, "text\n")
        self.write("marked.go", "package main\n", 0o755)
        for written, *advice in (
                ("worker:main.go", "main.go is source code", GO_BUILD),
                ("worker:marked.go", "marked.go is source code", GO_BUILD),
                ("worker:src/app.ts", "is source code", '`npx tsc`', '"worker:dist/app.js"'),
                ("worker:app.py", "is source code", '"python:app" for entities'),
                ("worker:.", "is a directory", GO_BUILD), ("worker:src", "is a directory"),
                ("worker:./app", "is missing", GO_BUILD), ("worker:dist/app.js", "`npx tsc`"),
                ("worker:shop", "add the extension .mjs"),
                ("worker:node shop.mjs", "without an interpreter", '"worker:shop.mjs"'),
                ("exec:main.go", "compile it"), ("exec:src/app.ts", "compile it"),
                ("exec:app.py", "#! line", '"python:app"'),
                ("exec:shop.mjs", "#! line", '"worker:shop.mjs"'),
                ("app.py", '"python:app"'), ("shop.mjs", '"worker:shop.mjs"'),
                ("main.go", GO_BUILD), ("go:main.go", GO_BUILD), ("./app", '"worker:./app"'),
                ("ts:app.mts", '"worker:dist/app.mjs"')):
            self.write("s.toml", SERVICE.format(written))
            error = self.ovid("check", "s.toml", status=1)
            for each in advice:
                self.assertIn(each, error, written)

    def test_an_executable_script_is_run_whatever_its_extension(self):
        for name in "app.py", "app.ts", "main.go":
            self.write(name, "#!/bin/sh\necho started\n", 0o755)
            self.write("s.toml", SERVICE.format(f"worker:{name}"))
            self.assertIn("it printed: started", self.ovid("check", "s.toml", status=1))
            self.write("s.toml", SERVICE.format(f"exec:{name}"))
            self.ovid("check", "s.toml")

    def test_code_in_place_of_the_service_file_gets_advice(self):
        self.write("mine.py", "import ovid\nvotes = 1\n")
        self.assertIn("such as mine.toml\n", self.ovid("check", "mine.py", status=1))
        self.new("--ts")
        self.write("app/main.go", "package main\n")
        shutil.copy(shutil.which("true"), self.directory / "app/program")
        for name, status in (("main.go", 1), ("ovid.mjs", 1), ("src/app.ts", 1), ("program", 1),
                             ("package.json", 1), ("", 2)):
            self.assertRegex(self.ovid("grid", f"app/{name}", status=status),
                             r"\Aovid: .*; expected the service file .* such as app/app.toml\n\Z")
            self.assertIn("such as app/app.toml", self.ovid("status", f"app/{name}", status=1))


if __name__ == "__main__":
    unittest.main()
