package api

// CreateAcls, key 30, versions 1 to 3.
//
// Behaviours: a rule that exists is no error.
//
// Deviations from Apache Kafka:
//   - A rule with a value that only filters have, or without a host, is INVALID_REQUEST.
//   - So is a new rule that can match nothing: for a host name, another type of principal than
//     User, or a name that no topic can have.
//   - More than 1,000 rules of one request are added in several steps.

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func (a *API) createACLs(r *Request) (*Reply, Pending) {
	q := wire.NewCreateACLsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if code, why := a.aclRefusal(r.Conn, r.Header.Key); code != kafka.ErrNone || len(q.Creations) == 0 {
		results := make([]controller.ACLResult, len(q.Creations))
		for i := range results {
			results[i] = controller.ACLResult{Code: code, Message: why}
		}
		return respond(r, createdACLs(results)), nil
	}
	rules := make([]access.Rule, len(q.Creations))
	for i, c := range q.Creations {
		rules[i] = access.Rule{
			Resource:   access.Resource(c.ResourceType),
			Pattern:    access.Pattern(c.ResourcePatternType),
			Name:       c.ResourceName,
			Principal:  kafka.Principal(c.Principal),
			Host:       c.Host,
			Operation:  access.Operation(c.Operation),
			Permission: access.Permission(c.PermissionType),
		}
	}
	return nil, a.later(r, 0, func(ctx context.Context) wire.Message { return createdACLs(a.addACLs(ctx, r, rules)) })
}

func createdACLs(results []controller.ACLResult) wire.Message {
	out := wire.NewCreateACLsResponse()
	for i := range results {
		result := &results[i]
		out.Results = append(out.Results, wire.CreateACLsResponseResult{ErrorCode: int16(result.Code), ErrorMessage: &result.Message})
	}
	return &out
}
