package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// ReassignStatus fetches the cluster's running and planned reassignments. With a query such as "?drain=4", it
// returns the reassignments that such a change would cause.
func ReassignStatus(ctx context.Context, a *Conn, query string) (s reassignment.Status, err error) {
	if err = readAnyReport(ctx, a, admin.MovesRoute+query, &s); err == nil && len(s.Brokers) == 0 {
		err = errors.New("its report of moves names no broker")
	}
	if errors.Is(err, ErrNoSuchReport) {
		err = failure.WithFix(fmt.Errorf("a broker at %s does not report reassignments: %w", a.Target, ErrNoSuchReport),
			"`holdfast topic describe NAME` shows the replicas that are being copied.")
	}
	return s, err
}

// Members returns all registered nodes, including nodes that are down and controller-only nodes.
func Members(ctx context.Context, a *Conn) ([]admin.Member, error) {
	var s admin.Introduction
	err := readAnyReport(ctx, a, admin.IntroductionRoute, &s)
	if err == nil && len(s.Members) == 0 {
		err = fmt.Errorf("broker %d is starting", s.Broker)
	}
	return s.Members, err
}

// ErrNoSuchReport means that a broker does not support the requested admin route or call.
var ErrNoSuchReport = errors.New("it runs an older version, or is not Holdfast")

// readAnyReport reads an admin route that any broker can serve. The client skips brokers that are down.
func readAnyReport(ctx context.Context, a *Conn, route string, into any) error {
	return ReadReport(ctx, a, a.Client, route, into)
}

// ReadReport reads an admin route through the Kafka listener, and decodes the JSON report into `into`. The
// parameter `broker` is either one specific broker, or a client that picks any broker.
func ReadReport(ctx context.Context, a *Conn, broker kmsg.Requestor, route string, into any) error {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(wire.RouteTag, kbin.AppendCompactString(nil, route))
	q.UnknownTags.Set(wire.MemberTag, kbin.AppendInt32(nil, AnyBroker))
	err := requestReport(ctx, broker, q, into)
	if errors.Is(err, ErrNoSuchReport) {
		path, _, _ := strings.Cut(route, "?")
		return failure.WithFix(fmt.Errorf("a broker at %s does not serve the report %s: %w", a.Target, path, err),
			"`holdfast upgrade-check` shows whether the brokers need an upgrade.")
	}
	return err
}

// requestReport sends a tagged DescribeCluster request and decodes the JSON report in the response into `into`.
func requestReport(ctx context.Context, broker kmsg.Requestor, q *kmsg.DescribeClusterRequest, into any) error {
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
		return &BrokerError{err, why}
	case errors.Is(err, kerr.UnsupportedVersion), strings.Contains(why, "status 404"), err == nil && len(body) == 0:
		return ErrNoSuchReport
	case err != nil:
		return errors.New(display.Detailed(err, why))
	}
	return json.Unmarshal(body, into)
}
