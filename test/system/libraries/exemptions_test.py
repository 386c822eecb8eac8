"""Loggers and accepted hazards in Python and JavaScript. Go has its cases in hazards_test.go."""
import contextlib
import os
import shutil
import subprocess
import sys

import pytest
from hosts import FEATURES, LEVEL, Process
from support import OVID, ROOT, TIMEOUT, wait_until

PYTHON = {"app.py": '''import logging.handlers, socket, time, uuid, ovid, dates, tiny_log
logger = tiny_log.Writer()
sink = socket.socket(type=socket.SOCK_DGRAM)
sink.bind(("127.0.0.1", 0))
logging.getLogger("udp").addHandler(logging.handlers.DatagramHandler(*sink.getsockname()))
def log_fields(key, fields):
    fields["at"] = time.time()
    print(key, fields)
class DataLogger(ovid.Workflow):
    order: dict[str, float] = {}
    @ovid.public
    async def act(self) -> None:
        BODY
    async def _print_label(self, given=0):
        HELPER
''', "site-packages/dates.py": '''import time
def parse(then=int): return time.time() and then()
def timed(function):
    async def call(*args): return time.time() and await function(*args)
    return __import__("functools").wraps(function)(call)
''', "site-packages/tiny_log.py": '''import time, uuid
class Writer:
    def info(self): self.last = time.time(), uuid.uuid4()
'''}
JS = {"app.mjs": f'import * as ovid from "{ROOT}/src/sdk/js/ovid.mjs";' + '''
import dates from "dates";
import logger from "tiny-log";
function logFields(key, fields) {
  fields.at = Date.now();
  console.log(`${key} {`.replace(/[("]/, ""), fields);
}
class DataLogger extends ovid.Workflow {
  static api = { act: ovid.public() };
  order = {};
  async act() {
    BODY
  }
  async _printLabel(given = 0) {
    HELPER
  }
}
ovid.serve(import.meta.url, { entities: { DataLogger } });
''', "node_modules/dates/index.js": '''exports.parse = (then = Number) => Date.now() && then();
exports.timed = (call) => async function () { Date.now(); await call.apply(this); };
exports.cache = () => void setTimeout(() => {}, 1);
exports.fetch = () => require("tiny-log").send();
''', "node_modules/tiny-log/index.js": '''const fs = require("node:fs");
exports.info = async () => setTimeout(() => fs.write(1, "line\\n", () => {}), Date.now() % 2);
exports.send = () => require("node:dgram").createSocket("udp4").unref().bind(0, "127.0.0.1");
'''}
CLOCK = "ovid: accept clock` to that line"
# Each case has code in Python and in JavaScript, and a part of the report, if it fails.
BODIES = [
    ("dates.parse()", "dates.parse();", "ovid: accept clock in dates` to its file"),
    ("dates.parse()  # ovid: accept clock -- why", "dates.parse(); // ovid: accept clock", None),
    ("# ovid: accept random\nuuid.uuid4()", "// ovid: accept random -- why\nMath.random();", None),
    ("dates.parse()\n# ovid: accept clock in dates",
     "dates.parse();\n// ovid: accept clock in dates", None),
    ("dates.parse(lambda: time.time())  # ovid: accept clock in dates",
     "dates.parse(() => Date.now()); // ovid: accept clock in dates", "clock"),
    ("dates.parse()  # ovid: accept clock in date",
     "dates.parse(); // ovid: accept clock in date", "(it is not in date)"),
    ("dates.parse()  # ovid: acept clock", "dates.parse(); // ovid: acept clock",
     "invalid comment `ovid: acept clock` (app."),
    ("await self.sleep(time.time() % 1)  # ovid: accept random",
     "await this.sleep(Date.now() % 2); // ovid: accept random", CLOCK),
    ("self.order['a'] = time.time()  # ovid: accept clock",
     "this.order.a = Date.now(); // ovid: accept clock", "deterministic"),
    ("logger.info()\nlogging.getLogger('udp').error('a')\nlog_fields(self.key, {'a': self.key})",
     "logger.info();\nlogger.send();\nlogFields(this.key, { a: this.key });", None),
    ("dates.parse(socket.socket)  # ovid: accept clock", "dates.fetch();", "opened a socket"),
    ("log_fields(1, self.order)", "logFields(1, this.order);", CLOCK),
    ("await self._print_label(time.time())", "await this._printLabel(Date.now());", CLOCK)]
HELPERS = [
    ("due = time.time() + 9\nif due < 0: raise ovid.Refused('late')",
     "const due = Date.now() + 9\nif (due < 0) throw new ovid.Refused('late')", CLOCK),
    ("if time.time() < 0: return\nawait self.sleep(1)",
     "if (Date.now() < 0) return;\nawait this.sleep(1);", CLOCK),
    ("order = self.order\norder['a'] = time.time()",
     "const order = this.order;\norder.a = new Date().getTime();", CLOCK),
    ("start = time.time()\nawait self.sleep(1)\nself.order = {}\n"
     "self.log(f'{time.time() - start}')",
     "const start = Date.now();\nawait this.sleep(1);\nthis.order = {};\n"
     "this.log(`${Date.now() - start}`);", None)]


@pytest.fixture(params=["python", "js"])
def is_js(request):
    if request.param == "js" and not shutil.which("node"):
        pytest.skip("node is not installed")
    return request.param == "js"


def write(directory, files, body, helper):
    for name, text in files.items():
        for mark, code in ("BODY", body), ("HELPER", helper):
            text = text.replace(mark, code.replace("\n", "\n" + " " * 8))
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def check(directory, is_js, body, helper, report, edit=("", "")):
    files = JS if is_js else PYTHON
    write(directory, {name: text.replace(*edit) for name, text in files.items()}, body, helper)
    kind = "worker:app.mjs" if is_js else "python:app"
    (directory / "s.toml").write_text(
        f'name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.app.type = "{kind}"\n')
    path = os.pathsep.join([str(directory / "site-packages"), *sys.path])
    done = subprocess.run(
        [*([OVID] if is_js else [sys.executable, "-m", "ovid"]), "explore", "s.toml",
         "--exhaustive", "--calls", "1"], cwd=directory, env=os.environ | {"PYTHONPATH": path},
        text=True, capture_output=True, timeout=TIMEOUT, check=False)
    output = done.stdout + done.stderr  # A slow search has lines of progress in the latter.
    assert done.returncode == bool(report), output
    assert (report or "; complete within") in output, output
    return output


def test_a_long_name_does_not_cut_off_the_advice(tmp_path, is_js):
    report = check(tmp_path, is_js, "dates.parse()", "0", CLOCK,
                   edit=("DataLogger", "InvoicingOfBusinessCustomersInOtherCountries"))
    assert "ovid: accept clock in dates` to its file" in report.splitlines()[0]


@pytest.mark.parametrize("python, js, report", BODIES)
def test_only_loggers_and_accepted_calls_pass(tmp_path, is_js, python, js, report):
    helper = "this.order.a = given;" if is_js else "self.order['a'] = given"
    check(tmp_path, is_js, js if is_js else python, helper, report)


@pytest.mark.parametrize("python, js, report", HELPERS)
def test_a_helper_is_judged_by_what_it_does(tmp_path, is_js, python, js, report):
    body = "await this._printLabel();" if is_js else "await self._print_label()"
    check(tmp_path, is_js, body, js if is_js else python, report)


@pytest.mark.parametrize("is_accepted", [False, True])
def test_the_decorator_of_a_package_can_be_accepted(tmp_path, is_js, is_accepted):
    comment = "ovid: accept clock in dates" * is_accepted
    if is_js:
        act = "DataLogger.prototype.act"
        edit = "ovid.serve", f"{act} = dates.timed({act}); // {comment}\novid.serve"
    else:
        edit = "@ovid.public", f"@ovid.public\n    @dates.timed  # {comment}"
    place = "(app.mjs:8)" if is_js else "(app.py:11)"
    check(tmp_path, is_js, "0", "0", None if is_accepted else place, edit)


def test_the_decorator_of_a_task_can_be_accepted(tmp_path):
    task = ("@ovid.task(timeout=1, uses=[])  # ovid: accept clock\n@dates.timed\n"
            "async def work(task: ovid.Task) -> None: pass\n")
    check(tmp_path, False, "await self.run(work)", "0", None, ("class Data", task + "class Data"))


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
@pytest.mark.parametrize("comment, report", [
    ("", "a timer (app.mjs:12)"), ("// ovid: accept clock in dates", None)])
def test_the_timer_of_a_package_can_be_accepted(tmp_path, comment, report):
    check(tmp_path, True, f"dates.cache(); {comment}", "", report)


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_an_idle_worker_lets_a_logger_finish(tmp_path):
    write(tmp_path, JS, "logger.info();", "")
    output = tmp_path / "output"
    command = ["sh", "-c", 'exec node "$0" >"$1"', tmp_path / "app.mjs", output]
    with contextlib.closing(Process(command)) as worker:
        worker.ask(type="hello", protocol=1, role="handlers", features=FEATURES, exit_seconds=1)
        reply = worker.ask(type="handle", cause="send", entity_type="DataLogger", entity_key="k",
                           method="act", arguments="[]", state=None, state_version=0, choices=[],
                           now=0, unix_time=0, level=LEVEL)
        assert "error" not in reply
        wait_until(lambda: output.read_text() == "line\n", "the line")
