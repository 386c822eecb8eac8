// Counter is the application of `ovid-bench http`, in Go.
package main

import "example.com/counter/ovid"

// A Counter holds a total.
type Counter struct {
	Count int `json:"count"`
}

// AddArgs are the arguments of Add.
type AddArgs struct {
	Amount int `json:"amount"`
}

// Add returns the new total.
func (c *Counter) Add(_ *ovid.Context, args AddArgs) (int, error) {
	c.Count += args.Amount
	return c.Count, nil
}

// Value returns the total.
func (c *Counter) Value(*ovid.Context, ovid.None) (int, error) {
	return c.Count, nil
}

var app = &ovid.App{Entities: []ovid.Entity{
	{Type: Counter{}, Public: []any{(*Counter).Add}, Queries: []any{(*Counter).Value}},
}}

func main() { app.Main() }
