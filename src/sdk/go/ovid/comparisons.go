package ovid

// This file finds the values that get past the comparisons in a program's source, for its tests.

import (
	"go/ast"
	"go/token"
	"math"
	"strconv"
	"strings"
)

const comparedBytesMax = 100

// A comparison is as in the worker protocol. Its Value is a string or a number.
type comparison struct {
	Name     string `json:"name"`
	Value    any    `json:"value"`
	Assigned bool   `json:"assigned"`
}

type comparisonScan struct {
	found    []comparison
	compared map[ast.Node]bool
	assigned map[any]bool // has the strings that occur outside of comparisons
}

// noteComparisons looks at a function that the handlers can reach.
func (s *sourceScan) noteComparisons(d declaration) {
	ast.Inspect(d.node, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.BinaryExpr:
			if n.Op.Precedence() == token.EQL.Precedence() {
				isOrder := n.Op != token.EQL && n.Op != token.NEQ
				s.compare(d.file, n.X, n.Y, isOrder)
				s.compare(d.file, n.Y, n.X, isOrder)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, each := range clause.(*ast.CaseClause).List {
					s.compare(d.file, n.Tag, each, false)
				}
			}
		case *ast.IndexExpr:
			s.compareWithMembers(d.file, n.Index, n.X)
		case *ast.CallExpr:
			switch importPath, name := d.file.qualified(n.Fun); {
			case len(n.Args) != 2:
			case importPath == "strings":
				s.compare(d.file, n.Args[0], n.Args[1], false)
			case strings.HasSuffix(importPath, "slices") && name == "Contains":
				s.compareWithMembers(d.file, n.Args[1], n.Args[0])
			}
		}
		if text, ok := s.stringOf(d.file, node); ok && !s.comparisons.compared[node] {
			s.comparisons.assigned[text] = true
		}
		return !s.comparisons.compared[node]
	})
}

// compareWithMembers takes the keys of a map, or the items of a slice.
func (s *sourceScan) compareWithMembers(file *sourceFile, variable, collection ast.Expr) {
	d := s.resolve(file, collection)
	if d.node == nil {
		d = declaration{node: collection, file: file}
	}
	if literal, ok := d.node.(*ast.CompositeLit); ok {
		for _, each := range literal.Elts {
			if pair, ok := each.(*ast.KeyValueExpr); ok {
				each = pair.Key
			}
			s.compare(d.file, variable, each, false)
		}
	}
}

func (s *sourceScan) compare(file *sourceFile, variable, constant ast.Expr, isOrder bool) {
	name, ok := comparedName(variable)
	var value any
	if text, isString := s.stringOf(file, constant); isString {
		value, ok = text, ok && len(text) <= comparedBytesMax && strconv.CanBackquote(text)
	} else if number, isNumber := s.fold(file, constant, 0); !isNumber || !(math.Abs(number.value) < 1<<53) {
		return
	} else if value = number.value; isOrder {
		value = math.Copysign(math.Floor(math.Abs(number.value))+1, number.value)
	}
	if ok && len(s.comparisons.found) < constantsMax {
		s.comparisons.found = append(s.comparisons.found, comparison{Name: name, Value: value})
		s.comparisons.compared[constant] = true
	}
}

// comparedName reports false for a length, which no single number or string decides.
func comparedName(variable ast.Expr) (name string, ok bool) {
	switch v := variable.(type) {
	case *ast.SelectorExpr:
		return v.Sel.Name, true
	case *ast.StarExpr:
		return comparedName(v.X)
	case *ast.CallExpr:
		if len(v.Args) == 1 && typeName(v.Fun) != "len" { // such as strings.ToLower(plan)
			return comparedName(v.Args[0])
		}
		return "", typeName(v.Fun) != "len"
	}
	return typeName(variable), variable != nil
}

func (s *sourceScan) stringOf(file *sourceFile, node ast.Node) (text string, ok bool) {
	if d := s.resolve(file, node); d.isConstant {
		node = d.node
	}
	if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, err := strconv.Unquote(literal.Value)
		return text, err == nil
	}
	return "", false
}

func (c *comparisonScan) described() []comparison {
	for i := range c.found {
		c.found[i].Assigned = c.assigned[c.found[i].Value]
	}
	return c.found
}
