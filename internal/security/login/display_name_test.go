package login_test

import (
	"strings"
	"testing"

	"holdfast/internal/security/login"
)

func TestDisplayNameOf(t *testing.T) {
	for want, claims := range map[string]map[string]any{
		"Ann Lee":               {"name": " Ann\n\u202e\u00a0Lee", "preferred_username": "ann"},
		"Run 'this'":            {"name": "Run `this`"},
		"ann":                   {"name": 7, "preferred_username": "ann", "email": "ann@example.com"},
		"ann@example.com":       {"name": " ", "email": "ann@example.com"},
		"":                      {"preferred_username": "7f"},
		strings.Repeat("€", 21): {"name": strings.Repeat("€", 1000)},
	} {
		if got := login.DisplayNameOf(claims, "User:7f"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
