package lint

import "go/ast"

// checkUses wants every unexported function to be called by what is shipped. One that is not may
// be a feature that got lost on its way, and its tests pass all the same. The lists in wire are
// there for the messages that are generated next.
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
