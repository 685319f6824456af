package account

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/health"
	"holdfast/internal/ops/lag"
	"holdfast/internal/serving/report"
)

func (s Source) fetchLedger(ctx context.Context) ([]report.Incident, error) {
	brokers, err := ops.ListBrokers(ctx, s.Conn.Client)
	if err != nil {
		return nil, err
	}
	return health.LossLedger(ctx, s.Conn.Doors(ctx, kadm.NewClient(s.Conn.Client), brokers), "the cluster")
}

func hasExtent(p lag.PartitionLag) bool { return p.Start != lag.Unknown && p.End != lag.Unknown }

func logStage(topic string, log []lag.PartitionLag, ledger queryResult[[]report.Incident]) Stage {
	s := Stage{Kind: Log}
	var starts, ends int64
	for _, p := range log {
		if hasExtent(p) {
			starts, ends = starts+p.Start, ends+p.End
		} else {
			s.noteUnknown("partition %d: %s", p.Partition, p.Error)
		}
	}
	isPartial := len(s.Unknown) > 0
	s.add(Acknowledged, sum{known: ends, isPartial: isPartial}, Offsets, "the leaders' high watermarks")
	s.add(Deleted, sum{known: starts, isPartial: isPartial}, Offsets, "before the start of each log, as after retention or a trim")
	s.add(Kept, sum{known: ends - starts, isPartial: isPartial}, Offsets, "from the log starts to the high watermarks")
	s.noteCaveat("offsets are not records: transaction markers, aborted records and what compaction has removed count too")
	s.add(Losses, s.noteLosses(topic, ledger), Entries, "the loss ledger, by the topic's name")
	return s
}

// noteLosses adds a note for each entry of the loss ledger that may concern the topic, newest first, and returns
// the number of entries that name the topic.
func (s *Stage) noteLosses(topic string, ledger queryResult[[]report.Incident]) (n sum) {
	if ledger.err != nil {
		s.noteUnknown("the loss ledger: %v", ledger.err)
		return unanswered
	}
	for _, x := range slices.Backward(ledger.value) {
		var ranges []string
		for _, r := range x.Ranges {
			if r.Topic == topic {
				ranges = append(ranges, r.Text)
			}
		}
		switch {
		case !x.Loss:
		case len(ranges) > 0:
			n.known++
			s.note("loss %d (%s%s): %s", x.Number, x.Cause, map[bool]string{true: ", not accepted"}[x.Open], display.SomeNames(ranges))
		case len(x.Ranges) == 0 || len(x.Ranges) < x.Partitions || x.Folded > 0:
			n.isPartial = true
			s.note("loss %d (%s) does not name all its partitions, and may be of this topic", x.Number, x.Cause)
		}
	}
	return n
}
