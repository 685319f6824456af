package lint

import (
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	metaPackage = "cluster/meta"
	levelsFile  = "internal/cluster/meta/record.go"
)

// oldMetadataPaths begin the paths of the files that replay, compare, recover or migrate old metadata.
var oldMetadataPaths = []string{levelsFile, "internal/cluster/meta/apply.go", "internal/cluster/meta/kinds.go",
	"internal/cluster/meta/groups.go", "internal/cluster/quorum/fork_check.go", "internal/cluster/rescue/survivor/",
	"internal/cluster/migration/", "internal/cluster/controller/migration.go"}

var isLevelName = regexp.MustCompile(`^Level[A-Z]`).MatchString

// checkLevels finds code that asks for a feature level which every serving broker has.
func checkLevels(t *tree) (found []finding) {
	const instead = "no broker serves below meta.MinServingLevel, so delete the comparison"
	newer := levelsAboveMinimum(t)
	for _, f := range t.shipped() {
		if slices.ContainsFunc(oldMetadataPaths, func(p string) bool { return strings.HasPrefix(f.path, p) }) {
			continue
		}
		imports := f.imports()
		f.inspect(func(n ast.Node, within string) {
			var name string
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if from, selected := member(imports, n); packageOf(from) == metaPackage {
					name = selected
				}
			case *ast.Ident:
				if f.pkg == metaPackage {
					name = n.Name
				}
			case *ast.BinaryExpr:
				if comparesLevelWithNumber(n.X, n.Y) || comparesLevelWithNumber(n.Y, n.X) {
					found = append(found, f.at(n.Pos(), within, "a feature level is compared with a number: use its name"))
				}
			}
			if isLevelName(name) && !newer[name] {
				found = append(found, f.at(n.Pos(), within, "meta.%s: %s", name, instead))
			}
		})
	}
	return found
}

func comparesLevelWithNumber(level, number ast.Expr) bool {
	call, isCall := level.(*ast.CallExpr)
	literal, isLiteral := number.(*ast.BasicLit)
	if !isCall || !isLiteral || literal.Value == "0" {
		return false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	return ok && method.Sel.Name == "FeatureLevel"
}

// levelsAboveMinimum returns the names of the constants that are higher than meta.MinServingLevel.
func levelsAboveMinimum(t *tree) map[string]bool {
	numbers, minimum := map[string]int{}, ""
	for _, f := range t.files {
		if f.path != levelsFile {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				if literal, ok := spec.Values[0].(*ast.BasicLit); ok {
					numbers[spec.Names[0].Name], _ = strconv.Atoi(literal.Value)
				} else if other, ok := spec.Values[0].(*ast.Ident); ok && spec.Names[0].Name == "MinServingLevel" {
					minimum = other.Name
				}
			}
		}
	}
	newer := map[string]bool{}
	for name, number := range numbers {
		newer[name] = minimum != "" && number > numbers[minimum]
	}
	return newer
}
