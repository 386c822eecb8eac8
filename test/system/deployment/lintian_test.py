"""Packages the existing build, and checks the result against Debian Policy."""
import shutil
import subprocess
import tempfile
import unittest

from guide import BUILD
from support import ROOT

# std::format needs newer symbols of both libstdc++ and libgcc_s than Debian 12 has.
FORMATTING_PROGRAM = """#include <print>
int main() { std::print("{}", 1.5); }
"""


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
        self.check_that_a_host_needs_no_compiler()

    def check_that_a_host_needs_no_compiler(self):
        self.shell('dpkg-deb -x ovid_*.deb . && echo "$0" | '
                   'c++ -std=c++23 -x c++ - -Wl,-rpath,"$PWD/usr/lib/ovid"', FORMATTING_PROGRAM)
        # Without its cache, the loader finds none of the compiler's libraries.
        self.assertEqual(self.shell("ld.so --inhibit-cache ./a.out"), "1.5")


if __name__ == "__main__":
    unittest.main()
