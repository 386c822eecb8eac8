package ovid

// This file spares a step the decoding and the encoding of entries that an earlier step has read.
// A known entry stands in only for exactly the text from which it was decoded, so it does not
// matter which state that step had, or how it has ended.

import (
	"reflect"
	"strings"
)

type workflowID struct {
	owner *entityType
	key   string
}

// entryBytes bounds the memory of an entry and its outcome, apart from their texts.
const entryBytes = 256

var entryCodec = recordCodec.fieldNamed("journal").codec.elem

// A journalReader decodes the entries of one state. Its lists have an entry or nil for each
// position. Steps share these entries, and never change them.
type journalReader struct {
	known, found []*entry
	hasNew       bool // whether found has an entry that known lacks
}

// readState is like splitState, and remembers the entries for the workflow's next step.
func (p *program) readState(id workflowID, state string) (string, *record, error) {
	known, _ := p.journals.get(id)
	j := &journalReader{known: known, found: make([]*entry, 0, len(known)+2)}
	fields, r, err := splitState(state, j)
	if j.hasNew {
		bytes := 2*len(id.key) + 8*cap(j.found)
		for _, e := range j.found {
			if e != nil { // Its fields may be copies of its text, and the allocator rounds both up.
				bytes += entryBytes + 3*len(e.text)
			}
		}
		p.journals.put(id, j.found, bytes)
	}
	return fields, r, err
}

// read consumes the next item of the journal, which is not null.
func (j *journalReader) read(d *decoder, depth int) (*entry, error) {
	if at := len(j.found); at < len(j.known) {
		if e := j.known[at]; e != nil && strings.HasPrefix(d.rest, e.text) {
			d.rest, j.found = d.rest[len(e.text):], append(j.found, e)
			return e, nil
		}
	}
	e, text := new(entry), strings.Clone(d.raw()) // A part of the state would keep all of it alive.
	v := reflect.ValueOf(e).Elem()
	err := (&decoder{rest: text}).value(entryCodec.elem, v, depth)
	if j.found = append(j.found, nil); err != nil || e.mayChange() {
		return e, err
	}
	// The box and other libraries write entries in other ways, which the step must not pass on.
	if own, _ := entryCodec.elem.encode("", v); own == text {
		e.text, j.found[len(j.found)-1], j.hasNew = text, e, true
	}
	return e, nil
}

// mayChange returns whether the entry may still get an outcome.
func (e *entry) mayChange() bool {
	return e.Outcome == nil && e.Kind != sendEntry && e.Kind != cancelEntry
}

// knownText returns the JSON of a shared entry, and is empty for any other value.
func knownText(c *codec, v reflect.Value) string {
	if c != entryCodec || v.IsNil() {
		return ""
	}
	return v.Interface().(*entry).text
}
