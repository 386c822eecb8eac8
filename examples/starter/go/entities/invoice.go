package entities

import (
	"time"

	"ovid"
)

// An Invoice waits up to a week for a payer, and then moves the money. A crash loses no progress.
type Invoice struct{ ovid.Workflow[string] }

// IssueArgs are the arguments of Issue.
type IssueArgs struct {
	Payee string `json:"payee"`
	Cents int    `json:"cents"`
}

// Issue is the workflow's function.
func (*Invoice) Issue(ctx *ovid.WorkflowContext, args IssueArgs) (string, error) {
	payer, err := ovid.Receive(ctx, (*Invoice).Accept, 7*24*time.Hour)
	if err != nil {
		return "", err
	}
	transfer := TransferArgs{To: args.Payee, Cents: args.Cents}
	if _, err := ovid.Call(ctx, (*Account).Transfer, payer, transfer).Await(ctx); err != nil {
		return "", err
	}
	return "paid by " + payer, nil
}

// AcceptArgs are the arguments of Accept.
type AcceptArgs struct {
	Payer string `json:"payer"`
}

// Accept is a signal. Receive gets what it returns.
func (i *Invoice) Accept(_ *ovid.SignalContext, args AcceptArgs) (string, error) {
	if !i.IsOpen() {
		return "", ovid.Refused("no such invoice")
	}
	return args.Payer, nil
}

func init() {
	App.Entities = append(App.Entities, ovid.Entity{
		Type:      Invoice{},
		Public:    []any{(*Invoice).Issue, (*Invoice).Accept},
		Retention: 30 * 24 * time.Hour,
	})
}
