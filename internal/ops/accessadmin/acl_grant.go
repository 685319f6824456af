package accessadmin

import (
	"slices"
	"strings"

	"holdfast/internal/ops/failure"
	"holdfast/internal/security/access"
)

func RoleNames() (list []string) {
	for _, r := range access.Roles {
		list = append(list, string(r))
	}
	return list
}

// Role returns the ACLs that grant `user` the named role, such as producer or consumer, on the resources in n.
func (n ACLNames) Role(name, user string) ([]access.Rule, error) {
	role := access.Role(name)
	if !slices.Contains(access.Roles, role) {
		return nil, failure.Usagef("%q is no role; expected %s", name, strings.Join(RoleNames(), ", "))
	}
	who, err := Principals([]string{user})
	if err != nil {
		return nil, err
	}
	topics, err := parseNames("--topic", n.Topics)
	if err != nil {
		return nil, err
	}
	groups, err := parseNames("--group", n.Groups)
	if err != nil {
		return nil, err
	}
	ids, err := parseNames("--transactional-id", n.Ids)
	if err != nil {
		return nil, err
	}
	subjects, err := n.subjectNames()
	if err != nil {
		return nil, err
	}
	switch {
	case len(topics) == 0 && (role == access.Producer || role == access.Consumer):
		return nil, failure.Usagef("a %s needs topics: --topic NAME; '*' stands for every topic", role)
	case len(groups) == 0 && role == access.Consumer:
		return nil, failure.Usagef("a consumer needs its group: --group NAME; '*' stands for every group")
	case len(groups) == 0 && role == access.Streams:
		return nil, failure.Usagef("a Kafka Streams application needs its application.id: --group APPLICATION-ID")
	case len(groups) > 0 && role == access.Producer:
		return nil, failure.Usagef("a producer has no group: leave --group out")
	case len(ids) > 0 && role == access.Consumer:
		return nil, failure.Usagef("a consumer has no transactional id: a program that also writes needs the role producer, too")
	}
	return role.Rules(who[0], append(topics, subjects...), groups, ids...), nil
}
