"""A story of any language can pass a placeholder on, and gets an error if it computes with one."""
import re

import pytest
from projects import EXPLORE, SIM, build, new_project, ovid

# Each case has its code in Python, Go and JavaScript. `id` stands for "Ab-c d", and `n` for 42.
COMPUTED = {
    "prefix": ('key(f"{id}"[:8])', "key(id[:8])", "key(`${id}`.slice(0, 8))"),
    "initial": ("key(str(id)[0])", "key(id[:1])", "key(`${id}`[0])"),
    "suffix": ("key(str(id)[-1])", "key(id[len(id)-1:])", "key(`${id}`.at(-1))"),
    "split": ('key(str(id).split("-")[0])', 'key(strings.Split(id, "-")[0])',
              'key(`${id}`.split("-")[0])'),
    "upper": ('key(f"{id}".upper())', "key(strings.ToUpper(id))", "key(`${id}`.toUpperCase())"),
    "lower": ('note(f"{id}".lower())', "note(strings.ToLower(id))", "note(`${id}`.toLowerCase())"),
    "title": ('key(f"{id}".title())', "key(strings.Title(id))", None),
    "replace": ('key(str(id).replace("-", "_"))', 'key(strings.ReplaceAll(id, "-", "_"))',
                'key(`${id}`.replaceAll("-", "_"))'),
    "affix_replaced": ('key(str(id).replace("card-", "m-"))',
                       'key(strings.Replace(id, "card-", "m-", 1))',
                       'key(`${id}`.replace("card-", "m-"))'),
    "affix_first": ('key(str(id).removeprefix("cards/"))', 'key(strings.TrimPrefix(id, "cards/"))',
                    'key(`${id}`.replace(/^sale-/, ""))'),
    "affix_last": ('key(str(id).removesuffix("ed"))', 'key(strings.TrimSuffix(id, "ed"))',
                   'key(`${id}`.replace(/ed$/, ""))'),
    "affix_named": ("key(str(id).removeprefix(PREFIX))", "key(strings.TrimPrefix(id, prefix))",
                    None),
    "length": ("key(str(len(str(id))))", "key(fmt.Sprint(len(id)))", "key(`${`${id}`.length}`)"),
    "sum": ("key(str(int(str(n)) + 1))", "key(fmt.Sprint(n + 1))", "key(`${Number(`${n}`) + 1}`)"),
    "parity": ("key(str(int(str(n)) % 2))", "key(fmt.Sprint(n % 2))", "key(`${`${n}` % 2}`)"),
    "hash": ("key(hashlib.sha1(str(id).encode()).hexdigest())",
             'key(fmt.Sprintf("%x", sha1.Sum([]byte(id))))', 'key(hash("sha1", `${id}`))'),
    "base64": ("note(base64.b64encode(str(id).encode()).decode())",
               "note(base64.StdEncoding.EncodeToString([]byte(id)))", "note(btoa(`${id}`))"),
    "reverse": ("key(str(id)[::-1])", None, 'key([...`${id}`].reverse().join(""))'),
    "pad": ("key(str(n).zfill(8))", 'key(fmt.Sprintf("%08d", n))', 'key(`${n}`.padStart(8, "0"))'),
    "quote": ("key(urllib.parse.quote(str(id)))", "key(url.PathEscape(id))",
              "key(encodeURIComponent(id))"),
    "repr": ('key(f"{id!r}")', None, 'key(format("%s", id))'),
    "list": ('note(f"{[id]}")', None, "note(inspect([id]))"),
    "branch": ('len(str(id)) > 9 and key("a")', 'if len(id) > 9 { key("a") }',
               'if (`${id}`.length > 9) key("a")'),
    "otherwise": ('str(id).isdigit() or key("a")', 'if n < 100 { key("a") }',
                  'if (!`${id}`.startsWith("x")) key("a")'),
    "idempotency": ('caller.with_options(idempotency_key=str(id)[:9]).call(Till.note, "k", "")',
                    'ovid.Call(c.WithIdempotencyKey(id[:9]), (*Till).Note, "k", Line{})',
                    'caller.call(Till, "k", { idempotencyKey: `${id}`.slice(0, 9) }).note("")'),
    "model": ("keep(Code(str(id)[:9]))", None, None),
    "beside_random": ("caller.call(Till.note, str(uuid.uuid4()), str(id).upper())", None, None),
}
ODD = r'"\"", "\\", " ", "é", "\n", "\x00", "%d", "{}", "$&", "/", "./", "0", ""'
# These cases begin with what the till gets.
PASSED = {
    "alone": ("Ab-c d:", "key(id)", "key(id)", "key(id)"),
    "text": ("k:<Ab-c d|42|Ab-c d>", 'note("<%s|{}|".format(n) % id + "".join([str(id), ">"]))',
             'note("<" + fmt.Sprintf("%s|%d|", id, n) + strings.Join([]string{id, ">"}, ""))',
             'note("<".concat(id, `|${n}|`, [id, ">"].join("")))'),
    "json": ('k:["Ab-c d"]', "note(json.dumps([str(id)]))", 'note(fmt.Sprintf("[%q]", id))',
             "note(JSON.stringify([`${id}`]))"),
    "constants": ("k:Ab-c d", f"print({ODD}); note(str(id))", f"log.Print({ODD}); note(id)",
                  f"[{ODD}].join(); note(`${{id}}`)"),
    "path": ("k:a/Ab-c d", 'note(os.path.normpath(os.path.join("a", f"{id} ".strip())))',
             'note(path.Join("a", strings.TrimSpace(id)))', 'note(join("a", `${id} `.trim()))'),
    "template": ("k:Ab-c d42", 'note("{a}{b}".replace("{a}", str(id)).replace("{b}", str(n)))',
                 'note(strings.ReplaceAll(id+"{b}", "{b}", fmt.Sprint(n)))',
                 'note("{a}{b}".replace("{a}", id).replace("{b}", n))'),
    "slots": ("k:Ab-c d/42", 'note("ID/NUM".replace("ID", str(id)).replace("NUM", str(n)))',
              'note(strings.ReplaceAll(strings.ReplaceAll("ID/NUM", "ID", id), "NUM", '
              'fmt.Sprint(n)))', 'note("ID/NUM".replace("ID", id).replace("NUM", n))'),
    "keys": ("k:8 Ab-c d m", 'count({"8": 1, str(id): n, "m": 2})',
             'count(map[string]int{"8": 1, id: n, "m": 2})', "count({ 8: 1, [id]: n, m: 2 })"),
    "entries": ("m:", '[key(each) for each in {"m": 1, str(id): 2}]', None,
                "Object.keys({ m: 1, [id]: 2 }).forEach(key)"),
    "digits": ("T42:", 'key(f"t{n}".upper())', 'key(strings.ToUpper(fmt.Sprint("t", n)))', None),
    "printed": ("k:", 'print(id, repr(id), str(id)[:3]); note("")', 'log.Print(id[:3]); note("")',
                'console.error(id, `${id}`.slice(3)); note("")'),
    "number": ("k:a", 'count({"a": int(str(n))})', None, None),
    "set": ("k:['8', 'Ab-c d', 'm']", 'caller.call(Till.tag, "k", {"8", str(id), "m"})',
            None, None),
    "validated": ("k:ab-c d", "keep(Code(str(id)))", None, None),
    "nested": ("k:Ab-c d", "inner(caller)", None, None),
    "uuid": (":Ab-c d", "caller.call(Till.note, str(uuid.uuid4()), str(id))", None, None),
    "random": (":Ab-c d", 'caller.call(Till.note, random.choice("ab"), str(id))', None, None),
    "clock": (":Ab-c d", "caller.call(Till.note, str(time.time()), str(id))", None, None),
    "counter": ("0:Ab-c d", "caller.call(Till.note, str(next(COUNT) // 2), str(id))", None, None),
    "used_up": ("k:Ab-c d", "caller.call(Till.note, KEYS.pop(), str(id))", None, None),
}
PYTHON = """import base64, dataclasses, hashlib, itertools, json, os, random, time, urllib.parse
import uuid, ovid
COUNT, KEYS, PREFIX = itertools.count(), ["k"], "order-"

@dataclasses.dataclass
class Bill:
    id: str
    n: int

@dataclasses.dataclass
class Code:
    text: str

    def __post_init__(self):
        self.text = self.text.lower()
        assert len(self.text) > 2

class Till(ovid.Entity):
    seen: str = ""

    @ovid.public
    def open(self) -> Bill: return Bill("Ab-c d", 42)
    @ovid.public
    def note(self, text: str) -> None: self.seen = f"{self.key}:{text}"
    @ovid.public
    def count(self, counts: dict[str, int]) -> None: self.note(" ".join(sorted(counts)))
    @ovid.public
    def tag(self, tags: set[str]) -> None: self.note(str(sorted(tags)))
    @ovid.public
    def keep(self, code: Code) -> None: self.note(code.text)

@ovid.invariant
def unseen(world):
    for till in world.entities(Till).values():
        assert not till.seen, f"saw {till.seen}."

@ovid.story
def inner(caller):
    caller.call(Till.note, "k", str(caller.call(Till.open, "a").id))

@ovid.story
def visit(caller):
    bill = caller.call(Till.open, "a")
    id, n = bill.id, bill.n
    def key(key): caller.call(Till.note, key, "")
    def note(text): caller.call(Till.note, "k", text)
    def count(counts): caller.call(Till.count, "k", counts)
    def keep(code): caller.call(Till.keep, "k", code)
CASES
workload = visit
"""
GO = """package main

import ("crypto/sha1"; "encoding/base64"; "fmt"; "log"; "net/url"; "os"; "sort"; "strings"; "ovid")
import "path"

type Bill struct{ ID string; N int }
type Line struct{ Text string }
type Counts struct{ Counts map[string]int }
type Till struct{ Seen string }

func (*Till) Open(*ovid.Context, ovid.None) (Bill, error) { return Bill{"Ab-c d", 42}, nil }
func (t *Till) Note(ctx *ovid.Context, l Line) error { t.Seen = ctx.Key()+":"+l.Text; return nil }
func (t *Till) Count(ctx *ovid.Context, c Counts) error {
    var keys []string
    for key := range c.Counts { keys = append(keys, key) }
    sort.Strings(keys)
    return t.Note(ctx, Line{strings.Join(keys, " ")})
}

func unseen(w *ovid.World) error {
    for _, till := range ovid.Entities[Till](w) {
        if till.Seen != "" { return fmt.Errorf("saw %s.", till.Seen) }
    }
    return nil
}

var listings int
const prefix = "order-"

func story(c *ovid.StoryCaller) {
    bill := ovid.Ask(c, (*Till).Open, "a", ovid.None{})
    id, n := ovid.Placeholder[string](bill, "ID"), ovid.Placeholder[int](bill, "N")
    key := func(key string) { ovid.Call(c, (*Till).Note, key, Line{}) }
    note := func(text string) { ovid.Call(c, (*Till).Note, "k", Line{text}) }
    count := func(counts map[string]int) { ovid.Call(c, (*Till).Count, "k", Counts{counts}) }
    if listings++; os.Getenv("CASE") == "counter" { key(fmt.Sprint(listings)) }
    if os.Getenv("CASE") == "index" { key(strings.Split(id, "-")[1]) }
    if os.Getenv("CASE") == "unused" { ovid.Placeholder[string](bill, "ID") }
CASES
    ovid.Call(c, (*Till).Note, id, Line{fmt.Sprint(n)}) // Go rejects an unused placeholder.
}

func main() {
    public := []any{(*Till).Open, (*Till).Note, (*Till).Count}
    (&ovid.App{Entities: []ovid.Entity{{Type: Till{}, Public: public}},
        Checks: []ovid.Check{ovid.Invariant("unseen", unseen)}, Story: story}).Main()
}
"""
JS = """import { hash } from "node:crypto";
import { join } from "node:path";
import { format, inspect } from "node:util";
import * as ovid from "ovid-agents";
class Till extends ovid.Entity {
  static api = { open: ovid.public().returns(ovid.object({ id: ovid.string, n: ovid.integer })),
                 note: ovid.public(["text", ovid.string]),
                 count: ovid.public(["counts", ovid.record(ovid.integer)]) };
  seen = "";
  open() { return { id: "Ab-c d", n: 42 }; }
  note(text) { this.seen = `${this.key}:${text}`; }
  count(counts) { this.note(Object.keys(counts).sort().join(" ")); }
}
const unseen = ovid.invariant((world) => world.entities(Till).forEach(({ seen }) => {
  if (seen) throw new Error(`saw ${seen}.`);
}));
const { CASE } = process.env;
let listings = 0;
function story(caller) {
  const { id, n } = caller.call(Till, "a").open();
  const key = (key) => caller.call(Till, key).note("");
  const note = (text) => caller.call(Till, "k").note(text);
  const count = (counts) => caller.call(Till, "k").count(counts);
  if (CASE === "counter") key(`${++listings}`);
CASES
}
ovid.serve(import.meta.url, { entities: { Till }, checks: { unseen }, story });
"""
LANGUAGES = {"python": ("bank.py", PYTHON, '    if os.environ["CASE"] == "{}": {}'),
             "go": ("main.go", GO, '    if os.Getenv("CASE") == "{}" {{ {} }}'),
             "js": ("bank.mjs", JS, '  if (CASE === "{}") {{ {}; }}')}
RULE = "a story can pass a placeholder on, but cannot compare it or compute with it"


def cases_of(table):
    return {(language, case): code for case, row in table.items()
            for language, code in zip(LANGUAGES, row[-3:]) if code}


@pytest.fixture(scope="module")
def projects(tmp_path_factory):
    made = {}

    def project(language):
        if language not in made:
            name, program, line = LANGUAGES[language]
            lines = [line.format(case, code) for (each, case), code
                     in cases_of(COMPUTED | PASSED).items() if each == language]
            files = {name: program.replace("CASES", "\n".join(lines))}
            made[language] = new_project(tmp_path_factory.mktemp(language), language, files)
            if language == "go":
                build(made[language])
        return made[language]

    return project


def assert_is_blamed(project, command, case):
    status, output = ovid(project, command, case)
    named = r'placeholder .*Till\.open.* changes call 2 \(Till\.\w+\) \(\w+\.\w+:\d+\); '
    assert status != 0 and re.search(named + RULE, output, re.I) and "saw" not in output, output
    return output


@pytest.mark.parametrize("language, case", cases_of(COMPUTED))
def test_a_computation_is_an_error(projects, language, case):
    assert_is_blamed(projects(language), EXPLORE, case)


@pytest.mark.parametrize("language, label, call", [
    ("python", "Till.open['n']", "def key("),
    ("go", '"N" in the result of Till.Open', "key := func"),
    ("js", "Till.open().n", "const key =")])
def test_the_simulator_names_the_placeholder_and_the_line(projects, language, label, call):
    name = LANGUAGES[language][0]
    line = (projects(language) / name).read_text().partition(call)[0].count("\n") + 1
    output = assert_is_blamed(projects(language), SIM, "pad")
    assert label in output and f"({name}:{line})" in output, output


@pytest.mark.parametrize("language, case", cases_of(PASSED))
def test_a_placeholder_is_passed_on(projects, language, case):
    status, output = ovid(projects(language), EXPLORE, case)
    assert status == 1 and re.search(rf"saw \S*{re.escape(PASSED[case][0])}\.", output), output


@pytest.mark.parametrize("case, text", [("index", rf"(?s)out of range.*{RULE}.*main\.go:\d+"),
                                        ("unused", r'"ID" in the result of Till\.Open is unused')])
def test_go_explains_a_mistake(projects, case, text):
    status, output = ovid(projects("go"), EXPLORE, case)
    assert status != 0 and re.search(text, output), output


@pytest.mark.parametrize("language", ["go", "js"])
def test_a_story_that_is_not_deterministic_is_told_so(projects, language):
    status, output = ovid(projects(language), EXPLORE, "counter")
    assert status != 0 and "must be deterministic" in output and RULE not in output, output
