package main

// This file holds a sandbox for hosts.Sandbox.

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"ovid"
)

type request struct {
	ID, Index, Calls      int
	Type, Task, Text, Key string
	Workflow              bool
	Script                Script
	Notes                 []string
	Words                 map[string][]string
	Seconds               float64
}

type sandbox = ovid.Sandbox[Subject]

var shelf *ovid.Sandbox[Shelf]

// flow is nil unless the case is about the workflow.
var flow *ovid.Sandbox[Flow]

func obeyFlow(s *ovid.Sandbox[Flow], req request) (result any, err error) {
	switch req.Type {
	case "call":
		return nil, ovid.Start(s, (*Flow).Act, req.Script)
	case "query":
		err = s.Step(func(f *Flow, ctx *ovid.Context) (err error) {
			result, err = f.Peek(ctx, Scripted{})
			return err
		})
		return result, err
	case "tell":
		return ovid.Deliver(s, (*Flow).Tell, req.Text)
	case "cancel":
		return s.Cancel()
	case "result":
		return s.State.Outcome()
	case "answer", "deny":
		var method, answer any = (*Desk).Serve, req.Text
		if strings.Contains(fmt.Sprint(s.OpenCalls()), "Flow/"+req.Key+"/") {
			method = (*Flow).Act
		}
		if req.Type == "deny" {
			answer = ovid.Refused(req.Text)
		}
		return nil, s.Answer(method, req.Key, answer)
	}
	return nil, obeyAny(s, req)
}

func obey(s *sandbox, req request) (result any, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	if req.Type == "trap" {
		return nil, springTrap(req.Text)
	}
	if flow != nil {
		return obeyFlow(flow, req)
	}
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
	default:
		err = obeyAny(s, req)
	}
	return result, err
}

func obeyAny[E any](s *ovid.Sandbox[E], req request) (err error) {
	switch req.Type {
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
	return err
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

// flowView counts all timers as the author's, because a workflow must show none.
func flowView(s *ovid.Sandbox[Flow]) map[string]any {
	seen, keys, sends := view(s, s.State.Notes), []string{}, [][2]any{}
	open := map[string]int{}
	for _, call := range s.OpenCalls() {
		keys = append(keys, strings.Split(call, "/")[1])
		open[call]++
	}
	for _, each := range ovid.Requests(s.World, (*Desk).Serve) {
		call := "Desk/" + each.Key + "/serve"
		if open[call]--; open[call] < 0 {
			sends = append(sends, [2]any{each.Key, each.Args})
		}
	}
	_, timers, _ := s.World.Pending()
	seen["calls"], seen["sends"], seen["timers"] = keys, sends, make([][2]string, timers)
	seen["exists"], seen["awaited"] = s.Exists, s.Awaited
	return seen
}

func view[E any](s *ovid.Sandbox[E], notes []string) map[string]any {
	none := [][2]any{}
	timers, open := none, pairs(none, "pack", ovid.Tasks(s.World, pack))
	for _, name := range []string{"ring", "chime"} {
		timers = pairs(timers, name, ovid.Timers(s.World, timer(name)))
	}
	for name, task := range tasks {
		open = pairs(open, name, ovid.Tasks(s.World, task))
	}
	return map[string]any{"timers": timers, "tasks": open,
		"notes": append([]string{}, notes...), "log": append([]string{}, s.Log...),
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
			if flow = nil; req.Workflow {
				flow = ovid.NewSandbox(app, "k", Flow{})
			}
		}
		result, err := obey(s, req)
		reply := view(s, s.State.Notes)
		if flow != nil {
			reply = flowView(flow)
		}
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
