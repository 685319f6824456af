package login

import (
	"strings"
	"unicode"

	"holdfast/internal/protocol/kafka"
)

// displayNameBytesMax is the length at which a display name is cut.
const displayNameBytesMax = 64

// DisplayNameOf returns the readable name in the claims of a user's token, as one short line of printable text. It
// returns "" if there is no such name, or if the name only repeats the principal.
func DisplayNameOf(claims map[string]any, user kafka.Principal) string {
	for _, claim := range []string{"name", "preferred_username", "email"} {
		name, _ := claims[claim].(string)
		name = strings.ReplaceAll(name, "`", "'") // In a finding, backticks mark a command that the operator should run.
		name = strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
		if principalOf(name) == user {
			break
		}
		if name != "" {
			return strings.Clone(strings.ToValidUTF8(name[:min(len(name), displayNameBytesMax)], ""))
		}
	}
	return ""
}
