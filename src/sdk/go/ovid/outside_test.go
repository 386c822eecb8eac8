package ovid

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

type Bank interface {
	Charge(context.Context, int) (string, error)
	Note(context.Context, []string) error
}

type FakeBank struct {
	Fake
	Limit, Moved int
	Notes        []string
}

func (b *FakeBank) Charge(_ context.Context, cents int) (string, error) {
	switch b.Moved += cents; {
	case cents < 0:
		panic("a negative amount")
	case cents == 7:
		return fmt.Sprint(b.Rand().Intn(3), b.Rand().Intn(4), b.Now().Unix()), nil
	case cents > b.Limit:
		return "", errors.New("over the limit")
	}
	return "receipt", nil
}

func (b *FakeBank) Note(_ context.Context, notes []string) error { b.Notes = notes; return nil }

type realBank struct{ Bank }

func (realBank) Charge(context.Context, int) (string, error) { return "real", nil }

var (
	dials int
	bank  = &Outside[Bank]{Fake: &FakeBank{Limit: 100}, Real: func() (Bank, error) {
		if dials++; dials == 1 {
			return nil, errors.New("no route")
		}
		return realBank{}, nil
	}}
	unlisted = &Outside[Bank]{Fake: &FakeBank{}, Real: bank.Real}
)

func Charge(b Bank, ctx context.Context, cents int) (string, error) { return b.Charge(ctx, cents) }

var pay = &Task[string, string]{
	Name: "pay", Timeout: time.Second, Attempts: 2, Uses: []AnyOutside{bank},
	Func: func(ctx context.Context, attempt Attempt, how string) (string, error) {
		switch how {
		case "unlisted":
			defer func() { _ = recover() }()
			return Use(ctx, unlisted, Bank.Charge, 1)
		case "background":
			return Use(context.Background(), bank, Bank.Charge, 1)
		case "function":
			return Use(ctx, bank, Charge, 1)
		case "endless":
			for {
				_, _ = Use(ctx, bank, Bank.Charge, 1)
			}
		case "unstorable":
			return "", Do(ctx, bank, Bank.Note, []string{"\xff"})
		case "refuse":
			return "", Refused("no")
		case "panic":
			_, _ = Use(ctx, bank, Bank.Charge, 1)
			panic("boom")
		case "both":
			notes := []string{fmt.Sprint(attempt.TaskID, "#", attempt.Number)}
			_, _ = Do(ctx, bank, Bank.Note, notes), Sleep(ctx, time.Hour)
			notes[0] = "aliased"
		}
		return Use(ctx, bank, Bank.Charge, map[string]int{
			"both": 5, "negative": -1, "draw": 7, "much": 101}[how])
	},
}

type Bill struct{ Status string }

func (b *Bill) Pay(ctx *Context, args addArgs) error {
	started := Run(ctx, pay, args.Item)
	Then(started, (*Bill).Paid)
	Otherwise(started, (*Bill).Unpaid)
	return nil
}

func (b *Bill) Paid(_ *Context, receipt string) error   { b.Status = receipt; return nil }
func (b *Bill) Unpaid(_ *Context, reason Refused) error { b.Status = string(reason); return nil }

var bills = &App{
	Entities: []Entity{{Type: Bill{}, Public: []any{(*Bill).Pay}}},
	Tasks:    []AnyTask{pay},
	Checks: []Check{Invariant("report", func(w *World) error {
		b := FakeState[FakeBank](w)
		return errors.New(fmt.Sprint(b.Limit, b.Moved, Calls(w, (*Bill).Pay)))
	})},
	Workload: func(c *Caller) {
		Call(c.WithIdempotencyKey("once"), (*Bill).Pay, c.Unique(), addArgs{})
		Call(c, (*Bill).Pay, c.Unique(), addArgs{})
	},
}

func expectReply(t *testing.T, line string, want ...string) {
	t.Helper()
	var req request
	if err := json.Unmarshal([]byte(line), &req); err != nil {
		t.Fatal(line, err)
	}
	var got *reply
	must(compile(bills, 1)).answer(context.Background(), &req, func(rep *reply) { got = rep })
	expect(t, line, got, want...)
}

func payRequest(kind, how, more string) string {
	return fmt.Sprintf(`{"type":%q,"name":"pay","task_id":"t","attempt":2,"arguments":%q%s}`,
		kind, `["`+how+`"]`, more)
}

func TestAnAttemptRecordsEachCallWithTheStateAfterIt(t *testing.T) {
	before := dials
	expect(t, "hello", must(compile(bills, 1)).hello(&request{Features: []string{taskLimits}}),
		`"uses":["FakeBank"]`)
	expectReply(t, payRequest("attempt", "both", ""), `"result":""receipt""`,
		`"Moved":0,"Notes":["t#2"]}","fake":"FakeBank","request":"Note(["t#2"])","reply":"ok"`,
		`"Moved":5,"Notes":["t#2"]}","fake":"FakeBank","request":"Charge(5)","reply":""receipt""`,
		"!mistake", "!used_time")
	expectReply(t, payRequest("attempt", "much", `,"fakes":{"FakeBank":"{\"Moved\":1}"}`),
		`"error":"over the limit"`, `"Moved":102`, `"reply":"error: over the limit"`, "!mistake")
	expectReply(t, payRequest("attempt", "panic", ""), `"panic: boom"`, `"Moved":1`, "!mistake")
	expectReply(t, payRequest("attempt", "draw", `,"choices":[2,1],"unix_time":9`),
		`"result":""2 1 9""`, `"used_time":true,"choices":[3,4]`)
	expectReply(t, payRequest("fake", "both", ""), "needs Ovid 0.6.0")
	if dials != before {
		t.Error("a test has created the real client")
	}
}

func TestMistakesFailTheTest(t *testing.T) {
	for how, want := range map[string]string{
		"unlisted":   "not in the Uses of task pay",
		"background": "a context that derives from its own",
		"function":   "expected a method expression",
		"endless":    "over 1000 calls",
		"unstorable": "not valid UTF-8",
		"negative":   "FakeBank.Charge(-1): a negative amount",
	} {
		if err := billWith(t, how).LostAttempt(pay, 0); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", how, err)
		}
	}
	expectReply(t, payRequest("attempt", "much", `,"fakes":{"FakeBank":"{\"Gone\":1}"}`),
		`"mistake":"FakeBank.Charge(101): cannot read the state`)
}

func TestABoxCreatesTheRealClientUntilThatSucceeds(t *testing.T) {
	dials, bank.client = 0, nil
	expectReply(t, payRequest("task", "much", ""), "no route")
	for i := 0; i < 2; i++ {
		expectReply(t, payRequest("task", "much", ""), `"result":""real""`, "!calls")
	}
	if dials != 2 {
		t.Errorf("%d dials", dials)
	}
}

func TestInvalidUses(t *testing.T) {
	for want, edit := range map[string]func(*Task[string, string]){
		"both Fake and Uses": func(task *Task[string, string]) {
			task.Fake = func(*Rand, Attempt, string) (string, error) { return "", nil }
		},
		"one initial state": func(task *Task[string, string]) { task.Uses = []AnyOutside{bank, unlisted} },
		"has a nil":         func(task *Task[string, string]) { task.Uses = []AnyOutside{nil} },
		"embeds ovid.Fake": func(task *Task[string, string]) {
			task.Uses = []AnyOutside{&Outside[Bank]{Real: bank.Real, Fake: &realBank{}}}
		},
	} {
		task := *pay
		edit(&task)
		if _, err := compile(&App{Tasks: []AnyTask{&task}}, 1); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestChecksReadFakesAndTheCallsOfEarlierCode(t *testing.T) {
	expectReply(t, `{"type":"check"}`, `"error":"100 0 []"`, `"read":["fakes","calls"]`,
		`"calls_read":[{"entity_type":"Bill","method":"pay","refused":false}]`)
	const call = `{"entity_type":"Bill","entity_key":"a","result":"3","method":`
	expectReply(t, `{"type":"check","world":{
		"fakes":[{"entity_type":"FakeBank","state":"{\"Limit\":1,\"Moved\":2}"}],
		"calls":[`+call+`"pay","arguments":"[1,2,3]"},`+call+`"pay","arguments":"[\"x\"]"},`+
		call+`"gone","arguments":"[]"}]}}`, `"error":"1 2 [{a { 2} {} } {a {x 0} {} }]"`)
}

func TestOnlyTheKeyedCallHasAnIdempotencyKey(t *testing.T) {
	expectReply(t, `{"type":"workload","caller":1,"round":1}`,
		`"1.1.1","method":"pay","arguments":"["",0]","idempotency_key":"once"}`,
		`"1.1.2","method":"pay","arguments":"["",0]"}`)
}

func billWith(t *testing.T, payments ...string) *Sandbox[Bill] {
	s := NewSandbox(bills, "a", Bill{})
	for _, how := range payments {
		if err := s.Step(func(b *Bill, ctx *Context) error { return b.Pay(ctx, addArgs{Item: how}) }); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestASandboxRepeatsCutsOffAndDelaysAttempts(t *testing.T) {
	s := billWith(t, "both", "both", "much", "refuse")
	after := func(err error, want string) {
		t.Helper()
		b := FakeState[FakeBank](s.World)
		got := fmt.Sprintln(b.Moved, b.Notes, len(Tasks(s.World, pay)), s.State.Status, err)
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %swant %s", got, want)
		}
	}
	after(s.LateAttempt(pay, 0), "0 [] 4  task pay has 0 ended runs")
	after(s.CutOffAttempt(pay, 0, 3), "0 [] 4  task pay makes 2 calls")
	after(s.CutOffAttempt(pay, 0, -1), "0 [] 4  cannot cut")
	after(s.CutOffAttempt(pay, 0, 0), "0 [] 4  <nil>")
	after(s.CutOffAttempt(pay, 0, 1), "0 [Bill/a/1#2] 4  <nil>")
	after(s.LostAttempt(pay, 0), "5 [Bill/a/1#3] 4  <nil>")
	after(s.Attempt(pay, 0), "10 [Bill/a/1#4] 3 receipt <nil>")
	after(s.LateAttempt(pay, 0), "15 [Bill/a/1#5] 3 receipt <nil>")
	after(s.Step(func(_ *Bill, ctx *Context) error { CancelTask(ctx, pay, "both"); return nil }), "15")
	after(s.LateAttempt(pay, 1), "20 [Bill/a/2#1] 2 receipt <nil>")
	SetFake(s, FakeBank{Limit: 1})
	if err := s.Attempt(pay, 0); !errors.Is(err, ErrAttemptFailed) {
		t.Error(err)
	}
	after(s.Attempt(pay, 0), "202 [] 1 gave up after 2 failed attempts: over the limit the attempt has")
	after(s.Attempt(pay, 0), "202 [] 0 no <nil>")
}
