package lint

import (
	"go/ast"
	"slices"
)

// filePackages are the packages that can access the files of partitions. quorum and journal are not listed, because
// they hold only the metadata log and copies of records.
var filePackages = []string{"log", "logfile", "logcheck", "datadir", "partition", "compactionsvc", "fetcher", "broker", "repair",
	"groupsvc", "rescue", "node", "archivestore", "archivesvc", "restoresvc"}

var (
	// rawRemovals are the calls that delete files or their contents. A permit has its own methods for that: Delete,
	// DeleteAll, Move and TruncateFile.
	rawRemovals = []string{"Remove", "RemoveAll", "Rename", "Truncate", "removeIfThere"}
	// boundChanges are the calls that remove records from a log without deleting its files.
	boundChanges = []string{"storeBounds", "exchangeLocked", "raiseStartLocked", "overwrite"}
)

// checkRemovals reports code that removes records without going through package permit. exemptions.txt lists the
// functions that remove only files without records.
func checkRemovals(t *tree) (found []finding) {
	for _, f := range t.shipped() {
		if !f.isBelow(filePackages...) {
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

// takes reports whether a function has a parameter of the type permit.<name>.
func takes(d *ast.FuncDecl, name string) bool {
	return slices.ContainsFunc(d.Type.Params.List, func(p *ast.Field) bool {
		from, member := member(map[string]string{"permit": "permit"}, p.Type)
		return from == "permit" && member == name
	})
}
