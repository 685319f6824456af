package topicpages

import "strconv"

// The replica chart draws the newest offsets of each replica as a row of boxes. The number of boxes is repeated in
// lanes.css.
const (
	boxes = 24
	// boxesApart is the maximum distance, in boxes, between the end offsets of a partition's replicas, so that all
	// of them fit in the chart.
	boxesApart = 14
	// boxesStep is the number of boxes by which the chart scrolls at a time. Between scrolls, the bars grow.
	boxesStep = 4
)

// replicaChart shows the replicas of a partition as bars on a common offset scale.
type replicaChart struct {
	From, To int64 // From and To are the offsets at the left and right edges.
	Unit     int64 // Unit is the number of offsets per box.
	// Mark is the position of the high watermark as a percentage, or empty if the high watermark is unknown.
	Mark  string
	Lanes []replicaBar
}

// replicaBar is one replica's bar in the chart. Left and the three widths are percentages of the chart's width.
// Each part starts at Left and is drawn over the previous part.
type replicaBar struct {
	replica
	Left                        string
	InMemory, OnDisk, Committed string
}

// Chart returns the chart of the partition's replicas. It covers only the tail of the log, because the replicas
// are identical before that.
func (p *partition) Chart() replicaChart {
	low, high := p.HighWatermark, p.End
	for _, x := range p.Rows {
		if low == unknown || x.Durable != unknown && x.Durable < low {
			low = x.Durable
		}
		high = max(high, x.Received)
	}
	v := scaleChart(max(low, 0), max(high, 0))
	if p.HighWatermark != unknown {
		v.Mark = v.width(v.From, p.HighWatermark)
	}
	left := max(v.From, p.committed.start)
	for _, x := range p.Rows {
		v.Lanes = append(v.Lanes, replicaBar{replica: x, Left: v.width(v.From, left),
			InMemory: v.width(left, x.Received),
			OnDisk:   v.width(left, x.Durable), Committed: v.width(left, min(x.Durable, p.committed.end))})
	}
	return v
}

// scaleChart returns an empty chart whose scale fits the offsets from `low` to `high`. A box holds 1, 10, 100, ...
// offsets, and some boxes on the right stay free.
func scaleChart(low, high int64) replicaChart {
	unit := int64(1)
	for (high-low)/unit >= boxesApart {
		unit *= 10
	}
	last := (high/unit + 1 + boxesStep) / boxesStep * boxesStep
	first := max(0, last-boxes)
	return replicaChart{From: first * unit, To: (first + boxes) * unit, Unit: unit}
}

// width returns the width of the offset range [from, to) as a CSS percentage of the chart.
func (v *replicaChart) width(from, to int64) string {
	share := float64(max(0, to-from)) / float64(v.Unit) / boxes
	return strconv.FormatFloat(100*share, 'f', 2, 64) + "%"
}
