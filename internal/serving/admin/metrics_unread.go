package admin

// Unread holds the metrics about records that consumer groups have not read: records retained for a group, and
// records deleted before a group read them.
type Unread struct {
	// Kept lists the bytes that partitions led by this broker keep beyond their retention because a group has not
	// consumed them.
	Kept []GroupAmount
	// Refusing is the number of partitions led by this broker that reject produce requests because they retain
	// records for a group on a nearly full disk.
	Refusing int
	// Missed lists the offsets that were deleted before a group coordinated by this broker consumed them. An entry
	// remains until an operator accepts it.
	Missed []GroupAmount
	// MissedUnlisted is the number of (group, topic) pairs with missed offsets that did not fit into Missed.
	MissedUnlisted int
	// MissedCount is the total number of missed offsets detected since the broker started.
	MissedCount int64
}

// GroupAmount is a metric value for one group and one topic.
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
