package ovid

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// A decoder reads valid JSON as encoding/json does, and also the stored form of exact.go. It leaves
// no map nil, and its errors say where the value is wrong and what is expected there.
type decoder struct {
	rest string

	skipsUnknownFields bool // Otherwise they are errors.

	// onTable gets each member of a state that stands for a table.
	onTable func(f field, name, raw string) error

	journal *journalReader // reads the entries of a record, unless it is nil
}

// decode reads text into v, which must be a zero value that can be set.
func (c *codec) decode(text string, v reflect.Value) error {
	return new(decoder).whole(text, c, v)
}

func (d *decoder) whole(text string, c *codec, v reflect.Value) error {
	if !isJSON(text) {
		return fmt.Errorf("%.100q is not JSON", text)
	}
	d.rest = text
	return d.value(c, v, 0)
}

// decodeArguments returns a value for each parameter, from a JSON array.
func decodeArguments(text string, parameters []field) ([]reflect.Value, error) {
	d := decoder{rest: text}
	if !isJSON(text) || !d.takes('[') {
		return nil, errors.New("the arguments are not a JSON array")
	}
	values := make([]reflect.Value, len(parameters))
	for i, parameter := range parameters {
		values[i] = reflect.New(parameter.codec.Type).Elem()
		if d.next() != ']' {
			if err := d.value(parameter.codec, values[i], 0); err != nil {
				return nil, fmt.Errorf("argument %s: %w", parameter.name, err)
			}
		} else if parameter.optional {
			parameter.codec.makeMaps(values[i])
		} else {
			return nil, fmt.Errorf("missing argument %s", parameter.name)
		}
	}
	if !d.takes(']') {
		return nil, errors.New("too many arguments")
	}
	return values, nil
}

// decodeAny reads JSON for a hook that upgrades it. Numbers keep their digits.
func decodeAny(text string, pointer any) error {
	standard := json.NewDecoder(strings.NewReader(text))
	standard.UseNumber()
	return standard.Decode(pointer)
}

// next skips white space and separators, and returns the first byte of the next token.
func (d *decoder) next() byte {
	for {
		if b := d.rest[0]; b != ',' && b != ':' && !isSpace(b) {
			return b
		}
		d.rest = d.rest[1:]
	}
}

func (d *decoder) takes(bracket byte) bool {
	if d.next() != bracket {
		return false
	}
	d.rest = d.rest[1:]
	return true
}

// raw consumes a value, and returns its text.
func (d *decoder) raw() string {
	d.next()
	text := d.rest[:valueEnd(d.rest, 0, 0)]
	d.rest = d.rest[len(text):]
	return text
}

func (d *decoder) value(c *codec, v reflect.Value, depth int) (err error) {
	switch kind := v.Kind(); {
	case c.custom:
		err = c.decodeExact(d.raw(), v)
	case d.next() == 'n':
		if d.raw(); kind == reflect.Slice {
			v.Set(reflect.MakeSlice(c.Type, 0, 0))
		}
	case c == entryCodec && d.journal != nil:
		*v.Addr().Interface().(**entry), err = d.journal.read(d, depth)
	case kind == reflect.Pointer:
		v.Set(reflect.New(c.elem.Type))
		err = d.value(c.elem, v.Elem(), depth)
	case kind == reflect.Struct && d.takes('{'):
		err = d.members(c, v, depth)
	case kind == reflect.Map && d.takes('{'):
		err = d.entries(c, v, depth)
	case (kind == reflect.Slice || kind == reflect.Array) && d.takes('['):
		err = d.items(c, v, depth)
	default:
		if raw := d.raw(); !c.decodeScalar(raw, v) {
			err = fmt.Errorf("expected %s, not %.100s", c.expectation(), raw)
		}
	}
	c.makeMaps(v)
	return err
}

func (d *decoder) members(c *codec, v reflect.Value, depth int) error {
	for !d.takes('}') {
		name := unquoted(d.raw())
		var err error
		switch f := c.fieldNamed(name); {
		case f == nil && d.skipsUnknownFields:
			d.raw()
		case f == nil && d.raw() == tableMarker && depth == 0:
			return errRenamedTable(name)
		case f == nil:
			return fmt.Errorf("unknown field %.100q", name)
		case f.codec.table != nil:
			err = d.onTable(*f, name, d.raw())
		default:
			err = d.value(f.codec, v.FieldByIndex(f.index), depth+1)
		}
		if err != nil {
			return inside("field "+name, depth, err)
		}
	}
	return nil
}

// fieldNamed prefers the exact name, and otherwise ignores case as encoding/json does.
func (c *codec) fieldNamed(name string) *field {
	for i := range c.fields {
		if c.fields[i].name == name {
			return &c.fields[i]
		}
	}
	for i := range c.fields {
		if strings.EqualFold(c.fields[i].name, name) {
			return &c.fields[i]
		}
	}
	return nil
}

func (d *decoder) entries(c *codec, v reflect.Value, depth int) error {
	v.Set(reflect.MakeMap(c.Type))
	for !d.takes('}') {
		raw, key, value := d.raw(), reflect.New(c.Key()).Elem(), reflect.New(c.Elem()).Elem()
		if err := c.key.decodeMapKey(raw, key); err != nil {
			return inside("a key", depth, err)
		}
		if err := d.value(c.elem, value, depth+1); err != nil {
			return inside(fmt.Sprintf("key %.40q", unquoted(raw)), depth, err)
		}
		v.SetMapIndex(key, value)
	}
	return nil
}

func (c *codec) decodeMapKey(raw string, key reflect.Value) error {
	if !c.custom && c.Kind() != reflect.String && c.decodeScalar(unquoted(raw), key) {
		return nil // An integer is a string only as a key.
	}
	return (&decoder{rest: raw}).value(c, key, 0)
}

func (d *decoder) items(c *codec, v reflect.Value, depth int) error {
	isSlice := v.Kind() == reflect.Slice
	if isSlice {
		v.Set(reflect.MakeSlice(c.Type, 0, 0))
	}
	for i := 0; !d.takes(']'); i++ {
		if isSlice && i < v.Cap() {
			v.SetLen(i + 1)
		} else if isSlice {
			v.Set(reflect.Append(v, reflect.Zero(c.Elem())))
		}
		if i >= v.Len() {
			d.raw()
		} else if err := d.value(c.elem, v.Index(i), depth+1); err != nil {
			return inside("item "+strconv.Itoa(i), depth, err)
		}
	}
	return nil
}

// decodeScalar returns whether raw fits the type.
func (c *codec) decodeScalar(raw string, v reflect.Value) bool {
	switch {
	case v.CanInt():
		number, err := strconv.ParseInt(raw, 10, c.Bits())
		v.SetInt(number)
		return err == nil
	case v.CanUint():
		number, err := strconv.ParseUint(raw, 10, c.Bits())
		v.SetUint(number)
		return err == nil
	case v.CanFloat():
		number, err := strconv.ParseFloat(raw, c.Bits())
		v.SetFloat(number)
		return err == nil
	case v.Kind() == reflect.Bool:
		v.SetBool(raw == "true")
		return raw == "true" || raw == "false"
	case v.Kind() == reflect.String && raw[0] == '"':
		v.SetString(unquoted(raw))
		return true
	}
	return c.isBytes() && json.Unmarshal([]byte(raw), v.Addr().Interface()) == nil
}

func (c *codec) expectation() string {
	switch zero := reflect.Zero(c.Type); {
	case c.Type == typeOf[time.Time]():
		return `a time in RFC 3339, such as "2030-01-02T03:04:05+01:00"`
	case c.isBytes():
		return `bytes in standard base64 with padding, such as "AP8="`
	case zero.CanInt():
		least := int64(-1) << (c.Bits() - 1)
		return fmt.Sprintf("an integer from %d to %d", least, ^least)
	case zero.CanUint():
		return fmt.Sprintf("an integer from 0 to %d", ^uint64(0)>>(64-c.Bits()))
	case c.Kind() == reflect.Float32:
		return "a number from -3.4e38 to 3.4e38"
	case c.Kind() == reflect.Slice || c.Kind() == reflect.Array:
		return "an array"
	case c.Kind() == reflect.Struct || c.Kind() == reflect.Map:
		return "an object"
	}
	return fmt.Sprint("a ", c.schema["type"])
}

// makeMaps gives each nil map an empty value, in v itself and in its structs and arrays.
func (c *codec) makeMaps(v reflect.Value) {
	switch {
	case !c.hasMaps:
	case c.Kind() == reflect.Map && v.IsNil():
		v.Set(reflect.MakeMap(c.Type))
	case c.Kind() == reflect.Array && !c.custom:
		for i := 0; i < v.Len(); i++ {
			c.elem.makeMaps(v.Index(i))
		}
	default:
		for _, f := range c.fields {
			f.codec.makeMaps(v.FieldByIndex(f.index))
		}
	}
}

func inside(place string, depth int, err error) error { return within(place+": ", depth, err) }
