package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
	"strings"
)

// healthPage is the page that tells operators what to do about each line of `cluster health`.
const healthPage = "docs/reference/findings.md"

// healthRow matches a row that quotes messages, and captures the first quotation.
var healthRow = regexp.MustCompile("(?m)^\\| `[a-z-]+` \\|[a-z, ]+\\| `([^`]+)`[^|]*\\|[^|]+\\|[^|\\n]+\\|$")

// checkHealthLines requires a matching message in the code for each row of the page. It skips rows that quote only
// a label, which messages take from the table of findings.
func checkHealthLines(t *tree) (found []finding) {
	page, texts := t.markdown[healthPage], t.messages()
	for _, m := range healthRow.FindAllStringSubmatchIndex(page, -1) {
		row := page[m[2]:m[3]]
		if strings.HasSuffix(row, ": ...") {
			continue
		}
		for _, part := range strings.Split(strings.ReplaceAll(row, ": ", "..."), "...") {
			if part = strings.TrimSpace(part); !strings.Contains(texts, part) {
				found = append(found, finding{healthPage + "#" + row, 1 + strings.Count(page[:m[0]], "\n"),
					"no message says " + strconv.Quote(part) + ": correct the kind's Lines in cluster/finding, and run `make gen`"})
			}
		}
	}
	return found
}

// messages returns the string literals of the shipped packages, except tests, wire and finding, one per line.
func (t *tree) messages() string {
	var all strings.Builder
	for _, f := range t.shipped() {
		if isOneOf(f.top(), "tests", "wire", "finding") {
			continue
		}
		f.inspect(func(n ast.Node, _ string) {
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				if text, err := strconv.Unquote(l.Value); err == nil {
					all.WriteString(text + "\n")
				}
			}
		})
	}
	return all.String()
}
