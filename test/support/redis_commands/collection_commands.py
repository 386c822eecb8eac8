"""Random commands on collections, and what of their replies two servers must agree on."""
import random
from typing import Any

INTEGERS = "0 1 1 2 3 5 -1 -1 -2 -7 40 200".split()
SCORES = "0 1 1 2 3 -1 1.5 0.1 -2.25 1e20 inf -inf".split()
ODD = ["", "x", "-0", "+1", "01", " 1", "1 ", "nan", "1e999", "(", "0x10", "-1", "0", "1.5",
       "9223372036854775808", "-9223372036854775808", "string", "h1", "l1", "s1", "z1", "missing"]
MEMBERS = ["a", "b", "c", "ab", "", "1", "2", "-5", "a\0", "\r\n", "x" * 70, "y" * 1500]
# Lexicographic ranges are defined only for equal scores, so the key `lex` has no other score.
WORDS = {
    "h": ["h1", "h2"], "l": ["l1", "l2", "l3"], "s": ["s1", "s2", "s3"], "z": ["z1", "z2", "z3"],
    "u": ["z1", "z2", "z3", "s1", "lex"], "i": INTEGERS, "f": SCORES, "m": MEMBERS,
    "v": MEMBERS + INTEGERS + ["1.25", "9223372036854775807"], "t": ["0", "0.5"],
    "b": SCORES + ["(" + score for score in SCORES], "d": ["left", "RIGHT"], "e": ["min", "MAX"],
    "x": ["-", "+", "[a", "(a", "[b", "(c", "[", "(", "[m5", "(m2"], "p": ["before", "AFTER"],
    "o": "nx XX gt LT ch incr".split(), "g": "sum MIN max".split(),
    "q": "rank COUNT maxlen".split(), "c": "0 1 2 3".split(), "w": ["*", "a*", "m1?", "[b-c]"],
}
# A single letter stands for one of WORDS, * repeats the rest, and brackets enclose an option.
FORMS = """
hset h * m v; hmset h m v m v; hsetnx h m v; hdel h m m; hincrby h m i; hincrbyfloat h m f;
hget h m; hmget h m m; hexists h m; hstrlen h m; hlen h; hgetall h; hkeys h; hvals h;
hrandfield h [i] [withvalues]; hscan h 0 count 9999 [match w];
lpush l * m; rpush l * m; lpushx l m; rpushx l m m; lpop l [i]; rpop l [i]; lmove l l d d;
lmpop 2 l l d [count i]; rpoplpush l l; blpop l l t; brpop l t; blmpop t 2 l l d [count i];
blmove l l d d t; brpoplpush l l t; lset l i m; linsert l p m m; lrem l i m; ltrim l i i;
lrange l i i; lindex l i; lpos l m [q i] [q i]; llen l;
sadd s * m; sadd s * m; srem s m m; spop none [c]; smove s s m; scard s; sismember s m;
smismember s m m; smembers s; srandmember s [i]; sscan s 0 count 9999 [match w]; sunion s [s] [s];
sinter s [s] [s]; sdiff s [s] [s]; sintercard 2 s s [limit i]; sunionstore s s s;
sinterstore s s s; sdiffstore s s s;
zadd z * f m; zadd z * f m; zadd z o [o] f m [f m]; zadd lex * 0 m; zincrby z f m; zrem z m m;
zremrangebyrank z i i; zremrangebyscore z b b; zremrangebylex lex x x; zpopmin z [i];
zpopmax z [i]; zmpop 2 z z e [count i]; bzpopmin z z t; bzpopmax z t; bzmpop t 1 z e [count i];
zcard z; zscore z m; zmscore z m m; zrank z m; zrevrank z m; zcount z b b; zlexcount lex x x;
zrange z i i [rev] [withscores]; zrange z b b byscore [rev] [limit i i] [withscores];
zrange lex x x bylex [rev] [limit i i]; zrangestore z z i i [rev] [limit i i];
zrangestore z z b b byscore [rev] [limit i i]; zrangestore z lex x x bylex [rev] [limit i i];
zrevrange z i i [withscores]; zrangebyscore z b b [withscores] [limit i i];
zrevrangebyscore z b b [limit i i] [withscores]; zrangebylex lex x x [limit i i];
zrevrangebylex lex x x [limit i i] [withscores]; zrandmember z [i] [withscores];
zscan z 0 count 9999 [match w]; zunion 2 u u [weights f f] [aggregate g] [withscores];
zinter 2 u u [weights f f] [aggregate g] [withscores]; zdiff 2 u u [withscores];
zintercard 2 u u [limit i]; zunionstore z 3 u u u [weights f f f] [aggregate g];
zinterstore z 2 u u [weights f f] [aggregate g]; zdiffstore z 2 u u
""".split(";")


def random_command(rng: random.Random) -> list[str]:
    """Send blocking commands inside MULTI. The key `string` should hold a string."""
    required, *options = rng.choice(FORMS).split("[")
    form = required + " ".join(each.replace("]", "") for each in options if rng.random() < 0.5)
    fixed, _, repeated = form.partition("*")
    times = rng.choice([1, 3, 8, 150])
    command = [
        f"m{rng.randrange(300)}" if word == "m" and rng.random() < (0.9 if times > 8 else 0.1)
        else rng.choice(WORDS.get(word, [word]))
        for word in fixed.split() + repeated.split() * times]
    at = rng.randrange(1, len(command))
    odd = command[:at] + rng.choice([[], *([word] for word in ODD)]) + command[at + 1:]
    unspecified = (command[:2] == ["zadd", "lex"] or ("z1" in odd and "lex" in command)
                   or (command[0].endswith(("scan", "spop")) and at < 3)
                   or (command[0] == "lpos" and "-9223372036854775808" in odd))
    return command if unspecified or rng.random() < 0.8 else odd


def comparable(command: list[str], reply: Any) -> Any:
    """Removes what Redis leaves unspecified. An aggregate reply is [header, element, ...]."""
    name = command[0]
    if not isinstance(reply, list):
        # Whether Redis keeps the sign of a zero score depends on the size of the set.
        if name.startswith(("z", "bz")):
            reply = {b"$2\r\n-0\r\n": b"$1\r\n0\r\n", b",-0\r\n": b",0\r\n"}.get(reply, reply)
        return reply[:1] if "rand" in name and reply[:1] == b"$" and reply[1:2] != b"-" else reply
    if "rand" in name:
        return reply[0]
    if name.endswith("scan"):
        reply = [*reply[:2], [comparable(command, each) for each in reply[2]]]
        return reply[1], comparable(["smembers" if name == "sscan" else "hgetall"], reply[2])
    if name == "hgetall":
        return reply[0], sorted(zip(reply[1::2], reply[2::2]))
    if name in ("hkeys", "hvals", "smembers", "sunion", "sinter", "sdiff"):
        return sorted(reply)
    return [comparable(command, each) for each in reply]
