package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
)

// filledCommand matches a holdfast command in backquotes that contains a format verb.
var filledCommand = regexp.MustCompile("`holdfast [^`]*%(\\[\\d+\\])?[svq]")

// checkCommands requires suggested command lines that contain names to be built with package shell, which quotes
// the names.
func checkCommands(t *tree) (found []finding) {
	for _, f := range t.shipped() {
		// seen is the end of the last reported expression, whose subexpressions are visited next and must be
		// skipped.
		seen := token.NoPos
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

// joined returns the text of a string concatenation, with %s for each operand that is not a literal.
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
