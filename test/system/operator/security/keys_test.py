"""`ovid keys`, and the refusal to start a service that would be unprotected."""
import os
import re
import shutil
import subprocess
import unittest
from unittest import mock

from fixtures import Case, needs_pyzmq, zmq
from support import OVID, isolate
from support.configurations import store_service

STYLES = '''\
"name" = 'store' # größe, {
gateways.api = { protocol = "zmq", listen.a = "0.0.0.0:7000", to = "kv" }
gateways.redis.protocol = "resp"
gateways.redis.to = "kv" # stays
gateways.redis.listen = { a = "0.0.0.0:6381" }
agents.kv.type = "kvs"
[boxes]
a = 'a.test:5101' # first
b = {address="b.test:5101",bind="0.0.0.0"}
c.address = """c.test:5101"""
[boxes.d]
  address = "d.test:5101"'''
INLINE = '''name = "store"
security = "none"
operators = []
boxes = { a.address = "a.test:1", b = "b.test:1" }
agents.kv.type = "kvs"
'''


class Keys(Case):
    def files(self):
        return {path: path.read_bytes() for path in self.grid.directory.rglob("*.*")
                if path.is_file()}

    def test_every_toml_style_gets_its_keys_and_keeps_its_comments(self):
        for text in (STYLES, STYLES.replace("\n", "\r\n"), "\ufeff" + STYLES, INLINE):
            self.grid.configure(text)
            self.keys()
            self.keys("--rotate", "a", "--operator", "ann")
            edited = (self.grid.directory / self.grid.file).read_text(encoding="utf-8-sig")
            for comment in re.findall("# [^\r\n]*", text):
                self.assertIn(comment, edited)
            self.grid.configure(edited)
            settings = self.grid.settings()
            self.assertEqual((settings["security"], len(settings["operators"])), ("curve", 2))
            for name, box in settings["boxes"].items():
                self.assertEqual(len(box["key"]), 2 if name == "a" else 40)
            for gateway in settings.get("gateways", {}).values():
                self.assertTrue(gateway.get("keys") or gateway.get("password_file"))

    def test_comments_inside_arrays_stay_with_their_keys(self):
        for array in ("[\n  # revoked\n]", "[ # revoked\r\n]", "[\n# revoked\n\n  ] # end"):
            self.grid.configure(INLINE.replace("[]", array))
            self.keys()
            self.assertEqual(len(self.grid.settings()["operators"]), 1)
            self.assertIn("# revoked", (self.grid.directory / self.grid.file).read_text())
        path = self.grid.directory / self.grid.file
        text, key = path.read_text(), self.grid.settings()["boxes"]["b"]["key"]
        for before, after in (("", " # old\n"), ("# a\n", ", # old\n"), ("\n", " # old\n# a\n,")):
            self.grid.configure(text.replace(f'"{key}"', f'[{before}"{key}"{after}]'))
            self.keys("--rotate", "b")
            old, new = self.grid.settings()["boxes"]["b"]["key"]
            self.assertRegex(path.read_text(), re.escape(f'"{old}"') + ",? # old")
            self.keys("--retire", "b")
            self.assertEqual(self.grid.settings()["boxes"]["b"]["key"], [new])
            for comment in re.findall("#.*", before + after):
                self.assertIn(comment, path.read_text())

    def test_leftover_files_get_their_modes(self):
        self.grid.configure(STYLES)
        directory = self.grid.directory / "store.keys"
        directory.mkdir(0o755)
        self.keys()
        self.assertEqual(directory.stat().st_mode & 0o777, 0o700)
        self.assertTrue((directory / ".gitignore").exists())
        secrets = [*directory.glob("*.key_secret"), directory / "redis.password"]
        for path in secrets:
            path.chmod(0o644)
        self.grid.configure(STYLES)
        self.keys()
        self.assertEqual({path.stat().st_mode & 0o777 for path in secrets}, {0o600})

    def test_a_recovered_directory_gets_a_gitignore_but_keeps_its_own(self):
        self.keys()
        ignored = self.grid.directory / "store.keys" / ".gitignore"
        for options in (), ("--operator", "new"), ("--rotate", "a"), ("--dir", "store.keys/"):
            ignored.unlink()
            self.keys(*options)
            self.assertEqual(ignored.read_text(), "*\n")
        ignored.write_text("mine")
        self.keys()
        self.assertEqual(ignored.read_text(), "mine")

    def test_a_directory_with_other_files_ignores_only_its_secrets(self):
        self.keys("--dir", ".")
        self.assertEqual((self.grid.directory / ".gitignore").read_text().split(),
                         ["*.key_secret", "*.password", "*.token"])

    def test_data_does_not_inherit_the_mode_of_a_leftover_draft(self):
        self.addCleanup(os.umask, os.umask(0o077))
        self.grid.start_all()
        self.grid.stop("a")
        draft = self.grid.data("a") / ".applied.new"
        draft.touch()
        draft.chmod(0o666)
        self.grid.start_all()
        self.assertEqual(draft.with_name("applied.toml").stat().st_mode & 0o777, 0o600)

    @unittest.skipUnless(shutil.which("strace"), "strace is not installed")
    def test_the_parent_of_every_new_directory_is_synced(self):
        for command in (["keys"], ["deploy", "--to", "systemd", "-o", "new/out"]):
            trace = subprocess.run(
                ["strace", "-y", "-e", "mkdir,mkdirat,fsync", OVID, *command, self.grid.file],
                env={**os.environ, "LSAN_OPTIONS": "detect_leaks=0"},  # It fails under ptrace.
                cwd=self.grid.directory, capture_output=True, text=True).stderr
            if "ptrace" in trace.lower():
                self.skipTest("strace cannot trace here")
            created = list(re.finditer(r'mkdir.*"(.*)", 0700\) += 0', trace))
            self.assertTrue(created, trace)
            for each in created:
                parent = (self.grid.directory / each[1]).parent.resolve()
                self.assertIn(f"<{parent}>)", trace[each.end():])

    @needs_pyzmq
    def test_pyzmq_reads_the_certificates_and_secrets_stay_private(self):
        self.grid.configure(STYLES)
        visible = self.keys() + (self.grid.directory / self.grid.file).read_text()
        for name in ("box-a", "operator", "observer", "client-api", "gateway-api"):
            public, secret = self.certificate(f"store.keys/{name}")
            self.assertEqual(zmq.curve_public(secret), public)
            self.assertIn(public.decode(), visible)
            self.assertNotIn(secret.decode(), visible)
        for name in ("box-a.key_secret", "operator.key_secret", "redis.password"):
            path = self.grid.directory / "store.keys" / name
            self.assertEqual(path.stat().st_mode & 0o777, 0o600)

    def test_a_repeated_or_invalid_command_changes_nothing(self):
        self.keys("--rotate", "a")
        before = self.files()
        self.keys()
        for message, *options in (("two keys", "--rotate", "a"), ("only one", "--retire", "b"),
                                  ("unknown box", "--rotate", "x"),
                                  ("unknown gateway", "--gateway", "x")):
            self.fails(message, "keys", self.grid.file, *options)
        self.fails("../x", "keys", self.grid.file, "--operator", "../x", status=2)
        self.assertEqual(self.files(), before)

    def test_a_box_needs_its_own_secret(self):
        self.keys()
        for message, path in (("does not match", "store.keys/box-b.key_secret"),
                              ("valid secret-key", "store.keys/box-a.key"), ("is not in", "x")):
            self.fails(message, "run", self.grid.file, "a", "--key", path)

    def test_nothing_listens_beyond_loopback_unprotected_unless_the_file_says_so(self):
        run = ("run", self.grid.file, "a")
        self.fails("ovid keys", *run, "--bind", "0.0.0.0")
        for box in ("192.0.2.1:1", "127.test:1", {"address": "127.0.0.1:1", "bind": "0.0.0.0"}):
            self.grid.configure({**store_service("a"), "boxes": {"a": box}})
            self.fails("ovid keys", *run)
        settings = store_service("a")
        for protocol in ("zmq", "resp"):
            settings["gateways"]["redis"].update(protocol=protocol, listen={"a": "0.0.0.0:6381"})
            self.grid.configure(settings)
            self.fails("ovid keys", *run)
        self.grid.configure({**settings, "security": "none"})
        self.grid.start_all()

    def test_absent_secrets_are_named_and_can_be_replaced(self):
        self.grid.configure(STYLES)
        self.keys()
        for name, remedy in (("redis.password", "--gateway redis"),
                             ("gateway-api.key_secret", "--gateway api --server-key"),
                             ("box-a.key_secret", "--rotate a")):
            (self.grid.directory / "store.keys" / name).unlink()
            self.assertEqual(self.keys(), "")
            self.fails(remedy, "keys", self.grid.file, status=0)
            self.keys(*remedy.split())
            self.assertEqual(self.keys(), "no keys are missing\n")
        for name, remedy in (("operator", "--operator"), ("client-api", "--client")):
            (self.grid.directory / f"store.keys/{name}.key_secret").unlink()
            self.fails(remedy, "keys", self.grid.file, status=0)

    def test_a_revoked_key_is_not_restored(self):
        self.grid.configure(STYLES)
        self.keys()
        no_client, no_operator = self.grid.settings(), self.grid.settings()
        no_client["gateways"]["api"]["keys"] = no_operator["operators"] = []
        for settings in (no_client, no_operator):
            self.grid.configure(settings)
            self.fails("revoked", "keys", self.grid.file)
            self.assertEqual(self.grid.settings(), settings)

    def test_overriding_an_opt_out_is_reported(self):
        self.grid.configure(INLINE)
        self.fails('security = "none"', "keys", self.grid.file, status=0)

    def test_a_node_takes_its_key_from_the_environment_or_a_file(self):
        self.grid.check("keys", "--nodes", "2", "--dir", "keys")
        with mock.patch.dict(self.grid.environment, OVID_KEY="keys"):
            first = self.node(0)
        self.meet(first, self.node(1, "--key", "keys/box-1.key_secret"))


if __name__ == "__main__":
    isolate()
    unittest.main()
