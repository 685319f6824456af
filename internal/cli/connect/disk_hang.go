package connect

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/report"
)

// HangingError means that the bootstrap brokers close client connections because their disks hang.
type HangingError struct {
	Reasons []string // the problems, worded as in `cluster health`
}

// Error implements error.
func (e *HangingError) Error() string { return strings.Join(e.Reasons, "\n") }

// explainHang checks whether a hanging disk is why the bootstrap brokers closed the connection. It fetches each
// broker's own status, which needs no metadata. It returns nil if no disk hangs.
func explainHang(ctx context.Context, a *App, cl *kgo.Client, closed error) error {
	if !vnet.IsReset(closed) && !errors.Is(closed, io.EOF) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	var seen healthcheck.Cluster
	for _, seed := range cl.SeedBrokers() {
		if s, err := report.StatusRoute.Read(ctx, a.At(seed)); err == nil && ops.BrokerOfStatus(s).Has(healthcheck.DiskHangs) {
			seen.Brokers = append(seen.Brokers, ops.BrokerOfStatus(s))
		}
	}
	if len(seen.Brokers) == 0 {
		return nil
	}
	h := seen.Health()
	return failure.WithFix(&HangingError{h.Of(healthcheck.Problem)}, "Name another broker with -b.")
}
