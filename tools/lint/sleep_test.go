package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
)

// checkTestSleep requires tests on the real clock to wait for a condition, because a long sleep is slow and a short
// one is flaky. Under the fake clock of testing/synctest, a sleep is exact and costs nothing. Tests with the build
// tag "rig" are exempt, because the duration of a fault is part of what they test.
//
// Tolerated existing sleeps are counted by function name only, so that a test can move to another file.
func checkTestSleep(t *tree) []finding {
	packages := map[string]testFunctions{}
	for _, f := range t.files {
		if f.isTest() && !f.needsTag("rig") {
			f.eachFunc(func(d *ast.FuncDecl) { packages[f.pkg] = append(packages[f.pkg], readTestFunction(f, d)) })
		}
	}
	counted := map[string][]finding{}
	for _, pkg := range sortedKeys(packages) {
		for _, fn := range packages[pkg].onRealClock() {
			name := funcName(fn.decl)
			for _, at := range bareSleeps(fn) {
				counted[name] = append(counted[name],
					fn.file.at(at, name, "a sleep on the real clock: wait for a condition, or use synctest"))
			}
		}
	}
	return t.counts.compare("sleep", 0, counted)
}

// testFunction is a function or method in a test file. The linter has no type information, so x.stop refers to
// every method named stop.
type testFunction struct {
	file  *file
	decl  *ast.FuncDecl
	name  string          // "f", or ".m" for a method
	names map[string]bool // the names that the function mentions, in the same form
	fake  bool            // the function mentions synctest, or a harness that uses it
}

func readTestFunction(f *file, d *ast.FuncDecl) *testFunction {
	fn := &testFunction{file: f, decl: d, name: d.Name.Name, names: map[string]bool{}}
	if d.Recv != nil {
		fn.name = "." + fn.name
	}
	imports := f.imports()
	var visit func(n ast.Node) bool
	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			from, _ := member(imports, n)
			fn.fake = fn.fake || usesFakeClock(from, n.Sel.Name)
			if from == "" {
				fn.names["."+n.Sel.Name] = true
				ast.Inspect(n.X, visit)
			}
			return false
		case *ast.Ident:
			if n.Obj == nil || n.Obj.Kind == ast.Fun { // Any other identifier is a variable or a type of this file.
				fn.names[n.Name] = true
			}
		}
		return true
	}
	ast.Inspect(d, visit)
	return fn
}

// usesFakeClock reports whether a member of an imported package starts a synctest bubble, or works only inside one.
func usesFakeClock(from, name string) bool {
	return isOneOf(from, "testing/synctest", "holdfast/tests/harness/fixture") ||
		from == "holdfast/tests/harness/brokertest" && isOneOf(name, "Bubble", "BusyBubble")
}

// testFunctions are the functions in the test files of one package.
type testFunctions []*testFunction

var testEntry = regexp.MustCompile(`^(Test|Benchmark|Fuzz|Example)`)

// onRealClock returns the tests that do not use the fake clock, and the helpers that only those tests reach. A
// whole function counts as using the fake clock if it mentions synctest or calls a non-method function that uses
// it.
func (all testFunctions) onRealClock() testFunctions {
	callsIt := func(known, fn *testFunction) bool { return known.decl.Recv == nil && fn.names[known.name] }
	isCalled := func(known, fn *testFunction) bool { return known.names[fn.name] }
	fake := all.closure(func(fn *testFunction) bool { return fn.fake }, callsIt)
	fake = all.closure(fake.has, isCalled)
	rest := slices.DeleteFunc(slices.Clone(all), fake.has)
	return rest.closure(func(fn *testFunction) bool { return testEntry.MatchString(fn.name) }, isCalled)
}

func (all testFunctions) has(fn *testFunction) bool { return slices.Contains(all, fn) }

// closure returns the functions that satisfy `first`, and transitively every function that `follows` links to one
// already in the result.
func (all testFunctions) closure(first func(*testFunction) bool, follows func(known, fn *testFunction) bool) (list testFunctions) {
	listed := map[*testFunction]bool{}
	add := func(wanted func(*testFunction) bool) {
		for _, fn := range all {
			if wanted(fn) && !listed[fn] {
				listed[fn] = true
				list = append(list, fn)
			}
		}
	}
	add(first)
	for i := 0; i < len(list); i++ {
		add(func(fn *testFunction) bool { return follows(list[i], fn) })
	}
	return list
}

// bareSleeps returns the sleeps that are neither the pause of a polling loop nor the timeout of a select.
func bareSleeps(fn *testFunction) (list []token.Pos) {
	imports := fn.file.imports()
	ast.PreorderStack(fn.decl, nil, func(n ast.Node, around []ast.Node) bool {
		if isSleep(imports, n) && !isTimeout(n, around) && !isPause(around) {
			list = append(list, n.Pos())
		}
		return true
	})
	return list
}

// isSleep reports whether n is time.Sleep(d), <-time.After(d), <-time.Tick(d), or a receive from the channel of a
// new timer or ticker.
func isSleep(imports map[string]string, n ast.Node) bool {
	calls := func(n ast.Node, names ...string) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return false
		}
		from, name := member(imports, call.Fun)
		return from == "time" && isOneOf(name, names...)
	}
	receive, ok := n.(*ast.UnaryExpr)
	if !ok || receive.Op != token.ARROW {
		return calls(n, "Sleep")
	}
	if field, ok := receive.X.(*ast.SelectorExpr); ok {
		return calls(field.X, "NewTimer", "NewTicker")
	}
	return calls(receive.X, "After", "Tick")
}

// isTimeout reports whether a channel receive is one of several cases of a select.
func isTimeout(receive ast.Node, around []ast.Node) bool {
	for i, n := range around {
		if c, ok := n.(*ast.CommClause); ok && receive.Pos() < c.Colon {
			return len(around[i-1].(*ast.BlockStmt).List) > 1
		}
	}
	return false
}

// isPause reports whether the innermost enclosing loop polls, meaning that it ends on a condition and not only
// after a fixed count.
func isPause(around []ast.Node) bool {
	for _, n := range slices.Backward(around) {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.RangeStmt:
			return leavesEarly(n.Body)
		case *ast.ForStmt:
			return leavesEarly(n.Body) || n.Cond != nil && (n.Post == nil || asks(n.Cond))
		}
	}
	return false
}

// leavesEarly reports whether a loop body has a return, or a break that leaves the loop and not a nested statement.
func leavesEarly(body *ast.BlockStmt) (found bool) {
	ast.PreorderStack(body, nil, func(n ast.Node, around []ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.ReturnStmt:
			found = true
		case *ast.BranchStmt:
			found = found || n.Tok == token.BREAK && (n.Label != nil || !slices.ContainsFunc(around, takesBreak))
		}
		return true
	})
	return found
}

func takesBreak(n ast.Node) bool {
	switch n.(type) {
	case *ast.ForStmt, *ast.RangeStmt, *ast.CaseClause, *ast.CommClause:
		return true
	}
	return false
}

// asks reports whether a condition calls a function other than len.
func asks(condition ast.Expr) bool {
	for n := range ast.Preorder(condition) {
		if call, ok := n.(*ast.CallExpr); ok && calleeOf(call) != "len" {
			return true
		}
	}
	return false
}
