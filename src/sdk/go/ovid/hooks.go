package ovid

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// This file calls the hooks of an App. Only the workers of a box do that.
const (
	waitingReportsMax = 1000
	keptErrorsMax     = 256
)

// A Failure is a failed handler, or a failed attempt of a task. App.OnFailure gets it.
type Failure struct {
	// Err is what the code has returned. After a panic it wraps the value, if that is an error.
	// After an attempt's timeout it wraps context.DeadlineExceeded. Otherwise it is Ovid's reason.
	Err        error
	Stack      string // the application's frames at a panic, or else empty
	Kind       string // "task", or "handler", which includes the steps of workflows
	Name       string // such as "charge" or "Order.pay"
	EntityType string // of the entity that has the handler, or has started the task
	Key        string // of that entity
	TaskID     string // empty for a handler
	Attempt    int    // 0 for a handler
}

// detached has the values of a context, and never ends.
type detached struct{ context.Context }

func (detached) Deadline() (time.Time, bool) { return time.Time{}, false }
func (detached) Done() <-chan struct{}       { return nil }
func (detached) Err() error                  { return nil }

// aroundTask runs an attempt within App.AroundTask, which cannot turn a failure into a success.
func (p *program) aroundTask(ctx context.Context, a Attempt, run func(context.Context) error) error {
	if p.AroundTask == nil {
		return run(ctx)
	}
	last := errors.New("App.AroundTask returned nil without calling run")
	if err := p.AroundTask(ctx, a, func(ctx context.Context) error {
		last = errors.New("the task panicked, and App.AroundTask recovered without an error")
		last = run(ctx)
		return last
	}); err != nil {
		return err
	}
	return last
}

type handlerID struct{ entityType, key, method string }

// reports passes failures to App.OnFailure one at a time, so that it delays no handler or task.
type reports struct {
	mutex            sync.Mutex
	last             chan struct{} // is closed when the latest report has ended
	waiting, dropped int
	isClosed         bool

	// kept has the error of each handler's latest run. Only the box knows whether that run counts,
	// and then sends a failure request. Requests for handlers are not concurrent.
	kept map[handlerID]error
}

func (p *program) keepError(req *request, rep *reply) {
	if p.OnFailure == nil || req.Type != "handle" {
		return
	}
	id, r := handlerID{req.EntityType, req.EntityKey, req.Method}, &p.reports
	delete(r.kept, id)
	isAnswered := req.Cause == "call" || req.Cause == "query" || req.ReplyTo != nil
	if rep.err != nil && (rep.Error != "" || !isAnswered) {
		if r.kept == nil || len(r.kept) >= keptErrorsMax {
			r.kept = map[handlerID]error{}
		}
		r.kept[id] = rep.err
	}
}

// reportForBox answers a failure request.
func (p *program) reportForBox(req *request) {
	id := handlerID{req.EntityType, req.EntityKey, req.Method}
	err := p.reports.kept[id]
	if delete(p.reports.kept, id); err == nil {
		err = errors.New(req.Reason)
	}
	p.report(context.Background(), req, err)
}

// An attemptWatch reports at most one failure of an attempt. It is nil without App.OnFailure.
type attemptWatch struct {
	program *program
	request *request
	timer   *time.Timer
	inner   atomic.Pointer[context.Context] // the context of the task's Func
	ended   sync.Once
}

func (p *program) watch(req *request) *attemptWatch {
	if p.OnFailure == nil {
		return nil
	}
	w, timeout := &attemptWatch{program: p, request: req}, delayMax
	if t := p.tasks[req.Name]; t != nil {
		timeout = t.timeout
	}
	w.enter(context.Background())
	w.timer = time.AfterFunc(timeout, func() { w.report(nil, true) })
	return w
}

func (w *attemptWatch) enter(ctx context.Context) {
	if w != nil {
		w.inner.Store(&ctx)
	}
}

// end is called when the attempt replies or is cancelled, and never concurrently.
func (w *attemptWatch) end(err error, hasTimedOut bool) {
	if w != nil {
		w.report(err, !w.timer.Stop() || hasTimedOut)
	}
}

func (w *attemptWatch) report(err error, hasTimedOut bool) {
	w.ended.Do(func() {
		if hasTimedOut {
			err = fmt.Errorf("task %s timed out: %w", w.request.Name, context.DeadlineExceeded)
		}
		if err != nil {
			w.program.report(detached{*w.inner.Load()}, w.request, err)
		}
	})
}

// report takes a task or failure request, and never blocks.
func (p *program) report(ctx context.Context, req *request, err error) {
	failure := Failure{Err: err, Kind: "handler", Name: req.Name, EntityType: req.EntityType,
		Key: req.EntityKey, TaskID: req.TaskID, Attempt: req.Attempt}
	if req.TaskID != "" {
		failure.Kind = "task"
	}
	if t := p.types[req.EntityType]; t != nil {
		failure.EntityType = t.name
	}
	if panicked, ok := err.(*tracedError); ok {
		failure.Stack = panicked.stack.String()
	}
	p.reports.add(func() { p.OnFailure(ctx, failure) })
}

func (r *reports) add(hook func()) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.isClosed {
		return
	} else if r.waiting >= waitingReportsMax {
		if r.dropped++; r.dropped&(r.dropped-1) == 0 {
			fmt.Fprintln(os.Stderr, "the failure hook is too slow; dropped reports:", r.dropped)
		}
		return
	}
	previous, done := r.last, make(chan struct{})
	r.last = done
	r.waiting++
	go func() {
		defer func() {
			r.mutex.Lock()
			defer r.mutex.Unlock()
			r.waiting--
			close(done)
		}()
		if previous != nil {
			<-previous
		}
		callHook("the failure hook", hook)
	}()
}

// close waits for the hook, and ignores later failures, which App.OnExit may cause.
func (r *reports) close(timeout time.Duration) {
	r.mutex.Lock()
	r.isClosed = true
	r.mutex.Unlock()
	if r.last != nil {
		select {
		case <-r.last:
		case <-time.After(timeout):
		}
	}
}

// callHook only logs a panic.
func callHook(name string, hook func()) {
	defer func() { _ = recover() }() // The value of a panic may panic when it is described.
	defer func() {
		if value := recover(); value != nil {
			text, _ := describePanic(value)
			fmt.Fprintf(os.Stderr, "%s failed: panic: %s\n%s\n", name, text, traceback())
		}
	}()
	hook()
}

// exit ends a worker whose socket is closed.
func (w *worker) exit() {
	w.exiting.Lock()
	defer os.Exit(0)
	if limit := time.Duration(w.exitTime.Load()); limit > 0 {
		// The box has begun to count earlier, and OnExit needs a moment to give up.
		ctx, cancel := context.WithTimeout(context.Background(), limit-2*lastRequestsTime)
		defer cancel()
		w.reports.close(limit / 3)
		if w.OnExit != nil {
			callHook("the exit handler", func() { w.OnExit(ctx) })
		}
	}
}
