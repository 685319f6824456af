package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/planner"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// Moves asks what the cluster moves. With a query such as ?drain=4 it asks what it would move.
func Moves(ctx context.Context, a *Conn, query string) (s planner.Status, err error) {
	if err = askAnyBroker(ctx, a, admin.MovesRoute+query, &s); err == nil && len(s.Brokers) == 0 {
		err = errors.New("its report of moves names no broker")
	}
	return s, err
}

// Members are all that are registered, also those that are down or only controllers.
func Members(ctx context.Context, a *Conn) ([]admin.Member, error) {
	var s admin.Introduction
	err := askAnyBroker(ctx, a, admin.IntroductionRoute, &s)
	if err == nil && len(s.Members) == 0 {
		err = fmt.Errorf("broker %d is starting", s.Broker)
	}
	return s.Members, err
}

// ErrNoSuchReport is why a broker does not know a route.
var ErrNoSuchReport = errors.New("it runs an older version, or is not Holdfast")

// askAnyBroker reads a route for which one broker is as good as another. The client passes over those that are down.
func askAnyBroker(ctx context.Context, a *Conn, route string, into any) error {
	return AskAt(ctx, a, a.Client, route, into)
}

// AskAt reads a route of whoever gets the request.
func AskAt(ctx context.Context, a *Conn, broker kmsg.Requestor, route string, into any) error {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, AnyBroker))
	err := askFor(ctx, broker, q, into)
	if errors.Is(err, ErrNoSuchReport) {
		return failure.WithFix(fmt.Errorf("a broker at %s does not report moves: %w", a.Target, err),
			"`holdfast topic describe NAME` shows the replicas that are being copied.")
	}
	return err
}

// askFor sends a request whose answer is a report.
func askFor(ctx context.Context, broker kmsg.Requestor, q *kmsg.DescribeClusterRequest, into any) error {
	answer, err := q.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	var body []byte
	answer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == wire.ReportTag {
			body = (&kbin.Reader{Src: value}).CompactBytes()
		}
	})
	why := display.Deref(answer.ErrorMessage)
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return &Answered{err, why}
	case errors.Is(err, kerr.UnsupportedVersion), strings.Contains(why, "status 404"), err == nil && len(body) == 0:
		return ErrNoSuchReport
	case err != nil:
		return errors.New(display.Detailed(err, why))
	}
	return json.Unmarshal(body, into)
}

// TimeText is an estimate for people.
func TimeText(seconds int64) string {
	const minute, hour = int64(time.Minute / time.Second), int64(time.Hour / time.Second)
	switch minutes := (seconds + minute/2) / minute; {
	case seconds < 10:
		return "a few seconds"
	case seconds < 2*minute:
		return fmt.Sprintf("about %d s", seconds)
	case seconds < 2*hour:
		return fmt.Sprintf("about %d min", minutes)
	default:
		return fmt.Sprintf("about %d h %d min", minutes/60, minutes%60)
	}
}
