package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// These errors, and healthcheck.ErrNoAnswer, say why a Door gave no report. They are worded to follow the member's name.
var (
	// ErrDenied means that the user lacks the Describe permission on the cluster.
	ErrDenied = errors.New("this login may not ask")
	// ErrOlderVersion means that the member has answered, and does not know the request.
	ErrOlderVersion = errors.New("it runs an older version")
	// ErrLate means that the console has no answer from the member, but has not given up on it yet.
	ErrLate   = errors.New("it has not answered in time: it may only be busy")
	errFenced = errors.New("it is down, or has not caught up")
)

// FetchReport implements report.Source.
func (d Door) FetchReport(ctx context.Context, path string) ([]byte, error) {
	if d.err != nil {
		return nil, d.err
	}
	if d.Via != nil {
		ctx, cancel := context.WithTimeout(ctx, reportMax+d.took)
		defer cancel()
		return memberVia{d.Broker, d.Via}.FetchReport(ctx, path)
	}
	return AdminListener{d.URL(), d.login}.FetchReport(ctx, path)
}

// Reply is one member's report, or the reason why there is none.
type Reply[T any] struct {
	From  Door
	Value T
	Err   error
	// TimedOut is true if the caller's context ended while the member had not answered.
	TimedOut bool
}

// ReadEach reads a route from all endpoints at once. The replies are in the order of the endpoints.
func ReadEach[T any](ctx context.Context, endpoints []Door, route report.Route[T]) []Reply[T] {
	replies := make([]Reply[T], len(endpoints))
	var wg fanout.Group
	for i, d := range endpoints {
		wg.Go(func() {
			value, err := route.Read(ctx, d)
			timedOut := errors.Is(err, healthcheck.ErrNoAnswer) && !d.IsShut() && ctx.Err() != nil
			replies[i] = Reply[T]{From: d, Value: value, Err: err, TimedOut: timedOut}
		})
	}
	wg.Wait()
	return replies
}

// BrokerStatuses returns the status of each member that reports it, and an error for each other member.
func BrokerStatuses(ctx context.Context, list []Door) (all map[int32]report.BrokerStatus, silent map[int32]error) {
	all, silent = map[int32]report.BrokerStatus{}, map[int32]error{}
	for _, r := range ReadEach(ctx, list, report.StatusRoute) {
		if err := cmp.Or(r.Err, checkSender(r.From.Broker, r.Value.Broker)); err != nil {
			silent[r.From.Broker] = err
		} else {
			all[r.From.Broker] = r.Value
		}
	}
	return all, silent
}

// checkSender returns an error if a report is not from the member that was asked, as can happen at a loopback address.
func checkSender(asked int32, sender kafka.BrokerID) error {
	if asked > AnyBroker && int32(sender) != asked {
		return fmt.Errorf("broker %d answers in its place", sender)
	}
	return nil
}

// ReplicaStatuses returns each broker's replicas of the topics, and an error for each broker that does not report them.
func ReplicaStatuses(ctx context.Context, list []Door, topics []string) (map[int32]report.PartitionStatuses, map[int32]error) {
	return replicasByBroker(ReadEach(ctx, list, report.PartitionsRoute.With(report.TopicsQuery(topics))))
}

func replicasByBroker(replies []Reply[report.PartitionStatuses]) (all map[int32]report.PartitionStatuses, silent map[int32]error) {
	all, silent = map[int32]report.PartitionStatuses{}, map[int32]error{}
	for _, r := range replies {
		if r.Err != nil {
			silent[r.From.Broker] = r.Err
		} else {
			all[r.From.Broker] = r.Value
		}
	}
	return all, silent
}
