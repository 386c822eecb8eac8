// This is traced.py in Go.
package main

import (
	"context"
	"errors"
	"time"

	"ovid"
)

var none ovid.None

type Args struct {
	Step string `json:"step"`
}

func relay(ctx context.Context) error {
	client, err := ovid.Connect([]string{"127.0.0.1:8081"}, nil)
	if err != nil {
		return err
	}
	defer client.Close()
	for key, header := range map[string]string{"relayed": ovid.Traceparent(ctx), "broken": "a\r\nHost: b"} {
		traced := client.WithTraceparent(header)
		if _, err := ovid.RequestByName[any](ctx, traced, "Ledger", key, "add", ovid.Args{"step": key}); err != nil {
			return err
		}
	}
	return nil
}

var work = &ovid.Task[string, ovid.None]{
	Name: "work", Timeout: time.Minute,
	Func: func(ctx context.Context, a ovid.Attempt, step string) (_ ovid.None, err error) {
		if step == "charge" && a.Number == 1 {
			panic("no route")
		} else if step == "relay" {
			err = relay(ctx)
		}
		ovid.Logf(ctx, ovid.Debug, "hidden detail")
		ovid.Logf(ctx, ovid.Warning, "step=%s,%s,%s;", step, ovid.Traceparent(ctx), ovid.TraceID(ctx))
		return none, err
	},
}

type Ledger struct{}

func (*Ledger) Add(ctx *ovid.Context, args Args) error {
	ctx.Logf(ovid.Info, "adding")
	ovid.Run(ctx, work, args.Step)
	return nil
}

func (*Ledger) Total(*ovid.Context, ovid.None) (int, error) { return 0, errors.New("no total") }

type Order struct{ ovid.Workflow[ovid.None] }

func (*Order) Place(ctx *ovid.WorkflowContext, args Args) (ovid.None, error) {
	if _, err := ovid.Run(ctx, work, args.Step).Await(ctx); err != nil || args.Step != "charge" {
		ctx.Logf(ovid.Info, "ending")
		return none, err
	}
	if _, err := ovid.Receive(ctx, (*Order).Approve, time.Hour); err != nil {
		return none, err
	}
	if _, err := ovid.Run(ctx, work, "approved").Await(ctx); err != nil {
		return none, err
	}
	if err := ctx.Sleep(10 * time.Millisecond); err != nil {
		return none, err
	}
	ovid.Send(ctx, (*Ledger).Add, "sent", Args{"sent"})
	if _, err := ovid.Ask(ctx, (*Order).Place, "child", Args{"child"}).Await(ctx); err != nil {
		return none, err
	}
	return ovid.Restart(ctx, (*Order).Place, Args{"restarted"})
}

func (*Order) Approve(*ovid.SignalContext, ovid.None) (ovid.None, error) { return none, nil }

func main() {
	app := &ovid.App{
		Entities: []ovid.Entity{
			{Type: Ledger{}, Public: []any{(*Ledger).Add}, Queries: []any{(*Ledger).Total}},
			{Type: Order{}, Public: []any{(*Order).Place, (*Order).Approve}},
		},
		Tasks: []ovid.AnyTask{work},
	}
	app.Main()
}
