package plan

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
)

// clusterPermissions holds the operations that the user may perform on the cluster. A plan leaves out the lookups that
// the brokers would deny, because each denial would appear in the audit log. Unlike ops.Permissions, which only the
// console can predict, these come from the brokers, so a plan can also tell whether it has seen every group.
type clusterPermissions struct {
	allowed []kadm.ACLOperation
	isKnown bool
	unknown error // unknown is the error of the request.
}

func permissionsOf(ctx context.Context, conn *ops.Conn) clusterPermissions {
	if !conn.Secret.IsZero() { // The brokers report only what ACLs allow, and the broker secret needs none.
		return clusterPermissions{}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	answer, err := q.RequestWith(ctx, conn.Client)
	if err != nil {
		return clusterPermissions{unknown: err}
	}
	const omitted = math.MinInt32
	bits := answer.ClusterAuthorizedOperations
	return clusterPermissions{allowed: kadm.DecodeACLOperations(bits), isKnown: bits != omitted}
}

// lacks reports whether the operation is known to be denied.
func (p clusterPermissions) lacks(op kadm.ACLOperation) bool {
	return p.isKnown && !slices.Contains(p.allowed, op)
}

// lacksOnTopic reports whether the operation is known to be denied on the topic.
func lacksOnTopic(t kadm.TopicDetail, op kadm.ACLOperation) bool {
	return len(t.AuthorizedOperations) > 0 && !slices.Contains(t.AuthorizedOperations, op)
}
