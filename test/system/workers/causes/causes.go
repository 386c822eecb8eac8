// This is causes.py in Go.
package main

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"time"

	"ovid"
)

var none ovid.None

func descend(depth int) {
	if depth > 0 {
		descend(depth - 1)
	}
	panic("bottom") // deep
}

func fail(cause string) error {
	var missing map[string]int
	switch cause {
	case "runtime":
		missing[cause] = 1 // runtime
	case "explicit":
		panic(errors.New("no")) // explicit
	case "library":
		regexp.MustCompile("(" + cause) // library
	case "deep":
		descend(300)
	case "lines":
		panic("no\n  main.f at /other.go:1") // lines
	case "long":
		panic(strings.Repeat("x", 5000)) // long
	case "false":
		return errors.New("")
	}
	return errors.New("no")
}

var work = &ovid.Task[string, ovid.None]{
	Name: "work", Timeout: time.Minute,
	Func: func(_ context.Context, _ ovid.Attempt, cause string) (ovid.None, error) { // task work
		return none, fail(cause)
	},
}

type Item struct{}

func (*Item) Start(ctx *ovid.Context, _ ovid.None) error {
	ovid.After(ctx, 0, (*Item).Ring, none)
	ovid.Run(ctx, work, ctx.Key())
	return nil
}

func (*Item) Mark(*ovid.Context, ovid.None) error { return nil }

func (*Item) Change(ctx *ovid.Context, _ ovid.None) error { // Item.Change
	return fail(ctx.Key())
}

func (*Item) Read(ctx *ovid.Context, _ ovid.None) (int, error) { // Item.Read
	return 0, fail(ctx.Key())
}

func (*Item) Ring(ctx *ovid.Context, _ ovid.None) error { // Item.Ring
	return fail(ctx.Key())
}

type Flow struct{ ovid.Workflow[ovid.None] }

type Args struct {
	Waits bool `json:"waits"`
}

func (*Flow) Go(ctx *ovid.WorkflowContext, args Args) (ovid.None, error) { // Flow.Go
	if args.Waits {
		if err := ctx.Sleep(10 * time.Millisecond); err != nil {
			return none, err
		}
	}
	return none, fail(ctx.Key())
}

func holds(w *ovid.World) error { // false
	if len(ovid.Calls(w, (*Item).Mark)) == 0 {
		return nil
	}
	return fail(os.Getenv("CAUSE"))
}

func main() {
	app := &ovid.App{
		Entities: []ovid.Entity{
			{Type: Item{}, Public: []any{(*Item).Start, (*Item).Mark, (*Item).Change},
				Queries: []any{(*Item).Read}},
			{Type: Flow{}, Public: []any{(*Flow).Go}},
		},
		Tasks:    []ovid.AnyTask{work},
		Checks:   []ovid.Check{ovid.Invariant("holds", holds)},
		Workload: func(c *ovid.Caller) { ovid.Call(c, (*Item).Mark, "k", none) },
	}
	app.Main()
}
