package ovid

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// A Table is an ordered map in an entity, whose entries are stored and read one by one. It must be
// an exported field of the entity itself, and is valid until the handler returns. K is a string, an
// integer, or a struct of those, whose fields order the keys in the order of their declaration.
//
// As with a map, a value is a copy, so a change of its own fields needs a Put. A change through one
// of its pointers, slices or maps is stored without one. The methods panic if a key is invalid or a
// read fails, which fails the step.
//
// The zero value is an empty table. Outside of an entity's step it is only in memory, which is how
// a test gives entries to [NewSandbox].
//
// A key may have 1,024 bytes, and a value 1 MiB of JSON. An integer in a key must fit an int64, and
// the fields of a struct key must be exported. A step reads at most 50,000 entries. Assigning to
// the table's field or to the whole entity fails the step; call Clear instead.
type Table[K comparable, V any] struct {
	state *table
}

// An Entry is a key of a [Table] with its value.
type Entry[K comparable, V any] struct {
	Key   K
	Value V
}

// A Range selects entries of a [Table]. The zero value selects all.
type Range struct {
	// Start is the least key, and Before is the key below which the range ends. Each is a key, a
	// [Leading], or a pointer to a key. Nil and a nil pointer stand for no bound.
	Start, Before any

	// Prefix selects the strings that begin with this string, or the structs that begin with this
	// [Leading].
	Prefix any

	Reverse bool // begins with the last key
	Limit   int  // the most entries; 0 means no limit
}

// Leading has values for the first fields of a struct that is a key. As a bound, it is below all
// keys that begin with these values.
type Leading []any

// Get returns the value of a key, and whether the table has the key.
func (t Table[K, V]) Get(key K) (value V, ok bool) {
	found := t.table().get(reflect.ValueOf(key))
	if found.IsValid() {
		value = found.Interface().(V)
	}
	return value, found.IsValid()
}

// Has returns whether the table has the key.
func (t Table[K, V]) Has(key K) bool { return t.table().get(reflect.ValueOf(key)).IsValid() }

// Put stores a value. It reads nothing.
func (t *Table[K, V]) Put(key K, value V) {
	t.kept().set(reflect.ValueOf(key), reflect.ValueOf(&value).Elem())
}

// Delete removes a key, if the table has it. It reads nothing.
func (t *Table[K, V]) Delete(key K) { t.kept().set(reflect.ValueOf(key), reflect.Value{}) }

// Clear removes all entries. It reads nothing. A step may call it 256 times.
func (t *Table[K, V]) Clear() { t.kept().clear() }

// Len returns the number of entries.
func (t Table[K, V]) Len() int { return t.Count(Range{}) }

// Count returns the number of entries that Items would return, and reads none of them.
func (t Table[K, V]) Count(r Range) int { return t.table().count(r) }

// Items returns the selected entries in the order of their keys. The caller may change the table
// while it loops over them.
func (t Table[K, V]) Items(r Range) []Entry[K, V] {
	found := t.table().items(r)
	entries := make([]Entry[K, V], len(found))
	for i, each := range found {
		entries[i] = Entry[K, V]{each.Key.(K), each.Value.(V)}
	}
	return entries
}

func (t Table[K, V]) table() *table {
	if t.state != nil {
		return t.state
	}
	keys, err := keyTypeOf(typeOf[K]())
	if err != nil {
		panic(fmt.Sprintf("%T%v", t, err))
	}
	return &table{tableType: &tableType{keys: keys}, label: "the table", lease: new(lease),
		read: new(memoryTables).read}
}

func (t *Table[K, V]) kept() *table {
	if t.state == nil {
		t.state = t.table()
	}
	return t.state
}

func (t *Table[K, V]) parts() (state **table, key, value reflect.Type) {
	return &t.state, typeOf[K](), typeOf[V]()
}

type anyTable interface {
	parts() (state **table, key, value reflect.Type)
}

// isTable is false for a struct that only embeds a Table.
func isTable(t reflect.Type) bool {
	return t.PkgPath() == typeOf[Range]().PkgPath() && strings.HasPrefix(t.Name(), "Table[")
}

// tableMarker is the JSON that a state has in place of a table.
const tableMarker = `"<table>"`

type tableType struct {
	keys   keyType
	values *codec
}

func (cs codecs) ofTable(t reflect.Type) (c *codec, err error) {
	_, key, value := reflect.New(t).Interface().(anyTable).parts()
	c = &codec{Type: t, schema: object{}, flat: true, table: new(tableType)}
	if c.table.keys, err = keyTypeOf(key); err == nil {
		c.table.values, err = cs.of(value)
	}
	return c, err
}

// A table is what one step knows of a Table. Ovid orders the entries, and merges the step's changes
// into them. The lease guards it.
type table struct {
	*tableType
	name, label string
	owner       *entityType
	lease       *lease
	read        tableReader
	codeVersion int
	isReadOnly  bool

	cache     map[string]*cachedEntry // by the JSON of the key
	isCleared bool                    // whether the cache has all entries
	mustClear bool                    // whether the step has to store that
	unsent    []tableChange           // since the previous read
}

type cachedEntry struct {
	key        any
	value      reflect.Value // is invalid if there is no such entry
	isAssigned bool
	original   string // the upgraded JSON of the value, unless it is assigned
}

func (t *table) keyOf(v reflect.Value) (key any, text string) {
	key, err := t.keys.encode(v)
	if err != nil {
		panic(fmt.Errorf("%s: %w", t.label, err))
	}
	return key, keyText(key)
}

func (t *table) get(k reflect.Value) reflect.Value {
	defer t.lease.enter(t.label).Unlock()
	key, text := t.keyOf(k)
	if t.cache[text] == nil && !t.isCleared {
		if found := t.ask(&tableRead{Key: key}).Entries; len(found) > 0 {
			return t.entryOf(found[0], k).value
		}
		t.remember(text, &cachedEntry{key: key})
	}
	if entry := t.cache[text]; entry != nil {
		return entry.value
	}
	return reflect.Value{}
}

func (t *table) remember(text string, entry *cachedEntry) {
	if t.cache == nil {
		t.cache = map[string]*cachedEntry{}
	}
	t.cache[text] = entry
}

// set removes the key if the value is invalid.
func (t *table) set(k, value reflect.Value) {
	defer t.lease.enter(t.label).Unlock()
	t.checkWritable()
	key, text := t.keyOf(k)
	if known := t.cache[text]; known == nil || known.value.IsValid() != value.IsValid() {
		change := tableChange{t.name, key, "null"} // Ovid needs only the key for its answers.
		if !value.IsValid() {
			change = change[:2]
		}
		t.unsent = append(t.unsent, change)
	}
	t.remember(text, &cachedEntry{key: key, value: value, isAssigned: true})
}

func (t *table) clear() {
	defer t.lease.enter(t.label).Unlock()
	t.checkWritable()
	t.cache, t.isCleared, t.mustClear, t.unsent = nil, true, true, []tableChange{{t.name}}
}

func (t *table) checkWritable() {
	if t.isReadOnly {
		t.lease.fail(fmt.Errorf("a check cannot change %s", t.label))
	}
}

func (t *table) count(r Range) int {
	defer t.lease.enter(t.label).Unlock()
	read := t.readOf(r)
	read.Count, read.Limit = true, 0
	count := t.ask(read).Count
	if r.Limit > 0 && r.Limit < count {
		return r.Limit
	}
	return count
}

type anyEntry struct{ Key, Value any }

func (t *table) items(r Range) []anyEntry {
	defer t.lease.enter(t.label).Unlock()
	found := t.ask(t.readOf(r)).Entries
	entries := make([]anyEntry, len(found))
	for i, each := range found {
		key, err := t.keys.decode(each.key)
		if err != nil {
			t.lease.fail(fmt.Errorf("cannot read %s: %w", t.label, err))
		}
		entries[i] = anyEntry{key.Interface(), t.entryOf(each, key).value.Interface()}
	}
	return entries
}

func (t *table) readOf(r Range) *tableRead {
	bound := func(name string, given any) any {
		key, err := t.keys.encodeBound(given)
		if _, isInteger := key.(int64); isInteger && name == "Prefix" {
			err = errors.New("an integer has no prefix; use Start and Before")
		}
		if err != nil {
			panic(fmt.Errorf("%s: Range.%s: %w", t.label, name, err))
		}
		return key
	}
	if r.Limit < 0 {
		panic(fmt.Errorf("%s: Range.Limit is %d; expected 0 for no limit, or more", t.label, r.Limit))
	}
	return &tableRead{Start: bound("Start", r.Start), Before: bound("Before", r.Before),
		Prefix: bound("Prefix", r.Prefix), Reverse: r.Reverse, Limit: r.Limit}
}

func (t *table) ask(read *tableRead) tableAnswer {
	read.Table, read.Changes, t.unsent = t.name, t.unsent, nil
	answer := t.read(read)
	if answer.Error != "" {
		t.lease.fail(fmt.Errorf("cannot read %s: %s", t.label, answer.Error))
	}
	return answer
}

// entryOf prefers the cache, so that a key has one value during a step.
func (t *table) entryOf(stored storedEntry, key reflect.Value) *cachedEntry {
	text := keyText(stored.key)
	if entry := t.cache[text]; entry != nil {
		return entry
	}
	entry := &cachedEntry{key: stored.key, value: reflect.New(t.values.Type).Elem()}
	var err error
	if entry.original, err = t.upgraded(stored, key); err == nil {
		err = t.values.decode(entry.original, entry.value)
	}
	if err != nil {
		t.lease.fail(fmt.Errorf("cannot read %s from version %d (see Entity.UpgradeEntry): %v",
			t.pathOf(text), stored.version, err))
	}
	t.remember(text, entry)
	return entry
}

func (t *table) upgraded(stored storedEntry, key reflect.Value) (text string, err error) {
	if t.owner.UpgradeEntry == nil || stored.version >= t.codeVersion {
		return stored.value, nil
	}
	defer func() {
		if value := recover(); value != nil {
			err = errors.New("panic")
			if described, ok := describePanic(value); ok {
				err = errors.New("panic: " + described)
			}
		}
	}()
	var value any
	if err := decodeAny(stored.value, &value); err != nil {
		return "", err
	}
	if value, err = t.owner.UpgradeEntry(t.name, key.Interface(), value, stored.version); err != nil {
		return "", err
	}
	edited, err := json.Marshal(value)
	return string(edited), err
}

func (t *table) pathOf(keyText string) string {
	return t.label + "[" + truncated(keyText, 100) + "]"
}

// changes returns what the step has done to the table, in an order that is equal in every process.
func (t *table) changes() (changes []tableChange, err error) {
	if t.mustClear {
		changes = append(changes, tableChange{t.name})
	}
	for _, key := range sortedKeys(t.cache) {
		switch entry := t.cache[key]; {
		case !entry.value.IsValid():
			if entry.isAssigned {
				changes = append(changes, tableChange{t.name, entry.key})
			}
		case entry.isAssigned || !t.values.flat:
			text, err := t.values.encode(t.pathOf(key), entry.value)
			if !entry.isAssigned && t.isUnchanged(entry, text) {
				continue
			}
			if err != nil {
				return nil, err
			}
			changes = append(changes, tableChange{t.name, entry.key, text})
		}
	}
	return changes, nil
}

// isUnchanged takes the present JSON of an entry that was read, which is empty after an error.
// Other code may have written the entry in another way, and merely reading must not write it.
func (t *table) isUnchanged(entry *cachedEntry, text string) bool {
	if text == entry.original {
		return true
	}
	again := reflect.New(t.values.Type).Elem()
	if t.values.decode(entry.original, again) != nil {
		return false
	}
	original, err := t.values.encode("", again)
	if err != nil {
		return reflect.DeepEqual(again.Interface(), entry.value.Interface())
	}
	return text == original
}
