"""Random commands on streams, and what of their replies two servers must agree on."""
IDS = [f"{ms}-{number}" for ms in range(1, 9) for number in range(2)] + ["0", "3", "9"]
WORDS = {"k": ["x1", "x2"], "i": IDS, "a": IDS + [f"{ms}-*" for ms in range(9)] * 2,
         "r": IDS + ["-", "+", "(3", "(2-1"], "g": ["g1", "g2"], "c": ["ann", "bob"],
         "n": "0 1 2 3 50".split(), "d": ["$", "0", "0", "3-1"], "p": [">", ">", ">", "0", "3"],
         "t": ["0", "0", "999999"]}
# Ovid and Redis follow this error with different advice.
MISPLACED_DOLLAR = b"-ERR The $ ID is meaningless in the context of XREADGROUP"
GREATEST_ID, ID_BEFORE_GREATEST = (f"{2**64 - 1}-{2**64 - each}" for each in (1, 2))
ODD = ["", "x", "-1", "0", "1-x", "string", "l1", "$", ">", "+", "(",
       "18446744073709551616", GREATEST_ID]
# A single letter stands for one of WORDS, and brackets enclose an option.
FORMS = """
xadd k a f v; xadd k a f v [e w]; xadd k a f v; xadd k nomkstream maxlen = n a f v; del k k;
xadd k minid i a f v; xdel k i [i]; xlen k; xrange k r + [count n]; xrange k r r; type k;
xrevrange k + r [count n]; xread streams k d; xread count n streams k k d i; xtrim k maxlen n;
xtrim k minid = i; xsetid k i [entriesadded 50] [maxdeletedid i]; copy k k replace;
xgroup create k g d mkstream; xgroup create k g d [mkstream] [entriesread n]; xgroup destroy k g;
xgroup create k g 0 mkstream; xgroup setid k g d [entriesread n]; xgroup createconsumer k g c;
xgroup delconsumer k g c; xreadgroup group g c streams k p; xreadgroup group g c streams k >;
xreadgroup group g c count n streams k k p p; xreadgroup group g c noack streams k p; xack k g i i;
xpending k g; xpending k g r + n [c]; xpending k g idle t - + 9; xinfo groups k; xinfo stream k;
xclaim k g c t i i i [retrycount n] [force] [justid] [lastid i]; xinfo consumers k g;
xautoclaim k g c t r [count n] [justid]; xinfo stream k full [count n]
""".split(";")


def random_command(rng):
    required, *options = rng.choice(FORMS).split("[")
    form = required + " ".join(each.replace("]", "") for each in options if rng.random() < 0.5)
    command = [rng.choice(WORDS.get(word, [word])) for word in form.split()]
    if rng.random() < 0.1 and command[0].startswith("x"):
        at = rng.randrange(1, len(command))
        command[at:at + 1] = rng.choice([[], *([word] for word in ODD)])
    if command[0] == "xreadgroup":  # Redis stores `>` as the greatest ID, and confuses the two.
        return [ID_BEFORE_GREATEST if word == GREATEST_ID else word for word in command]
    return command


def is_counter(name):
    return isinstance(name, bytes) and (b"lag" in name or b"entries-read" in name)


def comparable(command, reply):
    """Removes times, and the shape of Redis' radix tree. Of a group's counters it keeps whether
    they are known, because Redis 7.0 miscounts removed entries; keyspace_test.cpp checks them."""
    if not isinstance(reply, list):
        if reply.startswith(MISPLACED_DOLLAR):
            return MISPLACED_DOLLAR
        return "time" if reply[:1] == b":" and len(reply) == 16 else reply
    if command[0] == "xpending" and len(command) > 3:
        return [each[:3] + each[4:] for each in reply[1:]]
    return [each[:1] if is_counter(before) else comparable(command, each)
            for before, each in zip([b"", *reply], reply)
            if b"radix" not in before and b"idle" not in before]
