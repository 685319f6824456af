package console

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/display"
	"holdfast/internal/security/access"
)

// MayOnCluster reports whether the user may perform an operation on the cluster. The check does not cause a denial in
// the audit log.
func (r *Request) MayOnCluster(op kadm.ACLOperation) (bool, error) {
	allowed, err := cachedSmall(r, "operations on the cluster", clusterInfoTTL, func(ctx context.Context) ([]kadm.ACLOperation, error) {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.IncludeClusterAuthorizedOperations = true
		resp, err := r.Conn.Client.SeedBrokers()[0].RetriableRequest(ctx, q)
		if err != nil {
			return nil, err
		}
		return kadm.DecodeACLOperations(resp.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations), nil
	})
	return slices.Contains(allowed, op), err
}

// NeedOnCluster returns an error that names the permission, unless the user may perform the operation on the cluster.
func (r *Request) NeedOnCluster(op kadm.ACLOperation) error {
	may, err := r.MayOnCluster(op)
	if err == nil && !may {
		return r.lacks(kerr.ClusterAuthorizationFailed, op, "the cluster")
	}
	return err
}

// NeedOnTopic is like NeedOnCluster, for a topic whose metadata was fetched with the authorized operations.
func (r *Request) NeedOnTopic(t kadm.TopicDetail, op kadm.ACLOperation) error {
	if !slices.Contains(t.AuthorizedOperations, op) {
		return r.lacks(kerr.TopicAuthorizationFailed, op, "topic "+t.Topic)
	}
	return nil
}

// NamingPermission wraps the handler of a page that needs a permission on the topic in its path. If a broker denies a
// request, and the user lacks that permission, the error names it.
func NamingPermission(op access.Operation, handler func(*Request) error) func(*Request) error {
	return func(r *Request) error {
		err, topic := handler(r), r.PathValue("topic")
		_, isNamed := errors.AsType[*permissionError](err)
		if topic == "" || isNamed || !errors.Is(err, kerr.TopicAuthorizationFailed) || r.Allows(op, access.Topic, topic) {
			return err
		}
		return r.lacks(kerr.TopicAuthorizationFailed, kadm.ACLOperation(op), "topic "+topic)
	}
}

// permissionError is one of Kafka's authorization errors, with a text that names the missing permission.
type permissionError struct {
	code error
	text string
}

func (e *permissionError) Error() string { return display.Clean(e.text) }

func (e *permissionError) Unwrap() error { return e.code }

func (r *Request) lacks(code error, op kadm.ACLOperation, resource string) error {
	var name strings.Builder // ALTER_CONFIGS becomes AlterConfigs, as in Kafka's documentation.
	for word := range strings.SplitSeq(op.String(), "_") {
		name.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return &permissionError{code: code, text: fmt.Sprintf("%s needs the %s permission on %s", r.User, name.String(), resource)}
}

// IsInClear reports whether the connection is one on which the console accepts no password, because it is neither
// encrypted nor local.
func (r *Request) IsInClear() bool { return r.console.isInClear(r.Request) }
