package topicpages

import "strconv"

// A lane is a row of boxes for the newest offsets of a replica. lanes.css has their number, too.
const (
	boxes = 24
	// boxesApart is the most by which the ends of a partition differ, so that all of them are in the picture.
	boxesApart = 14
	// boxesStep is by how many the picture moves on. In between, the lanes grow.
	boxesStep = 4
)

// picture draws the replicas of a partition on one scale.
type picture struct {
	From, To int64 // offsets at the edges
	Unit     int64 // records in a box
	// Mark is where the high watermark stands; empty: it is not known.
	Mark  string
	Lanes []lane
}

// lane has percentages of the width. Each part is drawn from Left, over the one before.
type lane struct {
	replica
	Left                        string
	InMemory, OnDisk, Committed string
	Lacks                       int64
}

// Picture is the newest part of the log: what is older is the same everywhere.
func (p *partition) Picture() picture {
	low, high := p.HighWatermark, p.End
	for _, x := range p.Replicas {
		if low == unknown || x.Durable != unknown && x.Durable < low {
			low = x.Durable
		}
		high = max(high, x.Received)
	}
	v := frame(max(low, 0), max(high, 0))
	if p.HighWatermark != unknown {
		v.Mark = v.width(v.From, p.HighWatermark)
	}
	left := max(v.From, p.kept.start)
	for _, x := range p.Replicas {
		v.Lanes = append(v.Lanes, lane{replica: x, Lacks: p.lacks(x), Left: v.width(v.From, left), InMemory: v.width(left, x.Received),
			OnDisk: v.width(left, x.Durable), Committed: v.width(left, min(x.Durable, p.kept.end))})
	}
	return v
}

// frame chooses a scale for the offsets from low to high: boxes of 1, 10, 100 records and so on, with free ones on the right.
func frame(low, high int64) picture {
	unit := int64(1)
	for (high-low)/unit >= boxesApart {
		unit *= 10
	}
	last := (high/unit + 1 + boxesStep) / boxesStep * boxesStep
	first := max(0, last-boxes)
	return picture{From: first * unit, To: (first + boxes) * unit, Unit: unit}
}

// width is the share of the picture that the offsets [from, to) take.
func (v *picture) width(from, to int64) string {
	share := float64(max(0, to-from)) / float64(v.Unit) / boxes
	return strconv.FormatFloat(100*share, 'f', 2, 64) + "%"
}
