package lint

import "go/ast"

// checkUses requires every unexported function to be called by shipped code. An uncalled function may be a feature
// that was never wired up, although its tests pass. Package wire is exempt, because its list helpers are there for
// messages that are generated later.
func checkUses(t *tree) (found []finding) {
	type name struct{ pkg, name string }
	declared := map[*ast.Ident]bool{}
	for _, f := range t.shipped() {
		f.eachFunc(func(d *ast.FuncDecl) { declared[d.Name] = true })
	}
	used := map[name]bool{}
	for _, f := range t.files {
		if !f.isTest() {
			ast.Inspect(f.ast, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok && !declared[id] {
					used[name{f.pkg, id.Name}] = true
				}
				return true
			})
		}
	}
	for _, f := range t.shipped() {
		f.eachFunc(func(d *ast.FuncDecl) {
			free := d.Name.IsExported() || f.top() == "wire" || isOneOf(d.Name.Name, "main", "init", "_")
			if !free && !used[name{f.pkg, d.Name.Name}] {
				found = append(found, f.at(d.Pos(), funcName(d), "nothing calls %s but tests, if at all", funcName(d)))
			}
		})
	}
	return found
}
