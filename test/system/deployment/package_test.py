"""The ten commands of docs/operating/systemd.md, on three fresh Debian systems in namespaces."""
import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import unittest

from guide import BOXES, BUILD, COMMANDS, STORE, prepared
from machines import script
from support import ROOT, isolate, wait_until
from support.cluster import OPERATOR, Cluster
from support.hosts import ETC, Hosts, require_hosts, with_mounts


class Package(unittest.TestCase):
    def setUp(self):
        self.hosts = self.enterContext(contextlib.closing(Hosts([*BOXES, OPERATOR])))
        self.cluster = self.enterContext(Cluster(None, dict(zip(BOXES, self.hosts.machines))))
        self.home = self.cluster.directory
        script(self.home / "share/packaging/make-deb",
               shlex.join([str(ROOT / "share/packaging/make-deb"), str(BUILD)]))
        script(self.home / "bin/ssh", '[ "$1" != -t ] || shift; exec "on-$1" "$2"')
        script(self.home / "bin/scp", 'to=${!#}; cp "${@:1:$#-1}" "roots/${to%:}/root"')
        (self.home / "roots").mkdir()
        for number, name in enumerate(BOXES):
            self.create_host(number, self.home / "roots" / name)

    def create_host(self, number, root):
        subprocess.run(["cp", "-a", prepared("debian"), root], check=True)
        (root / "etc/apt/sources.list").write_text("")
        for name in ETC:
            shutil.copy(self.hosts.directory / f"{number}.{name}", root / "etc" / name)
        script(root / "usr/local/bin/sudo", 'exec "$@"')
        shutil.copy(ROOT / "test/system/deployment/systemctl", root / "usr/local/bin")
        enter = ["nsenter", f"--net={self.hosts.machines[number].path}",
                 *with_mounts({root / "proc": "/proc"}), "chroot", str(root),
                 "env", "-i", "-C", "/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "sh", "-c"]
        script(self.home / f"bin/on-{root.name}", f'exec {shlex.join(enter)} "$1"')
        self.addCleanup(self.kill_box, root)

    def kill_box(self, root):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            state = root / f"run/units/ovid@store-{root.name}.service"
            print((state / "log").read_text())
            (state / "stopping").touch()
            os.kill(int((state / "pid").read_text()), signal.SIGKILL)

    def shell(self, commands):
        workstation = self.hosts.machines[-1]
        path = f"{self.home}/bin:{BUILD}:{os.environ['PATH']}"
        with workstation.entered():
            result = subprocess.run(
                [*workstation.prefix, "bash", "-ec", commands], cwd=self.home, capture_output=True,
                text=True, env={**os.environ, "PATH": path})
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def check_chatroom(self):
        masters = []
        for node in range(2):
            process = self.enterContext(subprocess.Popen(
                [self.home / "bin/on-alpha", f"exec ovid node {node} 2 {10000 + node}"]))
            self.addCleanup(process.kill)
            with self.cluster.on_machine("alpha"):
                masters.append(self.cluster.connect(10000 + node))
        wait_until(lambda: masters[0].ask("alive") == "alive 0,1", "both nodes")
        masters[0].send("broadcast hello")
        wait_until(lambda: masters[1].ask("get") == "messages hello", "the message")

    def test_ten_commands_lead_to_a_store_and_the_package_is_complete(self):
        self.assertEqual(len(COMMANDS.replace(STORE + "END\n", "").splitlines()), 10)
        self.shell("ssh beta 'groupadd --system ovid'")  # a group without its user
        self.assertEqual(self.shell(COMMANDS).splitlines()[-2:], ["OK", "blue"])
        self.check_chatroom()
        files = self.shell("ssh alpha 'dpkg -L ovid'")
        for name in ("libovid.so", "ovid.pc", "agent/agent.hpp", "examples/store.toml",
                     "completions/ovid", *(f"ovid-{command}.1.gz" for command in (
                         "apply", "backup", "call", "deploy", "keys", "restore", "status"))):
            self.assertIn(f"/{name}\n", files)
        self.assertEqual(self.shell("ssh alpha 'find /etc/ovid/* -perm /027'"), "")
        self.shell("ssh alpha 'dpkg --purge ovid && test -d /var/lib/ovid/store/alpha'")


if __name__ == "__main__":
    prepared("debian.ready")
    isolate()
    require_hosts()
    unittest.main()
