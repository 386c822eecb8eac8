// Shop is an Ovid application that reserves an item for each order, and then charges for it.
package main

import (
	"context"
	"fmt"
	"time"

	"ovid"
)

// A Payment is the argument of the task charge.
type Payment struct {
	Order string `json:"order"`
	Cents int    `json:"cents"`
}

var charge = &ovid.Task[Payment, bool]{
	Name:    "charge",
	Timeout: 10 * time.Second,
	Func: func(_ context.Context, _ ovid.Attempt, p Payment) (bool, error) {
		return chargeBank(p.Cents, "charge-"+p.Order)
	},
	Fake: func(r *ovid.Rand, _ ovid.Attempt, _ Payment) (bool, error) {
		return ovid.Pick(r, true, false), nil
	},
}

// chargeBank stands in for a payment provider, which would charge once for each key.
func chargeBank(cents int, idempotencyKey string) (bool, error) {
	return cents <= 10_000, nil
}

// Stock counts the items of one kind.
type Stock struct {
	Free int `json:"free"`
}

// AddArgs are the arguments of POST /Stock/KEY/add.
type AddArgs struct {
	Count int `json:"count"`
}

// Add makes more items available.
func (s *Stock) Add(_ *ovid.Context, args AddArgs) error {
	if args.Count < 0 {
		return ovid.Refused("the count must not be negative")
	}
	s.Free += args.Count
	return nil
}

// Reserve takes an item if there is one, and tells the order.
func (s *Stock) Reserve(ctx *ovid.Context, order string) error {
	ovid.Send(ctx, (*Order).Reserved, order, s.Free > 0)
	if s.Free--; s.Free < 0 {
		s.Free = 0
	}
	return nil
}

// An Order buys one item.
type Order struct {
	Status string `json:"status"` // empty until it is placed
	Item   string `json:"item"`
	Cents  int    `json:"cents"`
}

// PlaceArgs are the arguments of POST /Order/KEY/place.
type PlaceArgs struct {
	Item  string `json:"item"`
	Cents int    `json:"cents"`
}

// Place begins the order.
func (o *Order) Place(ctx *ovid.Context, args PlaceArgs) error {
	if o.Status != "" {
		return ovid.Refused("exists")
	}
	*o = Order{Status: "reserving", Item: args.Item, Cents: args.Cents}
	ovid.Send(ctx, (*Stock).Reserve, o.Item, ctx.Key())
	ovid.After(ctx, 15*time.Minute, (*Order).Expire, ovid.None{})
	return nil
}

// Expire gives up waiting for the stock.
func (o *Order) Expire(*ovid.Context, ovid.None) error {
	if o.Status == "reserving" {
		o.Status = "expired"
	}
	return nil
}

// Reserved gets the stock's answer.
func (o *Order) Reserved(ctx *ovid.Context, ok bool) error {
	switch {
	case o.Status == "reserving" && ok:
		o.Status = "charging"
		ovid.Then(ovid.Run(ctx, charge, Payment{ctx.Key(), o.Cents}), (*Order).Charged)
	case o.Status == "reserving":
		o.Status = "sold out"
	case ok:
		ovid.Send(ctx, (*Stock).Add, o.Item, AddArgs{Count: 1})
	}
	return nil
}

// Charged gets the bank's answer.
func (o *Order) Charged(ctx *ovid.Context, ok bool) error {
	o.Status = "paid"
	if !ok {
		o.Status = "declined"
		ovid.Send(ctx, (*Stock).Add, o.Item, AddArgs{Count: 1})
	}
	return nil
}

// Result answers GET /Order/KEY/result?wait=30 once the order has ended.
func (o *Order) Result(*ovid.Context, ovid.None) (string, error) {
	if o.Status == "" || o.Status == "reserving" || o.Status == "charging" {
		return "", ovid.ErrNotYet
	}
	return o.Status, nil
}

func noItemIsLost(w *ovid.World) error {
	var added, free, sold int
	for _, call := range ovid.Calls(w, (*Stock).Add) {
		added += call.Args.Count
	}
	for _, stock := range ovid.Entities[Stock](w) {
		free += stock.Free
	}
	for _, order := range ovid.Entities[Order](w) {
		if order.Status == "paid" {
			sold++
		}
	}
	if added != free+sold {
		return fmt.Errorf("%d added, %d free, %d sold", added, free, sold)
	}
	return nil
}

var app = &ovid.App{
	Entities: []ovid.Entity{
		{Type: Stock{}, Public: []any{(*Stock).Add},
			Descriptions: map[string]string{"Add": "Makes more items available."}},
		{Type: Order{}, Public: []any{(*Order).Place}, Queries: []any{(*Order).Result},
			Descriptions: map[string]string{
				"Place":  "Reserves one item, and charges for it.",
				"Result": "Says how the order has ended.",
			}},
	},
	Tasks:  []ovid.AnyTask{charge},
	Checks: []ovid.Check{ovid.AtEnd("no_item_is_lost", noItemIsLost)},
}

func main() { app.Main() }
