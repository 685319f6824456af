// Package pages reads a page of the user guide, or one part of it, for the tests that run its recipes.
package pages

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"
)

// Guide returns text from docs/guide. The name has one of three forms:
//
//   - "queues.md" selects the whole page.
//   - "queues.md#dead-letters" selects the section with that anchor, including its heading and its subsections.
//   - "queues.md before #dead-letters" selects everything above that heading.
//
// An anchor is written as it is in a link. Guide fails the test if the page or the heading is missing.
func Guide(t testing.TB, name string) string {
	t.Helper()
	text, err := read(name)
	if err != nil {
		t.Fatalf("docs/guide/%s: %v", name, err)
	}
	return text
}

func read(name string) (string, error) {
	file, anchor, isPart := strings.Cut(name, "#")
	file, isBefore := strings.CutSuffix(file, " before ")
	root, err := repositoryRoot()
	if err != nil {
		return "", err
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "guide", file))
	if err != nil || !isPart {
		return string(page), err
	}
	before, section, err := cut(string(page), anchor)
	if isBefore {
		return before, err
	}
	return section, err
}

// repositoryRoot returns the nearest directory that contains docs/guide, starting from the directory in which the test
// runs. It does not look for go.mod, because some tests are in modules of their own.
func repositoryRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "docs", "guide")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("the test does not run inside the repository")
}

// cut returns the text above the heading with the given anchor, and the section that this heading begins. The section
// ends at the next heading of the same or a higher level. Lines in fenced code blocks are never headings.
func cut(page, anchor string) (before, section string, err error) {
	start, startLevel, offset, isFenced := -1, 0, 0, false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			isFenced = !isFenced
		}
		title := strings.TrimLeft(line, "#")
		if level := len(line) - len(title); level > 0 && !isFenced {
			if start >= 0 && level <= startLevel {
				break
			}
			if start < 0 && anchorOf(title) == anchor {
				start, startLevel = offset, level
			}
		}
		offset += len(line)
	}
	if start < 0 {
		return "", "", fmt.Errorf("the page has no heading with the anchor #%s", anchor)
	}
	return page[:start], page[start:offset], nil
}

// anchorOf returns the anchor by which a link refers to a heading.
func anchorOf(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(title))
}
