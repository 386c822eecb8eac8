package ovid

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// A StoryCaller lists the calls of App.Story, with [Call], [Ask] and [Signal].
type StoryCaller struct {
	caller *Caller
	story  *story
}

type story struct {
	round
	placeholders []placeholder
}

// A placeholder tells Ovid to replace a marker in later calls with a part of a call's result.
type placeholder struct {
	Marker string `json:"marker"`
	Call   int    `json:"call"`
	Path   []any  `json:"path,omitempty"`
	AsText bool   `json:"as_text"`
	label  string
}

// Markers have 15 digits, so a float64 holds them exactly, and none contains another.
// They are random but ascend, so the sorted keys of a map have one order in every listing.
const (
	markerMin  = 738_000_000_000_000
	markerStep = 1_000_000_000
)

// WithIdempotencyKey returns the same caller, but its calls have this key.
func (c *StoryCaller) WithIdempotencyKey(key string) *StoryCaller {
	return &StoryCaller{c.caller.WithIdempotencyKey(key), c.story}
}

func (c *StoryCaller) call(method any, key string, args any) *handle {
	c.caller.call(method, key, args)
	h := c.story.program.handlerOf(method)
	listed := &handle{story: c.story, position: len(c.story.calls) - 1, label: h.label}
	if h != h.owner.function { // The start of a workflow replies before it has a result.
		listed.result = h.result
	}
	return listed
}

// Placeholder stands for the result of an earlier call of a story, or for a part of that result.
// The path has names of fields, keys of maps and indexes of slices, where -1 is the last item.
//
//	order := ovid.Ask(c, (*Customer).CheckOut, "ann", ovid.None{})
//	id := ovid.Placeholder[string](order, "ID")
//	ovid.Call(c, (*Sale).Refund, "sale-"+id, RefundArgs{ovid.Placeholder[int](order, "Cents")})
//
// The value is only a marker, which Ovid replaces in keys and arguments, also within a longer
// string. Do not compare it or compute with it. Ovid skips a call whose placeholder has no value,
// as after a refusal. A path that does not fit the result's type is an error.
func Placeholder[T ~string | ~int | ~int64 | ~uint | ~uint64 | ~float64](call AnyStarted,
	path ...any) (value T) {
	h := call.awaitable()
	if h == nil || h.story == nil {
		panic("ovid.Placeholder takes a call of App.Story")
	} else if h.result == nil {
		panic(h.label + " gives a client no result, so it has no placeholder")
	}
	made := placeholder{Call: h.position, AsText: true, label: "the result of " + h.label}
	part := h.result.pointee()
	for _, step := range path {
		inner, name := part.member(step)
		if inner == nil {
			panic(fmt.Sprintf("%s has the type %v, which has no %#v", made.label, part.Type, step))
		}
		part, made.Path = inner.pointee(), append(made.Path, name)
		made.label = fmt.Sprintf("%#v in %s", step, made.label)
	}
	target := reflect.ValueOf(&value).Elem()
	if !part.fitsPlaceholder(target) {
		panic(fmt.Sprintf("%s has the type %v, not %T", made.label, part.Type, value))
	}
	number := markerMin + int64(len(h.story.placeholders))*markerStep +
		h.story.program.random.Int63n(markerStep)
	made.Marker = strconv.FormatInt(number, 10)
	if target.Kind() == reflect.String {
		made.Marker = "x" + made.Marker + "X" // A change of case destroys it, which is noticed.
		target.SetString(made.Marker)
	} else {
		target.Set(reflect.ValueOf(number).Convert(target.Type()))
	}
	h.story.placeholders = append(h.story.placeholders, made)
	return value
}

func (c *codec) pointee() *codec {
	for c.Kind() == reflect.Pointer && !c.custom {
		c = c.elem
	}
	return c
}

// member returns the codec of a field, an entry or an item, and its name or index in JSON. The
// codec is nil if there is none. A type that marshals itself may have any member.
func (c *codec) member(step any) (*codec, any) {
	_, isIndex := step.(int)
	switch {
	case c.custom:
		return c, step
	case c.Kind() == reflect.Map:
		return c.elem, fmt.Sprint(step)
	case isIndex && !c.isBytes():
		return c.elem, step
	}
	for _, f := range c.fields {
		if step == f.goName || step == f.name {
			return f.codec, f.name
		}
	}
	return nil, nil
}

// fitsPlaceholder also lets a string stand for a number, because a key may be made from one.
func (c *codec) fitsPlaceholder(target reflect.Value) bool {
	v, isText := reflect.Zero(c.Type), target.Kind() == reflect.String
	return c.custom || v.CanInt() || v.CanUint() || v.CanFloat() && (isText || target.CanFloat()) ||
		v.Kind() == reflect.String && isText
}

// listStory answers the request for the story's calls. It lists them twice, with different markers,
// because a value that was computed from a marker then differs.
func (p *program) listStory(rep *reply) error {
	const rule = "a story can pass a placeholder on, but cannot compare it or compute with it"
	var texts [2]string
	for i := range texts {
		s := &story{round: round{program: p}}
		p.Story(&StoryCaller{&Caller{round: &s.round}, s})
		texts[i] = fmt.Sprint(s.calls)
		for _, each := range s.placeholders {
			if !strings.Contains(texts[i], each.Marker) {
				return fmt.Errorf("no call has the placeholder for %s; %s", each.label, rule)
			}
			texts[i] = strings.ReplaceAll(texts[i], each.Marker, each.label)
		}
		rep.Calls, rep.Placeholders = s.calls, s.placeholders
	}
	if texts[0] != texts[1] {
		return errors.New("it lists other calls each time; it must be deterministic, and " + rule)
	}
	return nil
}
