"""Purges on a small disk that several boxes and another program share."""
import contextlib
import os
import shutil
import signal
import subprocess
import threading
import unittest

from support import TIMEOUT, isolate, wait_until
from support.configurations import store_service
from support.service import Service

MIB = 1 << 20
SECRET = b"12 Example Street"
KEYS, VALUE = 256, "x" * (MIB // 4)
DATA_BYTES = KEYS * len(VALUE)


class SmallDisk(Service):
    """A store on a tmpfs. Its files have a value that has been deleted."""

    def load(self):
        self.disk = self.directory / "ovid-data"
        self.disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g", "none", self.disk]).returncode:
            raise unittest.SkipTest("cannot mount a tmpfs")
        self.callback(subprocess.run, ["umount", "-l", self.disk], check=True)
        self.start_all()
        redis = self.redis("a")
        for key in range(KEYS):
            redis("SET", f"k{key}", VALUE)
        self.check("purge", self.file)
        self.delete_secrets()

    def delete_secrets(self):
        redis = self.redis("a")
        for key in range(64):
            redis.pipeline([("SET", f"s{key}", SECRET.decode()), ("DEL", f"s{key}")])

    def leave_free(self, size):
        """Resizes the disk, as if another program took the rest."""
        size += shutil.disk_usage(self.disk).used
        subprocess.run(["mount", "-o", f"remount,size={size}", self.disk], check=True)

    def log_bytes(self):
        size = 0
        for path in self.disk.rglob("*.log"):
            with contextlib.suppress(FileNotFoundError):
                size += path.stat().st_size
        return size

    def freeze_in_a_snapshot(self):
        """Returns the command of the purge. Tries again if the box was too fast."""
        def freeze():
            self.delete_secrets()
            before, oldest = self.log_bytes(), min(self.disk.rglob("*.log"))
            purge = self.enter_context(self.popen("purge", "purge", self.file))
            while self.log_bytes() < before + 16 * MIB and purge.poll() is None:
                pass
            self.processes["a"].send_signal(signal.SIGSTOP)
            os.waitpid(self.processes["a"].pid, os.WUNTRACED)  # A write may still be under way.
            if oldest.exists() and self.log_bytes() < before + DATA_BYTES // 2:
                return purge
            self.processes["a"].send_signal(signal.SIGCONT)
            purge.communicate(timeout=TIMEOUT)
            return None

        return wait_until(freeze, "a half-written snapshot")


class SharedDisk(unittest.TestCase):
    def assert_purges(self, service, shards=1):
        """The disk has the room that the manual asks for."""
        service.leave_free(DATA_BYTES // shards * 3 // 2 + 24 * MIB)
        service.check("purge", service.file)
        self.assertTrue(all(box.poll() is None for box in service.processes.values()))
        self.assertEqual([path for path in service.disk.rglob("*")
                          if path.is_file() and SECRET in path.read_bytes()], [])
        redis = service.redis("a")
        self.assertTrue(all(redis("GET", f"k{key}") == VALUE for key in range(KEYS)))

    def test_boxes_take_turns(self):
        with SmallDisk(store_service("abc")) as service:
            service.load()
            self.assert_purges(service)

    def test_many_shards_need_room_for_one(self):
        with SmallDisk(store_service("a", shards=8)) as service:
            service.load()
            self.assert_purges(service, shards=8)

    def test_a_box_outlives_a_disk_that_fills_during_its_snapshot(self):
        with SmallDisk(store_service("a")) as service:
            service.load()
            purge = service.freeze_in_a_snapshot()
            service.leave_free(0)
            service.processes["a"].send_signal(signal.SIGCONT)
            self.assertRegex(purge.communicate(timeout=TIMEOUT)[0].decode(),
                             r"box a: incomplete: its disk needs \d+ MiB of free space")
            self.assertEqual(purge.returncode, 1)
            self.assertLess(service.log_bytes(), DATA_BYTES + 4 * MIB)
            self.assert_purges(service)

    def test_a_box_starts_beside_a_half_written_snapshot_on_a_full_disk(self):
        with SmallDisk(store_service("a")) as service:
            service.load()
            purge = service.freeze_in_a_snapshot()
            purge.kill()
            service.kill("a")
            service.leave_free(0)
            service.start_all()
            wait_until(lambda: service.log_bytes() < DATA_BYTES + 4 * MIB, "the compaction")
            self.assert_purges(service)

    def test_a_write_waits_for_space_without_holding_a_part_of_it(self):
        with SmallDisk(store_service("a")) as service:
            service.load()
            redis = service.redis("a")
            service.leave_free(0)
            threading.Timer(0.5, service.leave_free, [32 * MIB]).start()
            for key in range(16):
                self.assertEqual(redis("SET", f"k{key}", VALUE), "OK")
            service.kill("a")
            service.leave_free(len(VALUE) // 2)  # A start copies the last segment.
            self.assertIn("No space left", service.run("run", service.file, "a").stderr)
            self.assertGreater(shutil.disk_usage(service.disk).free, len(VALUE) // 4)


if __name__ == "__main__":
    isolate(as_root=True)
    unittest.main()
