package ovid

import (
	"encoding/json"
	"fmt"
	"reflect"
	"sync"
)

// A Check is a property that ovid sim or ovid explore verifies, once it is in App.Checks. Its name
// appears in their reports. Its function reads the [World], as with [Entities] or [Calls].
type Check struct {
	name, kind   string
	furtherCalls *bool
	run          func(*World, *reply) error
	number       int // is its index in declaredChecks.names
}

// declaredChecks has all checks of the process, so a test can warn of those that it does not run.
var declaredChecks struct {
	sync.Mutex
	names []string
}

func newCheck(name, kind string, run func(*World, *reply) error) Check {
	declaredChecks.Lock()
	defer declaredChecks.Unlock()
	declaredChecks.names = append(declaredChecks.names, name)
	return Check{name: name, kind: kind, run: run, number: len(declaredChecks.names) - 1}
}

// checksExcept returns the names of the other checks that the process has declared.
func checksExcept(listed []Check) (names []string) {
	isListed := map[int]bool{}
	for _, each := range listed {
		isListed[each.number] = true
	}
	declaredChecks.Lock()
	defer declaredChecks.Unlock()
	for number, name := range declaredChecks.names {
		if !isListed[number] {
			names = append(names, name)
		}
	}
	return names
}

// Invariant returns a check that must pass after every step. It passes if f returns nil.
func Invariant(name string, f func(*World) error) Check { return assertion(name, "invariant", f) }

// AtEnd returns a check that must pass at the end of each run.
func AtEnd(name string, f func(*World) error) Check { return assertion(name, "at_end", f) }

// Eventually returns a check that must pass at some time after the faults have healed.
func Eventually(name string, f func(*World) error) Check { return assertion(name, "eventually", f) }

// Sometimes returns the check that a search reaches a state in which p is true. Only ovid explore
// verifies it.
func Sometimes(name string, p func(*World) bool) Check { return predicate(name, "sometimes", p, nil) }

// Constraint bounds an exhaustive search, which stops where p is false.
func Constraint(name string, p func(*World) bool) Check {
	return predicate(name, "constraint", p, nil)
}

// LeadsTo returns the check that whenever p is true, q is true then or later, in every fair run.
// Only ovid explore verifies it.
func LeadsTo(name string, p, q func(*World) bool) Check { return predicate(name, "leads_to", p, q) }

// FurtherCalls says whether a search may make more calls for AtEnd or Eventually to pass.
func (c Check) FurtherCalls(allowed bool) Check {
	c.furtherCalls = &allowed
	return c
}

func assertion(name, kind string, f func(*World) error) Check {
	return newCheck(name, kind, func(w *World, rep *reply) error {
		if err := f(w); err != nil {
			rep.place = definitionOf(reflect.ValueOf(f))
			return fmt.Errorf("%v", err) // Even a Refused is a failure here.
		}
		rep.Holds = true
		return nil
	})
}

func predicate(name, kind string, p, goal func(*World) bool) Check {
	return newCheck(name, kind, func(w *World, rep *reply) error {
		rep.Holds, rep.GoalHolds = p(w), goal != nil && goal(w)
		return nil
	})
}

// A World is what a check sees. Its functions return copies, whose tables it can only read.
type World struct {
	lease
	lists map[string][]item
	reply *reply // says what the check has read, because Ovid sends only that
}

func (w *World) list(name string) []item {
	if !contains(w.reply.Read, name) {
		w.reply.Read = append(w.reply.Read, name)
	}
	return w.lists[name]
}

// view loads an entity of a check or of a request to decode.
func (w *World) view(stored item) (*loadedEntity, error) {
	entity, err := w.program.load(stored, &w.lease, func(read *tableRead) tableAnswer {
		if w.request.Type == "check" {
			read.EntityType, read.EntityKey = stored.EntityType, stored.EntityKey
		}
		return w.request.readTable(read)
	})
	if err != nil {
		return nil, err
	}
	for _, t := range entity.tables {
		t.isReadOnly = true
		if t.isCleared { // The state has all of its entries.
			t.read = new(memoryTables).read
		}
	}
	return entity, nil
}

// Entities returns the existing entities of type E, by key.
func Entities[E any](w *World) map[string]E {
	t, entities := w.program.entityTypeOf(typeOf[E]()), map[string]E{}
	for _, each := range w.list("entities") {
		if each.EntityType == t.StoredName {
			entities[each.EntityKey] = *must(w.view(each)).Interface().(*E)
		}
	}
	return entities
}

// FakeState returns the fake of type F, which has its initial state until a task has called it.
func FakeState[F any](w *World) F {
	f, state := w.program.fakeOf(typeOf[F]()), ""
	for _, each := range w.list("fakes") {
		if each.EntityType == f.Name() {
			state = each.State
		}
	}
	return *f.load(state).Interface().(*F)
}

// An Invocation is a call, a message, a timer or a task.
type Invocation[A, R any] struct {
	Key    string // the key of the entity that gets or has it
	Args   A      // the argument of the method or the task
	Result R      // what a call has returned, or its refusal
	Sender string // the sender of a message, such as "Order/17"
}

// Calls returns the successful calls of a public method. In a test of an upgrade, they include the
// calls that the previous code has answered. An argument or a result that is missing or no longer
// fits has its zero value, also in [Results] and [Refusals].
func Calls[E, A any](w *World, method func(*E, *Context, A) error) []Invocation[A, None] {
	return invocations[A, None](w, "calls", method, false)
}

// Results is like [Calls], for a method with a result. The start of a workflow has none, so its
// Result is the zero value.
func Results[E, A, R any, C *Context | *WorkflowContext](w *World,
	method func(*E, C, A) (R, error)) []Invocation[A, R] {
	return invocations[A, R](w, "calls", method, false)
}

// Signals is like [Calls], for a signal. The Result is false if its workflow had finished.
func Signals[E, A, V any](w *World,
	signal func(*E, *SignalContext, A) (V, error)) []Invocation[A, bool] {
	return invocations[A, bool](w, "calls", signal, false)
}

// Refusals returns the refused calls of a public method, whose argument is of type A.
func Refusals[A any](w *World, method any) []Invocation[A, Refused] {
	return invocations[A, Refused](w, "calls", method, true)
}

// Messages returns the undelivered sends to a method, and such calls of workflows.
func Messages[E, A any](w *World, method func(*E, *Context, A) error) []Invocation[A, None] {
	return invocations[A, None](w, "messages", method, false)
}

// Requests is like [Messages], for a method with a result, a signal or the function of a workflow.
func Requests[E, A, R any, C *Context | *WorkflowContext | *SignalContext](w *World,
	method func(*E, C, A) (R, error)) []Invocation[A, None] {
	return invocations[A, None](w, "messages", method, false)
}

// Timers returns the pending timers of a method.
func Timers[E, A any](w *World, method func(*E, *Context, A) error) []Invocation[A, None] {
	return invocations[A, None](w, "timers", method, false)
}

// Tasks returns the open runs of a task. In a [Sandbox], the oldest comes first.
func Tasks[A, R any](w *World, task *Task[A, R]) (found []Invocation[A, None]) {
	t := w.program.taskOf(task)
	for _, each := range w.list("tasks") {
		if each.Name == t.name {
			args := must(decodeArguments(each.Arguments, t.parameters))[0].Interface().(A)
			found = append(found, Invocation[A, None]{Key: each.EntityKey, Args: args})
		}
	}
	return found
}

// Pending counts the work of all methods and tasks, without the replies and timers of workflows.
func (w *World) Pending() (messages, timers, tasks int) {
	return len(without(w.list("messages"), isHidden)), len(without(w.list("timers"), isHidden)),
		len(w.list("tasks"))
}

func invocations[A, R any](w *World, list string, method any, refused bool) []Invocation[A, R] {
	h := w.program.handlerOf(method)
	if list == "calls" && h.access != "public" {
		panic(h.label + " is not in Public, so no calls of it are recorded")
	}
	if read := (callsRead{h.owner.StoredName, h.storedName, refused}); list == "calls" &&
		!contains(w.reply.CallsRead, read) {
		w.reply.CallsRead = append(w.reply.CallsRead, read)
	}
	var found []Invocation[A, R]
	for _, each := range w.list(list) {
		if each.EntityType != h.owner.StoredName || each.Method != h.storedName ||
			list == "calls" && refused != (each.Result == "") {
			continue
		}
		var args reflect.Value
		if list == "calls" {
			args = h.recordedArguments(each.Arguments)
		} else {
			args = must(h.decode(each.Arguments, false))[0]
		}
		next := Invocation[A, R]{Key: each.EntityKey, Args: args.Interface().(A)}
		if refused {
			next.Result = any(Refused(each.Refusal)).(R)
		} else if each.Result != "" {
			_ = json.Unmarshal([]byte(each.Result), &next.Result) // Earlier code may have returned it.
		} else if sender := w.program.types[each.SenderType]; sender != nil {
			next.Sender = sender.name + "/" + each.SenderKey
		}
		found = append(found, next)
	}
	return found
}

// recordedArguments returns the struct of a client's call. Earlier code may have accepted that
// call, so an argument that is missing, or no longer fits, has its zero value.
func (h *handler) recordedArguments(text string) reflect.Value {
	c := h.parameters[0].codec
	args := reflect.New(c.Type).Elem()
	var given []json.RawMessage
	_ = json.Unmarshal([]byte(text), &given)
	for i := 0; i < len(given) && i < len(c.fields); i++ {
		_ = json.Unmarshal(given[i], args.FieldByIndex(c.fields[i].index).Addr().Interface())
	}
	c.makeMaps(args)
	return args
}

// A Caller is a simulated client, in one round of App.Workload. It makes its calls with [Call],
// [Ask] and [Signal].
type Caller struct {
	ID, Round int   // Both count from 1.
	Rand      *Rand // draws the choices of this caller

	idempotencyKey string
	round          *round
}

type round struct {
	program *program
	calls   []item
	words   int
}

// WithIdempotencyKey returns the same caller, but its calls have this key:
//
//	ovid.Call(c.WithIdempotencyKey("first"), (*Order).Pay, "17", args)
func (c *Caller) WithIdempotencyKey(key string) *Caller {
	keyed := *c
	keyed.idempotencyKey = key
	return &keyed
}

// Unique returns a word that occurs only once in the run.
func (c *Caller) Unique() string {
	c.round.words++
	return fmt.Sprintf("%d.%d.%d", c.ID, c.Round, c.round.words)
}

func (c *Caller) call(method any, key string, args any) *handle {
	h := c.round.program.handlerOf(method)
	if h.access == "internal" {
		panic(h.label + " is neither in Public nor in Queries")
	}
	fields := h.parameters[0].codec.fields
	values := make([]reflect.Value, len(fields))
	for i, f := range fields {
		values[i] = reflect.ValueOf(args).FieldByIndex(f.index)
	}
	call := h.addressed(key, (&encoder{form: clientForm}).arguments(fields, values...))
	if h.access == "public" { // A query changes nothing, and so takes no key.
		call.IdempotencyKey = c.idempotencyKey
	}
	c.round.calls = append(c.round.calls, call)
	return nil
}
