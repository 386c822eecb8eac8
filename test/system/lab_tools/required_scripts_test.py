"""The required scripts of Labs 1 and 2 assume nothing that a handout leaves open."""
import ast
import re
import unittest

import lab_case  # noqa: F401 (It makes `lab` importable.)
from lab import extras, labs
from support import ROOT

DIALECTS = ("", *labs.DIALECTS)


def required(lab, dialect):
    directory = ROOT / "test" / lab
    listed = extras.read_extras(directory, dialect)
    for path in sorted(directory.glob("*.input")):
        if path.stem not in listed:
            yield path.stem, path.read_text(), path.with_suffix(".output").read_text()


def ever_required(lab):
    return sorted({script for dialect in DIALECTS for script in required(lab, dialect)})


class RequiredScriptsTest(unittest.TestCase):
    def test_the_courses_masters_can_run_them_and_each_start_has_a_new_port(self):
        for name, text, output in ever_required("lab1") + ever_required("lab2"):
            with self.subTest(name):
                self.assertNotRegex(text, r"(?m)^(sleep|#|$(?!\Z))|\d (send|pause)|Pretial")
                self.assertNotIn("Invalid", output)
                ports = re.findall(r"start \d+ (\d+)", text)
                self.assertEqual(len(ports), len(set(ports)))
                self.assertRegex(text, r"\A[-a-zA-Z0-9 \n]*\Z")

    def test_each_year_has_only_its_own_commands(self):
        for dialect in DIALECTS:
            text = "".join(text for _, text, _ in required("lab1", dialect))
            self.assertEqual("vote NO" in text, dialect == "2016")
            self.assertEqual("crashBeforeVote" in text, dialect > "2016")
            self.assertEqual(bool(re.search(r"add \w+ \w{6}", text)), dialect > "2016")

    def test_updates_go_to_the_coordinator_and_reads_wait_for_it(self):
        for name, text, _ in ever_required("lab1"):
            with self.subTest(name):
                self.assertNotRegex(text, r"(?m)^\d+ (add|delete) ")
                self.assertNotRegex(text, r"(start .*|crash)\n\S+ get")
                self.assertNotRegex(text, r"crash\w.*\n-1 (add|delete) .*\n\d+ get")

    def test_the_first_update_after_a_crash_may_abort(self):
        for name, text, output in ever_required("lab1"):
            for url, following in re.findall(r"crash\n-1 add \w+ (\w+)\n(?=(.*))", text):
                self.assertTrue(url not in output or following.endswith(url), name)

    def test_paxos_expects_no_order_no_loss_and_only_acknowledged_messages(self):
        for name, text, output in ever_required("lab2"):
            with self.subTest(name):
                last = output.splitlines()[-1]
                rule = (ast.literal_eval(last) if last.startswith("{")
                        else {"mandatory": last, "optional": ""})
                self.assertNotRegex(output, r"(?m)^\w+,")
                awaited = re.findall(r"waitForAck (\d+)", text)
                for mid, message in re.findall(r"msg (\d+) (\w+)", text):
                    self.assertIn(message,
                                  rule["mandatory" if mid in awaited else "optional"].split(","))


class YearsTest(lab_case.LabCase):
    def test_a_script_can_be_required_in_some_years(self):
        (self.folder / "extras.txt").write_text(
            "a (required in 2016): old\r\nb  (Required in 2017,2019 2018):\n\nc (x): other\n",
            "utf-16")
        self.assertEqual(extras.read_extras(self.folder, "2019"),
                         {"a": "old; required in 2016", "c (x)": "other"})
        self.assertEqual(set(extras.read_extras(self.folder, "2016")), {"b", "c (x)"})
        self.assertEqual(set(extras.read_extras(self.folder)), {"a", "b", "c (x)"})


if __name__ == "__main__":
    unittest.main()
