"""share/ovid.lua reads what nodes send to each other, however TCP has cut it."""
import random
import unittest

from captures import HANDSHAKE, HELLO, SESSION, Capture, CableTest, ping, records
from support import require_programs, zmtp


class MessagesTest(CableTest):
    def test_the_info_column_tells_the_story(self) -> None:
        capture = Capture()
        capture.connect().send(zmtp.GREETING, zmtp.ready(b"DEALER"), HELLO,
                               records(b"a", b"b", b"c", first=5, ack=12), records(b"d", first=8),
                               ping(9, 13, marks=2))
        self.assertEqual(self.infos(capture), [
            "greeting, ZMTP 3.0, NULL", "READY DEALER", "1 -> 0  hello, 3 nodes, grid lab",
            "1 -> 0  records 5..7, ack 12", "1 -> 0  record 8, ack 0",
            "1 -> 0  ping, ack 13, asks"])

    def test_a_greeting_may_have_terms_and_be_a_farewell(self) -> None:
        capture = Capture()
        capture.connect().send(*(
            zmtp.message([zmtp.envelope(1, 0, count=2, marks=4),
                          zmtp.body(b"msg 1 hello 3 ", b"msg 1 terms silence_ms=600" + more)])
            for more in (b"", b" closing=1 last_record=7")))
        self.assertEqual(self.infos(capture), ["1 -> 0  hello, 3 nodes, terms",
                                               "1 -> 0  hello, 3 nodes, farewell"])

    def test_every_field_of_an_envelope_has_a_name(self) -> None:
        capture = Capture()
        capture.connect().send(records(b"a", b"b", first=1 << 40, ack=7, marks=2 | 25 << 2,
                                       sent=1000, echo=4000000000))
        values = {
            "version": "3", "from": "1", "to": "0", "count": "2", "asks": "1", "silent": "100",
            "first": str(1 << 40), "last": str((1 << 40) + 1), "ack": "7", "sent": "1000",
            "echo": "4000000000", "session.from_incarnation": "0x00000000000000a1",
            "session.to_incarnation": "0x00000000000000b2",
            "session.from_epoch": "0x00000000000000c3", "session.to_epoch": "0x00000000000000d4"}
        self.assertEqual(self.read(capture, *(f"ovid.{name}" for name in values)),
                         [list(values.values())])

    def test_both_directions_of_a_session_have_the_same_name(self) -> None:
        capture = Capture()
        capture.connect(3000).send(records(b"a", sender=1, to=0))
        there = zmtp.envelope(0, 1, (0xb2, 0xa1), (0xd4, 0xc3), first=1)
        capture.connect(3001).send(zmtp.message([there, zmtp.body(b"msg 0 b")]))
        self.assertEqual(self.read(capture, "ovid.session"),
                         [["00000000000000d4-00000000000000c3"]] * 2)

    def test_texts_can_be_read_and_searched(self) -> None:
        capture = Capture()
        capture.connect().send(records(b"hello, world", b"", "café".encode()), ping(4, 0),
                               records(b"\xff\x00\x1b[2J end", first=4))
        for part, texts in (("caf", "hello, world||café"), ("end", "???[2J end")):
            found = self.read(capture, "ovid.record", shown=f'ovid.record contains "{part}"')
            self.assertEqual(found, [[texts]])

    def test_a_record_says_that_its_message_goes_on(self) -> None:
        piece = b"msg 1 " + b"x" * 2032
        length = (len(piece) | 1 << 31 | 1 << 15).to_bytes(4, "little")
        capture = Capture()
        capture.connect().send(zmtp.message([zmtp.envelope(1, 0, first=5, count=2, **SESSION),
                                             length + piece + zmtp.body(b"msg 1 y")]))
        self.assertEqual(self.read(capture, "ovid.record"), [["x" * 2032 + "|y"]])
        self.home.joinpath("capture").write_bytes(capture.bytes())
        tree = self.tshark("-r", self.home / "capture", "-V")
        self.assertRegex(tree, r"Record 5, goes on: xxx.*\n *Record 6: y\n")

    def test_filters_select_a_sender(self) -> None:
        capture = Capture()
        for sender in range(3):
            capture.connect().send(HANDSHAKE, records(b"text", sender=sender, to=(sender + 1) % 3))
        for shown, expected in (("ovid.from == 0", ["0 -> 1"]),
                                ("ovid.from == 1 || ovid.to == 1", ["0 -> 1", "1 -> 2"])):
            self.assertEqual([info[:6] for info in self.infos(capture, shown=shown)], expected)


class SegmentsTest(CableTest):
    def test_a_greeting_may_come_byte_by_byte(self) -> None:
        capture = Capture()
        capture.connect().send(*(bytes([byte]) for byte in HANDSHAKE), HELLO)
        self.assertEqual(self.infos(capture), ["greeting, ZMTP 3.0, NULL", "READY DEALER",
                                               "1 -> 0  hello, 3 nodes, grid lab"])

    def test_a_message_may_be_cut_anywhere(self) -> None:
        message = records(b"a" * 300, b"b", first=5, ack=12)  # a long frame
        capture = Capture()
        for at in [*range(1, 100), len(message) - 1]:
            connection = capture.connect()
            connection.send(HANDSHAKE, message[:at], message[at:], ping(7, 12))
        self.assertEqual(self.infos(capture, shown="ovid.from"),
                         ["1 -> 0  records 5..6, ack 12", "1 -> 0  ping, ack 12"] * 100)

    def test_any_stream_in_any_segments_has_all_records(self) -> None:
        choice = random.Random(1)
        texts = [b"%d" % i * choice.choice((1, 10, 300)) for i in range(200)]
        stream, first = HANDSHAKE + HELLO, 1
        while first <= len(texts):
            some = texts[first - 1: first - 1 + choice.randint(1, 20)]
            stream += records(*some, first=first) + ping(first + len(some), 0)
            first += len(some)
        capture = Capture()
        for longest in (50, 500, 5000):
            connection, at = capture.connect(), 0
            while at < len(stream):
                size = choice.randint(1, longest)
                connection.send(stream[at: at + size])
                at += size
        seen = "|".join(row[0] for row in self.read(capture, "ovid.record", shown="ovid.record"))
        self.assertEqual(seen.split("|"), [text.decode() for text in texts] * 3)

    def test_segments_that_overtake_others_are_put_in_order_if_wireshark_is_told_to(self) -> None:
        capture = Capture()
        stream = b"".join(records(b"x" * 200, first=first) for first in range(1, 11))
        capture.connect().send(HANDSHAKE, *(stream[at: at + 450] for at in range(0, 2900, 450)))
        capture.packets[3], capture.packets[4] = capture.packets[4], capture.packets[3]
        seen = self.read(capture, "ovid.first", shown="ovid.first",
                         options=("-o", "tcp.reassemble_out_of_order:TRUE"))
        self.assertEqual("|".join(row[0] for row in seen).split("|"),
                         [str(first) for first in range(1, 11)])


class PortsTest(CableTest):
    def test_ports_are_chosen_by_a_preference_or_by_decode_as(self) -> None:
        capture = Capture()
        for port in (3999, 20001):
            capture.connect(port).send(HANDSHAKE, HELLO)
        for options, ports in (((), ["3999"]), (("-o", "ovid.ports:3000,20000-20010"), ["20001"]),
                               (("-d", "tcp.port==20001,ovid"), ["3999", "20001"])):
            seen = self.read(capture, "tcp.dstport", shown="ovid.from", options=options)
            self.assertEqual([row[0] for row in seen], ports)

    def test_other_programs_on_these_ports_are_left_to_their_dissectors(self) -> None:
        capture = Capture()
        request = b"GET /there HTTP/1.1\r\nHost: here\r\n\r\n"
        for port in (3000, 3128):  # Wireshark expects HTTP on port 3128, a proxy's
            capture.connect(port).send(request[:9], request[9:])
        capture.connect(3306).send(b"\x01\x00\x00\x00\x0e")  # MySQL's ping
        for options in ((), ("-o", "ovid.ports:20000")):
            self.assertEqual(self.read(capture, "tcp.dstport", "http.request.uri", "mysql.command",
                                       shown="http.request || mysql.command", options=options),
                             [["3128", "/there", ""], ["3306", "", "14"]])
        self.assertEqual(self.read(capture), [])


if __name__ == "__main__":
    require_programs("tshark")
    unittest.main()
