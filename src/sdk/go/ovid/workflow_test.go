package ovid

// test/system/libraries has the cases that all languages share. These are Go's own.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A Job is a workflow whose body each test replaces.
type Job struct {
	Workflow[string]
	Status string `json:"status"`
}

var body atomic.Value // A goroutine that was left blocked has read it without a later handover.

func (j *Job) Work(ctx *WorkflowContext, _ addArgs) (string, error) {
	return "done", body.Load().(func(*Job, *WorkflowContext) error)(j, ctx)
}

func (j *Job) Nudge(_ *SignalContext, args addArgs) (int, error) { return args.Count, nil }

type Clock struct{}

func (*Clock) Reset(*Context, addArgs) error { return nil }
func (*Clock) Read(*Context, None) (time.Time, error) {
	return time.Unix(0, 0).In(time.FixedZone("ship", 3600)), nil
}

var shaky = &Task[None, bool]{Name: "shaky", Timeout: time.Second, Attempts: 1,
	Func: func(context.Context, Attempt, None) (bool, error) { return true, nil }}

var jobs = &App{
	Entities: []Entity{{Type: Job{}, Public: []any{(*Job).Work, (*Job).Nudge}}, {Type: Clock{}}},
	Tasks:    []AnyTask{price, shaky, wait},
	Workload: func(c *Caller) {
		Ask(c, (*Job).Work, "a", addArgs{Item: "tea"})
		Signal(c, (*Job).Nudge, "a", addArgs{Count: 2})
		Ask(c, (*Job).Cancel, "a", None{})
		Ask(c, (*Job).Result, "a", None{})
	},
}

func startJob(f func(*Job, *WorkflowContext) error) (*Sandbox[Job], error) {
	body.Store(f)
	s := NewSandbox(jobs, "k", Job{})
	return s, Start(s, (*Job).Work, addArgs{})
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func replyFrom(p *program, req request) (rep *reply) {
	p.answer(context.Background(), &req, func(sent *reply) { rep = sent })
	return rep
}

// nextLine returns the place of the line after the call.
func nextLine() string {
	_, _, line, _ := runtime.Caller(1)
	return fmt.Sprintf("(workflow_test.go:%d)", line+1)
}

func TestDeferredFunctionsChangeNothingUntilTheFunctionReturns(t *testing.T) {
	var mutex sync.Mutex
	s, err := startJob(func(j *Job, ctx *WorkflowContext) error {
		mutex.Lock()
		defer func() {
			Send(ctx, (*Clock).Reset, "c", addArgs{Count: ctx.Rand().Intn(1)})
			ctx.Logf(Info, "bye at %v", ctx.Elapsed())
			j.Status = "cleaned"
			mutex.Unlock()
		}()
		defer func() { _ = recover() }()
		var receipt *int
		defer func() { *receipt++ }() // This panics while the goroutine ends.
		defer func() { _ = ctx.Sleep(time.Second) }()
		j.Status = "open"
		err := ctx.Sleep(time.Second)
		receipt = new(int)
		return err
	})
	succeed(t, err, s.Advance(time.Second))
	if s.State.Status != "open" || len(s.Log)+len(Messages(s.World, (*Clock).Reset)) > 0 {
		t.Fatal(s.State, s.Log)
	}
	succeed(t, s.Advance(time.Second))
	if s.State.Status != "cleaned" || fmt.Sprint(s.Log) != "[bye at 2s]" || s.State.IsOpen() ||
		len(Messages(s.World, (*Clock).Reset)) != 1 {
		t.Fatal(s.State, s.Log)
	}
}

func TestAnAnswerAndTheOutcomeKeepTheKindOfARefusal(t *testing.T) {
	for _, kind := range []error{ErrTimedOut, ErrCancelled} {
		s, err := startJob(func(_ *Job, ctx *WorkflowContext) error {
			_, err := Ask(ctx, (*Job).Work, "child", addArgs{}).Await(ctx)
			return err
		})
		succeed(t, err, s.Answer((*Job).Work, "child", kind))
		if _, err := s.State.Outcome(); !errors.Is(err, kind) || !IsRefused(err) {
			t.Error(kind, err)
		}
	}
}

func TestSucceededDoesNotReadAGaveUp(t *testing.T) {
	for _, awaits := range []bool{false, true} {
		s, err := startJob(func(_ *Job, ctx *WorkflowContext) error {
			h := Run(ctx, shaky, None{})
			if ok, _ := h.Succeeded(ctx); !ok && awaits {
				_, _ = h.Await(ctx)
			}
			return nil
		})
		succeed(t, err)
		err = s.GiveUp(shaky, 0, "down")
		if awaits != (err == nil) || !awaits && !strings.Contains(err.Error(), "may have happened") {
			t.Error(awaits, err)
		}
	}
}

func TestMistakesOfAWorkflowFailItsStep(t *testing.T) {
	type job = func(*Job, *WorkflowContext) error
	recovering := func(f func(*WorkflowContext)) job {
		return func(_ *Job, ctx *WorkflowContext) error {
			defer func() { _ = recover() }()
			f(ctx)
			return nil
		}
	}
	released := make(chan None)
	for _, c := range []struct {
		want string
		body job
	}{
		{"panic: bug", func(_ *Job, ctx *WorkflowContext) error {
			defer func() { _, _ = Run(ctx, price, "refund").Await(ctx) }()
			panic("bug")
		}},
		{"a signal needs a timeout", recovering(func(ctx *WorkflowContext) {
			_, _ = Receive(ctx, (*Job).Nudge, NoTimeout)
		})},
		{"awaits after a panic", func(_ *Job, ctx *WorkflowContext) error {
			defer func() { _, _ = recover(), ctx.Sleep(1) }()
			panic("bug")
		}},
		{"panic: no", func(*Job, *WorkflowContext) error { panic(Refused("no")) }},
		{"a value of type ovid.hostile", func(*Job, *WorkflowContext) error { panic(hostile(nil)) }},
		{"runtime.Goexit", func(*Job, *WorkflowContext) error { runtime.Goexit(); return nil }},
		{"Job.Work: not yet", func(*Job, *WorkflowContext) error { return ErrNotYet }},
		{"handle ovid.GaveUp", func(*Job, *WorkflowContext) error { return fmt.Errorf("x: %w", GaveUp("")) }},
		{"in another goroutine (workflow_test.go:", func(_ *Job, ctx *WorkflowContext) error {
			done := make(chan error)
			go func() { done <- ctx.Sleep(1) }()
			<-done
			return nil
		}},
		{"in another goroutine", recovering(func(ctx *WorkflowContext) {
			var group sync.WaitGroup
			group.Add(1)
			go func() {
				defer group.Done()
				for ctx.Sleep(1) != nil {
				}
			}()
			group.Wait()
			_ = ctx.Sleep(1)
		})},
		{"blocks or sleeps (workflow_test.go:", recovering(func(*WorkflowContext) { <-released })},
		{"blocks or sleeps (workflow_test.go:", recovering(func(ctx *WorkflowContext) {
			for {
				time.Sleep(100 * time.Millisecond)
				_ = ctx.Key() // This ends the goroutine after the step.
			}
		})},
		{"is a zero value", recovering(func(ctx *WorkflowContext) { _, _ = Started[int]{}.Await(ctx) })},
		{"not valid UTF-8", recovering(func(ctx *WorkflowContext) { Run(ctx, price, "\xff") })},
		{"Job.Status", func(j *Job, ctx *WorkflowContext) error { j.Status = "\xff"; return ctx.Sleep(1) }},
		{"is a query", recovering(func(ctx *WorkflowContext) { Tell(ctx, (*Job).Result, "a", None{}) })},
		{"at least one handle", recovering(func(ctx *WorkflowContext) { _, _ = ctx.First(1) })},
		{"100 years", recovering(func(ctx *WorkflowContext) { _ = ctx.Sleep(NoTimeout) })},
		{"was not returned", recovering(func(ctx *WorkflowContext) { _, _ = Restart(ctx, (*Job).Work, addArgs{}) })},
		{"awaits after ovid.Restart", recovering(func(ctx *WorkflowContext) {
			_, _ = Restart(ctx, (*Job).Work, addArgs{})
			_ = ctx.Sleep(1)
		})},
		{"called directly", func(j *Job, _ *WorkflowContext) error { _, err := j.Cancel(nil, None{}); return err }},
	} {
		s, err := startJob(c.body)
		if !strings.Contains(fmt.Sprint(err), c.want) || IsRefused(err) || s.Exists {
			t.Errorf("%v lacks %q", err, c.want)
		}
	}
	close(released)
	expectNoReplay(t)
}

func expectNoReplay(t *testing.T) {
	dump := make([]byte, 1<<20)
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		if all := string(dump[:runtime.Stack(dump, true)]); !strings.Contains(all, "runFunction") {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(all)
		}
	}
}

func TestAWaitingWorkflowHasNoGoroutine(t *testing.T) {
	s, err := startJob(func(_ *Job, ctx *WorkflowContext) error {
		if err := ctx.Sleep(0); err != nil {
			return err
		}
		_, err := Restart(ctx, (*Job).Work, addArgs{})
		return err
	})
	if succeed(t, err, s.Advance(200*time.Millisecond)); !s.State.IsOpen() {
		t.Error("it has ended")
	}
	expectNoReplay(t)
}

func TestAwaitsHaveTheirTypesAndNameTheirLines(t *testing.T) {
	var place string
	s, err := startJob(func(j *Job, ctx *WorkflowContext) error {
		cents, date := Run(ctx, price, "tea"), Ask(ctx, (*Clock).Read, "c", None{})
		reset, nudged := Call(ctx, (*Clock).Reset, "c", addArgs{}), Signal(ctx, (*Job).Nudge, "o", addArgs{})
		cancelled, child := Ask(ctx, (*Job).Cancel, "o", None{}), Ask(ctx, (*Job).Work, "o", addArgs{})
		place = nextLine()
		first, _ := ctx.First(time.Minute, cents, date)
		err := ctx.Gather(cents, date, reset, nudged, cancelled, child)
		j.Status = fmt.Sprint(first, must(cents.Await(ctx))+1, must(date.Await(ctx)).Location(),
			must(nudged.Await(ctx)), must(cancelled.Await(ctx)), errors.Is(err, ErrCancelled))
		return ctx.SleepUntil(time.Unix(90, 0))
	})
	if want := "the task price or Clock/c/read for 60 s " + place; s.Awaited != want {
		t.Errorf("%v: %q is not %q", err, s.Awaited, want)
	}
	expect(t, "a wrong type", fmt.Sprint(s.Answer((*Clock).Read, "c", 1)), "expected time.Time")
	expect(t, "a wrong key", fmt.Sprint(s.Answer((*Clock).Reset, "d", nil)), "Clock/c/reset")
	succeed(t, s.Advance(30*time.Second), s.Answer((*Clock).Read, "c", must(new(Clock).Read(nil, None{}))),
		Finish(s, price, 0, 7), s.Answer((*Clock).Reset, "c", nil), s.Answer((*Job).Nudge, "o", true),
		s.Answer((*Job).Cancel, "o", false), s.Answer((*Job).Work, "o", ErrCancelled))
	if s.State.Status != "1 8 ship true false true" || !strings.HasPrefix(s.Awaited, "60 s") {
		t.Error(s.State.Status, s.Awaited)
	}
}

func TestASleepDoesNotEndBeforeADateWithNanoseconds(t *testing.T) {
	due := time.Unix(90, 400)
	s, err := startJob(func(j *Job, ctx *WorkflowContext) error {
		err := ctx.SleepUntil(due)
		j.Status = fmt.Sprint(ctx.Now().Before(due))
		return err
	})
	succeed(t, err, s.Advance(2*time.Minute))
	expect(t, "an early end", s.State.Status, "false")
}

func TestTheErrorsOfAwaitsMayBeWrapped(t *testing.T) {
	s, err := startJob(func(j *Job, ctx *WorkflowContext) error {
		var lost GaveUp
		if _, err := Run(ctx, shaky, None{}).Await(ctx); errors.As(err, &lost) && !IsRefused(err) {
			j.Status = string(lost)
		}
		_, err := Receive(ctx, (*Job).Nudge, time.Second)
		return fmt.Errorf("no nudge: %w", err)
	})
	succeed(t, err, s.GiveUp(shaky, 0, "down"), s.Advance(time.Second))
	if _, err := s.State.Outcome(); !errors.Is(err, Refused("timed out waiting for the signal nudge")) ||
		s.State.Status != "the task shaky: gave up after 1 failed attempt: down" {
		t.Error(err, s.State.Status)
	}
}

func TestTheTaskOfAWorkflowKeepsTheLocationOfATime(t *testing.T) {
	s, err := startJob(func(_ *Job, ctx *WorkflowContext) error {
		return ctx.Gather(Run(ctx, wait, time.Unix(0, 0).In(berlin)))
	})
	if succeed(t, err); Tasks(s.World, wait)[0].Args.Location().String() != "Europe/Berlin" {
		t.Error(Tasks(s.World, wait))
	}
}

func TestATestCannotChangeAWorkflowsFields(t *testing.T) {
	s, err := startJob(func(_ *Job, ctx *WorkflowContext) error { return ctx.Sleep(time.Second) })
	succeed(t, err, s.Step(func(*Job, *Context) error { return nil }))
	err = s.Step(func(j *Job, _ *Context) error { j.Status = "changed"; return nil })
	if expect(t, "a step", fmt.Sprint(err), "a query of Job has changed"); !s.State.IsOpen() {
		t.Error("it has lost its journal")
	}
}

func TestAChecksumSurvivesANewFieldAndTheOrderOfAMap(t *testing.T) {
	type before struct{ Sizes map[string]int }
	type after struct {
		Note  string
		Sizes map[string]int
	}
	sum := func(args any) uint32 {
		return checksumOf(new(encoder).checkedText(parametersOf(args), args, nil))
	}
	sizes := map[string]int{"a": 1, "b": 2, "c": 3, "d": 4}
	if old := sum(before{sizes}); old != sum(after{"", sizes}) || old == sum(after{"new", sizes}) {
		t.Error("the checksum must depend on the values only")
	}
}

func TestUpgradeAlsoEditsTheFieldsOfARestart(t *testing.T) {
	body.Store(func(j *Job, ctx *WorkflowContext) error { j.Status += "+"; return ctx.Sleep(1) })
	p := must(compile(&App{Version: 2, Entities: []Entity{{Type: Job{},
		Upgrade: func(state map[string]any, _ int) error {
			state["status"] = state["phase"]
			delete(state, "phase")
			return nil
		}}}}, 1))
	stored := item{EntityType: "Job", Method: "nudge", Arguments: "[]", StateVersion: 1,
		State: `{"phase":"a+","#workflow":{"format":1,"arguments":[],"version":1,"awaits":1,` +
			`"fields":{"phase":"a"},"journal":[{"kind":"sleep"}]}}`}
	expect(t, "decode", replyFrom(p, request{Type: "decode", item: stored}), "!error")
	expect(t, "signal", replyFrom(p, request{Type: "handle", item: stored}),
		`"fields":{"status":"a"}`, `"status":"a+"`, "!phase")
	stored.State = `{"phase":"","#workflow":{"format":1,"signals":[{"name":"nudge","value":"x"}]}}`
	expect(t, "queued", replyFrom(p, request{Type: "decode", item: stored}), "a queued value of Job.Nudge")
}

func TestChecksWorkloadsAndTheDescriptionKnowWorkflows(t *testing.T) {
	app := *jobs
	app.Checks = []Check{Invariant("report", func(w *World) error {
		all := Entities[Job](w)
		result, _ := all["a"].Outcome()
		_, err := all["none"].Outcome()
		return errors.New(fmt.Sprintln(result, all["a"].IsOpen(), all["b"].IsOpen(), err,
			Signals(w, (*Job).Nudge), len(Results(w, (*Job).Work)), fmt.Sprint(w.Pending())))
	})}
	p := must(compile(&app, 1))
	expect(t, "check", replyFrom(p, request{Type: "check", World: map[string][]item{
		"entities": {
			{EntityType: "Job", EntityKey: "a", State: `{"#workflow":{"format":1,"end":{"result":"ok"}}}`},
			{EntityType: "Job", EntityKey: "b", State: `{"#workflow":{"format":1,"arguments":[]}}`}},
		"calls": {{EntityType: "Job", EntityKey: "b", Method: "nudge", Arguments: `["",2]`, Result: "true"},
			{EntityType: "Job", EntityKey: "b", Method: "work", Arguments: `[""]`, Result: "null"}},
		"timers": {{EntityType: "Job", Method: "#forget"}}}}), "ok false true not yet [{b { 2} true }] 1 0 0 0")
	expect(t, "workload", replyFrom(p, request{Type: "workload"}), `"work","arguments":"["tea",0]"`,
		`"nudge","arguments":"["",2]"`, `"cancel","arguments":"[]"`, `"result","arguments":"[]"`)
	expect(t, "description", p.describedTypes[0], `"workflow":true`, `"name":"#reply"`,
		`"result":{"type":"null"},"starts_workflow":true`, `{"type":"boolean"},"stored_name":"nudge"`,
		`{"type":"string"},"stored_name":"result"`)
	expect(t, "context", replyFrom(p, request{Type: "decode_arguments",
		item: item{EntityType: "Job", Method: "#reply", Context: `[0,"price"]`}}), "!error")
}

type (
	withFunction struct{ Workflow[int] }
	noFunction   struct{ Workflow[int] }
	twoFunctions struct{ withFunction }
	withHandler  struct{ withFunction }
	ownCancel    struct{ withFunction }
	otherResult  struct{ Workflow[int] }
	noResult     struct{ Workflow[None] }
	notEmbedded  struct{}
	ownResult    struct {
		withFunction
		Result int
	}
	withTable struct {
		withFunction
		Rows Table[int, int]
	}
)

func (*withFunction) Go(*WorkflowContext, None) (int, error)   { return 0, nil }
func (*twoFunctions) Help(*WorkflowContext, None) (int, error) { return 0, nil }
func (*withHandler) Edit(*Context, None) error                 { return nil }
func (*ownCancel) Cancel(*Context, None) (bool, error)         { return true, nil }
func (*otherResult) Go(*WorkflowContext, None) (string, error) { return "", nil }
func (*noResult) Go(*WorkflowContext, None) error              { return nil }
func (*notEmbedded) Go(*WorkflowContext, None) (int, error)    { return 0, nil }

func TestInvalidWorkflows(t *testing.T) {
	for want, entity := range map[string]Entity{
		"needs one exported method":       {Type: noFunction{}},
		"a helper must be unexported":     {Type: twoFunctions{}},
		"only a query takes":              {Type: withHandler{}},
		"ownCancel.Cancel hides":          {Type: ownCancel{}},
		"ownResult.Result hides":          {Type: ownResult{}},
		"embed ovid.Workflow[string]":     {Type: otherResult{}},
		"returns (R, error)":              {Type: noResult{}},
		"embed ovid.Workflow[R]":          {Type: notEmbedded{}},
		"cannot have a table":             {Type: withTable{}},
		"Retention is -1ns":               {Type: withFunction{}, Retention: -1},
		"a Retention, but is not a workf": {Type: Clock{}, Retention: 1},
	} {
		if _, err := compile(&App{Entities: []Entity{entity}}, 1); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
}

// Pinned has no fields, and restarts once.
type Pinned struct{ Workflow[None] }

type pinnedArgs struct {
	Whole  int64          `json:"whole"`
	Reals  []float64      `json:"reals"`
	Text   string         `json:"text"`
	Counts map[string]int `json:"counts"`
	Names  map[int]string `json:"names"`
	Time   *time.Time     `json:"time"`
	Items  []addArgs      `json:"items"`
}

func (*Pinned) Go(ctx *WorkflowContext, args addArgs) (None, error) {
	if args.Count == 0 {
		return Restart(ctx, (*Pinned).Go, addArgs{Count: 1})
	}
	date := time.Date(2026, 7, 1, 2, 3, 4, 5e6, time.FixedZone("", 7200))
	for _, args := range []pinnedArgs{
		{Whole: -1 << 53, Reals: []float64{1, 0.1, math.Copysign(0, -1), 1e21, 1e-7}},
		{Text: "é€😀<\"\n\u2028"},
		{Counts: map[string]int{"é": 1, "a": 2}, Names: map[int]string{10: "x", 9: "y"}},
		{Time: &date},
		{Items: []addArgs{{Item: "tea"}, {Item: "pie", Count: 2}}},
	} {
		Tell(ctx, (*Pinned).Note, "p", args)
	}
	return None{}, ctx.Sleep(time.Second)
}

func (*Pinned) Note(*SignalContext, pinnedArgs) (None, error) { return None{}, nil }

func pinnedRecord(t *testing.T) *record {
	app := &App{Entities: []Entity{{Type: Pinned{}, Public: []any{(*Pinned).Go}}}}
	s := NewSandbox(app, "k", Pinned{})
	succeed(t, Start(s, (*Pinned).Go, addArgs{}))
	return s.State.record
}

func TestTheChecksumsOfStoredJournalsStayTheSame(t *testing.T) {
	var sums []uint32
	for _, each := range pinnedRecord(t).Journal[:5] {
		sums = append(sums, each.Sum)
	}
	want := []uint32{2800066473, 3604514958, 402969322, 475673240, 145934797}
	if !reflect.DeepEqual(sums, want) {
		t.Fatal(sums)
	}
}

func TestARestartWithoutFieldsStoresNone(t *testing.T) {
	if fields := pinnedRecord(t).Fields; len(fields) > 0 {
		t.Fatal(string(fields))
	}
}

func TestASignalHasNoRandomNumbers(t *testing.T) {
	if _, ok := typeOf[*SignalContext]().MethodByName("Rand"); ok {
		t.Fatal("a SignalContext has Rand")
	}
}

// replyInBox starts the workflow as the worker of a box does.
func replyInBox(f func(*Job, *WorkflowContext) error) *reply {
	body.Store(f)
	return stepInBox(item{Method: "work", Arguments: "[]"})
}

func stepInBox(event item) *reply {
	p := must(compile(jobs, 1))
	p.isWorker, event.EntityType, event.EntityKey = true, "Job", "k"
	return replyFrom(p, request{Type: "handle", item: event})
}

func TestOnlyTheFunctionsGoroutineMayUseTheContextInABox(t *testing.T) {
	elsewhere := func(isMarked bool) func(*Job, *WorkflowContext) error {
		return func(_ *Job, ctx *WorkflowContext) error {
			done := make(chan error)
			go func() {
				debug.SetPanicOnFault(isMarked || debug.SetPanicOnFault(false))
				done <- ctx.Sleep(1)
			}()
			return <-done
		}
	}
	expect(t, "another one", replyInBox(elsewhere(false)), "in another goroutine (workflow_test.go:")
	expect(t, "a marked one", replyInBox(elsewhere(true)), "in another goroutine")
	_, err := startJob(elsewhere(true))
	expect(t, "a marked one in a test", fmt.Sprint(err), "in another goroutine")
	expect(t, "its own without the mark", replyInBox(func(_ *Job, ctx *WorkflowContext) error {
		debug.SetPanicOnFault(false)
		return ctx.Sleep(1)
	}), "!error")
}

func TestALostOutcomeHasItsLineAndRepeatsNoLog(t *testing.T) {
	var place string
	rep := replyInBox(func(_ *Job, ctx *WorkflowContext) error {
		ctx.Logf(Info, "once")
		place = nextLine()
		Run(ctx, price, "tea")
		return nil
	})
	if expect(t, "unread", rep, "the task price "+place+" would be lost"); len(rep.Log) != 1 {
		t.Error(rep.Log)
	}
	runs := 0
	sleeper := func(_ *Job, ctx *WorkflowContext) error {
		place = nextLine()
		Run(ctx, price, "tea")
		err := ctx.Sleep(1)
		ctx.Logf(Info, "once")
		runs++
		Run(ctx, price, fmt.Sprint(runs))
		return err
	}
	asleep := replyInBox(sleeper)
	rep = stepInBox(item{Method: timeoutMethod, Arguments: asleep.Timers[0].Arguments,
		State: asleep.State, StateVersion: 1})
	if expect(t, "old", rep, "the task price "+place+" would be lost"); len(rep.Log) != 1 {
		t.Error(rep.Log)
	}
	expect(t, "not deterministic", replyInBox(func(_ *Job, ctx *WorkflowContext) error {
		runs++
		Run(ctx, price, fmt.Sprint(runs))
		return nil
	}), "the task price (workflow_test.go:", "would be lost", `!"state"`)
}

func TestAnErrorDuringACancellationHasThePlaceOfTheFunction(t *testing.T) {
	for want, fail := range map[string]func() error{
		"(in Job.Work, workflow_test.go:": func() error { return errors.New("boom") },
		"boom (workflow_test.go:":         func() error { panic("boom") },
	} {
		fail := fail
		asleep := replyInBox(func(_ *Job, ctx *WorkflowContext) error {
			if err := ctx.Sleep(time.Second); errors.Is(err, ErrCancelled) {
				return fail()
			}
			return nil
		})
		rep := stepInBox(item{Method: "cancel", Arguments: "[]", State: asleep.State, StateVersion: 1})
		if text := withPlace(rep.Error, rep.place); !strings.Contains(text, want) {
			t.Errorf("got %q; want %q in it", text, want)
		}
	}
}
