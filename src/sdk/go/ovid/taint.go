package ovid

// This file follows the results of hazardous calls through the source, to decide whether they are
// only logged. This taint analysis is approximate. It only confirms or refutes what the name of a
// logger suggests.

import (
	"go/ast"
	"regexp"
	"strings"
)

const flowDepthMax = 6

var loggingName = regexp.MustCompile(`(^|[^a-zA-Z])(s?log|logger|logf|logrus|zap|zerolog|[gk]log|print|println|debug|trace)($|[^a-z])|` +
	`(Log|Logger|Logf|Debug|Trace|Print[a-z]*|Fprint[a-z]*)($|[^a-z])|\.(Info|Warn|Error)[fw]?$`)

// A flow follows such results through one function. A taint is the report of the hazard on which
// something depends, and is empty if there is none.
type flow struct {
	scan     *sourceScan
	function declaration
	chain    []callSite // leads to the function
	depth    int

	tainted   map[*ast.Object]string
	changed   map[*ast.Object]string      // has the variables that refer to a tainted object
	owners    map[*ast.Object]*ast.Object // After `item := w.Items[0]`, w owns item.
	condition string                      // decides whether the current statement runs
	result    string
	effect    string // has reached the context or a panic, or is a hazard even without a result
}

func (s *sourceScan) newFlow(function declaration, chain []callSite) *flow {
	return &flow{scan: s, function: function, chain: chain, tainted: map[*ast.Object]string{},
		changed: map[*ast.Object]string{}, owners: map[*ast.Object]*ast.Object{}}
}

// escapeFrom returns a hazard within a logging statement that affects more than the log.
func (f *flow) escapeFrom(statement ast.Node) string {
	f.visit(statement)
	for _, each := range f.parameters() {
		f.effect = orDefault(f.effect, f.changed[each])
	}
	return f.effect
}

// parameters begins with the receiver, if there is one. It has nil for one without a name.
func (f *flow) parameters() (all []*ast.Object) {
	function := f.function.node.(*ast.FuncDecl)
	fields := function.Type.Params.List
	if function.Recv != nil {
		fields = append(function.Recv.List[:1:1], fields...)
	}
	for _, field := range fields {
		if len(field.Names) == 0 {
			all = append(all, nil)
		}
		for _, name := range field.Names {
			all = append(all, name.Obj)
		}
	}
	return all
}

func childrenOf(parent ast.Node) (children []ast.Node) {
	ast.Inspect(parent, func(node ast.Node) bool {
		if node != parent && node != nil {
			children = append(children, node)
		}
		return node == parent
	})
	return children
}

// visit returns the taint of an expression.
func (f *flow) visit(node ast.Node) string {
	switch n := node.(type) {
	case *ast.Ident:
		return f.tainted[n.Obj]
	case *ast.CallExpr:
		return f.call(n, false)
	case *ast.ExprStmt:
		if call, ok := n.X.(*ast.CallExpr); ok {
			return f.call(call, true)
		}
	case *ast.IfStmt, *ast.ForStmt, *ast.SwitchStmt, *ast.CaseClause:
		f.branch(n)
		return ""
	}
	taint := f.condition
	for _, each := range childrenOf(node) {
		taint = orDefault(taint, f.visit(each))
	}
	switch n := node.(type) {
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			f.assign(target, n.Rhs[i%len(n.Rhs)], taint)
		}
	case *ast.ValueSpec:
		for _, name := range n.Names {
			f.assign(name, nil, taint)
		}
	case *ast.IncDecStmt:
		f.assign(n.X, nil, taint)
	case *ast.ReturnStmt:
		f.result = orDefault(f.result, taint)
	}
	return taint
}

func (f *flow) branch(node ast.Node) {
	condition, result := f.condition, f.result
	for _, each := range childrenOf(node) {
		taint := f.visit(each)
		if _, ok := each.(ast.Expr); ok {
			f.condition = orDefault(f.condition, taint)
		}
	}
	if f.result == result { // After an early return, the rest depends on the condition too.
		f.condition = condition
	}
}

func (f *flow) assign(target, value ast.Expr, taint string) {
	if name, ok := target.(*ast.Ident); !ok {
		f.change(target, taint)
	} else if name.Obj != nil && taint != "" {
		f.tainted[name.Obj] = taint
	} else if name.Obj != nil {
		f.owners[name.Obj] = f.root(value)
	}
}

func (f *flow) root(node ast.Node) *ast.Object {
	switch n := node.(type) {
	case *ast.Ident:
		if owner := f.owners[n.Obj]; owner != nil {
			return owner
		}
		return n.Obj
	case *ast.SelectorExpr, *ast.IndexExpr, *ast.StarExpr, *ast.UnaryExpr, *ast.ParenExpr:
		return f.root(childrenOf(n)[0])
	}
	return nil
}

func (f *flow) change(target ast.Expr, taint string) {
	if root := f.root(target); root != nil && taint != "" {
		f.changed[root], f.tainted[root] = taint, taint
	}
}

func (f *flow) isContext(node ast.Expr) bool {
	if root := f.root(node); root != nil {
		field, ok := root.Decl.(*ast.Field)
		return ok && strings.HasSuffix(f.function.file.libraryType(field.Type), "Context")
	}
	return false
}

// isMethodOfState returns whether the call has a form such as w.Order.PrintLabel().
func (f *flow) isMethodOfState(call *ast.CallExpr) bool {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	return ok && f.function.node.(*ast.FuncDecl).Recv != nil && typeName(selector.X) == "" &&
		f.root(selector) == f.parameters()[0] && !loggingName.MatchString(calleeText(selector.X))
}

func (f *flow) call(call *ast.CallExpr, isStatement bool) string {
	chain := append(f.chain[:len(f.chain):len(f.chain)], callSite{f.function.file, call})
	if callee := f.scan.calleeOf(f.function, call); callee.node != nil && f.depth < flowDepthMax {
		return f.follow(f.scan.newFlow(callee, chain), call)
	}
	taint := orDefault(f.scan.hazardOfCall(chain), f.condition)
	for _, each := range childrenOf(call) {
		taint = orDefault(taint, f.visit(each))
	}
	importPath, name := f.function.file.qualified(bareType(call.Fun))
	switch {
	case loggingName.MatchString(calleeText(call.Fun)) && !f.isMethodOfState(call):
	case len(call.Args) > 0 && (f.isContext(call.Fun) || isLibrary(importPath)),
		typeName(call.Fun) == "panic", importPath == "time" && name == "Sleep":
		f.effect = orDefault(f.effect, taint)
	case isStatement:
		f.change(call.Fun, taint)
	}
	return taint
}

// follow carries over what a callee does, and returns the taint of its result.
func (f *flow) follow(callee *flow, call *ast.CallExpr) string {
	function, parameters, args := callee.function.node.(*ast.FuncDecl), callee.parameters(), call.Args
	if function.Recv != nil {
		args = append([]ast.Expr{call.Fun}, args...)
	}
	for i, each := range args {
		if i == len(parameters) { // The last parameter is variadic.
			parameters = append(parameters, parameters[i-1])
		}
		if taint := f.visit(each); taint != "" && parameters[i] != nil {
			callee.tainted[parameters[i]] = taint
		}
	}
	callee.depth, callee.condition = f.depth+1, f.condition
	callee.visit(function)
	for i, each := range args {
		f.change(each, callee.changed[parameters[i]])
	}
	f.effect = orDefault(f.effect, callee.effect)
	return callee.result
}
