package ovid

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

const tracebackFramesMax = 10

// A tracedError is a panic, with the stack that it had.
type tracedError struct {
	text, traceback string
	value           any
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

// traceback describes the innermost frames of the application in the stack of a panic. It is never
// empty, and unlike debug.Stack, it is equal in every process.
func traceback() string {
	var own, ofLibraries, all []string
	frames := runtime.CallersFrames(callers(nil)[2:])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		line := fmt.Sprintf("  %s at %s:%d", frame.Function, frame.File, frame.Line)
		all = append(all, line)
		switch name, _, _ := strings.Cut(frame.Function, "."); {
		case !isOwnSource(frame.File) || name == "runtime" || name == "reflect":
		case isInOwnModule(frame):
			own = append(own, line)
		default:
			ofLibraries = append(ofLibraries, line)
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
	return strings.Join(own, "\n")
}
