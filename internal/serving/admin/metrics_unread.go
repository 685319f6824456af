package admin

// Unread is what groups have not read: what is kept for them, and what they have missed.
type Unread struct {
	// Kept is the bytes that the partitions led here keep only for a group.
	Kept []GroupAmount
	// Refusing is how many partitions led here refuse producers for a group.
	Refusing int
	// Missed is the offsets that the groups coordinated here have missed, until they are accepted.
	Missed []GroupAmount
	// MissedUnlisted is how many more pairs of group and topic have gaps.
	MissedUnlisted int
	// MissedCount is those that were found since the start.
	MissedCount int64
}

// GroupAmount is a number about one group and one topic.
type GroupAmount struct {
	Group, Topic string
	Amount       int64
}

func (e emitter) unread(u *Unread) {
	e.gauge("holdfast_unread_refusing_partitions",
		"Partitions led here that refuse producers, because a disk is nearly full and they keep records for a group.", float64(u.Refusing))
	for _, x := range u.Kept {
		e.gauge("holdfast_unread_kept_bytes",
			"Bytes that partitions led here keep past their retention, by the group that is furthest behind.",
			float64(x.Amount), "consumergroup", x.Group, "topic", x.Topic)
	}
	e.counter("holdfast_group_missed_offsets_total",
		"Offsets that groups coordinated here had not committed when the records were deleted, or when their own offsets expired.",
		float64(u.MissedCount))
	e.gauge("holdfast_group_missed_unlisted",
		"Pairs of group and topic with gaps that holdfast_group_missed_unaccepted has no room for.", float64(u.MissedUnlisted))
	for _, x := range u.Missed {
		e.gauge("holdfast_group_missed_unaccepted", "Offsets that a group has missed, until an operator accepts them.",
			float64(x.Amount), "consumergroup", x.Group, "topic", x.Topic)
	}
}
