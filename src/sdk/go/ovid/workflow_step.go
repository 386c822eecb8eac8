package ovid

// This file declares a workflow's type, and turns each of its events into a step.

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// A role says what a handler is to its workflow.
type role int

const (
	plainRole role = iota // is that of a query, of Cancel, and of any handler of an entity
	functionRole
	signalRole
	hiddenRole
)

var rolesByContext = map[reflect.Type]role{typeOf[*Context](): plainRole,
	typeOf[*WorkflowContext](): functionRole, typeOf[*SignalContext](): signalRole}

// The stored names of the hidden handlers.
const (
	replyMethod   = "#reply"
	timeoutMethod = "#timeout"
	cancelMethod  = "#cancel"
	forgetMethod  = "#forget"
)

const (
	defaultRetention = 24 * time.Hour
	signalLifetime   = time.Hour // applies until the workflow starts
	restartsMax      = 100       // in a row, within one step and without taking a signal
	stateBytesWarned = jsonBytesMax / 2
)

var boolCodec = must(codecs{}.of(typeOf[bool]()))

func (t *entityType) isWorkflow() bool { return has[anyWorkflow](t.state.Type) }

func isHidden(each item) bool { return strings.HasPrefix(each.Method, "#") }

// listBuiltins adds Result and Cancel to the declaration of a workflow.
func (t *entityType) listBuiltins() error {
	descriptions := map[string]string{
		"Result": "Returns the result once the workflow has ended, or repeats its refusal.",
		"Cancel": "Cancels the workflow, and returns whether it was open."}
	for i, list := range []*[]any{&t.Queries, &t.Public} {
		name := []string{"Result", "Cancel"}[i]
		m, ok := reflect.PointerTo(t.state.Type).MethodByName(name)
		if ok {
			file, _ := runtime.FuncForPC(m.Func.Pointer()).FileLine(m.Func.Pointer())
			ok = !isOwnSource(file)
		}
		if !ok {
			return fmt.Errorf("%s.%s hides the method of ovid.Workflow; rename it", t.name, name)
		}
		*list = append(without(*list, func(each any) bool { return codeOf(each) == m.Func.Pointer() }),
			m.Func.Interface())
	}
	for name, text := range t.Descriptions {
		descriptions[name] = text
	}
	t.Descriptions = descriptions
	return nil
}

// checkRole returns an error unless the handler may be in its type, and completes its description.
func (h *handler) checkRole(described object) error {
	t := h.owner
	switch {
	case h.role == plainRole:
		if t.isWorkflow() && h.access != "query" && h.label != t.name+".Cancel" {
			return errors.New("in a workflow, only a query takes an *ovid.Context; list it in " +
				"Queries, or make it a signal, which takes an *ovid.SignalContext")
		}
	case !t.isWorkflow():
		return fmt.Errorf("only a workflow can have it, so embed ovid.Workflow[R] in %s", t.name)
	case len(h.parameters) > 1 || h.result == nil || h.access == "query":
		return errors.New("a workflow's function or signal takes one argument, returns (R, error), " +
			"and cannot be in Queries; the argument and R may be ovid.None")
	case h.role == signalRole:
		described["result"] = boolCodec.schema
	case t.function != nil:
		return fmt.Errorf("the workflow's function is %s already; a helper must be unexported",
			t.function.label)
	default:
		t.function = h
		described["result"], described["starts_workflow"] = object{"type": "null"}, true
	}
	return nil
}

// addHiddenHandlers validates a workflow's type, and returns the descriptions of those handlers.
func (p *program) addHiddenHandlers(t *entityType) (described []object, err error) {
	embedded := reflect.New(t.state.Type).Interface().(anyWorkflow)
	switch {
	case t.function == nil:
		return nil, errors.New("a workflow needs one exported method that takes an " +
			"*ovid.WorkflowContext")
	case t.state.custom || len(t.tables) > 0:
		return nil, errors.New("a workflow cannot have a table or marshal itself; keep a table in " +
			"an entity, and call that")
	case t.state.fieldNamed(recordName) != nil:
		return nil, fmt.Errorf("the JSON name %s is reserved", recordName)
	case embedded.resultType() != t.function.result.Type:
		return nil, fmt.Errorf("%s returns %v, so the struct must embed ovid.Workflow[%[2]v]",
			t.function.label, t.function.result.Type)
	case t.Retention < 0 || t.Retention > delayMax:
		return nil, fmt.Errorf("Retention is %v; expected up to 100 years, or 0 for 24 hours",
			t.Retention)
	}
	functions := map[string]any{replyMethod: (*workflowStep).onReply,
		timeoutMethod: (*workflowStep).onTimeout, cancelMethod: (*workflowStep).onCancel,
		forgetMethod: (*workflowStep).onForget}
	for _, name := range sortedKeys(functions) {
		h := &handler{owner: t, role: hiddenRole, label: t.function.label, storedName: name,
			access: "internal", function: reflect.ValueOf(functions[name])}
		for i, f := 1, h.function.Type(); i < f.NumIn(); i++ {
			h.parameters = append(h.parameters, must(p.codecs.parameter(f.In(i))))
		}
		t.handlers[name] = h
		described = append(described, object{"name": name, "access": h.access})
	}
	return described, nil
}

// answer returns the type of what a workflow gets from a call of the handler.
func (h *handler) answer() *codec {
	if h.role == signalRole {
		return boolCodec
	}
	return h.result
}

func (h *handler) shown(key string) string { return h.owner.name + "/" + key + "/" + h.name }

func recordOf(workflow reflect.Value) **record {
	return workflow.Interface().(anyWorkflow).recordSlot()
}

// A workflowStep handles one event of a workflow. Its Context collects the effects.
type workflowStep struct {
	*Context
	record *record
	fields string // has the JSON of the fields as of the latest await

	pending []string // is as in the worker protocol
	lost    *handle  // the unread handle whose site a further replay looks for
}

func newWorkflowStep(ctx *Context, workflow reflect.Value) (s *workflowStep, err error) {
	s = &workflowStep{Context: ctx, record: *recordOf(workflow), pending: ctx.request.Pending}
	ctx.workflow = s
	if ctx.request.StateVersion < ctx.program.Version {
		s.record.Gather = nil // New code may wait for other handles.
	}
	if len(s.record.Fields) > 0 && ctx.request.StateVersion < ctx.program.Version {
		// The step stores the state with the new version, so all of it must be upgraded.
		restarted, err := s.loadFields(ctx.request.StateVersion)
		if err != nil {
			return nil, err
		}
		fields, _, err := restarted.save()
		s.record.setFields(must(fields, err))
	}
	s.fields, err = s.owner.state.encode(s.owner.name, workflow.Elem())
	return s, err
}

// loadFields returns the struct from which a replay begins.
func (s *workflowStep) loadFields(version int) (*loadedEntity, error) {
	return s.program.load(item{EntityType: s.owner.StoredName, State: string(s.record.Fields),
		StateVersion: version}, &s.lease, nil)
}

// stepWorkflow runs any handler of a workflow but a query, and returns its result as JSON.
func (h *handler) stepWorkflow(workflow reflect.Value, ctx *Context,
	args []reflect.Value) (result string, err error) {
	s, err := newWorkflowStep(ctx, workflow)
	if err != nil {
		return "", err
	}
	result = "null"
	switch h.role {
	case functionRole:
		err = s.start(args[0])
	case signalRole:
		result = strconv.FormatBool(s.record.End == nil)
		err = s.signal(h, workflow, args[0])
	case hiddenRole:
		err = errorIn(h.function.Call(append([]reflect.Value{reflect.ValueOf(s)}, args...)))
	case plainRole:
		result, err = h.call(workflow, ctx, args)
	}
	if err != nil {
		return "", err
	}
	return result, s.save()
}

// substituteFor returns the arguments with which a reply has to be handled again, because its
// outcome has made the state too large. It is empty for any other step.
func (h *handler) substituteFor(args []reflect.Value, done *effects) string {
	hasEnded := done.Awaited != nil && *done.Awaited == ""
	if h.storedName != replyMethod || len(done.State) <= jsonBytesMax || hasEnded {
		return ""
	}
	if end := args[0].Interface().(outcome).abridged(); end != nil {
		return withContext(end.text(), hiddenArguments(args[1].Interface(), args[2].Interface()))
	}
	return ""
}

func (s *workflowStep) save() (err error) {
	r, before := s.record, s.request.State
	if s.effects.Deletes = s.effects.Deletes ||
		before == "" && !r.hasStarted() && len(r.Signals) == 0; s.effects.Deletes {
		return nil
	}
	s.effects.State, err = r.joinedWith(s.fields)
	if r.isOpen() && len(before) <= stateBytesWarned && len(s.effects.State) > stateBytesWarned {
		s.warn("has over 512 KiB of at most 1 MiB in its state; %s", restartAdvice)
	}
	return err
}

func (s *workflowStep) id() workflowID { return workflowID{s.owner, s.request.EntityKey} }

func (s *workflowStep) warn(format string, args ...any) {
	s.Logf(Warning, "the workflow "+format, args...)
}

func (s *workflowStep) setHiddenTimer(method, arguments string, seconds float64) {
	s.effects.Timers = append(s.effects.Timers,
		item{Method: method, Arguments: arguments, Delay: &seconds})
}

func (s *workflowStep) cancelHiddenTimer(method, arguments string) {
	s.effects.Timers = append(s.effects.Timers, item{Method: method, Arguments: arguments})
}

func (s *workflowStep) start(args reflect.Value) error {
	if s.record.hasStarted() {
		return Refused(fmt.Sprintf("%s/%s has already %s", s.owner.name, s.request.EntityKey,
			map[bool]string{true: "started", false: "finished"}[s.record.isOpen()]))
	}
	if len(s.record.Signals) > 0 {
		s.cancelHiddenTimer(forgetMethod, "[]")
	}
	s.record.Parent = s.request.ReplyTo
	s.record.begin(new(encoder).arguments(s.owner.function.parameters, args), "", s.program.Version)
	return s.advance()
}

func (s *workflowStep) signal(h *handler, workflow, args reflect.Value) error {
	if s.record.End != nil {
		return nil
	}
	out := h.function.Call([]reflect.Value{workflow, reflect.ValueOf(&SignalContext{s.Context}), args})
	if err := errorIn(out); err != nil {
		s.reply.place = h.origin()
		return err
	}
	if must(s.owner.state.encode(s.owner.name, workflow.Elem())) != s.fields {
		return fmt.Errorf("the signal %s has changed a field; return the value instead, and let the "+
			"function store what ovid.Receive returns", h.label)
	}
	value, err := h.result.encode("the result of "+h.label, out[0])
	isAwaited := s.record.awaitsSignal(h.storedName)
	if err == nil {
		err = s.record.queueSignal(h.storedName, value)
	}
	switch {
	case err != nil:
		return err
	case !s.record.isOpen():
		s.setHiddenTimer(forgetMethod, "[]", signalLifetime.Seconds())
	case isAwaited:
		return s.advance()
	}
	return nil
}

func (s *workflowStep) cancel() (wasOpen bool, err error) {
	r := s.record
	if !r.hasStarted() {
		s.dropSignals("was cancelled before its start")
		s.effects.Deletes = true
	}
	if !r.isOpen() || r.Cancelled {
		return r.isOpen(), nil
	}
	r.Cancelled = true
	for position, e := range r.Journal {
		if e.Kind == childEntry && e.Outcome == nil {
			s.cancelChild(position)
		}
	}
	if kind := r.openWait().Kind; kind == sleepEntry || kind == receiveEntry || r.races(cancelMember) {
		err = s.advance()
	}
	return true, err
}

func (s *workflowStep) cancelChild(position int) {
	e := s.record.Journal[position]
	s.effects.Sends = append(s.effects.Sends, item{EntityType: s.childType(e), EntityKey: e.Key,
		Method:    cancelMethod,
		Arguments: hiddenArguments(s.owner.StoredName, s.request.EntityKey, position)})
}

// childType returns the stored type in an entry's name. Either part of that may contain a period.
func (s *workflowStep) childType(e *entry) string {
	for _, name := range sortedKeys(s.program.types) {
		if f := s.program.types[name].function; f != nil && name+"."+f.storedName == e.Name {
			return name
		}
	}
	name, _, _ := strings.Cut(e.Name, ".") // The next replay reports that the code has changed.
	return name
}

func (s *workflowStep) onReply(end outcome, position int, _ string) error {
	if s.record.settle(position, &end, taskEntry, callEntry, childEntry) &&
		s.record.noteOutcome(position) {
		return s.advance()
	}
	return nil
}

func (s *workflowStep) onTimeout(position int, _ string) error {
	end := orDefault(s.record.winner(nil), &outcome{TimedOut: true})
	if s.record.settle(position, &outcome{Result: []byte("null")}, sleepEntry) ||
		s.record.settle(position, end, receiveEntry, firstEntry) {
		return s.advance()
	}
	return nil
}

func (s *workflowStep) onCancel(parentType, parentKey string, position int) (err error) {
	if s.record.isChildOf(parentType, parentKey, position) {
		_, err = s.cancel()
	}
	return err
}

func (s *workflowStep) onForget() error {
	if s.effects.Deletes = !s.record.isOpen(); s.effects.Deletes {
		s.dropSignals("has not started within an hour")
	}
	return nil
}

func (s *workflowStep) dropSignals(cause string) {
	var names []string
	for _, each := range s.record.Signals {
		if !contains(names, each.Name) {
			names = append(names, each.Name)
		}
	}
	if len(names) > 0 {
		s.warn("%s, so %d queued signal(s) are dropped: %s", cause, len(s.record.Signals),
			strings.Join(names, ", "))
	}
	s.record.Signals = nil
}

// advance replays the function, also after each restart, until it waits or ends. Its error is never
// a refusal.
func (s *workflowStep) advance() error {
	for restarts := 1; ; restarts++ {
		queued := len(s.record.Signals)
		hasRestarted, err := s.replay()
		if len(s.record.Signals) < queued {
			restarts = 0
		}
		if hasRestarted && restarts > restartsMax {
			err = fmt.Errorf("it has restarted over %d times without waiting", restartsMax)
		}
		if err != nil {
			if traced, ok := err.(*tracedError); ok {
				s.reply.Traceback, s.reply.place = traced.stack.String(), traced.stack.place()
			}
			s.reply.err = err // Only the failure hook gets it, since it may wrap a refusal.
			s.failure = fmt.Errorf("%s: %s", s.owner.function.label, err.Error())
			return s.failure
		}
		if !hasRestarted {
			return nil
		}
	}
}

func (s *workflowStep) replay() (hasRestarted bool, err error) {
	function := s.owner.function
	s.record.Gather = nil
	args, err := function.decode(string(s.record.Arguments), false)
	if err != nil {
		return false, fmt.Errorf("cannot read its stored arguments: %w", err)
	}
	c := &WorkflowContext{lease: lease{program: s.program, request: s.request}, step: s,
		record: s.record, known: len(s.record.Journal)}
	if c.entity, err = s.loadFields(s.program.Version); err != nil {
		return false, err
	}
	if err := s.checkSource(); err != nil {
		return false, err
	}
	if err := s.checkTransforms(args[0]); err != nil {
		return false, err
	}
	*recordOf(c.entity.Value) = s.record
	if err := c.replay(args[0]); err != nil || c.results == nil {
		return false, err
	}
	returned := errorIn(c.results)
	end, hasRestarted := refusalOutcome(returned), c.restart != nil && errors.Is(returned, c.restart)
	if asInAnyCopy(returned, new(GaveUp)) {
		s.reply.place = function.origin()
		return false, fmt.Errorf("the work may have happened, so the function must handle "+
			"ovid.GaveUp: %w", returned)
	} else if returned != nil && end == nil && !hasRestarted {
		s.reply.place = function.origin()
		return false, returned
	}
	if err := c.checkEnd(hasRestarted); err != nil {
		return false, err
	}
	if s.fields, _, err = c.entity.save(); err != nil {
		return false, err
	}
	if hasRestarted {
		s.record.begin(c.restart.arguments, s.fields, s.program.Version)
		// The positions of the next run begin anew.
		s.pending = without(s.pending, func(each string) bool { return !strings.HasPrefix(each, "@") })
		sends := len(s.effects.Sends)
		s.effects.SendsBeforeRestart = &sends
		return true, nil
	}
	if end == nil {
		text, err := function.result.encodeResult("its result", c.results[0])
		if err != nil {
			return false, err
		}
		end = &outcome{Result: []byte(text)}
	} else if end.TimedOut && c.timedOut != nil && !errors.As(returned, new(timedOutEnd)) {
		*end.Refusal += " waiting for " + c.timedOut()
	}
	s.finish(end)
	return false, nil
}

func (s *workflowStep) finish(end *outcome) {
	if parent := s.record.Parent; parent != nil {
		s.effects.Sends = append(s.effects.Sends, item{EntityType: parent.EntityType,
			EntityKey: parent.EntityKey, Method: replyMethod,
			Arguments: withContext(end.text(), parent.Context)})
	}
	s.dropSignals("has ended")
	// Only the history needs this record, and the box can do without it.
	s.effects.FinalRecord, _ = s.record.encode()
	s.record.finish(end)
	s.program.journals.remove(s.id())
	s.setHiddenTimer(forgetMethod, "[]", orDefault(s.owner.Retention, defaultRetention).Seconds())
	s.effects.Awaited = new(string)
}

// dryRun reads all that a stored workflow has, and replays it if it is open.
func (p *program) dryRun(workflow *loadedEntity, req *request, rep *reply) error {
	t, discarded := workflow.owner, new(reply)
	s, err := newWorkflowStep(&Context{lease: lease{program: p, request: req}, owner: t,
		reply: discarded}, workflow.Value)
	if err != nil {
		return err
	}
	for _, each := range s.record.Signals {
		h := t.handlers[each.Name]
		if h == nil || h.role != signalRole {
			return fmt.Errorf("%s has a queued signal %s, but no method is stored so", t.name, each.Name)
		}
		if err := h.result.decode(string(each.Value), reflect.New(h.result.Type).Elem()); err != nil {
			return fmt.Errorf("cannot read a queued value of %s: %v", h.label, err)
		}
	}
	if c, end := t.function.result, s.record.End; end != nil && end.err() == nil {
		if err := c.decode(string(end.Result), reflect.New(c.Type).Elem()); err != nil {
			return fmt.Errorf("cannot read the stored result of %s: %v", t.function.label, err)
		}
	}
	if !s.record.isOpen() {
		return nil
	}
	before, awaits := s.fields, s.record.Awaits
	s.pending = s.record.members() // Only a real step decides an open First.
	err = s.advance()
	rep.Traceback, rep.place = discarded.Traceback, discarded.place
	if err != nil || s.record.Awaits != awaits {
		return err
	}
	for _, f := range t.state.fields {
		stored, _ := cutMember(req.State, f.name)
		old, _ := cutMember(before, f.name)
		// A field that the stored state lacks is new, and may have any value.
		if now, _ := cutMember(s.fields, f.name); stored != "" && now != old {
			return fmt.Errorf("a replay changes the field %s.%s from %.100s to %.100s; raise "+
				"App.Version, and guard the change with `ctx.Version() > %d`", t.name, f.name, old, now,
				s.record.Version)
		}
	}
	return nil
}
