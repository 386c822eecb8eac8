"""Makes streams-3: OVID=PROGRAM python3 make_stream_fixture.py. Never regenerate it."""
import json
import pathlib
import tarfile

from make_fixtures import anonymous
from services import contents
from support import configurations, isolate
from support.service import Service

SCRIPT = ("local t = {} for i = 1, 9 do t[{}] = i end return "
          "redis.call('xadd', KEYS[1], '*', cmsgpack.pack(t), struct.pack('>i', bit.bnot(1)))")


def populate(redis, key):
    """The log gets a reference to a script, and attempts at blocking reads."""
    call = "EVALSHA", redis("SCRIPT", "LOAD", SCRIPT), 1, key
    ids = redis.pipeline([["MULTI"], *[call] * 9, ["EXEC"]])[-1]
    redis("XGROUP", "CREATE", key, "group", 0)
    for consumer in ("ann", "bob"):
        redis("XREADGROUP", "GROUP", "group", consumer, "COUNT", 3, "BLOCK", 0, "STREAMS", key, ">")
    redis("XACK", key, "group", ids[0])
    redis("XDEL", key, ids[1])
    redis("XCLAIM", key, "group", "bob", 0, ids[2])


def make(directory):
    directory.mkdir()
    with Service(configurations.store_service("a")) as service:
        service.start_all()
        redis = service.redis("a")
        populate(redis, "in a snapshot")
        for size in [1_000_000] * 20 + [1]:
            redis("SET", "filler", "x" * size)
        populate(redis, "in the log")
        (service.directory / "expected.json").write_text(json.dumps(contents(redis), indent=1))
        service.check("backup", service.file, "kv", "-o", "kv.backup")
        service.kill("a")
        with tarfile.open(directory / "streams.tar.xz", "w:xz") as archive:
            for entry in ("expected.json", service.file, "ovid-data", "kv.backup"):
                archive.add(service.directory / entry, entry, filter=anonymous)


if __name__ == "__main__":
    isolate()
    make(pathlib.Path(__file__).with_name("streams-3"))
