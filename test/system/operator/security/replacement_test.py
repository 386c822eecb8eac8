"""A majority of the hosts is lost with its keys, and is replaced before any file can be applied."""
import shutil
import unittest

from fixtures import Case
from support import TIMEOUT, isolate, wait_until
from support.configurations import store_service

FLAG = "--trust-local-keys"
UNAPPLIED_KEY = "rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7"
VALUES = {f"key{number}": str(number) for number in range(40)}


class Replacement(Case):
    def found(self, boxes="abc"):
        self.grid.configure(store_service(boxes, shards=len(boxes)))
        self.keys()
        self.grid.start_all()
        self.grid.redis("a").pipeline([("SET", *each) for each in VALUES.items()])
        self.grid.check("backup", self.grid.file, "kv", "-o", "backup")
        shutil.copytree(self.grid.directory / "store.keys", self.grid.directory / "old")

    def lose(self, boxes, move=False):
        """Gives the boxes empty directories and new keys. Their old keys stay in the file."""
        self.grid.wipe(*boxes)
        for box in boxes:
            (self.grid.directory / f"store.keys/box-{box}.key_secret").unlink()
            self.keys("--rotate", box)
        if move:
            file = self.grid.directory / self.grid.file
            text = file.read_text()
            for box in boxes:
                port = 5101 + ord(box) - ord("a")
                text = text.replace(f":{port}", f":{port + 100}")
            self.grid.configure(text)

    def retire(self, boxes):
        for box in boxes:
            self.keys("--retire", box)

    def restart(self, box, *options, file=None):
        if box in self.grid.processes:
            self.grid.kill(box)
        self.grid.spawn(box, "run", file or self.grid.file, box, *options)

    def problems(self):
        return "\n".join(self.grid.status()["problems"])

    def await_connections(self):
        def are_connected():
            status = self.grid.status()
            return all(box["up"] for box in status["boxes"]) and not any(
                "not connected" in each or "not joined" in each for each in status["problems"])

        wait_until(are_connected, "all boxes to connect")

    def rejects(self, box, key):
        result = self.grid.run("status", self.grid.file, "--box", box, "--key", key)
        return "the key was rejected" in result.stdout + result.stderr

    def recover(self):
        self.await_connections()
        self.grid.check("restore", self.grid.file, "kv", "backup", "--delete-data")
        self.grid.check("apply", self.grid.file, "--yes")
        self.grid.wait_healthy()
        replies = self.grid.redis("b").pipeline([("GET", key) for key in VALUES])
        self.assertEqual(dict(zip(VALUES, replies)), VALUES)

    def test_two_of_three_move_and_start_before_the_survivor_has_the_flag(self):
        self.found()
        self.lose("bc", move=True)
        self.grid.start("b", "c")
        wait_until(lambda: FLAG in self.problems(), "status to name the flag")
        self.fails(FLAG, "restore", self.grid.file, "kv", "backup", "--delete-data")
        self.restart("a", FLAG)
        self.recover()

    def test_two_of_three_start_after_the_survivor_and_then_restart(self):
        self.found()
        self.lose("bc")
        self.retire("bc")
        self.restart("a", FLAG)
        self.grid.start("b", "c")
        self.await_connections()
        self.restart("b")
        self.restart("c")
        self.recover()
        for box in "abc":
            self.assertTrue(self.rejects(box, "old/box-b.key_secret"), box)

    def test_three_of_five_need_the_flag_on_one_survivor(self):
        self.found("abcde")
        self.lose("abc", move=True)
        self.grid.start("a")
        self.restart("d")
        self.restart("e", FLAG)
        self.grid.start("b", "c")
        self.recover()

    def test_a_new_box_does_not_trust_a_removed_key_in_its_file(self):
        self.found()
        removed = self.grid.settings()["boxes"]["b"]["key"]
        self.keys("--rotate", "b")
        self.grid.check("apply", self.grid.file, "--yes")
        self.restart("b")
        self.retire("b")
        self.grid.check("apply", self.grid.file, "--yes")
        self.grid.wait_healthy()
        self.lose("bc")
        self.retire("bc")
        stale = self.grid.settings()
        stale["boxes"]["b"]["key"] = [removed, stale["boxes"]["b"]["key"]]
        self.grid.configure(stale, "stale.toml")
        self.restart("a", FLAG)
        self.restart("c", file="stale.toml")
        self.logs("c", "that it endorses")
        self.assertFalse(self.rejects("c", "store.keys/box-b.key_secret"))
        self.assertTrue(self.rejects("c", "old/box-b.key_secret"))

    def test_a_flag_that_stays_spreads_no_key_that_was_removed_since(self):
        self.found()
        self.keys("--rotate", "b")
        stale = self.grid.settings()
        # Its acceptance shows that box c has asked box a.
        stale["boxes"]["a"]["key"] = [stale["boxes"]["a"]["key"], UNAPPLIED_KEY]
        self.grid.configure(stale, "stale.toml")
        self.restart("a", FLAG, file="stale.toml")
        self.grid.wait_healthy()
        self.grid.check("apply", self.grid.file, "--yes")
        self.restart("b")
        self.retire("b")
        self.grid.check("apply", self.grid.file, "--yes")
        self.grid.wait_healthy()
        self.grid.kill("b")
        self.restart("c", file="stale.toml")
        self.logs("c", "that it endorses")
        self.assertTrue(self.rejects("c", "old/box-b.key_secret"))

    def test_status_names_the_remedy_if_the_flag_is_removed_too_early(self):
        self.found()
        self.lose("bc")
        self.restart("a", FLAG)
        self.grid.start("b", "c")
        self.await_connections()
        self.grid.check("restore", self.grid.file, "kv", "backup", "--delete-data")
        self.restart("a")
        self.grid.run("apply", self.grid.file, "--yes")
        wait_until(lambda: "the applied file and " + FLAG in " ".join(
            self.grid.run("status", self.grid.file).stdout.split()), "the remedy")
        self.restart("a", FLAG)
        self.grid.wait_healthy()

    def test_an_endorsement_ends_with_the_flag(self):
        self.found()
        self.keys("--rotate", "b")
        self.grid.configure(self.grid.settings(), "stale.toml")
        self.grid.check("apply", self.grid.file, "--yes")
        self.restart("b")
        self.retire("b")
        self.grid.check("apply", self.grid.file, "--yes")
        self.grid.kill("b")
        self.restart("a", FLAG, file="stale.toml")
        self.restart("c", file="stale.toml")
        self.logs("c", "that it endorses")
        self.restart("a")
        wait_until(lambda: self.rejects("c", "old/box-b.key_secret"), "the withdrawal")

    def test_new_boxes_connect_again_after_an_aborted_change(self):
        self.found()
        self.lose("bc")
        self.restart("a", FLAG)
        self.grid.start("b", "c")
        self.await_connections()
        self.grid.check("restore", self.grid.file, "kv", "backup", "--delete-data")
        larger = self.grid.settings()
        larger["boxes"]["d"] = {"address": "127.0.0.1:5104", "key": UNAPPLIED_KEY}
        self.grid.configure(larger, "larger.toml")
        self.grid.spawn("apply", "apply", "larger.toml", "--yes")
        self.logs("apply", "waiting for box d")
        self.grid.check("apply", self.grid.file, "--abort")
        self.restart("c")
        self.await_connections()

    def test_status_and_restore_name_the_remedy_if_a_file_lacks_a_new_key(self):
        self.found()
        self.lose("b")
        self.grid.configure(self.grid.settings(), "early.toml")
        self.lose("c")
        self.restart("a", FLAG)
        self.restart("b", file="early.toml")
        self.grid.start("c")
        wait_until(lambda: "not connected" in (problems := self.problems()) and
                   "not joined" not in problems and FLAG in problems, "status to name the flag")
        self.grid.spawn("restore", "restore", self.grid.file, "kv", "backup", "--delete-data")
        self.logs("restore", "restart all boxes with the new file")
        self.restart("b")
        self.assertEqual(self.grid.processes["restore"].wait(TIMEOUT), 0)


if __name__ == "__main__":
    isolate()
    unittest.main()
