"""Seeds of the targets resp and commands, whose sources describe their formats."""
import pathlib
import random
import runpy
from typing import Dict

SESSIONS = pathlib.Path(__file__).resolve().parents[1] / "system/gateways/redis/redis_sessions.py"


def arrays(*commands: bytes) -> bytes:
    return b"".join(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word)
                                                       for word in words)
                    for words in map(bytes.split, commands))


def sessions() -> Dict[str, bytes]:
    """Those of the differential test, which checks that every command succeeds in them."""
    return {f"session_{number}_resp{version}": f"hello {version}\n".encode() + arrays(
                *(" ".join(command).lstrip("~").encode() for command in session))
            for number, session in enumerate(runpy.run_path(str(SESSIONS))["sessions"]())
            for version in (2, 3)}


def streams() -> Dict[str, bytes]:
    return {name: b"\2" + stream for name, stream in {
        "strings": arrays(b"SET a 1 NX GET", b"SET a 2 IFEQ 1", b"APPEND a 0", b"GETDEL a"),
        "transaction": arrays(b"MULTI", b"MSET a 1 b 2", b"DEL a", b"MGET a b", b"EXEC"),
        "rollback": b"setnx a 1\nmulti\nincr a\nflushall\nset b %s\nexec\ndbsize\n" % (b"x" * 990),
        "numbers": b"incrby n 9223372036854775807\nincr n\ndecrby n -1\nstrlen n\nexists n\n",
        "patterns": b"mset ab 1 {a}c 2\nkeys *[^a-b\\]]?\nscan 0 match a* count 1 type string\n",
        "handshake": b"hello 3 auth default p setname n\nclient getname\nselect 0\ninfo all\n"
                     b"config get s*\ncommand docs\nget a\nping\nquit\n",
        "quotes": b"echo \"a\\x41\\n\"\r\necho 'b\\''\r\necho \"c\r\n",
        "lengths": b"*0\r\n*-1\r\n*2\r\n$3\r\nGET\r\n$99999999\r\nabc",
        "http": b"POST / HTTP/1.1\r\nHost: a\r\n\r\nset a 1\r\n",
        **sessions(),
    }.items()}


def requests() -> Dict[str, bytes]:
    """For commands_fuzz.cpp, in which any bytes are commands."""
    return {f"random_{seed}": random.Random(seed).randbytes(4000) for seed in range(6)}
