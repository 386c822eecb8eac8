package main

// This file has the workflow of cases/workflows.txt. ../python/flow.py explains the actions.

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"ovid"
)

type Desk struct{}

func (*Desk) Serve(_ *ovid.Context, label string) (string, error) {
	if label == "no" {
		return "", ovid.Refused("closed")
	}
	return label + "!", nil
}

func (*Desk) Stock(_ *ovid.Context, label string) (map[string][]string, error) {
	return map[string][]string{"items": {label}}, nil
}

func (*Desk) Look(*ovid.Context, ovid.None) (string, error) { return "seen", nil }

type Flow struct {
	ovid.Workflow[string]
	Notes []string `json:"notes"`
}

// Act and Tell are internal, so that their stored arguments are no structs, as in other languages.
var (
	flows = ovid.Entity{Type: Flow{}, Queries: []any{(*Flow).Peek}, Retention: seconds(600)}
	desks = ovid.Entity{Type: Desk{}, Queries: []any{(*Desk).Look}}
)

var kept *ovid.WorkflowContext

// stalls has the ways of the action `stall`, which only Go has. A scan of the source does not follow
// a call through a map.
var stalls = map[string]func(){
	"sleep":   func() { time.Sleep(time.Hour) },
	"channel": func() { <-make(chan int) },
	"select":  func() { select {} },
	"mutex": func() {
		var mutex sync.Mutex
		for {
			mutex.Lock()
		}
	},
	"group": func() {
		var group sync.WaitGroup
		group.Add(1)
		group.Wait()
	},
	"pipe": func() {
		reader, writer, _ := os.Pipe()
		defer writer.Close()
		_, _ = reader.Read(make([]byte, 1))
	},
}

// A flowRun is what the actions of one replay share.
type flowRun struct {
	*Flow
	ctx     *ovid.WorkflowContext
	handles []ovid.Started[string]
}

func (f *Flow) Act(ctx *ovid.WorkflowContext, script Script) (result string, err error) {
	run := &flowRun{Flow: f, ctx: ctx}
	var last Script
	defer func() {
		if len(last) > 0 && last[0][0] == "asked" && ovid.IsRestart(err) {
			last = last[1:]
		}
		for _, action := range last {
			if failure := run.perform(action); failure != nil {
				err = failure
				return
			}
		}
	}()
	for index, action := range script {
		switch action[0] {
		case "return":
			return action[1], nil
		case "restart":
			return ovid.Restart(ctx, (*Flow).Act, script[index+1:])
		case "again":
			return ovid.Restart(ctx, (*Flow).Act, script)
		case "finally":
			last = append(last, action[1:])
		case "scribble":
			f.Notes = append(f.Notes, action[1])
			action[1] += "!"
		default:
			if err := run.perform(action); err != nil {
				return "", err
			}
		}
	}
	return "done", nil
}

func (f *Flow) Tell(_ *ovid.SignalContext, text string) (string, error) {
	for _, note := range f.Notes {
		if note == text {
			return "", ovid.Refused("known")
		}
	}
	if text == "write" {
		f.Notes = append(f.Notes, text)
	}
	return "told " + text, nil
}

func (*Flow) Hand(_ *ovid.SignalContext, text string) (map[string][]string, error) {
	return map[string][]string{"items": {text}}, nil
}

func (f *Flow) Peek(*ovid.Context, Scripted) (string, error) {
	return strings.Join(f.Notes, ","), nil
}

func (r *flowRun) note(text string, err error) error {
	if err == nil {
		r.Notes = append(r.Notes, text)
	}
	return err
}

func (r *flowRun) spoil(value map[string][]string, err error) error {
	if err == nil {
		r.Notes = append(r.Notes, value["items"][0])
		value["items"][0] += "!"
	}
	return err
}

func (r *flowRun) selected(indexes []string) (handles []ovid.Started[string]) {
	for _, each := range indexes {
		handles = append(handles, r.handles[int(number(each))])
	}
	return handles
}

func (r *flowRun) perform(action []string) (err error) {
	switch ctx, words := r.ctx, action[1:]; action[0] {
	case "note":
		return r.note(words[0], nil)
	case "log":
		ctx.Logf(ovid.Info, "%s", words[0])
	case "refuse", "fail":
		_, err = common(action)
	case "run":
		r.handles = append(r.handles, ovid.Run(ctx, tasks[words[0]], words[1]))
	case "call":
		r.handles = append(r.handles, ovid.Ask(ctx, (*Desk).Serve, words[0], words[1]))
	case "child":
		r.handles = append(r.handles, ovid.Ask(ctx, (*Flow).Act, words[0], Script{{"return", words[1]}}))
	case "send":
		ovid.Tell(ctx, (*Desk).Serve, words[0], words[1])
	case "now":
		return r.note(fmt.Sprintf("at %g", ctx.Elapsed().Seconds()), nil)
	case "unix_time":
		return r.note(map[bool]string{true: "dated"}[ctx.Now().Unix() >= 0], nil)
	case "random":
		ovid.Tell(ctx, (*Desk).Serve, "dice", fmt.Sprint(ctx.Rand().Intn(int(number(words[0])))))
	case "version":
		return r.note(fmt.Sprint("version ", ctx.Version()), nil)
	case "repeat":
		for count := number(words[0]); count > 0 && err == nil; count-- {
			err = r.perform(words[1:])
		}
	case "old", "new":
		if (os.Getenv("VARIANT") == "later") == (action[0] == "new") {
			return r.perform(words)
		}
	case "guarded":
		if ctx.Version() >= 2 {
			return r.perform(words)
		}
	case "try":
		return r.catch(r.perform(words))
	case "whose":
		isOwn := ovid.IsOwnTimeout(r.perform(words))
		return r.note(map[bool]string{true: "own", false: "ended"}[isOwn], nil)
	case "swallow":
		defer func() { _ = recover() }()
		_ = r.perform(words)
	case "cancel":
		r.selected(words)[0].Cancel(ctx)
	case "hazard": // The others are found in the source, and so are in traps.go.
		if reply, err := http.DefaultClient.Head("http://127.0.0.1:1"); err == nil {
			return reply.Body.Close()
		}
	case "stall":
		stalls[words[0]]()
	case "keep":
		kept = ctx
	case "late":
		ovid.Tell(kept, (*Desk).Serve, "a", "late")
	default:
		return r.await(action[0], words)
	}
	return err
}

func (r *flowRun) await(name string, words []string) error {
	switch ctx := r.ctx; name {
	case "await":
		return r.note(r.selected(words)[0].Await(ctx))
	case "succeeded":
		ok, err := r.selected(words)[0].Succeeded(ctx)
		return r.note(map[bool]string{true: "yes", false: "no"}[ok], err)
	case "within":
		return r.note(r.selected(words[1:])[0].Within(ctx, seconds(number(words[0]))))
	case "gather":
		results, err := ovid.Gather(ctx, r.selected(words)...)
		return r.note(strings.Join(results, "+"), err)
	case "first":
		timeout := ovid.NoTimeout
		if words[0] != "never" {
			timeout = seconds(number(words[0]))
		}
		index, err := ovid.First(ctx, timeout, r.selected(words[1:])...)
		return r.note("first "+words[1+index], err)
	case "race":
		return r.race(words[0], words[1:])
	case "sleep":
		return ctx.Sleep(seconds(number(words[0])))
	case "receive":
		return r.note(ovid.Receive(ctx, (*Flow).Tell, seconds(number(words[0]))))
	case "fetch":
		return r.spoil(ovid.Ask(ctx, (*Desk).Stock, "stock", "x").Await(ctx))
	case "collect":
		return r.spoil(ovid.Receive(ctx, (*Flow).Hand, seconds(number(words[0]))))
	}
	os.Exit(2)
	return nil
}

func (r *flowRun) race(limit string, names []string) error {
	timeout, members := ovid.NoTimeout, []ovid.AnyStarted{}
	if limit != "never" {
		timeout = seconds(number(limit))
	}
	for _, name := range names {
		switch name {
		case "tell":
			members = append(members, ovid.OnSignal((*Flow).Tell))
		case "cancel":
			members = append(members, ovid.OnCancel())
		default:
			members = append(members, r.handles[int(number(name))])
		}
	}
	index, err := r.ctx.First(timeout, members...)
	if err != nil {
		return err
	}
	return r.note("won "+names[index], nil)
}

func (r *flowRun) catch(err error) error {
	var refusal ovid.Refused
	switch {
	case errors.Is(err, ovid.ErrTimedOut):
		return r.note("timed out", nil)
	case errors.Is(err, ovid.ErrCancelled):
		return r.note("cancelled", nil)
	case errors.As(err, &refusal):
		return r.note("refused: "+string(refusal), nil)
	case errors.As(err, new(ovid.GaveUp)):
		return r.note("lost: "+err.Error(), nil)
	}
	return err
}
