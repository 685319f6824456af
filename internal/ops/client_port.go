package ops

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/wire"
)

// These are reasons why a node returns no report through the Kafka listener. healthcheck.Paused is a further
// reason.
const (
	notAllowed   = "this login may not ask"
	olderVersion = "it runs an older version"
)

// readViaClientPort reads an admin route of the node `member` through the Kafka listener of the broker `via`, which
// forwards the request if it is not that node. On failure, `why` has the reason.
func readViaClientPort(ctx context.Context, via *kgo.Broker, member int32, route string) (body []byte, why string) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, member))
	got, err := via.RetriableRequest(ctx, q)
	if err != nil {
		return nil, healthcheck.Paused
	}
	answer := got.(*kmsg.DescribeClusterResponse)
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, notAllowed
	case errors.Is(err, kerr.UnsupportedVersion):
		return nil, olderVersion
	case err != nil:
		return nil, fmt.Sprintf("its report failed: %s", display.Clean(display.Deref(answer.ErrorMessage)))
	}
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.ReportTag {
			body = (&kbin.Reader{Src: value}).CompactBytes()
		}
	})
	if len(body) == 0 {
		return nil, olderVersion
	}
	return body, ""
}

// IsNotAllowed reports whether the failure reason `why` from an admin endpoint means that the user lacks
// permission.
func IsNotAllowed(why string) bool { return why == notAllowed }
