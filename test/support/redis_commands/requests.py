"""Draws commands and transactions from the generators, and reads their replies."""
import random

from support import has_scripts
from support.redis_commands import collection_commands, string_commands

# Each has random_command(rng) and comparable(command, reply).
GENERATORS = [string_commands, collection_commands]


def in_script(command, comparable):
    """Keys of two slots give the script access to all."""
    return (["eval", "return redis.pcall(unpack(ARGV))", 2, "a", "b", *command],
            lambda _, reply: comparable(command, reply))


def random_requests(seed, generators=GENERATORS):
    """Lists of (command, comparable): a single command, or a whole transaction."""
    rng = random.Random(seed)

    def draw():
        generator = rng.choice(generators)
        return generator.random_command(rng), generator.comparable

    def plain(*command):
        return list(command), None

    for _ in range(2500):
        first, chance = draw(), rng.random()
        if chance < 0.01:
            yield [plain("select", rng.choice([0, 0, 1, 15]))]
        elif chance < 0.06:
            yield [plain("watch", rng.choice(string_commands.WORDS["k"]))]
        elif chance < 0.15 or first[0][0].startswith("b"):  # nothing blocks in a transaction
            yield [plain("multi"), first, *(draw() for _ in range(rng.randrange(3))),
                   plain(rng.choice(["exec"] * 9 + ["discard"]))]
        elif chance < 0.2 and has_scripts():
            yield [in_script(*first)]
        else:
            yield [first]


def raw_reply(client):
    """The bytes of a simple reply, or [header, element, ...], in either version of the protocol."""
    line = client.replies.readline()
    if line[:1] in (b"$", b"=") and int(line[1:]) >= 0:
        return line + client.replies.read(int(line[1:]) + 2)
    per_entry = {b"*": 1, b"~": 1, b">": 1, b"%": 2}.get(line[:1])
    if per_entry and int(line[1:]) >= 0:
        return [line, *(raw_reply(client) for _ in range(per_entry * int(line[1:])))]
    return line


def comparable_replies(client, request):
    *replies, last = (raw_reply(client) for _ in request)
    if replies and isinstance(last, list):
        return replies, last[0], [comparable(command, reply) for (command, comparable), reply
                                  in zip(request[1:], last[1:])]
    command, comparable = request[-1]
    return replies, comparable(command, last) if comparable else last
