package ovid

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"reflect"
	"regexp"
	"sort"
	"strings"
	"sync/atomic"
	"time"
)

// An App declares an application. Its program calls [App.Main].
type App struct {
	Version  int       // the code version, which a rollout raises; 0 means 1
	Entities []Entity  // the types of entities and of workflows
	Tasks    []AnyTask // every [Task] that a handler or a workflow starts
	Checks   []Check   // the properties that ovid sim and ovid explore verify

	// Workload makes one round of a simulated caller's calls. A round without calls is the last.
	// Without it or a Story, calls are drawn from the types of the public methods.
	Workload func(*Caller)

	// Constants adds to the numbers from which tests derive arguments and jumps of the clock. A
	// duration has seconds. The numbers in the source are found if the program is in its module.
	Constants []float64

	// Story lists the calls of one client, and ovid explore tries every order of the events between
	// them. It runs before any call is made, so a later call takes a [Placeholder] for an earlier
	// one's result. An application has a Story or a Workload, but not both.
	Story func(*StoryCaller)

	// AroundTask wraps every attempt of every task in a box, on the attempt's goroutine. It calls
	// run with ctx or a context derived from it. An error that it returns counts as the task's.
	// Returning nil does not make a failed attempt succeed. [TaskName] says which task it is.
	AroundTask func(ctx context.Context, attempt Attempt, run func(context.Context) error) error

	// OnFailure gets each failed handler or attempt in a box. It runs in the background, for one
	// failure at a time, so it may block. For a task, ctx has the values of the attempt's context.
	OnFailure func(ctx context.Context, failure Failure)

	// OnExit runs in each worker that its box stops by plan. The worker is killed soon after ctx
	// has ended. Main never returns, so the deferred calls of its caller do not run.
	OnExit func(ctx context.Context)
}

// An Entity declares a type of entities, or of workflows.
type Entity struct {
	Type any // a value of the struct, such as Order{}

	// Public and Queries list the handlers that clients may call, such as (*Order).Place. Each
	// takes a struct, whose fields are the named arguments; pointers and those with omitempty are
	// optional. A query may only read. No argument may be named wait.
	Public, Queries []any

	// Description is the type's text in the OpenAPI document. Descriptions has those of methods,
	// as in {"Place": "Begins the order."}. A field's text is in its tag description, and a
	// struct's in that tag of a field "_ struct{}".
	Description  string
	Descriptions map[string]string

	// StoredName keeps the name of a renamed type. StoredMethods does so for methods, as in
	// {"Submit": "place"}. That maps the new Go name to the old name as clients write it.
	StoredName    string
	StoredMethods map[string]string

	// Upgrade edits a state that an earlier Version has written, before it is decoded. Its
	// numbers are of type json.Number. Keep it in later versions, because an idle entity keeps its
	// old state. A [Table] appears as an opaque marker: deleting that drops the entries, and
	// assigning a map fills the table. In such a map, a struct key is a JSON array, such as
	// [-70,"ann"].
	Upgrade func(state map[string]any, version int) error

	// UpgradeEntry converts the value of an entry that an earlier Version has written, each time
	// that it is read. It gets the [Table]'s stored name and the entry's key, which has the type of
	// the table's keys. The value is decoded JSON as for Upgrade. The result may be any value that
	// encoding/json can marshal.
	UpgradeEntry func(table string, key, value any, version int) (any, error)

	// Retention is how long a finished [Workflow] keeps its fields and its outcome; 0 means 24 hours.
	Retention time.Duration
}

// None is the argument or result of a handler or task that needs none.
type None struct{}

// Refused is the error with which a method, a task or a workflow declines on purpose. A refusal of
// a send fails its step, because nobody would get it. The string is the reason that the caller
// gets, also if another error wraps it. [IsRefused] tests for it, and [errors.As] extracts it.
type Refused string

// Error returns the reason.
func (r Refused) Error() string { return string(r) }

// ErrNotYet means that a query has no result yet. A client can wait for one.
var ErrNotYet = newError("ErrNotYet", "not yet")

// A program is a validated App. Apart from random, strayUse, reports and the caches, it never
// changes after hello, so tasks can share it.
type program struct {
	App
	codecs   codecs
	types    map[string]*entityType // by stored name
	handlers map[uintptr]*handler   // by the address of their code
	tasks    map[string]*task
	fakes    map[string]fakeType
	random   *rand.Rand
	features []string // what the box supports
	isWorker bool     // whether Ovid has started the process, which is false for a sandbox

	strayUse atomic.Pointer[string] // the first report of a use after the end of a lease
	reports  reports
	journals cache[workflowID, []*entry] // the entries of open workflows that cannot change
	verified verifiedEntries

	describedTypes, describedTasks []object
}

type entityType struct {
	Entity
	name     string
	state    *codec
	tables   []field
	handlers map[string]*handler // by stored name
	function *handler            // starts a workflow, and is nil for any other type
}

type handler struct {
	owner              *entityType
	role               role
	label, name        string // as in "Order.PlaceOrder" and "place_order"
	storedName, access string
	function           reflect.Value
	parameters         []field
	result             *codec // nil if it returns only an error
}

func compile(app *App, seed int64) (*program, error) {
	p := &program{App: *app, codecs: codecs{}, types: map[string]*entityType{},
		handlers: map[uintptr]*handler{}, tasks: map[string]*task{}, fakes: map[string]fakeType{},
		random: rand.New(rand.NewSource(seed)),
		features: []string{cancelTasks, taskLimits, retryAfter, unstorableResults, tablesFeature,
			workflowsFeature}}
	if p.Story != nil && p.Workload != nil {
		return nil, errors.New("the App has both a Story and a Workload; remove one")
	}
	p.Version = orDefault(p.Version, 1)
	for _, entity := range app.Entities {
		if err := p.addEntity(entity); err != nil {
			return nil, err
		}
	}
	for _, task := range app.Tasks {
		if err := p.addTask(task.erased()); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *program) addEntity(entity Entity) (err error) {
	typ := reflect.TypeOf(entity.Type)
	if typ == nil || typ.Kind() != reflect.Struct || !reflect.ValueOf(entity.Type).IsZero() {
		return fmt.Errorf("invalid Entity.Type %#v; expected a struct's zero value", entity.Type)
	}
	entity.StoredName = orDefault(entity.StoredName, typ.Name())
	if p.types[entity.StoredName] != nil {
		return fmt.Errorf("two entity types are stored as %s", entity.StoredName)
	}
	t := &entityType{Entity: entity, name: typ.Name(), handlers: map[string]*handler{}}
	p.types[t.StoredName] = t
	if t.state, err = p.codecs.ofEntity(typ); err != nil {
		return fmt.Errorf("%s%w", t.name, err)
	}
	t.tables = without(t.state.fields, func(f field) bool { return f.codec.table == nil })
	if t.isWorkflow() {
		if err := t.listBuiltins(); err != nil {
			return err
		}
	} else if t.Retention != 0 {
		return fmt.Errorf("%s has a Retention, but is not a workflow", t.name)
	}
	methods, err := p.addMethods(t)
	if err != nil {
		return err
	}
	described := object{"name": t.name, "stored_name": t.StoredName, "methods": methods}
	if t.isWorkflow() {
		hidden, err := p.addHiddenHandlers(t)
		if err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
		described["workflow"], described["methods"] = true, append(methods, hidden...)
		if t.Retention != 0 {
			described["retention"] = t.Retention.Seconds()
		}
	}
	p.describedTypes = append(p.describedTypes, withDescription(described, t.Description))
	return nil
}

// addMethods adds the handlers of a type, and returns their descriptions.
func (p *program) addMethods(t *entityType) (methods []object, err error) {
	entity, typ, access := t.Entity, t.state.Type, map[uintptr]string{}
	for kind, listed := range [][]any{entity.Public, entity.Queries} {
		for _, method := range listed {
			access[codeOf(method)] = []string{"public", "query"}[kind]
		}
	}
	listed, renamed := 0, 0
	for i, pointer := 0, reflect.PointerTo(typ); i < pointer.NumMethod(); i++ {
		m := pointer.Method(i)
		if m.Type.NumIn() < 2 {
			continue
		}
		role, isHandler := rolesByContext[m.Type.In(1)]
		if !isHandler {
			if other := otherCopyOf(m.Type.In(1)); other != "" && access[m.Func.Pointer()] != "" {
				return nil, fmt.Errorf("%s.%s takes a context of %q, which is another copy of the "+
					"library; import %q there, as the App does", t.name, m.Name, other,
					typeOf[App]().PkgPath())
			}
			continue
		}
		h := &handler{owner: t, role: role, label: t.name + "." + m.Name, name: snakeCase(m.Name),
			function:   m.Func,
			storedName: orDefault(entity.StoredMethods[m.Name], snakeCase(m.Name)),
			access:     orDefault(access[m.Func.Pointer()], "internal")}
		if _, ok := typ.MethodByName(m.Name); ok {
			return nil, fmt.Errorf("%s needs a pointer receiver", h.label)
		}
		described := withDescription(object{"name": h.name, "stored_name": h.storedName},
			entity.Descriptions[m.Name])
		if err = p.addHandler(h, described); err == nil {
			err = h.checkRole(described)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.label, err)
		}
		methods = append(methods, described)
		if h.access != "internal" {
			listed++
		}
		if entity.StoredMethods[m.Name] != "" {
			renamed++
		}
	}
	if listed != len(entity.Public)+len(entity.Queries) || renamed != len(entity.StoredMethods) {
		return nil, fmt.Errorf("%s: Public, Queries and StoredMethods may list only its exported "+
			"methods that take an *ovid.Context, each once, as in (*%[1]s).Name", t.name)
	}
	for name := range entity.Descriptions {
		if _, ok := reflect.PointerTo(typ).MethodByName(name); !ok {
			return nil, fmt.Errorf("%s: Descriptions has %q; expected a method's name in Go", t.name,
				name)
		}
	}
	return methods, nil
}

// addHandler reads the signature of h, and completes its description.
func (p *program) addHandler(h *handler, described object) (err error) {
	f := h.function.Type()
	if f.NumIn() < 3 || f.IsVariadic() || f.NumOut() < 1 || f.NumOut() > 2 ||
		f.Out(f.NumOut()-1) != typeOf[error]() {
		return errors.New("a handler takes an *ovid.Context and an argument, which may be " +
			"ovid.None, and returns error or (R, error); a helper must be unexported")
	}
	if other := h.owner.handlers[h.storedName]; other != nil {
		return fmt.Errorf("%s is also stored as %s", other.label, h.storedName)
	}
	h.owner.handlers[h.storedName], p.handlers[h.function.Pointer()] = h, h
	for i := 2; i < f.NumIn(); i++ {
		parameter, err := p.codecs.parameter(f.In(i))
		if err != nil {
			return err
		}
		h.parameters = append(h.parameters, parameter)
	}
	described["access"], described["result"] = h.access, object{"type": "null"}
	if f.NumOut() == 2 {
		if h.result, err = p.codecs.of(f.Out(0)); err != nil {
			return fmt.Errorf("result%w", err)
		}
		described["result"] = h.result.withDefinitions(h.result.schema)
	}
	if h.access == "internal" {
		return nil
	}
	if c := h.parameters[0].codec; len(h.parameters) > 1 || c.custom || c.Kind() != reflect.Struct {
		return errors.New("clients name their arguments, so it must take one struct of them")
	}
	described["parameters"], err = h.parameters[0].codec.describeFields()
	return err
}

// handlerOf returns the handler for a method expression, and panics if there is none.
func (p *program) handlerOf(method any) *handler {
	h := p.handlers[codeOf(method)]
	if h == nil {
		panic(fmt.Sprintf("this %T is not an exported method of a type in App.Entities", method))
	}
	return h
}

// entityTypeOf returns the declaration of a struct, and panics if there is none.
func (p *program) entityTypeOf(typ reflect.Type) *entityType {
	for _, t := range p.types {
		if t.state.Type == typ {
			return t
		}
	}
	panic(fmt.Sprintf("%v is not in App.Entities", typ))
}

func codeOf(function any) uintptr {
	if v := reflect.ValueOf(function); v.Kind() == reflect.Func {
		return v.Pointer()
	}
	return 0
}

var (
	wordEnd    = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	acronymEnd = regexp.MustCompile(`([A-Z])([A-Z](?:[a-rt-z]|s[a-z]))`) // not in "IDs"
)

func snakeCase(name string) string {
	name = acronymEnd.ReplaceAllString(name, "${1}_$2")
	return strings.ToLower(wordEnd.ReplaceAllString(name, "${1}_$2"))
}

func typeOf[T any]() reflect.Type { return reflect.TypeOf((*T)(nil)).Elem() }

// without returns a copy of the list that lacks the matching items.
func without[T any](list []T, matches func(T) bool) (kept []T) {
	for _, each := range list {
		if !matches(each) {
			kept = append(kept, each)
		}
	}
	return kept
}

func contains[T any](list []T, wanted T) bool {
	for _, each := range list {
		if any(each) == any(wanted) {
			return true
		}
	}
	return false
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}

// must turns a programming error into a panic, which fails the current request.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
