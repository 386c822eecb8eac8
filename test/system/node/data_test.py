"""The folders of `--data`: whose they are, who uses them, and what `ovid data` says about them."""
import re
import shutil
import signal
import unittest

from support import eventually
from support.echoes import EchoTest, last_segment, number_of, ovid_data

WAIT_MAX = 5  # seconds for which a node waits for a folder that is in use

# The beginning of a store that another version has written: magic, version 9, 24 bytes, and the
# checksum of the rest, which is empty, and of the version.
OTHER_VERSION = b"OVIDLOG\n" + bytes.fromhex("09000000" "18000000" "949c9e867c6e1612")


class Data(EchoTest):
    def filled(self, lines: int = 3, *options: str) -> str:
        """A folder with the store of node 0, which has answered so many lines."""
        data = self.folder()
        g = self.echoes(1, data, *options)
        self.assertEqual([number_of(g.client(0).ask(b"x")) for _ in range(lines)],
                         list(range(1, lines + 1)))
        g.nodes[0].signal(signal.SIGTERM)
        self.assertEqual(g.nodes[0].wait(), 0, g.nodes[0].log())
        return data

    # Whose store it is

    def test_a_node_continues_where_its_last_process_has_ended(self) -> None:
        g = self.echoes(1, self.filled())
        self.assertEqual(g.client(0).ask(b"x y"), b"4 x y")

    def test_the_chatroom_makes_no_folder(self) -> None:
        data = self.folder()
        g = self.grid(1, "--data", data + "/none")
        self.assertEqual(g.alive(0), [0])
        self.assertIn("no store", ovid_data(data).stderr)

    def test_an_agent_that_needs_a_store_does_not_start_without_one(self) -> None:
        g = self.grid(1, "--agent", "echo")
        self.assert_refused(g.nodes[0], "agent echo needs a store", "--data")

    def test_the_store_of_another_grid_or_node_is_refused_by_name(self) -> None:
        data = self.filled(3, "--grid", "lab")
        self.assert_refused(self.echoes(1, data, "--grid", "pub").nodes[0], "grid lab", "grid pub")
        self.assert_refused(self.echoes(2, data, "--grid", "lab", start=[0]).nodes[0],
                            "node 0 of 1", "node 0 of 2")
        shutil.copytree(data + "/0", data + "/1")
        self.assert_refused(self.echoes(2, data, "--grid", "lab", start=[1]).nodes[1],
                            "node 0 of 1", "node 1 of 2")

    def test_the_store_of_another_version_is_refused_by_name(self) -> None:
        data = self.filled()
        with open(last_segment(data + "/0"), "wb") as segment:
            segment.write(OTHER_VERSION)
        self.assert_refused(self.echoes(1, data).nodes[0], data + "/0", "version")

    def test_damage_in_the_middle_is_refused_with_its_place(self) -> None:
        data = self.filled(100)
        path = last_segment(data + "/0")
        with open(path, "r+b") as segment:
            segment.seek(2000)
            segment.write(b"damaged!")
        self.assert_refused(self.echoes(1, data).nodes[0], data + "/0", "0000000001.log",
                            "damaged at byte ")
        verified = ovid_data(data, "--verify")
        self.assertEqual(verified.returncode, 1)
        self.assertRegex(verified.stderr, r"0000000001\.log is damaged at byte (19|20)\d\d")

    # Who uses it

    def test_a_second_process_waits_and_then_names_the_first(self) -> None:
        data = self.folder()
        first = self.echoes(1, data)
        self.assertEqual(first.client(0).ask(b"x"), b"1 x")
        user = f"{data}/0 is in use by process {first.nodes[0].pid}"
        for command in ([], ["--verify"], ["--dump"], ["--compact"]):
            asked = ovid_data(data, *command)
            self.assertEqual((asked.returncode, asked.stdout, asked.stderr),
                             (1, "", f"ovid: {user}\n"))
        second = self.echoes(1, data)
        self.assert_refused(second.nodes[0], f"ovid: {user}")
        remarks = second.nodes[0].events("option_remark")
        self.assertEqual([remark["text"] for remark in remarks],
                         [f"{user}; waiting up to {WAIT_MAX} s"])
        self.assertEqual(first.client(0).ask(b"x"), b"2 x")

    def test_a_node_takes_over_as_soon_as_the_folder_and_the_ports_are_free(self) -> None:
        data = self.folder()
        g = self.echoes(1, data)
        self.assertEqual(g.client(0).ask(b"x"), b"1 x")
        first = g.nodes[0]
        second = g.start(0)
        self.assertTrue(eventually(lambda: second.events("option_remark")))
        first.kill()
        self.assertEqual(g.client(0).ask(b"x"), b"2 x")

    def test_a_node_that_waits_for_its_folder_obeys_signals(self) -> None:
        data = self.folder()
        g = self.echoes(1, data)
        self.assertEqual(g.client(0).ask(b"x"), b"1 x")
        second = self.echoes(1, data).nodes[0]
        self.assertTrue(eventually(lambda: second.events("option_remark")))
        second.signal(signal.SIGTERM)
        self.assertEqual(second.wait(), 0)

    # What is said about it

    def test_stores_are_listed_verified_and_dumped(self) -> None:
        data = self.filled()
        self.assertRegex(ovid_data(data).stdout,
                         rf"^{data}/0: node 0 of 1, .*agents echo: 3 values, 3 bytes; \d+ bytes on "
                         r"disk; last sync \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\n$")
        self.assertEqual(ovid_data(data, "--verify").stdout, f"{data}/0: intact\n")
        dump = ovid_data(data, "--dump").stdout.splitlines()
        self.assertEqual(len(dump), 3)
        for line in dump:
            self.assertRegex(line, rf"^{data}/0: agent 0 value \d+ \(1 byte at \d+ of "
                             r"0000000001\.log\): 1$")

    def test_compaction_frees_what_is_obsolete_and_keeps_the_rest(self) -> None:
        data = self.folder()
        g = self.echoes(1, data)
        asked = 0
        # The values must outgrow the space that a new segment preallocates.
        while asked < 20_000 or not re.search("checkpoint", self.dump_of_copy(data)):
            g.client(0).send(b"x\n" * 1000)
            asked += 1000
            self.assertEqual([number_of(g.client(0).line()) for _ in range(1000)][-1], asked)
        g.nodes[0].kill()
        done = ovid_data(data, "--compact")
        self.assertEqual(done.returncode, 0, done.stderr)
        before, now = map(int, re.findall(r"(\d+) bytes", done.stdout))
        self.assertLess(now, before)
        g.start(0)
        self.assertEqual(number_of(g.client(0).ask(b"x")), asked + 1)

    def dump_of_copy(self, data: str) -> str:
        """While the node runs, its own folder is locked. (This copy may be torn, no more.)"""
        copy = self.folder()
        shutil.copytree(data, copy, dirs_exist_ok=True)
        return ovid_data(copy, "--dump").stdout

    def test_a_folder_without_stores_is_an_error(self) -> None:
        data = self.folder()
        for folder, why in ((data, "contains no store"), (data + "/none", "No such file")):
            asked = ovid_data(folder)
            self.assertEqual((asked.returncode, asked.stdout), (1, ""))
            self.assertIn(why, asked.stderr)


if __name__ == "__main__":
    unittest.main()
