package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
)

// filledCommand is a command in backquotes into which a text is put.
var filledCommand = regexp.MustCompile("`holdfast [^`]*%(\\[\\d+\\])?[svq]")

// checkCommands wants command lines with names to be made by package shell, which quotes them.
func checkCommands(t *tree) (found []finding) {
	for _, f := range t.shipped() {
		seen := token.NoPos // the end of the last text, whose parts are visited after it
		f.inspect(func(n ast.Node, within string) {
			e, ok := n.(ast.Expr)
			if !ok || e.Pos() < seen || !filledCommand.MatchString(joined(e)) {
				return
			}
			seen = e.End()
			found = append(found, f.at(e.Pos(), within, "a text is put into a command as it is: use shell.Holdfast, which quotes it"))
		})
	}
	return found
}

// joined is a sum of texts, with %s for each part that is no literal.
func joined(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return joined(sum.X) + joined(sum.Y)
	}
	if literal, ok := e.(*ast.BasicLit); ok {
		if text, err := strconv.Unquote(literal.Value); err == nil {
			return text
		}
	}
	return "%s"
}
