package ovid

import (
	"errors"
	"fmt"
	"math"
	"math/rand"
	"reflect"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"
)

// A Context belongs to one step of one entity, and is valid until the handler returns. Its
// functions panic if they are misused, which fails the step. Goroutines may share it while the
// handler waits for them. A later use ends its goroutine, is logged, and fails a test.
type Context struct {
	lease
	owner   *entityType
	reply   *reply
	effects effects

	workflow *workflowStep // is nil in a query, and for an entity

	hazard atomic.Pointer[error] // fails a test, even if the handler ignores the error
}

// Key returns the entity's key.
func (c *Context) Key() string {
	defer c.enter("Context.Key").Unlock()
	return c.request.EntityKey
}

// Now returns the time of day in UTC. It is constant during a step, and may jump between steps.
func (c *Context) Now() time.Time {
	defer c.enter("Context.Now").Unlock()
	c.reply.UsedTime = true
	return unixTime(c.request.UnixTime)
}

// Elapsed returns the time that timers follow. Compare it only within one entity.
func (c *Context) Elapsed() time.Duration {
	defer c.enter("Context.Elapsed").Unlock()
	c.reply.UsedTime = true
	return duration(c.request.Now)
}

// Rand returns the step's source of random numbers.
func (c *Context) Rand() *Rand {
	defer c.enter("Context.Rand").Unlock()
	r := c.program.newRand(c.request, c.reply)
	r.lease = &c.lease
	return r
}

// A Level is the severity of a line in the log.
type Level string

// The levels, from the least severe.
const (
	Debug   Level = "debug"
	Info    Level = "info"
	Warning Level = "warning"
	Error   Level = "error"
)

// Logf writes a line to the box's log, even if the step fails. It keeps the first 64 KiB.
func (c *Context) Logf(level Level, format string, args ...any) {
	text := truncated(fmt.Sprintf(format, args...), logBytesMax)
	defer c.enter("Context.Logf").Unlock()
	c.reply.Log = append(c.reply.Log, logLine{level, text})
}

// Delete drops the entity's state, tables, timers and the results of its open tasks when the step
// ends. A timer that is set after it fails the step.
func (c *Context) Delete() {
	defer c.enter("Context.Delete").Unlock()
	c.effects.Deletes = true
}

// Send calls a method of the entity with this key later, once, and after this entity's earlier
// sends to it:
//
//	ovid.Send(ctx, (*Stock).Reserve, "tea", ctx.Key())
//
// There is no reply. If the method returns an error, even a [Refused], the send is parked until the
// code changes or an operator acts.
func Send[E, A any](ctx AnyContext, method func(*E, *Context, A) error, key string, args A) {
	ctx.send(method, key, args)
}

func (c *Context) send(method any, key string, args any) {
	defer c.enter("ovid.Send").Unlock()
	c.effects.Sends = append(c.effects.Sends, c.target(method).message(key, args))
}

// After sets a timer that calls a method of this entity. It replaces the timer with the same
// method and arguments. With a negative delay, it is due at once. The delay may be 100 years, and
// the arguments may have 64 KiB. A time with a location among them fails the step, so pass its
// UTC().
func After[E, A any](ctx *Context, d time.Duration, method func(*E, *Context, A) error, args A) {
	defer ctx.enter("ovid.After").Unlock()
	seconds := math.Max(0, d.Seconds())
	ctx.setTimer(method, args, &seconds)
}

// At is like [After], for a date, which it rounds up to a microsecond. One that has passed is due at
// once.
func At[E, A any](ctx *Context, date time.Time, method func(*E, *Context, A) error, args A) {
	After(ctx, ctx.until(date), method, args)
}

// Cancel removes the timer with this method and these arguments, if there is one. For a task, use
// [CancelTask].
func Cancel[E, A any](ctx *Context, method func(*E, *Context, A) error, args A) {
	defer ctx.enter("ovid.Cancel").Unlock()
	ctx.setTimer(method, args, nil)
}

func (c *Context) setTimer(method, args any, delay *float64) {
	h := c.ownTarget(method)
	if c.effects.Deletes && delay != nil {
		c.fail(fmt.Errorf("the timer %s is set after delete, and so would never fire", h.label))
	}
	// The text is sparse, so that a timer keeps its identity when its struct gains a field.
	stored := encoder{sparse: true, isIdentity: delay != nil}
	for _, text := range identities(stored, h.parameters, args) {
		c.effects.Timers = append(c.effects.Timers,
			item{Method: h.storedName, Arguments: text, Delay: delay})
		delay = nil
	}
}

func (c *Context) target(method any) *handler {
	h := c.program.handlerOf(method)
	if h.access == "query" {
		panic(h.label + " is a query, which only clients and workflows can call")
	}
	return h
}

func (c *Context) ownTarget(method any) *handler {
	h := c.target(method)
	if h.owner != c.owner {
		panic(fmt.Sprintf("expected a method of %s, not %s", c.owner.name, h.label))
	}
	return h
}

func (h *handler) message(key string, args any) item {
	return h.addressed(key, new(encoder).arguments(h.parameters, reflect.ValueOf(args)))
}

func (h *handler) addressed(key, arguments string) item {
	if !utf8.ValidString(key) {
		panic(fmt.Sprintf("the key %.40q is not valid UTF-8", key))
	}
	return item{EntityType: h.owner.StoredName, EntityKey: key, Method: h.storedName,
		Arguments: arguments}
}

// A Rand draws random numbers that ovid sim can replay, and whose alternatives ovid explore tries.
type Rand struct {
	decided  []uint32
	bounds   *[]uint32
	fallback *rand.Rand
	lease    *lease

	workflow *WorkflowContext // If it is not nil, its journal has the numbers.
}

func (p *program) newRand(req *request, rep *reply) *Rand {
	return &Rand{decided: req.Choices, bounds: &rep.Choices, fallback: p.random, lease: new(lease)}
}

// Intn returns a number in [0, n). It panics unless 0 < n < 2³².
func (r *Rand) Intn(n int) int {
	if r.workflow != nil {
		return r.workflow.draw(n)
	}
	defer r.lease.enter("Rand").Unlock()
	if n <= 0 || int64(n) > math.MaxUint32 {
		panic(fmt.Sprintf("Intn(%d): expected 1 to 2³² - 1", n))
	}
	i := len(*r.bounds)
	*r.bounds = append(*r.bounds, uint32(n))
	if i < len(r.decided) {
		return int(r.decided[i] % uint32(n))
	}
	return r.fallback.Intn(n)
}

// Float64 returns a number in [0, 1).
func (r *Rand) Float64() float64 { return float64(r.Intn(math.MaxInt32)) / math.MaxInt32 }

// Read fills p with random bytes, as for uuid.NewRandomFromReader. It never returns an error.
func (r *Rand) Read(p []byte) (int, error) {
	bits := 0
	for i := range p {
		if i%3 == 0 { // Each draw is an entry in a workflow's journal.
			bits = r.Intn(1 << 24)
		}
		p[i], bits = byte(bits), bits>>8
	}
	return len(p), nil
}

// Pick returns one of the values at random. It panics if there are none.
func Pick[T any](r *Rand, values ...T) T { return values[r.Intn(len(values))] }

// invalidCall means that a method is unknown, or that the arguments do not fit it.
type invalidCall struct{ error }

func (p *program) handle(req *request, rep *reply) error {
	t := p.types[req.EntityType]
	if t == nil || t.handlers[req.Method] == nil {
		return invalidCall{fmt.Errorf("no method is stored as %s.%s; if it was renamed, set "+
			"StoredName or StoredMethods", req.EntityType, req.Method)}
	}
	h := t.handlers[req.Method]
	args, err := h.decode(req.Arguments, req.Cause == "call" || req.Cause == "query")
	if err != nil {
		return invalidCall{fmt.Errorf("%s: %w", h.label, err)}
	}
	var result string
	isQuery := h.access == "query"
	err = p.step(t, req, rep, isQuery, func(entity reflect.Value, ctx *Context) (err error) {
		if t.function != nil && !isQuery {
			result, err = h.stepWorkflow(entity, ctx, args)
		} else {
			result, err = h.call(entity, ctx, args)
		}
		return err
	})
	switch {
	case err == nil:
		if arguments := h.substituteFor(args, &rep.effects); arguments != "" {
			again := *req
			again.Arguments, rep.effects, rep.Log = arguments, effects{}, nil
			return p.handle(&again, rep)
		}
		rep.Result = result
	case !errors.Is(err, ErrNotYet):
		return err
	case isQuery:
		rep.NotYet = new(string)
	default:
		return fmt.Errorf("%s is not a query, and so cannot return ErrNotYet", h.label)
	}
	return nil
}

// call returns the handler's result as JSON.
func (h *handler) call(entity reflect.Value, ctx *Context, args []reflect.Value) (string, error) {
	out := h.function.Call(append([]reflect.Value{entity, reflect.ValueOf(ctx)}, args...))
	if err := errorIn(out); err != nil {
		if ctx.workflow == nil { // Otherwise this is Cancel, whose error is that of a replay.
			ctx.reply.place = h.origin()
		}
		return "null", err
	} else if h.result == nil {
		return "null", nil
	}
	form := clientForm
	if ctx.request.ReplyTo != nil {
		form = storedForm
	}
	return h.result.encodeIn(form, "the result of "+h.label, out[0])
}

// errorIn returns the last of a function's results. It replaces an error that cannot be examined.
func errorIn(results []reflect.Value) error {
	err, _ := results[len(results)-1].Interface().(error)
	if v := reflect.ValueOf(err); v.Kind() == reflect.Pointer && v.IsNil() {
		return fmt.Errorf("the error is a nil %T, which is not nil; return a plain nil", err)
	}
	if wrapsDeeper(err, depthMax) {
		return fmt.Errorf("an error of type %T wraps itself, or is nested too deeply", err)
	}
	return err
}

func wrapsDeeper(err error, depth int) bool {
	if err == nil || depth == 0 {
		return err != nil
	}
	for _, each := range wrappedBy(err) {
		if wrapsDeeper(each, depth-1) {
			return true
		}
	}
	return false
}

func wrappedBy(err error) []error {
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		return []error{wrapper.Unwrap()}
	case interface{ Unwrap() []error }:
		return wrapper.Unwrap()
	}
	return nil
}

// decode returns the handler's arguments. Those of a client are the fields of its struct, in order.
// Otherwise the struct is one argument, so that pending work survives a reordering of its fields.
func (h *handler) decode(text string, fromClient bool) ([]reflect.Value, error) {
	if !fromClient || h.access == "internal" {
		return decodeArguments(text, h.parameters)
	}
	c := h.parameters[0].codec
	values, err := decodeArguments(text, c.fields)
	args := reflect.New(c.Type).Elem()
	for i, v := range values {
		args.FieldByIndex(c.fields[i].index).Set(v)
	}
	return []reflect.Value{args}, err
}

// step runs a handler on the request's entity. If it succeeds, the reply gets its effects.
func (p *program) step(t *entityType, req *request, rep *reply, readOnly bool,
	run func(entity reflect.Value, ctx *Context) error) error {
	ctx := &Context{lease: lease{program: p, request: req}, owner: t, reply: rep}
	entity, err := p.load(req.item, &ctx.lease, req.readTable)
	if err != nil {
		return err
	}
	var before string
	if readOnly {
		before = must(t.state.encode(t.name, entity.Elem()))
		entity.forgetChanges()
	}
	if req.Level < tablesLevel {
		entity.dropped = nil // No table can have entries yet, so these markers were strings.
	}
	if req.InTest || !p.isWorker {
		defer ctx.watchRequests(goroutineName())()
	}
	err = ctx.during(func() error { return run(entity.Value, ctx) })
	if hazard := ctx.hazard.Load(); hazard != nil {
		return fmt.Errorf("%s: %v", ctx.holder(), *hazard)
	} else if err != nil {
		return err
	}
	done := ctx.effects
	if !done.Deletes && ctx.workflow == nil {
		if done.State, done.TableChanges, err = entity.save(); err != nil {
			return err
		}
	}
	count := len(done.Sends) + len(done.Timers) + len(done.Tasks) + len(done.Cancellations)
	if readOnly && (done.State != before || count > 0 || len(done.TableChanges) > 0) {
		if t.function != nil {
			return fmt.Errorf("a query of %s has changed a field, or has had another effect; only %s "+
				"can do that", t.name, t.function.label)
		}
		return fmt.Errorf("the query %s has changed the state, or has had another effect; list "+
			"it in Public instead", t.handlers[req.Method].label)
	}
	if len(done.Cancellations) > 0 && !p.supports(cancelTasks) {
		return errors.New("ovid.CancelTask " + needsNewerBox)
	}
	if err := done.check(); err != nil {
		return err
	}
	if !readOnly {
		rep.effects = done
	}
	return nil
}

// check rejects the keys and delays that a box would reject, so that a sandbox does too.
func (done *effects) check() error {
	isUnprintable := func(r rune) bool {
		return unicode.IsControl(r) || strings.ContainsRune("\u2028\u2029\ufffe\uffff", r)
	}
	for _, sent := range done.Sends {
		key := sent.EntityKey
		if key == "" || len(key) > keyBytesMax || strings.IndexFunc(key, isUnprintable) >= 0 {
			return fmt.Errorf("cannot send to %s.%s: invalid key %.40q; expected 1 to 1,024 bytes "+
				"without control characters", sent.EntityType, sent.Method, key)
		}
	}
	for _, timer := range done.Timers {
		if timer.Delay != nil && *timer.Delay > delayMax.Seconds() {
			return fmt.Errorf("the delay of timer %s is over 100 years", timer.Method)
		}
	}
	return nil
}

// until rounds the date up to the resolution of Now, so that its timer sees no earlier time.
func (c *Context) until(date time.Time) time.Duration {
	return date.Add(time.Microsecond - 1).Truncate(time.Microsecond).Sub(c.Now())
}

func unixTime(seconds float64) time.Time {
	return time.UnixMicro(int64(math.Round(seconds * 1e6))).UTC()
}

func duration(seconds float64) time.Duration { return time.Duration(math.Round(seconds * 1e9)) }
