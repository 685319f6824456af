package ops

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/protocol/wire"
)

// Why a member gives no report on the port for clients, besides verdict.Paused.
const (
	notAllowed   = "this login may not ask"
	olderVersion = "it runs an older version"
)

// askPort reads a route of a member's admin listener on the port for clients of a broker, which is
// that member or passes the question on.
func askPort(ctx context.Context, via *kgo.Broker, member int32, route string) (body []byte, why string) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, member))
	got, err := via.RetriableRequest(ctx, q)
	if err != nil {
		return nil, verdict.Paused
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

// IsNotAllowed reports whether a door has given no answer because the login lacks the right.
func IsNotAllowed(why string) bool { return why == notAllowed }
