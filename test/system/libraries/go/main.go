// The application that the table's cases drive. ../python/subject.py explains the actions.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"ovid"
)

type Script [][]string

func text(word string) string {
	part, count, repeats := strings.Cut(word, "*")
	part = strings.ReplaceAll(part, "<broken>", "a\xffb")
	if repeats {
		return strings.Repeat(part, int(number(count)))
	}
	return part
}

func number(word string) float64 {
	value, err := strconv.ParseFloat(word, 64)
	if err != nil {
		os.Exit(2)
	}
	return value
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

type hostile struct{}

func (h hostile) Error() string                { panic(h) }
func (h hostile) MarshalJSON() ([]byte, error) { panic(h) }
func (*hostile) UnmarshalJSON([]byte) error    { return nil }

type ownCause struct{}

func (ownCause) Error() string   { return "down" }
func (e ownCause) Unwrap() error { return e }

func oddity(kind string) error {
	switch kind {
	case "exit":
		runtime.Goexit()
	case "nothing":
		panic(nil)
	case "value":
		panic(42)
	case "cycle":
		cycle := []any{nil}
		cycle[0] = cycle
		panic(cycle)
	}
	return map[string]error{"hostile": hostile{}, "own_cause": ownCause{}}[kind]
}

func common(action []string) (string, error) {
	switch action[0] {
	case "return":
		return text(action[1]), nil
	case "refuse":
		return "", fmt.Errorf("wrapped: %w", ovid.Refused(text(action[1])))
	case "fail":
		return "", errors.New(text(action[1]))
	case "throw":
		return "", oddity(action[1])
	case "not_yet":
		return "", ovid.ErrNotYet
	case "retry":
		var reason error
		if len(action) > 2 {
			reason = errors.New(text(action[2]))
		}
		return "", ovid.RetryAfter(seconds(number(action[1])), reason)
	}
	os.Exit(2)
	return "", nil
}

var gate = make(chan bool, 16)

func attempt(ctx context.Context, task ovid.Attempt, script Script) (result string, err error) {
	for _, action := range script {
		switch action[0] {
		case "identify":
			result = fmt.Sprint(task.TaskID, " ", task.Key, " ", task.Number)
		case "enter":
			<-gate
		case "open":
			gate <- true
		case "look":
			result = map[bool]string{true: "cancelled", false: "wanted"}[ctx.Err() != nil]
		case "sleep":
			select {
			case <-ctx.Done():
				result = "woken"
			case <-time.After(seconds(number(action[1]))):
				result = "slept"
			}
		default:
			if result, err = common(action); err != nil {
				return "", err
			}
		}
	}
	return result, nil
}

var perform = &ovid.Task[Script, string]{
	Name: "perform", Timeout: 600 * time.Second, Func: attempt,
	Fake: func(_ *ovid.Rand, task ovid.Attempt, script Script) (string, error) {
		return attempt(context.Background(), task, script)
	},
}

type Value struct {
	Number  float64  `json:"number"`
	Next    *Value   `json:"next,omitempty"`
	Foreign *hostile `json:"foreign,omitempty"`
}

var produce = &ovid.Task[string, *Value]{
	Name: "produce", Timeout: 600 * time.Second,
	Func: func(_ context.Context, _ ovid.Attempt, kind string) (*Value, error) {
		value := &Value{Number: 1.5}
		switch kind {
		case "nan", "inf":
			value.Number = number(kind)
		case "cycle":
			value.Next = value
		case "deep":
			for depth := 0; depth < 100_000; depth++ {
				value = &Value{Next: value}
			}
		case "foreign":
			value.Foreign = &hostile{}
		}
		return value, nil
	},
}

func echo[A any](task ovid.Task[A, string]) *ovid.Task[A, string] {
	task.Func = func(_ context.Context, _ ovid.Attempt, label A) (string, error) {
		return fmt.Sprint(label), nil
	}
	return limited(task)
}

func limited[A any](task ovid.Task[A, string]) *ovid.Task[A, string] {
	if os.Getenv("VARIANT") == "unlimited" {
		task.Attempts, task.GiveUpAfter = 0, 0
	}
	return &task
}

type Ledger interface {
	Add(ctx context.Context, entry string) error
	AddOnce(ctx context.Context, key string) error
}

type FakeLedger struct {
	ovid.Fake
	Entries []string        `json:"entries"`
	Keys    map[string]bool `json:"keys"`
}

func (l *FakeLedger) Add(_ context.Context, entry string) error {
	l.Entries = append(l.Entries, entry)
	if entry == "wrong" {
		panic("wrong entry")
	}
	if entry == "full" {
		return errors.New("full")
	}
	return nil
}

func (l *FakeLedger) AddOnce(_ context.Context, key string) error {
	if !l.Keys[key] {
		l.Keys[key] = true
		l.Entries = append(l.Entries, "once")
	}
	return nil
}

func realLedger() (Ledger, error) {
	os.Exit(2)
	return nil, nil
}

var ledger = &ovid.Outside[Ledger]{Real: realLedger, Fake: &FakeLedger{}}
var unlisted = &ovid.Outside[Ledger]{Real: realLedger, Fake: &FakeLedger{}}

func post(ctx context.Context, task ovid.Attempt, words string) (_ string, err error) {
	for _, word := range strings.Split(words, ",") {
		switch word {
		case "refuse", "fail":
			_, err = common([]string{word, "no"})
		case "once":
			err = ovid.Do(ctx, ledger, Ledger.AddOnce, task.TaskID)
		case "unlisted":
			func() {
				defer func() { _ = recover() }()
				_ = ovid.Do(ctx, unlisted, Ledger.Add, word)
			}()
		case "endless":
			for err == nil {
				err = ovid.Do(ctx, ledger, Ledger.AddOnce, word)
			}
		case "number":
			err = ovid.Do(ctx, ledger, Ledger.Add, fmt.Sprint(task.Number))
		default:
			err = ovid.Do(ctx, ledger, Ledger.Add, word)
		}
		if err != nil {
			return "", err
		}
	}
	return "posted", nil
}

type labelled = ovid.Task[string, string]

var tasks = map[string]*labelled{
	"charge": echo(labelled{Name: "charge", Timeout: seconds(5)}),
	"mail":   echo(labelled{Name: "mail", Timeout: seconds(5), Concurrency: 7, Attempts: 3}),
	"hold":   echo(labelled{Name: "hold", Timeout: seconds(5), GiveUpAfter: seconds(60)}),
	"ship": echo(labelled{Name: "ship", Timeout: seconds(0.25), Attempts: 1,
		GiveUpAfter: seconds(30.5)}),
	"post": limited(labelled{Name: "post", Timeout: seconds(5), Attempts: 2, Func: post,
		Uses: []ovid.AnyOutside{ledger}}),
}

var pack = echo(ovid.Task[map[string]int, string]{Name: "pack", Timeout: seconds(5)})

func items(word string) map[string]int {
	found := map[string]int{}
	for _, key := range strings.Split(word, ",") {
		found[key] = 1
	}
	return found
}

type Subject struct {
	Values
	Notes     []string          `json:"notes"`
	Reactions map[string]Script `json:"reactions"`
}

type Scripted struct {
	Script Script `json:"script"`
}

type Counted struct {
	Count int `json:"count"`
}

func (s *Subject) Act(ctx *ovid.Context, args Scripted) (string, error) {
	return s.perform(ctx, args.Script)
}

func (s *Subject) Peek(ctx *ovid.Context, args Scripted) (string, error) {
	return s.perform(ctx, args.Script)
}

func (s *Subject) Add(_ *ovid.Context, args Counted) (int, error) { return args.Count + 1, nil }

func (s *Subject) Ring(ctx *ovid.Context, label string) error {
	return s.react(ctx, fmt.Sprintf("ring %s at %g", label, ctx.Elapsed().Seconds()), label)
}

func (s *Subject) Chime(ctx *ovid.Context, label string) error {
	return s.react(ctx, fmt.Sprintf("chime %s at %g", label, ctx.Elapsed().Seconds()), label)
}

func (s *Subject) Done(ctx *ovid.Context, result, label string) error {
	return s.react(ctx, fmt.Sprintf("done %s: %s", label, result), label)
}

func (s *Subject) Failed(ctx *ovid.Context, reason ovid.Refused, label string) error {
	return s.react(ctx, fmt.Sprintf("failed %s: %s", label, reason), label)
}

func (s *Subject) Bare(_ *ovid.Context, result string) error {
	s.Notes = append(s.Notes, "bare: "+result)
	return nil
}

func timer(name string) func(*Subject, *ovid.Context, string) error {
	if name == "ring" {
		return (*Subject).Ring
	}
	return (*Subject).Chime
}

func (s *Subject) react(ctx *ovid.Context, note, label string) error {
	s.Notes = append(s.Notes, note)
	_, err := s.perform(ctx, s.Reactions[label])
	return err
}

func (s *Subject) perform(ctx *ovid.Context, script Script) (result string, err error) {
	for _, action := range script {
		switch action[0] {
		case "note":
			s.Notes = append(s.Notes, text(action[1]))
		case "read":
			result = strings.Join(append([]string{ctx.Key()}, s.Notes...), ",")
		case "clock":
			s.Notes = append(s.Notes, fmt.Sprintf("at %g", ctx.Elapsed().Seconds()))
		case "log":
			ctx.Logf(ovid.Info, "%s", text(action[1]))
		case "on":
			s.Reactions[action[1]] = append(s.Reactions[action[1]], action[2:])
		case "send":
			ovid.Send(ctx, (*Subject).Ring, text(action[1]), text(action[2]))
		case "after":
			ovid.After(ctx, seconds(number(action[1])), timer(action[2]), text(action[3]))
		case "cancel":
			cancel(ctx, action[1], action[2])
		case "run":
			run(ctx, action[1], action[2], action[3:])
		case "delete":
			ctx.Delete()
		default:
			if result, err = s.use(ctx, action, result); err != nil {
				return "", err
			}
		}
	}
	return result, nil
}

func cancel(ctx *ovid.Context, name, word string) {
	switch {
	case name == "pack":
		ovid.CancelTask(ctx, pack, items(word))
	case tasks[name] != nil:
		ovid.CancelTask(ctx, tasks[name], text(word))
	default:
		ovid.Cancel(ctx, timer(name), text(word))
	}
}

func run(ctx *ovid.Context, name, word string, continuations []string) {
	var started ovid.Started[string]
	if name == "pack" {
		started = ovid.Run(ctx, pack, items(word))
	} else {
		started = ovid.Run(ctx, tasks[name], text(word))
	}
	for i := 0; i < len(continuations); i += 2 {
		switch way, label := continuations[i], continuations[i+1]; {
		case way == "otherwise":
			ovid.OtherwiseWith(started, (*Subject).Failed, label)
		case label == "-":
			ovid.Then(started, (*Subject).Bare)
		default:
			ovid.ThenWith(started, (*Subject).Done, label)
		}
	}
}

var app = &ovid.App{
	Entities: []ovid.Entity{{Type: Subject{},
		Public:  []any{(*Subject).Act, (*Subject).Add, (*Subject).Pay},
		Queries: []any{(*Subject).Peek, (*Subject).Deadline}}, shelves, flows, desks},
	Tasks: []ovid.AnyTask{perform, produce, pack,
		tasks["charge"], tasks["mail"], tasks["hold"], tasks["ship"], tasks["post"]},
}

func main() {
	app.Entities = append(app.Entities, traps...)
	switch os.Getenv("VARIANT") {
	case "unlimited":
		app.Entities = app.Entities[:1]
	case "later":
		app.Version = 2
	}
	if len(os.Args) > 1 {
		serveSandbox()
	} else {
		app.Main()
	}
}
