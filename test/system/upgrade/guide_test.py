"""Follows docs/operating/upgrading.md with real boxes. $OVID_NEXT is the new version. The test
plays the package manager, systemd and Kubernetes."""
import contextlib
import itertools
import os
import re
import subprocess
import unittest

from releases import MixedService
from support import OVID, ROOT, TIMEOUT, has_scripts, isolate
from support.cluster import OPERATOR
from support.configurations import store_service
from support.resp import ReplyError
from support.service_case import ServiceCase

PROGRAMS = {"old": OVID, "new": os.path.abspath(os.environ["OVID_NEXT"])}
BOXES = ["alpha", "beta", "gamma"]
GUIDE = (ROOT / "docs/operating/upgrading.md").read_text(encoding="utf-8")
# A line of output that begins with "@" asks the test to act, which answers with an empty line.
TOOLS = """
set -e
ask() { echo "@ $*"; read -r; }
scp() { test "$1" = "$PACKAGE"; }
ssh() { host=$2; eval "$3"; }
sudo() { ask "$host" "$@"; }
kubectl() { ask - kubectl "$@"; }
ovid() { echo y | "$OVID" "$@"; }
"""


class Store(MixedService):
    file = "store.toml"

    def __init__(self):
        settings = store_service()
        for table in (settings["boxes"], settings["gateways"]["redis"]["listen"]):
            table.update({name: table.pop(letter) for name, letter in zip(BOXES, "abc")})
        super().__init__(settings, PROGRAMS)

    def files(self, box):
        return {path: path.read_bytes() for path in self.data(box).rglob("*") if path.is_file()}


class Upgrade(ServiceCase):
    def setUp(self):
        self.service = self.enterContext(Store())
        self.clients = {box: self.enterContext(contextlib.ExitStack()) for box in BOXES}
        self.keys = (f"count{number}" for number in itertools.count())
        self.counts = {}
        self.scripts = 0  # that have written before they failed

    def start(self):
        self.service.start_all()
        self.service.redis("alpha")("SET", "word", "ending")
        for box in BOXES:
            self.count_at(box)

    def count_at(self, box):
        """Until the box is stopped, a client counts there, and none of its requests may fail."""
        key = next(self.keys)
        redis = self.service.redis(box)
        self.counts[key] = self.clients[box].enter_context(self.counting(redis, key))

    def stop(self, box):
        self.clients[box].close()
        self.service.stop(box)

    def restart(self, box):
        if box in self.service.processes:
            self.stop(box)
        self.service.start(box)
        self.service.check("status", self.service.file, "--box", box, "--wait", str(TIMEOUT))
        self.count_at(box)

    def expect_old_rules(self):
        for box in BOXES:
            redis = self.service.redis(box)
            self.assertRaisesRegex(ReplyError, "not an integer", redis, "INCRBY", "word", "x")
            self.assertRaisesRegex(ReplyError, "unknown command", redis, "PREPEND", "word", "x")
            self.assertNotIn("greetings", self.service.log(box))
            if not has_scripts():
                continue
            self.assertRaisesRegex(ReplyError, "Unknown Redis command", redis, "EVAL",
                                   "redis.call('incr', KEYS[1]) redis.call('prepend', KEYS[2], 1)",
                                   2, "scripts", "word")
            self.scripts += 1
            self.assertEqual(redis("GET", "scripts"), str(self.scripts))

    def act(self, host, line):
        if found := re.fullmatch(r"apt-get install -y --allow-downgrades \./(\w+)\.deb", line):
            self.service.installed[host] = found[1]
        elif line == f"systemctl restart ovid@store-{host}":
            self.restart(host)
            self.expect_old_rules()
        elif line == "kubectl apply -f store-kubernetes":
            manifests = "".join(path.read_text() for path in
                                (self.service.directory / "store-kubernetes").glob("*.yaml"))
            image, = set(re.findall(r'image: "?(\w+)', manifests))
            self.assertEqual(manifests.count("OnDelete"), len(BOXES))
            self.service.installed.update(dict.fromkeys(BOXES, image))
        elif found := re.fullmatch(r"kubectl delete pod store-(\w+)-0", line):
            self.stop(found[1])
        elif found := re.fullmatch(r"kubectl wait --for=condition=Ready pod/store-(\w+)-0", line):
            self.restart(found[1])
            self.expect_old_rules()
        else:
            self.fail("the guide runs an unknown command: " + line)

    def follow(self, heading, version):
        """Runs the first commands of a section, with this version on the workstation too."""
        commands = re.search(rf"(?s)\n#+ {heading}\n.*?```sh\n(.*?)```", GUIDE)[1]
        self.service.installed[OPERATOR] = version
        environment = {**self.service.environment, "OVID": PROGRAMS[version], "IMAGE": version,
                       "PACKAGE": version + ".deb"}
        output = ""
        with subprocess.Popen(["bash", "-c", TOOLS + commands], stdin=subprocess.PIPE, text=True,
                              stdout=subprocess.PIPE, cwd=self.service.directory,
                              env=environment) as shell:
            for line in shell.stdout:
                output += line
                if line.startswith("@ "):
                    self.act(*line[2:].strip().split(" ", 1))
                    print(file=shell.stdin, flush=True)
        self.assertEqual(shell.returncode, 0, output)
        return output

    def finalize(self):
        self.assertIn(f" upgrade {self.service.file}`",
                      self.service.check("status", self.service.file))
        self.assertRegex(self.follow("Finalizing", "new"), r"no way back(.|\n)*is at level 9")
        self.assertEqual(self.service.levels(), (9, [9, 9, 9]))
        self.assertEqual(self.service.redis("beta")("PREPEND", "word", "b"), len("bending"))

    def expect_all_data(self):
        self.service.wait_healthy()
        for clients in self.clients.values():
            clients.close()
        self.assertTrue(any("greetings" in self.service.log(box) for box in BOXES))
        self.assertFalse(any("not deterministic" in self.service.log(box) for box in BOXES))
        self.service.kill(*BOXES)  # so that each replays a log of both levels
        self.service.start_all()
        self.assertEqual(self.service.redis("gamma").pipeline(
            [["GET", key] for key in ["word", *self.counts]]),
            ["bending", *(str(len(replies)) for replies in self.counts.values())])

    def test_systemd_rolls_in_back_and_in_again_and_finalizes(self):
        self.start()
        self.assertIn("nothing to upgrade", self.service.check("upgrade", self.service.file))
        for version, level in (("new", 9), ("old", 8), ("new", 9)):
            self.follow("systemd", version)
            self.assertEqual(self.service.levels(), (8, [level] * 3))
            for box in self.service.status()["boxes"]:
                self.assertEqual(box["version"].endswith("+next"), version == "new")
        self.finalize()
        self.expect_all_data()

    def test_kubernetes_rolls_in_and_finalizes(self):
        self.service.check("keys", self.service.file)
        self.start()
        self.follow("Kubernetes", "new")
        self.finalize()
        self.expect_all_data()

    def test_the_level_rises_only_with_every_box_and_then_old_programs_are_refused(self):
        service = self.service
        service.installed.update(alpha="new", beta="new", **{OPERATOR: "new"})
        service.start_all()
        self.assert_fails(service, "box gamma runs Ovid .* not support level 9", "upgrade", "--yes")
        service.stop("gamma")
        self.assert_fails(service, "box gamma is down", "upgrade", "--yes")
        service.installed["gamma"] = "new"
        service.start_all()
        self.assert_fails(service, "no way back(.|\n)*not confirmed", "upgrade")
        service.check("upgrade", service.file, "--dry-run")
        service.installed[OPERATOR] = "old"
        self.assert_fails(service, "this command does not support level 9", "upgrade", "--yes")
        self.assertEqual(service.levels(), (8, [9, 9, 9]))

        service.installed[OPERATOR] = "new"
        service.check("upgrade", service.file, "--yes")
        service.check("backup", service.file, "kv", "-o", "kv.backup")
        service.installed.update(gamma="old", **{OPERATOR: "old"})
        self.assert_fails(service, "the grid is at level 9", "status")
        self.assert_fails(service, "is at level 9", "restore", "kv", "kv.backup", "--dry-run")

        for end in (service.stop, service.kill):
            end("gamma")
            before = service.files("gamma")
            service.start("gamma")
            self.assertEqual(service.processes["gamma"].wait(TIMEOUT), 1)
            self.assertIn("this store is at level 9", service.log("gamma").splitlines()[-1])
            service.stop("gamma")
            self.assertTrue(service.files("gamma") == before, "the old program has changed a file")
            service.installed.update(gamma="new", **{OPERATOR: "new"})
            service.start_all()
            service.installed["gamma"] = "old"

        service.wipe("gamma")
        service.start("gamma")
        self.assert_exits(service, "gamma", 1, "the grid is at level 9")
        service.installed["gamma"] = "new"
        service.start_all()


if __name__ == "__main__":
    isolate()
    unittest.main()
