package ovid

import (
	"math"
	"reflect"
	"sort"
	"time"
)

// A Sandbox holds one entity for a unit test. It records sends and tasks, and runs neither.
type Sandbox[E any] struct {
	State E      // the zero value after a deletion
	World *World // has the entity's [Messages], [Timers] and [Tasks]
	Log   []string

	delayMin time.Duration // makes a timer that repeats without delay let time pass
	owner    *entityType
	key      string
	now      time.Duration // also the time since the Unix epoch
}

// NewSandbox returns a sandbox with this entity. It panics if the application is invalid.
func NewSandbox[E any](app *App, key string, state E) *Sandbox[E] {
	p := must(compile(app, 1))
	world := &World{p, map[string][]item{}, new([]string)}
	return &Sandbox[E]{State: state, World: world, owner: p.entityTypeOf(typeOf[E]()), key: key}
}

// Step runs f, which calls a handler, as one step: if it returns an error, nothing has changed.
func (s *Sandbox[E]) Step(f func(*E, *Context) error) error {
	p, lists := s.World.program, s.World.lists
	self := item{EntityType: s.owner.StoredName, EntityKey: s.key, StateVersion: p.Version}
	self.State = must(s.owner.state.encode(s.owner.name, reflect.ValueOf(s.State)))
	req, rep := &request{item: self, Now: s.now.Seconds(), UnixTime: s.now.Seconds()}, &reply{}
	err := p.step(s.owner, req, rep, false, func(entity reflect.Value, ctx *Context) error {
		return f(entity.Interface().(*E), ctx)
	})
	for _, line := range rep.Log {
		s.Log = append(s.Log, line.Text)
	}
	if err != nil {
		return err
	}
	self.State = rep.State
	s.State = *must(p.load(self)).Interface().(*E)
	for _, sent := range rep.Sends {
		sent.SenderType, sent.SenderKey = self.EntityType, s.key
		lists["messages"] = append(lists["messages"], sent)
	}
	for _, task := range rep.Tasks {
		started := item{EntityKey: s.key, Name: task.Name, Arguments: task.Arguments}
		lists["tasks"] = append(lists["tasks"], started)
	}
	for _, timer := range rep.Timers {
		s.setTimer(timer)
	}
	if rep.Deletes {
		lists["timers"] = nil
	}
	return nil
}

// setTimer keeps the timers sorted by Delay, which here counts from the start of the sandbox.
func (s *Sandbox[E]) setTimer(timer item) {
	var timers []item
	for _, each := range s.World.lists["timers"] {
		if each.Method != timer.Method || each.Arguments != timer.Arguments {
			timers = append(timers, each)
		}
	}
	if timer.Delay != nil {
		timer.EntityType, timer.EntityKey = s.owner.StoredName, s.key
		*timer.Delay = s.now.Seconds() + math.Max(*timer.Delay, s.delayMin.Seconds())
		timers = append(timers, timer)
		sort.SliceStable(timers, func(i, j int) bool { return *timers[i].Delay < *timers[j].Delay })
	}
	s.World.lists["timers"] = timers
}

// Advance lets time pass, and fires the timers that become due. It stops at the first error.
func (s *Sandbox[E]) Advance(d time.Duration) error {
	end, lists := s.now+d, s.World.lists
	s.delayMin = time.Millisecond
	defer func() { s.delayMin = 0 }()
	for len(lists["timers"]) > 0 && duration(*lists["timers"][0].Delay) <= end {
		timer := lists["timers"][0]
		s.now, lists["timers"] = duration(*timer.Delay), lists["timers"][1:]
		h := s.owner.handlers[timer.Method]
		err := s.Step(func(entity *E, ctx *Context) error {
			_, err := h.call(reflect.ValueOf(entity), ctx, must(h.decode(timer.Arguments, false)))
			return err
		})
		if err != nil {
			return err
		}
	}
	s.now = end
	return nil
}
