"""A service file's variables and secrets reach an application, and the secrets go no further."""
import json
import shutil

import pytest
from support import ROOT, wait_until
from support.service import Service

SECRET = "sk-test-4f9a1c"
FILE = """name = "test"
secrets = ["KEY"]
[environment]
GREETING = "{greeting}"
RETRIES = 3
[boxes]
a = "127.0.0.1:5401"
[agents.it]
type = "{type}"
"""
PYTHON = """import os, ovid
AT_IMPORT = [os.environ[name] for name in ("GREETING", "RETRIES", "KEY")]

@ovid.task(timeout=10, fake=[0])
def leak(task: ovid.Task) -> int:
    print("printed", os.environ["KEY"], flush=True)
    raise RuntimeError(f"{os.environ['GREETING']}: bad key {os.environ['KEY']}")

class It(ovid.Entity):
    @ovid.query
    def read(self) -> list[str]:
        return AT_IMPORT

    @ovid.public
    def start(self) -> None:
        self.log("logged " + os.environ["KEY"])
        self.run(leak)

    @ovid.public
    def fail(self) -> None:
        raise RuntimeError("thrown " + os.environ["KEY"])
"""
JAVASCRIPT = """import * as ovid from "./ovid.mjs";
const { GREETING, RETRIES, KEY } = process.env;

const leak = ovid.task({
  timeout: 10,
  fake: [0],
  run() {
    console.log("printed", KEY);
    throw new Error(`${GREETING}: bad key ${KEY}`);
  },
});

class It extends ovid.Entity {
  static api = { read: ovid.query(), start: ovid.public(), fail: ovid.public() };
  read() { return [GREETING, RETRIES, KEY]; }
  start() { this.log("logged " + KEY); this.run(leak); }
  fail() { throw new Error("thrown " + KEY); }
}
ovid.serve(import.meta.url, { entities: { It }, tasks: { leak } });
"""


@pytest.fixture
def application():
    with Service(FILE.format(greeting="héllo", type="python:it")) as service:
        (service.directory / "it.py").write_text(PYTHON)
        service.environment["KEY"] = SECRET
        yield service


def variables(service):
    return json.loads(service.call("it", "It/1/read"))


@pytest.mark.parametrize("program", ["python:it", "worker:it.mjs"])
def test_code_reads_a_secret_that_no_log_status_or_backup_shows(application, program):
    if program == "worker:it.mjs" and not shutil.which("node"):
        pytest.skip("node is not installed")
    (application.directory / "it.mjs").write_text(JAVASCRIPT)
    shutil.copytree(ROOT / "src/sdk/js", application.directory, dirs_exist_ok=True)
    application.configure(FILE.format(greeting="héllo", type=program))
    application.start_all()
    application.call("it", "It/1/start")
    assert application.run("call", application.file, "it", "It/1/fail").returncode == 1

    def tasks():
        return application.check("entities", application.file, "it", "tasks")

    wait_until(lambda: "héllo: bad key [secret KEY]" in tasks(), "the task's error")
    for verb in ("printed", "logged", "thrown"):
        application.await_log(f"{verb} [secret KEY]")
    assert SECRET not in json.dumps(application.status())
    application.check("backup", application.file, "it", "-o", "it.backup")
    assert [path for path in application.directory.rglob("*")
            if path.is_file() and SECRET.encode() in path.read_bytes()] == []
    assert variables(application) == ["héllo", "3", SECRET]


def test_a_part_of_a_url_reaches_no_history_by_an_error_or_a_refusal(application):
    application.environment["KEY"] = f"http://127.0.0.1/hooks/{SECRET}"
    (application.directory / "it.py").write_text("""import os, ovid, urllib.parse

@ovid.task(timeout=10)
def notify(task: ovid.Task) -> None:
    path = urllib.parse.urlsplit(os.environ["KEY"]).path
    if task.attempt == 1:
        raise ConnectionError("no route to " + path)
    raise ovid.Refused("unknown " + urllib.parse.quote_plus(path))

class It(ovid.Workflow):
    @ovid.public
    async def place(self) -> None:
        await self.run(notify)
""")
    application.start_all()
    application.call("it", "It/1/place")
    application.await_log("(refused): unknown [secret KEY]")
    history = application.check("entities", application.file, "it", "show", "It/1")
    assert "no route to [secret KEY]" in history
    application.check("backup", application.file, "it", "-o", "it.backup")
    assert [path for path in application.directory.rglob("*")
            if path.is_file() and SECRET.encode() in path.read_bytes()] == []


def test_only_a_box_needs_the_secret(application):
    del application.environment["KEY"]
    application.check("check", application.file)
    application.check("deploy", application.file, "--to", "systemd")
    application.environment.update(OVID_SYSEXITS="1", KEY="")
    result = application.run("run", application.file, "a")
    assert result.returncode == 78 and "the environment lacks KEY" in result.stderr
    assert not application.data("a").exists()


def test_an_error_at_import_hides_the_secret(application):
    (application.directory / "it.py").write_text("import os\nint(os.environ['KEY'])\n")
    errors = application.run("run", application.file, "a").stderr
    assert "[secret KEY]" in errors and SECRET not in errors


def test_a_box_keeps_its_values_until_it_restarts_and_inherited_ones_win(application):
    application.start_all()
    application.configure(FILE.format(greeting="bye", type="python:it"))
    applied = application.run("apply", application.file, "--yes")
    assert applied.returncode == 0 and "restart the box" in applied.stderr
    assert variables(application)[0] == "héllo"
    application.stop("a")
    application.environment["RETRIES"] = "7"
    application.start_all()
    assert variables(application)[:2] == ["bye", "7"]
    application.await_log("the inherited variable RETRIES overrides")
    assert "[environment]" not in application.check("status", application.file)


def test_status_warns_of_boxes_in_different_time_zones():
    boxes = {"a": "127.0.0.1:5101", "b": "127.0.0.1:5102", "c": "127.0.0.1:5103"}
    settings = {"name": "zones", "boxes": boxes, "agents": {"it": {"type": "python:it"}}}
    with Service(settings) as service:
        (service.directory / "it.py").write_text("import ovid\nclass It(ovid.Entity): pass\n")
        for box, zone in zip("abc", ("UTC", "GMT0", "JST-9")):
            service.environment["TZ"] = zone
            service.start(box)
        service.wait_healthy()
        status = service.run("status", service.file)
        assert status.returncode == 0
        assert "time zones (UTC+00:00 on a, b; UTC+09:00 on c)" in status.stdout + status.stderr
