package ovid

// This file has what the author of a workflow uses.

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// Workflow makes the struct that embeds it a workflow, whose result has the type R. Such a struct
// has one exported function, which starts it, and besides that only signals and queries:
//
//	func (t *Trip) Book(ctx *ovid.WorkflowContext, args A) (R, error)
//	func (t *Trip) Approve(ctx *ovid.SignalContext, args B) (V, error)
//
// The function awaits tasks, calls, signals and time. Each step replays it from the top against a
// journal, so it must be deterministic. Only the function writes the fields. A [Refused] that it
// returns ends the workflow, and any other error or a panic fails the step.
//
// Clients can call the function or a signal only if it is listed in Public. Helpers must be
// unexported, and no field or method may be named Result or Cancel.
type Workflow[R any] struct {
	record *record `json:"-"`
}

// Result is a query of every workflow. It returns what [Workflow.Outcome] does.
func (w *Workflow[R]) Result(*Context, None) (R, error) { return w.Outcome() }

// Cancel is a public method of every workflow, and returns whether it was open. From then on, each
// sleep and each [Receive] returns [ErrCancelled], also in the children that are open now. It
// interrupts no task and no call.
func (w *Workflow[R]) Cancel(ctx *Context, _ None) (bool, error) {
	if ctx == nil || ctx.workflow == nil {
		return false, errors.New("Cancel cannot be called directly; use ovid.Tell, ovid.Ask or " +
			"Sandbox.Cancel")
	}
	return ctx.workflow.cancel()
}

// IsOpen returns whether the workflow has started and has not ended.
func (w Workflow[R]) IsOpen() bool { return w.record.isOpen() }

// Outcome returns the workflow's result or its refusal, and [ErrNotYet] until it has ended.
func (w Workflow[R]) Outcome() (result R, err error) {
	if w.record == nil || w.record.End == nil {
		return result, ErrNotYet
	}
	function := w.record.owner.function
	err = w.record.End.into(&result, function.result, function.label)
	return result, err
}

func (w *Workflow[R]) recordSlot() **record   { return &w.record }
func (*Workflow[R]) resultType() reflect.Type { return typeOf[R]() }

type anyWorkflow interface {
	recordSlot() **record
	resultType() reflect.Type
}

// These errors wrap a [Refused], so a function that returns one ends its workflow.
var (
	// ErrTimedOut means that the timeout of an await has passed, or that a child has ended for that
	// reason. Any work goes on. It is one value for all timeouts, so if the function returns it,
	// the workflow's reason names the latest wait that has timed out.
	ErrTimedOut = newRefusal("ErrTimedOut", "timed out")
	// ErrCancelled means that the workflow was cancelled, or that a child has ended for that reason.
	ErrCancelled = newRefusal("ErrCancelled", "cancelled")
)

// GaveUp is the error of an awaited task that has reached its Attempts or its GiveUpAfter. It is no
// [Refused], because the work may have happened. A function that returns it fails the step. An
// await also returns it for a cancelled task, for work that an operator has dropped, and for a
// result that does not fit into the workflow's state. Test for it with errors.As(err,
// new(ovid.GaveUp)).
type GaveUp string

// Error returns the reason, which has the name and the last error of the task.
func (g GaveUp) Error() string { return string(g) }

// IsRefused returns whether the error is or wraps a [Refused], as [ErrTimedOut] and [ErrCancelled]
// do. It is false for a [GaveUp].
func IsRefused(err error) bool { return refusalOutcome(err) != nil }

// IsOwnTimeout returns whether an await has failed because its own timeout has passed. It is false
// for a child that has ended with [ErrTimedOut], so that there is nothing left to wait for.
func IsOwnTimeout(err error) bool {
	return errors.Is(err, ErrTimedOut) && !errors.As(err, new(interface{ EndedByTimeout() }))
}

// NoTimeout is the timeout with which [First] waits for as long as it takes.
const NoTimeout time.Duration = math.MaxInt64

// AnyContext is a *[Context] or a *[WorkflowContext].
type AnyContext interface {
	send(method any, key string, args any)
	run(task AnyTask, args any) started
}

// AnyCaller is a *[WorkflowContext], a *[StoryCaller], or the *[Caller] of a workload.
type AnyCaller interface {
	call(method any, key string, args any) *handle
}

// A SignalContext belongs to the handler of a signal. That handler checks its arguments against the
// fields, which it cannot change, and returns the value that [Receive] gets, or a [Refused].
type SignalContext struct{ step *Context }

// Key returns the workflow's key.
func (c *SignalContext) Key() string { return c.step.Key() }

// Now is like [Context.Now].
func (c *SignalContext) Now() time.Time { return c.step.Now() }

// Elapsed is like [Context.Elapsed].
func (c *SignalContext) Elapsed() time.Duration { return c.step.Elapsed() }

// Logf is like [Context.Logf].
func (c *SignalContext) Logf(level Level, format string, args ...any) {
	c.step.Logf(level, format, args...)
}

// Key returns the workflow's key.
func (c *WorkflowContext) Key() string {
	defer c.enter("WorkflowContext.Key").Unlock()
	return c.request.EntityKey
}

// Version returns App.Version as of the workflow's start or latest restart. It guards a change of
// what open workflows have done already.
func (c *WorkflowContext) Version() int {
	defer c.enter("WorkflowContext.Version").Unlock()
	return c.record.Version
}

// Now is like [Context.Now]. Each call adds an entry to the journal, from which replays read it.
func (c *WorkflowContext) Now() time.Time {
	return unixTime(c.observe("WorkflowContext.Now", entry{Kind: unixTimeEntry}, func() any {
		c.step.reply.UsedTime = true
		return c.request.UnixTime
	}))
}

// Elapsed is like [Context.Elapsed]. Each call adds an entry to the journal.
func (c *WorkflowContext) Elapsed() time.Duration {
	return duration(c.observe("WorkflowContext.Elapsed", entry{Kind: elapsedEntry}, func() any {
		c.step.reply.UsedTime = true
		return c.request.Now
	}))
}

// Rand is like [Context.Rand]. Each number adds an entry to the journal.
func (c *WorkflowContext) Rand() *Rand { return &Rand{workflow: c} }

func (c *WorkflowContext) draw(bound int) int {
	return int(c.observe("Rand", entry{Kind: randomEntry, Name: strconv.Itoa(bound)},
		func() any { return c.step.Rand().Intn(bound) }))
}

// observe returns a number that is read only once, and is then replayed.
func (c *WorkflowContext) observe(what string, wanted entry, read func() any) (number float64) {
	c.do(what, func() {
		e, _ := c.pass(wanted)
		if e.Outcome == nil {
			e.Outcome = numberOutcome(read())
		}
		number = e.Outcome.number()
	})
	return number
}

// Logf is like [Context.Logf], but a replay does not repeat the line.
func (c *WorkflowContext) Logf(level Level, format string, args ...any) {
	isNew := false
	if c.do("WorkflowContext.Logf", func() { isNew = c.awaits >= c.record.Awaits }); isNew {
		c.step.Logf(level, format, args...)
	}
}

func (c *WorkflowContext) send(method any, key string, args any) {
	c.do("ovid.Send or ovid.Tell", func() {
		h := c.step.target(method)
		if _, isNew := c.passWith(h.entry(sendEntry, key), h.parameters, args); isNew {
			c.step.send(method, key, args)
		}
	})
}

func (h *handler) entry(kind, key string) entry {
	return entry{Kind: kind, Name: h.owner.StoredName + "." + h.storedName, Key: key}
}

func (c *WorkflowContext) run(declared AnyTask, args any) (s started) {
	c.do("ovid.Run", func() {
		t := c.program.taskOf(declared)
		e, isNew := c.passWith(entry{Kind: taskEntry, Name: t.name}, t.parameters, args)
		s.handle = c.newHandle(e, t.label, t.result)
		if isNew {
			start := c.step.run(declared, args).start
			start.Then = &continuation{replyMethod, hiddenArguments(s.handle.position, t.name)}
			start.Otherwise = start.Then
		}
	})
	return s
}

func (c *WorkflowContext) call(method any, key string, args any) (made *handle) {
	c.do("ovid.Call, ovid.Ask or ovid.Signal", func() {
		h, kind := c.program.handlerOf(method), callEntry
		if h.role == functionRole {
			kind = childEntry
		}
		e, isNew := c.passWith(h.entry(kind, key), h.parameters, args)
		made = c.newHandle(e, h.shown(key), h.answer())
		if isNew {
			sent := h.message(key, args)
			sent.Context = hiddenArguments(made.position, made.label)
			c.step.effects.Sends = append(c.step.effects.Sends, sent)
		}
	})
	return made
}

// Tell is like [Send] for a method with a result, which it ignores. It also starts, signals and
// cancels a workflow:
//
//	ovid.Tell(ctx, (*Trip).Approve, "17", Price{Cents: 450})
func Tell[E, A, R any, C *Context | *WorkflowContext | *SignalContext](ctx AnyContext,
	method func(*E, C, A) (R, error), key string, args A) {
	ctx.send(method, key, args)
}

// Call calls a method of the entity with this key, once, and in order with sends. A workflow must
// await the handle, which says whether the method has refused. In a story or a workload, Call lists
// a call of a public method, and only [Placeholder] takes the handle.
func Call[E, A any](from AnyCaller, method func(*E, *Context, A) error, key string,
	args A) Started[None] {
	return Started[None]{started{handle: from.call(method, key, args)}}
}

// Ask is like [Call], for a query or a method with a result. If the method is the function of a
// workflow, Ask starts that as a child, and the handle gets its result when it ends. A child is
// refused if its key has been started before. A query's [ErrNotYet] counts as a refusal.
func Ask[E, A, R any, C *Context | *WorkflowContext](from AnyCaller,
	method func(*E, C, A) (R, error), key string, args A) Started[R] {
	return Started[R]{started{handle: from.call(method, key, args)}}
}

// Signal is like [Call], for a signal. The result is false if its workflow has finished.
func Signal[E, A, V any](from AnyCaller, signal func(*E, *SignalContext, A) (V, error), key string,
	args A) Started[bool] {
	return Started[bool]{started{handle: from.call(signal, key, args)}}
}

// AnyStarted is a [Started] with any result.
type AnyStarted interface{ awaitable() *handle }

func (s started) awaitable() *handle { return s.handle }

// Await waits for the task or the call, and returns its result, its [Refused] or a [GaveUp]. It
// returns the same as often as it is called.
func (s Started[R]) Await(ctx *WorkflowContext) (result R, err error) {
	err = ctx.await("Started.Await", func() error {
		if err := ctx.join(ctx.owned(s.handle)); err != nil {
			return err
		}
		return ctx.resultOf(s.handle, ctx.awaits-1, &result)
	})
	return result, err
}

// Succeeded waits like [Started.Await], and returns false for a refusal. Its error is a [GaveUp].
// That is easy to discard, so the handle then stays unread until [Started.Await] has returned it.
func (s Started[R]) Succeeded(ctx *WorkflowContext) (bool, error) {
	err := ctx.await("Started.Succeeded", func() error {
		if err := ctx.join(ctx.owned(s.handle)); err != nil {
			return err
		}
		h := s.handle
		h.isRead = h.isRead || h.entry.Outcome.GaveUp == nil
		return h.entry.Outcome.into(nil, nil, h.label)
	})
	if IsRefused(err) {
		return false, nil
	}
	return err == nil, err
}

// Within is like [Started.Await], but returns [ErrTimedOut] after the timeout. The work then goes
// on, and the handle must still be read. A child may also end with that error, so a loop must ask
// [IsOwnTimeout].
func (s Started[R]) Within(ctx *WorkflowContext, timeout time.Duration) (result R, err error) {
	err = ctx.await("Started.Within", func() error {
		if _, err := ctx.race(timeout, ctx.own(s)); err != nil {
			return err
		}
		return ctx.resultOf(s.handle, ctx.awaits, &result)
	})
	return result, err
}

// Cancel says that the outcome is no longer needed, and counts as reading it. Unless the outcome has
// arrived, a child is cancelled, and a task gets no further attempt. A running attempt may still
// succeed, so awaiting that task returns a [GaveUp]. A call goes on.
func (s Started[R]) Cancel(ctx *WorkflowContext) {
	ctx.do("Started.Cancel", func() { ctx.cancel(ctx.owned(s.handle)) })
}

func (c *WorkflowContext) cancel(h *handle) {
	c.requireLevel("cancelling a handle")
	h.isRead = true
	if _, isNew := c.pass(entry{Kind: cancelEntry, Name: h.member()}); !isNew || h.hasEnded() {
		return
	}
	switch done := &c.step.effects; h.entry.Kind {
	case childEntry:
		c.step.cancelChild(h.position)
	case taskEntry:
		reason, call := "it was cancelled", cancellation{taskCall{h.entry.Name, "[]"}, &h.position}
		h.entry.Outcome = &outcome{GaveUp: &reason}
		if done.Tasks = without(done.Tasks, call.covers); !h.isNew {
			done.Cancellations = append(done.Cancellations, call)
		}
	}
}

// hasLevel is true in a sandbox and in a dry run, which have no level.
func (c *WorkflowContext) hasLevel() bool {
	return c.request.Level == 0 || c.request.Level >= stoppingLevel
}

func (c *WorkflowContext) requireLevel(use string) {
	if !c.hasLevel() && c.position >= len(c.record.Journal) {
		panic(fmt.Sprintf("%s needs level %d; run `ovid upgrade` once every box has this release", use,
			stoppingLevel))
	}
}

// Gather waits for all handles, and returns their results in order. If any has given up, the error
// is the first such [GaveUp], and otherwise the first [Refused]. Gather reads all handles, even if
// it returns an error.
func Gather[R any](ctx *WorkflowContext, handles ...Started[R]) ([]R, error) {
	results := make([]R, len(handles))
	if err := ctx.gather(erasedHandles(handles), func(i int) any { return &results[i] }); err != nil {
		return nil, err
	}
	return results, nil
}

// Gather is like the function [Gather], for results of different types. [Started.Await] then
// returns each of them at once.
func (c *WorkflowContext) Gather(handles ...AnyStarted) error {
	return c.gather(handles, func(int) any { return nil })
}

func (c *WorkflowContext) gather(handles []AnyStarted, target func(index int) any) error {
	return c.await("Gather", func() (first error) {
		own := c.own(handles...)
		if err := c.join(own...); err != nil {
			return err
		}
		for i, h := range own {
			err := h.read(target(i))
			if first == nil || h.entry.Outcome.GaveUp != nil && IsRefused(first) {
				first = err
			}
		}
		return first
	})
}

// First returns the index of the handle that has ended first, in whatever way, or [ErrTimedOut].
// Among those that have ended already, it takes the first argument. It reads none of them. The
// timeout may be [NoTimeout]. With an error, the index is -1.
func First[R any](ctx *WorkflowContext, timeout time.Duration, handles ...Started[R]) (int, error) {
	return ctx.First(timeout, erasedHandles(handles)...)
}

// A firstEvent stands for a signal or, without a method, for the cancellation.
type firstEvent struct{ signal any }

func (firstEvent) awaitable() *handle { return nil }

// OnSignal is an argument of [WorkflowContext.First] that is ready while such a signal is queued.
// If it wins, a [Receive] as the next await gets the value, even in a cancelled workflow.
func OnSignal[E, A, V any](signal func(*E, *SignalContext, A) (V, error)) AnyStarted {
	return firstEvent{signal}
}

// OnCancel is an argument of [WorkflowContext.First] that is ready after a cancellation.
func OnCancel() AnyStarted { return firstEvent{} }

// First is like the function [First], for results of different types, and for [OnSignal] and
// [OnCancel]. Without a handle, the timeout cannot be [NoTimeout].
func (c *WorkflowContext) First(timeout time.Duration, handles ...AnyStarted) (int, error) {
	index := -1
	err := c.await("First", func() (err error) {
		index, err = c.race(timeout, c.members(handles, timeout))
		return err
	})
	return index, err
}

func (c *WorkflowContext) members(given []AnyStarted, timeout time.Duration) (members []*handle) {
	hasHandle := false
	for _, each := range given {
		e, isEvent := each.(firstEvent)
		switch {
		case !isEvent:
			members, hasHandle = append(members, c.own(each)...), true
			continue
		case e.signal == nil:
			members = append(members, &handle{event: cancelMember, label: "the cancellation"})
		default:
			h := c.step.ownTarget(e.signal)
			members = append(members, &handle{event: "@" + h.storedName, label: "the signal " + h.name})
		}
		c.requireLevel("First with a signal or the cancellation")
	}
	if len(given) > 0 && !hasHandle && timeout == NoTimeout {
		panic("First needs a timeout unless it has a handle, because a signal may never come")
	}
	return members
}

func erasedHandles[R any](handles []Started[R]) []AnyStarted {
	erased := make([]AnyStarted, len(handles))
	for i, each := range handles {
		erased[i] = each
	}
	return erased
}

// join stops the replay unless all handles have ended.
func (c *WorkflowContext) join(handles ...*handle) error {
	if open := without(handles, (*handle).hasEnded); len(open) > 0 {
		if len(handles) > 1 && c.hasLevel() {
			for _, h := range open {
				if !contains(c.record.Gather, h.position) {
					c.record.Gather = append(c.record.Gather, h.position)
				}
			}
		}
		return c.suspend(func() string { return labelsOf(open, "and") })
	}
	return nil
}

// race returns the index of the winner, which the journal keeps.
func (c *WorkflowContext) race(timeout time.Duration, handles []*handle) (int, error) {
	if len(handles) == 0 {
		panic("First needs at least one handle")
	}
	positions := make([]string, len(handles))
	for i, h := range handles {
		positions[i] = h.member()
	}
	end, err := c.wait(entry{Kind: firstEntry, Name: strings.Join(positions, ",")},
		func() time.Duration { return timeout }, func() string { return labelsOf(handles, "or") },
		func() *outcome { return c.record.winner(c.step.pending) })
	if err == nil {
		c.isTimed = timeout != NoTimeout
		if c.winner, c.wonAt = string(end.Result), c.awaits; end.Result[0] == '"' {
			c.winner = unquoted(c.winner)
		}
	}
	for i := 0; err == nil && i < len(handles); i++ {
		if positions[i] == c.winner {
			return i, nil
		}
	}
	return -1, err
}

// Sleep waits without a goroutine. Its error is [ErrCancelled]. A negative duration is due at once.
// After a cancellation each Sleep returns at once, so a loop must return that error.
func (c *WorkflowContext) Sleep(d time.Duration) error {
	return c.sleep(func() time.Duration { return d })
}

// SleepUntil is like [WorkflowContext.Sleep], for a date. One that has passed is due at once.
func (c *WorkflowContext) SleepUntil(date time.Time) error {
	return c.sleep(func() time.Duration { return c.step.until(date) })
}

func (c *WorkflowContext) sleep(delay func() time.Duration) error {
	return c.await("WorkflowContext.Sleep", func() error {
		_, err := c.wait(entry{Kind: sleepEntry}, delay, nil, c.cancellation)
		return err
	})
}

func (c *WorkflowContext) cancellation() *outcome {
	if c.record.Cancelled {
		return &outcome{Cancelled: true}
	}
	return nil
}

// Receive returns the value of the oldest queued signal of this method, or waits for one. Its error
// is [ErrTimedOut] or [ErrCancelled]. The timeout cannot be [NoTimeout]. A timeout of 0 or less is
// due at once. For a date, pass date.Sub(ctx.Now()).
func Receive[E, A, V any](ctx *WorkflowContext, signal func(*E, *SignalContext, A) (V, error),
	timeout time.Duration) (value V, err error) {
	err = ctx.await("ovid.Receive", func() error {
		if timeout == NoTimeout {
			panic("a signal needs a timeout, because it may never come; NoTimeout is only for First")
		}
		h := ctx.step.ownTarget(signal)
		end, err := ctx.wait(entry{Kind: receiveEntry, Name: h.storedName},
			func() time.Duration { return timeout }, func() string { return "the signal " + h.name },
			func() *outcome {
				hasWon := ctx.wonAt == ctx.awaits-1 && ctx.winner == "@"+h.storedName
				if end := ctx.cancellation(); end != nil && !hasWon {
					return end
				}
				return ctx.record.takeSignal(h.storedName)
			})
		if err != nil {
			return err
		}
		return end.into(&value, h.result, h.label)
	})
	return value, err
}

// IsRestart returns whether the error is the one that [Restart] has returned, which is no failure.
// A deferred compensation must ask:
//
//	if err != nil && !ovid.IsRestart(err) {
func IsRestart(err error) bool {
	var made interface{ MarkRestartAsked() }
	if !errors.As(err, &made) {
		return false
	}
	made.MarkRestartAsked()
	return true
}

// Restart runs the function again with these arguments and an empty journal. The fields, the queued
// signals and a cancellation stay. The function must return what Restart returns:
//
//	return ovid.Restart(ctx, (*Plan).Bill, args)
//
// The error is not nil, so a deferred compensation must ask [IsRestart]. An await after Restart
// fails the step. A journal holds 1,000 entries, and a long one slows each replay, so restart about
// every 100.
func Restart[E, A, R any](ctx *WorkflowContext, function func(*E, *WorkflowContext, A) (R, error),
	args A) (none R, _ error) {
	made := new(restart)
	ctx.do("ovid.Restart", func() {
		h := ctx.step.ownTarget(function)
		if ctx.restart != nil {
			panic(ctx.restart.notReturned())
		}
		made.arguments = new(encoder).arguments(h.parameters, reflect.ValueOf(args))
		made.site, ctx.restart = ctx.site(), made
	})
	return none, made
}
