package ovid

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"time"
)

// An Outside is a service that tasks call with [Use] and [Do], such as a bank. S is an interface,
// whose methods have these forms:
//
//	Name(ctx context.Context, args A) (R, error)
//	Name(ctx context.Context, args A) error
type Outside[S any] struct {
	// Real creates the client, when a task on a box first needs it. A process keeps the first one
	// that comes without an error, and its attempts share it. Tests never call Real. After an
	// error, the next call tries again.
	Real func() (S, error)

	// Fake stands in for the client in tests. It points to a struct that embeds [Fake], and whose
	// fields are the initial state, as in &FakeBank{}.
	Fake S

	mutex  sync.Mutex
	client *S
}

// AnyOutside is a pointer to an [Outside] with any interface.
type AnyOutside interface {
	parts() (service reflect.Type, fake any, hasReal bool)
}

func (o *Outside[S]) parts() (reflect.Type, any, bool) { return typeOf[S](), o.Fake, o.Real != nil }

func (o *Outside[S]) real() (client S, err error) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.client == nil {
		if client, err = o.Real(); err != nil {
			return client, fmt.Errorf("cannot create the real %v: %w", typeOf[S](), err)
		}
		o.client = &client
	}
	return *o.client, nil
}

// Fake is embedded in the struct that stands in for an [Outside]. The struct's other fields are
// stored as an entity's are, and their changes stay even if a method returns an error. A panic in a
// method fails the test. An application has one instance of each such struct.
type Fake struct {
	step *Context `json:"-"`
}

// Rand returns the random numbers whose alternatives a search tries.
func (f *Fake) Rand() *Rand { return f.step.Rand() }

// Now returns the test's time of day in UTC.
func (f *Fake) Now() time.Time { return f.step.Now() }

// Elapsed returns the time that the timers of the task's entity follow.
func (f *Fake) Elapsed() time.Duration { return f.step.Elapsed() }

func (f *Fake) bind(step *Context) { f.step = step }

type anyFake interface{ bind(*Context) }

// Use calls a method of an outside service: of the real one on a box, and of the fake in a test,
// where an attempt may be cut off after each such call. The context must derive from the attempt's.
//
//	receipt, err := ovid.Use(ctx, bank, Bank.Charge, payment)
//
// The method must be a method expression, and the service must be in the task's Uses. In a test, an
// attempt may make 1,000 calls, one after another.
func Use[S, A, R any](ctx context.Context, service *Outside[S],
	method func(S, context.Context, A) (R, error), args A) (R, error) {
	return use(ctx, service, method, method, args)
}

// Do is like [Use], for a method without a result.
func Do[S, A any](ctx context.Context, service *Outside[S],
	method func(S, context.Context, A) error, args A) error {
	_, err := use(ctx, service, method, func(client S, ctx context.Context, args A) (None, error) {
		return None{}, method(client, ctx, args)
	}, args)
	return err
}

// Sleep waits for the duration, or returns the context's error as soon as it has one. In a test it
// takes no time.
func Sleep(ctx context.Context, d time.Duration) error {
	if _, isTest := ctx.Value(attemptKey{}).(*testAttempt); !isTest {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// The context of an attempt has a realAttempt or a *testAttempt under attemptKey. Without either,
// nobody gets a real client, so a test cannot reach one.
type (
	attemptKey  struct{}
	realAttempt struct{}
)

// A mistake is the value of a panic that fails a test, and not only an attempt.
type mistake struct{ error }

func use[S, A, R any](ctx context.Context, service *Outside[S], method any,
	call func(S, context.Context, A) (R, error), args A) (result R, err error) {
	switch attempt := ctx.Value(attemptKey{}).(type) {
	case realAttempt:
		var client S
		if client, err = service.real(); err == nil {
			result, err = call(client, ctx, args)
		}
	case *testAttempt:
		attempt.callFake(service, method, args, func(fake any) (any, error) {
			result, err = call(fake.(S), context.WithValue(ctx, attemptKey{}, None{}), args)
			return result, err
		})
	default:
		panic(mistake{errors.New("only the Func of a task can call an outside service, and it " +
			"must pass a context that derives from its own")})
	}
	return result, err
}

type fakeType struct {
	*codec
	initial string
}

// addFake returns the name of the service's fake.
func (p *program) addFake(service AnyOutside) (string, error) {
	if service == nil || reflect.ValueOf(service).IsNil() {
		return "", errors.New("Uses has a nil")
	}
	typ, fake, hasReal := service.parts()
	v := reflect.ValueOf(fake)
	if _, ok := fake.(anyFake); !ok || !hasReal || typ.Kind() != reflect.Interface ||
		v.Kind() != reflect.Pointer || v.IsNil() {
		return "", fmt.Errorf("Outside[%v] needs an interface, a Real, and a Fake that points to "+
			"a struct which embeds ovid.Fake", typ)
	}
	name, added := v.Type().Elem().Name(), fakeType{}
	var err error
	if added.codec, err = p.codecs.of(v.Type().Elem()); err != nil {
		return "", fmt.Errorf("%s%w", name, err)
	}
	if added.initial, err = added.encode(name, v.Elem()); err != nil {
		return "", err
	}
	if known, ok := p.fakes[name]; name == "" || ok && known != added {
		return "", fmt.Errorf("the fake %v needs a unique name, and one initial state", v.Type())
	}
	p.fakes[name] = added
	return name, nil
}

// fakeOf returns the declaration of a fake's struct, and panics if there is none.
func (p *program) fakeOf(typ reflect.Type) fakeType {
	f := p.fakes[typ.Name()]
	if f.codec == nil || f.Type != typ {
		panic(fmt.Sprintf("%v is not the Fake of a service in the Uses of a task", typ))
	}
	return f
}

// load returns a pointer to a new struct. An empty state stands for the initial one.
func (f fakeType) load(state string) reflect.Value {
	fake := reflect.New(f.Type)
	if err := f.decode(orDefault(state, f.initial), fake.Elem()); err != nil {
		panic(fmt.Errorf("cannot read the state of %s: %v", f.Name(), err))
	}
	return fake
}

const (
	fakeCallsMax  = 1000
	shownBytesMax = 1000 // of the arguments or the result of such a call
)

// A testAttempt is one run of a task's Func against fakes.
type testAttempt struct {
	task *task
	step *Context

	mutex    sync.Mutex // Func may call from several goroutines.
	states   map[string]string
	hasEnded bool
}

// runWithFakes is given a function that runs the task's Func.
func (p *program) runWithFakes(ctx context.Context, t *task, req *request, rep *reply,
	run func(context.Context)) {
	attempt := &testAttempt{task: t, step: &Context{lease: lease{program: p, request: req}, reply: rep},
		states: map[string]string{}}
	for name, state := range req.Fakes {
		attempt.states[name] = state
	}
	defer func() {
		attempt.mutex.Lock()
		defer attempt.mutex.Unlock()
		attempt.hasEnded = true
	}()
	// The context has no deadline, because the speed of the machine must not change a result.
	ctx, cancel := context.WithCancel(context.WithValue(ctx, attemptKey{}, attempt))
	defer cancel()
	run(ctx)
}

// callFake records one call. The fake is decoded for it alone, so no value aliases the state.
func (a *testAttempt) callFake(service AnyOutside, method, args any, call func(any) (any, error)) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.hasEnded {
		panic("a goroutine has called an outside service after the Func of task " + a.task.name +
			" has returned; wait for it there")
	}
	rep, hasReturned := a.step.reply, false
	typ, declared, _ := service.parts()
	label := fmt.Sprint(typ)
	defer func() {
		if value := recover(); !hasReturned {
			text, ok := describePanic(value)
			if !ok {
				text = "panic"
			}
			// The reply keeps the mistake even if Func recovers.
			rep.Mistake = orDefault(rep.Mistake, withPlace(label+": "+text, traceback().place()))
			panic(mistake{errors.New(rep.Mistake)})
		}
	}()
	if !contains(a.task.uses, service) {
		panic("this service is not in the Uses of task " + a.task.name)
	}
	if len(rep.Calls) >= fakeCallsMax {
		panic(fmt.Sprintf("an attempt has made over %d calls of fakes", fakeCallsMax))
	}
	f := a.step.program.fakeOf(reflect.TypeOf(declared).Elem())
	made := item{Fake: f.Name(), Request: methodName(typ, method) + "(" + shown(args) + ")"}
	label = made.Fake + "." + made.Request
	fake := f.load(a.states[made.Fake])
	fake.Interface().(anyFake).bind(a.step)
	if result, err := call(fake.Interface()); err != nil {
		made.Reply = "error: " + truncated(err.Error(), shownBytesMax)
	} else {
		made.Reply = orDefault(shown(result), "ok")
	}
	if err := checkSharing(func(s *sharing) { s.root(made.Fake, f.codec, fake.Elem()) }); err != nil {
		panic(err)
	}
	made.State = must(f.encode(made.Fake, fake.Elem()))
	a.states[made.Fake], rep.Calls, hasReturned = made.State, append(rep.Calls, made), true
	for _, each := range a.step.request.Resumptions {
		if each.Calls == len(rep.Calls) {
			a.states = each.Fakes
		}
	}
}

// methodName panics unless the function is a method of the interface. Any other function could make
// several calls, between which no attempt would be cut off.
func methodName(service reflect.Type, method any) string {
	full := runtime.FuncForPC(codeOf(method)).Name()
	parts := strings.Split(full[strings.LastIndex(full, "/")+1:], ".")
	name := parts[len(parts)-1]
	if _, ok := service.MethodByName(name); !ok || len(parts) < 3 {
		panic(fmt.Sprintf("expected a method expression such as %s.Name, not the function %s",
			service.Name(), full))
	}
	return name
}

// shown describes any value for people, and without addresses.
func shown(value any) string {
	if _, ok := value.(None); ok {
		return ""
	}
	var e encoder
	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.Struct && v.NumField() > 0 && !v.Type().Field(0).IsExported() &&
		!marshals(v.Type()) && hasNoAddress(v.Type()):
		return truncated(fmt.Sprintf("%+v", value), shownBytesMax)
	case e.marshal(value) != nil:
		return fmt.Sprintf("a %T", value)
	}
	return truncated(e.String(), shownBytesMax)
}

func hasNoAddress(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if !hasNoAddress(t.Field(i).Type) {
			return false
		}
	}
	return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String || t.Kind() == reflect.Struct
}
