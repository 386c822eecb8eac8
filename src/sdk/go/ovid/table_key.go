package ovid

// This file converts between the keys of a Table and those of the worker protocol, which are a
// string, an int64, or a []any of those.

import (
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"unicode/utf8"
)

type keyType struct{ reflect.Type }

func keyTypeOf(t reflect.Type) (keyType, error) {
	isValid := isKeyPart(t) || t.Kind() == reflect.Struct && t.NumField() > 0
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		isValid = isValid && t.Field(i).IsExported() && isKeyPart(t.Field(i).Type)
	}
	if !isValid {
		return keyType{}, fmt.Errorf(": a table cannot have keys of type %v; expected a string, an "+
			"integer, or a struct whose fields are those and are exported", t)
	}
	return keyType{t}, nil
}

func isKeyPart(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return t.Kind() == reflect.String || zero.CanInt() || zero.CanUint()
}

func (k keyType) isTuple() bool { return k.Kind() == reflect.Struct }

func (k keyType) encode(v reflect.Value) (key any, err error) {
	if k.isTuple() {
		parts := make([]any, k.NumField())
		for i := 0; err == nil && i < len(parts); i++ {
			parts[i], err = encodeKeyPart(k.Field(i).Type, v.Field(i))
		}
		key = parts
	} else {
		key, err = encodeKeyPart(k.Type, v)
	}
	if size := keyBytes(key); err == nil && size > keyBytesMax {
		err = fmt.Errorf("a key has %d bytes; expected at most 1,024", size)
	}
	return key, err
}

// encodeBound returns nil if there is no bound.
func (k keyType) encodeBound(bound any) (key any, err error) {
	v := reflect.Indirect(reflect.ValueOf(bound))
	switch {
	case !v.IsValid():
		return nil, nil
	case !k.isTuple():
		return encodeKeyPart(k.Type, v)
	case v.Type() == k.Type:
		return k.encode(v)
	}
	leading, ok := v.Interface().(Leading)
	if !ok || len(leading) > k.NumField() {
		return nil, fmt.Errorf("expected a %v, or an ovid.Leading with at most %d values, not a %v",
			k.Type, k.NumField(), v.Type())
	}
	parts := make([]any, len(leading))
	for i := 0; err == nil && i < len(parts); i++ {
		parts[i], err = encodeKeyPart(k.Field(i).Type, reflect.ValueOf(leading[i]))
	}
	return parts, err
}

// encodeKeyPart takes any type of integer for an integer, because a constant in a Range is an int.
func encodeKeyPart(expected reflect.Type, v reflect.Value) (any, error) {
	switch isString := expected.Kind() == reflect.String; {
	case !v.IsValid():
		return nil, fmt.Errorf("expected a value of type %v, not nil", expected)
	case !isKeyPart(v.Type()) || isString != (v.Kind() == reflect.String):
		return nil, fmt.Errorf("expected a value of type %v, not of %v", expected, v.Type())
	case isString && !utf8.ValidString(v.String()):
		return nil, fmt.Errorf("the key %.40q is not valid UTF-8", v.String())
	case isString:
		return v.String(), nil
	case v.CanInt():
		return v.Int(), nil
	case v.Uint() > math.MaxInt64:
		return nil, fmt.Errorf("the key %d does not fit an int64", v.Uint())
	}
	return int64(v.Uint()), nil
}

func (k keyType) decode(key any) (reflect.Value, error) {
	v := reflect.New(k.Type).Elem()
	parts, isTuple := key.([]any)
	fits := isTuple && k.isTuple() && len(parts) == k.NumField() || decodeKeyPart(key, v)
	for i := 0; fits && i < len(parts); i++ {
		fits = decodeKeyPart(parts[i], v.Field(i))
	}
	if !fits {
		return v, fmt.Errorf("the key %.100s does not fit the type %v", keyText(key), k.Type)
	}
	return v, nil
}

func decodeKeyPart(part any, v reflect.Value) bool {
	text, isString := part.(string)
	switch number, isInteger := part.(int64); {
	case isString && v.Kind() == reflect.String:
		v.SetString(text)
	case isInteger && v.CanInt() && !v.OverflowInt(number):
		v.SetInt(number)
	case isInteger && v.CanUint() && number >= 0 && !v.OverflowUint(uint64(number)):
		v.SetUint(uint64(number))
	default:
		return false
	}
	return true
}

// decodeName returns the key for the name of a member, in a map that becomes a table.
func (k keyType) decodeName(name string) (reflect.Value, error) {
	if has[encoding.TextUnmarshaler](k.Type) {
		v := reflect.New(k.Type)
		return v.Elem(), v.Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(name))
	}
	var parsed any
	if k.Kind() == reflect.String || !isJSON(name) || decodeAny(name, &parsed) != nil {
		parsed = name
	}
	return k.decode(withIntegers(parsed))
}

// withIntegers turns the result of decodeAny into a key.
func withIntegers(parsed any) any {
	switch value := parsed.(type) {
	case json.Number:
		if number, err := value.Int64(); err == nil {
			return number
		}
	case []any:
		for i := range value {
			value[i] = withIntegers(value[i])
		}
	}
	return parsed
}

func keyText(key any) string {
	var e encoder
	_ = e.marshal(key) // Every key has JSON.
	return e.String()
}

// keyBytes returns the size of a key, as the limits count it.
func keyBytes(key any) (size int) {
	switch value := key.(type) {
	case string:
		return orDefault(len(value), 1)
	case int64:
		return 8
	case []any:
		for _, part := range value {
			size += keyBytes(part)
		}
	}
	return size
}

// isBelow compares keys or bounds of one table.
func isBelow(a, b any) bool {
	switch a := a.(type) {
	case string:
		return a < b.(string)
	case int64:
		return a < b.(int64)
	}
	first, second := a.([]any), b.([]any)
	for i := 0; i < len(first) && i < len(second); i++ {
		if first[i] != second[i] {
			return isBelow(first[i], second[i])
		}
	}
	return len(first) < len(second)
}

func hasPrefix(key, prefix any) bool {
	if text, ok := key.(string); ok {
		return strings.HasPrefix(text, prefix.(string))
	}
	for i, part := range prefix.([]any) {
		if key.([]any)[i] != part {
			return false
		}
	}
	return true
}
