// This program has the orders of bank.py, for a project that the previous release has created.
package main

import (
	"context"
	"errors"
	"os"
	"time"

	"ovid"
)

var poll = &ovid.Task[string, int]{
	Name: "poll", Timeout: 10 * time.Second,
	Func: func(_ context.Context, _ ovid.Attempt, path string) (int, error) {
		if _, err := os.Stat(path); err != nil {
			return 0, ovid.RetryAfter(2*time.Second, err)
		}
		return 3, nil
	},
	Fake: func(*ovid.Rand, ovid.Attempt, string) (int, error) { return 3, nil },
}

type Gate struct{ Unlocked bool }

func (g *Gate) Unlock(*ovid.Context, ovid.None) error {
	g.Unlocked = true
	return nil
}

func (g *Gate) Enter(*ovid.Context, ovid.None) (int, error) {
	if !g.Unlocked {
		return 0, errors.New("the gate is locked")
	}
	return 4, nil
}

type Booking struct {
	Order  string
	Amount int
}

type Ledger struct{ Amounts ovid.Table[string, []int] }

func (l *Ledger) Book(_ *ovid.Context, booking Booking) error {
	amounts, _ := l.Amounts.Get(booking.Order)
	l.Amounts.Put(booking.Order, append(amounts, booking.Amount))
	return nil
}

func (l *Ledger) Page(_ *ovid.Context, args struct {
	Start string `json:"start"`
}) (map[string][]int, error) {
	page := map[string][]int{}
	for _, entry := range l.Amounts.Items(ovid.Range{Start: args.Start, Limit: 100}) {
		page[entry.Key] = entry.Value
	}
	return page, nil
}

type Order struct {
	ovid.Workflow[int]
	Total int
}

type PlaceArgs struct {
	Kind    string `json:"kind"`
	Amount  int    `json:"amount"`
	Seconds int    `json:"seconds"`
	Path    string `json:"path"`
}

func (o *Order) Place(ctx *ovid.WorkflowContext, args PlaceArgs) (int, error) {
	o.Total += args.Amount
	booking := ovid.Call(ctx, (*Ledger).Book, "all", Booking{ctx.Key(), args.Amount})
	if _, err := booking.Await(ctx); err != nil {
		return 0, err
	}
	value, err := wait(ctx, args)
	switch {
	case errors.Is(err, ovid.ErrTimedOut):
		value = -1
	case errors.Is(err, ovid.ErrCancelled):
		value = -2
	case err != nil:
		return 0, err
	}
	if args.Kind == "restart" && value > 0 {
		args.Amount = value
		return ovid.Restart(ctx, (*Order).Place, args)
	}
	ovid.Send(ctx, (*Ledger).Book, "all", Booking{ctx.Key(), value})
	return o.Total + value, nil
}

func wait(ctx *ovid.WorkflowContext, args PlaceArgs) (int, error) {
	duration := time.Duration(args.Seconds) * time.Second
	switch args.Kind {
	case "signal", "restart":
		return ovid.Receive(ctx, (*Order).Add, duration)
	case "sleep":
		return 0, ctx.Sleep(duration)
	case "task":
		return ovid.Run(ctx, poll, args.Path).Within(ctx, 24*time.Hour)
	case "call":
		return ovid.Ask(ctx, (*Gate).Enter, ctx.Key(), ovid.None{}).Await(ctx)
	}
	child := ovid.Ask(ctx, (*Order).Place, ctx.Key()+"-child",
		PlaceArgs{"restart", 1, args.Seconds, args.Path})
	if args.Kind == "child" {
		return child.Await(ctx)
	}
	values, err := ovid.Gather(ctx, child, ovid.Run(ctx, poll, args.Path), ovid.Run(ctx, poll, "/"))
	if err != nil {
		return 0, err
	}
	return values[0] + values[1] + values[2], nil
}

func (o *Order) Add(_ *ovid.SignalContext, args struct {
	Amount int `json:"amount"`
}) (int, error) {
	return args.Amount, nil
}

func main() {
	app := &ovid.App{
		Entities: []ovid.Entity{
			{Type: Gate{}, Public: []any{(*Gate).Unlock}},
			{Type: Ledger{}, Queries: []any{(*Ledger).Page}},
			{Type: Order{}, Public: []any{(*Order).Place, (*Order).Add}},
		},
		Tasks: []ovid.AnyTask{poll},
	}
	app.Main()
}
