"""TLS for Redis clients, with real boxes."""
import json
import socket
import ssl
import subprocess
import time
import unittest

from support import OVID, TIMEOUT, isolate, require_programs, skip, wait_until
from support.configurations import store_service
from support.resp import Redis
from support.service import Service
from support.service_case import ServiceCase, apply, wait_for_log

ADDRESS = "127.0.0.1", 6381
DAY = 86400
AUTHORITY = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = own_policy
copy_extensions = copy
[own_policy]
commonName = supplied
"""
# Python 3.13 and later require these extensions of an authority.
INTERMEDIATE = "basicConstraints=critical,CA:true -addext keyUsage=keyCertSign"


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

    def issue(self, name, issuer, days=(-1, 90), extension="subjectAltName=IP:127.0.0.1"):
        """Makes a certificate that is valid between these days from now."""
        (self.files / "ca.cnf").write_text(AUTHORITY)
        (self.files / "index").write_text("")
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + day * DAY))
                      for day in days)
        for command in (f"req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} "
                        f"-addext {extension} -keyout {name}.key -out request",
                        f"ca -batch -notext -config ca.cnf -in request -out {name}.crt "
                        f"-cert {issuer}.crt -keyfile {issuer}.key "
                        f"-startdate {start} -enddate {end}"):
            subprocess.run(["openssl", *command.split()], cwd=self.files, check=True,
                           capture_output=True)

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
            self.issue(name, "client", extension=INTERMEDIATE)
            self.issue(f"of_{name}", name)
        apply(self.service, with_tls("old", tls_client_ca_file="issuer.crt"))
        self.assertEqual(self.connect("old", "of_issuer")("SET", "k", 1), "OK")
        for own in "of_sibling", "client":
            self.assertRaises(OSError, self.connect, "old", own)

    def test_an_invalid_certificate_does_not_replace_a_valid_one(self):
        client = self.connect("old")
        self.issue("stale", "old", (-9, -2))
        self.issue("early", "old", (2, 90))
        for settings, warning in ((with_tls("early"), "early.crt is not valid before"),
                                  (with_tls("old", tls_client_ca_file="stale.crt"), "expired on"),
                                  (with_tls("stale"), "stale.crt expired on")):
            self.service.configure(settings)
            for command in ["check"], ["apply", "--dry-run"]:
                self.assertIn(warning, self.service.run(*command, self.service.file).stderr)
        self.assert_fails(self.service, "stale.crt expired on", "apply", "--yes")
        self.assertEqual(client("PING"), "PONG")
        self.service.kill("a")
        self.service.start_all()
        self.assertIn("stale.crt expired on", str(self.service.status()["warnings"]))

    def test_status_and_the_feed_warn_before_a_certificate_of_the_chain_expires(self):
        self.assertEqual(self.service.status()["warnings"], [])
        self.issue("issuer", "old", (-1, 5), INTERMEDIATE)
        self.issue("leaf", "issuer")
        with open(self.files / "leaf.crt", "a") as chain:
            chain.write((self.files / "issuer.crt").read_text())
        apply(self.service, with_tls("leaf"))
        self.connect("old")
        self.assertIn("leaf.crt expires on", str(self.service.status()["warnings"]))
        figures = json.loads(self.service.check("watch", "--config", self.service.file, "--json",
                                                "--kind", "figures_of_node", "--count", "1"))
        self.assertAlmostEqual(figures["certificate_expires"], time.time() + 5 * DAY, delta=600)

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
        self.issue("issuer", "client", extension=INTERMEDIATE)
        self.issue("leaf", "issuer")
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
