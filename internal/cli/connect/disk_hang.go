package connect

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/report"
)

// HangingError means that the bootstrap brokers close client connections because their disks hang.
type HangingError struct {
	Health healthcheck.Health // Health covers only those brokers.
}

// Error implements error.
func (e *HangingError) Error() string { return strings.Join(e.Health.Reasons(), "\n") }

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
		if s, err := report.StatusRoute.Read(ctx, a.At(seed)); err == nil && s.Model().Has(finding.DiskHangs) {
			seen.Brokers = append(seen.Brokers, s.Model())
		}
	}
	if len(seen.Brokers) == 0 {
		return nil
	}
	return failure.WithFix(&HangingError{seen.Health()}, "Name another broker with -b.")
}
