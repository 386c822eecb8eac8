"""Captures that tests write themselves, byte by byte, and what tshark reads in them."""
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import unittest
from typing import List, Optional, Sequence, Tuple

from support import LONG, ROOT, scaled, zmtp

DISSECTOR = ROOT / "share" / "ovid.lua"
NOBODY = 65534
BOOLEANS = ("ovid.asks", "ovid.zmtp.more")  # 1 and 0 in Wireshark 4.0, True and False in 4.4
HOST = bytes([127, 0, 0, 1])
RAW_IP = 101  # the packets of a file begin with the IP header
PSH_ACK = 0x18

SESSION = {"incarnations": (0xa1, 0xb2), "epochs": (0xc3, 0xd4)}


def records(*texts: bytes, first: int = 1, ack: int = 0, sender: int = 1, to: int = 0,
            **more: int) -> bytes:
    return zmtp.message([
        zmtp.envelope(sender, to, first=first, ack=ack, count=len(texts), **SESSION, **more),
        zmtp.body(*(b"msg %d " % sender + text for text in texts))])


def ping(first: int, ack: int, **more: int) -> bytes:
    return zmtp.message([zmtp.envelope(1, 0, first=first, ack=ack, **SESSION, **more),
                         zmtp.body(b"ping 1")])


HELLO = zmtp.message([zmtp.envelope(1, 0), zmtp.body(b"msg 1 hello 3 lab")])
HANDSHAKE = zmtp.GREETING + zmtp.ready(b"DEALER")


class Capture:
    """A file in pcap's format: rfc-editor.org, draft-ietf-opsawg-pcap."""

    def __init__(self) -> None:
        self.packets: List[Tuple[bytes, int]] = []  # and how long each was on the wire
        self.connections = 0

    def connect(self, port: int = 3000) -> "Connection":
        self.connections += 1
        return Connection(self, 40000 + self.connections, port)

    def bytes(self) -> bytes:
        head = struct.pack("<IHHiIII", 0xa1b2c3d4, 2, 4, 0, 0, 1 << 18, RAW_IP)
        return head + b"".join(struct.pack("<IIII", second, 0, len(packet), length) + packet
                               for second, (packet, length) in enumerate(self.packets))


class Connection:
    """Segments of one TCP connection. The other side listens on `port`."""

    def __init__(self, capture: Capture, client: int, port: int) -> None:
        self.capture = capture
        self.ports = (client, port)
        self.next = {True: 1, False: 1}  # sequence numbers of the client and of the listener

    def send(self, *segments: bytes, kept: Optional[int] = None, client: bool = True) -> None:
        """The capture keeps the first bytes of each segment, by default all of them."""
        for data in segments:
            whole = self._packet(data, client)
            size = len(whole) if kept is None else len(whole) - len(data) + min(kept, len(data))
            self.capture.packets.append((whole[:size], len(whole)))
            self.next[client] += len(data)

    def lose(self, data: bytes) -> None:
        """Sends what the capture misses."""
        self.next[True] += len(data)

    def _packet(self, data: bytes, client: bool) -> bytes:
        ports = self.ports if client else self.ports[::-1]
        tcp = struct.pack(">HHIIBBHHH", *ports, self.next[client], self.next[not client], 5 << 4,
                          PSH_ACK, 65535, 0, 0) + data
        return struct.pack(">BBHHHBBH4s4s", 0x45, 0, 20 + len(tcp), 0, 0, 64, 6, 0, HOST,
                           HOST) + tcp


def unprivileged(home: pathlib.Path) -> dict:
    """Popen options for tshark. Wireshark 4.4 loads no personal scripts as root, so root hands the
    home directory to `nobody`, provided that user exists and can reach it."""
    if os.geteuid() != 0:
        return {}
    options = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
    try:
        subprocess.run(["test", "-d", home], check=True, **options)
        for path in (home, *home.rglob("*")):
            os.chown(path, NOBODY, NOBODY)
    except (OSError, subprocess.SubprocessError):
        return {}
    return options


class CableTest(unittest.TestCase):
    """Wireshark is installed for a user whose home is a folder of the test."""

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="ovid-cable-")
        self.addCleanup(folder.cleanup)
        self.home = pathlib.Path(folder.name)
        plugins = self.home / ".local/lib/wireshark/plugins"
        plugins.mkdir(parents=True)
        shutil.copy(DISSECTOR, plugins)

    def tshark(self, *arguments: object, status: int = 0) -> str:
        environment = {**os.environ, "HOME": str(self.home), "LC_ALL": "C.UTF-8"}
        for name in ("XDG_CONFIG_HOME", "WIRESHARK_CONFIG_DIR"):
            environment.pop(name, None)
        done = subprocess.run(["tshark", *(str(each) for each in arguments)], env=environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, timeout=scaled(120), check=False,
                              **unprivileged(self.home))
        self.assertEqual(done.returncode, status, done.stderr.decode())
        return done.stdout.decode()

    def read(self, capture: "Capture | bytes | pathlib.Path", *fields: str, shown: str = "ovid",
             options: Sequence[object] = (), status: int = 0) -> List[List[str]]:
        """The fields of each packet that is shown. What a field has more than once is joined by
        `|`. Wireshark's window reads each packet again when it is selected, so tshark has to find
        the same at a second reading, which the long form checks."""
        path = self.home / "capture"
        if isinstance(capture, pathlib.Path):
            path = capture
        else:
            path.write_bytes(capture if isinstance(capture, bytes) else capture.bytes())
        wanted = [word for field in ("_ws.lua.error", *fields) for word in ("-e", field)]
        arguments = ("-r", path, "-Y", f"({shown}) || _ws.lua.error", "-T", "fields", "-E",
                     "aggregator=|", *wanted, *options)
        once = self.tshark(*arguments, status=status)
        if LONG:
            self.assertEqual(once, self.tshark("-2", *arguments, status=status))
        rows = [line.split("\t") for line in once.splitlines()]
        self.assertEqual([row for row in rows if row[0]], [], "errors in the dissector")
        return [[value.replace("True", "1").replace("False", "0") if field in BOOLEANS else value
                 for field, value in zip(fields, row[1:])] for row in rows]

    def infos(self, capture: "Capture | bytes | pathlib.Path", **how: object) -> List[str]:
        return [row[0] for row in self.read(capture, "_ws.col.Info", **how)]
