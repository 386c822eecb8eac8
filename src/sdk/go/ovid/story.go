package ovid

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"sort"
	"strconv"
	"strings"
)

// A StoryCaller lists the calls of App.Story, with [Call], [Ask] and [Signal].
type StoryCaller struct {
	caller *Caller
	story  *story
}

// A story is one run of App.Story. The placeholders with the label probed have a sample as their
// value.
type story struct {
	round
	placeholders []placeholder
	origins      []string // the method and the line of each call
	nonce        int64    // the random part of the markers
	probed       string
	sample       sample
	numbers      map[int]string // the start of the samples, by call
	replacements []string       // each probed marker, followed by its sample
}

// A sample is a first number, its step from call to call, a string's format and a float's end.
type sample struct {
	first, step    int
	text, fraction string
}

// The text has nothing that JSON escapes or that a format interprets.
var storySamples = []sample{{7, 1, "%s", ""}, {987654, -1, "%s", ""},
	{987654, -1, "%sAb-cd_ef.gh:ij/kl mn@op+qr,st=uv#wx|yz", ".125"}}

// An affix survives the trimming of spaces and the joining of a path.
var affix = regexp.MustCompile(`^([-\w]+/|[-\w.:@+,=#|]+)$`)

// Punctuation at an end tells a prefix or a suffix from a key.
var punctuated = regexp.MustCompile(`^[\W_]|[\W_]$`)

const affixesMax = 32

// samplesFromStory returns samples that begin and end with a string of the story, which it may
// replace. There are none without the source.
func (p *program) samplesFromStory() (samples []sample) {
	s, code := newSourceScan(p), runtime.FuncForPC(codeOf(p.Story))
	name, line := code.FileLine(code.Entry())
	// With -trimpath, the name of a file begins with its module.
	if executable, _ := os.Executable(); !filepath.IsAbs(name) && s.findModule("", executable) {
		name = filepath.Join(s.directoryOf(filepath.Dir(name)), filepath.Base(name))
	}
	file, err := parser.ParseFile(s.files, name, nil, 0)
	if err != nil {
		return nil
	}
	var found []string
	isFound, end := map[string]bool{}, file.Pos()
	ast.Inspect(file, func(node ast.Node) bool {
		if node == nil {
			return false
		} else if node.End() > end && s.files.Position(node.Pos()).Line == line {
			end = node.End()
		}
		literal, ok := node.(*ast.BasicLit)
		if !ok {
			literal, ok = s.resolve(&sourceFile{}, node).node.(*ast.BasicLit)
		}
		if ok && node.Pos() < end {
			if text, _ := strconv.Unquote(literal.Value); !isFound[text] {
				found, isFound[text] = append(found, text), true
			}
		}
		return true
	})
	sort.SliceStable(found, func(i, j int) bool {
		one, other := punctuated.MatchString(found[i]), punctuated.MatchString(found[j])
		return one && !other || one == other && len(found[i]) < len(found[j])
	})
	for _, text := range found {
		if len(samples) < affixesMax && affix.MatchString(text) && !isSlot(text, found) {
			samples = append(samples, sample{7, 1, text + "%s" + strings.Trim(text, "/"), ""})
		}
	}
	return samples
}

// isSlot reports whether another string may be a template, in which the story replaces this one.
func isSlot(text string, all []string) bool {
	pattern := regexp.QuoteMeta(text) + `(\W|$)`
	if !punctuated.MatchString(text[:1]) {
		pattern = `\b` + pattern
	}
	slot := regexp.MustCompile(pattern)
	for _, each := range all {
		if each != text && slot.MatchString(each) {
			return true
		}
	}
	return false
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
	c.story.origins = append(c.story.origins, fmt.Sprintf("(%s) (%s)", h.label, traceback().place()))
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
// string. Do not compare it or compute with it; Ovid runs the story several times to find that.
// Ovid skips a call whose placeholder has no value, as after a refusal. A path that does not fit
// the result's type is an error.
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
	s := h.story
	made.Marker = strconv.FormatInt(markerMin+int64(len(s.placeholders))*markerStep+s.nonce, 10)
	if target.Kind() == reflect.String {
		made.Marker = "x" + made.Marker + "X" // It must not pass for a number.
	}
	s.placeholders = append(s.placeholders, made)
	text := made.Marker
	if made.label == s.probed {
		text = s.sampleFor(made.Call, part, target)
		s.replacements = append(s.replacements, made.Marker, text)
	}
	if target.Kind() == reflect.String {
		target.SetString(text)
	} else {
		number, _ := strconv.ParseFloat(text, 64)
		target.Set(reflect.ValueOf(number).Convert(target.Type()))
	}
	return value
}

func (s *story) sampleFor(call int, part *codec, target reflect.Value) string {
	if s.numbers[call] == "" {
		s.numbers[call] = strconv.Itoa(s.sample.first + s.sample.step*len(s.numbers))
	}
	switch v := reflect.Zero(part.Type); {
	case v.CanInt() || v.CanUint() || target.CanInt() || target.CanUint():
		return s.numbers[call]
	case target.CanFloat():
		return s.numbers[call] + s.sample.fraction
	}
	return fmt.Sprintf(s.sample.text, s.numbers[call])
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

func (s *story) list() { s.program.Story(&StoryCaller{&Caller{round: &s.round}, s}) }

// change runs the story again, and names the first call that differs from this run's call with the
// samples in place of their markers. It is empty if there is none.
func (s *story) change(probed string, with sample) string {
	probe := &story{round: round{program: s.program}, nonce: s.nonce, probed: probed, sample: with,
		numbers: map[int]string{}}
	hasEnded := false
	func() {
		defer func() { _ = recover() }() // A validation may reject the sample.
		probe.list()
		hasEnded = true
	}()
	filled, unchanged := strings.NewReplacer(probe.replacements...), strings.NewReplacer()
	for i, origin := range s.origins {
		if i == len(probe.calls) && !hasEnded {
			break
		} else if i == len(probe.calls) ||
			!reflect.DeepEqual(partsOf(s.calls[i], filled), partsOf(probe.calls[i], unchanged)) {
			return fmt.Sprintf("call %d %s", i+1, origin)
		}
	}
	if count := len(s.calls); count < len(probe.calls) {
		return fmt.Sprintf("call %d %s", count+1, probe.origins[count])
	}
	return ""
}

// partsOf parses the arguments, because the order of a map's keys depends on their text.
func partsOf(call item, markers *strings.Replacer) []any {
	var arguments any
	decoder := json.NewDecoder(strings.NewReader(markers.Replace(call.Arguments)))
	decoder.UseNumber()
	_ = decoder.Decode(&arguments)
	return []any{call.EntityType, call.Method, markers.Replace(call.EntityKey),
		markers.Replace(call.IdempotencyKey), arguments}
}

// listStory answers the request for the story's calls.
func (p *program) listStory(rep *reply) error {
	const rule = "a story can pass a placeholder on, but cannot compare it or compute with it"
	s := &story{round: round{program: p}, nonce: p.random.Int63n(markerStep)}
	defer func() {
		value := recover()
		if err, ok := value.(runtime.Error); ok && len(s.placeholders) > 0 {
			panic(fmt.Errorf("%w; %s", err, rule))
		} else if value != nil {
			panic(value)
		}
	}()
	s.list()
	if call := s.change("", sample{}); call != "" {
		return errors.New("it must be deterministic, but another run changes " + call)
	}
	text, isProbed := fmt.Sprint(s.calls), map[string]bool{}
	samples := append(storySamples, p.samplesFromStory()...)
	for _, each := range s.placeholders {
		for i := 0; i < len(samples) && !isProbed[each.label]; i++ {
			if call := s.change(each.label, samples[i]); call != "" {
				return fmt.Errorf("the placeholder for %s is used in a way that changes %s; %s",
					each.label, call, rule)
			}
		}
		isProbed[each.label] = true
		if !strings.Contains(text, each.Marker) {
			return fmt.Errorf("the placeholder for %s is unused; %s", each.label, rule)
		}
	}
	rep.Calls, rep.Placeholders = s.calls, s.placeholders
	return nil
}
