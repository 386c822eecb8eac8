// Hooked prints what its hooks see. The key of an entity says what its task and the hooks do.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"ovid"
)

type scopeKey struct{}

var errBug = errors.New("bug")

func scope(ctx context.Context) string {
	if key, ok := ctx.Value(scopeKey{}).(string); ok {
		return key
	}
	return "none"
}

func wrap(ctx context.Context, a ovid.Attempt, run func(context.Context) error) error {
	defer fmt.Println("note: left", ovid.TaskName(ctx), a.Key)
	if run(context.WithValue(ctx, scopeKey{}, a.Key)) != nil && a.Key == "translates" {
		return ovid.Refused("translated")
	}
	return nil
}

func report(ctx context.Context, f ovid.Failure) {
	word := "other"
	switch {
	case f.Key == "hook-hangs":
		time.Sleep(time.Hour)
	case f.Key == "hook-throws":
		panic(errBug)
	case errors.Is(f.Err, errBug):
		word = "bug"
	case errors.Is(f.Err, context.DeadlineExceeded):
		word = "timeout"
	case errors.As(f.Err, new(ovid.Refused)):
		word = "refusal"
	}
	fmt.Println("note: failed", f.Key, f.Kind, strings.Fields(f.Name)[0], f.EntityType, f.Attempt,
		word, scope(ctx))
}

func flush(context.Context) {
	fmt.Println("note: exited")
	if _, err := os.Stat("exit-hangs"); err == nil {
		time.Sleep(time.Hour)
	}
}

func finish(key string) error {
	switch key {
	case "crashes":
		os.Exit(1)
	case "returns":
		return nil
	case "refuses":
		return ovid.Refused("no")
	}
	return errBug
}

var work = &ovid.Task[ovid.None, string]{
	Name: "work", Timeout: 10 * time.Minute, Attempts: 1,
	Func: func(ctx context.Context, a ovid.Attempt, _ ovid.None) (string, error) {
		if a.Key == "waits" {
			fmt.Println("note: waiting")
			<-ctx.Done()
		}
		return scope(ctx), finish(a.Key)
	},
}

var hang = &ovid.Task[ovid.None, ovid.None]{
	Name: "hang", Timeout: 50 * time.Millisecond, Attempts: 1, Concurrency: 64,
	Func: func(context.Context, ovid.Attempt, ovid.None) (ovid.None, error) { select {} },
}

// An Item has no state.
type Item struct{}

// DoArgs says what Do does.
type DoArgs struct {
	What string `json:"what"`
}

// Do starts or cancels work, or fails.
func (*Item) Do(ctx *ovid.Context, args DoArgs) error {
	switch args.What {
	case "work":
		started := ovid.Run(ctx, work, ovid.None{})
		ovid.Then(started, (*Item).Done)
		ovid.Otherwise(started, (*Item).Declined)
	case "cancel":
		ovid.CancelTask(ctx, work, ovid.None{})
	case "hang":
		ovid.Run(ctx, hang, ovid.None{})
	case "send":
		ovid.Send(ctx, (*Item).Do, ctx.Key(), DoArgs{"refuses"})
	default:
		return finish(args.What)
	}
	return nil
}

// Done logs a result.
func (*Item) Done(ctx *ovid.Context, text string) error {
	ctx.Logf(ovid.Info, "note: done %s %s", ctx.Key(), text)
	return nil
}

// Declined logs a refusal.
func (i *Item) Declined(ctx *ovid.Context, reason ovid.Refused) error {
	return i.Done(ctx, string(reason))
}

// Peek reads the clock, and panics.
func (*Item) Peek(ctx *ovid.Context, _ ovid.None) (string, error) {
	panic(fmt.Errorf("%v: %w", ctx.Now(), errBug))
}

// A Flow never finishes.
type Flow struct{ ovid.Workflow[string] }

// Start fails after its first await.
func (*Flow) Start(ctx *ovid.WorkflowContext, _ ovid.None) (string, error) {
	if err := ctx.Sleep(10 * time.Millisecond); err != nil {
		return "", err
	}
	return "", errBug
}

var app = &ovid.App{AroundTask: wrap, OnFailure: report, OnExit: flush,
	Tasks: []ovid.AnyTask{work, hang}, Entities: []ovid.Entity{
		{Type: Item{}, Public: []any{(*Item).Do}, Queries: []any{(*Item).Peek}},
		{Type: Flow{}, Public: []any{(*Flow).Start}},
	}}

func main() { app.Main() }
