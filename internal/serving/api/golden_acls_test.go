package api_test

import "github.com/twmb/franz-go/pkg/kmsg"

// aclQuestions returns the ACL requests whose responses are recorded from an Apache Kafka with the
// StandardAuthorizer and super.users=User:ANONYMOUS. Later requests depend on earlier ones.
func aclQuestions() []question {
	const (
		topic, group, cluster   = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeCluster
		literal, prefixed       = kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed
		anyPattern, match       = kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch
		read, write, anyOf, all = kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationAny, kmsg.ACLOperationAll
		deny, allow, either     = kmsg.ACLPermissionTypeDeny, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeAny
	)
	rule := func(kind kmsg.ACLResourceType, p kmsg.ACLResourcePatternType, name, who string, o kmsg.ACLOperation,
		x kmsg.ACLPermissionType) kmsg.CreateACLsRequestCreation {
		return kmsg.CreateACLsRequestCreation{ResourceType: kind, ResourcePatternType: p, ResourceName: name, Principal: who, Host: "*",
			Operation: o, PermissionType: x}
	}
	create := func(rules ...kmsg.CreateACLsRequestCreation) *kmsg.CreateACLsRequest {
		q := kmsg.NewPtrCreateACLsRequest()
		q.Version, q.Creations = 3, rules
		return q
	}
	describe := func(kind kmsg.ACLResourceType, p kmsg.ACLResourcePatternType, name, who *string, o kmsg.ACLOperation,
		x kmsg.ACLPermissionType) *kmsg.DescribeACLsRequest {
		q := kmsg.NewPtrDescribeACLsRequest()
		q.Version, q.ResourceType, q.ResourcePatternType, q.ResourceName, q.Principal = 3, kind, p, name, who
		q.Operation, q.PermissionType = o, x
		return q
	}
	remove := func(like ...*kmsg.DescribeACLsRequest) *kmsg.DeleteACLsRequest {
		q := kmsg.NewPtrDeleteACLsRequest()
		q.Version = 3
		for _, l := range like {
			q.Filters = append(q.Filters, kmsg.DeleteACLsRequestFilter{
				ResourceType: l.ResourceType, ResourcePatternType: l.ResourcePatternType, ResourceName: l.ResourceName,
				Principal: l.Principal, Host: l.Host, Operation: l.Operation, PermissionType: l.PermissionType,
			})
		}
		return q
	}
	const anyKind = kmsg.ACLResourceTypeAny
	everything := describe(anyKind, anyPattern, nil, nil, anyOf, either)
	elsewhere := rule(topic, literal, "t", "User:a", read, allow)
	elsewhere.Host = "192.0.2.1"
	return []question{
		{name: "none", q: everything},
		{name: "create none", q: create()},
		{name: "delete none", q: remove()},
		{name: "create", q: create(
			rule(topic, literal, "t", "User:a", read, allow),
			rule(topic, prefixed, "te", "User:a", write, deny),
			rule(topic, literal, "*", "User:*", all, allow),
			rule(group, literal, "g", "User:=,\n\"", read, allow),
			rule(cluster, literal, "kafka-cluster", "User:a", all, allow),
		)},
		{name: "create, version 1", q: at(create(rule(topic, literal, "old", "User:a", read, allow)), 1)},
		{name: "one twice, and one that exists", q: create(
			rule(group, prefixed, "twice", "User:a", read, allow),
			rule(group, prefixed, "twice", "User:a", read, allow),
			rule(topic, literal, "t", "User:a", read, allow),
		)},
		{name: "another cluster", q: create(rule(cluster, literal, "x", "User:a", read, allow))},
		{name: "no name", q: create(rule(topic, literal, "", "User:a", read, allow))},
		{name: "any resource", q: create(rule(anyKind, literal, "t", "User:a", read, allow))},
		{name: "any pattern", q: create(rule(topic, anyPattern, "t", "User:a", read, allow))},
		{name: "matching", q: create(rule(topic, match, "t", "User:a", read, allow))},
		{name: "any operation", q: create(rule(topic, literal, "t", "User:a", anyOf, allow))},
		{name: "any permission", q: create(rule(topic, literal, "t", "User:a", read, either))},
		{name: "no principal", q: create(rule(topic, literal, "t", "a", read, allow))},
		{name: "an empty principal", q: create(rule(topic, literal, "t", "", read, allow))},
		{name: "an operation that topics do not have", q: create(
			rule(topic, literal, "odd", "User:a", kmsg.ACLOperationIdempotentWrite, allow),
		)},
		{name: "a user", q: create(rule(kmsg.ACLResourceTypeUser, literal, "u", "User:a", kmsg.ACLOperationCreateTokens, allow))},
		{name: "another host", q: create(elsewhere)},
		{name: "a good one among bad ones", q: create(
			rule(topic, literal, "", "User:a", read, allow),
			rule(topic, literal, "good", "User:a", read, allow),
			rule(topic, literal, "t", "x", read, allow),
		)},
		{name: "an unknown resource", q: create(rule(99, literal, "t", "User:a", read, allow))},
		{name: "an unknown pattern", q: create(rule(topic, 99, "t", "User:a", read, allow))},
		{name: "an unknown operation", q: create(rule(topic, literal, "t", "User:a", 99, allow))},
		{name: "an unknown permission", q: create(rule(topic, literal, "t", "User:a", read, 99))},
		{name: "all", q: everything},
		{name: "all, version 1", q: at(describe(anyKind, anyPattern, nil, nil, anyOf, either), 1)},
		{name: "of a name", q: describe(topic, literal, text("t"), nil, anyOf, either)},
		{name: "about a name", q: describe(topic, match, text("test"), nil, anyOf, either)},
		{name: "about no name", q: describe(topic, match, nil, nil, anyOf, either)},
		{name: "of an empty name", q: describe(topic, literal, text(""), nil, anyOf, either)},
		{name: "prefixes", q: describe(anyKind, prefixed, nil, nil, anyOf, either)},
		{name: "every name", q: describe(anyKind, anyPattern, text("*"), nil, anyOf, either)},
		{name: "of a principal", q: describe(anyKind, anyPattern, nil, text("User:*"), anyOf, either)},
		{name: "of nobody", q: describe(anyKind, anyPattern, nil, text("nobody"), anyOf, either)},
		{name: "of an operation", q: describe(anyKind, anyPattern, nil, nil, write, either)},
		{name: "denials", q: describe(anyKind, anyPattern, nil, nil, anyOf, deny)},
		{name: "describe an unknown kind", q: describe(99, anyPattern, nil, nil, anyOf, either)},
		{name: "describe an unknown pattern", q: describe(topic, 99, nil, nil, anyOf, either)},
		{name: "describe an unknown operation", q: describe(topic, anyPattern, nil, nil, 99, either)},
		{name: "describe an unknown permission", q: describe(topic, anyPattern, nil, nil, anyOf, 99)},
		{name: "delete what is not there", q: remove(describe(topic, literal, text("no"), nil, anyOf, either))},
		{name: "delete an unknown kind", q: remove(describe(99, anyPattern, nil, nil, anyOf, either))},
		{name: "delete with an unknown operation", q: remove(
			describe(topic, literal, text("t"), nil, 99, either),
			describe(topic, literal, text("old"), nil, anyOf, either),
		)},
		{name: "delete twice", q: remove(
			describe(topic, literal, text("t"), text("User:a"), read, allow),
			describe(topic, match, text("t"), nil, anyOf, either),
		)},
		{name: "delete, version 1", q: at(remove(describe(topic, literal, text("good"), nil, anyOf, either)), 1)},
		{name: "what is left", q: everything},
		{name: "delete all", q: remove(describe(anyKind, anyPattern, nil, nil, anyOf, either))},
		{name: "nothing is left", q: everything},
	}
}

func aclDifferences() (out []difference) {
	for _, name := range []string{"any resource", "any pattern", "matching", "any operation", "any permission"} {
		out = append(out, difference{"29_acls", name, "Results[0].Error", "Kafka answers UNKNOWN_SERVER_ERROR"})
	}
	return out
}
