package lint

import (
	"go/ast"
	"path"
	"regexp"
	"strings"
)

var testCommand = regexp.MustCompile("go test [^`#\n]*")

// checkNamedTests wants every test that a document names by -run to exist: go test passes
// where nothing matches, and a reader would take that for a proof.
func checkNamedTests(t *tree) (found []finding) {
	for _, name := range sortedKeys(t.markdown) {
		for i, line := range strings.Split(t.markdown[name], "\n") {
			for _, command := range testCommand.FindAllString(line, -1) {
				pattern, packages := readTestCommand(command)
				for _, one := range strings.Split(pattern, "|") {
					if one != "" && !t.hasTest(one, packages) {
						found = append(found, finding{name + "#" + one, i + 1, "no test in " + strings.Join(packages, " ") + " is called " + one})
					}
				}
			}
		}
	}
	return found
}

var rulesPages = []string{"docs/internals/rules.md"}

var numberedRule = regexp.MustCompile(`(?m)^[0-9]+\. `)

// checkRulesPage wants each rule to name the tests that guard it, in full.
func checkRulesPage(t *tree) (found []finding) {
	for _, path := range rulesPages {
		found = append(found, checkRulesOf(t, path)...)
	}
	return found
}

func checkRulesOf(t *tree, rulesPage string) (found []finding) {
	page := t.markdown[rulesPage]
	starts := append(numberedRule.FindAllStringIndex(page, -1), []int{len(page)})
	for i, start := range starts[:len(starts)-1] {
		text, line := page[start[0]:starts[i+1][0]], 1+strings.Count(page[:start[0]], "\n")
		number, _, _ := strings.Cut(text, ".")
		guarded := false
		for _, command := range testCommand.FindAllString(text, -1) {
			names, packages := readTestCommand(command)
			for _, name := range strings.Split(names, "|") {
				if guarded = t.hasTest("^"+name+"$", packages); !guarded {
					found = append(found, finding{rulesPage + "#" + name, line, "no test in " + strings.Join(packages, " ") + " has the name " + name})
				}
			}
		}
		if !guarded {
			found = append(found, finding{rulesPage + "#" + number, line, "rule " + number + " names no test that guards it"})
		}
	}
	return found
}

// readTestCommand returns what -run names, without subtests, and the packages. In a table
// of a document a bar is written with a backslash. A pattern that is to match nothing,
// before -bench, is left out.
func readTestCommand(command string) (pattern string, packages []string) {
	words := strings.Fields(strings.NewReplacer("'", "", `"`, "", `\|`, "|").Replace(command))
	for i, word := range words {
		switch {
		case word == "-run" && i+1 < len(words):
			pattern, _, _ = strings.Cut(words[i+1], "/")
		case strings.HasPrefix(word, "./"):
			packages = append(packages, strings.TrimPrefix(word, "./"))
		}
	}
	if pattern == "-" || pattern == "xxx" {
		pattern = ""
	}
	return pattern, packages
}

func (t *tree) hasTest(pattern string, packages []string) bool {
	match, err := regexp.Compile(pattern)
	if err != nil {
		return false
	}
	for _, f := range t.files {
		if !f.isTest() || !isOneOf(path.Dir(f.path), packages...) {
			continue
		}
		for _, d := range f.ast.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if ok && fn.Recv == nil && (strings.HasPrefix(fn.Name.Name, "Test") || strings.HasPrefix(fn.Name.Name, "Fuzz")) && match.MatchString(fn.Name.Name) {
				return true
			}
		}
	}
	return false
}
