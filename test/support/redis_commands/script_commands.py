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
          "select(2, ('a b'):gsub('%a', '%0%0'))", "table.concat(ARGV, ',')", "(",
          "{pcall(redis.call, 'incrby', KEYS[1], 'x')}", "{pcall(math.max, 1, 2)}"]
LEVEL_3_VALUES = ["{big_number = '123'}", "{verbatim_string = {format = 'txt', string = 'hi'}}",
                  "{verbatim_string = {}}", "redis.acl_check_cmd('get', 'k')", "redis.breakpoint()"]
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


def library_call(rng: random.Random) -> str:
    """A script that uses bit, struct or cmsgpack, and packs the results."""
    def number():
        return (f"{rng.choice(['', '-'])}2^{rng.choice([0, 2, 5, 7, 8, 15, 16, 31, 32, 50])}"
                f"{rng.choice(['', '', '-1', '+1', '+0.5', '+0.1'])}")

    def value(depth=2):
        return rng.choice([number(), number(), "true", "false", "nil", "{}", "1/0",
                           f"('x'):rep({rng.choice([0, 31, 32, 256, 65536])})",
                           "{('x'):rep(20):byte(1, -1)}"]
                          + [f"{{{key}{value(depth - 1)}}}" for key in ("", "1, ", "a=", "[2]=")
                             if depth])

    operation = rng.choice("tobit bnot band bor bxor lshift rshift arshift rol ror bswap".split())
    layout = repr("".join(rng.choices("< > ! !4 b B h H l L T i I3 i16 x f d s c2 Bc0 q".split(),
                                      k=rng.randrange(5))))
    packed = f"struct.pack({layout}, {number()}, {number()}, {number()}, {number()})"
    noise = f"string.char({', '.join(str(rng.randrange(256)) for _ in range(5))})"
    message = f"cmsgpack.pack({value()}, {value()})"
    call = rng.choice([
        f"bit.{operation}({number()}, {number()})", f"bit.tohex({number()}, {rng.randint(-9, 9)})",
        packed, f"struct.unpack({layout}, {packed})", f"struct.size({layout})",
        f"struct.unpack({layout}, {noise}, {rng.randrange(8)})", message,
        f"cmsgpack.unpack({message})", f"cmsgpack.unpack_one({noise}, {rng.randrange(7)})",
        f"cmsgpack.unpack_limit({message}, {rng.randrange(3)})"])
    return f"return cmsgpack.pack(pcall(function() return {call} end))"


def comparable(command: list[Any], reply: Any) -> Any:
    """The texts of errors name the interpreter's internals, so only their codes are compared."""
    if isinstance(reply, list):
        return [comparable(command, each) for each in reply]
    return reply.split()[0] if reply[:1] == b"-" else reply
