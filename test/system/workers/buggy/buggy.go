// Buggy has a handler, a workflow and a task that fail within a library.
package main

import (
	"context"
	"regexp"
	"time"

	"ovid"
)

func parse(text string) error {
	regexp.MustCompile("(" + text)
	return nil
}

var fetch = &ovid.Task[string, string]{
	Name: "fetch", Timeout: time.Minute, Attempts: 1,
	Func: func(_ context.Context, _ ovid.Attempt, key string) (string, error) {
		return "", parse(key)
	},
}

// An Item has no state.
type Item struct{}

// Start causes a send and a task.
func (*Item) Start(ctx *ovid.Context, none ovid.None) error {
	ovid.Send(ctx, (*Item).Settle, ctx.Key(), none)
	ovid.Run(ctx, fetch, ctx.Key())
	return nil
}

// Settle panics.
func (*Item) Settle(ctx *ovid.Context, _ ovid.None) error {
	ctx.Logf(ovid.Error, "settling")
	return parse(ctx.Key())
}

// A Flow never finishes.
type Flow struct{ ovid.Workflow[string] }

// Start panics after its first await.
func (*Flow) Start(ctx *ovid.WorkflowContext, _ ovid.None) (string, error) {
	if err := ctx.Sleep(10 * time.Millisecond); err != nil {
		return "", err
	}
	return "", parse(ctx.Key())
}

var app = &ovid.App{Tasks: []ovid.AnyTask{fetch}, Entities: []ovid.Entity{
	{Type: Item{}, Public: []any{(*Item).Start}},
	{Type: Flow{}, Public: []any{(*Flow).Start}},
}}

func main() { app.Main() }
