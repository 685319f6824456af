package ops

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/ops/failure"
	"holdfast/internal/serving/report"
)

// ReassignStatus fetches the cluster's running and planned reassignments. With a query such as "?drain=4", it
// returns the reassignments that such a change would cause.
func ReassignStatus(ctx context.Context, a *Conn, query string) (s reassignment.Status, err error) {
	if s, err = report.MovesRoute.With(query).Read(ctx, a); err == nil && len(s.Brokers) == 0 {
		err = errors.New("its report of moves names no broker")
	}
	if errors.Is(err, ErrNoSuchReport) {
		err = failure.WithFix(fmt.Errorf("a broker at %s does not report reassignments: %w", a.Target, ErrNoSuchReport),
			"`holdfast topic describe NAME` shows the replicas that are being copied.")
	}
	return s, err
}

// Members returns all registered nodes, including nodes that are down and controller-only nodes.
func Members(ctx context.Context, a *Conn) ([]report.Member, error) {
	s, err := report.IntroductionRoute.Read(ctx, a)
	if err == nil && len(s.Members) == 0 {
		err = fmt.Errorf("broker %d is starting", s.Broker)
	}
	return s.Members, err
}
