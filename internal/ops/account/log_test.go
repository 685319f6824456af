package account

import (
	"testing"

	"holdfast/internal/ops/lag"
	"holdfast/internal/serving/report"
)

// The log start offset and the high watermark come from separate requests. If either fails, the partition counts as unknown.
func TestLogStage_NeedsBothEndsOfAPartition(t *testing.T) {
	for _, c := range []struct {
		start, end  int64
		wantUnknown int
	}{{3, 10, 0}, {lag.Unknown, 10, 1}, {3, lag.Unknown, 1}} {
		s := logStage("orders", []lag.PartitionLag{{Start: c.start, End: c.end}}, queryResult[[]report.Incident]{})
		if len(s.Unknown) != c.wantUnknown {
			t.Errorf("offsets %d to %d: the unknowns are %q, want %d of them", c.start, c.end, s.Unknown, c.wantUnknown)
		}
	}
}
