"""Runs the files and commands of the example in docs/operating/changes.md."""
import re
import shlex
import shutil
import subprocess
import unittest

from support import ROOT, isolate, wait_until
from support.processes import running_boxes
from support.service import Service
from support.service_case import groups_of


@unittest.skipUnless(shutil.which("redis-cli"), "redis-cli is not installed")
class Guide(unittest.TestCase):
    def execute(self, service, line):
        program, *arguments = shlex.split(line)
        if program == "redis-cli":
            client = subprocess.Popen("exec " + line.removesuffix("&"), shell=True,
                                      cwd=service.directory)
            service.enter_context(client)
            service.callback(client.kill)
        elif arguments[0] == "grid":
            service.spawn("grid", *arguments)
            service.callback(service.stop, "grid")
        else:
            self.output = service.check(*arguments)

    def edited(self, text, diff):
        before, after = ("".join(line[1:] for line in diff.splitlines(True) if line[0] != sign)
                         for sign in "+-")
        self.assertEqual(text.count(before), 1, diff)
        return text.replace(before, after)

    def shape(self, service):
        """The number of boxes and the replicas of each shard, once the client has advanced."""
        before = service.call("kv", "get visits")
        wait_until(lambda: service.call("kv", "get visits") != before, "the client to count")
        boxes = service.settings()["boxes"].keys()
        wait_until(lambda: running_boxes(service.processes["grid"]).keys() == boxes, "the boxes")
        return len(boxes), [len(group["replicas"]) for group in groups_of(service)]

    def test_a_client_counts_through_every_change(self):
        page = (ROOT / "docs/operating/changes.md").read_text(encoding="utf-8")
        guide = re.search(r"\n## Example: (.*?)\n## ", page, re.S)[1]
        shapes = []
        with Service() as service:
            service.file = "store.toml"
            text = first = re.search(r"```toml\n(.*?)```", guide, re.S)[1]
            for section in guide.split("\n### ")[1:]:
                diff = re.search(r"```diff\n(.*?)```", section, re.S)
                text = self.edited(text, diff[1]) if diff else first
                service.configure(text, service.file)
                for line in "".join(re.findall(r"```sh\n(.*?)```", section, re.S)).splitlines():
                    self.execute(service, line)
                shapes.append(self.shape(service))
            self.assertEqual(shapes, [(1, [1]), (3, [3]), (5, [3] * 4), (1, [1])])
            self.assertEqual(self.output, "blue\n")
            count = int(service.call("kv", "get visits"))
            visits = service.directory / "visits.txt"
            wait_until(lambda: visits.read_text().count("\n") >= count, "the client's output")
            self.assertEqual(visits.read_text().splitlines()[:count],
                             [str(number + 1) for number in range(count)])


if __name__ == "__main__":
    isolate()
    unittest.main()
