package access

import "strings"

// topicNameMax is the maximum length of a topic name.
const topicNameMax = 249

// WhyUnmatchable explains why no request can ever match the ACL, or returns "" if a request can. Such an ACL is a
// mistake, and a DENY ACL of this kind leaves open a resource that the operator believes to be protected.
func (r Rule) WhyUnmatchable() string { return r.indexKey().whyUnmatchable() }

func (s aclKey) whyUnmatchable() string {
	everyName := s.pattern == Literal && s.name == Wildcard
	switch user, ok := strings.CutPrefix(string(s.principal), "User:"); {
	case IsGroup(s.principal) && !isGroupName(strings.TrimPrefix(user, GroupPrefix)):
		return "the name of a group has 1 to 994 bytes and no control characters, and is not *; User:* stands for all users"
	case !IsGroup(s.principal) && (!ok || user == ""):
		return "a principal is User:NAME, or Group:NAME for a group in a token"
	case s.resource == Topic && strings.HasPrefix(s.name, SubjectPrefix):
		if s.pattern == Literal && (s.name == SubjectPrefix || strings.HasSuffix(s.name, Wildcard)) {
			return "the name of a subject follows " + SubjectPrefix + "; a prefix is a pattern type, and has no *"
		}
	case s.resource == Topic && !everyName && (len(s.name) > topicNameMax || strings.ContainsFunc(s.name, isIllegalInTopic)):
		return "the name of a topic has at most 249 letters, digits, '.', '_' and '-'; a prefix is a pattern type, and has no *. " +
			"For a subject of the schema registry, use --subject NAME, or the topic name " + SubjectPrefix + "NAME"
	}
	return whyInvalidHost(s.host)
}

func isIllegalInTopic(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
}

// Unmatchable returns the number of ACLs that no request can match.
func (r *Rules) Unmatchable() int { return r.unmatchable }

// ForGroups returns the number of ACLs for groups of users, excluding ACLs that no request can match.
func (r *Rules) ForGroups() int { return r.groups }

// tally updates the set's counters after `more` ACLs were added under the key `about`. A negative `more` means that
// ACLs were removed.
func (r *Rules) tally(about aclKey, more int) {
	r.count += more
	if about.whyUnmatchable() != "" {
		r.unmatchable += more
		return
	}
	if isNetwork(about.host) {
		r.networks += more
	}
	if IsGroup(about.principal) {
		r.groups += more
	}
}
