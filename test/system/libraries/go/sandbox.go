package main

// This file holds a sandbox for hosts.Sandbox.

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"example.com/subject/ovid"
)

type request struct {
	ID, Index, Calls int
	Type, Task, Text string
	Script           Script
	Notes            []string
	Words            map[string][]string
	Seconds          float64
}

type sandbox = ovid.Sandbox[Subject]

var shelf *ovid.Sandbox[Shelf]

func obey(s *sandbox, req request) (result any, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	switch req.Type {
	case "call", "query":
		method := map[string]func(*Subject, *ovid.Context, Scripted) (string, error){
			"call": (*Subject).Act, "query": (*Subject).Peek}[req.Type]
		err = s.Step(func(entity *Subject, ctx *ovid.Context) (err error) {
			result, err = method(entity, ctx, Scripted{req.Script})
			return err
		})
	case "shelf_call", "shelf_query":
		err = shelf.Step(func(entity *Shelf, ctx *ovid.Context) (err error) {
			result, err = entity.Act(ctx, Scripted{req.Script})
			return err
		})
	case "advance":
		err = s.Advance(seconds(req.Seconds))
	case "finish":
		err = ovid.Finish(s, tasks[req.Task], req.Index, req.Text)
	case "refuse":
		err = s.Refuse(tasks[req.Task], req.Index, req.Text)
	case "give_up":
		err = s.GiveUp(tasks[req.Task], req.Index, req.Text)
	case "counted":
		err = s.Attempt(tasks["post"], req.Index)
	case "lost":
		err = s.LostAttempt(tasks["post"], req.Index)
	case "late":
		err = s.LateAttempt(tasks["post"], req.Index)
	case "cut_off":
		err = s.CutOffAttempt(tasks["post"], 0, req.Calls)
	}
	return result, err
}

// pairs appends each item's name, or else its key, and its argument.
func pairs[A any](to [][2]any, name string, items []ovid.Invocation[A, ovid.None]) [][2]any {
	for _, each := range items {
		if name == "" {
			to = append(to, [2]any{each.Key, each.Args})
		} else {
			to = append(to, [2]any{name, each.Args})
		}
	}
	return to
}

func view(s *sandbox) map[string]any {
	none := [][2]any{}
	timers, open := none, pairs(none, "pack", ovid.Tasks(s.World, pack))
	for _, name := range []string{"ring", "chime"} {
		timers = pairs(timers, name, ovid.Timers(s.World, timer(name)))
	}
	for name, task := range tasks {
		open = pairs(open, name, ovid.Tasks(s.World, task))
	}
	return map[string]any{"timers": timers, "tasks": open,
		"notes": append([]string{}, s.State.Notes...), "log": append([]string{}, s.Log...),
		"entries": append([]string{}, ovid.FakeState[FakeLedger](s.World).Entries...),
		"words":   listed(shelf.State.Words.Items(ovid.Range{})),
		"sends":   pairs(none, "", ovid.Messages(s.World, (*Subject).Ring))}
}

func serveSandbox() {
	socket := os.NewFile(3, "runner")
	requests, replies := json.NewDecoder(socket), json.NewEncoder(socket)
	var s *sandbox
	for {
		var req request
		if requests.Decode(&req) != nil {
			return
		}
		if req.Type == "new" {
			s = ovid.NewSandbox(app, "k", Subject{Notes: req.Notes})
			var given Shelf
			for key, value := range req.Words {
				given.Words.Put(key, value)
			}
			shelf = ovid.NewSandbox(app, "k", given)
		}
		result, err := obey(s, req)
		reply := view(s)
		reply["id"] = req.ID
		var refusal ovid.Refused
		switch {
		case err == nil:
			reply["result"] = result
		case errors.As(err, &refusal):
			reply["refusal"] = refusal
		case errors.Is(err, ovid.ErrNotYet):
			reply["not_yet"] = ""
		default:
			reply["error"] = err.Error()
		}
		if replies.Encode(reply) != nil {
			return
		}
	}
}
