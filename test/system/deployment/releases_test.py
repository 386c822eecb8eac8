"""Runs install.sh on a private /etc, and boxes from what it has installed."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from guide import BUILD
from machines import script
from support import ROOT, TIMEOUT, has_feature, isolate, skip, wait_until
from support.certificates import issue
from support.processes import processes_with
from support.service import Service

ETC = pathlib.Path("/etc/ovid/app-a")
RELEASES = ETC / "ovid-releases"
CURRENT = RELEASES / "current"
DROP_INS = pathlib.Path("/etc/systemd/system/ovid@app-a.service.d")
PYTHON = '''import ovid
class A(ovid.Entity):
    @ovid.query
    def get(self, expression: str) -> str:
        import os, pathlib, sys, prices
        here = pathlib.Path(__file__).parent
        return str(eval(expression))
'''
SCRIPT = '''import * as ovid from "./ovid.mjs";
import { readFileSync } from "node:fs";
class A extends ovid.Entity {
  static api = { get: ovid.query() };
  get() { return "%s " + readFileSync(new URL("data", import.meta.url)); }
}
ovid.serve(import.meta.url, { entities: { A } });
'''
PIP = "python3 -m venv .venv && .venv/bin/pip install -q -r requirements.txt"
# These programs are on the PATH of setup.
STAND_INS = {
    "python3": """[ "$1" != --version ] || exec cat /usr/local/sbin/version
mkdir -p .venv/bin && echo "$PWD" >.venv/bin/activate && cp /usr/local/sbin/pip .venv/bin""",
    "pip": "echo library >.venv/library && echo fetching",
    "npm": """[ "$1" != --version ] || exec cat /usr/local/sbin/version
rm -rf node_modules && mkdir -p node_modules own/node_modules && ln -s ../own node_modules
echo fetching | tee own/node_modules/library""",
    "node": ""}


class Host(unittest.TestCase):
    def setUp(self):
        for directory in "/etc/ovid", DROP_INS:
            shutil.rmtree(directory, ignore_errors=True)
        self.service = self.enterContext(Service(""))
        self.home = self.service.directory
        self.write({"app.py": PYTHON, "prices.py": "", ".bin/systemctl": "#!/bin/sh\n"})
        (self.home / ".bin/systemctl").chmod(0o755)
        self.environment = {**os.environ,
                            "PATH": f"{self.home}/.bin:{BUILD}:{os.environ['PATH']}"}

    def write(self, files, directory=None):
        for name, text in files.items():
            path = (directory or self.home) / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)

    def deploy(self, output="out", kind="python:app", top=None, **settings):
        self.service.configure({
            "name": "app", **(top or {}), "deploy": settings, "boxes": {"a": "127.0.0.1:5101"},
            "agents": {"app": {"type": kind}}})
        return self.service.check("deploy", self.service.file, "--to", "systemd", "-o", output)

    def install(self, output="out", status=0, options=()):
        result = subprocess.run(["sh", self.home / output / "a/install.sh", *options], text=True,
                                capture_output=True, env=self.environment, timeout=TIMEOUT)
        self.assertEqual(result.returncode, status, result)
        return result.stdout + result.stderr

    def start(self):
        self.service.spawn("a", "run", ETC / "service.toml", "a")
        self.service.wait_healthy()

    def get(self, expression):
        return self.service.check("call", self.service.file, "app", "A/1/get",
                                  f'{{"expression": "{expression}"}}').strip()[1:-1]

    def releases(self):
        return {each for each in RELEASES.iterdir() if each.is_dir() and each != CURRENT}


class Releases(Host):
    @unittest.skipUnless(has_feature("tls") and shutil.which("openssl"), "TLS is not available")
    def test_an_installation_by_hand_locks_nobody_out(self):
        top = {"gateways": {"web": {
            "protocol": "http", "to": "app", "listen": {"a": "127.0.0.1:8443"},
            "password_file": "it's a token", "tls_cert_file": "web.crt",
            "tls_key_file": "web.key"}}}
        issue(self.home, "web", "web", (-60, 30))
        self.write({"it's a token": "first"})
        self.deploy(top=top)
        self.install()
        issue(ETC, "web", "web")
        renewed = [(ETC / name).read_text() for name in ("web.crt", "web.key")]
        self.write({"it's a token": "second"})
        self.deploy(top=top)
        self.assertIn("none of the installed tokens", self.install(status=1))
        self.assertEqual((ETC / "it's a token").read_text(), "first")
        self.install(options=["--allow-lockout"])
        self.assertEqual((ETC / "it's a token").read_text(), "second")
        self.assertEqual([(ETC / name).read_text() for name in ("web.crt", "web.key")], renewed)
        for name in "web.crt", "web.key":
            (ETC / name).symlink_to((ETC / name).rename(ETC.parent / name))
        self.assertNotIn("replaces the link", self.install())
        (ETC / "web.key").chmod(0o600)  # The box could not read it.
        self.assertEqual(self.install().count("replaces the link"), 2)
        self.install(options=["--allow-older-certificates"])
        self.assertEqual((ETC / "web.crt").read_text(), (self.home / "web.crt").read_text())

    @unittest.skipUnless(shutil.which("node"), "node is not installed")
    def test_a_running_box_keeps_its_release_while_others_are_pruned(self):
        shutil.copytree(ROOT / "src/sdk/js", self.home, dirs_exist_ok=True)
        for number in range(6):
            self.write({"app.mjs": SCRIPT % number, "data": f"data{number}"})
            self.deploy(kind="worker:app.mjs", include=["data"])
            self.assertIn("systemctl restart ovid@app-a.service", self.install())
            if number == 0:
                first = CURRENT.resolve()
                self.start()
                self.assertNotIn("systemctl restart", self.install())
        self.assertEqual(len(self.releases()), 4)
        workers = processes_with(str(first / "app.mjs"))
        self.assertTrue(workers)
        for worker in workers:
            os.kill(worker, signal.SIGKILL)
        wait_until(lambda: self.service.run("call", self.service.file, "app", "A/1/get").stdout
                   == '"0 data0"\n', "a new worker of the first release")
        self.service.kill("a")
        self.install()
        self.assertEqual(len(self.releases()), 3)
        self.assertFalse(first.exists())

    def test_setup_runs_once_without_secrets_and_python_runs_in_its_environment(self):
        self.write({"secrets.env": "KEY=hidden\n"}, ETC)
        (ETC / "secrets.env").chmod(0o600)
        self.environment["KEY"] = self.service.environment["KEY"] = "hidden"
        said = self.deploy(top={"secrets": ["KEY"]}, setup=(
            "python3 -m venv --without-pip .venv; env >seen; cat ../../secrets.env >>seen || true; "
            "cd .venv/lib/*/site-packages; echo 'NAME = 7' >library.py; echo made"))
        self.assertIn("/etc/ovid/app-BOX/secrets.env", said)
        self.assertIn("made", self.install())
        self.assertNotIn("made", self.install())
        self.assertNotIn("hidden", (CURRENT / "seen").read_text())
        self.assertEqual((ETC / "secrets.env").stat().st_mode & 0o777, 0o600)
        self.assertEqual({each.lstat().st_uid for each in ETC.rglob("*")}, {0})
        self.assertIn("\nMemoryDenyWriteExecute=no\n", (DROP_INS / "code.conf").read_text())
        self.start()
        self.assertEqual(self.get("__import__('library').NAME"), "7")
        self.assertEqual(self.get("sys.prefix"), str(CURRENT.resolve() / ".venv"))

    def test_workers_run_in_the_environment_that_the_operator_names(self):
        shared = self.home / ".shared"
        subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", shared], check=True)
        self.deploy()
        self.install()
        self.service.environment["VIRTUAL_ENV"] = str(shared)
        self.start()
        self.assertEqual(self.get("sys.prefix"), str(shared))

    def test_status_warns_of_a_release_that_changes_only_an_included_file(self):
        self.deploy()
        self.install()
        self.start()
        before = (ETC / "service.toml").stat().st_ino
        self.install()
        self.assertEqual((ETC / "service.toml").stat().st_ino, before)
        self.assertNotIn("restart the box", self.service.check("status", self.service.file))
        self.write({"data": ""})
        self.deploy(include=["data"])
        self.install()
        wait_until(lambda: "(another release is installed); restart the box"
                   in self.service.check("status", self.service.file), "the warning")

    def test_a_failed_install_changes_nothing_and_an_older_output_goes_back(self):
        self.deploy("old")
        self.install("old")
        first, text = CURRENT.resolve(), (ETC / "service.toml").read_text()
        self.deploy(setup="false; touch done")
        self.assertIn("setup has failed", self.install(status=1))
        self.assertEqual(self.releases(), {first})
        self.deploy(setup="touch begun; sleep 3600")
        with subprocess.Popen(["sh", self.home / "out/a/install.sh"], env=self.environment,
                              start_new_session=True) as script:
            wait_until(lambda: list(RELEASES.glob("*/begun")), "the setup")
            self.assertIn("another install.sh", self.install("old", status=1))
            os.killpg(script.pid, signal.SIGKILL)
        (self.home / "out/a/etc/prices.py").unlink()
        self.assertIn("incomplete", self.install(status=1))
        self.assertEqual((CURRENT.resolve(), (ETC / "service.toml").read_text()), (first, text))
        self.deploy(setup="true")
        self.install()
        self.assertNotEqual(CURRENT.resolve(), first)
        self.assertEqual(len(self.releases()), 2)
        self.install("old")
        self.assertEqual((CURRENT.resolve(), (ETC / "service.toml").read_text()), (first, text))

    def test_a_release_has_exactly_its_files_whatever_their_names(self):
        names = ["-", "-r f", "a'b\"c $(d) `e` \\n*", "line\nbreak", "\N{EURO SIGN}/{}", "run"]
        self.write({f"data/{name}": name for name in names})
        (self.home / "data/run").chmod(0o755)
        self.deploy(include=["./data/"])
        self.write({"out/a/etc/prices/__init__.py": "# left by an earlier scp"})
        self.assertIn("./prices/__init__.py", self.install())
        self.assertCountEqual(os.listdir(CURRENT),
                              [".ovid-installed", "app.py", "prices.py", "data"])
        for name in names:
            path = CURRENT / "data" / name
            self.assertEqual((path.read_text(), path.stat().st_mode & 0o777, path.group()),
                             (name, 0o750 if name == "run" else 0o640, "ovid"))

    def test_a_host_of_the_previous_release_keeps_what_its_operator_has_added(self):
        self.write({"environment": "BOX=a\nMINE=1\n", "app.py": PYTHON, "old.token": "t",
                    "prices/__init__.py": "NAME = 'stale'", "gone.py": "", "tables/tax": "19",
                    "lib/mine.py": "", "lib/rates": "3"}, ETC)
        self.write({"prices.py": "NAME = 'new'"})
        self.deploy()
        self.assertRegex(self.install(), r"does not use .* gone.py lib/mine.py prices/__init__.py")
        self.install()
        self.assertRegex((ETC / "environment").read_text(),
                         r"\A# .*secrets.env.*\nBOX=a\nMINE=1\n\Z")
        self.assertTrue((ETC / "old.token").exists())
        self.start()
        self.assertEqual(self.get("prices.NAME + (here / 'tables/tax').read_text() + "
                                  "(here / 'lib/rates').read_text()"), "new193")
        self.assertEqual(self.get("(here / 'gone.py').exists()"), "False")
        self.service.kill("a")
        self.write({"environment": "BOX=a\n"}, ETC)  # as the install.sh of 0.5.0 does
        self.start()
        self.assertEqual(self.get("prices.NAME"), "stale")

    def test_a_program_that_the_operator_has_installed_runs_unless_the_release_has_it(self):
        self.write({"node.py": "#!/bin/sh\n"})
        (self.home / "node.py").chmod(0o755)
        self.deploy(kind="exec:./node.py", setup="true")
        self.install()
        self.assertIn(f"{ETC}/node.py", self.service.run("check", ETC / "service.toml").stderr)
        shutil.copy(self.home / "node.py", ETC)
        self.service.check("check", ETC / "service.toml")
        (ETC / "node.py").chmod(0o644)
        self.deploy(kind="exec:./node.py", include=["node.py"])
        self.install()
        self.service.check("check", ETC / "service.toml")


class Dependencies(Host):
    def setUp(self):
        super().setUp()
        self.programs = pathlib.Path("/usr/local/sbin")
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", self.programs], check=True)
        self.addCleanup(subprocess.run, ["umount", self.programs], check=True)
        for name, text in STAND_INS.items():
            script(self.programs / name, text)
        self.write({"version": "1"}, self.programs)
        script(self.home / ".bin/sync", "")  # It would wait for the writes of other tests.
        self.included, self.count = set(), 0

    def fetches(self, setup, files=(), status=0):
        """Installs a release with new code, and returns whether pip or npm has run."""
        self.count += 1
        files = {"code.js": str(self.count), **dict(files)}
        self.write(files)
        self.included.update(files)
        self.deploy(kind="kvs", include=sorted(self.included), setup=setup)
        return "fetching" in self.install(status=status)

    def test_an_environment_outlives_the_release_that_has_created_it(self):
        self.assertTrue(self.fetches(PIP, {"requirements.txt": "a==1 ; os_name != 'nt' # a/b"}))
        first, library = CURRENT.resolve(), (CURRENT / ".venv/library").stat()
        for number in range(4):
            self.assertFalse(self.fetches(PIP, {f"page{number}.html": ""}))
        self.assertFalse(first.exists())
        for release in self.releases():
            self.assertEqual((release / ".venv/bin/activate").read_text(), f"{release}\n")
            self.assertEqual((release / ".venv/library").stat().st_ino, library.st_ino)

    def test_each_input_of_pip_counts_and_the_way_back_fetches_nothing(self):
        files = {"requirements.txt": "-r more/base.txt\n./b.whl\n--find-links=wheels\n",
                 "more/base.txt": "-cpins.txt\n", "more/pins.txt": "", "b.whl": "", "wheels/c": ""}
        self.assertTrue(self.fetches(PIP, files))
        for name, text in files.items():
            self.assertTrue(self.fetches(PIP, {name: text + "d"}), name)
            self.assertFalse(self.fetches(PIP, files), name)
        self.write({"version": "2"}, self.programs)
        self.assertIn("fetching", self.install())

    def test_commands_with_unknown_inputs_run_in_every_release(self):
        for setup, files in (
                *((PIP, {"requirements.txt": each}) for each in (".", "-e lib", "-r /etc/more")),
                (PIP + " $(true)", {"requirements.txt": ""}), ("true; " + PIP, {}),
                ("npm ci", {"package.json": '{"dependencies": {"a": "~/a.tgz"}}'}),
                ("npm ci", {"package.json": '{"scripts": {"prepare": "tsc"}}'})):
            self.fetches(setup, files)
            self.assertTrue(self.fetches(setup), (setup, files))

    def test_later_commands_run_each_time_on_a_copy_and_a_failure_is_not_reused(self):
        setup = PIP + " && cat code.js >>.venv/library"
        self.assertTrue(self.fetches(setup + "; false", {"requirements.txt": ""}, status=1))
        self.assertEqual(self.releases(), set())
        self.assertTrue(self.fetches(setup))
        (CURRENT / ".ovid-installed").unlink()  # An interrupted script leaves this state.
        self.write({".dependencies.ovid-new/.venv/library": "partial"}, RELEASES)
        self.assertTrue(self.fetches(setup))
        self.assertFalse(self.fetches(setup))
        self.assertEqual({(each / ".venv/library").read_text() for each in self.releases()},
                         {"library\n3", "library\n4"})

    def test_node_modules_are_reused_and_link_to_the_packages_of_their_own_release(self):
        setup = "npm ci --omit=dev"
        files = {"package.json": json.dumps({"dependencies": {"a": "file:a.tgz", "b": "^1"}}),
                 "package-lock.json": "{}", "a.tgz": "", "own/package.json": "{}"}
        self.assertTrue(self.fetches(setup, files))
        self.assertFalse(self.fetches(setup, {"own/index.js": "new", "schema": ""}))
        self.assertEqual((CURRENT / "node_modules/own/index.js").read_text(), "new")
        self.assertTrue((CURRENT / "own/node_modules/library").exists())
        for name, text in files.items():
            self.assertTrue(self.fetches(setup, {name: text + " "}), name)
        self.fetches(setup, {"package-lock.json": '{"hasInstallScript": true}'})
        self.assertTrue(self.fetches(setup, {"schema": "new"}))


if __name__ == "__main__":
    if os.geteuid() != 0 or not has_feature("python"):
        skip("needs root and the feature python")
    isolate(as_root=True)
    with tempfile.TemporaryDirectory() as layers:
        for each in "upper", "work":
            os.mkdir(f"{layers}/{each}")
        options = f"lowerdir=/etc,upperdir={layers}/upper,workdir={layers}/work"
        if subprocess.run(["mount", "-t", "overlay", "overlay", "/etc", "-o", options]).returncode:
            skip("cannot mount an overlay")
        subprocess.run("id ovid || useradd --system --user-group --no-log-init ovid",
                       shell=True, check=True, capture_output=True)
        unittest.main()
