package api

// DescribeAcls, key 29, versions 1 to 3.
//
// Behaviours: a filter with a value that is not known finds nothing.

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func (a *API) describeACLs(r *Request) (*Reply, Pending) {
	q := wire.NewDescribeACLsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewDescribeACLsResponse()
	code, why := a.aclRefusal(r.Conn, r.Header.Key)
	out.ErrorCode, out.ErrorMessage = int16(code), &why
	if code != kafka.ErrNone {
		a.fail(r)
		return respond(r, &out), nil
	}
	for rule := range a.o.Quorum.Image().Rules().Matching(aclFilter(wire.DeleteACLsRequestFilter(q))) {
		out.Resources = withACL(out.Resources, rule)
	}
	return respond(r, &out), nil
}

// withACL adds a rule to the last resource, or begins the next one. Rules come sorted by
// resource.
func withACL(list []wire.DescribeACLsResponseResource, rule access.Rule) []wire.DescribeACLsResponseResource {
	next := wire.DescribeACLsResponseResource{ResourceType: wire.ACLResourceType(rule.Resource), ResourceName: rule.Name,
		ResourcePatternType: wire.ACLResourcePatternType(rule.Pattern)}
	if n := len(list); n == 0 || list[n-1].ResourceType != next.ResourceType || list[n-1].ResourceName != next.ResourceName ||
		list[n-1].ResourcePatternType != next.ResourcePatternType {
		list = append(list, next)
	}
	last := &list[len(list)-1]
	last.ACLs = append(last.ACLs, wire.DescribeACLsResponseResourceACL{Principal: string(rule.Principal), Host: rule.Host,
		Operation: wire.ACLOperation(rule.Operation), PermissionType: wire.ACLPermissionType(rule.Permission)})
	return list
}
