"""A node whose agent keeps its word on disk is killed at random instants, again and again."""
import os
import pathlib
import random
import shutil
import time
import unittest
from typing import List

from support import LONG, SANITIZED, grid
from support.echoes import Asker, EchoTest, kept_in, number_of
from support.seeds import seed

# Lines that the clients send at a time. With a fast disk, a life has 30,000 answers to the longest.
BURSTS = (1, 10, 300 if LONG else 30)
LIFE_MAX = 0.15  # seconds
CHECKPOINT_AFTER = 1.0  # seconds from a node's first answer
UNSYNCED = os.environ.get("UNSYNCED", "")


class StoreKills(EchoTest):
    def setUp(self) -> None:
        self.seed = seed()
        self.random = random.Random(self.seed)
        self.data = self.folder()

    def test_every_number_that_was_answered_is_kept_and_none_is_given_twice(self) -> None:
        self.kill_again_and_again(300 if LONG else 10)

    @unittest.skipIf(SANITIZED, "a sanitizer does not let another library be loaded first")
    def test_what_was_answered_was_on_the_disk_and_not_in_the_page_cache_alone(self) -> None:
        self.kill_again_and_again(100 if LONG else 10, only_synced=True)

    def kill_again_and_again(self, kills: int, only_synced: bool = False) -> None:
        g = self.echoes(1, self.data, start=[])
        highest, answers, beyond = 0, 0, 0
        copy = self.folder() if only_synced else ""
        for life in range(kills):
            g.start(0, below=self.watched(copy) if only_synced else [])
            first = number_of(g.client(0).ask(b"x"))
            self.assertEqual(first, highest + 1, self.about(life, g))
            askers = [Asker(g.connect(0), burst) for burst in BURSTS]
            time.sleep(self.length_of_life())
            g.kill(0)
            for asker in askers:
                asker.end()
            numbers = sorted([first, *(each for asker in askers for each in asker.numbers)])
            self.assertEqual(len(set(numbers)), len(numbers), self.about(life, g))
            self.assertEqual(numbers[0], first, self.about(life, g))
            if only_synced:
                self.lose_what_was_not_synced(copy)
            highest = kept_in(self.data)
            self.assertGreaterEqual(highest, numbers[-1],
                                    f"an answered number was lost in {self.about(life, g)}")
            self.assertLessEqual(highest, first + sum(asker.sent for asker in askers),
                                 self.about(life, g))
            answers += len(numbers)
            beyond += highest - numbers[-1]
        print(f"{self._testMethodName}: {kills} kills, {answers} answers, {beyond} more values were "
              "kept", flush=True)

    def length_of_life(self) -> float:
        """Some lives end about when the first checkpoint is made."""
        if self.random.random() < 0.1:
            return CHECKPOINT_AFTER + self.random.uniform(-0.05, 0.05)
        return self.random.uniform(0, LIFE_MAX)

    def about(self, life: int, g: grid.Grid) -> str:
        return f"life {life}, seed {self.seed}: {g.nodes[0].log()[-5:]}"

    # As if the machine had stopped (unsynced.cpp)

    def watched(self, copy: str) -> List[str]:
        """The command that starts a node whose syncs are copied there."""
        folder = pathlib.Path(self.data, "0")
        folder.mkdir(exist_ok=True)
        for old in pathlib.Path(copy).iterdir():
            old.unlink()
        for file in folder.iterdir():  # everything that is there now is on the disk
            shutil.copy(file, os.path.join(copy, str(file.stat().st_ino)))
        names = [f"{file.name} {file.stat().st_ino}\n" for file in folder.iterdir()]
        pathlib.Path(copy, "names").write_text("".join(names), encoding="ascii")
        return ["env", f"LD_PRELOAD={UNSYNCED}", f"UNSYNCED_FOLDER={folder}",
                f"UNSYNCED_COPY={copy}"]

    def lose_what_was_not_synced(self, copy: str) -> None:
        folder = pathlib.Path(self.data, "0")
        for file in folder.iterdir():
            file.unlink()
        for line in pathlib.Path(copy, "names").read_text(encoding="ascii").splitlines():
            name, inode = line.split()
            synced = pathlib.Path(copy, inode)
            (folder / name).write_bytes(synced.read_bytes() if synced.exists() else b"")


if __name__ == "__main__":
    unittest.main()
