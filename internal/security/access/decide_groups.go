package access

import (
	"cmp"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// Verdict is a Decision together with the group of users whose ACL led to that decision.
type Verdict struct {
	Decision Decision
	// Group is the group whose ACL allowed or denied the request. It is empty if the user's own ACLs, or those for
	// all users, lead to the same decision.
	Group kafka.Principal
	// Unlisted is true if Group has a DENY ACL and is not among the user's groups, whose list is incomplete.
	Unlisted bool
}

// Allows reports whether the request is allowed.
func (v Verdict) Allows() bool { return v.Decision == Allowed }

// Or combines the verdicts on two requests of which either one is sufficient. Of two refusals, it prefers the one
// that names a group.
func (v Verdict) Or(other Verdict) Verdict {
	if v.Allows() || !other.Allows() && v.Group != "" {
		return v
	}
	return other
}

// Reason says how a group's DENY ACL refused the request, or returns "" if no such ACL did. It does not name the
// group, so that a client may read the text.
func (v Verdict) Reason() string {
	switch {
	case v.Allows() || v.Group == "":
		return ""
	case v.Unlisted:
		return "a DENY ACL for a group could apply, and the broker has no complete list of groups from the user's token"
	}
	return "a DENY ACL for one of the user's groups applies"
}

// groupMatches holds, for each way in which a group's ACL can affect one request, the first such group found.
type groupMatches struct{ allows, denies, mayDeny kafka.Principal }

// addGroups accumulates the ACLs for groups on the resource pattern p. The ACLs and the user's groups are both
// sorted, so the search skips the ACLs between two of the user's groups. With an incomplete list, any DENY ACL
// could apply, and none is skipped.
func (c *collector) addGroups(p resourcePattern) {
	exactly := c.op.bit() | All.bit()
	at := ordered.Seek(c.rules.byResource, aclKey{resourcePattern: p, principal: GroupPrefix})
	for {
		about, s, ok := at.Next()
		if !ok || about.resourcePattern != p || !IsGroup(about.principal) {
			return
		}
		denies := s.denied&exactly != 0
		switch next := c.groups.firstFrom(about.principal); {
		case next == about.principal:
			if denies && c.from.has(about.host) {
				c.matches.denies = cmp.Or(c.matches.denies, about.principal)
			}
			if s.allowed&(exactly|impliedBy(c.op)) != 0 && c.from.has(about.host) {
				c.matches.allows = cmp.Or(c.matches.allows, about.principal)
			}
		case c.groups.IsIncomplete():
			if denies && c.from.has(about.host) && isGroupName(strings.TrimPrefix(string(about.principal), GroupPrefix)) {
				c.matches.mayDeny = cmp.Or(c.matches.mayDeny, about.principal)
			}
		case next == "":
			return
		default:
			at = ordered.Seek(c.rules.byResource, aclKey{resourcePattern: p, principal: next})
		}
	}
}
