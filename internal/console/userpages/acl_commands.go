package userpages

import (
	"strings"

	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// namesOf returns the names that select one resource. `isKnown` is false for a type that the ACL commands lack.
func namesOf(resource, name string) (n accessadmin.ACLNames, isKnown bool) {
	n, isKnown = map[string]accessadmin.ACLNames{"topic": {Topics: []string{name}}, "group": {Groups: []string{name}},
		"transactional-id": {Ids: []string{name}}, "subject": {Subjects: []string{name}}, "cluster": {Cluster: true}}[resource]
	return n, isKnown
}

func specOf(names accessadmin.ACLNames, denies bool, operations, hosts []string) accessadmin.ACLSpec {
	if denies {
		return accessadmin.ACLSpec{Names: names, Deny: operations, Hosts: hosts}
	}
	return accessadmin.ACLSpec{Names: names, Allow: operations, Hosts: hosts}
}

func withEach(line shell.Command, flag string, values []string) shell.Command {
	for _, value := range values {
		line = line.With(flag, value)
	}
	return line
}

func withNames(line shell.Command, n accessadmin.ACLNames) shell.Command {
	line = withEach(withEach(line, "--topic", n.Topics), "--group", n.Groups)
	line = withEach(withEach(line, "--transactional-id", n.Ids), "--subject", n.Subjects)
	if n.Cluster {
		return line.With("--cluster")
	}
	return line
}

// commandOf returns the command `acl create` or `acl delete` for one principal.
func commandOf(words string, who kafka.Principal, spec accessadmin.ACLSpec) shell.Command {
	line := shell.Holdfast(words, accessadmin.UserArgument(who))
	if len(spec.Deny) > 0 {
		line = line.With("--deny", strings.Join(spec.Deny, ","))
	} else {
		line = line.With("--allow", strings.Join(spec.Allow, ","))
	}
	return withEach(withNames(line, spec.Names), "--host", spec.Hosts)
}

// deletionCommand returns the command that deletes exactly the ACLs of a line. It returns no command if the flags cannot
// express these ACLs, which other Kafka clients may have created.
func deletionCommand(l accessadmin.ACLLine) shell.Command {
	names, _ := namesOf(l.Resource, l.Name)
	spec := specOf(names, l.Denies, l.Operations, []string{l.Host})
	rules, err := spec.Rules([]string{accessadmin.UserArgument(l.First.Principal)})
	if err != nil || rules[0] != l.First || !shell.CanPass(l.User+l.Name+l.Host) {
		return shell.Command{}
	}
	return commandOf("acl delete", l.First.Principal, spec)
}
