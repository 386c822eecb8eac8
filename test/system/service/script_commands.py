"""Random uses of EVAL, EVALSHA and SCRIPT, for the differential test."""
import hashlib
import random
from typing import Any

VALUES = ["nil", "true", "false", "-7.9", "2^53", "'a\\0b'", "{}", "KEYS", "ARGV", "#KEYS",
          "{1, {2, false}, nil, 4}", "{ok = 'fine'}", "{err = 'WRONG x'}", "{double = 1.5}",
          "{map = {a = 1}}", "{set = {a = true}}", "redis.status_reply('s')",
          "redis.error_reply('E e')", "redis.sha1hex('x')", "cjson.encode({1, 'a', {b = 2}})",
          "cjson.decode('[1, \"x\", [2.5]]')", "error('stop')", "missing", "redis.call()",
          "redis.pcall('nosuch')", "redis.pcall('get')", "redis.pcall('get', {})",
          "redis.pcall('multi')", "redis.call('get', KEYS[1])", "redis.call('incrby', KEYS[1], 2)",
          "redis.pcall('hgetall', 'script:none')", "redis.pcall('zscore', 'script:none', 1)",
          "select(2, ('a b'):gsub('%a', '%0%0'))", "table.concat(ARGV, ',')", "("]
SCRIPTS = [f"{prefix}return {value}" for prefix in ("", "redis.setresp(3) ") for value in VALUES]


def random_command(rng: random.Random) -> list[Any]:
    script = rng.choice(SCRIPTS)
    digest = hashlib.sha1(script.encode()).hexdigest()
    digest = rng.choices([digest, digest.upper(), digest[1:]], [8, 1, 1])[0]
    if rng.random() < 0.25:
        return ["script", *rng.choices(
            [["load", script], ["exists", digest, "x"], ["load"], ["exists"], ["flush", "x"],
             ["kill"], ["nosuch"], ["flush", "async"]], [40, 10, 2, 2, 2, 2, 2, 1])[0]]
    name = rng.choice(["eval", "eval_ro", "evalsha", "evalsha_ro"])
    count = rng.choices([1, 0, 3, -1, "x"], [20, 2, 1, 1, 1])[0]
    return [name, digest if "sha" in name else script, count, "script:key", "argument"]


def comparable(command: list[Any], reply: Any) -> Any:
    """The texts of errors name the interpreter's internals, so only their codes are compared."""
    if isinstance(reply, list):
        return [comparable(command, each) for each in reply]
    return reply.split()[0] if reply[:1] == b"-" else reply
