"""The Go code of docs/applications compiles and runs, and Go's client calls real boxes exactly."""
import re
import shutil
import subprocess

import pytest
import support
from support.manual import application_topics
from support.service import Service

pytestmark = pytest.mark.skipif(not shutil.which("go") or not support.has_feature("http"),
                                reason="go is not installed, or this build has no HTTP gateway")

TOPICS = application_topics()
MANUAL = "".join(TOPICS.values())
PACKAGES = ("context", "errors", "fmt", "log", "net/http", "os", "testing", "time",
            "example.com/bank/entities", "ovid")

MIRROR = """package entities

import ("encoding/json"; "math/big"; "time"; "ovid")

type Values struct {
    Key, Text string
    Maybe *string
    Short string `json:"a&b c,omitempty"`
    Count *int64
    Words []string
    Rows [][]int
    Prices map[string]float64
    Bytes []byte
    Time time.Time
    Large *big.Int
    Digits json.Number
    Raw json.RawMessage
}

type Mirror struct{}

func (*Mirror) Get(ctx *ovid.Context, v Values) (Values, error) { v.Key = ctx.Key(); return v, nil }
func (m *Mirror) Post(ctx *ovid.Context, v Values) (Values, error) { return m.Get(ctx, v) }

var mirrors = ovid.Entity{Type: Mirror{}, Public: []any{(*Mirror).Post},
    Queries: []any{(*Mirror).Get}}
"""

CLIENT_TEST = r"""package main

import ("context"; "encoding/json"; "math/big"; "testing"; "time"
    "example.com/bank/entities"; "ovid")

func TestCalls(t *testing.T) {
    ctx, zero, least := context.Background(), int64(0), int64(-1<<63)
    bank, _ := ovid.Connect([]string{"127.0.0.1:8081"}, nil)
    bank = bank.WithTimeout(time.Minute)
    if receipt, err := book(ctx, bank, "17"); receipt != "receipt-17" { t.Error(receipt, err) }
    if wasOpen, err := cancel(ctx, bank, "17"); wasOpen || err != nil { t.Error(wasOpen, err) }
    if cents, err := depositByName(ctx, bank, "dan"); cents != 500 { t.Error(cents, err) }
    if err := transfer(ctx, bank, "dan", entities.TransferArgs{}); !ovid.IsRefused(err) {
        t.Error(err)
    }
    cases := []entities.Values{{Key: "."}, {Key: "..", Count: &zero, Rows: [][]int{{}}},
        {Key: "a/b?c#d%2F é+", Count: &least, Rows: [][]int{{1, 2}}, Bytes: []byte{251, 255},
            Prices: map[string]float64{"a+b": 0.1}, Large: new(big.Int).Lsh(big.NewInt(3), 100),
            Time: time.Date(2030, 1, 2, 3, 4, 5, 6, time.FixedZone("", 3600)),
            Digits: "0.1000000000000000000001"}}
    for _, text := range []string{"", "null", "[]", "12", `"q"`, "a+b &c=%", "\ufeff\x00\n"} {
        text := text
        raw, _ := json.Marshal(text)
        cases = append(cases, entities.Values{Key: "k", Text: text, Maybe: &text, Short: text,
            Words: []string{text}, Raw: raw})
    }
    for _, sent := range cases {
        sent.Words, sent.Rows = append([]string{}, sent.Words...), append([][]int{}, sent.Rows...)
        sent.Bytes = append([]byte{}, sent.Bytes...)
        if sent.Prices == nil { sent.Prices = map[string]float64{} }
        got, getErr := ovid.Query(ctx, bank, (*entities.Mirror).Get, sent.Key, sent)
        posted, postErr := ovid.Request(ctx, bank, (*entities.Mirror).Post, sent.Key, sent)
        want, _ := json.Marshal([]any{sent, sent})
        if both, _ := json.Marshal([]any{got, posted}); string(both) != string(want) {
            t.Errorf("got %s, %v, %v\nwant %s", both, getErr, postErr, want)
        }
    }
}
"""


def check(directory, *command):
    done = subprocess.run(command, cwd=directory, text=True, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout
    return done.stdout


def blocks_of(text):
    return re.findall(r"^```go\n(.*?)^```", text, re.M | re.S)


def as_file(package, blocks):
    """The page leaves out the imports of its fragments."""
    code = "\n".join(blocks)
    bare = re.sub(r"//.*", "", code)
    return f"package {package}\n" + "".join(
        f'import "{each}"\n' for each in PACKAGES
        if re.search(rf"\b{each.split('/')[-1]}\.[A-Z]", bare)) + code


def declarations_in(code):
    """Does what the page tells its reader to do with each entity, task and check."""
    return "func init() {\n" + "".join(
        f"App.{field} = append(App.{field}, {name})\n"
        for field, value in (("Entities", "ovid.Entity"), ("Tasks", "&ovid.Task"),
                             ("Checks", "ovid.Invariant"))
        for name in re.findall(rf"^var (\w+) = {value}", code, re.M)) + "}\n"


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    parent = tmp_path_factory.mktemp("page")
    check(parent, support.OVID, "new", "bank", "--go")
    backend, *calls = of_client = blocks_of(TOPICS["clients"])
    first, *others = (each for each in blocks_of(MANUAL) if each not in of_client)
    assert first == (parent / "bank/entities/account.go").read_text()
    tests = [each for each in others if each.startswith("func Test")]
    code = [each for each in others if each not in tests]
    code.append(declarations_in("".join(code) + MIRROR))
    (parent / "bank/backend").mkdir()
    for name, text in {"entities/page.go": as_file("entities", code), "entities/mirror.go": MIRROR,
                       "entities/page_test.go": as_file("entities", tests),
                       "backend/main.go": backend, "backend/page.go": as_file("main", calls),
                       "backend/page_test.go": CLIENT_TEST}.items():
        (parent / "bank" / name).write_text(text)
    return parent / "bank"


def test_the_unit_tests_of_the_page_pass(project):
    output = check(project, "go", "test", "-trimpath", "-vet=off", "-v", "./entities")
    assert output.count("--- PASS") == MANUAL.count("\nfunc Test")


def test_the_back_end_calls_a_box_and_each_argument_arrives_exactly(project):
    check(project, "go", "build", "-trimpath", "-buildvcs=false", "-o", "bank")
    with Service({"name": "bank", "boxes": {"a": "127.0.0.1:5311"},
                  "agents": {"bank": {"type": f"worker:{project / 'bank'}", "replicas": 1}},
                  "gateways": {"web": {"protocol": "http", "to": "bank",
                                       "listen": {"a": "127.0.0.1:8081"}}}}) as service:
        service.start_all()
        check(project, "go", "test", "-trimpath", "-vet=off", "./backend")
        output = check(project, "go", "run", "-trimpath", "./backend")
        assert f"$ go run ./backend\n{output}```" in MANUAL
        separate = (project / "backend").rename(project.parent / "backend")
        (separate / "go.mod").write_text("module example.com/backend\ngo 1.19\n" +
                                         re.search(r"^require \([^`]*", MANUAL, re.M)[0])
        check(separate, "go", "run", "-trimpath", ".")
