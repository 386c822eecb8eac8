// Bank has handlers that hang or crash on request, as long as the file "armed" exists.
package main

import (
	"os"
	"time"

	"ovid"
)

func misbehave(fault string) {
	if _, err := os.Stat("armed"); fault == "" || err != nil {
		return
	}
	for fault == "hang" {
		time.Sleep(time.Minute)
	}
	os.Exit(3)
}

// An Account may be overdrawn.
type Account struct {
	Cents int `json:"cents"`
}

// A Payment names the fault of Pay, and the later one of Credit.
type Payment struct {
	To    string `json:"to"`
	Cents int    `json:"cents"`
	Fault string `json:"fault"`
	Later string `json:"later"`
}

// Pay sends money to another account.
func (a *Account) Pay(ctx *ovid.Context, payment Payment) error {
	a.Cents -= payment.Cents
	ovid.Send(ctx, (*Account).Credit, payment.To, payment)
	misbehave(payment.Fault)
	return nil
}

// Credit receives money.
func (a *Account) Credit(_ *ovid.Context, payment Payment) error {
	a.Cents += payment.Cents
	misbehave(payment.Later)
	return nil
}

// Balance returns the cents.
func (a *Account) Balance(*ovid.Context, ovid.None) (int, error) {
	return a.Cents, nil
}

var app = &ovid.App{Entities: []ovid.Entity{{
	Type:    Account{},
	Public:  []any{(*Account).Pay},
	Queries: []any{(*Account).Balance},
}}}

func main() { app.Main() }
