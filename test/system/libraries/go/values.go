package main

// This file serves values.txt, and the dates of timers.txt.

import (
	"encoding/json"
	"fmt"
	"time"

	"ovid"
)

type Values struct {
	Due    *time.Time     `json:"due"`
	Amount json.Number    `json:"amount"`
	First  map[string]int `json:"first"`
	Second map[string]int `json:"second"`
	Counts map[string]int `json:"counts,omitempty"`
}

type Payment struct {
	Amount json.Number `json:"amount"`
}

func (s *Subject) Pay(_ *ovid.Context, args Payment) (string, error) {
	s.Amount = args.Amount
	return s.Amount.String(), nil
}

func (s *Subject) Deadline(*ovid.Context, ovid.None) (*time.Time, error) { return s.Due, nil }

var keptContext *ovid.Context

// use returns the result of the script so far.
func (v *Values) use(ctx *ovid.Context, action []string, result string) (string, error) {
	switch action[0] {
	case "at":
		ovid.At(ctx, ctx.Now().Add(seconds(number(action[1]))), timer(action[2]), text(action[3]))
	case "due":
		due, err := time.ParseInLocation("2006-01-02T15:04:05", action[1], zone(action[2]))
		v.Due = &due
		return result, err
	case "tomorrow":
		*v.Due = v.Due.AddDate(0, 0, 1)
	case "when":
		return v.Due.In(zone(action[1])).Format("2006-01-02 15:04:05.000"), nil
	case "paid":
		return v.Amount.String(), nil
	case "share":
		v.First = map[string]int{"points": 1}
		v.Second = v.First
	case "twins":
		v.First, v.Second = map[string]int{"points": 1}, map[string]int{"points": 1}
	case "keep":
		keptContext = ctx
	case "late":
		ovid.Send(keptContext, (*Subject).Ring, action[1], action[2])
	case "count":
		v.Counts[action[1]]++
		return fmt.Sprint(v.Counts[action[1]]), nil
	case "uncount":
		delete(v.Counts, action[1])
	default:
		return common(action)
	}
	return result, nil
}

func zone(name string) *time.Location {
	location, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return location
}
