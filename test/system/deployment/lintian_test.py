"""Packages the existing build, and checks the result against Debian Policy."""
import shutil
import subprocess
import tempfile
import unittest

from guide import BUILD
from support import ROOT


@unittest.skipUnless(all(map(shutil.which, ("dh", "help2man", "lintian"))),
                     "needs debhelper, help2man and lintian")
class Policy(unittest.TestCase):
    def shell(self, command, *arguments):
        result = subprocess.run(["sh", "-c", command, *arguments], cwd=self.directory, text=True,
                                capture_output=True)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def test_lintian_finds_no_error_and_only_removal_stops_boxes(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())
        self.shell('"$0" "$1"', ROOT / "share/packaging/make-deb", BUILD)
        self.shell("lintian --fail-on error ovid_*.deb")
        self.assertIn("/doc/ovid/CHANGELOG.md\n", self.shell("dpkg-deb -c ovid_*.deb"))
        postinst, prerm, postrm = (self.shell(f"dpkg-deb -I ovid_*.deb {name}")
                                   for name in ("postinst", "prerm", "postrm"))
        self.assertNotIn("start", postinst)
        self.assertRegex(prerm, r'"\$1" = remove .*\n.* stop .ovid.target')
        self.assertIn("daemon-reload", postrm)


if __name__ == "__main__":
    unittest.main()
