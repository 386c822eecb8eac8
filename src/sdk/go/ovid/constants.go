package ovid

import (
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
)

// Reflection cannot see the numbers in a program, so this file reads them from its source.
const (
	constantsMax   = 200
	sourceBytesMax = 1 << 20 // bounds the time that the start of a worker spends on parsing
	foldDepthMax   = 16
)

// constants returns the numbers of App.Constants. If the source is present, it adds its numbers, and
// also returns its comparisons.
func (p *program) constants() ([]float64, []comparison) {
	s := newSourceScan(p)
	if build, ok := debug.ReadBuildInfo(); ok {
		executable, _ := os.Executable()
		if build.Path == "command-line-arguments" { // as after `go build main.go`
			s.findModule("", filepath.Dir(executable))
			s.scan(filepath.Dir(executable))
		} else if s.findModuleOfHandlers(build.Main.Path) ||
			s.findModule(build.Main.Path, executable) {
			s.scan(s.directoryOf(build.Path))
		}
	}
	return s.sorted(), s.comparisons.described()
}

// A sourceScan follows names from the handlers. It knows no types, so a method that is called
// stands for all of that name.
type sourceScan struct {
	program      *program
	module, root string
	bytes        int
	files        *token.FileSet
	packages     map[string]map[string]declaration // by directory and name
	methods      map[string][]declaration
	roots        []declaration
	visited      map[ast.Node]bool
	accepted     int // counts the hazards that comments have accepted
	numbers      map[float64]bool
	comparisons  comparisonScan
}

// A declaration is a function, or the value of a constant or of a package's variable.
type declaration struct {
	node       ast.Node
	file       *sourceFile
	isConstant bool
}

type sourceFile struct {
	names   map[string]declaration // of its package
	imports map[string]string      // paths by local name
	syntax  *ast.File
}

func newSourceScan(p *program) *sourceScan {
	s := &sourceScan{program: p, packages: map[string]map[string]declaration{},
		methods: map[string][]declaration{}, visited: map[ast.Node]bool{},
		numbers: map[float64]bool{}, files: token.NewFileSet(),
		comparisons: comparisonScan{compared: map[ast.Node]bool{}, assigned: map[any]bool{}}}
	for _, number := range p.Constants {
		s.add(number)
	}
	return s
}

func (s *sourceScan) add(number float64) {
	if len(s.numbers) < constantsMax && !math.IsInf(number, 0) && !math.IsNaN(number) {
		s.numbers[number+0] = true // The sum has no negative zero.
	}
}

func (s *sourceScan) sorted() (numbers []float64) {
	for number := range s.numbers {
		numbers = append(numbers, number)
	}
	sort.Float64s(numbers)
	return numbers
}

var moduleLine = regexp.MustCompile(`(?m)^\s*module\s+"?([^\s"]+)`)

// findModule looks in the directory and above it. An empty name stands for any module.
func (s *sourceScan) findModule(name, directory string) bool {
	for ; filepath.IsAbs(directory) && directory != "/"; directory = filepath.Dir(directory) {
		text, _ := os.ReadFile(filepath.Join(directory, "go.mod"))
		if found := moduleLine.FindSubmatch(text); found != nil {
			s.module, s.root = string(found[1]), directory
			return name == "" || name == s.module
		}
	}
	return false
}

// findModuleOfHandlers follows the handlers' file names, which are absolute without -trimpath.
func (s *sourceScan) findModuleOfHandlers(name string) bool {
	for code := range s.program.handlers {
		if file, _ := runtime.FuncForPC(code).FileLine(code); s.findModule(name, file) {
			return true
		}
	}
	return false
}

// directoryOf returns an empty string unless the package is the application's own.
func (s *sourceScan) directoryOf(importPath string) string {
	if s.module == "" || isLibrary(importPath) || !strings.HasPrefix(importPath+"/", s.module+"/") {
		return ""
	}
	return filepath.Join(s.root, strings.TrimPrefix(importPath, s.module))
}

func isLibrary(importPath string) bool { return importPath == typeOf[None]().PkgPath() }

func (s *sourceScan) scan(mainDirectory string) {
	defer func() { _ = recover() }() // No source may prevent a start.
	s.parsePackage(mainDirectory)
	// The handlers come first, in case there are too many numbers.
	sort.SliceStable(s.roots, func(i, j int) bool {
		return !s.roots[i].isConstant && s.roots[j].isConstant
	})
	for _, root := range s.roots {
		s.visit(root)
	}
}

func (s *sourceScan) parsePackage(directory string) {
	if directory == "" || s.packages[directory] != nil {
		return
	}
	s.packages[directory] = map[string]declaration{}
	entries, _ := os.ReadDir(directory)
	var imported []string
	for _, entry := range entries {
		name := filepath.Join(directory, entry.Name())
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		info, err := os.Stat(name)
		if err != nil || !info.Mode().IsRegular() || info.Size() > int64(sourceBytesMax-s.bytes) {
			continue
		}
		s.bytes += int(info.Size())
		parsed, err := parser.ParseFile(s.files, name, nil, parser.ParseComments)
		if err != nil {
			continue
		}
		file := &sourceFile{s.packages[directory], map[string]string{}, parsed}
		for _, each := range parsed.Imports {
			importPath, _ := strconv.Unquote(each.Path.Value)
			if imported = append(imported, importPath); each.Name != nil {
				file.imports[each.Name.Name] = importPath
			} else {
				file.imports[path.Base(importPath)] = importPath
			}
		}
		for _, each := range parsed.Decls {
			s.declare(file, each)
		}
	}
	for _, importPath := range imported {
		s.parsePackage(s.directoryOf(importPath))
	}
}

func (s *sourceScan) declare(file *sourceFile, node ast.Decl) {
	switch d := node.(type) {
	case *ast.FuncDecl:
		declared := declaration{node: d, file: file}
		if d.Recv == nil {
			file.names[d.Name.Name] = declared
		} else if _, isFake := s.program.fakes[typeName(d.Recv.List[0].Type)]; !isFake {
			s.methods[d.Name.Name] = append(s.methods[d.Name.Name], declared)
			if first := d.Type.Params.List; len(first) > 0 &&
				strings.HasSuffix(file.libraryType(first[0].Type), "Context") {
				s.roots = append(s.roots, declared)
			}
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			values, _ := spec.(*ast.ValueSpec)
			for i := 0; values != nil && i < len(values.Values); i++ {
				declared := declaration{values.Values[i], file, d.Tok == token.CONST}
				if file.names[values.Names[i].Name] = declared; declared.isConstant {
					s.roots = append(s.roots, declared)
				}
			}
		}
	}
}

// bareType removes pointers and type arguments.
func bareType(typ ast.Expr) ast.Expr {
	switch t := typ.(type) {
	case *ast.StarExpr:
		return bareType(t.X)
	case *ast.IndexExpr:
		return bareType(t.X)
	case *ast.IndexListExpr:
		return bareType(t.X)
	}
	return typ
}

func typeName(typ ast.Expr) string {
	if name, ok := bareType(typ).(*ast.Ident); ok {
		return name.Name
	}
	return ""
}

// qualified splits a name such as time.Second. The path is empty for any other expression.
func (f *sourceFile) qualified(node ast.Node) (importPath, name string) {
	if selector, ok := node.(*ast.SelectorExpr); ok {
		if first, ok := selector.X.(*ast.Ident); ok && first.Obj == nil {
			return f.imports[first.Name], selector.Sel.Name
		}
	}
	return "", ""
}

func (f *sourceFile) libraryType(typ ast.Expr) string {
	if importPath, name := f.qualified(bareType(typ)); isLibrary(importPath) {
		return name
	}
	return ""
}

// resolve returns what a name refers to. The result has no node if that is unknown.
func (s *sourceScan) resolve(file *sourceFile, node ast.Node) declaration {
	name, ok := node.(*ast.Ident)
	if !ok {
		importPath, member := file.qualified(node)
		return s.packages[s.directoryOf(importPath)][member]
	}
	if name.Obj == nil || name.Obj.Kind == ast.Fun {
		return file.names[name.Name]
	}
	values, _ := name.Obj.Decl.(*ast.ValueSpec)
	for i := 0; values != nil && i < len(values.Values); i++ {
		if values.Names[i].Name == name.Name {
			return declaration{values.Values[i], file, name.Obj.Kind == ast.Con}
		}
	}
	return declaration{}
}

func (s *sourceScan) visit(d declaration) {
	if d.node == nil || s.visited[d.node] {
		return
	}
	s.visited[d.node] = true
	switch d.node.(type) {
	case *ast.FuncDecl, *ast.FuncLit:
		s.noteComparisons(d)
	}
	ast.Inspect(d.node, func(node ast.Node) bool {
		if number, ok := s.fold(d.file, node, 0); ok {
			s.add(number.value)
			return false
		}
		switch n := node.(type) {
		case *ast.Ident:
			s.visit(s.resolve(d.file, n))
		case *ast.SelectorExpr:
			s.visit(s.resolve(d.file, n))
			if importPath, _ := d.file.qualified(n); importPath == "" {
				s.visit(declaration{node: n.X, file: d.file})
				for _, method := range s.methods[n.Sel.Name] {
					s.visit(method)
				}
			}
			return false
		case *ast.CompositeLit:
			if d.file.libraryType(n.Type) != "" {
				s.visit(declaration{node: testedBody(n), file: d.file})
				return false
			}
		}
		return true
	})
}

// testedBody returns the Func of a Task that has Uses, and nil for any other literal.
func testedBody(literal *ast.CompositeLit) ast.Node {
	fields := map[string]ast.Node{}
	for _, each := range literal.Elts {
		if pair, ok := each.(*ast.KeyValueExpr); ok {
			fields[typeName(pair.Key)] = pair.Value
		}
	}
	if fields["Uses"] == nil {
		return nil
	}
	return fields["Func"]
}

// A folded is the value of a constant expression. A duration has seconds, and is not an integer.
type folded struct {
	value     float64
	isInteger bool
}

var (
	secondsOf = map[string]float64{"Nanosecond": 1e-9, "Microsecond": 1e-6, "Millisecond": 1e-3,
		"Second": 1, "Minute": 60, "Hour": 3600}
	numericType = regexp.MustCompile(`^(u?int|float)\d*$`)
)

func (s *sourceScan) fold(file *sourceFile, node ast.Node, depth int) (folded, bool) {
	if depth > foldDepthMax {
		return folded{}, false
	}
	switch n := node.(type) {
	case *ast.BasicLit:
		if value, err := strconv.ParseUint(n.Value, 0, 64); err == nil {
			return folded{float64(value), true}, true
		}
		value, err := strconv.ParseFloat(n.Value, 64)
		return folded{value, false}, err == nil
	case *ast.ParenExpr:
		return s.fold(file, n.X, depth+1)
	case *ast.UnaryExpr:
		x, ok := s.fold(file, n.X, depth+1)
		return folded{-x.value, x.isInteger}, ok && n.Op == token.SUB
	case *ast.CallExpr:
		importPath, name := file.qualified(n.Fun)
		if len(n.Args) == 1 &&
			(importPath == "time" && name == "Duration" || numericType.MatchString(typeName(n.Fun))) {
			x, ok := s.fold(file, n.Args[0], depth+1)
			return folded{x.value, !strings.HasPrefix(typeName(n.Fun), "float")}, ok
		}
	case *ast.BinaryExpr:
		if x, ok := s.fold(file, n.X, depth+1); ok {
			if y, ok := s.fold(file, n.Y, depth+1); ok {
				return x.apply(n.Op, y)
			}
		}
	case *ast.Ident, *ast.SelectorExpr:
		if importPath, name := file.qualified(n); importPath == "time" {
			return folded{value: secondsOf[name]}, secondsOf[name] != 0
		}
		if d := s.resolve(file, n); d.isConstant {
			return s.fold(d.file, d.node, depth+1)
		}
	}
	return folded{}, false
}

func (x folded) apply(operator token.Token, y folded) (folded, bool) {
	x.isInteger = x.isInteger && y.isInteger
	switch operator {
	case token.ADD:
		x.value += y.value
	case token.SUB:
		x.value -= y.value
	case token.MUL:
		x.value *= y.value
	case token.SHL:
		x.value = math.Ldexp(x.value, int(y.value))
	case token.QUO:
		if x.value /= y.value; x.isInteger {
			x.value = math.Trunc(x.value)
		}
	default:
		return x, false
	}
	return x, true
}
