"""Clients of all boxes write numbered entries into keys of every type and publish them, each entry
in one transaction or script. Subscribers of all boxes listen."""
import collections
import json
import time

from support import wait_until
from support.chaos.clients import RepeatingClients
from support.resp import ReplyError

TAG = "{3560}"  # the slot in which transactions and scripts can publish
CHANNEL = "ledger"
SCRIPT = """local replies = {}
for i, command in ipairs(cjson.decode(ARGV[1])) do replies[i] = redis.call(unpack(command)) end
return replies"""
DEADLINE_MS = (int(time.time()) + 86_400) * 1000


def writes(entry):
    """The first reply is the entry's position in the list."""
    return [["RPUSH", TAG + "list", entry],
            ["APPEND", TAG + "string", entry + " "],
            ["HINCRBY", TAG + "hash", entry, "1"],
            ["SADD", TAG + "set", entry],
            ["ZINCRBY", TAG + "zset", entry, entry],
            ["SET", f"{TAG}lasting:{entry}", entry, "PXAT", str(DEADLINE_MS + int(entry))],
            ["SET", f"{TAG}expiring:{entry}", entry, "PX", "500"],
            ["PUBLISH", CHANNEL, entry]]


class Ledger(RepeatingClients):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.positions = {}  # of the acknowledged entries
        self.in_doubt = set()
        self.received = collections.defaultdict(list)  # by connection
        self.progress = collections.Counter()  # by box and step

    def steps(self):
        return self.write_in_transaction, self.write_in_script, self.listen

    def write_in_transaction(self, client, box, _rng):
        self.write(client, lambda commands: [["MULTI"], *commands, ["EXEC"]])
        self.progress[box, "transaction"] += 1

    def write_in_script(self, client, box, _rng):
        self.write(client, lambda commands: [["EVAL", SCRIPT, 1, TAG, json.dumps(commands)]])
        self.progress[box, "script"] += 1

    def write(self, client, request_of):
        entry = str(next(self.numbers))
        self.in_doubt.add(entry)
        reply = client.pipeline(request_of(writes(entry)))[-1]
        result = reply[0] if isinstance(reply, list) else reply
        if not str(result).startswith("TIMEOUT"):
            self.in_doubt.remove(entry)
        if isinstance(result, ReplyError):
            raise result
        self.positions[entry] = result

    def listen(self, client, box, _rng):
        """Subscribing again changes nothing, and its confirmation ends the step."""
        client.send(["SUBSCRIBE", CHANNEL])
        while isinstance(push := client.receive(), list) and push[0] == "message":
            self.received[client].append(push[2])
            self.progress[box, "message"] += 1
        if isinstance(push, ReplyError):
            raise push

    def has_advanced(self, before, count):
        """Whether every client has had `count` successes since `before`, a copy of `progress`."""
        return all(self.progress[box, step] >= before[box, step] + count for box in self.gateways
                   for step in ("transaction", "script", "message"))

    def check(self):
        with self.connect(next(iter(self.gateways))) as client:
            entries = self.read(client)
        self.check_outcomes(entries)
        for messages in self.received.values():
            first = entries.index(messages[0])
            assert messages == entries[first:first + len(messages)], \
                f"a subscriber got {messages} of {entries}"
        print(f"ledger: {len(self.positions)} entries acknowledged, {len(self.in_doubt)} in doubt; "
              f"{sum(map(len, self.received.values()))} messages in order and without a gap")

    def check_outcomes(self, entries):
        stored = {entry: position for position, entry in enumerate(entries, 1)}
        assert len(stored) == len(entries), f"an entry was written twice: {entries}"
        lost = self.positions.items() - stored.items()
        assert not lost, f"acknowledged entries are lost or have moved: {lost}"
        refused = stored.keys() - self.positions.keys() - self.in_doubt
        assert not refused, f"refused entries were written: {refused}"

    @staticmethod
    def entries(client):
        return client("LRANGE", TAG + "list", 0, -1)

    @classmethod
    def read(cls, client):
        """The entries of a store that nobody writes to. Checks that all types agree on them."""
        def pairs(*command):
            reply = client(*command)
            return dict(zip(reply[::2], reply[1::2]))

        entries = cls.entries(client)
        lasting = [f"{TAG}lasting:{entry}" for entry in entries]
        assert client("GET", TAG + "string").split() == entries
        assert pairs("HGETALL", TAG + "hash") == dict.fromkeys(entries, "1")
        assert set(client("SMEMBERS", TAG + "set")) == set(entries)
        assert pairs("ZRANGE", TAG + "zset", 0, -1, "WITHSCORES") == dict(zip(entries, entries))
        assert set(client("KEYS", TAG + "lasting:*")) == set(lasting)
        assert client.pipeline([["PEXPIRETIME", key] for key in lasting]) == \
            [DEADLINE_MS + int(entry) for entry in entries]
        wait_until(lambda: not client("KEYS", TAG + "expiring:*"), "the keys to expire")
        return entries
