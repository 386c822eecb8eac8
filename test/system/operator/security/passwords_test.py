"""Password and key files as editors save them."""
import unittest

from fixtures import Case
from support import isolate
from support.configurations import store_service
from support.resp import ReplyError

WORD = "größe \U0001f511"
# The file, the passwords that it accepts, some that it does not, and the warning.
FORMS = [
    (b"secret\r\nsecond line\n", ["secret"], ["secret\r", "secret "], None),
    (b"\xef\xbb\xbfsecret\r\n", ["secret", "\ufeffsecret"], ["\ufeff"], None),
    *((f"{mark}{WORD}\r\n".encode(encoding), [WORD], [WORD[:-1]], None)
      for encoding in ("utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")
      for mark in ("", "\ufeff")),
    ("secret".encode("utf-16"), ["secret", "secret".encode("utf-16")], ["s"], None),
    ("\u010dau".encode("utf-16"), ["\u010dau"], [b"\xff\xfe"], None),  # its first byte is a CR
    (b" secret \t\n", ["secret", " secret \t"], ["secret ", ""], "white space"),
    ("secret\xa0\u200b".encode(), ["secret", "secret\xa0\u200b"], [], "white space"),
    ("sec\u200bret".encode(), ["sec\u200bret"], ["secret"], "invisible"),
    (b"gr\xf6\xdfe\n", [b"gr\xf6\xdfe"], ["größe"], "not UTF-8"),
    (b"  \n", ["  "], [""], "invisible"),
    (("x" * 1024).encode("utf-16"), ["x" * 1024], ["x" * 1023], None),
]


def protected(*files):
    settings = store_service("a")
    settings["gateways"] = {
        f"g{i}": {"protocol": "resp", "to": "kv", "listen": {"a": f"127.0.0.1:{7000 + i}"},
                  "password_file": file} for i, file in enumerate(files)}
    return settings


class Passwords(Case):
    def test_the_password_that_one_sees_works_and_so_do_its_bytes(self):
        self.grid.configure(protected(*(f"{i}.password" for i in range(len(FORMS)))))
        for i, (contents, *_) in enumerate(FORMS):
            (self.grid.directory / f"{i}.password").write_bytes(contents)
        self.grid.start_all()
        for i, (contents, accepted, rejected, warning) in enumerate(FORMS):
            with self.subTest(contents[:40]):
                client = self.grid.redis("a", f"g{i}")
                for password in rejected:
                    self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "AUTH", password)
                for password in accepted:
                    self.assertEqual(client("AUTH", password), "OK")
                if warning:
                    self.logs("a", f"/{i}.password")
                    self.assertRegex(self.grid.log("a"), f"/{i}.password .*{warning}")
                else:
                    self.assertNotIn(f"/{i}.password", self.grid.log("a"))
        self.assertNotIn("secret", self.grid.log("a"))

    def test_a_file_without_a_password_is_refused(self):
        self.grid.configure(protected("password"))
        for contents in (b"", b"\nsecret", b"\xef\xbb\xbf\r\n", "\n".encode("utf-16"), b"x" * 1025):
            (self.grid.directory / "password").write_bytes(contents)
            self.fails("the first line of", "run", self.grid.file, "a")
            self.fails("warning: the first line of", "check", self.grid.file, status=0)

    def test_check_warns_of_every_secret_that_a_box_cannot_use(self):
        settings = protected("absent.password", "blank.password")
        settings["gateways"]["z"] = {"protocol": "zmq", "to": "kv",
                                     "listen": {"a": "127.0.0.1:7100"}}
        self.grid.configure(settings)
        self.keys("--gateway", "z")
        (self.grid.directory / "blank.password").write_text("\nsecret")
        (self.grid.directory / "store.keys").rename(self.grid.directory / "moved")
        warnings = self.grid.run("check", self.grid.file).stderr.splitlines()
        for line, name in zip(warnings, ("box-a.key_secret", "absent.password", "blank.password",
                                         "gateway-z.key_secret"), strict=True):
            self.assertRegex(line, f"warning: .*{name}")
        for name in "absent.password", "blank.password":
            (self.grid.directory / name).write_text("secret")
        result = self.grid.run("check", self.grid.file, "--key", "moved")
        self.assertEqual((result.returncode, result.stderr), (0, ""))

    def test_a_grid_that_names_a_directory_finds_its_password_in_a_pod(self):
        password = self.grid.directory / "secrets/redis"
        password.parent.mkdir()
        password.write_text("secret")
        self.grid.configure(protected("secrets/redis"))
        self.grid.start_all()
        self.grid.stop("a")
        password.rename(self.grid.directory / "secrets_2fredis")
        self.grid.configure(protected("secrets_2fredis"))
        self.grid.start_all()
        self.assertEqual(self.grid.redis("a", "g0")("AUTH", "secret"), "OK")

    def test_key_files_may_be_saved_in_any_unicode_encoding(self):
        self.keys()
        secrets = sorted(self.grid.directory.glob("store.keys/*.key_secret"))
        for path, encoding, newline in zip(secrets, ("utf-16", "utf-8-sig", "utf-16-be", "utf-32"),
                                           ("\r\n", "\r", "\n", "\r\n"), strict=True):
            path.write_text(path.read_text(), encoding, newline=newline)
        self.assertEqual(self.keys(), "no keys are missing\n")
        self.grid.start_all()


if __name__ == "__main__":
    isolate()
    unittest.main()
