"""What a release may do to the credentials of a host. The test asks as rollout.sh does."""
import base64
import pathlib
import tempfile
import unittest

from support import has_feature, require_programs, skip
from support.certificates import AUTHORITY, SERVER, issue
from support.configurations import store_service
from support.service import Service

# Each certificate has an issuer, the days on which it begins and ends, and maybe an extension.
# Those whose names differ only after a dot have the same subject.
CERTIFICATES = {
    "root": ("root", (-900, 900), AUTHORITY),
    "next_root": ("next_root", (-9, 900), AUTHORITY),
    "future_root": ("future_root", (9, 900), AUTHORITY),
    "middle": ("root", (-400, 400), AUTHORITY),
    "lapsed": ("root", (-400, -1), AUTHORITY),
    "current": ("root", (-30, 60)),
    "newer": ("root", (-1, 89)),
    "older": ("root", (-60, 30)),
    "brief": ("root", (-0.99, 5)),
    "expired": ("root", (-20, -10)),
    "early": ("root", (2, 90)),
    "trial": ("trial", (-100, 265)),
    "next_trial": ("next_trial", (-1, 364)),
    "of_middle": ("middle", (-1, 89)),
    "of_lapsed": ("lapsed", (-2, 89)),
    "of_next_root": ("next_root", (-1, 89)),
    "root.twin": ("root.twin", (-900, 900), AUTHORITY),
    "middle.twin": ("root.twin", (-400, 400), AUTHORITY),
    "middle.next": ("root", (-9, 400), AUTHORITY),
    "of_twin": ("root.twin", (-1, 89)),
    "older_of_twin": ("root.twin", (-60, 30)),
    "of_twin_middle": ("middle.twin", (-1, 89)),
    "of_next_middle": ("middle.next", (-0.5, 89)),
    "root.server": ("root", (-30, 60)),
    "bare": ("root", (-20, 70), SERVER, "none"),
    "newer_bare": ("root", (-1, 89), SERVER, "none"),
    "bare_of_twin": ("root.twin", (-1, 89), SERVER, "none"),
    "next_root.crossed": ("root", (-9, 900), AUTHORITY, "keyid", "next_root"),
    "root.renewed": ("root.renewed", (-9, 900), AUTHORITY, "keyid", "root"),
    "with_serial": ("root", (-20, 70), SERVER, "keyid,issuer:always"),
    "of_renewed_root": ("root.renewed", (-1, 89), SERVER, "keyid,issuer:always"),
    "only_serial": ("root", (-20, 70), SERVER, "issuer:always"),
    "next_only_serial": ("root", (-1, 89), SERVER, "issuer:always"),
    "named": ("root", (-3, 87), "subjectAltName=DNS:api.shop.test"),
    "wildcard": ("root", (-1, 89), "subjectAltName=DNS:*.SHOP.test"),
    "client": ("root", (-1, 89), "subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=clientAuth")}
OLDER, LOCKOUT = "allow-older-certificates", "allow-lockout"


def encoded(text):
    return base64.b64encode(text.encode()).decode()


class Credentials(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.issued = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for name, arguments in CERTIFICATES.items():
            issue(cls.issued, name, *arguments)

    def setUp(self):
        self.service = self.enterContext(Service(""))

    def files(self, chain="current", key="", tokens=None, authorities="", gateway="redis",
              stem="a"):
        """Writes a service file, and returns it with the files that it names."""
        def joined(names):
            return "".join((self.issued / f"{name}.crt").read_text() for name in names.split())

        tokens = tokens or {"the token": "hush-1"}
        settings = store_service("ab")
        settings["gateways"] = {gateway: {
            **settings["gateways"]["redis"], "password_file": list(tokens),
            "tls_cert_file": f"./{stem}.crt", "tls_key_file": "a.key",
            **({"tls_client_ca_file": "ca.crt"} if authorities else {})}}
        self.service.configure(settings)
        return {**tokens, f"{stem}.crt": joined(chain), "ca.crt": joined(authorities),
                "a.key": (self.issued / f"{key or chain.split()[0]}.key").read_text(),
                "service.toml": (self.service.directory / self.service.file).read_text()}

    def plan(self, installed, shipped, *options, boxes="a"):
        """Box b is new, and has no files."""
        sides = {"installed": {"a": installed, "b": {}}, "shipped": dict.fromkeys(boxes, shipped)}
        lines = [*(f"box {each}" for each in boxes), *(f"option {each}" for each in options)]
        for _ in range(3):
            result = self.service.run("status", self.service.file, "--rollout", "credentials",
                                      stdin="\n".join(lines))
            self.assertEqual((result.returncode, result.stderr), (0, ""))
            self.assertNotRegex(result.stdout, r"hush|aHVz|[\w+/]{64}")
            if not result.stdout.startswith("read"):
                return result.stdout
            for _, side, box, *paths in map(str.split, result.stdout.splitlines()):
                for path in paths:
                    contents = sides[side][box].get(base64.b64decode(path).decode(), "")
                    lines.append(f"{side} {box} {path} {encoded(contents)}")
        self.fail("it keeps asking for files")

    def assert_installs(self, installed, shipped, expected, *options):
        plan = self.plan(installed, shipped, "can-keep", *options)
        self.assertNotRegex(plan, "(?m)^(refuse|keep)")
        self.assertRegex(plan, expected)

    def assert_needs(self, option, installed, shipped, reason):
        others = {OLDER, LOCKOUT, "accept-problems", "can-keep"} - {option}
        self.assertRegex(self.plan(installed, shipped, *others), f"refuse .*{reason}.*--{option}")
        self.assert_installs(installed, shipped, "^$|^say Credentials", option)

    def test_unchanged_credentials_are_not_listed_although_a_file_was_saved_again(self):
        self.assertEqual(
            self.plan(self.files(), self.files(tokens={"the token": "\ufeffhush-1\r\n"})), "")

    def test_a_renewal_needs_no_option(self):
        for old, new in (("current", "newer"), ("expired", "older"), ("trial", "current"),
                         ("trial", "next_trial"), ("current", "of_middle middle"),
                         ("of_middle", "of_middle middle"), ("named", "wildcard"),
                         ("current", "brief")):
            with self.subTest(old=old, new=new):
                self.assert_installs(self.files(old), self.files(new), "install the certificate")

    def test_a_host_keeps_its_renewed_certificate_and_key(self):
        for chain in "older", "trial", "expired", "of_lapsed lapsed":
            with self.subTest(chain):
                self.assertRegex(self.plan(self.files(), self.files(chain), "can-keep"),
                                 f"^keep a {encoded('a.crt')}\nkeep a {encoded('a.key')}\n"
                                 ".*\nsay .*keep the installed certificate.*\n$")
                self.assertIn("refuse", self.plan(self.files(), self.files(chain)))

    def test_a_host_does_not_keep_a_newer_certificate_that_clients_reject(self):
        for chain, reason in ("client", "not for servers"), ("named", "no longer names 127.0.0.1"):
            with self.subTest(chain):
                change = self.files(chain), self.files()
                self.assertRegex(self.plan(*change, "can-keep"),
                                 f"(?s)^say .*do not keep .*{reason}.*\nrefuse .*--{OLDER}")
                self.assert_installs(*change, "install the certificate", OLDER, LOCKOUT)

    def test_a_new_host_gets_no_certificate_that_the_clients_of_the_others_would_reject(self):
        self.assertRegex(self.plan(self.files(), self.files("trial"), "can-keep", boxes="ab"),
                         "refuse gateway redis on b: .*self-signed")
        self.assertRegex(self.plan(self.files(), self.files("older"), "can-keep", boxes="ab"),
                         "on a: keep .*\n.* on b: accept .*\n.* on b: install .*\n$")

    def test_an_older_certificate_is_installed_only_on_request(self):
        self.assert_installs(self.files(), self.files("older"), "install the certificate", OLDER)
        self.assert_needs(OLDER, self.files("newer"), self.files("brief"), "expires before")
        self.assert_needs(OLDER, self.files("newer", key="current"), self.files(), "is older")
        self.assert_needs(OLDER, self.files("early"), self.files(), "is older")

    def test_no_option_installs_unusable_files(self):
        for settings, reason in (({"chain": "expired"}, "a.crt expired on"),
                                 ({"chain": "of_lapsed lapsed"}, "authority /CN=lapsed expired"),
                                 ({"chain": "client"}, "a.crt is not for servers"),
                                 ({"chain": "early"}, "a.crt is not valid before"),
                                 ({"key": "newer"}, "cannot use a.key"),
                                 ({"chain": "middle of_middle", "key": "of_middle"}, "a.key"),
                                 ({"authorities": "lapsed"}, "ca.crt expired on"),
                                 ({"authorities": "lapsed future_root"}, "ca.crt is not valid"),
                                 ({"tokens": {"empty": "\n"}}, "the first line of empty")):
            for installed in {}, self.files():
                self.assertRegex(self.plan(installed, self.files(**settings), OLDER, LOCKOUT,
                                           "accept-problems", "can-keep"), f"refuse .*{reason}")

    def test_a_certificate_that_has_expired_everywhere_is_a_problem_to_accept(self):
        self.assert_needs("accept-problems", *[self.files("expired")] * 2, "expired on")

    def test_a_certificate_for_clients_may_stay_and_may_be_a_client_authority(self):
        self.assert_needs("accept-problems", *[self.files("client")] * 2, "not for servers")
        self.assert_installs({}, self.files(authorities="client"), "trust the client authority")

    def test_a_certificate_that_clients_would_reject_is_a_lockout(self):
        for old, new, reason in (("current", "named", "no longer names 127.0.0.1"),
                                 ("named", "newer", "no longer names api.shop.test"),
                                 ("current", "next_trial", "self-signed"),
                                 ("current", "of_next_root", "another root"),
                                 ("of_middle middle", "of_middle", "lacks an intermediate")):
            with self.subTest(reason):
                self.assert_needs(LOCKOUT, self.files(old), self.files(new), reason)

    def test_a_real_certificate_replaces_a_newer_trial_certificate(self):
        for chain in "older", "of_middle middle", "bare", "root.server":
            for options in (), ("can-keep",):
                with self.subTest(chain=chain, options=options):
                    plan = self.plan(self.files("next_trial"), self.files(chain), *options)
                    self.assertNotRegex(plan, "(?m)^(refuse|keep)")
                    self.assertIn("install the certificate", plan)

    def test_a_trial_certificate_does_not_hide_a_fault_of_the_real_one(self):
        for chain, reason in (("expired", "a valid one"), ("of_lapsed lapsed", "a valid one"),
                              ("of_middle middle.next", "no certificate of its issuer")):
            with self.subTest(chain):
                plan = self.plan(self.files("next_trial"), self.files(chain), "can-keep")
                self.assertRegex(plan, f"refuse .*{reason}")

    def test_another_authority_is_a_lockout_whatever_its_name_and_dates(self):
        for old, new, reason in (("current", "of_twin", "another key"),
                                 ("current", "older_of_twin", "another key"),
                                 ("current root", "of_twin root", "another key"),
                                 ("root.server", "of_twin", "another key"),
                                 ("of_next_root", "current", "another root"),
                                 ("of_middle middle", "of_twin_middle middle.twin", "another key"),
                                 ("of_middle middle", "of_next_middle middle", "an intermediate"),
                                 ("current", "of_next_root next_root next_root.crossed", "root"),
                                 ("with_serial", "of_renewed_root", "serial number"),
                                 ("only_serial", "next_only_serial", "without key identifiers"),
                                 ("bare root", "bare_of_twin", "another key"),
                                 ("bare", "bare_of_twin root.twin", "another key"),
                                 ("bare", "bare_of_twin", "without key identifiers"),
                                 ("current", "newer_bare", "without key identifiers")):
            with self.subTest(old=old, new=new):
                change = self.files(old), self.files(new)
                self.assert_needs(LOCKOUT, *change, reason)
                for options in (), ("can-keep",):
                    self.assertRegex(self.plan(*change, *options), f"refuse .*{reason}")

    def test_one_authority_is_recognized_through_intermediates_and_without_identifiers(self):
        for old, new in (("of_middle middle", "of_next_middle middle.next"),
                         ("of_middle middle root", "of_next_middle root middle.next"),
                         ("bare", "newer_bare root"), ("bare root", "newer_bare"),
                         ("bare", "newer root"), ("bare", "bare root")):
            with self.subTest(old=old, new=new):
                self.assert_installs(self.files(old), self.files(new), "install the certificate")

    def test_a_host_keeps_a_renewal_unless_it_is_known_to_be_from_another_authority(self):
        for own, shipped in (("of_next_middle middle.next", "of_middle middle"),
                             ("of_middle middle", "current"), ("newer_bare", "bare"),
                             ("next_trial", "trial"), ("of_twin", "expired")):
            with self.subTest(own=own, shipped=shipped):
                plan = self.plan(self.files(own), self.files(shipped), "can-keep")
                self.assertRegex(plan, "^keep")

    def test_a_rotation_keeps_one_token_at_each_step(self):
        old, new = {"old": "hush-1"}, {"new": "hush-2"}
        self.assert_installs(self.files(tokens=old), self.files(tokens=new | old),
                             "accept the new password in new")
        self.assert_installs(self.files(tokens=new | old), self.files(tokens=new),
                             "revoke the installed password in old")
        self.assert_installs(self.files(), self.files(tokens=old), "^$")

    def test_replacing_every_token_is_a_lockout(self):
        for settings in ({"tokens": {"the token": "hush-2"}}, {"tokens": {"new": "hush-2"}},
                         {"tokens": {"new": "hush-2"}, "gateway": "renamed"}):
            self.assert_needs(LOCKOUT, self.files(), self.files(**settings), "none of")
        left_over = {**self.files(), "revoked": "hush-0"}
        self.assert_needs(LOCKOUT, left_over, self.files(tokens={"revoked": "hush-0"}), "none of")

    def test_the_new_files_must_also_work_with_the_old_settings(self):
        for settings in ({"tokens": {"the token": "hush-2", "old": "hush-1"}},
                         {"chain": "newer", "stem": "b"}):
            self.assert_needs(LOCKOUT, self.files(), self.files(**settings), "until the service")

    def test_client_authorities_rotate_like_tokens(self):
        def change(*bundles):
            return [self.files(authorities=each) for each in bundles]

        self.assert_installs(*change("root", "root next_root"), ": trust .*next_root")
        self.assert_installs(*change("root next_root", "next_root"), "stop trusting .*=root")
        self.assert_needs(LOCKOUT, *change("root lapsed", "next_root lapsed"), "client authorities")
        self.assert_needs(OLDER, *change("root next_root", "root"), "only older authorities")

    def test_deploy_refuses_the_wrong_key_and_warns_of_dates(self):
        for settings, status, message in (({"key": "newer"}, 1, "cannot use .*a.key"),
                                          ({"chain": "client"}, 0, "warning: .*not for servers"),
                                          ({"chain": "expired"}, 0, "warning: .*a.crt expired")):
            for name, text in self.files(**settings).items():
                (self.service.directory / name).write_text(text)
            result = self.service.run("deploy", self.service.file, "--to", "systemd", "-o", "out")
            self.assertRegex(result.stderr, message)
            self.assertEqual(result.returncode, status)
            self.assertEqual((self.service.directory / "out").exists(), status == 0)


if __name__ == "__main__":
    require_programs("openssl")
    if not has_feature("tls"):
        skip("this build has no TLS")
    unittest.main()
