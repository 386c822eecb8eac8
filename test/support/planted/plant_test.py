"""plant.py changes exactly what a bug describes, and rejects anything ambiguous."""
import pathlib
import tempfile
import unittest

import plant

BUG = "== wrong\n---- in log.cpp\nb\n---- instead\nBUG ? x : b\n"


class PlantTest(unittest.TestCase):
    def test_each_bug_gets_its_own_condition(self):
        sources = {"store/log.cpp": "a b c", "chat_log.cpp": "b"}
        second = "\n== second\nseed: 7\nscenario: disk\nText.\n---- in store/log.cpp\nc\n"
        bugs = plant.plant(BUG + second + "---- instead\n!BUG\n", sources)
        self.assertEqual(bugs, [("none", 0, ""), ("wrong", 0, ""), ("second", 7, "disk")])
        self.assertEqual(sources, {
            "store/log.cpp": "a (ovid::test::planted == 1) ? x : b !(ovid::test::planted == 2)",
            "chat_log.cpp": "b"})

    def test_file_and_text_must_match_exactly_once(self):
        for sources in ({"log.cpp": "a"}, {"log.cpp": "b b"}, {"other.cpp": "b"},
                        {"one/log.cpp": "b", "two/log.cpp": "b"}):
            with self.subTest(sources), self.assertRaises(plant.BadBug):
                plant.plant(BUG, sources)

    def test_only_a_library_with_a_bug_is_replaced(self):
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            files = {"bugs": BUG, "log.cpp": "b", "one.cpp": "ONE", "two.cpp": "TWO"}
            for file, text in files.items():
                (folder / file).write_text(text)
            words = "bugs table -- first log.cpp one.cpp -- second two.cpp".split()
            self.assertEqual(plant.main(*(w if w == "--" else str(folder / w) for w in words)), 0)
            self.assertIn('{"wrong", 0, ""}', (folder / "table").read_text())
            self.assertIn("? x : bONE", (folder / "first").read_text())
            self.assertNotIn("TWO", (folder / "second").read_text())

    def test_the_preamble_always_applies_and_a_header_is_copied(self):
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            (folder / "src/store").mkdir(parents=True)
            files = {"bugs": "---- in log.hpp\nA\n---- instead\nB\n\n-- Why.\n" + BUG,
                     "src/store/log.hpp": "A;", "log.cpp": "b"}
            for file, text in files.items():
                (folder / file).write_text(text)
            words = "bugs out src/store/log.hpp log.cpp".split()
            self.assertEqual(plant.main(*(str(folder / word) for word in words)), 0)
            self.assertEqual((folder / "store/log.hpp").read_text(), "B;")
            self.assertNotIn("B;", (folder / "out").read_text())

    def test_a_malformed_bug_is_rejected(self):
        for text in ("== wrong\n", BUG + "---- in log.cpp\nx\n", BUG.replace("BUG", "true"),
                     BUG.replace("wrong", "wrong\nseed: many")):
            with self.subTest(text), self.assertRaises(plant.BadBug):
                plant.plant(text, {"log.cpp": "b"})


if __name__ == "__main__":
    unittest.main()
