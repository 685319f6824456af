package broker

import (
	"context"
	"math"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/storage/datadir"
)

// BlindAfter is the blind spot that the replicas of a directory begin with.
func BlindAfter(last datadir.Run) isr.BlindSpot {
	switch {
	case last.Complete:
		return isr.BlindSpot{}
	case last.Copied:
		return isr.BlindStart(0)
	case last.Stamp == 0:
		return isr.BlindStart(math.MaxInt64)
	}
	return isr.BlindStart(last.Stamp + kafka.Timestamp((walltime.KeepEvery + noteDelay).Milliseconds()))
}

// noteDelay is how late a slow disk may make the next note of a run.
const noteDelay = 15 * time.Second

// TailsReport is the command that puts tails into the loss ledger.
func TailsReport(self kafka.BrokerID, epoch kafka.BrokerEpoch, tails []datadir.Tail) controller.ReportTails {
	report := controller.ReportTails{Broker: self, Epoch: epoch}
	for _, t := range tails {
		report.Tails = append(report.Tails, controller.Tail{ID: t.ID, Span: controller.Span{From: t.From, To: t.To}, Restored: t.Restored})
	}
	return report
}

// What was set aside within tailsEvery makes one entry of the ledger, up to tailsAtOnce partitions.
const (
	tailsEvery  = time.Second
	tailsAtOnce = 5000
)

// keepReportingTails tells the controller of the tails that were set aside here.
func (b *Broker) keepReportingTails(ctx context.Context) {
	for b.pause(ctx, clock.ToNext(b.o.Env.Clock, tailsEvery)) {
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
	if image == nil || image.FeatureLevel() < meta.LevelKeepsKnown {
		tails.ForgetRemoved()
		return nil
	}
	list = list[:min(len(list), tailsAtOnce)]
	ctx, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	reply, err := b.o.Controller.Submit(ctx, TailsReport(b.o.Self, b.o.Epoch(), list))
	if err != nil {
		return err
	}
	// Health names them from the directory until the ledger here does.
	for b.Applied() < reply.Offset {
		if !b.pause(ctx, proposalPause) {
			return ctx.Err()
		}
	}
	return tails.Reported(list)
}
