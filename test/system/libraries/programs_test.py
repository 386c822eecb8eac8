"""Stories, queries, unlisted checks and stale builds in Go, JavaScript and TypeScript."""
import base64
import contextlib
import json
import os
import subprocess

import pytest
import support
from projects import EXPLORE, SIM, build, new_project, ovid

GO = """package main

import ("fmt"; "os"; "strings"; "ovid"; "example.com/bank/limits")

type Bill struct {
    ID int `json:"id"`
    Items []string `json:"items"`
    Names map[int]string `json:"names"`
}
type Till struct{ Seen string }

func (*Till) Open(*ovid.Context, ovid.None) (*Bill, error) {
    return &Bill{limits.First, []string{"tea", `"jam"`}, map[int]string{0: "ann"}}, nil
}
func (t *Till) Note(ctx *ovid.Context, b Bill) error {
    t.Seen = fmt.Sprint(ctx.Key(), " ", b.ID+1, " ", strings.Join(b.Items, ","))
    return nil
}

func story(c *ovid.StoryCaller) {
    bill, text := ovid.Ask(c, (*Till).Open, "a", ovid.None{}), ovid.Placeholder[string]
    id := ovid.Placeholder[int](bill, "ID")
    switch os.Getenv("CASE") {
    case "sum": id++
    case "typo": text(bill, "idd")
    case "list": text(bill, "Items")
    }
    noted := ovid.Call(c.WithIdempotencyKey(text(bill, "ID")), (*Till).Note, "t"+text(bill, "id"),
        Bill{ID: id, Items: []string{text(bill, "Items", -1), text(bill, "Names", 0)}})
    if os.Getenv("CASE") == "part" { ovid.Call(c, (*Till).Note, "b", Bill{ID: id / 2}) }
    if os.Getenv("CASE") == "nothing" { text(noted) }
}

func unseen(w *ovid.World) error {
    for _, till := range ovid.Entities[Till](w) {
        if till.Seen != "" && os.Getenv("CASE") == "seen" { return fmt.Errorf("saw %s", till.Seen) }
    }
    return nil
}

func main() {
    if os.Getenv("CASE") == "unlisted" { ovid.AtEnd("forgotten", unseen) }
    workload := map[string]func(*ovid.Caller){"both": func(*ovid.Caller) {}}[os.Getenv("CASE")]
    (&ovid.App{Entities: []ovid.Entity{{Type: Till{}, Public: []any{(*Till).Open, (*Till).Note}}},
        Checks: []ovid.Check{ovid.Invariant("unseen", unseen).FurtherCalls(false)},
        Story: story, Workload: workload}).Main()
}
"""
JS = """import * as ovid from "ovid-agents";
const { CASE } = process.env;
if (CASE === "unlisted") ovid.atEnd(function forgotten() {});
const [id, items, names] = [ovid.integer, ovid.array(ovid.string), ovid.record(ovid.string)];
class Till extends ovid.Entity {
  static api = { open: ovid.public().returns(ovid.nullable(ovid.object({ id, items, names }))),
                 note: ovid.public(["id", id], ["items", items]) };
  seen = "";
  open() { return { id: 7, items: ["tea", '"jam"'], names: { 0: "ann" } }; }
  note(id, items) { this.seen = `${this.key} ${id + 1} ${items}`; }
}
function story(caller) {
  const bill = caller.call(Till, "a").open();
  if (CASE === "sum") bill.id + 1;
  if (CASE === "typo") bill.idd;
  if (CASE === "list") `${bill.items}`;
  const noted = caller.call(Till, `t${bill.id}`, { idempotencyKey: bill.id })
    .note(bill.id, [bill.items.at(-1), bill.names[0]]);
  if (CASE === "part") caller.call(Till, `${bill.id}`.slice(1)).open();
  if (CASE === "nothing") `${noted}`;
}
const unseen = ovid.invariant((world) => world.entities(Till).forEach(({ seen }) => {
  if (seen && CASE === "seen") throw new Error(`saw ${seen}`);
}));
const workload = CASE === "both" ? () => {} : undefined;
ovid.serve(import.meta.url, { entities: { Till }, checks: { unseen }, story, workload });
"""
GO_FILES = {"main.go": GO, "limits/limits.go": "package limits\nconst First = 7\n",
            "generate.go": "//go:build ignore\n\npackage main\n"}
GO_QUERIES = """package main

import ("fmt"; "ovid")

type Factor struct{ By int }
type Till struct{}
type Audit struct{ ovid.Workflow[int]; Sum int }

func (*Till) Times(_ *ovid.Context, f Factor) (int, error) { return 7 * f.By, nil }
func (a *Audit) Peek(*ovid.Context, ovid.None) (int, error) { return a.Sum, nil }
func (a *Audit) Begin(ctx *ovid.WorkflowContext, none ovid.None) (int, error) {
    a.Sum, _ = ovid.Ask(ctx, (*Till).Times, "x", Factor{3}).Await(ctx)
    own, err := ovid.Ask(ctx, (*Audit).Peek, ctx.Key(), none).Await(ctx)
    a.Sum += own
    return 0, err
}
func answered(w *ovid.World) error {
    if sum := ovid.Entities[Audit](w)["a"].Sum; sum != 42 || len(ovid.Entities[Till](w)) > 0 {
        return fmt.Errorf("got %d", sum)
    }
    return nil
}
func main() {
    (&ovid.App{Entities: []ovid.Entity{{Type: Till{}, Queries: []any{(*Till).Times}},
        {Type: Audit{}, Public: []any{(*Audit).Begin}, Queries: []any{(*Audit).Peek}}},
        Checks: []ovid.Check{ovid.AtEnd("answered", answered)},
        Story: func(c *ovid.StoryCaller) { ovid.Ask(c, (*Audit).Begin, "a", ovid.None{}) }}).Main()
}
"""
JS_QUERIES = """import * as ovid from "ovid-agents";
class Till extends ovid.Entity {
  static api = { times: ovid.query(["by", ovid.integer]) };
  times(by) { return 7 * by; }
}
class Audit extends ovid.Workflow {
  static api = { begin: ovid.public(), peek: ovid.query() };
  sum = 0;
  peek() { return this.sum; }
  async begin() {
    this.sum = await this.call(Till, "x").times(3);
    this.sum += await this.call(Audit, this.key).peek();
  }
}
const answered = ovid.atEnd((world) =>
  world.entities(Audit)[0]?.sum === 42 && world.entities(Till).length === 0);
const story = (caller) => { caller.call(Audit, "a").begin(); };
ovid.serve(import.meta.url, { entities: { Till, Audit }, checks: { answered }, story });
"""


@pytest.fixture(scope="module")
def go(tmp_path_factory):
    build(made := new_project(tmp_path_factory.mktemp("go"), "go", GO_FILES))
    return made


@pytest.fixture(scope="module")
def js(tmp_path_factory):
    return new_project(tmp_path_factory.mktemp("js"), "js", {"bank.mjs": JS})


@pytest.fixture(params=["go", "js"])
def project(request):
    return request.getfixturevalue(request.param)


@contextlib.contextmanager
def edited(file):
    before = file.stat().st_mtime
    os.utime(file, (before, before + 3600))
    yield
    os.utime(file, (before, before - 1))


@pytest.mark.parametrize("command", [EXPLORE, SIM])
def test_placeholders_get_their_values(project, command):
    status, output = ovid(project, command, "seen")
    assert status == 1 and 'saw t7 8 "jam",ann' in output, output


@pytest.mark.parametrize("case, in_go, in_js", [
    ("sum", "cannot compare it or compute", "Till.open().id has no value yet"),
    ("part", "changes call 3 (Till.Note)", "changes call 3 (Till.open)"),
    ("both", "both a Story and a Workload", "both a story and a workload"),
    ("typo", 'has no "idd"', "has no property idd"),
    ("list", "[]string, not string", "neither a string nor a number"),
    ("nothing", "Till.Note gives a client no result", "Till.note() is always null")])
def test_a_mistake_in_a_story_is_an_error(project, case, in_go, in_js):
    status, output = ovid(project, EXPLORE, case)
    assert status != 0 and sum(map(output.count, {in_go, in_js})) == 1, output


@pytest.mark.parametrize("language, files", [("go", {"main.go": GO_QUERIES}),
                                             ("js", {"bank.mjs": JS_QUERIES})])
def test_a_workflow_calls_queries_and_creates_no_entity(tmp_path, language, files):
    project = new_project(tmp_path, language, files)
    if language == "go":
        build(project)
    for command in "explore --exhaustive", SIM:
        status, output = ovid(project, command)
        assert status == 0 and "answered" in output, output


def test_a_busy_machine_is_named_if_the_program_waits_for_the_processor(js):
    pinned = ["taskset", "-c", str(min(os.sched_getaffinity(0)))]
    explore = [*pinned, support.OVID, "explore", "bank.toml", "--seconds", "6", "--jobs", "1"]
    with contextlib.ExitStack() as stack:
        for _ in range(2):
            loop = subprocess.Popen([*pinned, "sh", "-c", "while :; do :; done"])
            stack.callback(stack.enter_context(loop).kill)
        output = subprocess.check_output(explore, cwd=js, text=True)
    assert "the machine was busy" in output


def test_only_an_unlisted_check_gets_a_warning(project):
    status, output = ovid(project, EXPLORE)
    assert status == 0 and "warning" not in output, output
    status, output = ovid(project, EXPLORE + " --json", "unlisted")
    assert status == 0 and '"unlisted-check"' in output and ": forgotten" in output, output


@pytest.mark.parametrize("command", [EXPLORE, SIM, "check", "deploy --to systemd"])
def test_a_stale_program_is_named_once(go, command):
    assert "older" not in ovid(go, command)[1]
    with edited(go / "main.go"):
        status, output = ovid(go, command)
    assert status == 0 and output.count("./bank is older than its source main.go") == 1, output


def test_the_stepper_names_a_stale_program(go):
    with edited(go / "main.go"), subprocess.Popen(
            [support.OVID, "explore", "bank.toml", "--serve"], cwd=go, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as server:
        first_line = server.stdout.readline()
        server.kill()
    assert "./bank is older than its source main.go" in first_line


@pytest.mark.parametrize("target", ["main.go", "."])
def test_only_the_sources_of_a_go_program_make_it_stale(go, target):
    build(go, target)
    for name in "limits/limits.go", "third_party/ovid/app.go":
        with edited(go / name):
            assert f"older than its source {name}" in ovid(go, "check")[1]
    for name in "main_test.go", "generate.go", "entities/account.go", "bank.toml":
        with edited(go / name):
            assert "older" not in ovid(go, "check")[1], name


MAP = json.dumps({"sourceRoot": "..", "sources": ["src/mapped.ts", "missing.ts", None]})
URL = "\n//# sourceMappingURL="


@pytest.mark.parametrize("module, source", [
    (URL + "data:application/json;base64," + base64.b64encode(MAP.encode()).decode(), "mapped"),
    (URL + "entities.map", "mapped"),
    ("// src/mapped.ts\n", "mapped"),
    (URL + "data:,malformed", "entities"),
    ("", "entities")])
def test_only_the_sources_of_a_script_make_it_stale(tmp_path, module, source):
    project = new_project(tmp_path, "ts", {
        "src/mapped.ts": "", "dist/bank.js": 'import "./entities.js";\n' + JS,
        "dist/entities.js": module, "dist/entities.map": MAP, "dist/bank.test.js": ""})
    with edited(project / "src/bank.test.ts"):
        assert "older" not in ovid(project, "check")[1]
    with edited(project / f"src/{source}.ts"):
        assert f"older than its source src/{source}.ts" in ovid(project, "check")[1]
