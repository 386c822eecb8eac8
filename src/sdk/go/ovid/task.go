package ovid

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"strings"
	"time"
)

// A Task is a function that may block and use the network. [Run] starts it, in a goroutine of a
// separate process. It runs, perhaps twice at the same time, until an attempt returns nil or
// [Refused], it gives up, or [CancelTask] removes it. After another error or a panic it is retried
// with back-off, or after the delay of [RetryAfter]. A result that cannot be stored never repeats
// the task: if [Then] waits for it, the task is parked until an operator acts.
type Task[A, R any] struct {
	Name        string        // It is stored, so keep it.
	Timeout     time.Duration // After it, the context ends and another attempt begins.
	Concurrency int           // the most attempts that a shard runs at once; 0 adapts, up to 256

	// Func makes one attempt. The context's Err is context.DeadlineExceeded after the Timeout. It
	// is context.Canceled once nobody waits for the attempt, as when the task was cancelled or has
	// given up. A panic in another goroutine ends the process, as it does in any Go program.
	Func func(context.Context, Attempt, A) (R, error)

	// Fake stands in for Func in ovid sim and ovid explore, and draws one of its possible
	// outcomes. It may be nil if R is None, or if the task has Uses.
	Fake func(*Rand, Attempt, A) (R, error)

	// Attempts limits how many attempts may fail, time out or crash. GiveUpAfter limits the time
	// since the step that started the task. 0 means no limit. At either limit the task gives up,
	// and [Otherwise] gets the last error. The work may still have happened, and even with
	// Attempts: 1 it may happen twice. GiveUpAfter ranges from 1 ms to 100 years, and also ends a
	// task that is running or queued.
	Attempts    int
	GiveUpAfter time.Duration

	// Uses lists the outside services that Func calls. Unless it is nil, tests run Func itself
	// against their fakes, where it must be deterministic. An empty list suits a pure computation.
	// A task cannot have both Uses and Fake. In a test, the context of Func has no deadline.
	Uses []AnyOutside
}

// An Attempt is one execution of a task.
type Attempt struct {
	TaskID string // equal in all attempts; work that is repeated after a restore gets a new one
	Key    string // the key of the entity that has started the task
	Number int    // counts from 1; after the crash of a box, a number can occur twice
}

type taskRequestKey struct{}

// taskRequest returns an empty request outside of an attempt.
func taskRequest(ctx context.Context) *request {
	if req, ok := ctx.Value(taskRequestKey{}).(*request); ok {
		return req
	}
	return new(request)
}

// TaskName returns the Name of the task to whose attempt the context belongs, or else "".
func TaskName(ctx context.Context) string { return taskRequest(ctx).Name }

// Traceparent returns the W3C header of the call that has caused the context's task, or else "".
func Traceparent(ctx context.Context) string { return taskRequest(ctx).Traceparent }

// TraceID returns the 32 hexadecimal digits of [Traceparent] that name the trace, or else "".
func TraceID(ctx context.Context) string {
	_, rest, _ := strings.Cut(Traceparent(ctx), "-")
	id, _, _ := strings.Cut(rest, "-")
	return id
}

// Logf writes a line of a task to the box's log, with the trace, entity, task and attempt as fields.
// In a test, or without the context of an attempt, it prints the line to standard error.
func Logf(ctx context.Context, level Level, format string, args ...any) {
	text := truncated(fmt.Sprintf(format, args...), logBytesMax)
	if send := taskRequest(ctx).sendLine; send != nil {
		send(logLine{level, text})
	} else {
		fmt.Fprintln(os.Stderr, text)
	}
}

// delayMax is the limit of 100 years that Ovid has for all delays.
const delayMax = 100 * 365 * 24 * time.Hour

// RetryAfter returns the error with which a task fails an attempt, and asks for this delay in
// place of the back-off. It wraps err, which may be nil. A delay below 0 or over 100 years counts
// as that limit. The attempt counts towards the task's Attempts. If an error wraps both this and a
// [Refused], the task is retried.
func RetryAfter(delay time.Duration, err error) error {
	if delay < 0 {
		delay = 0
	} else if delay > delayMax {
		delay = delayMax
	}
	return &retryError{delay, err}
}

type retryError struct {
	delay time.Duration
	cause error
}

func (e *retryError) Unwrap() error { return e.cause }

func (e *retryError) Error() string {
	if e.cause == nil {
		return fmt.Sprintf("retry after %v", e.delay)
	}
	return fmt.Sprintf("retry after %v: %v", e.delay, e.cause)
}

// AnyTask is a pointer to a [Task] with any argument and result.
type AnyTask interface {
	erased() *task
	storedName() string
}

// A task is a Task without type parameters.
type task struct {
	declared       AnyTask
	name, label    string // as in "charge" and "the task charge"
	timeout        time.Duration
	concurrency    int
	attempts       int
	giveUpAfter    time.Duration
	function, fake reflect.Value
	uses           []AnyOutside
	parameters     []field
	result         *codec
}

func (t *Task[A, R]) erased() *task {
	return &task{declared: t, name: t.Name, timeout: t.Timeout, concurrency: t.Concurrency,
		attempts: t.Attempts, giveUpAfter: t.GiveUpAfter, uses: t.Uses,
		function: reflect.ValueOf(t.Func), fake: reflect.ValueOf(t.Fake)}
}

func (t *Task[A, R]) storedName() string { return t.Name }

func (t *task) mayGiveUp() bool { return t.attempts != 0 || t.giveUpAfter != 0 }

func (p *program) addTask(t *task) error {
	if t.name == "" || p.tasks[t.name] != nil || t.timeout < time.Millisecond || t.function.IsNil() {
		return fmt.Errorf("task %q needs a unique Name, a Timeout from 1 ms, and a Func", t.name)
	}
	if t.attempts < 0 || int64(t.attempts) > math.MaxUint32 {
		return fmt.Errorf("task %s: Attempts is %d; expected 1 to 2³² - 1, or 0 for no limit",
			t.name, t.attempts)
	}
	if t.giveUpAfter != 0 && (t.giveUpAfter < time.Millisecond || t.giveUpAfter > delayMax) {
		return fmt.Errorf("task %s: GiveUpAfter is %v; expected 1 ms to 100 years, or 0 for no "+
			"limit", t.name, t.giveUpAfter)
	}
	parameter, err := p.codecs.parameter(t.function.Type().In(2))
	if err != nil {
		return fmt.Errorf("task %s: %w", t.name, err)
	}
	if t.result, err = p.codecs.of(t.function.Type().Out(0)); err != nil {
		return fmt.Errorf("task %s: result%w", t.name, err)
	}
	t.label, t.parameters, p.tasks[t.name] = "the task "+t.name, []field{parameter}, t
	described := object{"name": t.name, "timeout": t.timeout.Seconds()}
	if t.concurrency != 0 {
		described["concurrency"] = t.concurrency
	}
	if t.attempts != 0 {
		described["attempts"] = t.attempts
	}
	if t.giveUpAfter != 0 {
		described["give_up_after"] = t.giveUpAfter.Seconds()
	}
	if t.uses != nil {
		if !t.fake.IsNil() {
			return fmt.Errorf("task %s has both Fake and Uses; keep one", t.name)
		}
		names := make([]string, len(t.uses))
		for i, service := range t.uses {
			if names[i], err = p.addFake(service); err != nil {
				return fmt.Errorf("task %s: %w", t.name, err)
			}
		}
		described["uses"] = names
	}
	p.describedTasks = append(p.describedTasks, described)
	return nil
}

func (p *program) taskOf(declared AnyTask) *task {
	name := declared.storedName()
	t := p.tasks[name]
	if t == nil || t.declared != declared {
		panic(fmt.Sprintf("task %s is not in App.Tasks", name))
	}
	return t
}

// Started is the handle of a task or a call that will have a result of type R. An entity may pass
// it to [Then]. A workflow must read its outcome before it ends, as with [Started.Await].
type Started[R any] struct{ started }

// A started has a handle in a workflow, and the other fields in an entity.
type started struct {
	ctx    *Context
	start  *taskStart
	handle *handle
}

// Run starts a task once the step has committed:
//
//	ovid.Then(ovid.Run(ctx, charge, payment), (*Order).Charged) // in an entity
//	receipt, err := ovid.Run(ctx, charge, payment).Await(ctx)   // in a workflow
//
// In an entity, a time with a location among the arguments fails the step, so pass its UTC().
func Run[A, R any](ctx AnyContext, task *Task[A, R], args A) Started[R] {
	return Started[R]{ctx.run(task, args)}
}

func (c *Context) run(declared AnyTask, args any) started {
	defer c.enter("ovid.Run").Unlock()
	t := c.program.taskOf(declared)
	stored := encoder{isIdentity: c.workflow == nil} // A workflow cancels by position.
	arguments := stored.arguments(t.parameters, reflect.ValueOf(args))
	start := &taskStart{taskCall: taskCall{t.name, arguments}}
	c.effects.Tasks = append(c.effects.Tasks, start)
	return started{ctx: c, start: start}
}

// CancelTask removes this entity's open runs of the task whose arguments have the same JSON, if
// there are any. Neither [Then] nor [Otherwise] runs for them, and the context of a running attempt
// ends. Their work may still happen. A later [Run] in the same step starts the task anew. If you
// add a field to the arguments, tag it omitempty, so that its zero value matches the tasks of
// earlier code.
func CancelTask[A, R any](ctx *Context, task *Task[A, R], args A) {
	defer ctx.enter("ovid.CancelTask").Unlock()
	t, done := ctx.program.taskOf(task), &ctx.effects
	for _, text := range identities(encoder{}, t.parameters, args) {
		call := cancellation{taskCall: taskCall{t.name, text}}
		done.Tasks = without(done.Tasks, call.covers)
		done.Cancellations = append(done.Cancellations, call)
	}
}

// Then passes the task's result to a method of this entity, which runs as a step of its own. Call it
// in the step in which [Run] has returned the handle. If the task can refuse or give up, call
// [Otherwise] too. Without it, a box only logs that outcome, and a test fails.
func Then[E, R any](s Started[R], method func(*E, *Context, R) error) {
	s.continueWith(true, method)
}

// ThenWith is like [Then], and also passes a value that tells open tasks apart.
func ThenWith[E, R, V any](s Started[R], method func(*E, *Context, R, V) error, value V) {
	s.continueWith(true, method, reflect.ValueOf(value))
}

// Otherwise passes the task's refusal, or its reason for giving up, to a method of this entity.
func Otherwise[E, R any](s Started[R], method func(*E, *Context, Refused) error) {
	s.continueWith(false, method)
}

// OtherwiseWith is like [Otherwise], and also passes a value that tells open tasks apart.
func OtherwiseWith[E, R, V any](s Started[R], method func(*E, *Context, Refused, V) error, value V) {
	s.continueWith(false, method, reflect.ValueOf(value))
}

func (s started) continueWith(isResult bool, method any, values ...reflect.Value) {
	if s.ctx == nil {
		panic("ovid.Then and ovid.Otherwise take a task of an entity; a workflow calls Await")
	}
	defer s.ctx.enter("ovid.Then or ovid.Otherwise").Unlock()
	h, next := s.ctx.ownTarget(method), &s.start.Otherwise
	if isResult {
		next = &s.start.Then
	}
	*next = &continuation{h.storedName, new(encoder).arguments(h.parameters[1:], values...)}
}

// runTask runs a real attempt, an attempt against fakes, or the task's own fake.
func (p *program) runTask(ctx context.Context, req *request, rep *reply) error {
	t := p.tasks[req.Name]
	if t == nil {
		return fmt.Errorf("App.Tasks has no task with the Name %s", req.Name)
	}
	args, err := decodeArguments(req.Arguments, t.parameters)
	if err != nil {
		return fmt.Errorf("task %s: %w", t.name, err)
	}
	ctx = context.WithValue(ctx, taskRequestKey{}, req)
	current := Attempt{req.TaskID, req.EntityKey, req.Attempt}
	attempt := reflect.ValueOf(current)
	var out []reflect.Value
	run := func(ctx context.Context) {
		out = t.function.Call([]reflect.Value{reflect.ValueOf(ctx), attempt, args[0]})
		if errorIn(out) != nil {
			rep.place = originOf("task "+t.name, t.function)
		}
	}
	switch {
	case req.Type == "task":
		ctx, cancel := context.WithTimeout(context.WithValue(ctx, attemptKey{}, realAttempt{}), t.timeout)
		defer cancel()
		if err := p.aroundTask(ctx, current, func(ctx context.Context) error {
			req.watch.enter(ctx)
			run(ctx)
			return errorIn(out)
		}); err != nil {
			return err
		}
	case req.Type == "attempt" && t.uses == nil:
		rep.Mistake = fmt.Sprintf("task %s has no Uses, so no test can run its Func", t.name)
		return errors.New(rep.Mistake)
	case req.Type == "attempt":
		p.runWithFakes(ctx, t, req, rep, run)
	case t.uses != nil:
		return fmt.Errorf("testing task %s, which has Uses, %s", t.name, needsNewerBox)
	case !t.fake.IsNil():
		out = t.fake.Call([]reflect.Value{reflect.ValueOf(p.newRand(req, rep)), attempt, args[0]})
		if errorIn(out) != nil {
			rep.place = originOf("the Fake of task "+t.name, t.fake)
		}
	case t.result.Type == typeOf[None]():
		rep.Result = "{}"
		return nil
	default:
		return fmt.Errorf("task %s has no Fake, so it cannot be simulated", t.name)
	}
	if err = errorIn(out); err == nil {
		rep.hasReturned = true
		rep.Result, err = t.result.encodeResult("the result of task "+t.name, out[0])
	}
	return err
}
