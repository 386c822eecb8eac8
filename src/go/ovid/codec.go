package ovid

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// The errors of codecs.of and encoder.value continue a path, such as ".Items[0]: reason". Their
// callers put a name in front.

type object = map[string]any

// A codec describes a type whose values survive a round trip through JSON.
type codec struct {
	reflect.Type
	schema         object
	custom         bool // whether the type marshals itself
	recursive      bool // whether a schema inside of its own has only its name
	key, elem      *codec
	fields, sorted []field // in the order of declaration, and by name
}

// A field is a member of a struct, or a parameter.
type field struct {
	name, goName        string
	description         string
	index               []int
	codec               *codec
	omitEmpty, optional bool
}

type codecs map[reflect.Type]*codec

func (cs codecs) of(t reflect.Type) (c *codec, err error) {
	if c := cs[t]; c != nil {
		c.recursive = c.recursive || c.schema[typeKeyword] != nil && c.schema["type"] == nil
		return c, nil
	}
	c = &codec{Type: t, schema: object{}} // Where a type contains itself, any value is allowed.
	// Other types are not shared, since []Node has less of a schema inside of Node than outside.
	if t.Name() != "" || t.Kind() == reflect.Struct {
		cs[t] = c
	}
	custom := t.Kind() != reflect.Pointer && marshals(t)
	if custom != (has[json.Unmarshaler](t) || has[encoding.TextUnmarshaler](t)) {
		return nil, fmt.Errorf(": %v needs methods both to marshal and to unmarshal, or none", t)
	}
	switch zero := reflect.Zero(t); {
	case custom || t == typeOf[json.Number]():
		err = c.initCustom()
	case t.Kind() == reflect.Bool:
		c.schema = object{"type": "boolean"}
	case zero.CanInt():
		c.schema = object{"type": "integer"}
	case zero.CanUint():
		c.schema = object{"type": "integer", "minimum": 0}
	case zero.CanFloat():
		c.schema = object{"type": "number"}
	case t.Kind() == reflect.String:
		c.schema = object{"type": "string"}
	case t.Kind() == reflect.Struct:
		err = cs.initStruct(c)
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map,
		t.Kind() == reflect.Pointer && t.Elem().Kind() != reflect.Pointer:
		err = cs.initContainer(c)
	case t.Kind() == reflect.Interface:
		err = fmt.Errorf(": JSON would lose the type of the value in %v; use a concrete type", t)
	default:
		err = fmt.Errorf(": JSON cannot hold %v", t)
	}
	return c, err
}

func marshals(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return has[json.Marshaler](t) || has[encoding.TextMarshaler](t)
}

func has[Interface any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(typeOf[Interface]())
}

func (c *codec) initCustom() error {
	c.custom = true
	if c.Type == typeOf[time.Time]() {
		c.schema = object{"type": "string", "format": "date-time"}
	} else if has[encoding.TextMarshaler](c.Type) && !has[json.Marshaler](c.Type) {
		c.schema = object{"type": "string"}
	}
	for i := 0; c.Kind() == reflect.Struct && c.NumField() > 1 && i < c.NumField(); i++ {
		if f := c.Field(i); f.Anonymous && marshals(f.Type) {
			return fmt.Errorf(".%s: its methods would drop the other fields; name it", f.Name)
		}
	}
	return nil
}

func (cs codecs) initContainer(c *codec) (err error) {
	if c.elem, err = cs.of(c.Elem()); err != nil {
		return err
	}
	switch {
	case c.Kind() == reflect.Pointer:
		c.schema = object{"anyOf": []object{c.elem.schema, {"type": "null"}}}
	case c.Kind() == reflect.Map:
		c.schema = object{"type": "object", "additionalProperties": c.elem.schema}
		c.key, err = cs.of(c.Key())
		if err != nil || c.key.schema["type"] != "string" && c.key.schema["type"] != "integer" {
			return fmt.Errorf(": JSON cannot have keys of type %v", c.Key())
		}
	case c.isBytes():
		c.schema = object{"type": "string", "contentEncoding": "base64"}
	case c.Kind() == reflect.Array:
		c.schema = object{"type": "array", "items": c.elem.schema,
			"minItems": c.Len(), "maxItems": c.Len()}
	default:
		c.schema = object{"type": "array", "items": c.elem.schema}
	}
	return nil
}

func (c *codec) isBytes() bool {
	return c.Kind() == reflect.Slice && c.elem.Kind() == reflect.Uint8 && !c.elem.custom
}

// typeKeyword gives a schema the name under which the OpenAPI document defines it.
const typeKeyword = "x-ovid-type"

// packagePrefix matches the packages in a name such as "Page[example.com/shop.Item]".
var packagePrefix = regexp.MustCompile(`[^][*, ]*\.`)

func (cs codecs) initStruct(c *codec) error {
	if c.Name() != "" && c.Type != typeOf[None]() {
		blank, _ := c.FieldByName("_")
		if len(blank.Index) > 1 { // It describes an embedded struct.
			blank.Tag = ""
		}
		c.schema[typeKeyword] = withDescription(
			object{"name": packagePrefix.ReplaceAllString(c.Name(), ""), "id": len(cs)},
			blank.Tag.Get("description"))
	}
	if err := cs.addFields(c, c.Type, nil); err != nil {
		return err
	}
	properties, required := object{}, []string{}
	for _, f := range c.fields {
		if properties[f.name] != nil {
			return fmt.Errorf(".%s: another field has the JSON name %q", f.goName, f.name)
		}
		properties[f.name] = withDescription(f.codec.schema, f.description)
		if !f.optional {
			required = append(required, f.name)
		}
	}
	c.schema = merged(c.schema, object{"type": "object", "properties": properties,
		"required": required, "additionalProperties": false})
	c.sorted = append(c.sorted, c.fields...)
	sort.Slice(c.sorted, func(i, j int) bool { return c.sorted[i].name < c.sorted[j].name })
	return nil
}

// supportedTag allows only the names that encoding/json accepts; it ignores any other.
var supportedTag = regexp.MustCompile(`^[-\pL\p{Nd} !#$%&()*+./:;<=>?@[\]^_{|}~]*(,|,omitempty)?$`)

// addFields adds the fields of t, which is c's struct or is embedded in it at index.
func (cs codecs) addFields(c *codec, t reflect.Type, index []int) error {
	for i := 0; i < t.NumField(); i++ {
		f, at := t.Field(i), append(index[:len(index):len(index)], i)
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		var err error
		switch {
		case tag == "-" || f.Name == "_":
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct:
			err = cs.addFields(c, f.Type, at)
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Pointer:
			err = errors.New(": an embedded pointer needs a name in a json tag")
		case !f.IsExported():
			err = errors.New(": JSON would drop this unexported field")
		case !supportedTag.MatchString(tag):
			err = fmt.Errorf(": unsupported json tag %q; expected a name, and omitempty", tag)
		default:
			added := field{name: orDefault(name, f.Name), goName: f.Name, index: at,
				omitEmpty: options != "", optional: options != "" || f.Type.Kind() == reflect.Pointer,
				description: f.Tag.Get("description")}
			added.codec, err = cs.of(f.Type)
			c.fields = append(c.fields, added)
		}
		if err != nil {
			return fmt.Errorf(".%s%w", f.Name, err)
		}
	}
	return nil
}

// parameter describes a parameter of a handler or task. Stored arguments may lack a struct or a
// pointer, because earlier code took None.
func (cs codecs) parameter(t reflect.Type) (field, error) {
	c, err := cs.of(t)
	if err != nil {
		return field{}, fmt.Errorf("argument %v%w", t, err)
	}
	optional := t.Kind() == reflect.Struct || t.Kind() == reflect.Pointer
	return field{name: t.String(), codec: c, optional: optional}, nil
}

// describeFields returns a struct's fields as the parameters that clients see.
func (c *codec) describeFields() ([]object, error) {
	parameters := []object{}
	for _, f := range c.fields {
		schema := withDescription(f.codec.wholeSchema(), f.description)
		if f.optional {
			zero, err := f.codec.encode(f.goName, reflect.Zero(f.codec.Type))
			if err != nil {
				return nil, err
			}
			schema = merged(schema, object{"default": json.RawMessage(zero)})
		}
		parameters = append(parameters, object{"name": f.name, "schema": schema})
	}
	return parameters, nil
}

// wholeSchema also defines the recursive structs within c, of which c.schema may have only names.
func (c *codec) wholeSchema() object {
	definitions, seen := object{}, map[*codec]bool{nil: true}
	var visit func(*codec)
	visit = func(each *codec) {
		if seen[each] {
			return
		}
		seen[each] = true
		if each.recursive && each != c {
			definitions[strconv.Itoa(len(definitions))] = each.schema
		}
		visit(each.elem)
		for _, f := range each.fields {
			visit(f.codec)
		}
	}
	if visit(c); len(definitions) == 0 {
		return c.schema
	}
	return merged(c.schema, object{"$defs": definitions})
}

// merged returns a new object, because schemas are shared.
func merged(first, second object) object {
	both := object{}
	for _, each := range []object{first, second} {
		for key, value := range each {
			both[key] = value
		}
	}
	return both
}

func withDescription(described object, text string) object {
	if text == "" {
		return described
	}
	return merged(described, object{"description": text})
}

// encode returns equal text for equal values. Errors begin with name.
func (c *codec) encode(name string, v reflect.Value) (string, error) {
	var e encoder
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
	sparse  bool // whether all fields count as omitempty
	limited bool // whether it stops after jsonBytesMax
	pending int  // a lower bound on the bytes that it has yet to write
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
	size := 0
	if !c.custom && (v.Kind() == reflect.String || v.Kind() == reflect.Slice) {
		size = v.Len()
	}
	if err := e.reserve(size); err != nil {
		return err
	}
	e.pending -= size
	switch {
	case depth > depthMax:
		return errors.New(": the value contains itself, or is nested too deeply")
	case c.custom:
		return e.custom(v)
	case v.CanInt():
		e.WriteString(strconv.FormatInt(v.Int(), 10))
	case v.Kind() == reflect.String && !utf8.ValidString(v.String()):
		return fmt.Errorf(": %.40q is not valid UTF-8; use []byte", v.String())
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return e.value(c.elem, v.Elem(), depth+1)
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
	for _, f := range c.sorted {
		member := v.FieldByIndex(f.index)
		if (f.omitEmpty || e.sparse) && isEmpty(member) {
			continue
		}
		e.separate()
		e.WriteString(`"` + f.name + `":`)
		if err := e.value(f.codec, member, depth+1); err != nil {
			return within("."+f.goName, depth, err)
		}
	}
	return e.WriteByte('}')
}

func (e *encoder) entries(c *codec, v reflect.Value, depth int) error {
	keys, values := make([]string, 0, v.Len()), make(map[string]reflect.Value, v.Len())
	for entry := v.MapRange(); entry.Next(); {
		key, err := c.key.encode("[key]", entry.Key())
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
	if err := json.Unmarshal(e.Bytes()[start:], reflect.New(v.Type()).Interface()); err != nil {
		return fmt.Errorf(": its JSON cannot be read back: %w", err)
	}
	return nil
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
	return e.String() + "]"
}

func within(step string, depth int, err error) error {
	if depth >= pathDepthMax {
		return err
	}
	return fmt.Errorf("%s%w", step, err)
}

func isEmpty(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.Kind() != reflect.Struct && v.Kind() != reflect.Array && v.IsZero()
}

func strictDecoder(text string) *json.Decoder {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	decoder.UseNumber()
	return decoder
}

// decodeArguments returns a value for each parameter, from a JSON array.
func decodeArguments(text string, parameters []field) ([]reflect.Value, error) {
	decoder := strictDecoder(text)
	if token, _ := decoder.Token(); token != json.Delim('[') {
		return nil, errors.New("the arguments are not a JSON array")
	}
	values := make([]reflect.Value, len(parameters))
	for i, parameter := range parameters {
		pointer := reflect.New(parameter.codec.Type)
		values[i] = pointer.Elem()
		if decoder.More() {
			if err := decoder.Decode(pointer.Interface()); err != nil {
				var all []json.RawMessage
				if json.Unmarshal([]byte(text), &all) == nil {
					err = parameter.codec.explain(all[i], err, 0)
				}
				return nil, fmt.Errorf("argument %s: %w", parameter.name, err)
			}
		} else if !parameter.optional {
			return nil, fmt.Errorf("missing argument %s", parameter.name)
		}
	}
	if decoder.More() {
		return nil, errors.New("too many arguments")
	}
	return values, nil
}

// explain rewords the error of decoding raw, with the path to the wrong part and with what is
// expected there. It covers what a JSON Schema leaves open, and returns any other error as it is.
func (c *codec) explain(raw json.RawMessage, err error, depth int) error {
	expected := ""
	switch zero := reflect.Zero(c.Type); {
	case c.Type == typeOf[time.Time]():
		expected = `a time in RFC 3339, such as "2030-01-02T03:04:05+01:00"`
	case c.custom:
		return fmt.Errorf("%.100s is not a valid %v: %.200s", raw, c.Type, err)
	case c.isBytes():
		expected = `bytes in standard base64 with padding, such as "AP8="`
	case zero.CanInt():
		least := int64(-1) << (c.Bits() - 1)
		expected = fmt.Sprintf("an integer from %d to %d", least, ^least)
	case zero.CanUint():
		expected = fmt.Sprintf("an integer from 0 to %d", ^uint64(0)>>(64-c.Bits()))
	case c.Kind() == reflect.Float32:
		expected = "a number from -3.4e38 to 3.4e38"
	case c.Kind() == reflect.Pointer:
		return c.elem.explain(raw, err, depth)
	case depth < pathDepthMax:
		if inner := c.explainParts(raw, depth+1); inner != nil {
			return inner
		}
	}
	if expected == "" {
		return err
	}
	return fmt.Errorf("expected %s, not %.100s", expected, raw)
}

// explainParts returns the error of the first item, field or key that cannot be decoded, or nil.
func (c *codec) explainParts(raw json.RawMessage, depth int) (first error) {
	check := func(place string, part *codec, value json.RawMessage) {
		if first != nil || value == nil {
			return
		}
		if err := strictDecoder(string(value)).Decode(reflect.New(part.Type).Interface()); err != nil {
			first = fmt.Errorf("%s: %w", place, part.explain(value, err, depth))
		}
	}
	var items []json.RawMessage
	var members map[string]json.RawMessage
	switch kind := c.Kind(); {
	case (kind == reflect.Slice || kind == reflect.Array) && json.Unmarshal(raw, &items) == nil:
		for i, item := range items {
			check("item "+strconv.Itoa(i), c.elem, item)
		}
	case kind == reflect.Struct && json.Unmarshal(raw, &members) == nil:
		for _, f := range c.sorted {
			check("field "+f.name, f.codec, members[f.name])
		}
	case kind == reflect.Map && json.Unmarshal(raw, &members) == nil:
		names := make([]string, 0, len(members))
		for name := range members {
			names = append(names, name)
		}
		sort.Strings(names)
		for _, name := range names {
			key, _ := json.Marshal(name)
			if !c.key.custom && c.key.Kind() != reflect.String && json.Valid([]byte(name)) {
				key = []byte(name) // An integer is a string only as a key.
			}
			check("a key", c.key, key)
			check(fmt.Sprintf("key %.40q", name), c.elem, members[name])
		}
	}
	return first
}
