"""Nodes with a planted bug must fail in this suite: planted_test.py <ovid_planted>"""
import os
import pathlib
import subprocess
import sys
import unittest

from support import TIMEOUT, export_support

HERE = pathlib.Path(__file__).resolve().parent
CUTS = "connections_test.py Connections.test_cuts_lose_nothing_and_end_no_session"
HELD_BACK = ("connections_test.py "
             "Connections.test_what_was_held_back_is_not_delivered_in_a_later_session")
UNSYNCED = ("store_kills_test.py "
            "StoreKills.test_what_was_answered_was_on_the_disk_and_not_in_the_page_cache_alone")
SECOND = "../node/data_test.py Data.test_a_second_process_waits_and_then_names_the_first"
PROGRAM = pathlib.Path(sys.argv.pop(1)).resolve()
export_support(True)  # The programs that this test starts are tests themselves.


class Planted(unittest.TestCase):
    def assert_caught(self, bug: str, test: str, complaint: str) -> None:
        file, _, name = test.partition(" ")
        ran = subprocess.run(
            [sys.executable, "-B", str(HERE / file), "--failfast", *name.split()],
            env={**os.environ, "OVID": str(PROGRAM), "PLANTED_BUG": bug, "OVID_LONG": "0"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=2 * TIMEOUT, check=False)
        told = ran.stdout.decode(errors="replace")
        self.assertEqual(ran.returncode, 1, told)
        self.assertIn(complaint, told)

    def test_records_lost_with_a_connection_are_noticed(self) -> None:
        self.assert_caught("lost", CUTS, "has lost what is between")

    def test_a_single_record_that_is_not_delivered_is_noticed(self) -> None:
        self.assert_caught("swallowed", CUTS, "has lost what is between")

    def test_records_of_an_earlier_session_are_noticed(self) -> None:
        self.assert_caught("stale", HELD_BACK, "comes after")

    def test_a_ledger_that_forgets_is_noticed(self) -> None:
        self.assert_caught("forgotten", "kills_test.py", "acknowledged and 0 of unknown fate")

    def test_values_that_were_not_synced_are_noticed(self) -> None:
        self.assert_caught("unsynced", UNSYNCED, "an answered number was lost")

    def test_two_processes_with_one_store_are_noticed(self) -> None:
        self.assert_caught("unlocked", SECOND, "is in use by process")


if __name__ == "__main__":
    unittest.main()
