// Package entities has the accounts. The boxes run it, and a back end imports it to call them.
package entities

import (
	"fmt"

	"ovid"
)

// An Account exists for each key, and Ovid stores its fields.
type Account struct {
	Cents int `json:"cents"`
}

// DepositArgs are the arguments of Deposit, by the names that clients use.
type DepositArgs struct {
	Cents int `json:"cents"`
}

// Deposit adds money:
//
//	curl localhost:8081/Account/alice/deposit --json '{"cents": 500}'
func (a *Account) Deposit(_ *ovid.Context, args DepositArgs) error {
	if args.Cents <= 0 {
		return ovid.Refused("the amount must be positive")
	}
	a.Cents += args.Cents
	return nil
}

// TransferArgs are the arguments of Transfer.
type TransferArgs struct {
	To    string `json:"to"`
	Cents int    `json:"cents"`
}

// Transfer moves money to another account.
func (a *Account) Transfer(ctx *ovid.Context, args TransferArgs) error {
	if args.Cents <= 0 || args.Cents > a.Cents {
		return ovid.Refused(fmt.Sprintf("cannot transfer %d of %d cents", args.Cents, a.Cents))
	}
	a.Cents -= args.Cents
	ovid.Send(ctx, (*Account).Receive, args.To, args.Cents) // takes effect once, whatever fails
	return nil
}

// Receive is not listed in Public, so only entities can call it.
func (a *Account) Receive(_ *ovid.Context, cents int) error {
	a.Cents += cents
	return nil
}

// Balance is a query:
//
//	curl localhost:8081/Account/alice/balance
func (a *Account) Balance(*ovid.Context, ovid.None) (int, error) {
	return a.Cents, nil
}

// App declares the entities, and what clients may call.
var App = &ovid.App{
	Entities: []ovid.Entity{{
		Type:    Account{},
		Public:  []any{(*Account).Deposit, (*Account).Transfer},
		Queries: []any{(*Account).Balance},
	}},
	Checks: []ovid.Check{ovid.Invariant("money_is_conserved", moneyIsConserved)},
	Story:  payAndPayBack,
}
