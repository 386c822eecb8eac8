package ovid

// This file turns a client's calls into URLs and bodies, and JSON into their results.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"sync"
)

// A remoteCall is what a client asks of an entity.
type remoteCall struct {
	entityType, key, method string
	arguments               []namedArgument
	isQuery                 bool
	waitsForEnd             bool  // It starts a workflow, and the gateway may hold it.
	mistake                 error // why the call cannot be sent
}

type namedArgument struct {
	name, json string
	isText     bool // whether its parameter takes only strings, and perhaps null
}

// typedCall describes the call of a method expression, whose first parameter points to the entity.
func typedCall(method any, key string, args any) remoteCall {
	entity := reflect.TypeOf(method).In(0)
	call := remoteCall{entityType: entity.Elem().Name(), key: key, method: methodNameOf(method)}
	if call.method == "" {
		call.mistake = fmt.Errorf("this %T is not an exported method; expected a method expression, "+
			"as in (*%s).Name", method, call.entityType)
		return call
	}
	call.arguments, call.mistake = fieldsAsArguments(args)
	return call
}

var (
	methodNames  sync.Map // by the address of their code
	clientCodecs sync.Map // by type
)

// methodNameOf returns the name by which clients know a method, or else an empty string.
func methodNameOf(method any) string {
	if name, ok := methodNames.Load(codeOf(method)); ok {
		return name.(string)
	}
	for i, entity := 0, reflect.TypeOf(method).In(0); i < entity.NumMethod(); i++ {
		if m := entity.Method(i); m.Func.Pointer() == codeOf(method) {
			name := snakeCase(m.Name)
			methodNames.Store(codeOf(method), name)
			return name
		}
	}
	return ""
}

// clientCodec is like codecs.of, but is safe for concurrent use.
func clientCodec(t reflect.Type) (*codec, error) {
	if c, ok := clientCodecs.Load(t); ok {
		return c.(*codec), nil
	}
	c, err := codecs{}.of(t)
	if err != nil {
		return nil, err
	}
	clientCodecs.Store(t, c)
	return c, nil
}

func fieldsAsArguments(args any) (arguments []namedArgument, _ error) {
	v := reflect.ValueOf(args)
	if v.Kind() != reflect.Struct || marshals(v.Type()) {
		return nil, fmt.Errorf("the method takes %T, but a public method takes a struct of its "+
			"arguments", args)
	}
	c, err := clientCodec(v.Type())
	if err != nil {
		return nil, fmt.Errorf("%T%w", args, err)
	}
	for _, f := range c.sorted {
		member, target := v.FieldByIndex(f.index), f.codec
		if f.omitEmpty && isEmpty(member) {
			continue
		}
		text, err := f.codec.encodeIn(clientForm, "argument "+f.goName, member)
		if err != nil {
			return nil, err
		}
		if target.Kind() == reflect.Pointer {
			target = target.elem
		}
		arguments = append(arguments, namedArgument{f.name, text, target.schema["type"] == "string"})
	}
	return arguments, nil
}

// namedCall does not know the parameters, and so assumes that a string or a null is for a string.
func namedCall(entityType, key, method string, args Args) remoteCall {
	call := remoteCall{entityType: entityType, key: key, method: method}
	for _, name := range sortedKeys(args) {
		text, err := encodeAny("argument "+name, args[name])
		if err != nil {
			call.mistake = err
			break
		}
		call.arguments = append(call.arguments,
			namedArgument{name, text, text[0] == '"' || text == "null"})
	}
	return call
}

// encodeAny leaves the types without a codec, such as []any, to encoding/json.
func encodeAny(name string, value any) (string, error) {
	if value != nil {
		if c, err := clientCodec(reflect.TypeOf(value)); err == nil {
			return c.encodeIn(clientForm, name, reflect.ValueOf(value))
		}
	}
	text, err := json.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return string(text), nil
}

func (call remoteCall) asQuery() remoteCall {
	call.isQuery = true
	for _, each := range call.arguments {
		if each.name == "wait" {
			call.mistake = errors.New("a query cannot have an argument named wait; use Client.WithWait")
		}
	}
	return call
}

// target returns the path of the call's URL, with the arguments of a query and any wait.
func (call remoteCall) target(wait string) string {
	path := "/" + pathSegment(call.entityType) + "/" + pathSegment(call.key) + "/" +
		pathSegment(call.method)
	values := url.Values{}
	for _, each := range call.arguments {
		switch {
		case !call.isQuery:
		case !each.isText:
			values.Set(each.name, each.json)
		case each.json != "null": // The gateway would read "null" as a string.
			values.Set(each.name, unquoted(each.json))
		}
	}
	if wait != "" {
		values.Set("wait", wait)
	}
	return strings.TrimSuffix(path+"?"+values.Encode(), "?")
}

// pathSegment also escapes the keys "." and "..", which a proxy would otherwise resolve.
func pathSegment(text string) string {
	if text == "." || text == ".." {
		return strings.Repeat("%2E", len(text))
	}
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}

func (call remoteCall) body() string {
	members := make([]string, len(call.arguments))
	for i, each := range call.arguments {
		members[i] = string(must(json.Marshal(each.name))) + ":" + each.json
	}
	return "{" + strings.Join(members, ",") + "}"
}

// takesNull returns whether null is a value of R. Decoding turns it into the zero value of any type.
func takesNull[R any]() bool {
	switch typeOf[R]().Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		return true
	}
	zero, _ := json.Marshal(new(R)) // A type that marshals itself may have a null.
	return string(zero) == "null" || typeOf[R]() == typeOf[None]()
}

// decodedResult ignores unknown fields, because the application may have newer code.
func decodedResult[R any](x *exchange, text string) (result R, err error) {
	if strings.TrimSpace(text) == "null" && !takesNull[R]() {
		err = fmt.Errorf("expected %v, not null", typeOf[R]())
	} else if c, unsupported := clientCodec(typeOf[R]()); unsupported == nil {
		err = (&decoder{skipsUnknownFields: true}).whole(text, c, reflect.ValueOf(&result).Elem())
	} else if err = json.Unmarshal([]byte(text), new(json.RawMessage)); err == nil {
		err = decodeAny(text, &result)
	}
	if err != nil {
		var none R
		return none, x.errorOfKind(ErrBadResult, err)
	}
	return result, nil
}
