"""Programs for `ovid maelstrom test`, and how the tests run it."""
import pathlib
import subprocess
import sys

from support import OVID, ROOT

PYTHON = [sys.executable, "-S", pathlib.Path(__file__).resolve().with_name("node.py")]
EXAMPLE = [sys.executable, "-S", ROOT / "examples/maelstrom/broadcast.py"]
SHORT = "--node-count 1 --time-limit 1 --rate 3"


def command_of(program, workload, options=""):
    defaults = {"--node-count": 3, "--time-limit": 6, "--rate": 15, "--seed": 1,
                "--shrink-seconds": 0}
    return [OVID, "maelstrom", "test", "-w", workload, "--bin", program[0], *options.split(),
            *(f"{name}={value}" for name, value in defaults.items() if name not in options),
            "--", *program[1:]]


def run(status, program, workload, options=""):
    result = subprocess.run(command_of(program, workload, options), capture_output=True, text=True)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def stored(name):
    return pathlib.Path("store/latest", name).read_text()


def script(text, name="node", mode=0o755):
    path = pathlib.Path(name).absolute()
    path.write_bytes(text.encode())
    path.chmod(mode)
    return [path]


def echo(action, before=""):
    """An echo server that runs `action` at each request."""
    return script(f"""#!{sys.executable} -S
import json, os, select, signal, sys, time
def send(to, **body): print(json.dumps(dict(src="n0", dest=to, body=body)), flush=True)
print("<b>hello</b>\\x1b[2J", file=sys.stderr)
{before}
for line in map(json.loads, sys.stdin):
    body = line["body"]
    if body["type"] != "init":
        {action}
    send(line["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], echo=body.get("echo"))
""")
