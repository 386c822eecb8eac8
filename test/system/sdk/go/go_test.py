"""The Go library and its starter."""
import json
import filecmp
import pathlib
import re
import shutil
import socket
import subprocess

import pytest
import support
from support import ROOT, TIMEOUT
from support.go import check, new_project, run

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="go is not installed")

WAITING = """
func (a *Account) Hang(*ovid.Context, ovid.None) error {
    fmt.Println("hanging")
    for {
    }
}

func (a *Account) Quit(*ovid.Context, ovid.None) error {
    runtime.Goexit()
    return nil
}

func init() {
    meeting := make(chan int)
    App.Tasks = []ovid.AnyTask{&ovid.Task[int, int]{Name: "meet", Timeout: 1e9,
        Func: func(_ context.Context, _ ovid.Attempt, mine int) (int, error) {
            if mine == 0 {
                runtime.Goexit()
            }
            select {
            case meeting <- mine:
                return mine, nil
            case theirs := <-meeting:
                return theirs, nil
            }
        }}}
}
"""

STAMPING = """
func (a *Account) stamp() {
    now := time.Now()
    a.At = map[string]time.Time{"now": now, "constant": time.Unix(1e9, 0)}[os.Getenv("CASE")]
    a.Part = map[string]int{"minute": now.Minute(), "day": now.Day(),
        "year": now.Year()}[os.Getenv("CASE")]
}
"""


def built(project, *replacements, appended=""):
    text = (project / "entities/account.go").read_text()
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    (project / "entities/account.go").write_text(text + appended)
    check(project, "go", "build", "-trimpath")
    return project / "log"


@pytest.fixture
def project(tmp_path):
    return new_project(tmp_path)


def test_the_unit_tests_of_the_library():
    assert check(ROOT / "src/sdk/go/ovid", "go", "test", "-trimpath", ".").startswith("ok")


def test_a_new_project_passes_its_tests(project):
    library, copy = ROOT / "src/sdk/go/ovid", project / "third_party/ovid"
    assert {each.name: each.read_text() for each in copy.glob("[!.]*")} == {
        each.name: each.read_text() for each in library.iterdir() if "_test" not in each.name}
    assert check(project, "go", "test", "-trimpath", "-v").count("--- PASS") == 5
    assert "CGO_ENABLED=0" in check(project, "go", "version", "-m", "log")


@pytest.mark.skipif(not shutil.which("git"), reason="git is not installed")
def test_the_printed_build_is_static_and_depends_on_neither_the_commit_nor_the_directory(tmp_path):
    [build] = re.findall("--build '(.*)'", check(tmp_path, support.OVID, "new", "log", "--go"))
    for file in tmp_path / "log/log.toml", ROOT / "docs/applications/go.md":
        assert build in file.read_text().replace("bank", "log")
    check(tmp_path / "log", "sh", "-c", build)
    check(tmp_path / "log", "sh", "-ec", "git init; git add -A; git -c user.name=a "
          "-c user.email=a@example.com commit -m first; git clone . ../clone")
    assert not (tmp_path / "clone/log").exists()
    check(tmp_path / "clone", "sh", "-c", build)
    assert filecmp.cmp(tmp_path / "log/log", tmp_path / "clone/log", shallow=False)
    headers = check(tmp_path, "readelf", "--program-headers", "log/log")
    assert "LOAD" in headers and "INTERP" not in headers and "DYNAMIC" not in headers


def test_the_invariant_of_a_new_project_finds_a_bug(project):
    built(project, ("a.Cents -= args.Cents", "a.Cents -= 1"))
    done = run(project, support.OVID, "explore", "log.toml", "--exhaustive", "--calls", "3")
    assert done.returncode == 1 and "699 cents exist, but 500 were deposited" in done.stdout


def test_an_unexported_field_is_named(project):
    program = built(project, ("type Account struct {", "type Account struct {\nowner string"))
    by_hand, simulated = run(project, program), run(project, support.OVID, "sim", "log.toml")
    assert by_hand.returncode == 2 and "worker:" in by_hand.stdout
    assert simulated.returncode != 0
    assert all("Account.owner: JSON would drop" in each.stdout for each in (by_hand, simulated))


def test_equal_sources_give_equal_programs(tmp_path):
    programs = [built(new_project(tmp_path / each)) for each in ("one", "another")]
    assert len(set(map(pathlib.Path.read_bytes, programs))) == 1


def test_the_date_of_the_machine_is_reported_but_not_its_time_zone(project, monkeypatch):
    built(project, ('"fmt"', '"fmt"\n"os"\n"time"'),
          ("type Account struct {", "type Account struct {\nAt time.Time\nPart int"),
          ("a.Cents += args.Cents", "a.Cents += args.Cents\na.stamp()"), appended=STAMPING)
    monkeypatch.setenv("TZ", "Asia/Tokyo")
    for case in ("now", "minute", "day", "year", "constant"):
        monkeypatch.setenv("CASE", case)
        done = run(project, support.OVID, "explore", "log.toml", "--exhaustive", "--calls", "1")
        assert ("is not deterministic" in done.stdout) == (case != "constant"), done.stdout
        assert done.returncode == (case != "constant") and "JSON" not in done.stdout


def test_an_effect_of_a_goroutine_that_outlives_its_handler_fails_a_search(project):
    built(project, ('"fmt"', '"fmt"\n"time"'),
          ("a.Cents += args.Cents", "a.Cents += args.Cents\ngo func() { "
           "time.Sleep(20 * time.Millisecond); ctx.Delete() }()"),
          ("Deposit(_ *ovid.Context", "Deposit(ctx *ovid.Context"))
    done = run(project, support.OVID, "explore", "log.toml", "--exhaustive", "--calls", "1")
    assert done.returncode == 1 and "was used after Account.Deposit had returned" in done.stdout


def test_a_worker_survives_goexit_runs_tasks_concurrently_and_exits_with_its_socket(project):
    program = built(project, ('"fmt"', '"context"\n"fmt"\n"runtime"'), appended=WAITING)
    ours, theirs = socket.socketpair()
    ours.settimeout(TIMEOUT)
    with theirs:
        worker = subprocess.Popen(["sh", "-c", 'exec "$0" 3<&0', program], stdin=theirs,
                                  stdout=subprocess.PIPE)
    try:
        with ours, ours.makefile("rw") as lines:
            for request in [{"type": "task", "name": "meet", "arguments": "[0]"},
                            {"type": "handle", "cause": "send", "entity_type": "Account",
                             "method": "quit", "arguments": "[]"}] * 2:
                print(json.dumps(request | {"id": 9}), file=lines, flush=True)
                reply = json.loads(lines.readline())
                assert "Goexit" in reply["error"] and "account.go" in reply["traceback"]
            for request in ({"id": 1, "type": "task", "name": "meet", "arguments": "[1]"},
                            {"id": 2, "type": "task", "name": "meet", "arguments": "[2]"},
                            {"id": 3, "type": "handle", "cause": "send", "entity_type": "Account",
                             "method": "hang", "arguments": "[]"}):
                print(json.dumps(request), file=lines, flush=True)
            first, second = (json.loads(lines.readline()) for _ in range(2))
            assert {first["id"], second["id"]} == {1, 2} and first["result"] == second["result"]
            assert worker.stdout.readline() == b"hanging\n"
        assert worker.wait(TIMEOUT) == 0
    finally:
        worker.kill()
        worker.communicate()
