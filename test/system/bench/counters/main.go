// Counter is the application of `ovid-bench http` and `tables`, in Go.
package main

import (
	"context"
	"time"

	"ovid"
)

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

// A Board holds a score for each player.
type Board struct {
	Scores ovid.Table[int, int] `json:"scores"`
}

// FillArgs are the arguments of Fill.
type FillArgs struct {
	Start int `json:"start"`
	Count int `json:"count"`
}

// ScoreArgs are the arguments of Put and Add.
type ScoreArgs struct {
	Player int `json:"player"`
	Score  int `json:"score"`
}

// Fill returns the number of players.
func (b *Board) Fill(_ *ovid.Context, args FillArgs) (int, error) {
	for player := args.Start; player < args.Start+args.Count; player++ {
		b.Scores.Put(player, 0)
	}
	return b.Scores.Len(), nil
}

// Put returns the new score.
func (b *Board) Put(_ *ovid.Context, args ScoreArgs) (int, error) {
	b.Scores.Put(args.Player, args.Score)
	return args.Score, nil
}

// Add returns the new score.
func (b *Board) Add(ctx *ovid.Context, args ScoreArgs) (int, error) {
	former, _ := b.Scores.Get(args.Player)
	return b.Put(ctx, ScoreArgs{args.Player, former + args.Score})
}

var increment = &ovid.Task[int, int]{
	Name: "increment", Timeout: 10 * time.Second, Uses: []ovid.AnyOutside{},
	Func: func(_ context.Context, _ ovid.Attempt, number int) (int, error) { return number + 1, nil },
}

// Steps is a workflow that awaits tasks in a row.
type Steps struct {
	ovid.Workflow[int]
}

// StepsArgs are the arguments of Start.
type StepsArgs struct {
	Number int `json:"number"`
	Steps  int `json:"steps"`
}

// Start increments the number once in each step, and returns it.
func (*Steps) Start(ctx *ovid.WorkflowContext, args StepsArgs) (number int, err error) {
	number = args.Number
	for i := 0; i < args.Steps && err == nil; i++ {
		number, err = ovid.Run(ctx, increment, number).Await(ctx)
	}
	return number, err
}

var app = &ovid.App{Tasks: []ovid.AnyTask{increment}, Entities: []ovid.Entity{
	{Type: Counter{}, Public: []any{(*Counter).Add}, Queries: []any{(*Counter).Value}},
	{Type: Board{}, Public: []any{(*Board).Fill, (*Board).Put, (*Board).Add}},
	{Type: Steps{}, Public: []any{(*Steps).Start}},
}}

func main() { app.Main() }
