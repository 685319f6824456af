package api

// DeleteAcls, key 31, versions 1 to 3.
//
// Behaviours: a filter that chooses nothing is no error. A rule that several filters choose
// is in the answer to each.
//
// Deviations from Apache Kafka:
//   - Any number of rules can be removed at once. More than 1,000 are removed in several
//     steps; if one fails, the answer has the error and what was removed before.

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func (a *API) deleteACLs(r *Request) (*Reply, Pending) {
	q := wire.NewDeleteACLsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	out := wire.NewDeleteACLsResponse()
	out.Results = make([]wire.DeleteACLsResponseResult, len(q.Filters))
	code, why := a.aclRefusal(r.Conn, r.Header.Key)
	var filters []access.Filter
	var asked []int // places in the answer of the filters that are carried out
	for i, f := range q.Filters {
		filter := aclFilter(f)
		switch {
		case code != kafka.ErrNone:
			refuseACLs(&out.Results[i], code, why)
		case !filter.IsValid():
			refuseACLs(&out.Results[i], kafka.ErrInvalidRequest, "the filter has a value that is not known")
		default:
			filters, asked = append(filters, filter), append(asked, i)
		}
	}
	if len(filters) == 0 {
		return respond(r, &out), nil
	}
	return nil, a.later(r, 0, func(ctx context.Context) wire.Message {
		err := a.removeACLs(ctx, r, filters, func(filter int, rule access.Rule) {
			result := &out.Results[asked[filter]]
			result.MatchingACLs = append(result.MatchingACLs, removedACL(rule))
		})
		if err != nil {
			for _, i := range asked {
				refuseACLs(&out.Results[i], codeOf(err), "perhaps not every ACL was removed: "+err.Error())
			}
		}
		return &out
	})
}

func refuseACLs(result *wire.DeleteACLsResponseResult, code kafka.ErrorCode, why string) {
	result.ErrorCode, result.ErrorMessage = int16(code), &why
}

func removedACL(rule access.Rule) wire.DeleteACLsResponseResultMatchingACL {
	return wire.DeleteACLsResponseResultMatchingACL{ResourceType: wire.ACLResourceType(rule.Resource), ResourceName: rule.Name,
		ResourcePatternType: wire.ACLResourcePatternType(rule.Pattern), Principal: string(rule.Principal), Host: rule.Host,
		Operation: wire.ACLOperation(rule.Operation), PermissionType: wire.ACLPermissionType(rule.Permission)}
}
