package ovid

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sort"
	"strconv"
	"sync"
	"unicode/utf8"
)

// A form says who reads the JSON of a value. The forms differ only for the types of exact.go.
type form int

const (
	storedForm form = iota // keeps everything, and only this library reads it
	clientForm
	formerForm // is what Ovid 0.5.0 stored, by which it may still know a timer or a task
)

// encode returns equal text for equal values. Errors begin with name.
func (c *codec) encode(name string, v reflect.Value) (string, error) {
	return c.encodeIn(storedForm, name, v)
}

func (c *codec) encodeIn(f form, name string, v reflect.Value) (string, error) {
	e := encoder{form: f}
	if err := e.value(c, v, 0); err != nil {
		return "", fmt.Errorf("%s%w", name, err)
	}
	return e.String(), nil
}

// encodeResult is like encode, for a task's result. It stops at the size limit, because a small
// value with shared pointers can expand to more JSON than fits in memory.
func (c *codec) encodeResult(name string, v reflect.Value) (string, error) {
	e := encoder{limited: true}
	switch err := e.value(c, v, 0); {
	case e.isFull():
		return "", fmt.Errorf("%s has over %d bytes of JSON, which is the limit", name, jsonBytesMax)
	case err != nil:
		return "", fmt.Errorf("%s%w", name, err)
	}
	return e.String(), nil
}

const (
	jsonBytesMax = 1 << 20
	depthMax     = 5000 // encoding/json decodes twice as deep
	pathDepthMax = 12   // Errors name no more steps of a path.
)

type encoder struct {
	bytes.Buffer
	form    form
	sparse  bool // whether all fields count as omitempty
	limited bool // whether it stops after jsonBytesMax
	pending int  // a lower bound on the bytes that it has yet to write

	// isIdentity is for a new timer or task, which a time that has only its offset must find again.
	isIdentity bool

	omits fieldFilter // may be nil
}

// spareEncoders have buffers for whole states, which would otherwise be most of a step's garbage.
var spareEncoders = sync.Pool{New: func() any { return new(encoder) }}

// borrowEncoder returns an empty encoder, whose options the caller must not change.
func borrowEncoder() *encoder { return spareEncoders.Get().(*encoder) }

func (e *encoder) release() {
	if e.Reset(); e.Cap() <= 2*jsonBytesMax {
		spareEncoders.Put(e)
	}
}

func (e *encoder) isFull() bool { return e.limited && e.Len()+e.pending > jsonBytesMax }

// reserve returns an error if that many further bytes would exceed the limit.
func (e *encoder) reserve(size int) error {
	if e.pending += size; e.isFull() {
		return errors.New(": the value is too large")
	}
	return nil
}

func (e *encoder) value(c *codec, v reflect.Value, depth int) error {
	if e.limited {
		size := 0
		if !c.custom && (v.Kind() == reflect.String || v.Kind() == reflect.Slice) {
			size = v.Len()
		}
		if err := e.reserve(size); err != nil {
			return err
		}
		e.pending -= size
	}
	switch known := knownText(c, v); {
	case known != "":
		e.WriteString(known)
	case depth > depthMax:
		return errors.New(": the value contains itself, or is nested too deeply")
	case c.table != nil:
		e.WriteString(tableMarker)
	case c.custom:
		return e.exact(v)
	case v.CanInt():
		e.Write(strconv.AppendInt(make([]byte, 0, 20), v.Int(), 10))
	case v.CanUint():
		e.Write(strconv.AppendUint(make([]byte, 0, 20), v.Uint(), 10))
	case v.Kind() == reflect.String && !utf8.ValidString(v.String()):
		return fmt.Errorf(": %.40q is not valid UTF-8; use []byte", v.String())
	case v.Kind() == reflect.String:
		return e.quote(v.String())
	case v.Kind() == reflect.Pointer && !v.IsNil():
		start := e.Len()
		err := e.value(c.elem, v.Elem(), depth+1)
		if err == nil && e.form == storedForm && string(e.Bytes()[start:]) == "null" {
			return errors.New(": it points to a value whose JSON is null, and would come back nil")
		}
		return err
	case v.Kind() == reflect.Struct:
		return e.members(c, v, depth)
	case v.Kind() == reflect.Map:
		return e.entries(c, v, depth)
	case c.isBytes():
		return e.marshal(append([]byte{}, v.Bytes()...))
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		e.WriteByte('[')
		for i := 0; i < v.Len(); i++ {
			e.separate()
			if err := e.value(c.elem, v.Index(i), depth+1); err != nil {
				return within(fmt.Sprintf("[%d]", i), depth, err)
			}
		}
		e.WriteByte(']')
	default:
		return e.marshal(v.Interface())
	}
	return nil
}

func (e *encoder) members(c *codec, v reflect.Value, depth int) error {
	e.WriteByte('{')
	for i := range c.sorted {
		f := &c.sorted[i]
		member := v.FieldByIndex(f.index)
		mayOmit := f.omitEmpty || e.sparse ||
			e.form == storedForm && f.codec.Type == typeOf[json.RawMessage]()
		if mayOmit && isEmpty(member) || e.omits != nil && e.omits(f, member) {
			continue
		}
		e.separate()
		e.WriteString(f.prefix)
		if err := e.value(f.codec, member, depth+1); err != nil {
			return within("."+f.goName, depth, err)
		}
	}
	return e.WriteByte('}')
}

func (e *encoder) entries(c *codec, v reflect.Value, depth int) error {
	keys, values := make([]string, 0, v.Len()), make(map[string]reflect.Value, v.Len())
	for entry := v.MapRange(); entry.Next(); {
		key, err := c.key.encodeIn(e.form, "[key]", entry.Key())
		if err != nil {
			return err
		}
		if key[0] != '"' {
			key = `"` + key + `"`
		}
		if err := e.reserve(len(key)); err != nil {
			return err
		}
		if values[key].IsValid() {
			return fmt.Errorf(": two keys are both %s in JSON", key)
		}
		keys, values[key] = append(keys, key), entry.Value()
	}
	sort.Strings(keys)
	e.WriteByte('{')
	for _, key := range keys {
		e.separate()
		e.WriteString(key + ":")
		e.pending -= len(key)
		if err := e.value(c.elem, values[key], depth+1); err != nil {
			return within("["+key+"]", depth, err)
		}
	}
	return e.WriteByte('}')
}

// custom also reads the value back, because an entity with an unreadable state would be stuck.
func (e *encoder) custom(v reflect.Value) error {
	start, pointer := e.Len(), reflect.New(v.Type())
	pointer.Elem().Set(v)
	if err := e.marshal(pointer.Interface()); err != nil {
		return err
	}
	if !utf8.Valid(e.Bytes()[start:]) {
		return errors.New(": its JSON is not valid UTF-8")
	}
	back := reflect.New(v.Type())
	if err := json.Unmarshal(e.Bytes()[start:], back.Interface()); err != nil {
		return fmt.Errorf(": its JSON cannot be read back: %w", err)
	}
	if e.form != storedForm {
		return nil
	}
	return lostLocation(v, back.Elem(), 0)
}

func (e *encoder) marshal(value any) error {
	standard := json.NewEncoder(&e.Buffer)
	standard.SetEscapeHTML(false)
	if err := standard.Encode(value); err != nil {
		return fmt.Errorf(": %w", err)
	}
	e.Truncate(e.Len() - len("\n"))
	return nil
}

func (e *encoder) separate() {
	if last := e.Bytes()[e.Len()-1]; last != '[' && last != '{' {
		e.WriteByte(',')
	}
}

// arguments returns a JSON array of the values, without a final None.
func (e *encoder) arguments(parameters []field, values ...reflect.Value) string {
	e.writeArguments(parameters, values...)
	return e.String()
}

func (e *encoder) writeArguments(parameters []field, values ...reflect.Value) {
	e.WriteByte('[')
	for i, v := range values {
		if i == len(values)-1 && v.Type() == typeOf[None]() && parameters[i].index == nil {
			break
		}
		e.separate()
		if err := e.value(parameters[i].codec, v, 0); err != nil {
			panic(fmt.Errorf("argument %s%w", parameters[i].name, err))
		}
	}
	e.WriteByte(']')
}

// identities returns the arguments of a timer or a task, and then any other text by which an
// earlier copy of the library would have stored them.
func identities(stored encoder, parameters []field, args any) []string {
	former := encoder{sparse: stored.sparse, form: formerForm}
	texts := []string{stored.arguments(parameters, reflect.ValueOf(args))}
	if text := former.arguments(parameters, reflect.ValueOf(args)); text != texts[0] {
		texts = append(texts, text)
	}
	return texts
}

func within(step string, depth int, err error) error {
	if depth >= pathDepthMax {
		return err
	}
	return fmt.Errorf("%s%w", step, err)
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice, reflect.Map, reflect.String:
		return v.Len() == 0
	case reflect.Float32, reflect.Float64:
		return math.Float64bits(v.Float()) == 0 // The zero value is not -0.
	case reflect.Struct, reflect.Array:
		return false
	}
	return v.IsZero()
}
