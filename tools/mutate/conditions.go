package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// condition is an expression that can be broken.
type condition struct {
	kind, file  string
	line        int
	from, to    int // bytes of the file
	text        string
	replacement bool
}

// finder collects the conditions of one file.
type finder struct {
	files  *token.FileSet
	source []byte
	found  []condition
}

// conditionsOf returns the conditions of a file, in the order in which they end.
//
// An operand of && is replaced by true and one of || by false, which drops it. The condition of an if, or of a case in a
// switch without a tag, is replaced by false if it has no such operands: its branch is never taken.
func conditionsOf(file string, source []byte) ([]condition, error) {
	f := finder{files: token.NewFileSet(), source: source}
	tree, err := parser.ParseFile(f.files, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(tree, f.visit)
	slices.SortFunc(f.found, func(a, b condition) int { return a.to - b.to })
	return f.found, nil
}

func (f *finder) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.IfStmt:
		f.addGuard(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			f.addCases(n.Body.List)
		}
	case *ast.BinaryExpr:
		if !isLogical(n) {
			return true
		}
		if isPlanted(n) {
			return false
		}
		f.add(n.X, n.Op == token.LAND)
		f.add(n.Y, n.Op == token.LAND)
	}
	return true
}

func (f *finder) addCases(cases []ast.Stmt) {
	for _, c := range cases {
		for _, e := range c.(*ast.CaseClause).List {
			f.addGuard(e)
		}
	}
}

func (f *finder) addGuard(e ast.Expr) {
	if !isPlanted(e) {
		f.add(e, false)
	}
}

// add leaves out an expression with && or ||, since visit comes to its operands.
func (f *finder) add(e ast.Expr, replacement bool) {
	if isLogical(e) || isErrorCheck(e) {
		return
	}
	from, to := f.files.Position(e.Pos()), f.files.Position(e.End())
	f.found = append(f.found, condition{file: from.Filename, line: from.Line, from: from.Offset, to: to.Offset,
		text: strings.Join(strings.Fields(string(f.source[from.Offset:to.Offset])), " "), replacement: replacement})
}

func isLogical(e ast.Expr) bool {
	b, ok := ast.Unparen(e).(*ast.BinaryExpr)
	return ok && (b.Op == token.LAND || b.Op == token.LOR)
}

// isErrorCheck reports whether e compares a variable called err with nil.
func isErrorCheck(e ast.Expr) bool {
	b, ok := ast.Unparen(e).(*ast.BinaryExpr)
	return ok && isName(b.X, "err") && isName(b.Y, "nil")
}

// isPlanted reports whether e asks for a planted fault. Such a rule has a mutant already.
func isPlanted(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if isName(n, "Plants", "faults", "Faults") {
			return true
		}
	}
	return false
}

func isName(n ast.Node, names ...string) bool {
	id, ok := n.(*ast.Ident)
	return ok && slices.Contains(names, id.Name)
}
