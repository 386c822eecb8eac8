"""Plays node 1 of libovid-mesh 0.8.0 towards a node 0.

It sends the messages that a real node has sent, and changes only the fields that depend on the
other side. It reads by that release's rules, and so drops what that release drops. Those rules are
frozen like the messages: this peer must never learn a later format."""
import binascii
import collections
import contextlib
import json
import lzma
import os
import socket
import struct
import time

from services import V0_8
from support import eventually, optional_import

zmq = optional_import("zmq")

BASE_PORT = 3000
# The recorded session carries these messages.
MESSAGES = [(bytes(range(256)) * 4096)[:size]
            for size in (0, 1, 256, 2031, 2032, 2033, 4064, 1 << 20, *[7] * 100)]
ENVELOPE = struct.Struct("<4s6H6Q2I")
Envelope = collections.namedtuple(
    "Envelope", "magic version crc sender to count marks from_incarnation to_incarnation "
    "from_epoch to_epoch first ack sent echo")
Recorded = collections.namedtuple("Recorded", "envelope records body")
GREETING, ASKS = 1, 2  # marks
GOES_ON = 1 << 31 | 1 << 15  # in the length of a record
PIECE_BYTES_MAX, BODY_BYTES_MAX, CURVE_OVERHEAD_BYTES = 2032, 66 << 10, 33


class Dropped(Exception):
    pass


def require(condition, reason):
    if not condition:
        raise Dropped(reason)


def encode(envelope):
    packed = ENVELOPE.pack(*envelope)
    return ENVELOPE.pack(*envelope._replace(crc=binascii.crc_hqx(packed[:6] + packed[8:], 0)))


def decode(frames, sender):
    """Returns the envelope, and the contents of each record with whether its message goes on.
    A ping and a greeting have no records."""
    require(len(frames) == 2 and len(frames[0]) == ENVELOPE.size, "wrong frames")
    envelope, body = Envelope(*ENVELOPE.unpack(frames[0])), frames[1]
    require(envelope[:2] == (b"OVID", 3), "an unknown version")
    require(encode(envelope) == frames[0], "a wrong checksum")
    require((envelope.sender, envelope.to) == (sender, 1 - sender), "wrong nodes")
    require(envelope.from_incarnation and envelope.from_epoch, "no epoch")
    require(envelope.marks & 3 in ((0, ASKS) if envelope.first else (GREETING,)), "wrong marks")
    texts, offset = [], 0
    while offset < len(body):
        length = int.from_bytes(body[offset:offset + 4], "little")
        goes_on = length & GOES_ON == GOES_ON
        start, offset = offset + 4, offset + 4 + (length ^ GOES_ON if goes_on else length)
        require(offset <= len(body), "a wrong length")
        texts.append((body[start:offset], goes_on))
    require(len(texts) == envelope.count > 0, "a wrong count")
    prefix = b"msg %d " % sender
    if not envelope.first:
        require(texts == [(prefix + b"hello 2 frozen", False)], "an invalid greeting")
    if not envelope.first or texts == [(b"ping %d" % sender, False)]:
        return envelope, []
    require(all(text.startswith(prefix) for text, _ in texts), "an unknown record")
    records = [(text.removeprefix(prefix), goes_on) for text, goes_on in texts]
    require(all(len(contents) == PIECE_BYTES_MAX if goes_on else len(contents) <= PIECE_BYTES_MAX
                for contents, goes_on in records), "a record of a wrong size")
    return envelope, records


def microseconds():
    return time.monotonic_ns() // 1000


class Peer(contextlib.ExitStack):
    """Closing it closes its sockets. `keys` has the public and the secret key of both nodes."""

    def __init__(self, keys=None):
        super().__init__()
        recorded = json.loads(lzma.decompress((V0_8 / "mesh-session.json.xz").read_bytes()))
        frames = [list(map(bytes.fromhex, each)) for each in recorded]
        messages = [Recorded(*decode(each, 1), each[1]) for each in frames]
        self.greeting = messages[0]
        self.session = [each for each in messages if each.envelope.first]
        self.ping = next(each for each in self.session if not each.records)
        self.keys, self.began_at = keys, microseconds()
        self.dropped = collections.Counter()
        self.is_acknowledging = True
        self.heard = None  # The last envelope from the node, and the time of its arrival.
        self.begin_offer(self.greeting.envelope.from_epoch)

        self.context = zmq.Context()
        self.callback(self.context.destroy, linger=0)
        self.router = self.context.socket(zmq.ROUTER)
        self.router.maxmsgsize = BODY_BYTES_MAX + (CURVE_OVERHEAD_BYTES if keys else 0)
        if keys:
            self.router.curve_server, self.router.curve_secretkey = True, keys[1][1]
        self.router.bind(f"tcp://127.0.0.1:{BASE_PORT + 1}")
        self.connect()

    def connect(self):
        self.dealer = self.context.socket(zmq.DEALER)
        if self.keys:
            self.dealer.curve_publickey, self.dealer.curve_secretkey = self.keys[1]
            self.dealer.curve_serverkey = self.keys[0][0]
        self.dealer.connect(f"tcp://127.0.0.1:{BASE_PORT}")

    def reset_connections(self):
        with socket.socket(fileno=os.dup(self.inbound)) as connection:
            connection.shutdown(socket.SHUT_RDWR)
        self.dealer.close(linger=0)
        self.connect()

    def begin_offer(self, epoch):
        self.epoch = epoch
        self.node = None  # The node's incarnation and epoch in the session.
        self.next_record, self.records = 1, []
        self.acknowledged = self.pings = self.repeats = 0

    def send(self, message, **fields):
        envelope, records, body = message
        if self.heard:
            last, arrival = self.heard
            to = self.node or (last.from_incarnation, last.from_epoch)
            envelope = envelope._replace(
                from_epoch=self.epoch, to_incarnation=to[0], to_epoch=to[1],
                ack=len(self.records) if self.is_acknowledging else 0,
                echo=(last.sent + microseconds() - arrival) % 2 ** 32, **fields)
        self.next_record = max(self.next_record, envelope.first + len(records))
        self.dealer.send_multipart([encode(envelope), body])

    def greet(self):
        """Greets until the session begins. The greeting echoes the node's epoch, if it is known."""
        self.send(self.greeting)
        self.wait_until(lambda: self.node, "a session")

    def messages(self):
        whole, pieces = [], []
        for contents, goes_on in self.records:
            pieces.append(contents)
            if not goes_on:
                whole.append(b"".join(pieces))
                pieces.clear()
        return whole

    def wait_until(self, condition, what):
        def is_reached():
            while self.router.poll(0):
                _, *frames = self.router.recv_multipart(copy=False)
                self.inbound = frames[0].get(zmq.SRCFD)
                try:
                    self.receive(*decode([each.bytes for each in frames], 0))
                except Dropped as reason:
                    self.dropped[str(reason)] += 1
            if self.node:
                self.send(self.ping, first=self.next_record)
            return condition()

        assert eventually(is_reached), f"timed out waiting for {what}; dropped {dict(self.dropped)}"

    def receive(self, envelope, records):
        self.heard = envelope, microseconds()
        sender = envelope.from_incarnation, envelope.from_epoch
        own = self.greeting.envelope.from_incarnation, self.epoch
        if (envelope.to_incarnation, envelope.to_epoch) != own:
            return require(not envelope.first, "a message of another session")
        self.node = self.node or sender
        assert sender == self.node, "the node has left the session"
        if not envelope.first:
            return
        require(envelope.ack < self.next_record, "an acknowledgement of unsent records")
        assert envelope.first <= len(self.records) + 1, f"a gap; dropped {dict(self.dropped)}"
        self.check_times(envelope)
        known = self.records[envelope.first - 1:]
        assert known[:len(records)] == records[:len(known)], "a repeated record has changed"
        self.repeats += min(len(known), len(records))
        self.records += records[len(known):]
        self.pings += not records
        self.acknowledged = max(self.acknowledged, envelope.ack)

    def check_times(self, envelope):
        """That release takes its round trips and its evidence of liveness from these fields."""
        age = microseconds() - self.began_at
        first, last = self.greeting.envelope.sent, self.session[-1].envelope.sent
        assert (envelope.echo - first) % 2 ** 32 <= (last - first) % 2 ** 32 + age, "a wrong echo"
        assert (envelope.marks >> 2) * 4000 <= age, "a wrong time of silence"
