"""A node of the later labs without protocols, for tests of the master: `<state dir> <id> <n> <port>`.

What is decided is a line in a file that all nodes read. An armed crash happens at the next add,
delete or msg. FAKE_LAB is the lab; with FAKE_STRANGER=silent or =rude the node does not know `settled`.

It loses every race: a crash happens at once if it is armed before the node has settled after a
decision, and a msg is dropped if it arrives before the node has settled after a peer's crash.
"""
import os
import pathlib
import sys

from fake_node import FakeNode


class FakeLabNode(FakeNode):
    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)  # type: ignore[arg-type]
        self.decided = self.state / "decided"
        self.decided.touch()
        self.dies = False
        self.settled_entries = len(self.entries())
        self.settled_alive: "list[str]" = []

    def coordinator(self) -> str:
        """The lowest that is alive; it has announced itself by the time it answers `settled`."""
        return min(self.alive(), key=int)

    def answer(self, line: bytes) -> bytes:
        verb, _, text = line.partition(b" ")
        if verb == b"crash" or (verb.startswith(b"crash")
                                and len(self.entries()) > self.settled_entries):
            os._exit(0)
        if verb.startswith(b"crash"):
            self.dies = True
        elif verb == b"settled":
            return self.settled()
        elif verb in (b"add", b"delete", b"msg"):
            return self.decide(verb, text)
        elif line == b"get chatLog":
            texts = [entry.split(b" ", 2)[2] for entry in self.entries()]
            return b"chatLog " + b",".join(texts) + b"\n"
        elif verb == b"get":
            urls = [b"NONE"] + [(entry.split() + [b"NONE"])[2] for entry in self.entries()
                                if entry.split()[1] == text]
            return b"resp " + urls[-1] + b"\n"
        return b""

    def entries(self) -> "list[bytes]":
        return self.decided.read_bytes().splitlines()

    def settled(self) -> bytes:
        stranger = os.environ["FAKE_STRANGER"]
        if stranger:
            return b"What is settled?\n" if stranger == "rude" else b""
        self.settled_entries, self.settled_alive = len(self.entries()), self.alive()
        announced = b""
        if os.environ["FAKE_LAB"] == "threephase" and self.coordinator() == self.id:
            announced = b"coordinator %s\n" % self.id.encode()
        return announced + b"settled " + ",".join(self.alive()).encode() + b"\n"

    def decide(self, verb: bytes, text: bytes) -> bytes:
        if self.dies:
            os._exit(0)
        if verb == b"msg" and set(self.settled_alive) - set(self.alive()):
            return b""
        slot = len(self.entries())
        with open(self.decided, "ab") as file:
            file.write(verb + b" " + text + b"\n")
        return b"ack %s %d\n" % (text.split()[0], slot) if verb == b"msg" else b"ack commit\n"


if __name__ == "__main__":
    folder, node, nodes, master_port = sys.argv[1:5]
    FakeLabNode(pathlib.Path(folder), node, [str(i) for i in range(int(nodes))],
                int(master_port)).serve()
