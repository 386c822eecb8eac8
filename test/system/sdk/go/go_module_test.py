"""The Go library as a module: where it may be, and how it treats another copy of itself."""
import re
import shutil
import tarfile

import pytest
import support
from support import ROOT
from support.go import check, new_project

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="go is not installed")

LIBRARY = ROOT / "src/sdk/go/ovid"
PAGE = (ROOT / "docs/applications/packages.md").read_text()

# The library must tell this source from its own, wherever each of them is.
PLACES = """package entities
import ("time"; "ovid")
const limit = 4711
type Nap struct{ ovid.Workflow[int] }
func (n *Nap) Take(ctx *ovid.WorkflowContext, _ ovid.None) (int, error) {
    return ovid.Receive(ctx, (*Nap).Wake, time.Hour)
}
func (n *Nap) Wake(*ovid.SignalContext, ovid.None) (int, error) { return 0, nil }
type Clock struct{ ovid.Workflow[int] }
func (c *Clock) Read(*ovid.WorkflowContext, ovid.None) (int, error) { return time.Now().Day(), nil }
func init() { App.Story = nil } // The summary shows the constants of the default workload.
"""

PLACES_TEST = """package entities
import ("testing"; "ovid")
func TestPlaces(t *testing.T) {
    app := &ovid.App{Entities: []ovid.Entity{{Type: Nap{}}, {Type: Clock{}}}}
    nap := ovid.NewSandbox(app, "k", Nap{})
    t.Log(ovid.Start(nap, (*Nap).Take, ovid.None{}))
    t.Log(nap.Awaited)
    t.Log(ovid.Start(ovid.NewSandbox(app, "k", Clock{}), (*Clock).Read, ovid.None{}))
}
"""

COPIES_TEST = """package copies
import ("context"; "errors"; "fmt"; "strings"; "testing"; "time"; own "OWN"; other "OTHER")

var returned error

type Job struct{ own.Workflow[int] }
func (j *Job) Work(*own.WorkflowContext, own.None) (int, error) { return 0, returned }

type Order struct{ Reason own.Refused }
func (o *Order) Failed(_ *own.Context, reason own.Refused) error { o.Reason = reason; return nil }
func (o *Order) Stray(*other.Context, own.None) error { return nil }

var charge = &own.Task[int, int]{Name: "charge", Timeout: time.Second, Uses: []own.AnyOutside{},
    Func: func(context.Context, own.Attempt, int) (int, error) { return 0, returned }}
var app = &own.App{Entities: []own.Entity{{Type: Order{}}, {Type: Job{}}},
    Tasks: []own.AnyTask{charge}}

type Refused string
func (r Refused) Error() string { return string(r) }

func TestAnyReleaseEndsATaskOnlyWithARefusal(t *testing.T) {
    no := other.Refused("no")
    for err, want := range map[error]own.Refused{no: "no", fmt.Errorf("card: %w", no): "no",
        other.ErrTimedOut: "timed out", other.ErrCancelled: "cancelled", Refused("no"): "",
        other.GaveUp("no"): "", other.RetryAfter(time.Hour, no): "",
        other.RetryAfter(time.Hour, own.Refused("no")): ""} {
        returned = err
        order := own.NewSandbox(app, "k", Order{})
        order.Step(func(_ *Order, ctx *own.Context) error {
            own.Otherwise(own.Run(ctx, charge, 1), (*Order).Failed)
            return nil
        })
        hasFailed := errors.Is(order.Attempt(charge, 0), own.ErrAttemptFailed)
        if order.State.Reason != want || hasFailed != (want == "") {
            t.Errorf("%#v: got %q, %v", err, order.State.Reason, hasFailed)
        }
    }
}

func outcomeOf(err error) error {
    returned = err
    job := own.NewSandbox(app, "k", Job{})
    if err = own.Start(job, (*Job).Work, own.None{}); err == nil {
        _, err = job.State.Outcome()
    }
    return err
}

func TestAnyReleaseEndsAWorkflowOnlyWithARefusal(t *testing.T) {
    if err := outcomeOf(other.Refused("no")); err != own.Refused("no") || !own.IsRefused(returned) {
        t.Error(err)
    }
    if err := outcomeOf(other.GaveUp("no")); !strings.Contains(err.Error(), "must handle") {
        t.Error(err)
    }
}

func TestEachVariableMatchesOnlyItsCounterpart(t *testing.T) {
    pairs := [][2]error{PAIRS}
    for i, a := range pairs {
        for j, b := range pairs {
            if errors.Is(a[1], b[0]) != (i == j) || errors.Is(errors.New(a[1].Error()), b[0]) {
                t.Error(a, b)
            }
        }
    }
    for _, err := range []error{other.ErrTimedOut, other.ErrCancelled} {
        if !errors.Is(outcomeOf(err), err) {
            t.Error(err)
        }
    }
}

func TestACallErrorKeepsItsKindAndItsKey(t *testing.T) {
    err := &other.CallError{Kind: other.ErrOutcomeUnknown, IdempotencyKey: "k"}
    var found *own.CallError
    if !errors.Is(err, own.ErrOutcomeUnknown) || !errors.As(err, &found) ||
        found.IdempotencyKey != "k" || found.Error() != err.Error() {
        t.Error(found)
    }
}

func TestAHandlerOfTheOtherCopyIsNamed(t *testing.T) {
    defer func() {
        if text := fmt.Sprint(recover()); !strings.Contains(text, `context of "OTHER"`) {
            t.Error(text)
        }
    }()
    orders := own.Entity{Type: Order{}, Public: []any{(*Order).Stray}}
    own.NewSandbox(&own.App{Entities: []own.Entity{orders}}, "k", Order{})
}
"""


@pytest.fixture
def project(tmp_path, monkeypatch):
    for name, value in {"GOPROXY": "off", "GOMODCACHE": tmp_path / "modules", "CGO_ENABLED": 0,
                        "GOFLAGS": "-modcacherw -trimpath -buildvcs=false"}.items():
        monkeypatch.setenv(name, str(value))
    return new_project(tmp_path)


def share(project, _):
    (project / "third_party/ovid").rename(project.parent / "shared")
    check(project, "go", "mod", "edit", "-replace=ovid=../shared")


def publish(project, monkeypatch):
    if not shutil.which("git"):
        pytest.skip("git is not installed")
    repository = (project / "third_party/ovid").rename(project.parent / "ovid.git")
    check(repository, "sh", "-ec", "git init; git add -A; git -c user.name=a "
          "-c user.email=a@example.com commit -m first; git tag v0.7.0")
    for name, value in {"GOPRIVATE": "git.example.com", "GIT_ALLOW_PROTOCOL": "https:file",
                        "GIT_CONFIG_COUNT": "1",
                        "GIT_CONFIG_KEY_0": f"url.file://{project.parent}/.insteadOf",
                        "GIT_CONFIG_VALUE_0": "https://git.example.com/team/"}.items():
        monkeypatch.setenv(name, value)
    check(project, "go", "mod", "edit", "-replace=ovid=git.example.com/team/ovid.git@v0.7.0")


def vendor(project, _):
    check(project, "go", "mod", "vendor")


def join_workspace(project, _):
    check(project.parent, support.OVID, "new", "bank", "--go")
    check(project.parent, "go", "work", "init", "log", "bank")
    check(project.parent, *re.search("`(go work edit .*?)`", PAGE)[1].split())


def summary_of_random_runs(project):
    return check(project, support.OVID, "explore", "log.toml", "--seeds", "1..1")


@pytest.mark.parametrize("move", [publish, *(pytest.param(each, marks=pytest.mark.nightly)
                                             for each in (share, vendor, join_workspace))])
def test_the_library_finds_the_source_of_the_application_from_anywhere(project, move, monkeypatch):
    (project / "entities/places.go").write_text(PLACES)
    (project / "entities/places_test.go").write_text(PLACES_TEST)
    move(project, monkeypatch)
    check(project, "go", "mod", "tidy")
    output = check(project, "go", "test", "-vet=off", "-v", "./entities")
    assert "(places.go:6)" in output and "time.Now (places.go:10)" in output, output
    check(project, "go", "build")
    assert "4711" in summary_of_random_runs(project)
    assert "A Task is a function" in check(project, "go", "doc", "ovid.Task")


@pytest.mark.nightly
def test_without_trimpath_a_program_outside_of_its_module_finds_its_constants(project):
    (project / "entities/places.go").write_text(PLACES)
    check(project, "go", "build", "-trimpath=false", "-o", "../elsewhere/log")
    shutil.copy(project / "log.toml", project.parent / "elsewhere")
    assert "4711" in summary_of_random_runs(project.parent / "elsewhere")


def test_a_new_project_is_tidy_and_the_program_of_the_overview_runs(project):
    before = (project / "go.mod").read_text()
    check(project, "go", "mod", "tidy")
    assert (project / "go.mod").read_text() == before
    code = re.search(r"type Counter .*app.Main\(\)\s+}", check(project, "go", "doc", "ovid"), re.S)
    (project / "main.go").write_text(f'package main\nimport "ovid"\n{code[0]}\n')
    check(project, "go", "build")
    summary_of_random_runs(project)


def test_copies_recognize_the_errors_of_each_other(project):
    shutil.copytree(LIBRARY, project / "renewed", ignore=shutil.ignore_patterns("go.mod"))
    (project / "released").mkdir()
    with tarfile.open(ROOT / "test/compat/e00cf7eb/application-go.tar.xz") as archive:
        for member in archive:
            if found := re.search(r"\bovid/(\w+\.go)$", member.name):
                (project / "released" / found[1]).write_bytes(archive.extractfile(member).read())
    variables = re.findall(r"\b(Err\w+) = ", check(LIBRARY, "go", "doc", "-all"))
    assert "ErrNotYet" in variables
    text = COPIES_TEST.replace("PAIRS", ", ".join(f"{{own.{v}, other.{v}}}" for v in variables))
    for own, other, cases, count in (("ovid", "example.com/log/renewed", "Test", 5),
                                     ("ovid", "example.com/log/released", "AnyRelease", 2),
                                     ("example.com/log/released", "ovid", "AnyRelease", 2)):
        (project / "copies_test.go").write_text(text.replace("OWN", own).replace("OTHER", other))
        output = check(project, "go", "test", "-vet=off", "-v", "-run", cases, "copies_test.go")
        assert output.count("--- PASS") == count
