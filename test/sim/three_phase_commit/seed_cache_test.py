"""seed_cache_test.py PROGRAM: the search for planted bugs caches its seeds beside the program."""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
BUG = "NO counts as YES"  # nearly every seed exposes it
RARE_BUG = "a request that comes again is carried out again"


class SeedCache(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.program = pathlib.Path(directory.name, "planted")
        self.program.symlink_to(PROGRAM)
        self.cache = self.program.with_suffix(".seeds")

    def search(self, bug=BUG):
        """The seed that exposes the bug, and the stale ones."""
        output = subprocess.check_output([self.program, "0", bug], text=True)
        return (int(re.search(r": seed (\d+): ", output)[1]),
                [int(seed) for seed in re.findall(r"seed (\d+) is stale", output)])

    def test_a_found_seed_is_cached_once(self):
        for _ in range(2):
            seed, _ = self.search()
            self.assertEqual(self.cache.read_text(), f"{seed} {BUG}\n")

    def test_the_last_cached_seed_is_tried_first(self):
        self.cache.write_text(f"1 {BUG}\n1000 {BUG}\n2 another bug\n")
        seed, stale = self.search()
        self.assertEqual([*stale, seed][0], 1000)

    def test_a_stale_seed_is_replaced(self):
        for cached in range(1000, 1020):
            self.cache.write_text(f"{cached} {RARE_BUG}\n")
            seed, stale = self.search(RARE_BUG)
            if seed != cached:
                break
        self.assertEqual(stale[:1], [cached])
        self.assertEqual(self.search(RARE_BUG), (seed, []))

    def test_a_damaged_or_unwritable_cache_is_ignored(self):
        self.cache.write_bytes(f"many {BUG}\n".encode() + b"\xff\0\n")
        found = self.search()
        self.cache.unlink()
        self.cache.mkdir()
        self.assertEqual(self.search(), found)


if __name__ == "__main__":
    unittest.main()
