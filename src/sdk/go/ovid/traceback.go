package ovid

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"strings"
)

const (
	tracebackFramesMax = 10
	firstLineBytesMax  = 400 // A box keeps only 500 bytes of some errors.
)

// A tracedError is a panic, with the stack that it had.
type tracedError struct {
	text  string
	stack trace
	value any
}

func (e *tracedError) Error() string { return e.text }

func (e *tracedError) Unwrap() error {
	err, _ := e.value.(error)
	return err
}

// ownModules has the main package, and the modules that the build has taken from a directory.
var ownModules = func() []string {
	modules := []string{"main"}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, module := range append(build.Deps, &build.Main) {
			version := module.Version
			if module.Replace != nil {
				version = module.Replace.Version
			}
			if module == &build.Main || version == "" || version == "(devel)" {
				modules = append(modules, module.Path)
			}
		}
	}
	return modules
}()

func isInOwnModule(frame runtime.Frame) bool {
	function := strings.ReplaceAll(frame.Function, "%2e", ".") // The linker escapes some dots.
	for _, module := range ownModules {
		if strings.HasPrefix(function, module+".") || strings.HasPrefix(function, module+"/") {
			return true
		}
	}
	return false
}

// A trace has the innermost frames of the application in a stack. It is never empty.
type trace []runtime.Frame

// traceback returns the trace of a panic. Unlike debug.Stack, it is equal in every process.
func traceback() trace {
	var own, ofLibraries, all trace
	frames := runtime.CallersFrames(callers()[2:])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		all = append(all, frame)
		switch name, _, _ := strings.Cut(frame.Function, "."); {
		case !isOwnSource(frame.File) || name == "runtime" || name == "reflect":
		case isInOwnModule(frame):
			own = append(own, frame)
		default:
			ofLibraries = append(ofLibraries, frame)
		}
	}
	if own == nil {
		own = ofLibraries // A test binary may not know its modules.
	}
	if own == nil {
		own = all
	}
	if len(own) > tracebackFramesMax {
		own = own[:tracebackFramesMax]
	}
	return own
}

func (t trace) String() string {
	lines := make([]string, len(t))
	for i, frame := range t {
		lines[i] = fmt.Sprintf("  %s at %s:%d", frame.Function, frame.File, frame.Line)
	}
	return strings.Join(lines, "\n")
}

// place returns the innermost line, such as "trip.go:31".
func (t trace) place() string { return fmt.Sprintf("%s:%d", path.Base(t[0].File), t[0].Line) }

// definitionOf returns where a function begins, such as "trip.go:31". It is empty for a wrapper that
// the compiler has generated.
func definitionOf(function reflect.Value) string {
	code := runtime.FuncForPC(function.Pointer())
	if file, line := code.FileLine(code.Entry()); isOwnSource(file) {
		return fmt.Sprintf("%s:%d", path.Base(file), line)
	}
	return ""
}

// originOf is the place of an error that a function has returned, since such a value has no stack.
func originOf(label string, function reflect.Value) string {
	return strings.TrimSuffix("in "+label+", "+definitionOf(function), ", ")
}

func (h *handler) origin() string { return originOf(h.label, h.function) }

// withPlace adds a place to the text of an error, where a box does not cut it off.
func withPlace(text, place string) string {
	line, _, _ := strings.Cut(text, "\n")
	switch shown := "(" + place + ")"; {
	case text == "" || place == "" || strings.Contains(text, shown):
		return text
	case len(line) > firstLineBytesMax:
		return shown + " " + text
	default:
		return line + " " + shown + text[len(line):]
	}
}
