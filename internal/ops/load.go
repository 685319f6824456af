package ops

import (
	"context"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/serving/report"
)

// TryLoad fetches the traffic and disk usage of the cluster. It returns nil if they cannot be read in a short time,
// for example because the broker is older or the user may not describe the cluster.
func TryLoad(ctx context.Context, a *Conn) *loadmeter.Status { return tryLoad(ctx, a, "") }

// BalancesContinuously reports whether continuous balancing is known to be switched on.
func BalancesContinuously(ctx context.Context, a *Conn) bool {
	s := tryLoad(ctx, a, "?figures=0")
	return s != nil && s.Continuous
}

func tryLoad(ctx context.Context, a *Conn, query string) *loadmeter.Status {
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	s, err := report.LoadRoute.With(query).Read(ctx, a)
	if err != nil {
		return nil
	}
	return &s
}
