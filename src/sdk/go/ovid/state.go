package ovid

import (
	"fmt"
	"reflect"
)

// tablesLevel is the level of a shard from which it can have tables.
const tablesLevel = 5

// A loadedEntity is a pointer to an entity's struct, with the tables that its fields were given.
type loadedEntity struct {
	reflect.Value
	owner   *entityType
	tables  []*table // in the order of owner.tables
	dropped []string // the tables that Upgrade has removed, and that the type no longer has
}

// load decodes a stored entity, or makes a new one. Its tables are valid during the lease.
func (p *program) load(stored item, l *lease, read tableReader) (*loadedEntity, error) {
	t := p.types[stored.EntityType]
	if t == nil {
		return nil, fmt.Errorf("no type is stored as %s", stored.EntityType)
	}
	e := &loadedEntity{Value: reflect.New(t.state.Type), owner: t}
	for i, f := range t.tables {
		e.tables = append(e.tables, &table{tableType: f.codec.table, name: f.name, owner: t,
			label: t.name + "." + f.goName, lease: l, read: read, codeVersion: p.Version})
		*e.slot(i) = e.tables[i]
	}
	text := stored.State
	var err error
	if t.function != nil {
		var r *record
		if text, r, err = p.readState(workflowID{t, stored.EntityKey}, text); err != nil {
			return nil, fmt.Errorf("cannot read the state of %s: %v", t.name, err)
		}
		r.owner, *recordOf(e.Value) = t, r
	}
	if text == "" {
		t.state.makeMaps(e.Elem())
		return e, nil
	}
	if t.Upgrade != nil && stored.StateVersion < p.Version {
		text, err = e.upgraded(text, stored.StateVersion)
	}
	if err == nil {
		err = (&decoder{onTable: e.loadTable}).whole(text, t.state, e.Elem())
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the state of %s from version %d (see "+
			"Entity.Upgrade): %v", t.name, stored.StateVersion, err)
	}
	return e, nil
}

// slot returns where the struct refers to one of its tables.
func (e *loadedEntity) slot(index int) **table {
	field := e.Elem().FieldByIndex(e.owner.tables[index].index)
	state, _, _ := field.Addr().Interface().(anyTable).parts()
	return state
}

func (e *loadedEntity) tableNamed(name string) *table {
	for _, t := range e.tables {
		if t.name == name {
			return t
		}
	}
	return nil
}

func (e *loadedEntity) hasOrdinaryField(name string) bool {
	for _, f := range e.owner.state.fields {
		if f.name == name {
			return f.codec.table == nil
		}
	}
	return false
}

// upgraded calls Upgrade, and clears each table whose marker that has removed.
func (e *loadedEntity) upgraded(text string, version int) (string, error) {
	var state object
	if err := decodeAny(text, &state); err != nil {
		return "", err
	}
	marker, before := any(unquoted(tableMarker)), merged(state, nil)
	// Each marker gets its name, so that a move shows. An ordinary field may have such a text.
	owners := map[string]string{}
	for name, value := range before {
		if value == marker && len(e.tables) > 0 && !e.hasOrdinaryField(name) {
			named := "<table " + name + ">"
			state[name], owners[named] = named, name
		}
	}
	if err := e.owner.Upgrade(state, version); err != nil {
		return "", err
	}
	for _, name := range sortedKeys(state) {
		text, _ := state[name].(string)
		if owner, isNamed := owners[text]; isNamed && owner == name {
			state[name] = marker
		} else if isNamed || text == marker && e.tableNamed(name) != nil {
			return "", fmt.Errorf("Upgrade has moved a table to %q; %s", name, renamingAdvice)
		}
	}
	for _, name := range sortedKeys(before) {
		if before[name] != marker || state[name] == marker {
			continue
		}
		if t := e.tableNamed(name); t != nil {
			t.clear()
		} else {
			e.dropped = append(e.dropped, name)
		}
	}
	var edited encoder
	if err := edited.marshal(state); err != nil {
		return "", fmt.Errorf("its result%w", err)
	}
	return edited.String(), nil
}

const renamingAdvice = "to rename a table, keep its stored name in a json tag"

func errRenamedTable(name string) error {
	return fmt.Errorf("unknown table %.100q; %s, and to drop it, delete it in Upgrade", name,
		renamingAdvice)
}

// loadTable takes a member of the state. A map there replaces the entries of the table.
func (e *loadedEntity) loadTable(f field, name, raw string) error {
	t, d := e.tableNamed(f.name), decoder{rest: raw}
	switch {
	case raw[0] == '"' && unquoted(raw) == unquoted(tableMarker):
		if name != f.name {
			return errRenamedTable(name)
		}
		return nil
	case raw == "null":
		return nil
	case !d.takes('{'):
		return fmt.Errorf("expected a table or a map, not %.100s", raw)
	}
	for t.clear(); !d.takes('}'); {
		name, value := unquoted(d.raw()), reflect.New(t.values.Type).Elem()
		key, err := t.keys.decodeName(name)
		if err == nil {
			_, err = t.keys.encode(key)
		}
		if err == nil {
			err = d.value(t.values, value, 1)
		}
		if err != nil {
			return fmt.Errorf("key %.40q: %w", name, err)
		}
		if t.get(key).IsValid() {
			return fmt.Errorf("it has the key %.40q twice", name)
		}
		t.set(key, value)
	}
	return nil
}

// forgetChanges makes what load has done to the tables count as stored, which suits a query.
func (e *loadedEntity) forgetChanges() {
	e.dropped = nil
	for _, t := range e.tables {
		t.mustClear = false
		for _, entry := range t.cache {
			entry.isAssigned, entry.original = false, must(t.values.encode(t.label, entry.value))
		}
	}
}

// adoptTables copies the entries of each table that a test has put in place of the entity's own.
func (e *loadedEntity) adoptTables() {
	given := make([][]anyEntry, len(e.tables))
	for i, own := range e.tables {
		if other := *e.slot(i); other != own && other != nil {
			given[i] = other.items(Range{})
		}
	}
	for i, own := range e.tables {
		if *e.slot(i) != own {
			*e.slot(i) = own
			own.clear()
		}
		for _, entry := range given[i] {
			own.set(reflect.ValueOf(entry.Key), reflect.ValueOf(entry.Value))
		}
	}
}

// save returns the JSON of the state, and the changes of its tables.
func (e *loadedEntity) save() (state string, changes []tableChange, err error) {
	if err := checkSharing(e.addTo); err != nil {
		return "", nil, err
	}
	for _, name := range e.dropped {
		changes = append(changes, tableChange{name})
	}
	for i, t := range e.tables {
		if *e.slot(i) != t {
			return "", nil, fmt.Errorf("%s was replaced; to clear a table, call its method Clear",
				t.label)
		}
		more, err := t.changes()
		if err != nil {
			return "", nil, err
		}
		changes = append(changes, more...)
	}
	state, err = e.owner.state.encode(e.owner.name, e.Elem())
	return state, changes, err
}

func (e *loadedEntity) addTo(s *sharing) {
	s.root(e.owner.name, e.owner.state, e.Elem())
	for _, t := range e.tables {
		if t.values.flat {
			continue
		}
		for _, key := range sortedKeys(t.cache) {
			if value := t.cache[key].value; value.IsValid() {
				s.root(t.pathOf(key), t.values, value)
			}
		}
	}
}
