package access

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"holdfast/internal/protocol/kafka"
)

// GroupPrefix begins the principal of a group of users, as in Group:payments. Such a group comes from a claim in
// the user's token, and has nothing to do with consumer groups.
const GroupPrefix = "Group:"

// groupNameBytesMax is the maximum length of a group's name in an ACL.
const groupNameBytesMax = 1000 - len(GroupPrefix)

// These are the limits on the groups of one user. A group that exceeds a limit is left out, which makes the list
// incomplete.
const (
	UserGroupsMax = 1000
	// UserGroupsBytesMax limits the encoded list, in which each group takes 7 bytes more than its name.
	UserGroupsBytesMax = 32_000
)

// UserGroups lists the groups of an authenticated user. The zero value means that the user is in no group, as after
// a login with a password or a certificate.
//
// The list is a string so that it is immutable, can be part of a map key, and can be sent to another broker as it
// is. The string holds the groups' principals in sorted order, each followed by a newline. An incomplete list has
// a question mark at its end.
type UserGroups string

const (
	groupEnd       = '\n'
	incompleteMark = "?"
)

// NewUserGroups returns the list of the named groups. `incomplete` says that the user may be in further groups.
// A name that no ACL can have is ignored.
func NewUserGroups(names []string, incomplete bool) UserGroups {
	var text strings.Builder
	count := 0
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		size := len(GroupPrefix) + len(name) + 1
		if !isGroupName(name) {
			continue
		}
		if count == UserGroupsMax || text.Len()+size+len(incompleteMark) > UserGroupsBytesMax {
			incomplete = true
			continue
		}
		text.WriteString(GroupPrefix + name + string(groupEnd))
		count++
	}
	if incomplete {
		text.WriteString(incompleteMark)
	}
	return UserGroups(text.String())
}

func isGroupName(name string) bool {
	return name != "" && name != Wildcard && len(name) <= groupNameBytesMax && utf8.ValidString(name) &&
		!strings.ContainsFunc(name, unicode.IsControl)
}

// IsGroup reports whether the principal names a group of users.
func IsGroup(p kafka.Principal) bool { return strings.HasPrefix(string(p), GroupPrefix) }

// IsIncomplete reports whether the user may be in groups that the list lacks.
func (g UserGroups) IsIncomplete() bool { return g != "" && g[len(g)-1] != groupEnd }

// listed returns the list without the mark of an incomplete list.
func (g UserGroups) listed() string { return string(g[:strings.LastIndexByte(string(g), groupEnd)+1]) }

// Names returns the names of the listed groups in sorted order, without GroupPrefix.
func (g UserGroups) Names() (names []string) {
	for line := range strings.Lines(g.listed()) {
		names = append(names, strings.TrimPrefix(line[:len(line)-1], GroupPrefix))
	}
	return names
}

// firstFrom returns the first listed group that does not sort before p, or "" if there is none. It does a binary
// search on the encoded list.
func (g UserGroups) firstFrom(p kafka.Principal) (first kafka.Principal) {
	for rest := g.listed(); rest != ""; {
		begin := strings.LastIndexByte(rest[:len(rest)/2], groupEnd) + 1
		end := begin + strings.IndexByte(rest[begin:], groupEnd)
		if group := kafka.Principal(rest[begin:end]); group < p {
			rest = rest[end+1:]
		} else {
			first, rest = group, rest[:begin]
		}
	}
	return first
}
