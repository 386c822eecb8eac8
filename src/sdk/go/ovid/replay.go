package ovid

// This file runs a workflow's function in a goroutine, up to the first await that cannot go on.

import (
	"errors"
	"fmt"
	"math"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A WorkflowContext belongs to one replay of a workflow's function, and only that function's
// goroutine may use it. An await that cannot go on saves the fields, and ends the goroutine with
// runtime.Goexit. Deferred functions then run, but change nothing. A misuse fails the step, and
// recover cannot prevent that.
type WorkflowContext struct {
	lease
	step   *workflowStep
	record *record
	entity *loadedEntity

	position   int  // counts the entries that the function has passed
	known      int  // counts the entries that the journal had before this replay
	awaits     int  // counts the awaits that it has begun
	hasEntered bool // whether it has added an entry
	handles    []*handle
	restart    *restart
	winner     string        // is the member that has won the latest First
	wonAt      int           // is the number of that await
	isTimed    bool          // whether that await had a timeout
	spins      map[int]int   // by position; see resultOf
	timedOut   func() string // describes what the latest timeout has waited for
	checked    encoder       // the buffer for the checksums of all entries

	state     replayState     // Only stop changes it.
	results   []reflect.Value // are the function's, if it has returned
	mutedUses int
}

// A replayState is one of those in Ovid's docs/internals/workflows.md. Unless a replay is running,
// all uses of its context are muted.
type replayState int

const (
	replayRunning replayState = iota
	replayWaiting
	replayFailed
	replayUnwinding // A panic is ending the function, so an await must return.
	replayEnded
)

// A handle is the entry of a task, a call or a child in one replay.
type handle struct {
	replay   *WorkflowContext
	story    *story // is set instead of replay and entry for the call of a story
	entry    *entry
	position int
	label    string
	result   *codec // is nil for a method without a result
	site     site   // is 0 unless the handle is new, or its step has looked for it
	isRead   bool
	isNew    bool   // whether this replay has started it
	event    string // If this is not empty, the handle only stands for that member of a First.
}

// A restart is also the error that [Restart] returns.
type restart struct {
	arguments string
	site      site
	isAsked   atomic.Bool // whether the function has passed it to IsRestart
}

func (*restart) Error() string { return "the workflow restarts" }

// MarkRestartAsked is exported so that IsRestart finds it from every copy of this package.
func (r *restart) MarkRestartAsked() { r.isAsked.Store(true) }

const restartHint = "ovid.Restart returns an error, so a deferred function must skip its " +
	"compensation if ovid.IsRestart(err)"

func (r *restart) notReturned() error {
	return fmt.Errorf("the result of ovid.Restart (%s) was not returned; write `return "+
		"ovid.Restart(...)`", r.site)
}

const (
	awaitsMax    = 20_000 // ends a loop over handles that have ended, which adds no entry
	mutedUsesMax = 10_000 // ends a loop that ignores errStopped
	spinsMax     = 2      // A loop that polls several handles may come to one again in its last round.
	pollInterval = 20 * time.Millisecond
	blockingMax  = time.Second
)

// errStopped is the error of an await that must let its goroutine go on after a failure.
var errStopped = errors.New("the step has failed")

// replay returns once the function has ended, has stopped or blocks, and then ends the lease.
func (c *WorkflowContext) replay(args reflect.Value) error {
	name, done := make(chan string, 1), make(chan None)
	go c.runFunction(args, name, done)
	blocked := watch(name, done)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.stop(replayEnded, nil); c.failure == nil {
		return blocked
	}
	return c.failure
}

func (c *WorkflowContext) runFunction(args reflect.Value, name chan<- string, done chan<- None) {
	defer close(done)
	defer func() { _ = recover() }() // The value of a panic may panic when it is described.
	var results []reflect.Value
	defer func() {
		value := recover()
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.results = results
		if c.state == replayRunning && results == nil || c.state == replayUnwinding && value != nil {
			failure := &tracedError{fmt.Sprintf("panic: a value of type %T", value), traceback(), value}
			c.stop(replayFailed, failure)
			if text, ok := describePanic(value); ok {
				failure.text = "panic: " + text
			}
		}
	}()
	debug.SetPanicOnFault(true) // It marks the goroutine for isOwnGoroutine.
	own := goroutineName()
	defer c.step.watchRequests(own)()
	name <- own
	results = c.step.owner.function.function.Call(
		[]reflect.Value{c.entity.Value, reflect.ValueOf(c), args})
}

// goroutineName returns the text with which a dump of the current goroutine begins.
func goroutineName() string {
	dump := make([]byte, 40)
	name, _, _ := strings.Cut(string(dump[:runtime.Stack(dump, false)]), "[")
	return name + "["
}

var (
	blockedState = regexp.MustCompile(`^(sleep|chan |select|IO wait|semacquire|sync\.)`)
	dumpedFrame  = regexp.MustCompile(`(?m)^(\S+)\(.*\n\t(.+:\d+)`)
	waitingCode  = regexp.MustCompile(`^(runtime|time|sync|internal)[./]`)
)

// watch waits for a goroutine. It returns an error if that sleeps or stays blocked, because all
// handlers of the application would wait too. Nothing can end such a goroutine.
func watch(names <-chan string, done <-chan None) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for blocked, name := time.Duration(0), ""; ; {
		select {
		case <-done:
			return nil
		case <-ticker.C:
		}
		if name == "" { // To wait for it any earlier would cost each step a switch of threads.
			name = <-names
		}
		dump := dumpOf(name)
		if blocked += pollInterval; !blockedState.MatchString(dump) || isLogging(dump) {
			blocked = 0
		} else if blocked >= blockingMax || strings.HasPrefix(dump, "sleep") {
			return blockingError(dump)
		}
	}
}

// dumpOf returns the state and the stack of a goroutine, and is empty if that has ended.
func dumpOf(name string) string {
	_, dump, _ := strings.Cut("\n"+dumpAll(), "\n"+name)
	dump, _, _ = strings.Cut(dump, "\n\n")
	return dump
}

// dumpAll returns the dumps of all goroutines, with empty lines between them.
func dumpAll() string {
	for size := 64 << 10; ; size *= 4 {
		all := make([]byte, size)
		if used := runtime.Stack(all, true); used < size {
			return string(all[:used])
		}
	}
}

func blockingError(dump string) error {
	place := "unknown"
	for _, frame := range dumpedFrame.FindAllStringSubmatch(dump, -1) {
		if !waitingCode.MatchString(frame[1]) {
			place = path.Base(frame[2])
			break
		}
	}
	return fmt.Errorf("the function blocks or sleeps (%s); a workflow can only await its handles, "+
		"ctx.Sleep and ovid.Receive, so move other waiting to a task", place)
}

// do runs one use of the context, unless the replay has stopped. A panic of the use fails the step,
// and ends the function. The result says whether the caller may end its goroutine. Another one
// than the function's must go on, because the function may be waiting for it, and so must a panic.
func (c *WorkflowContext) do(what string, use func()) (mayExit bool) {
	defer c.enter(what).Unlock()
	isOwn := c.isOwnGoroutine()
	switch {
	case !isOwn && (c.state == replayRunning || c.state == replayWaiting):
		c.stop(replayFailed, fmt.Errorf("%s was used in another goroutine (%s), but a workflow has "+
			"one thread of control; start all the work, and then use ovid.Gather or ovid.First",
			what, c.site()))
	case c.state != replayRunning:
		if c.mutedUses++; c.mutedUses > mutedUsesMax {
			runtime.Goexit()
		}
	default:
		defer func() {
			if value := recover(); value != nil {
				text := fmt.Sprintf("%v (%s)", value, c.site())
				c.stop(replayFailed, &tracedError{text, traceback(), nil})
				runtime.Goexit()
			}
		}()
		use()
	}
	return isOwn && c.state != replayUnwinding
}

// isOwnGoroutine returns whether the caller runs a workflow's function. A walk of the stack costs
// more than the rest of a use. So for code that an earlier step has run, a box trusts the only
// setting that Go keeps for each goroutine. New goroutines do not inherit it.
func (c *WorkflowContext) isOwnGoroutine() bool {
	isMarked := debug.SetPanicOnFault(false)
	debug.SetPanicOnFault(isMarked)
	return isMarked && c.isInBox() && c.awaits < c.record.Awaits || isReplay(callers())
}

// isInBox is false in sim, in explore, in a sandbox and in a dry run.
func (c *WorkflowContext) isInBox() bool {
	return c.program.isWorker && c.request.Type == "handle" && !c.request.InTest
}

// await is like do, for a use that may call suspend. After a stop, it ends the function.
func (c *WorkflowContext) await(what string, use func() error) error {
	err, isLive := errStopped, false
	mayExit := c.do(what, func() {
		if c.awaits++; c.awaits > awaitsMax {
			panic(fmt.Sprintf("it has awaited %d times in one step", awaitsMax))
		}
		err, isLive = use(), true
	})
	if !isLive && mayExit {
		runtime.Goexit()
	}
	return err
}

// stop ends the running state for ever. A failure that is not nil becomes that of the step.
func (c *WorkflowContext) stop(state replayState, failure error) {
	c.state, c.hasEnded = state, state == replayEnded
	if failure != nil {
		c.failure = failure
	}
}

// suspend saves the fields, and ends the function. It returns only within a panic, which
// runtime.Goexit would swallow.
func (c *WorkflowContext) suspend(describe func() string) error {
	stack := stackOfUse()
	if isPanicking(stack) {
		c.stop(replayUnwinding, fmt.Errorf("a deferred function awaits after a panic (%s); a panic "+
			"is a bug, so let it fail the step, and compensate only for an error", siteIn(stack)))
		return errStopped
	}
	if c.restart != nil {
		panic(fmt.Errorf("it awaits after ovid.Restart (%s); return its results at once, and in a "+
			"deferred function skip the await if ovid.IsRestart(err)", c.restart.site))
	}
	if err := c.record.checkPassed(c.position, "waits before it"); err != nil {
		panic(err)
	}
	fields, _, err := c.entity.save()
	c.step.fields = must(fields, err)
	if c.awaits != c.record.Awaits || c.hasEntered {
		awaited := fmt.Sprintf("%s (%s)", describe(), siteIn(stack))
		c.step.effects.Awaited = &awaited
	}
	c.record.Awaits = c.awaits
	c.stop(replayWaiting, nil)
	runtime.Goexit()
	return nil
}

// pass returns the journal's next entry, and whether the caller must carry out its effect.
func (c *WorkflowContext) pass(wanted entry) (found *entry, isNew bool) {
	found, isNew, err := c.record.follow(c.position, wanted)
	if err != nil {
		panic(err)
	}
	if c.position++; isNew && c.position == entriesWarned+1 {
		c.step.warn("has over %d of at most %d entries in its journal; %s", entriesWarned, entriesMax,
			restartAdvice)
	}
	c.hasEntered = c.hasEntered || isNew
	if c.restart != nil && !c.restart.isAsked.Load() &&
		contains([]string{sendEntry, taskEntry, callEntry, childEntry}, wanted.Kind) {
		c.noteHazard(fmt.Sprintf("starts %s after ovid.Restart", found), restartHint)
	}
	return found, isNew
}

func (c *WorkflowContext) noteHazard(deed, remedy string) {
	kind := fmt.Sprintf("(%s); %s", c.site(), remedy)
	if err := c.step.reportHazardOfKind(kind, fmt.Sprintf("it %s %s", deed, kind)); err != nil {
		c.step.hazard.CompareAndSwap(nil, &err)
	}
}

// resultOf reads a handle that has ended, and which may have won the await with this number. A spin
// is a wait with a timeout that gives the handle's ErrTimedOut in place of its own.
func (c *WorkflowContext) resultOf(h *handle, racedAt int, target any) error {
	if h.entry.Outcome.TimedOut && c.isTimed && c.wonAt == racedAt && c.winner == h.member() {
		if c.spins == nil {
			c.spins = map[int]int{}
		}
		if c.spins[h.position]++; c.spins[h.position] > spinsMax && c.awaits >= c.record.Awaits {
			c.noteHazard("keeps waiting for a handle that has itself ended with ErrTimedOut",
				"that is not the timeout of Within or First, so wait again only if ovid.IsOwnTimeout(err)")
		}
	}
	return h.read(target)
}

// wait passes an entry that the workflow's timer can end, and returns its outcome with the error of
// that. The function poll returns nil unless the wait ends now in another way. A sleep has no
// subject.
func (c *WorkflowContext) wait(wanted entry, timeout func() time.Duration, subject func() string,
	poll func() *outcome) (*outcome, error) {
	e, isNew := c.pass(wanted)
	if e.Kind != firstEntry || e.Outcome != nil && e.Outcome.TimedOut {
		c.spins = nil // A loop that pauses does not spin.
	}
	if e.Outcome != nil {
		if e.Outcome.TimedOut {
			c.timedOut = subject
		}
		return e.Outcome, e.Outcome.err()
	}
	label := e.Kind // It is part of the timer's identity, so it depends only on the entry.
	if e.Kind == receiveEntry {
		label = e.Name
	}
	timer := hiddenArguments(c.position-1, label)
	if e.Outcome = poll(); e.Outcome != nil {
		if !isNew {
			c.step.cancelHiddenTimer(timeoutMethod, timer)
		}
		return e.Outcome, e.Outcome.err()
	}
	hasWinner := c.record.winner(nil) != nil // It wins if the pending events are refused.
	if hasWinner {
		c.step.setHiddenTimer(timeoutMethod, timer, 0)
	}
	var parts []string
	if subject != nil {
		parts = append(parts, subject())
	}
	if delay := timeout(); delay != NoTimeout || e.Kind != firstEntry {
		if delay > delayMax {
			panic("a sleep or a timeout must end within 100 years")
		}
		seconds := math.Max(0, delay.Seconds())
		if parts = append(parts, strconv.FormatFloat(seconds, 'f', -1, 64)+" s"); isNew && !hasWinner {
			c.step.setHiddenTimer(timeoutMethod, timer, seconds)
		}
	}
	return nil, c.suspend(func() string { return strings.Join(parts, " for ") })
}

// newHandle returns the handle of the entry that the function has just passed.
func (c *WorkflowContext) newHandle(e *entry, label string, result *codec) *handle {
	h := &handle{replay: c, entry: e, position: c.position - 1, label: label, result: result,
		isNew: c.position > c.known}
	if lost := c.step.lost; lost != nil && lost.position == h.position {
		lost.site = c.site()
	} else if h.isNew {
		h.site = c.site()
	}
	c.handles = append(c.handles, h)
	return h
}

func (c *WorkflowContext) own(given ...AnyStarted) []*handle {
	handles := make([]*handle, len(given))
	for i, each := range given {
		if _, isEvent := each.(firstEvent); isEvent {
			panic("only ctx.First takes ovid.OnSignal and ovid.OnCancel")
		} else if each != nil {
			handles[i] = each.awaitable()
		}
		c.owned(handles[i])
	}
	return handles
}

func (c *WorkflowContext) owned(h *handle) *handle {
	if h == nil || h.replay != c {
		panic("this ovid.Started is a zero value, or comes from another step or workflow")
	}
	return h
}

// member returns how the entry of a First or a Cancel names the handle.
func (h *handle) member() string { return orDefault(h.event, strconv.Itoa(h.position)) }

func (h *handle) hasEnded() bool { return h.entry.Outcome != nil }

// read returns the error of a handle that has ended. A target that is not nil gets the result.
func (h *handle) read(target any) error {
	h.isRead = true
	return h.entry.Outcome.into(target, h.result, h.label)
}

func labelsOf(handles []*handle, conjunction string) string {
	const shownMax = 4
	var labels []string
	for i := 0; i < len(handles) && i < shownMax; i++ {
		labels = append(labels, handles[i].label)
	}
	if len(handles) > shownMax {
		labels = append(labels, fmt.Sprintf("%d more", len(handles)-shownMax))
	}
	last := len(labels) - 1
	if last == 0 {
		return labels[0]
	}
	return strings.Join(labels[:last], ", ") + " " + conjunction + " " + labels[last]
}

// checkEnd returns an error if the function, which has returned, may not end or restart here.
func (c *WorkflowContext) checkEnd(isRestart bool) error {
	if !isRestart && c.restart != nil {
		return c.restart.notReturned()
	}
	if err := c.record.checkPassed(c.position, "returns before it"); err != nil {
		return err
	}
	for _, h := range c.handles {
		if !h.isRead {
			return c.step.lostOutcome(h)
		}
	}
	return nil
}

// lostOutcome returns the error for a handle that the function has not read. Only that error needs
// the site of an old handle, which is too slow to find in each replay, so a further replay finds it.
func (s *workflowStep) lostOutcome(h *handle) error {
	if h.site == 0 && s.lost == nil {
		s.lost, s.record.Awaits = h, math.MaxInt // It must not log again.
		_, _ = s.replay()
	}
	if h.hasEnded() && h.entry.Outcome.GaveUp != nil {
		return fmt.Errorf("the outcome of %s (%s) would be lost: it is an ovid.GaveUp, so the work "+
			"may have happened; handle the error of Await, since Succeeded and First do not read "+
			"a GaveUp", h.label, h.site)
	}
	return fmt.Errorf("the outcome of %s (%s) would be lost, because the function returns "+
		"without it; await it with Await, Succeeded or Gather, also after a timeout or "+
		"First, or call its Cancel", h.label, h.site)
}

// A site is the program counter of the application's call of a use. Finding its line is slow, and
// so is left for later.
type site uintptr

// site returns that of the current use.
func (c *WorkflowContext) site() site { return siteIn(stackOfUse()) }

// siteIn returns the innermost frame of the application.
func siteIn(stack []uintptr) site {
	for len(stack) > 1 && !isOwnSource(site(stack[0]).frame().File) {
		stack = stack[1:]
	}
	return site(stack[0])
}

func (s site) frame() runtime.Frame {
	frame, _ := runtime.CallersFrames([]uintptr{uintptr(s)}).Next()
	return frame
}

var libraryDirectory = func() string {
	_, file, _, _ := runtime.Caller(0)
	return path.Dir(file)
}()

func isOwnSource(file string) bool {
	return strings.HasSuffix(file, "_test.go") ||
		strings.HasSuffix(file, ".go") && path.Dir(file) != libraryDirectory
}

// String returns the application's file and line, such as "trip.go:31".
func (s site) String() string {
	if s == 0 {
		return "unknown"
	}
	frame := s.frame()
	return fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line)
}

// callers returns the whole stack of its caller.
func callers() []uintptr {
	for size := 32; ; size *= 2 {
		buffer := make([]uintptr, size)
		if count := runtime.Callers(2, buffer); count < size {
			return buffer[:count]
		}
	}
}

// stackOfUse returns the stack from the innermost call of do, which the caller must be within.
func stackOfUse() []uintptr {
	stack, wanted := callers(), codeOf((*WorkflowContext).do)
	for len(stack) > 1 && runtime.FuncForPC(stack[0]-1).Entry() != wanted {
		stack = stack[1:]
	}
	return stack
}

// isReplay returns whether runFunction is at the bottom of the stack.
func isReplay(stack []uintptr) bool {
	const framesBelowMax = 3
	wanted := codeOf((*WorkflowContext).runFunction)
	for i := len(stack) - 1; i >= 0 && i >= len(stack)-1-framesBelowMax; i-- {
		if f := runtime.FuncForPC(stack[i] - 1); f != nil && f.Entry() == wanted {
			return true
		}
	}
	return false
}

func isPanicking(stack []uintptr) bool {
	for _, each := range stack {
		if runtime.FuncForPC(each-1).Name() == "runtime.gopanic" {
			return true
		}
	}
	return false
}
