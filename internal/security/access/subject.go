package access

import "strings"

// SubjectPrefix begins the name of a topic ACL that applies to subjects of the schema registry, as in
// /subjects/shop/money.proto. Kafka's protocol has no resource type for subjects. No topic name begins with a slash,
// so such an ACL applies to no topic, and no topic's prefixed ACL matches such a name.
const SubjectPrefix = "/subjects/"

// ForSubjects returns the name of the topic ACL that applies to the subjects that n matches.
func (n Name) ForSubjects() Name {
	if n == (Name{Literal, Wildcard}) {
		return Name{Prefixed, SubjectPrefix}
	}
	return Name{n.Pattern, SubjectPrefix + n.Text}
}

// DecideSubject evaluates the ACLs of a subject together with the ACLs of the subject's topic, which q names. A DENY
// ACL on either name takes precedence.
func (r *Rules) DecideSubject(q Request, subject string) Decision {
	return r.ExplainSubject(q, subject).Decision
}

// ExplainSubject is like DecideSubject, but also says which group's ACL led to the decision.
func (r *Rules) ExplainSubject(q Request, subject string) Verdict {
	c := r.collectSubject(q, subject)
	return c.verdict()
}

// DeniesSubject reports whether a DENY ACL on the subject, or on the subject's topic that q names, forbids the request.
func (r *Rules) DeniesSubject(q Request, subject string) bool {
	c := r.collectSubject(q, subject)
	return !c.denial().Allows()
}

func (r *Rules) collectSubject(q Request, subject string) collector {
	c := r.collector(q)
	c.add(resourcePattern{Topic, Literal, Wildcard})
	names := []string{SubjectPrefix + subject}
	// A subject that is itself named /subjects/NAME must not get the ACLs of the subject NAME.
	if !strings.HasPrefix(q.Name, SubjectPrefix) {
		names = append(names, q.Name)
	}
	for _, name := range names {
		c.add(resourcePattern{Topic, Literal, name})
		c.addPrefixes(Topic, name)
	}
	return c
}
