package broker

import (
	"context"
	"math"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/datadir"
)

// InitialBlindSpot returns the isr.BlindSpot with which replicas start, given how the previous process ended. A
// blind spot means that a replica cannot rule out having lost acknowledged records. There is none after a clean
// shutdown with Run.Complete set.
func InitialBlindSpot(last datadir.Run) isr.BlindSpot {
	switch {
	case last.Complete:
		return isr.BlindSpot{}
	case last.Copied:
		return isr.BlindStart(0)
	case last.Stamp == 0:
		return isr.BlindStart(math.MaxInt64)
	}
	return isr.BlindStart(last.Stamp + kafka.Timestamp((walltime.CheckpointInterval + lastRunWriteDelay).Milliseconds()))
}

// lastRunWriteDelay is how much a slow disk is assumed to delay the periodic write of the last-run file.
const lastRunWriteDelay = 15 * time.Second

// TailsReport builds the command that records tails in the loss ledger. A tail is a range of possibly acknowledged
// records that a follower had and its leader lacks.
func TailsReport(self kafka.BrokerID, epoch kafka.BrokerEpoch, tails []datadir.Tail) controller.ReportTails {
	report := controller.ReportTails{Broker: self, Epoch: epoch}
	for _, t := range tails {
		report.Tails = append(report.Tails, controller.Tail{ID: t.ID, Span: controller.Span{From: t.From, To: t.To}, Restored: t.Restored})
	}
	return report
}

// The log tails that followers set aside within one tailReportInterval form one entry of the loss ledger, with at
// most maxTailsPerReport partitions.
const (
	tailReportInterval = time.Second
	maxTailsPerReport  = 5000
)

// runTailReports periodically reports to the controller the truncated log tails that this broker has set aside,
// until ctx ends.
func (b *Broker) runTailReports(ctx context.Context) {
	for b.pause(ctx, clock.ToNext(b.o.Env.Clock, tailReportInterval)) {
		if err := b.reportTails(ctx); err != nil && ctx.Err() == nil {
			b.o.Log.Warn("cannot put records that were set aside into the loss ledger; trying again", "error", err)
		}
	}
}

func (b *Broker) reportTails(ctx context.Context) error {
	tails := &b.o.Dir.Tails
	list := tails.UnreportedTails()
	if len(list) == 0 {
		return nil
	}
	b.mu.Lock()
	image := b.mu.last
	b.mu.Unlock()
	if image == nil {
		return nil
	}
	list = list[:min(len(list), maxTailsPerReport)]
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	reply, err := b.o.Controller.Submit(ctx, TailsReport(b.o.Self, b.o.Epoch(), list))
	if err != nil {
		return err
	}
	// Wait until the local metadata has the ledger entry. Until then, health checks must still find the tails in
	// the data directory.
	for b.Applied() < reply.Offset {
		if !b.pause(ctx, proposalPause) {
			return ctx.Err()
		}
	}
	return tails.Reported(list)
}
