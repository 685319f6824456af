package login

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/security/credential"
)

// The time that a refusal takes must not depend on whether the user exists, nor on the user's mechanism.
func TestPlain_EveryRefusalHashesTheSame(t *testing.T) {
	has := map[string][]credential.Mechanism{"old": {credential.SCRAMSHA256, credential.SCRAMSHA512}, "new": {credential.SCRAMSHA512},
		"short": {credential.SCRAMSHA256}, "written": {credential.SCRAMSHA512}}
	users := Users{Decoy: Decoy{Iterations: 2}, Passwords: map[string]string{"written": "right", "only written": "right"},
		Credential: func(user string, m credential.Mechanism) *credential.Credential {
			if !slices.Contains(has[user], m) {
				return nil
			}
			return &credential.Credential{User: user, Mechanism: m, Iterations: 2}
		}}
	for _, user := range []string{"old", "new", "short", "written", "only written", "unknown"} {
		var hashed []string
		p := NewPlain(users)
		p.matches = func(c *credential.Credential, _ []byte) bool {
			hashed = append(hashed, fmt.Sprint(c.Mechanism, " x", c.Iterations))
			return false
		}
		isRight := p.verifyPassword(user, []byte("wrong"))
		slices.Sort(hashed)
		if want := []string{"SCRAM-SHA-256 x2", "SCRAM-SHA-512 x2"}; isRight || !slices.Equal(hashed, want) {
			t.Errorf("a wrong password of %s: accepted = %v after hashing %v, want a refusal after %v", user, isRight, hashed, want)
		}
	}
}
