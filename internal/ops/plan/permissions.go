package plan

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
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

// CheckMayDelete looks up the user's DELETE permission on topics, which may be deleted ones. It fails if the user has it
// on only some of them, because the brokers would then make a part of the change. If the user has it on none, it only
// returns a warning: DELETE on the cluster permits the change too, and the brokers do not report that permission.
func CheckMayDelete(ctx context.Context, conn *ops.Conn, topics []string) (warning string, _ error) {
	details, _ := describeTopics(ctx, conn, topics...) // After a failure, no topic is known to be denied.
	denied := slices.DeleteFunc(details.Names(), func(name string) bool { return !lacksOnTopic(details[name], kadm.OpDelete) })
	if len(denied) == 0 || !conn.Secret.IsZero() {
		return "", nil
	}
	text := "this user lacks DELETE on topic " + display.Clean(display.SomeNames(denied))
	if len(denied) == len(details) {
		return text + ", so the brokers will refuse unless it has DELETE on the cluster", nil
	}
	return "", failure.WithFix(fmt.Errorf("%s: %w", text, kerr.TopicAuthorizationFailed),
		"Nothing was deleted. A user with DELETE on the cluster can name these topics in a command of their own.")
}
