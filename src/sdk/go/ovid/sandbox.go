package ovid

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sort"
	"time"
)

// A Sandbox holds one entity for a unit test. It records sends and tasks, and runs neither.
// A test ends a task with [Finish], [Sandbox.Refuse] or [Sandbox.GiveUp]. If the task has
// Uses, [Sandbox.Attempt] runs its Func against fakes, which the sandbox holds.
// For a [Workflow], it also has [Start], [Deliver], [Sandbox.Cancel] and [Sandbox.Answer].
type Sandbox[E any] struct {
	State E        // is that of a new entity after a deletion; a test may read and change its tables
	World *World   // has the entity's [Messages], [Timers] and [Tasks], and each [FakeState]
	Log   []string // has the lines that the handlers have written with Logf

	Exists  bool   // whether a step has stored the entity, and none has deleted it since
	Awaited string // what a workflow waits for, as in "the task charge (trip.go:31)"

	fired   map[string]time.Duration // by arguments, when a timer last fired in this Advance
	owner   *entityType
	tables  memoryTables
	shown   *loadedEntity // has the tables that State was given
	state   string        // is the JSON from which State was made
	key     string
	now     time.Duration // also the time since the Unix epoch
	tasks   []*openTask   // oldest first
	started []*openTask   // likewise, with those that have ended
}

type openTask struct {
	taskStart
	deadline time.Duration // 0 if it has no GiveUpAfter
	id       string

	attempts, failures int
}

// NewSandbox returns a sandbox with a copy of this entity, and of the entries that its tables have.
// It panics if the application or the entity is invalid. A workflow must be its zero value.
func NewSandbox[E any](app *App, key string, state E) *Sandbox[E] {
	p := must(compile(app, 1))
	world := &World{lease: lease{program: p}, lists: map[string][]item{}, reply: new(reply)}
	s := &Sandbox[E]{World: world, owner: p.entityTypeOf(typeOf[E]()), key: key}
	if s.owner.function != nil && !reflect.ValueOf(state).IsZero() {
		panic("a workflow begins with its zero value, and only its function writes the fields")
	}
	s.show("")
	s.State = state
	s.show(s.storeState())
	return s
}

func (s *Sandbox[E]) stored(state string) item {
	return item{EntityType: s.owner.StoredName, EntityKey: s.key, State: state,
		StateVersion: s.World.program.Version}
}

// show sets State. Its tables read a copy of the present entries, without limits.
func (s *Sandbox[E]) show(state string) {
	copied := s.tables
	s.shown = must(s.World.program.load(s.stored(state), new(lease), copied.read))
	s.State, s.state = *s.shown.Interface().(*E), state
}

// storeState takes over what a test has done to State, and returns its JSON. A test cannot change a
// workflow.
func (s *Sandbox[E]) storeState() string {
	if s.owner.function != nil {
		return s.state
	}
	s.shown.Elem().Set(reflect.ValueOf(s.State))
	s.shown.adoptTables()
	state, changes, err := s.shown.save()
	s.tables.apply(must(changes, err), s.World.program.Version)
	return state
}

// Step runs f, which calls a handler, as one step: if it returns an error, nothing has changed.
// In a workflow, f can only call a query.
//
//	err := alice.Step(func(a *Account, ctx *ovid.Context) error { return a.Deposit(ctx, args) })
func (s *Sandbox[E]) Step(f func(*E, *Context) error) error {
	return s.commit(func(req *request, rep *reply) error {
		return s.World.program.step(s.owner, req, rep, s.owner.function != nil,
			func(entity reflect.Value, ctx *Context) error { return f(entity.Interface().(*E), ctx) })
	})
}

// commit stores the effects of a step that succeeds.
func (s *Sandbox[E]) commit(step func(*request, *reply) error) error {
	p, lists, self := s.World.program, s.World.lists, s.stored(s.storeState())
	defer func() { s.show(self.State) }()
	copied := s.tables
	copied.isLimited = true
	req, rep := &request{item: self, Now: s.now.Seconds(), UnixTime: s.now.Seconds(),
		readTable: copied.read}, &reply{}
	err := step(req, rep)
	for _, line := range rep.Log {
		s.Log = append(s.Log, line.Text)
	}
	if err == nil {
		err = checkWriteLimits(self, rep.TableChanges)
	}
	if isQuery := rep.State == "" && !rep.Deletes; err != nil || isQuery {
		return err
	}
	if self.State, s.Exists = rep.State, !rep.Deletes; rep.Awaited != nil {
		s.Awaited = *rep.Awaited
	}
	s.tables.apply(rep.TableChanges, p.Version)
	if rep.SendsBeforeRestart != nil {
		abandonCalls(lists["messages"])
		abandonCalls(rep.Sends[:*rep.SendsBeforeRestart])
	}
	for _, sent := range rep.Sends {
		sent.SenderType, sent.SenderKey = self.EntityType, s.key
		lists["messages"] = append(lists["messages"], sent)
	}
	s.changeTasks(rep.effects)
	for _, timer := range rep.Timers {
		s.setTimer(timer)
	}
	if rep.Deletes {
		lists["timers"], s.tables = nil, memoryTables{}
	}
	return nil
}

func (s *Sandbox[E]) changeTasks(done effects) {
	tasks := s.tasks
	for _, call := range done.Cancellations {
		tasks = without(tasks, func(each *openTask) bool { return call.covers(&each.taskStart) })
	}
	for _, start := range done.Tasks {
		open := &openTask{taskStart: *start, id: fmt.Sprintf("%s/%s/%d", s.owner.name, s.key,
			len(s.started)+1)}
		s.started = append(s.started, open)
		if limit := s.World.program.tasks[start.Name].giveUpAfter; limit != 0 {
			open.deadline = s.now + limit
		}
		tasks = append(tasks, open)
	}
	for i := 0; done.Deletes && i < len(tasks); i++ {
		tasks[i].Then, tasks[i].Otherwise = nil, nil
	}
	s.setTasks(tasks)
}

func (s *Sandbox[E]) setTasks(tasks []*openTask) {
	var listed []item
	for _, each := range tasks {
		listed = append(listed, item{EntityKey: s.key, Name: each.Name, Arguments: each.Arguments})
	}
	s.tasks, s.World.lists["tasks"] = tasks, listed
}

// setTimer keeps the timers sorted by Delay, which here counts from the start of the sandbox.
func (s *Sandbox[E]) setTimer(timer item) {
	timers := without(s.World.lists["timers"], func(each item) bool {
		return each.Method == timer.Method && each.Arguments == timer.Arguments
	})
	if timer.Delay != nil {
		timer.EntityType, timer.EntityKey = s.owner.StoredName, s.key
		// A timer that repeats without delay must let time pass. A workflow's can repeat only with
		// the same arguments.
		at, hasFired := s.fired[timer.Arguments]
		if s.fired != nil && (!isHidden(timer) || hasFired && at == s.now) {
			*timer.Delay = math.Max(*timer.Delay, time.Millisecond.Seconds())
		}
		*timer.Delay += s.now.Seconds()
		timers = append(timers, timer)
		sort.SliceStable(timers, func(i, j int) bool { return *timers[i].Delay < *timers[j].Delay })
	}
	s.World.lists["timers"] = timers
}

// Advance lets time pass. In the order of their times, it fires the timers that become due, and
// makes the tasks give up whose GiveUpAfter has passed. It stops at the first error. It also ends a
// workflow's sleeps and timeouts, and forgets a finished workflow after its Retention.
func (s *Sandbox[E]) Advance(d time.Duration) (err error) {
	end, lists := s.now+d, s.World.lists
	if end < s.now {
		return fmt.Errorf("cannot advance by %v", d)
	}
	s.fired = map[string]time.Duration{}
	defer func() { s.fired = nil }()
	for err == nil {
		timers, until := lists["timers"], end
		expired := s.firstToExpire(end)
		if expired != nil {
			until = expired.deadline
		}
		switch {
		case len(timers) > 0 && duration(*timers[0].Delay) <= until:
			s.now, lists["timers"] = duration(*timers[0].Delay), timers[1:]
			s.fired[timers[0].Arguments] = s.now
			err = s.call(timers[0].Method, timers[0].Arguments)
		case expired != nil:
			s.now = expired.deadline
			err = s.refuse(expired, "gave_up", "gave up at its deadline")
		default:
			s.now = end
			return nil
		}
	}
	return err
}

func (s *Sandbox[E]) firstToExpire(end time.Duration) (first *openTask) {
	for _, each := range s.tasks {
		if each.deadline != 0 && each.deadline <= end &&
			(first == nil || each.deadline < first.deadline) {
			first = each
		}
	}
	return first
}

// Finish ends an open run of the task with a result, and runs the method of its [Then] as a step.
// The index selects among the runs that [Tasks] lists; 0 is the oldest. If Then waits for a result
// that cannot be stored, Finish returns an error, and the task stays open.
func Finish[E, A, R any](s *Sandbox[E], task *Task[A, R], index int, result R) error {
	t, open, err := s.find(task, index)
	if err != nil {
		return err
	}
	text, err := t.result.encodeResult("the result of task "+t.name, reflect.ValueOf(result))
	if err != nil && open.Then != nil {
		return err
	}
	return s.end(open, open.Then, "result", text)
}

// Refuse is like [Finish] for a refusal, and runs the method of [Otherwise]. It returns an error if
// there is only a [Then], because the entity would wait for ever.
func (s *Sandbox[E]) Refuse(task AnyTask, index int, reason string) error {
	_, open, err := s.find(task, index)
	if err != nil {
		return err
	}
	return s.refuse(open, "refusal", reason)
}

// GiveUp is like [Sandbox.Refuse], with the reason that Ovid gives once the last attempt has failed
// with this error. The task must have Attempts or GiveUpAfter.
func (s *Sandbox[E]) GiveUp(task AnyTask, index int, lastError string) error {
	t, open, err := s.find(task, index)
	switch {
	case err != nil:
		return err
	case !t.mayGiveUp():
		return fmt.Errorf("task %s has neither Attempts nor GiveUpAfter, so it never gives up", t.name)
	case t.attempts > 1:
		return s.refuse(open, "gave_up",
			fmt.Sprintf("gave up after %d failed attempts: %s", t.attempts, lastError))
	}
	return s.refuse(open, "gave_up", "gave up after 1 failed attempt: "+lastError)
}

// ErrAttemptFailed means that the Func of a task has failed in [Sandbox.Attempt].
var ErrAttemptFailed = newError("ErrAttemptFailed", "the attempt has failed")

// Attempt runs the Func of an open run against the fakes, and its outcome counts: a result or a
// refusal ends the task, as [Finish] and [Sandbox.Refuse] do. After a failure the error wraps
// [ErrAttemptFailed], and the task stays open unless that was the last of its Attempts.
func (s *Sandbox[E]) Attempt(task AnyTask, index int) error {
	t, open, err := s.find(task, index)
	if err != nil {
		return err
	}
	switch rep, err := s.attempt(open, allCalls); {
	case err != nil:
		return err
	case rep.Refusal != nil:
		return s.refuse(open, "refusal", string(*rep.Refusal))
	case !rep.hasReturned:
		if open.failures++; open.failures == t.attempts {
			if err := s.GiveUp(task, index, rep.Error); err != nil {
				return err
			}
		}
		return fmt.Errorf("%w: %s", ErrAttemptFailed, withPlace(rep.Error, rep.place))
	case rep.Unstorable != "" && open.Then != nil:
		return errors.New(rep.Unstorable)
	default:
		return s.end(open, open.Then, "result", rep.Result)
	}
}

// LostAttempt is like [Sandbox.Attempt], but the outcome is lost, so only the fakes change.
func (s *Sandbox[E]) LostAttempt(task AnyTask, index int) error {
	_, open, err := s.find(task, index)
	if err == nil {
		_, err = s.attempt(open, allCalls)
	}
	return err
}

// CutOffAttempt is like [Sandbox.LostAttempt], but the attempt stops after this many calls of
// fakes. It returns an error if Func makes fewer.
func (s *Sandbox[E]) CutOffAttempt(task AnyTask, index, calls int) error {
	if calls < 0 {
		return fmt.Errorf("cannot cut an attempt off after %d calls; expected at least 0", calls)
	}
	_, open, err := s.find(task, index)
	if err == nil {
		_, err = s.attempt(open, calls)
	}
	return err
}

// LateAttempt is like [Sandbox.LostAttempt], for a run that has ended, has given up or was
// cancelled. The index selects among those runs of the task; 0 is the oldest.
func (s *Sandbox[E]) LateAttempt(task AnyTask, index int) error {
	ended := without(s.started, func(each *openTask) bool { return contains(s.tasks, each) })
	_, run, err := s.findAmong(ended, "ended", task, index)
	if err == nil {
		_, err = s.attempt(run, allCalls)
	}
	return err
}

// SetFake replaces the state of the sandbox's fake of type F.
func SetFake[E, F any](s *Sandbox[E], state F) {
	f := s.World.program.fakeOf(typeOf[F]())
	s.setFake(f.Name(), must(f.encode(f.Name(), reflect.ValueOf(state))))
}

func (s *Sandbox[E]) setFake(name, state string) {
	others := without(s.World.lists["fakes"], func(each item) bool { return each.EntityType == name })
	s.World.lists["fakes"] = append(others, item{EntityType: name, State: state})
}

const allCalls = -1

// attempt runs Func to its end, and keeps the effects of its first calls.
func (s *Sandbox[E]) attempt(run *openTask, calls int) (rep *reply, err error) {
	req := &request{item: item{EntityKey: s.key, Name: run.Name, Arguments: run.Arguments},
		Type: "attempt", TaskID: run.id, Attempt: run.attempts + 1, Fakes: map[string]string{},
		Now: s.now.Seconds(), UnixTime: s.now.Seconds()}
	for _, each := range s.World.lists["fakes"] {
		req.Fakes[each.EntityType] = each.State
	}
	replies := make(chan *reply) // Func may end its goroutine with runtime.Goexit.
	go s.World.program.answer(context.Background(), req, func(rep *reply) { replies <- rep })
	switch rep = <-replies; {
	case rep.Mistake != "":
		return nil, errors.New(rep.Mistake)
	case calls > len(rep.Calls):
		return nil, fmt.Errorf("task %s makes %d calls of fakes, so it cannot be cut off after %d",
			run.Name, len(rep.Calls), calls)
	case calls == allCalls:
		calls = len(rep.Calls)
	}
	run.attempts++
	for _, call := range rep.Calls[:calls] {
		s.setFake(call.Fake, call.State)
	}
	return rep, nil
}

func (s *Sandbox[E]) find(declared AnyTask, index int) (*task, *openTask, error) {
	return s.findAmong(s.tasks, "open", declared, index)
}

func (s *Sandbox[E]) findAmong(all []*openTask, adjective string, declared AnyTask,
	index int) (*task, *openTask, error) {
	t := s.World.program.taskOf(declared)
	runs := without(all, func(each *openTask) bool { return each.Name != t.name })
	if index < 0 || index >= len(runs) {
		return nil, nil, fmt.Errorf("task %s has %d %s runs, so none has index %d",
			t.name, len(runs), adjective, index)
	}
	return t, runs[index], nil
}

func (s *Sandbox[E]) refuse(open *openTask, way, reason string) error {
	err := s.end(open, open.Otherwise, way, string(must(json.Marshal(reason))))
	if open.Then != nil && open.Otherwise == nil {
		return fmt.Errorf("task %s has Then but no Otherwise, so its entity would wait for ever: %s",
			open.Name, reason)
	}
	return err
}

// end removes a task, and passes a value, which is JSON, to the continuation if there is one. A
// workflow gets an outcome, in which the value has the name way.
func (s *Sandbox[E]) end(open *openTask, next *continuation, way, value string) error {
	s.setTasks(without(s.tasks, func(each *openTask) bool { return each == open }))
	if next == nil {
		return nil
	}
	if next.Method == replyMethod {
		value = `{"` + way + `":` + value + "}"
	}
	return s.call(next.Method, withContext(value, next.Context))
}

func (s *Sandbox[E]) call(method, arguments string) error {
	_, err := s.deliver(item{Method: method, Arguments: arguments})
	return err
}

// deliver runs a handler as a step, and returns its result as JSON.
func (s *Sandbox[E]) deliver(event item) (result string, err error) {
	err = s.commit(func(req *request, rep *reply) error {
		req.Method, req.Arguments = event.Method, event.Arguments
		err := s.World.program.handle(req, rep)
		if result = rep.Result; rep.Traceback != "" {
			return fmt.Errorf("%w\n%s", err, rep.Traceback)
		}
		return err
	})
	return result, err
}
