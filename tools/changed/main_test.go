package main

import (
	"strings"
	"testing"
)

// list is a sample package listing. Package high imports low, only the tests of user import high, and broken
// imports a deleted package.
const list = `holdfast/internal/low,
holdfast/internal/high,fmt,holdfast/internal/low
holdfast/internal/user,fmt
holdfast/internal/broken,holdfast/internal/gone
holdfast/tools/lint,os
holdfast/tools/reference,os
holdfast/internal/user.test,holdfast/internal/high [holdfast/internal/user.test],holdfast/internal/low,testing
holdfast/internal/user_test [holdfast/internal/user.test],holdfast/internal/high,holdfast/internal/low
`

func TestTouchedBy(t *testing.T) {
	for files, want := range map[string]string{
		"internal/low/a.go":                         "high low user lint",
		"internal/low/schema/a.json":                "high low user lint",
		"internal/low/a_test.go":                    "low lint",
		"internal/high/a.go":                        "high user lint",
		"internal/low/a_test.go internal/user/a.go": "low user lint",
		"internal/gone/a.go":                        "broken lint",
		"docs/guide/install.md":                     "lint reference",
		"go.mod":                                    "broken high low user lint reference",
	} {
		got := strings.Join(parse(list).touchedBy(strings.Fields(files)), " ")
		got = strings.NewReplacer("holdfast/internal/", "", "holdfast/tools/", "").Replace(got)
		if got != want {
			t.Errorf("%s: %q, want %q", files, got, want)
		}
	}
}
