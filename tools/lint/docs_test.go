package lint

import (
	"fmt"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
)

// checkPackageDocs wants a package comment for every package with shipped code.
func checkPackageDocs(t *tree) (found []finding) {
	first, documented := map[string]*file{}, map[string]bool{}
	for _, f := range t.files {
		if f.isTest() || f.top() == "tools" {
			continue
		}
		if first[f.pkg] == nil {
			first[f.pkg] = f
		}
		if !f.generated && !isBlank(f.ast.Doc) {
			documented[f.pkg] = true
		}
	}
	for _, pkg := range sortedKeys(first) {
		if f := first[pkg]; !documented[pkg] {
			found = append(found, f.at(f.ast.Package, "package", "package %s has no package comment: doc.go says what it is and is not, its invariants, lock order and files", pkg))
		}
	}
	return found
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	return keys
}

var (
	emptyPackageNames = []string{"util", "utils", "common", "base", "helper", "helpers", "manager", "misc", "shared"}
	emptyTypeNames    = regexp.MustCompile(`(Manager|Helper|Util|Utils|Impl)$|^(Info|Data|Base)$`)
)

// checkNames refuses names that say nothing.
func checkNames(t *tree) (found []finding) {
	for _, f := range t.shipped() {
		if isOneOf(path.Base(f.pkg), emptyPackageNames...) {
			found = append(found, f.at(f.ast.Package, "package", "a package named %s: name it for what it holds", path.Base(f.pkg)))
		}
		f.inspect(func(n ast.Node, _ string) {
			if s, ok := n.(*ast.TypeSpec); ok && emptyTypeNames.MatchString(s.Name.Name) {
				found = append(found, f.at(s.Pos(), s.Name.Name, "a type named %s: name it for what it is", s.Name.Name))
			}
		})
	}
	return found
}

var openMarks = regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|X` + `XX)\b`)

// checkOpenMarks refuses comments that put work off. Work that is put off has
// an issue, and what is missing is said in the documents.
func checkOpenMarks(t *tree) (found []finding) {
	for _, f := range t.files {
		for _, group := range f.ast.Comments {
			for _, c := range group.List {
				if mark := openMarks.FindString(c.Text); mark != "" {
					found = append(found, f.at(c.Pos(), mark, "%s in a comment: do it, or file an issue", mark))
				}
			}
		}
	}
	for _, name := range sortedKeys(t.markdown) {
		for i, line := range strings.Split(t.markdown[name], "\n") {
			if mark := openMarks.FindString(line); mark != "" {
				found = append(found, finding{name + "#" + mark, i + 1, mark + " in a document: do it, or file an issue"})
			}
		}
	}
	return found
}

var storageName = regexp.MustCompile(`^([nN]ame|[sS]uffix)[A-Z]|(Name|Suffix|Directory)$`)

// formatPackages write to a data directory.
var formatPackages = []string{"datadir", "log", "logfile", "journal", "quorum"}

// checkFormats wants every name that is written to a data directory in docs/internals/format.
func checkFormats(t *tree) (found []finding) {
	var code strings.Builder
	for name, text := range t.markdown {
		if strings.HasPrefix(name, "docs/internals/format/") {
			for _, line := range strings.Split(text, "\n") {
				if !strings.HasPrefix(line, "    ") { // else all of it is code
					line = strings.Join(codeSpan.FindAllString(line, -1), "\n")
				}
				code.WriteString(line + "\n")
			}
		}
	}
	for _, f := range t.shipped() {
		if !f.isBelow(formatPackages...) {
			continue
		}
		f.inspect(func(n ast.Node, _ string) {
			s, ok := n.(*ast.ValueSpec)
			if !ok || len(s.Values) != 1 || !storageName.MatchString(s.Names[0].Name) {
				return
			}
			if value, ok := s.Values[0].(*ast.BasicLit); ok {
				name, err := strconv.Unquote(value.Value)
				if err == nil && !strings.Contains(code.String(), name) {
					found = append(found, f.at(s.Pos(), s.Names[0].Name,
						"%s is in no file of docs/internals/format: say there what it holds and when it is written", name))
				}
			}
		})
	}
	return found
}

// pageMax is how many bytes a hand-written page may have: what can be read in one sitting.
const pageMax = 20_000

// A page that a program writes has generatedMark in its first markLines lines, where a reader sees it too.
const (
	generatedMark = "never edit it by hand"
	markLines     = 5
)

const changelog = "CHANGELOG.md"

// isLookedUp reports whether readers search the page instead of reading it through. Such a page may have any length,
// because a limit would make writers compress their sentences or leave facts out.
func isLookedUp(name string) bool {
	return name == changelog || strings.HasPrefix(name, "docs/reference/") || strings.HasPrefix(name, "docs/internals/")
}

// checkManual bounds each hand-written page that is meant to be read through.
func checkManual(t *tree) (found []finding) {
	for _, name := range sortedKeys(t.markdown) {
		if text := t.markdown[name]; len(text) > pageMax && !isLookedUp(name) && !isGeneratedPage(text) {
			found = append(found, finding{name, 0,
				fmt.Sprintf("the page has %d bytes, at most %d: move rare cases to the reference, or split the page", len(text), pageMax)})
		}
	}
	return found
}

func isGeneratedPage(text string) bool {
	lines := strings.Split(text, "\n")
	head := strings.Join(lines[:min(markLines, len(lines))], "\n")
	return strings.Contains(strings.ToLower(head), generatedMark)
}

var markdownLink = regexp.MustCompile(`\]\(([^)\s]+)(?:\s+"[^"]*")?\)`)

// checkLinks follows the relative links of every document, anchors included.
func checkLinks(t *tree) (found []finding) {
	for _, name := range sortedKeys(t.markdown) {
		for i, line := range proseLines(t.markdown[name]) {
			for _, m := range markdownLink.FindAllStringSubmatch(line, -1) {
				if why := t.deadLink(name, m[1]); why != "" {
					found = append(found, finding{name + "#" + m[1], i + 1, "link to " + m[1] + ": " + why})
				}
			}
		}
	}
	return found
}

func (t *tree) deadLink(from, target string) string {
	if strings.Contains(target, "://") || strings.HasPrefix(target, "mailto:") {
		return ""
	}
	file, anchor, _ := strings.Cut(target, "#")
	to := from
	if file != "" {
		to = path.Join(path.Dir(from), file)
		if strings.HasPrefix(file, "/") || strings.HasPrefix(to, "..") {
			return "it leaves the repository"
		}
		if !t.exists(to) {
			return "nothing is there"
		}
	}
	text, known := t.markdown[to]
	if anchor != "" && known && !slices.Contains(anchors(text), anchor) {
		return "no such heading"
	}
	return ""
}

// proseLines blanks what is inside code fences and code spans.
func proseLines(text string) []string {
	lines := strings.Split(text, "\n")
	fenced := false
	for i, line := range lines {
		isFence := strings.HasPrefix(strings.TrimSpace(line), "```")
		if isFence {
			fenced = !fenced
		}
		if fenced || isFence {
			lines[i] = ""
			continue
		}
		lines[i] = codeSpan.ReplaceAllString(line, "")
	}
	return lines
}

var codeSpan = regexp.MustCompile("`[^`]*`")

// anchors lists the anchors of the headings of a document.
func anchors(text string) (list []string) {
	fenced := false
	for _, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			fenced = !fenced
		}
		heading, is := strings.CutPrefix(line, "#")
		if fenced || !is {
			continue
		}
		list = append(list, slug(strings.TrimLeft(heading, "#")))
	}
	return list
}

func slug(heading string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(strings.TrimSpace(heading)) {
		switch {
		case r == ' ':
			b.WriteRune('-')
		case unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_':
			b.WriteRune(r)
		}
	}
	return b.String()
}
