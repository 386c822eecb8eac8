"""Random commands on strings, keys, deadlines and databases, and how to compare their replies."""
import random
import time
from typing import Any

KEYS: list[Any] = ["a", "b", "ab", "ba", "a-b", "n", "", "{t}1", "{t}2", "a*", "[", "\\",
                   b"\0\xff\r\n"]
INVALID = [2**63, "-0", "+1", "01", " 1", "1.5", ""]
NUMBERS = [0, 1, -1, 7, 2**63 - 1, -2**63, *INVALID]
# Deadlines are whole periods from the start, so the test's own duration does not show in them.
PERIOD = 100_000
START = int(time.time())
WORDS: dict[str, list[Any]] = {
    "k": KEYS * 2 + ["string", "h1", "l1", "s1", "z1"],
    "v": [*NUMBERS, "text", "next extent", "\r\n$-1\r\n", b"\0\xff", "x" * 120],
    "n": NUMBERS,
    "i": [0, 1, 2, 5, 40, -1, -2, -9, -400, "x"],
    "f": [1, -1, 0.1, "1e3", "-2.5e-3", "inf", "nan", "1e5000", " 1", "x", "0x10"],
    "o": "NX xx GET keepttl persist what".split(),
    "c": "NX xx GT lt nx XX gt LT what".split(),
    "m": "sync ASYNC later".split(),
    "d": [0, 0, 1, 1, 15, 16, -1, 2**31, "x"],
    "l": "len IDX idx withmatchlen what".split(),
}
# A single letter stands for one of WORDS, and a name in capitals for a deadline in that unit.
FORMS = [form.split() for form in """
get k; get k; set k v; set k v; set k v; set k v o; set k v o o; set k v ex EX; set k v px PX o;
set k v o exat EXAT; set k v pxat PXAT; set k v ex EX px PX; set k v ex EX ex EX; setnx k v;
setex k EX v; psetex k PX v; getset k v; getdel k; getex k; getex k o; getex k ex EX;
getex k px PX o; getex k exat EXAT; getex k pxat PXAT; getex k pxat 1; incr k; decr k; incrby k n;
decrby k n; incrbyfloat k f; append k v; strlen k; getrange k i i; substr k n n; setrange k i v;
mget k k k; mset k v k v k v; msetnx k v k v; lcs k k; lcs k k l l; lcs k k idx minmatchlen i;
del k k; unlink k; exists k k k; touch k k; type k; rename k k; renamenx k k; move k d; copy k k;
copy k k replace; copy k k db d; copy k k db d replace; memory usage k; memory usage k samples i;
keys *; keys k; scan 0 count 9999; scan 0 count 9999 type list; randomkey;
expire k EX; expire k EX c; pexpire k PX c c; expireat k EXAT c; pexpireat k PXAT c; expireat k 1;
ttl k; pttl k; expiretime k; pexpiretime k; persist k; time; dbsize; echo v; ping; nosuch k v
""".split(";")] * 3 + [["flushall", "m"], ["flushdb", "m"], ["swapdb", "d", "d"]]


def random_word(rng: random.Random, word: str) -> Any:
    if word not in ("EX", "PX", "EXAT", "PXAT"):
        return rng.choice(WORDS.get(word, [word]))
    if rng.random() < 0.2:
        return rng.choice([0, -1, -2**63, *INVALID, *([] if word == "PXAT" else [2**63 - 1])])
    seconds = PERIOD * rng.randrange(1, 10**9) + (START if word.endswith("AT") else 0)
    return seconds * (1000 if word.startswith("P") else 1)


def random_command(rng: random.Random) -> list[Any]:
    name, *words = rng.choice(FORMS)
    if name not in ("memory", "scan"):
        words = rng.choices([words, words[:-1], words + ["v"]], [30, 1, 1])[0]
    return [name, *(random_word(rng, word) for word in words)]


def comparable(command: list[Any], reply: Any) -> Any:
    """Removes what depends on the server. An aggregate reply is [header, element, ...]."""
    name = command[0]
    if isinstance(reply, list):
        if name == "scan":
            return reply[1], sorted(reply[2])
        return sorted(reply) if name == "keys" else reply[0] if name == "time" else reply
    if name in ("memory", "randomkey") and reply[:1] in b":$" and reply[1:2] != b"-":
        return reply[:1]
    if name.endswith(("ttl", "expiretime")) and reply[:1] == b":" and int(reply[1:]) >= 0:
        seconds = int(reply[1:]) / (1000 if name.startswith("p") else 1)
        return round((seconds - (0 if name.endswith("ttl") else START)) / PERIOD)
    return reply
