package commands

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	// quotedCall matches a command that a message or a page of the console proposes.
	quotedCall = regexp.MustCompile("(?:`|<code>)holdfast ([^`\n]*?)(?:`|</code>)")
	// insertion matches a verb of package fmt, or an action of a template.
	insertion = regexp.MustCompile(`%(?:\[\d\])?[sdvq]|\{\{.*?\}\}`)
	// namedFlag matches a long flag in a sentence.
	namedFlag = regexp.MustCompile("(?:^|[ (`])--([a-z][a-z-]*[a-z])(?:[^\\w-]|$)")
	// notOurFlags matches the files whose messages name the flags of other programs, such as Kafka's tools.
	notOurFlags = regexp.MustCompile(`^internal/cli/compat/`)
)

// unknownText stands for a part of a message that is not a constant.
const unknownText = "VALUE"

// textOf returns the text of a string literal or a concatenation, and the words of a command that is built with
// shell.Holdfast and With.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return textOf(e.X) + textOf(e.Y)
		}
	case *ast.CallExpr:
		if words := builtCommand(e); words != nil {
			return "`holdfast " + strings.Join(words, " ") + "`"
		}
	}
	return unknownText
}

// builtCommand returns the subcommand and the flags of shell.Holdfast(...).With(...), or nil for another call.
func builtCommand(call *ast.CallExpr) (words []string) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) == 0 {
		return nil
	}
	if method.Sel.Name == "Holdfast" {
		return []string{textOf(call.Args[0]) + strings.Repeat(" name", len(call.Args)-1)}
	}
	if inner, ok := method.X.(*ast.CallExpr); ok && method.Sel.Name == "With" {
		words = builtCommand(inner)
	}
	for _, argument := range call.Args {
		if text := textOf(argument); words != nil && strings.HasPrefix(text, "-") {
			words = append(words, text, unknownText)
		}
	}
	return words
}

// messagesOf returns the texts in a Go file. Any other file counts as one text.
func messagesOf(name string, source []byte) (texts []string, err error) {
	if !strings.HasSuffix(name, ".go") {
		return []string{string(source)}, nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(file, func(n ast.Node) bool {
		e, isExpression := n.(ast.Expr)
		if !isExpression || strings.ReplaceAll(textOf(e), unknownText, "") == "" {
			return true
		}
		texts = append(texts, textOf(e))
		return false
	})
	return texts, nil
}

// faultsOfMessage checks the commands and the flags that a message in the file `name` proposes.
func (c *checker) faultsOfMessage(name, text string) (faults []string) {
	text = insertion.ReplaceAllString(text, unknownText)
	for _, call := range quotedCall.FindAllStringSubmatch(text, -1) {
		words := wordsOf(call[1])
		if len(words) == 0 || placeholder.MatchString(words[0]) {
			continue
		}
		if err := c.parse(words, true); err != nil {
			faults = append(faults, fmt.Sprintf("%s: %v", call[0], err))
		}
	}
	namesOthers := notOurFlags.MatchString(name) || otherProgram.MatchString(text) || strings.Contains(text, ".sh ")
	if namesOthers || !strings.HasSuffix(name, ".go") {
		return faults
	}
	for _, flag := range namedFlag.FindAllStringSubmatch(quotedCall.ReplaceAllString(text, ""), -1) {
		if !c.mayName(name, flag[1]) {
			faults = append(faults, fmt.Sprintf("%q: the reader has no flag --%s", text, flag[1]))
		}
	}
	return faults
}

// mayName reports whether a message in the file `name` may propose a flag without naming a command. Every client
// command prints the diagnoses of a failed connection, so these may name only common flags and those of a broker.
func (c *checker) mayName(name, flag string) bool {
	if name != "internal/cli/connect/explain.go" {
		return hasFlag(c.root, flag) || flag == "version" || lookalikes.MatchString("--"+flag)
	}
	return slices.ContainsFunc([]string{"topic list", "server"}, func(path string) bool {
		cmd, _, err := c.root.Find(strings.Fields(path))
		return err == nil && hasFlag(cmd, flag)
	})
}

func TestMessages_NameOnlyWhatTheParserKnows(t *testing.T) {
	repository, c := os.DirFS("../../.."), newChecker()
	err := fs.WalkDir(repository, "internal", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(name, "_test.go") || !strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, ".html") {
			return err
		}
		source, err := fs.ReadFile(repository, name)
		if err != nil {
			return err
		}
		texts, err := messagesOf(name, source)
		for _, text := range texts {
			for _, fault := range c.faultsOfMessage(name, text) {
				t.Errorf("%s: %s", name, fault)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if t.Logf("%d command lines", c.checked); c.checked < 300 {
		t.Error("too few command lines were found")
	}
}

func TestMessages_MistakesAreFound(t *testing.T) {
	const name = "internal/cli/connect/explain.go"
	for _, expression := range []string{
		"\"run `holdfast topic list \" + name + \" --nonsense`\"",
		"fmt.Sprintf(\"run `holdfast group rewind %s`\", name)",
		`shell.Holdfast("topic alter", name).With("-r", 3).With("--nonsense").String()`,
		`shell.Holdfast("doctor", topic)`,
		`"Is that the admin listener (--admin)?"`,
	} {
		texts, err := messagesOf(name, []byte("package p\nvar _ = "+expression))
		if err != nil || len(texts) != 1 || len(newChecker().faultsOfMessage(name, texts[0])) != 1 {
			t.Errorf("%s: want one fault in %q: %v", expression, texts, err)
		}
	}
}
