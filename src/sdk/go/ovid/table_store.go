package ovid

// This file has the reads and changes of the worker protocol, and answers them for a sandbox.

import (
	"encoding/json"
	"fmt"
	"math/rand"
)

// A tableChange has the table's name, a key and the JSON of a value. Without the value it removes
// the entry, and without the key all entries.
type tableChange []any

type tableRead struct {
	Table      string        `json:"table"`
	Key        any           `json:"key,omitempty"`
	Start      any           `json:"start,omitempty"`
	Before     any           `json:"before,omitempty"`
	Prefix     any           `json:"prefix,omitempty"`
	Reverse    bool          `json:"reverse,omitempty"`
	Limit      int           `json:"limit,omitempty"`
	Count      bool          `json:"count,omitempty"`
	Changes    []tableChange `json:"changes,omitempty"`
	EntityType string        `json:"entity_type,omitempty"`
	EntityKey  string        `json:"entity_key,omitempty"`
}

type tableAnswer struct {
	Entries []storedEntry `json:"entries"`
	Count   int           `json:"count"`
	Error   string        `json:"error"`
}

type tableReader func(*tableRead) tableAnswer

type storedEntry struct {
	key     any
	value   string
	version int
}

// MarshalJSON is the inverse of UnmarshalJSON, without which the type can have no codec.
func (e storedEntry) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{e.key, e.value, e.version})
}

func (e *storedEntry) UnmarshalJSON(text []byte) error {
	err := decodeAny(string(text), &[]any{&e.key, &e.value, &e.version})
	e.key = withIntegers(e.key)
	return err
}

// A box has the same limits for a step.
const (
	readEntriesMax = 50_000
	readBytesMax   = 16 << 20
	writeBytesMax  = 8 << 20
	changeBytes    = 16 // which a change counts besides its texts
)

// memoryTables has the tables of one entity. A copy is independent of its original.
type memoryTables struct {
	roots map[string]*treap // by name; is replaced, and never changed

	isLimited              bool
	entriesRead, bytesRead int
}

func (m *memoryTables) apply(changes []tableChange, version int) {
	roots := map[string]*treap{}
	for name, root := range m.roots {
		roots[name] = root
	}
	for _, change := range changes {
		name := change[0].(string)
		if len(change) == 1 {
			delete(roots, name)
			continue
		}
		key := change[1]
		below, rest := roots[name].split(func(each any) bool { return isBelow(each, key) })
		_, above := rest.split(func(each any) bool { return !isBelow(key, each) })
		if len(change) == 3 {
			below = below.join(&treap{entry: &storedEntry{key, change[2].(string), version},
				priority: rand.Uint64(), size: 1})
		}
		roots[name] = below.join(above)
	}
	m.roots = roots
}

func (m *memoryTables) read(r *tableRead) (answer tableAnswer) {
	m.apply(r.Changes, 0)
	_, selected := m.roots[r.Table].split(func(key any) bool {
		return r.Key != nil && isBelow(key, r.Key) || r.Start != nil && isBelow(key, r.Start) ||
			r.Prefix != nil && isBelow(key, r.Prefix)
	})
	selected, _ = selected.split(func(key any) bool {
		return (r.Key == nil || !isBelow(r.Key, key)) && (r.Before == nil || isBelow(key, r.Before)) &&
			(r.Prefix == nil || hasPrefix(key, r.Prefix))
	})
	if answer.Count = selected.len(); !r.Count {
		answer.Entries = selected.appendTo(nil, r.Reverse, orDefault(r.Limit, answer.Count))
	}
	m.entriesRead += orDefault(len(answer.Entries), 1)
	for _, entry := range answer.Entries {
		m.bytesRead += keyBytes(entry.key) + len(entry.value)
	}
	if m.isLimited && (m.entriesRead > readEntriesMax || m.bytesRead > readBytesMax) {
		return tableAnswer{Error: "a step reads at most 50,000 entries and 16 MiB of its tables; " +
			"read a range with a limit"}
	}
	return answer
}

func checkWriteLimits(entity item, changes []tableChange) error {
	total := 0
	for _, change := range changes {
		if len(change) == 3 && len(change[2].(string)) > jsonBytesMax {
			return fmt.Errorf("the value of %s[%.100s] has over 1 MiB of JSON, which is the limit",
				change[0], keyText(change[1]))
		}
		total += changeBytes + len(entity.EntityType) + len(entity.EntityKey) + keyBytes([]any(change))
	}
	if total > writeBytesMax {
		return fmt.Errorf("a step writes at most 8 MiB to its tables, not %d bytes", total)
	}
	return nil
}

// A treap is a search tree that never changes. Nil is the empty one.
type treap struct {
	entry       *storedEntry
	priority    uint64 // is no less than those below it
	size        int
	left, right *treap
}

func (t *treap) len() int {
	if t == nil {
		return 0
	}
	return t.size
}

func (t *treap) with(left, right *treap) *treap {
	return &treap{t.entry, t.priority, left.len() + 1 + right.len(), left, right}
}

// split returns the first entries, for whose keys the function is true, and the others.
func (t *treap) split(isFirst func(key any) bool) (first, others *treap) {
	if t == nil {
		return nil, nil
	}
	if isFirst(t.entry.key) {
		first, others = t.right.split(isFirst)
		return t.with(t.left, first), others
	}
	first, others = t.left.split(isFirst)
	return first, t.with(others, t.right)
}

// join takes a treap whose keys are all above those of t.
func (t *treap) join(above *treap) *treap {
	switch {
	case t == nil || above == nil:
		return orDefault(t, above)
	case t.priority > above.priority:
		return t.with(t.left, t.right.join(above))
	}
	return above.with(t.join(above.left), above.right)
}

func (t *treap) appendTo(entries []storedEntry, reverse bool, limit int) []storedEntry {
	if t == nil || len(entries) == limit {
		return entries
	}
	first, last := t.left, t.right
	if reverse {
		first, last = last, first
	}
	if entries = first.appendTo(entries, reverse, limit); len(entries) < limit {
		entries = append(entries, *t.entry)
	}
	return last.appendTo(entries, reverse, limit)
}
