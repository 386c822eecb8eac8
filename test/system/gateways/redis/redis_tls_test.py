"""TLS for Redis clients, with real boxes."""
import json
import socket
import ssl
import subprocess
import time
import unittest

from support import OVID, TIMEOUT, isolate, require_programs, skip, wait_until
from support.certificates import AUTHORITY, DAY, issue
from support.configurations import store_service
from support.resp import Redis
from support.service import Service
from support.service_case import ServiceCase, apply, wait_for_log

ADDRESS = "127.0.0.1", 6381


def with_tls(name, **gateway):
    settings = store_service("a")
    settings["gateways"]["redis"].update({"tls_cert_file": name + ".crt",
                                          "tls_key_file": name + ".key", **gateway})
    return settings


class Tls(ServiceCase):
    def setUp(self):
        self.service = self.enterContext(Service(with_tls("old")))
        self.files = self.service.directory
        for name in ("old", "new", "client"):
            subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                           f"-subj /CN={name} -addext subjectAltName=IP:127.0.0.1 "
                           "-addext keyUsage=digitalSignature,keyCertSign "
                           f"-keyout {name}.key -out {name}.crt".split(),
                           cwd=self.files, check=True, capture_output=True)
        self.service.start_all()

    def connect(self, trusted, own=None):
        context = ssl.create_default_context(cafile=self.files / f"{trusted}.crt")
        if own:
            context.load_cert_chain(self.files / f"{own}.crt", self.files / f"{own}.key")
        client = self.enterContext(Redis(*ADDRESS))
        client.socket = context.wrap_socket(client.socket, server_hostname=ADDRESS[0])
        client.replies = client.socket.makefile("rb")
        client("PING")
        return client

    def test_a_client_that_closes_only_tls_during_a_blocking_pop_takes_no_job(self):
        producer = self.connect("old")
        for behind in ([], [["ECHO", "x" * 200_000]]):
            worker = self.connect("old")
            worker.send(["BLPOP", "jobs", 0], *behind)
            wait_until(lambda: "blocked_clients:1" in producer("INFO"), "a blocked client")
            worker.socket.setblocking(False)
            with self.assertRaises(ssl.SSLError):  # it sends close_notify, and does not wait
                worker.socket.unwrap()
            wait_until(lambda: "blocked_clients:0" in producer("INFO"), "no blocked client")
            producer("RPUSH", "jobs", "one")
            self.assertEqual(producer("LPOP", "jobs"), "one")

    def test_an_intermediate_authority_admits_its_own_clients_only(self):
        for name in "issuer", "sibling":
            issue(self.files, name, "client", extension=AUTHORITY)
            issue(self.files, f"of_{name}", name)
        apply(self.service, with_tls("old", tls_client_ca_file="issuer.crt"))
        self.assertEqual(self.connect("old", "of_issuer")("SET", "k", 1), "OK")
        for own in "of_sibling", "client":
            self.assertRaises(OSError, self.connect, "old", own)

    def test_an_invalid_certificate_does_not_replace_a_valid_one(self):
        client = self.connect("old")
        issue(self.files, "stale", "old", (-9, -2))
        issue(self.files, "early", "old", (2, 90))
        for settings, warning in ((with_tls("early"), "early.crt is not valid before"),
                                  (with_tls("old", tls_client_ca_file="stale.crt"), "expired on"),
                                  (with_tls("stale"), "stale.crt expired on")):
            self.service.configure(settings)
            for command in ["check"], ["apply", "--dry-run"]:
                self.assertIn(warning, self.service.run(*command, self.service.file).stderr)
        self.assert_fails(self.service, "stale.crt expired on", "apply", "--yes")
        self.assertEqual(client("PING"), "PONG")
        self.service.kill("a")
        self.service.start("a")
        self.assert_unusable("stale.crt expired on")
        self.service.check("status", self.service.file, "--box", "a", "--wait", str(TIMEOUT))
        self.service.kill("a")
        (self.files / "stale.key").unlink()
        self.service.start("a")
        self.assert_unusable("stale.key")
        issue(self.files, "stale", "old")
        self.service.wait_healthy()
        self.service.check("doctor", self.service.file)

    def test_a_certificate_for_clients_is_no_renewal_and_makes_a_gateway_unusable(self):
        reason = "old.crt is not for servers"
        (self.files / "old.crt").rename(self.files / "trusted.crt")
        issue(self.files, "old", "new", extension="extendedKeyUsage=clientAuth")
        self.assertIn(reason, self.service.run("check", self.service.file).stderr)
        wait_for_log(self.service, "a", reason)
        self.connect("trusted")
        self.service.kill("a")
        self.service.start("a")
        self.assert_unusable(reason)

    def assert_unusable(self, reason):
        wait_until(lambda: reason in str(self.service.status()["problems"]), reason)
        for command in "status", "doctor":
            result = self.service.run(command, self.service.file)
            self.assertEqual((result.returncode, result.stdout.count(reason)), (1, 1), result)

    def test_the_warning_begins_with_the_last_quarter_of_the_lifetime_or_three_weeks(self):
        self.service.configure(with_tls("leaf"))
        for days, warns in (((-4, 2), False), ((-5, 1), True), ((-0.5, 0.5), False),
                            ((-340, 22), False), ((-340, 20), True)):
            issue(self.files, "leaf", "old", days)
            self.assertEqual("expires on" in self.service.run("check", self.service.file).stderr,
                             warns, days)

    def test_status_and_the_feed_warn_before_a_certificate_of_the_chain_expires(self):
        self.assertEqual(self.service.status()["warnings"], [])
        issue(self.files, "issuer", "old", (-35, 5), AUTHORITY)
        issue(self.files, "leaf", "issuer")
        with open(self.files / "leaf.crt", "a") as chain:
            chain.write((self.files / "issuer.crt").read_text())
        apply(self.service, with_tls("leaf"))
        self.connect("old")
        self.assertIn("leaf.crt for the authority /CN=issuer expires on",
                      str(self.service.status()["warnings"]))
        figures = json.loads(self.service.check("watch", "--config", self.service.file, "--json",
                                                "--kind", "figures_of_node", "--count", "1"))
        self.assertAlmostEqual(figures["certificate_expires"], time.time() + 5 * DAY, delta=600)
        self.assertAlmostEqual(figures["certificate_warning"], time.time() - 5 * DAY, delta=600)

    def test_large_pipelines_pass_while_a_handshake_stalls(self):
        stalled = self.enterContext(socket.create_connection(ADDRESS, TIMEOUT + 10))
        stalled.sendall(b"\x16\x03\x01\x02\x00\x01")
        client, value = self.connect("old"), "v" * 1_000_000
        self.assertTrue(client.pipeline([["SET", "k", value], ["GET", "k"]] * 12 + [["QUIT"]])
                        == ["OK", value] * 12 + ["OK"])
        self.assertEqual(stalled.recv(1), b"")

    def test_plain_text_is_not_executed(self):
        with socket.create_connection(ADDRESS, TIMEOUT) as plain:
            plain.sendall(b"SET k 1\r\n")
            self.assertNotIn(b"+OK", plain.recv(999))
        self.assertIsNone(self.connect("old")("GET", "k"))

    def test_apply_replaces_the_certificate_and_requires_one_of_clients(self):
        self.service.configure(with_tls("new", tls_key_file="old.key"))
        self.assertRegex(self.service.run("check", self.service.file).stderr, "warning: .*old.key")
        self.assert_fails(self.service, "old.key", "apply", "--yes")
        self.connect("old")
        apply(self.service, with_tls("new", tls_client_ca_file="client.crt"))
        for trusted, own in (("old", "client"), ("new", None), ("new", "old")):
            self.assertRaises(OSError, self.connect, trusted, own)
        self.assertEqual(self.connect("new", "client")("SET", "k", 1), "OK")

    def test_a_certificate_is_renewed_behind_a_link_without_cutting_a_request(self):
        def link(suffix, name):
            (self.files / "draft").symlink_to(name + suffix)
            (self.files / "draft").replace(self.files / f"live{suffix}")

        link(".crt", "old")
        link(".key", "old")
        worker = self.connect("old")
        worker.send(["BLPOP", "jobs", 0])
        with self.counting(self.connect("old")):
            apply(self.service, with_tls("live"))
            link(".crt", "new")
            wait_for_log(self.service, "a", "live.key")
            self.assert_fails(self.service, "live.key.*previous settings", "status")
            self.connect("old")
            link(".key", "new")
            self.service.wait_healthy()
            wait_for_log(self.service, "a", "reloaded its changed files")
        self.connect("new")("RPUSH", "jobs", "one")
        self.assertEqual(worker.receive(), ["jobs", "one"])

    def test_only_the_clients_of_a_removed_authority_are_disconnected(self):
        issue(self.files, "issuer", "client", extension=AUTHORITY)
        issue(self.files, "leaf", "issuer")
        for name, parts in {"leaf": ["leaf", "issuer"], "both": ["client", "new"]}.items():
            (self.files / f"{name}.crt").write_text(
                "".join((self.files / f"{part}.crt").read_text() for part in parts))
        anonymous = self.connect("old")
        apply(self.service, with_tls("old", tls_client_ca_file="both.crt"))
        self.assertRaises(ConnectionError, anonymous.receive)
        staying, removed = self.connect("old", "leaf"), self.connect("old", "new")
        apply(self.service, with_tls("old", tls_client_ca_file="client.crt"))
        self.assertRaises(ConnectionError, removed.receive)
        self.assertEqual(staying("PING"), "PONG")

    def test_files_may_be_indented_and_in_any_encoding(self):
        def edited(*names, encoding, newline):
            return b"".join((self.files / name).read_text().replace("\n", newline).encode(encoding)
                            for name in names)

        for name, encoding, newline in (("a", "utf-16", "\r\n"), ("b", "utf-8-sig", "\n"),
                                        ("c", "utf-16-be", "\r"), ("d", "utf-8", "\n \t\xa0")):
            for suffix, parts in {".crt": ["new.crt", "old.crt"], ".key": ["new.key"],
                                  ".ca": ["old.crt", "client.crt"]}.items():
                (self.files / (name + suffix)).write_bytes(
                    edited(*parts, encoding=encoding, newline=newline))
            apply(self.service, with_tls(name, tls_client_ca_file=name + ".ca"))
            self.assertEqual(self.connect("new", "client")("SET", "k", 1), "OK")

    def test_check_names_what_is_wrong_with_a_file(self):
        for command in ("x509 -in new.crt -outform DER -out der.crt",
                        "pkey -in new.key -aes128 -passout pass:secret -out locked.key"):
            subprocess.run(["openssl", *command.split()], cwd=self.files, check=True)
        (self.files / "cut.crt").write_text(((self.files / "new.crt").read_text() * 2)[:-99])
        for files, warning in (({"tls_cert_file": "der.crt"}, "der.crt: it has no BEGIN line"),
                               ({"tls_cert_file": "cut.crt"}, "cannot use .*cut.crt"),
                               ({"tls_key_file": "locked.key"}, "locked.key: it has a passphrase"),
                               ({"tls_key_file": "new.crt"}, "new.crt: it has no PRIVATE KEY"),
                               ({"tls_client_ca_file": "new.key"}, "it has no CERTIFICATE"),
                               ({"tls_cert_file": "x", "tls_key_file": "y"}, "/x: No.*\n.*/y: No")):
            self.service.configure(with_tls("new", **files))
            self.assertRegex(self.service.run("check", self.service.file).stderr, warning)


if __name__ == "__main__":
    require_programs("openssl")
    if b"tls yes" not in b" ".join(subprocess.check_output([OVID, "features"]).split()):
        skip("this build has no TLS")
    isolate()
    unittest.main()
