package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// checkPlanted keeps the branches of planted faults out of the released program; package plant says how. A planted
// fault is a constant of a type mutant or a switch in a struct Faults. Released code only passes it to Plants, unless
// the seeded world sets it.
func checkPlanted(t *tree) (found []finding) {
	faults := t.plantedFaults()
	for _, f := range t.shipped() {
		if f.needsTag("faults") || isOneOf(f.top(), "sim", "plant", "tests") {
			continue
		}
		f.eachFunc(func(d *ast.FuncDecl) {
			if d.Name.Name == "Plants" && d.Recv != nil {
				found = append(found, f.at(d.Pos(), funcName(d), "Plants in released code: move it to a test, or behind the tag faults"))
			}
			ast.Inspect(d, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && calleeOf(call) == "Plants" {
					return false
				}
				if id, ok := n.(*ast.Ident); ok && faults[declared{f.pkg, id.Name}] {
					found = append(found, f.at(id.Pos(), id.Name,
						"planted fault %s is in the released program: ask Plants for it", id.Name))
				}
				return true
			})
		})
	}
	return found
}

// declared is a name in a package.
type declared struct{ pkg, name string }

// plantedFaults lists the faults that the seeded world does not set.
func (t *tree) plantedFaults() map[declared]bool {
	faults := map[declared]bool{}
	for _, f := range t.shipped() {
		f.inspect(func(n ast.Node, _ string) {
			for _, id := range slices.Concat(mutantsOf(n), switchesOf(n)) {
				faults[declared{f.pkg, id.Name}] = true
			}
		})
	}
	for _, f := range t.shipped() {
		if f.top() == "sim" {
			for _, set := range faultsSetBy(f) {
				delete(faults, set)
			}
		}
	}
	return faults
}

// mutantsOf returns the constants of a group whose first has the type mutant. That first one stands for no fault.
func mutantsOf(n ast.Node) (names []*ast.Ident) {
	d, ok := n.(*ast.GenDecl)
	if !ok || d.Tok != token.CONST || len(d.Specs) == 0 {
		return nil
	}
	if kind, ok := d.Specs[0].(*ast.ValueSpec).Type.(*ast.Ident); !ok || !strings.EqualFold(kind.Name, "mutant") {
		return nil
	}
	for _, s := range d.Specs[1:] {
		names = append(names, s.(*ast.ValueSpec).Names...)
	}
	return names
}

// switchesOf returns the fields of a struct Faults.
func switchesOf(n ast.Node) (names []*ast.Ident) {
	s, ok := n.(*ast.TypeSpec)
	if !ok || s.Name.Name != "Faults" {
		return nil
	}
	if fields, ok := s.Type.(*ast.StructType); ok {
		for _, field := range fields.Fields.List {
			names = append(names, field.Names...)
		}
	}
	return names
}

// faultsSetBy returns what a file sets in literals such as partition.Faults{AckEarly: true}.
func faultsSetBy(f *file) (set []declared) {
	imports := f.imports()
	f.inspect(func(n ast.Node, _ string) {
		literal, ok := n.(*ast.CompositeLit)
		if !ok {
			return
		}
		from, name := member(imports, literal.Type)
		for _, e := range literal.Elts {
			if pair, ok := e.(*ast.KeyValueExpr); ok && name == "Faults" {
				set = append(set, declared{packageOf(from), pair.Key.(*ast.Ident).Name})
			}
		}
	})
	return set
}
