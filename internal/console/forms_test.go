package console

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The comment of package web has the rule.
func TestNoSingleFieldIsLeftOutByTheBackButton(t *testing.T) {
	files, err := filepath.Glob("*/*.html")
	if err != nil || len(files) == 0 {
		t.Fatalf("found the templates %q: %v", files, err)
	}
	unrestored := regexp.MustCompile(`<(input|textarea|select) [^>]*autocomplete="off"[^>]*>`)
	for _, file := range files {
		html, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range unrestored.FindAllString(string(html), -1) {
			if !strings.Contains(field, "data-must-equal") {
				t.Errorf("%s has %s, want no autocomplete=off on a single field", file, field)
			}
		}
	}
}
