package lint

import (
	"go/ast"
	"slices"
)

// keepers are the packages that can reach the files of partitions. quorum has the metadata log and journal has copies.
var keepers = []string{"log", "logfile", "logcheck", "datadir", "partition", "compactionsvc", "fetcher", "broker", "repair",
	"groupsvc", "rescue", "node", "archivestore", "archivesvc", "restoresvc"}

var (
	// rawRemovals take files or their bytes away. A permit has its own: Delete, DeleteAll, Move and TruncateFile.
	rawRemovals = []string{"Remove", "RemoveAll", "Rename", "Truncate", "removeIfThere"}
	// boundChanges take records out of a log and leave its files alone.
	boundChanges = []string{"storeBounds", "exchangeLocked", "raiseStartLocked", "overwrite"}
)

// checkRemovals refuses ways to remove records that pass by package permit. exemptions.txt lists the functions that
// remove only what holds none.
func checkRemovals(t *tree) (found []finding) {
	for _, f := range t.shipped() {
		if !isOneOf(f.top(), keepers...) {
			continue
		}
		f.eachFunc(func(d *ast.FuncDecl) {
			calls := callsOf(d)
			granted := takes(d, "Permit") || slices.ContainsFunc(calls, func(c *ast.CallExpr) bool { return calleeOf(c) == "grant" })
			for _, c := range calls {
				switch name := calleeOf(c); {
				case name == "Remove" && len(c.Args) == 2: // datadir.Dir.Remove, which takes permits
				case isOneOf(name, rawRemovals...):
					found = append(found, f.at(c.Pos(), funcName(d), "%s: remove records with a permit.Permit", name))
				case isOneOf(name, boundChanges...) && !granted:
					found = append(found, f.at(c.Pos(), funcName(d), "%s in a function that has no permit.Permit", name))
				case name == "Retain" && len(c.Args) > 0 && !takes(d, "Confirmed"):
					found = append(found, f.at(c.Pos(), funcName(d), "retention in a function that has no permit.Confirmed"))
				}
			}
		})
	}
	return found
}

func callsOf(d *ast.FuncDecl) (calls []*ast.CallExpr) {
	ast.Inspect(d, func(n ast.Node) bool {
		if c, ok := n.(*ast.CallExpr); ok {
			calls = append(calls, c)
		}
		return true
	})
	return calls
}

func calleeOf(c *ast.CallExpr) string {
	switch fun := c.Fun.(type) {
	case *ast.Ident:
		return fun.Name
	case *ast.SelectorExpr:
		return fun.Sel.Name
	}
	return ""
}

// takes reports whether a function has a parameter of a type of package permit.
func takes(d *ast.FuncDecl, name string) bool {
	return slices.ContainsFunc(d.Type.Params.List, func(p *ast.Field) bool {
		from, member := member(map[string]string{"permit": "permit"}, p.Type)
		return from == "permit" && member == name
	})
}
