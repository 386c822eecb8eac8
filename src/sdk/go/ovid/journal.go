package ovid

// This file has the record that a workflow stores beside its fields. The record is a stored format,
// which the libraries of all languages share.

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

const (
	recordName   = "#workflow"
	recordFormat = 1

	entriesWarned = 800
	entriesMax    = 1000
	signalsMax    = 1000

	signalBytesMax = 256 << 10 // for the JSON of all queued values

	smallOutcomeBytes = 1000 // The reserve of a state takes each outcome up to this size.
	cutReasonBytes    = 150

	stoppingLevel = 6 // From this level on, a record may have Gather, and what stops work.

	cancelMember = "@cancel" // stands for the cancellation in a first, as "@NAME" does for a signal
)

// The kinds of entries.
const (
	taskEntry     = "task"
	callEntry     = "call"
	childEntry    = "child"
	sendEntry     = "send"
	sleepEntry    = "sleep"
	receiveEntry  = "receive"
	firstEntry    = "first"
	cancelEntry   = "cancel"
	elapsedEntry  = "now"
	unixTimeEntry = "unix_time"
	randomEntry   = "random"
)

type record struct {
	Format    int             `json:"format"`
	Arguments json.RawMessage `json:"arguments,omitempty"` // Only an open workflow has them.
	Version   int             `json:"version,omitempty"`
	Fields    json.RawMessage `json:"fields,omitempty"` // those of the latest restart
	Parent    *replyTo        `json:"parent,omitempty"`
	Journal   []*entry        `json:"journal,omitempty"`
	Awaits    int             `json:"awaits,omitempty"` // how many had begun when the function stopped
	Gather    []int           `json:"gather,omitempty"` // has the handles for which the open Gather waits
	Signals   []queuedSignal  `json:"signals,omitempty"`
	Cancelled bool            `json:"cancelled,omitempty"`
	End       *outcome        `json:"end,omitempty"`

	owner *entityType `json:"-"`
}

// A replyTo names the workflow that awaits a call.
type replyTo struct {
	EntityType string `json:"entity_type"`
	EntityKey  string `json:"entity_key"`
	Context    string `json:"context"` // is a JSON array of the call's position and label
}

type entry struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitempty"`
	Key     string   `json:"key,omitempty"`
	Sum     uint32   `json:"sum,omitempty"`
	Outcome *outcome `json:"outcome,omitempty"`

	text string `json:"-"` // its JSON if steps share it, or else empty
}

type outcome struct {
	Result    json.RawMessage `json:"result,omitempty"`
	Refusal   *string         `json:"refusal,omitempty"`
	Class     string          `json:"class,omitempty"` // Only other languages have classes of refusals.
	GaveUp    *string         `json:"gave_up,omitempty"`
	TimedOut  bool            `json:"timed_out,omitempty"`
	Cancelled bool            `json:"cancelled,omitempty"`
}

type queuedSignal struct {
	Name  string          `json:"name"`
	Value json.RawMessage `json:"value"`
}

var (
	recordCodec  = must(codecs{}.of(typeOf[record]()))
	outcomeCodec = must(codecs{}.of(typeOf[outcome]()))
)

// splitState returns the JSON of a workflow's fields, and its record, which may be empty.
func splitState(state string, j *journalReader) (fields string, r *record, err error) {
	r = &record{Format: recordFormat}
	if state == "" {
		return "", r, nil
	}
	if !isJSON(state) {
		return "", nil, fmt.Errorf("%.100q is not JSON", state)
	}
	fields = takeMember(state, recordName, func(d *decoder) {
		start := *d
		r, d.journal = &record{Format: recordFormat}, j
		if err = d.value(recordCodec, reflect.ValueOf(r).Elem(), 0); err != nil {
			*d = start
			format, _ := cutMember(d.raw(), "format") // A later format may have further members.
			r.Format, _ = strconv.Atoi(format)
		}
	})
	if r.Format > recordFormat {
		err = fmt.Errorf("its journal has the format %d, but this library reads only the format %d; "+
			"renew it with ovid new --update", r.Format, recordFormat)
	}
	return fields, r, err
}

// cutMember returns one member of a valid JSON object, and the object without that member.
func cutMember(text, name string) (value, rest string) {
	rest = takeMember(text, name, func(d *decoder) { value = d.raw() })
	return value, rest
}

// takeMember is like cutMember, but lets a function consume the value.
func takeMember(text, name string, consume func(*decoder)) (rest string) {
	d := decoder{rest: text}
	if !d.takes('{') {
		return text
	}
	var others []string
	for !d.takes('}') {
		if key := d.raw(); unquoted(key) == name {
			consume(&d)
		} else {
			others = append(others, key+":"+d.raw())
		}
	}
	return "{" + strings.Join(others, ",") + "}"
}

func (r *record) encode() (string, error) {
	return recordCodec.encode("the journal", reflect.ValueOf(r).Elem())
}

// joinedWith returns the state that has this record and these fields.
func (r *record) joinedWith(fields string) (string, error) {
	e := borrowEncoder()
	defer e.release()
	e.WriteString(`{"` + recordName + `":`)
	if err := e.value(recordCodec, reflect.ValueOf(r).Elem(), 0); err != nil {
		return "", fmt.Errorf("the journal%w", err)
	}
	if fields != "{}" {
		e.WriteByte(',')
	}
	e.WriteString(fields[1:])
	return e.String(), nil
}

func (r *record) isOpen() bool     { return r != nil && len(r.Arguments) > 0 }
func (r *record) hasStarted() bool { return r.isOpen() || r.End != nil }

// begin starts a run with an empty journal.
func (r *record) begin(arguments, fields string, version int) {
	r.Arguments, r.Version, r.Journal, r.Awaits = json.RawMessage(arguments), version, nil, 0
	r.setFields(fields)
}

func (r *record) setFields(fields string) {
	if r.Fields = json.RawMessage(fields); fields == "{}" {
		r.Fields = nil
	}
}

func (r *record) finish(end *outcome) { *r = record{Format: recordFormat, End: end, owner: r.owner} }

// follow returns the entry at this position, which must agree with what the code does now. At the
// end of the journal, it adds the entry.
func (r *record) follow(position int, wanted entry) (found *entry, isNew bool, err error) {
	if position == len(r.Journal) {
		if position == entriesMax {
			return nil, false, fmt.Errorf("a journal has at most %d entries; %s", entriesMax,
				restartAdvice)
		}
		added := wanted // Only a new entry goes to the heap.
		r.Journal = append(r.Journal, &added)
		return &added, true, nil
	}
	found = r.Journal[position]
	switch {
	case found.Kind != wanted.Kind || found.Name != wanted.Name || found.Key != wanted.Key:
		err = r.disagreement(position, "has "+wanted.String())
	case found.Sum != wanted.Sum:
		err = r.disagreement(position, "passes other arguments")
	}
	return found, false, err
}

const restartAdvice = "restart the workflow with ovid.Restart, which empties its journal"

func (r *record) disagreement(position int, action string) error {
	return fmt.Errorf("the code disagrees with the journal, whose entry %d is %s, but the code now "+
		"%s; if it has changed, raise App.Version and guard the change with `ctx.Version() > %d`; "+
		"otherwise it is not deterministic", position, r.Journal[position], action, r.Version)
}

// checkPassed returns an error unless a replay that stops or ends here has passed all entries.
func (r *record) checkPassed(position int, action string) error {
	if position < len(r.Journal) {
		return r.disagreement(position, action)
	}
	return nil
}

// settle records an outcome, and returns false unless an open entry of these kinds is there.
func (r *record) settle(position int, end *outcome, kinds ...string) bool {
	if position < 0 || position >= len(r.Journal) {
		return false
	}
	e := r.Journal[position]
	if e.Outcome != nil || !contains(kinds, e.Kind) {
		return false
	}
	e.Outcome = end
	return true
}

// openWait returns the sleep, receive or first that has not ended, or else a zero entry.
func (r *record) openWait() entry {
	if len(r.Journal) > 0 {
		last := r.Journal[len(r.Journal)-1]
		if last.Outcome == nil && contains([]string{sleepEntry, receiveEntry, firstEntry}, last.Kind) {
			return *last
		}
	}
	return entry{}
}

func (r *record) awaitsSignal(name string) bool {
	// A first no longer awaits a ready member, or any to the right of one.
	mayWin := r.races("@"+name) && r.winner([]string{"@" + name}) == nil
	return mayWin || r.openWait() == entry{Kind: receiveEntry, Name: name}
}

// members returns those of the open first, if there is one.
func (r *record) members() []string {
	if wait := r.openWait(); wait.Kind == firstEntry {
		return strings.Split(wait.Name, ",")
	}
	return nil
}

func (r *record) races(member string) bool { return contains(r.members(), member) }

// winner returns the leftmost ready member as an outcome, unless a pending one is further left.
func (r *record) winner(pending []string) *outcome {
	for _, each := range r.members() {
		switch position, err := strconv.Atoi(each); {
		case err == nil && r.Journal[position].Outcome != nil:
			return numberOutcome(position)
		case err != nil && r.isReady(each):
			return &outcome{Result: must(json.Marshal(each))}
		case contains(pending, each):
			return nil
		}
	}
	return nil
}

// isReady returns whether a signal is queued, or for cancelMember whether there is a cancellation.
func (r *record) isReady(member string) bool {
	for _, each := range r.Signals {
		if "@"+each.Name == member {
			return true
		}
	}
	return member == cancelMember && r.Cancelled
}

// noteOutcome returns whether the outcome of the handle at this position may let the function go on.
func (r *record) noteOutcome(position int) bool {
	if len(r.Gather) > 0 {
		r.Gather = without(r.Gather, func(each int) bool { return each == position })
		return len(r.Gather) == 0
	}
	return r.openWait().Kind == "" || r.races(strconv.Itoa(position))
}

// A queueFull refuses a signal for which a workflow has no room. A box lets a send of it wait.
type queueFull struct{ Refused }

func (e queueFull) Unwrap() error { return e.Refused }

// queueSignal always takes the awaited signal, which a queue full of others would keep out.
func (r *record) queueSignal(name, value string) error {
	size := len(value)
	for _, each := range r.Signals {
		size += len(each.Value)
	}
	switch {
	case r.awaitsSignal(name):
	case len(r.Signals) >= signalsMax:
		return queueFull{Refused(fmt.Sprintf("the workflow has %d signals that it has not received",
			signalsMax))}
	case size > signalBytesMax:
		return queueFull{Refused(fmt.Sprintf("the workflow would have over %d KiB of signals that it "+
			"has not received", signalBytesMax>>10))}
	}
	r.Signals = append(r.Signals, queuedSignal{name, json.RawMessage(value)})
	return nil
}

// takeSignal removes the oldest signal of this name. It returns nil if there is none.
func (r *record) takeSignal(name string) *outcome {
	for i, each := range r.Signals {
		if each.Name == name {
			r.Signals = append(r.Signals[:i], r.Signals[i+1:]...)
			return &outcome{Result: each.Value}
		}
	}
	return nil
}

// isChildOf returns whether the entry at this position of that workflow has started this one.
func (r *record) isChildOf(entityType, key string, position int) bool {
	return r.Parent != nil && r.Parent.EntityType == entityType && r.Parent.EntityKey == key &&
		positionIn(r.Parent.Context) == position
}

// hiddenArguments returns the arguments by which a hidden handler knows an entry.
func hiddenArguments(values ...any) string {
	var e encoder
	_ = e.marshal(values) // They are numbers and strings.
	return e.String()
}

func positionIn(context string) (position int) {
	if json.Unmarshal([]byte(context), &[]any{&position}) != nil {
		return -1
	}
	return position
}

// withContext returns a JSON array with this first item, followed by those of the context.
func withContext(first, context string) string {
	if context != "[]" {
		first += ","
	}
	return "[" + first + strings.TrimPrefix(context, "[")
}

func (e *entry) String() string {
	switch e.Kind {
	case taskEntry:
		return "the task " + e.Name
	case callEntry, childEntry, sendEntry:
		return fmt.Sprintf("the %s %s with the key %.100q", e.Kind, e.Name, e.Key)
	case receiveEntry:
		return "a receive of the signal " + e.Name
	case firstEntry:
		return "a First or Within of the entries " + e.Name
	case cancelEntry:
		return "a Cancel of entry " + e.Name
	case elapsedEntry:
		return "ctx.Elapsed()"
	case unixTimeEntry:
		return "ctx.Now()"
	case randomEntry:
		return "a random number below " + e.Name
	}
	return "a " + e.Kind
}

func numberOutcome(number any) *outcome { return &outcome{Result: must(json.Marshal(number))} }

func (o *outcome) number() float64 { return must(strconv.ParseFloat(string(o.Result), 64)) }

func (o *outcome) text() string { return must(outcomeCodec.encode("", reflect.ValueOf(*o))) }

// abridged returns what stands in for an outcome that does not fit, or nil if the reserve takes it.
func (o outcome) abridged() *outcome {
	size := len(o.text())
	if size <= smallOutcomeBytes {
		return nil
	}
	if o.Result != nil {
		reason := fmt.Sprintf("its result of %d bytes does not fit into the workflow's state", size)
		return &outcome{GaveUp: &reason}
	}
	for _, reason := range []**string{&o.Refusal, &o.GaveUp} {
		if *reason != nil {
			cut := truncated(**reason, cutReasonBytes)
			*reason = &cut
		}
	}
	return &o
}

// refusalOutcome returns nil unless the error is a refusal. One that also wraps a GaveUp is none.
func refusalOutcome(err error) *outcome {
	var refusal Refused
	if asInAnyCopy(err, new(GaveUp)) || !asInAnyCopy(err, &refusal) {
		return nil
	}
	reason := truncated(strings.ToValidUTF8(string(refusal), "\ufffd"), cutRefusalBytes)
	return &outcome{Refusal: &reason, Cancelled: errors.Is(err, ErrCancelled),
		TimedOut: errors.Is(err, ErrTimedOut)}
}

// A timedOutEnd is the refusal of a workflow that has returned ErrTimedOut. It keeps the reason.
type timedOutEnd struct{ Refused }

func (e timedOutEnd) Unwrap() error      { return e.Refused }
func (timedOutEnd) Is(target error) bool { return ErrTimedOut.(*sentinel).Is(target) }

// EndedByTimeout is exported so that IsOwnTimeout finds it from every copy of this package.
func (timedOutEnd) EndedByTimeout() {}

// err returns the refusal, if the outcome is one.
func (o *outcome) err() error {
	switch {
	case o.Cancelled:
		return ErrCancelled
	case o.TimedOut && o.Refusal != nil:
		return timedOutEnd{Refused(*o.Refusal)}
	case o.TimedOut:
		return ErrTimedOut
	case o.Refusal != nil:
		return Refused(*o.Refusal)
	}
	return nil
}

// into returns the outcome's error, or else decodes its result for a pointer to a zero value. It
// panics if the result does not fit. Without a target or a codec, it ignores the result.
func (o *outcome) into(target any, c *codec, source string) error {
	if o.GaveUp != nil {
		return GaveUp(source + ": " + *o.GaveUp)
	}
	if err := o.err(); err != nil || c == nil || target == nil {
		return err
	}
	if err := c.decode(string(o.Result), reflect.ValueOf(target).Elem()); err != nil {
		panic(fmt.Errorf("cannot read the stored result of %s: %v", source, err))
	}
	return nil
}
