package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"testing"
)

// healthPage is the page that tells operators what to do about each line of `cluster health`.
const healthPage = "docs/reference/health.md"

var healthLine = regexp.MustCompile("(?m)^\\| `([^`]+)` \\|")

// checkHealthLines requires a row in the health page for each of a broker's self-checks, and for each row a
// matching message in the code.
func checkHealthLines(t *tree) (found []finding) {
	page := t.markdown[healthPage]
	if page == "" {
		return nil
	}
	checks, texts := t.healthChecks(), t.messages()
	said := map[string]bool{}
	for _, m := range healthLine.FindAllStringSubmatchIndex(page, -1) {
		row := page[m[2]:m[3]]
		line := 1 + strings.Count(page[:m[0]], "\n")
		if name, isCheck := strings.CutSuffix(strings.TrimPrefix(row, "! "), ": ..."); isCheck && checks[name] != nil {
			said[name] = true
			continue
		}
		for _, part := range strings.Split(strings.NewReplacer("! ", "", ": ", "...").Replace(row), "...") {
			if part = strings.TrimSpace(part); !strings.Contains(texts, part) {
				found = append(found, finding{healthPage + "#" + row, line,
					"no message says " + strconv.Quote(part) + ": write down what `cluster health` says, and what to do about it"})
			}
		}
	}
	names := make([]string, 0, len(checks))
	for name := range checks {
		names = append(names, name)
	}
	sort.Strings(names)
	for _, name := range names {
		if !said[name] {
			f := checks[name]
			found = append(found, f.at(f.ast.Package, "check "+name,
				"%s has no row `%s: ...` that says what to do about it", healthPage, name))
		}
	}
	return found
}

var healthPackages = []string{"node", "healthcheck"}

// healthChecks returns the names of the health checks in packages node and healthcheck. A name is the Name field of
// a Check literal, or the first argument of the local helpers add and say.
func (t *tree) healthChecks() map[string]*file {
	checks := map[string]*file{}
	take := func(f *file, e ast.Expr) {
		if l, ok := e.(*ast.BasicLit); ok && l.Kind == token.STRING {
			if name, err := strconv.Unquote(l.Value); err == nil {
				checks[name] = f
			}
		}
	}
	for _, f := range t.shipped() {
		if !isOneOf(f.top(), healthPackages...) {
			continue
		}
		f.inspect(func(n ast.Node, _ string) {
			switch n := n.(type) {
			case *ast.CallExpr:
				if id, ok := n.Fun.(*ast.Ident); ok && isOneOf(id.Name, "add", "say") && len(n.Args) == 3 {
					take(f, n.Args[0])
				}
			case *ast.KeyValueExpr:
				if id, ok := n.Key.(*ast.Ident); ok && id.Name == "Name" {
					take(f, n.Value)
				}
			}
		})
	}
	return checks
}

// messages returns the string literals of the shipped packages, except tests and wire, one per line.
func (t *tree) messages() string {
	var all strings.Builder
	for _, f := range t.shipped() {
		if isOneOf(f.top(), "tests", "wire") {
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

func TestHealthLines_EachCheckHasARow(t *testing.T) {
	sources := map[string]string{
		healthPage: "| `disk: ...` | make room |\n| `! broker ... is slow` | wait |\n",
		"internal/node/view.go": `package node
func f() {
	add("disk", true, "full")
	say("files", x, true)
	g(Check{Name: "logs"}, "broker %d is slow")
}
`,
	}
	found := checkHealthLines(plant(sources))
	if len(found) != 2 || !strings.Contains(found[0].message, "`files: ...`") || !strings.Contains(found[1].message, "`logs: ...`") {
		t.Errorf("found %v, want that files and logs have no row", found)
	}
}
