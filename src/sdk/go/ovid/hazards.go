package ovid

// This file notices code that would give another result in a replay, or that would leave a test.
// Such a hazard fails a test. A box only warns of it, because earlier releases have accepted it.
// Go has no hook for the clock, so most of them are found in the source.

import (
	"errors"
	"fmt"
	"go/ast"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

const useATask = "only a task may reach the network or other programs, so move that into one"

// hazardousCalls has the remedy for each function that a workflow must not call.
var hazardousCalls = []struct {
	function *regexp.Regexp
	remedy   string
	source   string // is its name in a comment that accepts it, if one can
}{
	{regexp.MustCompile(`^time\.(Now|Since|Until)$`),
		"each replay would get another time, so use ctx.Now or ctx.Elapsed", "clock"},
	{regexp.MustCompile(`^time\.(Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$`), "use ctx.Sleep", ""},
	{regexp.MustCompile(`^(math|crypto)/rand(/v2)?\.(Int|Uint|Float|Perm|Shuffle|Read|N$)|/uuid\.New(String|Random)?$`),
		"each replay would get another value, so use ctx.Rand or a task", "random"},
	{regexp.MustCompile(`^(net\.(Dial|Listen|Lookup[A-Z]\w+)(TCP|UDP|Timeout|Packet)?|net/http\.(Get|Head|Post|PostForm)|` +
		`net/smtp\.SendMail|os/exec\.Command(Context)?)$`),
		useATask, ""},
}

// reportHazard returns an error in a test. Otherwise it warns, in one step of each process. A box
// may discard a run with its log, so a repetition of that step warns again.
func (c *Context) reportHazard(text string) error {
	return c.reportHazardOfKind(text, text)
}

// reportHazardOfKind serves a text that quotes data. It warns only of the first text of each kind.
func (c *Context) reportHazardOfKind(kind, text string) error {
	if c.request.InTest || !c.program.isWorker {
		return errors.New(text)
	}
	if c.request.Type == "handle" {
		line := logLine{Warning, truncated(c.holder()+": "+text, logBytesMax)}
		own := hazardWarning{c.request.EntityKey, c.request.State, line}
		if first, _ := warnedHazards.LoadOrStore(kind, own); first == own {
			defer c.enter("Context.Logf").Unlock()
			if !contains(c.reply.Log, line) {
				c.reply.Log = append(c.reply.Log, line)
			}
		}
	}
	return nil
}

// A hazardWarning is a line of the log, with the key and the state of the step that has logged it.
type hazardWarning struct {
	key, state string
	line       logLine
}

var (
	warnedHazards sync.Map // has the first hazardWarning of each kind
	sourceHazards sync.Map // has the text for each workflow's reflect.Type, which may be empty
	watchedSteps  sync.Map // has the Context of each goroutine that runs a watched handler, by name
)

// The default transport calls its Proxy for each request, in the goroutine that makes it.
func init() {
	transport, ok := http.DefaultTransport.(*http.Transport)
	if !ok || transport.Proxy == nil {
		return
	}
	proxy := transport.Proxy
	transport.Proxy = func(request *http.Request) (*url.URL, error) {
		if step, ok := watchedSteps.Load(goroutineName()); ok {
			if err := step.(*Context).reportRequest(); err != nil {
				return nil, err
			}
		}
		return proxy(request)
	}
}

func (c *Context) reportRequest() error {
	if isLogging(string(debug.Stack())) {
		if c.request.InTest && c.program.isWorker { // The kernel would kill the confined process.
			return errors.New("a logger cannot reach the network in sim or explore")
		}
		return nil
	}
	place := "unknown"
	for frames := runtime.CallersFrames(callers()); ; {
		frame, more := frames.Next()
		if isOwnSource(frame.File) && !strings.HasPrefix(frame.Function, "net/http.") {
			place = fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line)
		}
		if place != "unknown" || !more {
			break
		}
	}
	err := c.reportHazard(fmt.Sprintf("it has sent an HTTP request (%s); %s", place, useATask))
	if err != nil {
		c.hazard.CompareAndSwap(nil, &err)
	}
	return err
}

// watchRequests attributes the goroutine's HTTP requests to this step, until the result is called.
func (c *Context) watchRequests(goroutine string) (stop func()) {
	watchedSteps.Store(goroutine, c)
	return func() { watchedSteps.Delete(goroutine) }
}

// checkSource reports the first hazard in the source of the workflow's function, if that is present.
func (s *workflowStep) checkSource() error {
	text, isKnown := sourceHazards.Load(s.owner.state.Type)
	if !isKnown {
		text = newSourceScan(s.program).hazardIn(s.owner.function)
		sourceHazards.Store(s.owner.state.Type, text)
	}
	if text == "" {
		return nil
	}
	return s.reportHazard(text.(string))
}

// checkTransforms reports an UnmarshalJSON that changes an argument each time, and so would do that
// again at each restart.
func (s *workflowStep) checkTransforms(args reflect.Value) error {
	function := s.owner.function
	if len(s.record.Journal) > 0 {
		return nil
	}
	once := new(encoder).arguments(function.parameters, args)
	if once == string(s.record.Arguments) {
		return nil
	}
	again, err := function.decode(once, false)
	if err != nil || new(encoder).arguments(function.parameters, again[0]) == once {
		return nil
	}
	return s.reportHazard(fmt.Sprintf("it gets an argument that its type transforms again whenever "+
		"it is stored, as by a restart (%s); convert it in the function instead",
		definitionOf(function.function)))
}

func (s *sourceScan) hazardIn(function *handler) (text string) {
	defer func() { _ = recover() }() // No source may fail a step.
	code := runtime.FuncForPC(function.function.Pointer())
	file, _ := code.FileLine(code.Entry())
	executable, _ := os.Executable()
	working, _ := os.Getwd()
	directory := ""
	// With -trimpath, the name of a file begins with its module.
	for _, start := range []string{filepath.Dir(file), executable, working} {
		if directory == "" && s.findModule("", start) {
			if directory = s.directoryOf(path.Dir(file)); filepath.IsAbs(file) {
				directory = filepath.Dir(file)
			}
		}
	}
	s.parsePackage(directory)
	receiver, name := function.owner.state.Name(), code.Name()[strings.LastIndex(code.Name(), ".")+1:]
	return s.firstHazard(s.method(receiver, name))
}

func (s *sourceScan) method(receiver, name string) declaration {
	for _, each := range s.methods[name] {
		if typeName(each.node.(*ast.FuncDecl).Recv.List[0].Type) == receiver {
			return each
		}
	}
	return declaration{}
}

// firstHazard follows the calls of functions, and those of methods of the same receiver. The chain
// has the calls that lead to the function.
func (s *sourceScan) firstHazard(d declaration, chain ...callSite) (text string) {
	function, ok := d.node.(*ast.FuncDecl)
	if !ok || s.visited[function] {
		return ""
	}
	s.visited[function] = true
	// A comment that accepts this chain may not apply to the next one that leads here.
	defer func(accepted int) { s.visited[function] = s.accepted == accepted }(s.accepted)
	ast.Inspect(function, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.ExprStmt, *ast.DeferStmt:
			call, ok := childrenOf(n)[0].(*ast.CallExpr)
			if ok && loggingName.MatchString(calleeText(call.Fun)) {
				text = orDefault(text, s.newFlow(d, chain).escapeFrom(n))
				return false
			}
		case *ast.SelectStmt:
			if text == "" && channelsOf(n) > 1 {
				text = fmt.Sprintf("it has a select (%s); each replay may take another case, so use "+
					"ctx.First", s.placeOf(n))
			}
		case *ast.CallExpr:
			if text == "" {
				longer := append(chain[:len(chain):len(chain)], callSite{d.file, n})
				text = orDefault(s.hazardOfCall(longer), s.firstHazard(s.calleeOf(d, n), longer...))
			}
		}
		return text == ""
	})
	return text
}

func channelsOf(statement *ast.SelectStmt) (count int) {
	for _, each := range statement.Body.List {
		if each.(*ast.CommClause).Comm != nil {
			count++
		}
	}
	return count
}

func (s *sourceScan) placeOf(node ast.Node) string {
	place := s.files.Position(node.Pos())
	return fmt.Sprintf("%s:%d", filepath.Base(place.Filename), place.Line)
}

// calleeText returns the names in an expression such as logger.With(...).Info.
func calleeText(callee ast.Expr) string {
	switch e := callee.(type) {
	case *ast.SelectorExpr:
		return calleeText(e.X) + "." + e.Sel.Name
	case *ast.CallExpr:
		return calleeText(e.Fun)
	}
	return typeName(callee)
}

// hazardOfCall judges the last call of the chain, without following it.
func (s *sourceScan) hazardOfCall(chain []callSite) string {
	file, call := chain[len(chain)-1].file, chain[len(chain)-1].call
	importPath, name := file.qualified(call.Fun)
	if alias := s.resolve(file, call.Fun); alias.node != nil { // as after `var now = time.Now`
		importPath, name = alias.file.qualified(alias.node)
	}
	for _, each := range hazardousCalls {
		if !each.function.MatchString(importPath + "." + name) {
			continue
		}
		text := fmt.Sprintf("it calls %s.%s (%s); %s", importPath, name, s.placeOf(call), each.remedy)
		if each.source == "" {
			return text
		} else if advice := s.advice(chain, each.source); advice != "" {
			return text + "; " + advice
		}
		s.accepted++
	}
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok && selector.Sel.Name == "Func" &&
		s.isTask(file, selector.X) {
		return fmt.Sprintf("it calls the function of the task %s (%s); each replay would run it "+
			"again, so use ovid.Run", typeName(selector.X), s.placeOf(call))
	}
	return ""
}

// calleeOf finds a function of the module, or a method of the caller's receiver. Otherwise its
// result has no node.
func (s *sourceScan) calleeOf(d declaration, call *ast.CallExpr) declaration {
	caller := d.node.(*ast.FuncDecl)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok && caller.Recv != nil {
		if own := caller.Recv.List[0]; len(own.Names) > 0 && typeName(selector.X) == own.Names[0].Name {
			return s.method(typeName(own.Type), selector.Sel.Name)
		}
	}
	callee := s.resolve(d.file, bareType(call.Fun))
	if _, ok := callee.node.(*ast.FuncDecl); !ok {
		return declaration{}
	}
	return callee
}

// isTask returns whether the name is that of a variable with a literal of [Task].
func (s *sourceScan) isTask(file *sourceFile, name ast.Expr) bool {
	value := s.resolve(file, name).node
	if address, ok := value.(*ast.UnaryExpr); ok {
		value = address.X
	}
	literal, ok := value.(*ast.CompositeLit)
	return ok && strings.HasSuffix("."+calleeText(bareType(literal.Type)), ".Task")
}
