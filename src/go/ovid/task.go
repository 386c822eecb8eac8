package ovid

import (
	"context"
	"fmt"
	"reflect"
	"time"
)

// A Task is a function that may block and use the network. [Run] starts it, in a goroutine of a
// separate process. It runs at least once, perhaps twice at the same time, until an attempt
// returns nil or [Refused]. Other errors are retried with back-off.
type Task[A, R any] struct {
	Name        string        // It is stored, so keep it.
	Timeout     time.Duration // After it, the context ends and another attempt begins.
	Concurrency int           // the most attempts that a shard runs at once; 0 means 256
	Func        func(context.Context, Attempt, A) (R, error)

	// Fake stands in for Func in ovid sim and ovid explore, and draws one of its possible
	// outcomes. It may be nil if R is None.
	Fake func(*Rand, Attempt, A) (R, error)
}

// An Attempt is one execution of a task.
type Attempt struct {
	TaskID string // equal in all attempts; work that is repeated after a restore gets a new one
	Key    string // the key of the entity that has started the task
	Number int    // counts from 1
}

// AnyTask is a pointer to a [Task] with any argument and result.
type AnyTask interface{ erased() *task }

// A task is a Task without type parameters.
type task struct {
	declared       AnyTask
	name           string
	timeout        time.Duration
	concurrency    int
	function, fake reflect.Value
	parameters     []field
	result         *codec
}

func (t *Task[A, R]) erased() *task {
	return &task{declared: t, name: t.Name, timeout: t.Timeout, concurrency: t.Concurrency,
		function: reflect.ValueOf(t.Func), fake: reflect.ValueOf(t.Fake)}
}

func (p *program) addTask(t *task) error {
	if t.name == "" || p.tasks[t.name] != nil || t.timeout < time.Millisecond || t.function.IsNil() {
		return fmt.Errorf("task %q needs a unique Name, a Timeout from 1 ms, and a Func", t.name)
	}
	parameter, err := p.codecs.parameter(t.function.Type().In(2))
	if err != nil {
		return fmt.Errorf("task %s: %w", t.name, err)
	}
	if t.result, err = p.codecs.of(t.function.Type().Out(0)); err != nil {
		return fmt.Errorf("task %s: result%w", t.name, err)
	}
	t.parameters, p.tasks[t.name] = []field{parameter}, t
	p.describedTasks = append(p.describedTasks, object{"name": t.name,
		"timeout": t.timeout.Seconds(), "concurrency": orDefault(t.concurrency, 256)})
	return nil
}

func (p *program) taskOf(name string, declared AnyTask) *task {
	t := p.tasks[name]
	if t == nil || t.declared != declared {
		panic(fmt.Sprintf("task %s is not in App.Tasks", name))
	}
	return t
}

// Started is a task that the current step starts, and that will have a result of type R.
type Started[R any] struct {
	ctx   *Context
	start *taskStart
}

// Run starts a task once the step has committed:
//
//	ovid.Then(ovid.Run(ctx, charge, payment), (*Order).Charged)
func Run[A, R any](ctx *Context, task *Task[A, R], args A) Started[R] {
	t := ctx.program.taskOf(task.Name, task)
	start := &taskStart{Name: t.name,
		Arguments: new(encoder).arguments(t.parameters, reflect.ValueOf(args))}
	ctx.effects.Tasks = append(ctx.effects.Tasks, start)
	return Started[R]{ctx, start}
}

// Then passes the task's result to a method of this entity.
func Then[E, R any](s Started[R], method func(*E, *Context, R) error) {
	s.start.Then = s.ctx.continuation(method)
}

// ThenWith is like [Then], and also passes a value that tells open tasks apart.
func ThenWith[E, R, V any](s Started[R], method func(*E, *Context, R, V) error, value V) {
	s.start.Then = s.ctx.continuation(method, reflect.ValueOf(value))
}

// Otherwise passes the task's refusal to a method of this entity.
func Otherwise[E, R any](s Started[R], method func(*E, *Context, Refused) error) {
	s.start.Otherwise = s.ctx.continuation(method)
}

// OtherwiseWith is like [Otherwise], and also passes a value that tells open tasks apart.
func OtherwiseWith[E, R, V any](s Started[R], method func(*E, *Context, Refused, V) error, value V) {
	s.start.Otherwise = s.ctx.continuation(method, reflect.ValueOf(value))
}

func (c *Context) continuation(method any, values ...reflect.Value) *continuation {
	h := c.ownTarget(method)
	return &continuation{h.storedName, new(encoder).arguments(h.parameters[1:], values...)}
}

// runTask runs an attempt, or its fake.
func (p *program) runTask(req *request, rep *reply) error {
	t := p.tasks[req.Name]
	if t == nil {
		return fmt.Errorf("App.Tasks has no task with the Name %s", req.Name)
	}
	args, err := decodeArguments(req.Arguments, t.parameters)
	if err != nil {
		return fmt.Errorf("task %s: %w", t.name, err)
	}
	attempt := reflect.ValueOf(Attempt{req.TaskID, req.EntityKey, req.Attempt})
	var out []reflect.Value
	switch {
	case req.Type == "task":
		ctx, cancel := context.WithTimeout(context.Background(), t.timeout)
		defer cancel()
		out = t.function.Call([]reflect.Value{reflect.ValueOf(ctx), attempt, args[0]})
	case !t.fake.IsNil():
		out = t.fake.Call([]reflect.Value{reflect.ValueOf(p.newRand(req, rep)), attempt, args[0]})
	case t.result.Type == typeOf[None]():
		rep.Result = "{}"
		return nil
	default:
		return fmt.Errorf("task %s has no Fake, so it cannot be simulated", t.name)
	}
	if err, _ = out[1].Interface().(error); err == nil {
		rep.Result, err = t.result.encode("the result of task "+t.name, out[0])
	}
	return err
}
