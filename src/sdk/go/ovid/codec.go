package ovid

import (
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
)

// The errors of codecs.of and encoder.value continue a path, such as ".Items[0]: reason". Their
// callers put a name in front.

type object = map[string]any

// A codec describes a type whose values survive a round trip through JSON.
type codec struct {
	reflect.Type
	schema         object
	custom         bool       // whether the type marshals itself
	recursive      bool       // whether a schema inside of its own has only its name
	flat           bool       // whether it has no pointers, maps or slices, but for a time's
	hasMaps        bool       // whether it is a map, or has one in its structs and arrays
	holdsTables    bool       // whether it is an entity's struct with tables
	table          *tableType // nil unless it is a Table
	key, elem      *codec
	fields, sorted []field // in the order of declaration, and by name
}

// A field is a member of a struct, or a parameter.
type field struct {
	name, goName        string
	prefix              string // the name in quotes, and a colon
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
	if isTable(t) {
		return nil, errors.New(": a Table must be a field of an entity itself, and cannot be in " +
			"another value, a fake, an argument or a result")
	}
	// Where a type contains itself, any value is allowed.
	c = &codec{Type: t, schema: object{}, flat: isFlat(t), hasMaps: hasMaps(t)}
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

// ofEntity is like of, but allows tables.
func (cs codecs) ofEntity(t reflect.Type) (*codec, error) {
	c := &codec{Type: t, schema: object{}, hasMaps: hasMaps(t)}
	for _, f := range reflect.VisibleFields(t) {
		if isTable(f.Type) && (marshals(t) || f.Tag.Get("json") == "-") {
			return nil, fmt.Errorf(`.%s: a Table is always stored, so it cannot have the tag "-", `+
				"and its entity cannot marshal itself", f.Name)
		}
		c.holdsTables = c.holdsTables || isTable(f.Type)
	}
	if !c.holdsTables {
		return cs.of(t)
	}
	return c, cs.initStruct(c)
}

func isFlat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Interface:
		return false
	case reflect.Array:
		return isFlat(t.Elem())
	case reflect.Struct:
		for i := 0; t != typeOf[time.Time]() && i < t.NumField(); i++ {
			if !isFlat(t.Field(i).Type) {
				return false
			}
		}
	}
	return true
}

func hasMaps(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if hasMaps(t.Field(i).Type) {
			return true
		}
	}
	return t.Kind() == reflect.Map || t.Kind() == reflect.Array && hasMaps(t.Elem())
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
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct && !isTable(f.Type):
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
			added.prefix = `"` + added.name + `":`
			if c.holdsTables && isTable(f.Type) {
				added.codec, err = cs.ofTable(f.Type)
			} else {
				added.codec, err = cs.of(f.Type)
			}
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
		schema := withDescription(f.codec.withDefinitions(acceptingNull(f.codec.schema)), f.description)
		if f.optional {
			zero, err := f.codec.encodeIn(clientForm, f.goName, reflect.Zero(f.codec.Type))
			if err != nil {
				return nil, err
			}
			schema = merged(schema, object{"default": json.RawMessage(zero)})
		}
		parameters = append(parameters, object{"name": f.name, "schema": schema})
	}
	return parameters, nil
}

// withDefinitions adds the recursive structs within c to its schema, which may have only their names.
func (c *codec) withDefinitions(schema object) object {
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
		return schema
	}
	return merged(schema, object{"$defs": definitions})
}

// acceptingNull returns the schema of a parameter. It allows null for each slice and map, because
// a client in Go sends that for an empty one. Results never have such a null.
func acceptingNull(schema object) object {
	copied := merged(schema, nil)
	for _, keyword := range []string{"items", "additionalProperties"} {
		if part, ok := schema[keyword].(object); ok {
			copied[keyword] = acceptingNull(part)
		}
	}
	if properties, ok := schema["properties"].(object); ok {
		each := object{}
		for name, part := range properties {
			each[name] = acceptingNull(part.(object))
		}
		copied["properties"] = each
	}
	if choices, isPointer := schema["anyOf"].([]object); isPointer {
		if target := acceptingNull(choices[0]); target["anyOf"] != nil {
			copied["anyOf"] = target["anyOf"]
		} else {
			copied["anyOf"] = []object{target, choices[1]}
		}
	}
	_, isMap := schema["additionalProperties"].(object)
	isSlice := schema["type"] == "array" && schema["maxItems"] == nil
	if !isMap && !isSlice && schema["contentEncoding"] == nil {
		return copied
	}
	description, _ := schema["description"].(string)
	delete(copied, "description")
	return withDescription(object{"anyOf": []object{copied, {"type": "null"}}}, description)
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
