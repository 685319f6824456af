package access

import "strings"

// topicNameMax is the length of the longest name of a topic.
const topicNameMax = 249

// WhyIdle says why no request can ever match the rule; "" where one can. Such a rule is a mistake,
// and one that denies leaves open what somebody believes to be closed.
func (r Rule) WhyIdle() string { return r.subject().whyIdle() }

func (s subject) whyIdle() string {
	everyName := s.pattern == Literal && s.name == Wildcard
	switch user, ok := strings.CutPrefix(string(s.principal), "User:"); {
	case !ok || user == "":
		return "the principal of every client is User:NAME"
	case s.resource == Topic && !everyName && (len(s.name) > topicNameMax || strings.ContainsFunc(s.name, isInNoTopic)):
		return "the name of a topic has at most 249 letters, digits, '.', '_' and '-'; a prefix is a pattern type, and has no *"
	}
	return whyNoHost(s.host)
}

func isInNoTopic(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
}

// Idle is the number of rules that no request can match.
func (r *Rules) Idle() int { return r.idle }

// ForNetworks is the number of the other rules that are for a network.
func (r *Rules) ForNetworks() int { return r.networks }

// tally counts rules about a subject that came, or went.
func (r *Rules) tally(about subject, more int) {
	r.count += more
	switch {
	case about.whyIdle() != "":
		r.idle += more
	case isNetwork(about.host):
		r.networks += more
	}
}
