"""What a user does with an installed wheel. `wheel` runs this in a system without a compiler."""
import importlib.metadata
import os
import pathlib
import platform
import pty
import re
import select
import signal
import subprocess
import tempfile
import unittest
import urllib.request

import support
from support import ROOT, TIMEOUT, wait_until
from support.manual import Shell, section
from support.service import Service
from support.tutorial import follow, page

GLIBC = re.compile(r"ld-linux|lib(c|dl|gcc_s|m|pthread|rt)\.so|linux-vdso")


def fetch(address):
    try:
        with urllib.request.urlopen(address, timeout=TIMEOUT) as response:
            return response.read().decode()
    except OSError:
        return ""


class Commands(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service((ROOT / "examples/store.toml").read_text()))

    def start_store(self):
        self.service.spawn("grid", "grid", self.service.file)
        self.addCleanup(self.service.stop, "grid")
        self.service.wait_healthy()

    def on_terminal(self, *arguments):
        """Returns the terminal's descriptor, and a function that returns all output so far."""
        ours, theirs = pty.openpty()
        process = subprocess.Popen([support.OVID, *arguments], stdin=theirs, stdout=theirs,
                                   stderr=theirs, cwd=self.service.directory,
                                   env={**self.service.environment, "TERM": "xterm"})
        self.addCleanup(lambda: (process.kill(), process.wait(), os.close(ours), os.close(theirs)))
        received = bytearray()

        def output():
            while select.select([ours], [], [], 0)[0]:
                received.extend(os.read(ours, 1 << 16))
            self.assertIsNone(process.poll(), received)
            return received.decode(errors="replace")

        return ours, output

    def test_the_wheel_has_its_libraries_and_their_licenses(self):
        files = importlib.metadata.files("ovid-agents")
        for name in ("_mesh", "_native"):
            [module] = [each.locate() for each in files if each.match(f"ovid/{name}*.so")]
            for line in subprocess.check_output(["ldd", module], text=True).splitlines():
                self.assertTrue(GLIBC.search(line) or "/ovid_agents.libs/" in line, line)
        licensed = {each.parent.name for each in files if each.match("third-party/*/*")}
        self.assertLessEqual({"libsodium", "libstdcxx", "lua-cjson", "lua5.1", "zeromq3"}, licensed)

    def test_two_nodes_of_the_mesh_exchange_an_encrypted_message(self):
        from ovid import mesh
        pairs = [mesh.generate_key_pair() for _ in range(2)]
        first, second = (
            self.enterContext(mesh.Node(id, 2, secret_key=pair.secret_key,
                                        public_keys=[each.public_key for each in pairs]))
            for id, pair in enumerate(pairs))
        self.assertEqual([first.receive(TIMEOUT), second.receive(TIMEOUT)],
                         [mesh.PeerUp(1), mesh.PeerUp(0)])
        first.send(1, b"hello")
        self.assertEqual(second.receive(TIMEOUT), mesh.Message(0, b"hello"))

    def test_openssl_looks_for_its_files_where_none_can_exist(self):
        [library] = [each for each in importlib.metadata.files("ovid-agents")
                     if each.match("libcrypto*")]
        directories = re.findall(rb'(?:OPENSSL|MODULES)DIR: "(/[^"]*)"', library.read_binary())
        self.assertEqual({each[:10] for each in directories}, {b"/dev/null/"})

    def test_the_examples_of_the_readme_run_outside_a_checkout(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        readme = (ROOT / "README.md").read_text(encoding="utf-8")
        example = section(readme, "Find bugs in a protocol")
        sessions = re.findall(r"(?s)```console\n(.*?)```", example)
        with Shell("bash", directory) as shell:
            shell.run("ovid examples")
            self.assertIn("two leaders", shell.follow("".join(sessions).replace("build/", "")))

    def test_every_feature_is_available(self):
        answers = {line.split()[1] for line in self.service.check("features").splitlines()}
        self.assertEqual(answers, {"yes"})

    def test_the_store_runs_scripts_and_survives_the_loss_of_a_box(self):
        self.start_store()
        script = "return redis.call('set', KEYS[1], cjson.encode({n = ARGV[1] + 1}))"
        self.assertEqual(self.service.redis("a")("eval", script, 1, "key", 41), "OK")
        self.service.terminals["grid"].send("/kill a")
        wait_until(lambda: not self.service.healthy(), "box a to be down")
        script = "return cjson.decode(redis.call('get', KEYS[1])).n"
        self.assertEqual(self.service.redis("c")("eval", script, 1, "key"), 42)
        self.assertEqual(self.service.call("kv", "get key"), '{"n":42}')

    @unittest.skipUnless(platform.machine() == "x86_64", "the sign depends on the architecture")
    def test_a_script_gets_the_same_nan_as_in_a_build_on_debian(self):
        self.start_store()
        self.assertEqual(self.service.redis("a")("eval", "return '' .. math.log(-1)", 0), "-nan")

    def test_the_chatroom_edits_and_delivers_lines(self):
        (keyboard, echo), *others = (self.on_terminal("chat", node, "3") for node in "012")

        def arrives():
            os.write(keyboard, b"morning\x01good \r")  # Ctrl-A moves to the start of the line
            return all("good morning" in output() for _, output in others)

        wait_until(lambda: echo() and arrives(), "a chat message", pause=0.5)
        self.assertNotIn("dumb terminal", echo())  # libedit has found the system's terminfo

    def test_top_and_metrics_show_a_running_service(self):
        self.start_store()
        _, screen = self.on_terminal("top", self.service.file)
        wait_until(lambda: "\x1b[?1049h" in screen(), "the alternate screen of xterm")
        self.service.spawn("metrics", "metrics", self.service.file, "--listen", "127.0.0.1:9464")
        wait_until(lambda: 'node="a"' in fetch("http://127.0.0.1:9464/metrics"), "metrics")
        second = self.service.run("metrics", self.service.file, "--listen", "127.0.0.1:9464")
        self.assertIn("cannot listen on port 9464", second.stderr)

    def test_the_stepper_serves_its_page(self):
        terminal = self.service.spawn("stepper", "explore", ROOT / "examples/python/raft.toml",
                                      "--serve")
        self.assertIn("<html", fetch(re.search(r"http://\S+", terminal.receive())[0]))
        self.service.stop("stepper", how=signal.SIGINT)

    def test_a_service_with_keys_is_deployed_and_runs(self):
        self.service.check("keys", self.service.file)
        self.service.check("deploy", self.service.file, "--to", "systemd")
        self.start_store()
        self.service.call("kv", "put colour blue")
        self.assertEqual(self.service.call("kv", "get colour"), "blue")

    def test_bench_says_that_it_is_not_included(self):
        result = self.service.run("bench")
        self.assertEqual(result.returncode, 1)
        self.assertIn("not part of the Python package", result.stderr)


class Tutorial(unittest.TestCase):
    def test_the_tutorials_are_true(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        follow(page("python-tutorial.md"), directory, directory / "tickets")
        follow(page("shop-tutorial.md"), directory, directory / "shop")


if __name__ == "__main__":
    unittest.main()
