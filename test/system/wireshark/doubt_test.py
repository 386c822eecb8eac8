"""What share/ovid.lua says of bytes that no node would accept, and of captures that lack some."""
import random
import unittest

from captures import HANDSHAKE, HELLO, SESSION, Capture, CableTest, ping, records
from support import require_programs, zmtp


class BadMessagesTest(CableTest):
    def test_a_bad_envelope_is_named_as_nodes_name_it(self) -> None:
        good, body = zmtp.envelope(1, 0, first=5, **SESSION), zmtp.body(b"msg 1 a")
        cases = {
            "envelope is not 72 bytes long": [good + b"x", body],
            "envelope has a wrong checksum": [good[:50] + b"x" + good[51:], body],
            "envelope has wrong marks": [zmtp.envelope(1, 0, first=5, marks=1), body],
            "version 2 of Ovid, not 3": [zmtp.envelope(1, 0, first=5, version=2), body],
            "a message of 1 frames, not 2": [good],
            "a message of 3 frames, not 2": [good, body, body],
        }
        capture = Capture()
        for frames in cases.values():
            capture.connect().send(HANDSHAKE, zmtp.message(frames), ping(6, 0))
        rows = self.read(capture, "_ws.col.Info", "ovid.other_version",
                         shown="ovid.bad_envelope || ovid.ping")
        self.assertEqual([info for info, _ in rows[::2]], [f"dropped: {why}" for why in cases])
        self.assertEqual([info for info, _ in rows[1::2]], ["1 -> 0  ping, ack 0"] * len(cases))
        self.assertEqual([info for info, other in rows if other],
                         ["dropped: version 2 of Ovid, not 3"])

    def test_a_bad_body_is_named_as_nodes_name_it(self) -> None:
        goes_on = bytes([7, 0x80, 0, 0x80]) + b"msg 1 a"
        cases = {
            "a record is longer than the rest of the body": b"\x08\0\0\0msg 1 a",
            "a record is longer than 2 KiB": zmtp.body(b"msg 1 " + b"x" * 2033),
            "the body does not have the number of records that the envelope states":
                zmtp.body(b"msg 1 a", b"msg 1 b"),
            "a record names another sender than the envelope": zmtp.body(b"msg 2 a"),
            "a record is neither ping nor msg": zmtp.body(b"pong 1"),
            "a record goes on that is not a full piece of a message": goes_on,
        }
        capture = Capture()
        for body in cases.values():
            envelope = zmtp.envelope(1, 0, first=5, **SESSION)
            capture.connect().send(HANDSHAKE, zmtp.message([envelope, body]), ping(6, 0))
        infos = self.infos(capture, shown="ovid.bad_body || ovid.ping")
        self.assertEqual(infos[::2], [f"1 -> 0  dropped: {why}" for why in cases])
        self.assertEqual(infos[1::2], ["1 -> 0  ping, ack 0"] * len(cases))

    def test_messages_of_other_programs_are_read_as_frames(self) -> None:
        capture = Capture()
        frames = [b"topic", b"x" * 300, b"y"]
        capture.connect().send(HANDSHAKE, zmtp.message(frames), zmtp.message([b"\xff"]))
        self.assertEqual(
            self.read(capture, "ovid.zmtp.size", "ovid.zmtp.more", "ovid.zmtp.data",
                      shown="ovid.foreign"),
            [["5|300|1", "1|1|0", f"{b'topic'.hex()}|{'78' * 300}|79"], ["1", "0", "ff"]])

    def test_other_versions_of_zmtp_are_named(self) -> None:
        capture = Capture()
        capture.connect().send(zmtp.GREETING[:10] + b"\x01\x05", b"\0\0", HELLO)
        capture.connect().send(zmtp.GREETING[:11] + b"\x07" + zmtp.GREETING[12:])
        self.assertEqual(self.read(capture, "_ws.col.Info", "ovid.other_zmtp",
                                   shown="ovid.from || ovid.zmtp.greeting || ovid.other_zmtp"),
                         [["greeting, older than ZMTP 3", "1"],
                          ["1 -> 0  hello, 3 nodes, grid lab", ""],
                          ["greeting, ZMTP 3.7, NULL", ""]])


class MissingBytesTest(CableTest):
    def test_an_older_connection_is_read_from_its_next_message_on(self) -> None:
        earlier = records(bytes(100), b"\0\1a\0\0", first=5)  # parts of it look like frames
        capture = Capture()
        for at in (1, 60, 80, 150, len(earlier) - 3):
            capture.connect().send(earlier[at:] + ping(7, 0), ping(7, 1))
        rows = self.read(capture, "_ws.col.Info", "ovid.joined")
        self.assertEqual(rows[1::2], [["1 -> 0  ping, ack 1", ""]] * 5)
        for info, joined in rows[::2]:
            self.assertRegex(info, r"^\d+ bytes in which no message begins \| 1 -> 0  ping, ack 0$")
            self.assertTrue(joined)

    def test_after_a_gap_reading_goes_on_with_the_next_message(self) -> None:
        lost = records(bytes(200), first=1)  # 0 0 could be taken for an empty frame
        capture = Capture()
        connection = capture.connect()
        connection.send(HANDSHAKE, HELLO)
        connection.lose(lost[:100])
        connection.send(lost[100:], ping(2, 0) + ping(2, 1))
        skipped = f"{len(lost) - 100} bytes in which no message begins"
        self.assertEqual(self.infos(capture)[-2:], [
            f"[TCP Previous segment not captured] {skipped}",
            "1 -> 0  ping, ack 0 | 1 -> 0  ping, ack 1"])

    def test_of_shortened_packets_the_envelopes_can_be_read(self) -> None:
        """dumpcap -s 200 keeps 200 bytes of each packet."""
        capture = Capture()
        connection = capture.connect()
        connection.send(HANDSHAKE)
        connection.send(records(b"a", b"b" * 500, first=5), records(b"c" * 500, first=7), kept=150)
        connection.send(records(b"d" * 500, first=8), kept=50)
        self.assertEqual(self.read(capture, "_ws.col.Info", "ovid.record", shown="ovid.cut"), [
            ["1 -> 0  records 5..6, ack 0", "a"], ["1 -> 0  record 7, ack 0", ""],
            ["50 bytes of a message whose end is missing", ""]])

    def test_a_file_that_ends_within_a_packet_is_read_up_to_there(self) -> None:
        capture = Capture()
        capture.connect().send(HANDSHAKE, HELLO, records(b"a" * 500))
        self.assertEqual(self.infos(capture.bytes()[:-300], status=2)[-1],
                         "1 -> 0  hello, 3 nodes, grid lab")

    def test_no_bytes_lead_to_an_error(self) -> None:
        choice = random.Random(1)
        good = HANDSHAKE + HELLO + records(b"a", b"b" * 300, first=5) + ping(7, 0)
        capture = Capture()
        for _ in range(300):
            stream = bytearray(good[choice.choice((0, 0, len(HANDSHAKE))):])
            for _ in range(choice.randint(0, 5)):
                stream[choice.randrange(len(stream))] = choice.choice((0, 1, 2, 4, 255, 72))
            at = choice.randrange(len(stream))
            capture.connect().send(bytes(stream[:at]), bytes(stream[at:]),
                                   choice.randbytes(choice.randint(1, 100)),
                                   kept=choice.choice((None, None, choice.randint(0, 300))))
        self.assertGreater(len(self.read(capture)), 300)


if __name__ == "__main__":
    require_programs("tshark")
    unittest.main()
