package ovid

// This file compares the arguments of a task, a call or a send with the checksum in a journal.

import (
	"hash/crc32"
	"reflect"
	"strings"
)

const (
	largeArgumentBytes = 1024
	fieldBytes         = 160 // bounds the size of a field
	guessesMax         = 256
)

// A fieldFilter returns whether an encoder leaves out a field with this value.
type fieldFilter func(f *field, v reflect.Value) bool

// checkedText leaves out the fields that have their zero values, so that a struct may gain a field.
// It keeps those that are structs or arrays. The filter may be nil. The text is valid until the
// next use of the encoder.
func (e *encoder) checkedText(parameters []field, args any, omits fieldFilter) []byte {
	e.Reset()
	e.sparse, e.omits = true, omits
	e.writeArguments(parameters, reflect.ValueOf(args))
	return e.Bytes()
}

func checksumOf(text []byte) uint32 { return crc32.ChecksumIEEE(text) }

// hadChecksum returns whether the arguments had this checksum before their types gained fields that
// are zero structs or arrays. It tries the smallest sets of such fields first.
func hadChecksum(parameters []field, args any, sum uint32) bool {
	numbers := map[*field]int{} // They begin at 1.
	var e encoder
	e.checkedText(parameters, args, func(f *field, v reflect.Value) bool {
		if numbers[f] == 0 && isZero(v) {
			numbers[f] = len(numbers) + 1
		}
		return false
	})
	guesses := [][]int{{0}} // Each has descending numbers.
	for i := 0; i < len(guesses); i++ {
		for next := guesses[i][0] + 1; next <= len(numbers) && len(guesses) <= guessesMax; next++ {
			guess := append([]int{next}, guesses[i]...)
			isNew := func(f *field, v reflect.Value) bool {
				return contains(guess, numbers[f]) && isZero(v)
			}
			if checksumOf(e.checkedText(parameters, args, isNew)) == sum {
				return true
			}
			guesses = append(guesses, guess)
		}
	}
	return false
}

// isZero also accepts empty maps, because a decoded map is never nil.
func isZero(v reflect.Value) bool {
	count, part := v.Len, v.Index
	if v.Kind() == reflect.Struct {
		count, part = v.NumField, v.Field
	} else if v.Kind() != reflect.Array {
		return isEmpty(v)
	}
	for i := 0; i < count(); i++ {
		if !isZero(part(i)) {
			return false
		}
	}
	return true
}

// A verifiedEntry has large arguments, which a replay has compared with its checksum. Each field of
// the arguments' struct counts as an argument.
type verifiedEntry struct {
	small    []field
	smallSum uint32
}

// An entryID names an entry among those of all workflows.
type entryID struct {
	workflow   workflowID
	kind, name string
	position   int
	sum        uint32
}

// textsOf returns the JSON of these fields of a struct, to which args may point.
func textsOf(fields []field, args any) (texts []string) {
	v := reflect.Indirect(reflect.ValueOf(args))
	for i := 0; i < len(fields) && v.IsValid(); i++ {
		f := fields[i]
		texts = append(texts, must(f.codec.encode(f.goName, v.FieldByIndex(f.index))))
	}
	return texts
}

func (e verifiedEntry) sumOfSmall(args any) uint32 {
	return checksumOf([]byte(strings.Join(textsOf(e.small, args), ",")))
}

// verifiedEntries spares replays the encoding of large arguments.
type verifiedEntries struct{ cache[entryID, verifiedEntry] }

// has returns whether the entry is verified, and its small arguments are still the same.
func (c *verifiedEntries) has(id entryID, args any) bool {
	found, ok := c.get(id)
	return ok && found.sumOfSmall(args) == found.smallSum
}

// add takes arguments that agree with their entry, and that are large together.
func (c *verifiedEntries) add(id entryID, parameters []field, args any) {
	var added verifiedEntry
	own := parameters[0].codec
	if own.Kind() == reflect.Pointer {
		own = own.elem
	}
	for i, text := range textsOf(own.fields, args) {
		if len(text) <= largeArgumentBytes {
			added.small = append(added.small, own.fields[i])
		}
	}
	if len(own.fields) > 0 && len(added.small) == len(own.fields) {
		return
	}
	added.smallSum = added.sumOfSmall(args)
	c.put(id, added, 2*(len(id.workflow.key)+len(id.name))+fieldBytes*cap(added.small))
}

// passWith is like pass, for an entry that has arguments.
func (c *WorkflowContext) passWith(wanted entry, parameters []field, args any) (*entry, bool) {
	if c.position >= c.known {
		wanted.Sum = checksumOf(c.checked.checkedText(parameters, args, nil))
		return c.pass(wanted)
	}
	wanted.Sum = c.record.Journal[c.position].Sum
	verified, maySkip := &c.program.verified, c.isInBox()
	id := entryID{c.step.id(), wanted.Kind, wanted.Name, c.position, wanted.Sum}
	if !maySkip || !verified.has(id, args) {
		text := c.checked.checkedText(parameters, args, nil)
		if sum := checksumOf(text); sum != wanted.Sum && !hadChecksum(parameters, args, wanted.Sum) {
			wanted.Sum = sum
		} else if maySkip && len(text) > largeArgumentBytes {
			verified.add(id, parameters, args)
		}
	}
	return c.pass(wanted)
}
