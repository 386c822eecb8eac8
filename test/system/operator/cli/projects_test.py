"""`ovid new`, and advice for those who name source code."""
import shutil
import unittest

from support import ROOT
from support.case import ProjectCase

SERVICE = 'name = "s"\n[boxes]\na = "127.0.0.1:5401"\n[agents.app]\ntype = "{}"\n'
GO_BUILD = "`CGO_ENABLED=0 go build -trimpath -buildvcs=false -o app`"


class Projects(ProjectCase):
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
            for name in (built, "ovid-data/app/a/1", "app.keys/a.key", "app-systemd/a/install.sh",
                         ".env", ".env.staging", "secrets.env", "web.key", "web.token",
                         "redis.password", "operator.key_secret", "app.backup",
                         "app.backup.partial", "trial-data/trial/a/1"):
                self.write(f"app/{name}", "")
            listed = self.ovid("-c", "cd app; git init -q 2>&-; git ls-files -o --exclude-standard",
                               program="sh")
            self.assertCountEqual(listed.split(),
                                  [name for name in created if "node_modules/" not in name])

    def test_a_new_agent_is_called_one_and_the_way_to_an_application_is_named(self):
        for option in "--python", "--cpp":
            self.assertRegex(self.ovid("new", "in_" + option[2:], option),
                             f"is an agent: .*\n.* application .* new NAME` without {option}\n")
        self.assertNotIn("agent", self.ovid("new", "app"))

    def test_an_agent_may_have_hyphens_in_its_name(self):
        self.ovid("new", "my-app", "--python")
        self.assertIn('"python:my_app.Dispenser"', self.files("my-app")["my-app.toml"])
        self.assertLessEqual({"my_app.py", "test_my_app.py"}, set(self.files("my-app")))
        self.ovid("new", "your-app", "--cpp")
        self.assertIn("executable('your-app'", self.files("your-app")["meson.build"])

    def test_a_name_that_would_break_the_project_is_rejected(self):
        for name in "app-", "_app", "1app", "App", "my app", "my.app", "a" * 33, "a\nb":
            self.assertRegex(self.ovid("new", name, status=2), 'invalid name ".*"; expected .*hyph')
        for arguments in (["pydoc-data"], ["app-test", "--js"], ["test-app", "--js"],
                          ["invoice-workflow", "--js"], ["ovid-agents", "--ts"],
                          ["meson-app", "--cpp"], ["scan-build", "--cpp"]):
            self.assertIn("is reserved", self.ovid("new", *arguments, status=2))
            self.assertFalse((self.directory / arguments[0]).exists())
        self.ovid("new", "invoice", "--js")

    def test_a_readme_is_neither_overwritten_nor_restored(self):
        self.new("--js")
        self.write("app/README.md", "mine")
        (self.directory / "app/invoice-workflow.mjs").unlink()
        before = self.files("app")
        self.ovid("new", "--update", "app")
        self.assertIn("already exists", self.ovid("new", "app", "--js", status=1))
        self.assertEqual(self.files("app"), before)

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

    def test_the_stack_trace_of_a_failed_start_keeps_its_lines(self):
        self.write("app", "#!/bin/sh\nprintf 'app.mjs:3\\nSyntaxError\\033[2J\\n'; exit 1\n", 0o755)
        self.write("s.toml", SERVICE.format("worker:app"))
        for command, status in ("check", 1), ("explore", 2), ("grid", 1):
            self.assertRegex(self.ovid(command, "s.toml", status=status),
                             r"\Aapp.mjs:3\nSyntaxError\\x1b\[2J\ns.toml:.*its output is above\n")

    def test_code_in_place_of_the_service_file_gets_advice(self):
        self.write("mine.py", "import ovid\nvotes = 1\n")
        self.assertIn("such as mine.toml\n", self.ovid("check", "mine.py", status=1))
        self.new("--ts")
        self.write("app/main.go", "package main\n")
        self.write("app/app.mjs", "export {};\n")
        shutil.copy(shutil.which("true"), self.directory / "app/program")
        for name, status in (("main.go", 1), ("app.mjs", 1), ("src/app.ts", 1), ("program", 1),
                             ("package.json", 1), ("", 2)):
            self.assertRegex(self.ovid("grid", f"app/{name}", status=status),
                             r"\Aovid: .*; expected the service file .* such as app/app.toml\n\Z")
            self.assertIn("such as app/app.toml", self.ovid("status", f"app/{name}", status=1))


if __name__ == "__main__":
    unittest.main()
