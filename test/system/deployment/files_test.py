"""What `ovid deploy` writes and refuses, and the systemd unit."""
import os
import re
import shutil
import signal
import subprocess
import tomllib
import unittest

from guide import BOXES, STORE
from support import OVID, ROOT, TIMEOUT, wait_until
from support.configurations import store_service
from support.manifests import PASSWORDS, files_of, needs_yaml, objects_in
from support.service import SERVICE, Service

needs_systemd_analyze = unittest.skipUnless(
    shutil.which("systemd-analyze") and (os.path.isdir("/run/systemd") or os.geteuid() == 0),
    "needs systemd-analyze, and /run/systemd or root")


class Files(unittest.TestCase):
    def setUp(self):
        self.service = self.enterContext(Service(STORE))
        self.service.check("keys", SERVICE)
        self.home = self.service.directory
        self.text = (self.home / SERVICE).read_text()

    def refused(self, reason, *options, file=SERVICE):
        before = sorted(self.home.rglob("*"))
        result = self.service.run("deploy", file, "--to", *options)
        self.assertEqual(result.returncode, 1, result)
        self.assertIn(reason, result.stderr)
        self.assertEqual(sorted(self.home.rglob("*")), before)

    def test_a_box_gets_only_its_own_secrets_and_other_users_get_none(self):
        output = self.home / "store-systemd"
        self.service.check("deploy", SERVICE, "--to", "systemd")
        for leftover in output.glob("*/etc/store.keys/*"):
            leftover.chmod(0o666)
        self.service.check("deploy", SERVICE, "--to", "systemd")
        for box in BOXES:
            self.assertCountEqual(os.listdir(output / box / "etc/store.keys"),
                                  [f"box-{box}.key_secret", "redis.password"])
        self.assertCountEqual(os.listdir(output / "metrics/etc"),
                              ["service.toml", "observer.key_secret"])
        self.assertEqual([path for path in output.rglob("*") if path.stat().st_mode & 0o77], [])

    def test_loopback_addresses_cause_a_warning(self):
        result = self.service.run("deploy", ROOT / "examples/store.toml", "--to", "systemd")
        self.assertEqual(result.returncode, 0, result)
        self.assertIn("box a has a loopback address", result.stderr)

    def test_a_program_that_is_not_deployed_causes_a_warning(self):
        self.service.configure((ROOT / "examples/store.toml").read_text()
                               + '[agents.echo]\ntype = "exec:/bin/cat"\n')
        result = self.service.run("deploy", self.service.file, "--to", "systemd")
        self.assertEqual(result.returncode, 0, result)
        self.assertIn("agent echo needs its program on each host", result.stderr)

    def test_a_service_without_keys_is_refused(self):
        self.refused("ovid keys", "kubernetes", file=ROOT / "examples/store.toml")
        self.service.configure(STORE)
        self.refused("ovid keys", "systemd")

    def test_missing_and_misplaced_secrets_are_refused(self):
        for path in ("../password", str(self.home / "store.keys/redis.password"), "missing"):
            self.service.configure(self.text.replace("store.keys/redis.password", path))
            self.refused(path, "systemd")
        self.service.configure(self.text)
        (self.home / "store.keys/box-gamma.key_secret").unlink()
        self.refused("box-gamma", "systemd")

    def test_other_bad_input_is_refused(self):
        self.refused("service file", "systemd", file=ROOT / "examples/kvs.json")
        self.refused("overwrite", "kubernetes", "-o", ".")
        self.refused("cannot", "systemd", "-o", SERVICE)
        self.service.configure(self.text.replace("beta", "be_ta"))
        self.refused("store-be_ta", "kubernetes")

    def test_bash_completes_the_commands_of_services(self):
        def complete(*words):
            code = '. "$0"; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _ovid; echo ${COMPREPLY[*]}'
            return subprocess.check_output(
                ["bash", "-c", code, ROOT / "share/ovid.bash", OVID, *words], text=True).split()

        self.assertEqual(complete("deploy", SERVICE, "--to", ""), ["systemd", "kubernetes"])
        for command in ("apply", "backup", "call", "deploy", "keys", "restore", "status"):
            self.assertIn(command, complete(command[0]))

    @needs_systemd_analyze
    def test_systemd_accepts_the_unit_and_rates_it_as_hardened(self):
        unit = self.home / "ovid@store-alpha.service"
        unit.write_text((ROOT / "share/packaging/ovid@.service").read_text()
                        .replace("/usr/bin/ovid", f'"{OVID}"'))
        shutil.copy(ROOT / "share/packaging/ovid.target", self.home)
        for words in ("verify --man=no --recursive-errors=no",
                      "security --offline=yes --threshold=20"):
            result = subprocess.run(["systemd-analyze", *words.split(), unit], text=True,
                                    capture_output=True)
            self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
            self.assertNotIn("ovid@", result.stderr)

    @needs_systemd_analyze
    def test_systemd_accepts_the_unit_of_the_exporter(self):
        self.service.check("deploy", SERVICE, "--to", "systemd")
        unit = self.home / "ovid-store-metrics.service"
        unit.write_text((self.home / "store-systemd/metrics" / unit.name).read_text()
                        .replace("/usr/bin/ovid", f'"{OVID}"'))
        result = subprocess.run(["systemd-analyze", "verify", "--man=no", "--recursive-errors=no",
                                 unit], text=True, capture_output=True)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertNotIn(unit.name, result.stderr)

    @unittest.skipUnless(shutil.which("systemctl"), "systemctl is not installed")
    def test_the_target_wants_the_enabled_units_even_those_of_an_earlier_release(self):
        def systemctl(*words):
            subprocess.run(["systemctl", "--quiet", "--root", self.home, *words], check=True)

        self.service.check("deploy", SERVICE, "--to", "systemd")
        units = self.home / "etc/systemd/system"
        units.mkdir(parents=True)
        names = ["ovid@store-alpha.service", "ovid-store-metrics.service"]
        for is_earlier in False, True:
            for path in (ROOT / "share/packaging/ovid@.service",
                         self.home / "store-systemd/metrics" / names[1]):
                text = path.read_text()
                self.assertNotRegex(text, "Wants=.*ovid.target")
                (units / path.name).write_text(text.replace(" ovid.target", "") if is_earlier
                                               else text)
            (units / "ovid-mine.service").write_text("[Install]\nWantedBy=multi-user.target\n")
            systemctl("enable", "ovid-mine.service", *names)
            if is_earlier:
                subprocess.run(["sh", ROOT / "share/packaging/debian/ovid.postinst", "configure"],
                               env={**os.environ, "DPKG_ROOT": str(self.home)}, check=True)
            self.assertCountEqual(os.listdir(units / "ovid.target.wants"), names)
            systemctl("disable", *names)
            self.assertEqual(list(units.glob("ovid.target.wants/*")), [])

    def test_secrets_are_ignored_by_git_and_removed_boxes_are_reported(self):
        output = self.home / "out"
        output.mkdir()
        (output / ".gitignore").write_text("mine")
        for target in ("kubernetes", "systemd"):
            self.assertIn("contains secrets",
                          self.service.check("deploy", SERVICE, "--to", target, "-o", "out"))
        shutil.copytree(output / "alpha", output / "delta")
        result = self.service.run("deploy", SERVICE, "--to", "systemd", "-o", "out")
        self.assertRegex(result.stderr, r"^warning: out/delta .*\n$")
        self.assertCountEqual((output / ".gitignore").read_text().splitlines(),
                              ["mine", "/secrets.yaml", "/metrics/etc/",
                               *(f"/{box}/etc/" for box in BOXES)])

    def manifests(self):
        result = self.service.run("deploy", SERVICE, "--to", "kubernetes", "-o", "out")
        self.assertEqual(result.returncode, 0, result)
        return objects_in(self.home / "out"), result.stderr

    @needs_yaml
    def test_a_password_reaches_its_secret_byte_for_byte(self):
        for password in PASSWORDS:
            (self.home / "store.keys/redis.password").write_bytes(password)
            objects, _ = self.manifests()
            settings = tomllib.loads(objects["ConfigMap", "store"]["data"]["service.toml"])
            files = files_of(objects["Secret", "store-beta"])
            self.assertEqual(files[settings["gateways"]["redis"]["password_file"]], password)
        (self.home / "store.keys/redis.password").write_text("\nsecret\n")
        self.refused("first line", "kubernetes")

    @needs_yaml
    def test_every_password_of_a_list_is_created_and_deployed(self):
        settings = self.service.settings()
        paths = ["store.keys/redis.password", "store.keys/next.password"]
        settings["gateways"]["redis"]["password_file"] = paths
        self.service.configure(settings)
        self.assertIn(paths[1], self.service.run("check", SERVICE).stderr)
        self.assertIn(paths[1], self.service.check("keys", SERVICE, "--gateway", "redis"))
        passwords = [(self.home / path).read_bytes() for path in paths]
        objects, _ = self.manifests()
        in_pod = tomllib.loads(objects["ConfigMap", "store"]["data"]["service.toml"])
        files = files_of(objects["Secret", "store-beta"])
        self.assertEqual([files[name] for name in in_pod["gateways"]["redis"]["password_file"]],
                         passwords)
        self.service.check("deploy", SERVICE, "--to", "systemd", "-o", "hosts")
        self.assertEqual([(self.home / "hosts/beta/etc" / path).read_bytes() for path in paths],
                         passwords)

    @needs_yaml
    def test_the_budget_counts_boxes_and_no_selector_of_theirs_matches_the_exporter(self):
        objects, _ = self.manifests()
        budget = objects["PodDisruptionBudget", "store"]["spec"]
        self.assertEqual((budget["minAvailable"], budget.get("maxUnavailable")), (2, None))
        self.assertEqual(budget["selector"]["matchExpressions"][0]["values"], BOXES)
        labels = objects["Deployment", "store-metrics"]["spec"]["template"]["metadata"]["labels"]
        self.assertEqual([name for (kind, name), each in objects.items() if kind == "Service"
                          and each["spec"]["selector"].items() <= labels.items()],
                         ["store-metrics"])

    @needs_yaml
    def test_a_service_names_its_target_port_only_if_the_pods_differ(self):
        for gamma, kind in (('"0.0.0.0:6379"', int), ('"0.0.0.0:6380"', str),
                            ('"127.0.0.1:6379"', str)):
            self.service.configure(self.text.replace('gamma = "0.0.0.0:6379"', f"gamma = {gamma}"))
            port, = self.manifests()[0]["Service", "store-redis"]["spec"]["ports"]
            self.assertIsInstance(port["targetPort"], kind)

    @needs_yaml
    def test_a_file_without_the_newer_keys_is_deployed_with_advice(self):
        settings = self.service.settings()
        settings["gateways"]["metrics"] = {
            "protocol": "zmq", "to": "kv", "keys": settings.pop("observers"),
            "listen": dict.fromkeys(BOXES, "0.0.0.0:7000")}
        self.service.configure(settings)
        objects, warnings = self.manifests()
        self.assertNotIn("Deployment", [kind for kind, _ in objects])
        commands = re.findall(r"`\S*ovid (keys .*)`", warnings)
        self.assertEqual(len(commands), 2, warnings)
        for command in commands:
            self.service.check(*command.split())
        objects, warnings = self.manifests()
        self.assertEqual(warnings, "")
        self.assertIn("gateway-metrics.key_secret", files_of(objects["Secret", "store-beta"]))
        self.assertIn(("Deployment", "store-metrics-x"), objects)


class RestartPolicy(unittest.TestCase):
    """Runs a box with the unit's environment, and applies the unit's rules to its exit status."""

    def setUp(self):
        text = (ROOT / "share/packaging/ovid@.service").read_text()
        self.unit = dict(re.findall(r"(?m)^(\w+)=(.*)", text))
        self.service = self.enterContext(Service(store_service("a")))
        variables = dict(each.split("=") for each in self.unit["Environment"].split())
        self.service.environment = {**variables, **self.service.environment,
                                    "NOTIFY_SOCKET": "@notify"}

    def is_restarted(self, box="a"):
        self.assertEqual(self.unit["Restart"], "on-failure")
        result = self.service.run("run", SERVICE, box)
        self.assertNotEqual(result.returncode, 0, result)
        return str(result.returncode) not in self.unit.get("RestartPreventExitStatus", "").split()

    def test_a_missing_password_is_not_retried(self):
        settings = store_service("a")
        settings["gateways"]["redis"]["password_file"] = "absent"
        self.service.configure(settings)
        self.assertFalse(self.is_restarted())

    def test_invalid_files_and_keys_are_not_retried(self):
        self.assertFalse(self.is_restarted("unknown"))
        self.service.check("keys", SERVICE)
        (self.service.directory / "store.keys/box-a.key_secret").unlink()
        self.assertFalse(self.is_restarted())
        for settings in ("name =", store_service("a", type="unknown"),
                         {**store_service("a"), "boxes": {"a": "192.0.2.1:5101"}}):
            self.service.configure(settings)
            self.assertFalse(self.is_restarted(), settings)
        (self.service.directory / SERVICE).unlink()
        self.assertFalse(self.is_restarted())

    def test_a_port_in_use_is_retried(self):
        with Service(store_service("a")) as other:
            other.start_all()
            self.assertTrue(self.is_restarted())

    def test_sighup_leaves_the_box_running_and_sigterm_stops_it(self):
        self.service.start_all()
        box = self.service.processes["a"]
        box.send_signal(signal.SIGHUP)
        wait_until(lambda: "SIGHUP" in self.service.log("a"), "the log line")
        self.assertEqual(self.service.call("kv", "put colour blue"), "ok")
        box.terminate()
        self.assertEqual(box.wait(TIMEOUT), 0)


if __name__ == "__main__":
    unittest.main()
