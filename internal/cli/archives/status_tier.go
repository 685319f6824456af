package archives

import (
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
)

// writeTier sums up the tiered topics. With `wide`, it also lists the largest of them.
func writeTier(p *page, s archivecall.Status, wide bool) {
	if s.Tier == nil {
		return
	}
	var waiting int64
	atLeast := ""
	for _, b := range s.Brokers {
		if b.Tier != nil {
			waiting += b.Tier.WaitingBytes
		} else if b.Silent {
			atLeast = "at least "
		}
	}
	p.Line("Tiered: %s with %s in this archive; %s%s on the leaders' disks wait for eviction.", count(s.Tier.TopicCount, "topic"),
		display.BytesText(s.Tier.StoredBytes), atLeast, display.BytesText(waiting))
	var rows [][]any
	for _, t := range s.Tier.Topics {
		name := display.Clean(t.Topic)
		if t.IsDeleted {
			name += " (deleted)"
		}
		if wide {
			rows = append(rows, []any{name, ops.StoredText(t), t.Attached})
		}
	}
	p.Grid([]any{"TIERED TOPIC", "STORED SIZE", "ATTACHED PARTITIONS"}, rows)
}
