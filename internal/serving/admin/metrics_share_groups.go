package admin

import "time"

// ShareMetrics holds one broker's share group metrics.
type ShareMetrics struct {
	// List has one entry for each topic of each share group that this broker coordinates.
	List []ShareTopicMetrics
	// Hidden is the number of entries omitted from List because there are too many.
	Hidden int
	// Sessions is the number of share sessions on this broker.
	Sessions int
	// IsUnknown is true if the broker could not collect the metrics. The other fields are then meaningless.
	IsUnknown bool
}

// ShareTopicMetrics holds the metrics of one share group in one topic. The sums cover only the partitions whose
// leaders have responded.
type ShareTopicMetrics struct {
	Group, Topic string
	// Unknown counts the partitions without figures, and Stuck counts those that cannot store their state or write
	// dead letters.
	Unknown, Stuck int
	// These fields count the records in each delivery state.
	Waiting, InFlight, Archiving            int64
	Accepted, DeadLetters, Dropped, Expired int64
	Oldest                                  time.Duration
	Paused, ExpiredLocks, Redeliveries      int64
	// LacksAge is true if some leader has not found the timestamp of its oldest unfinished record.
	LacksAge bool
	// These fields are true if Waiting or Expired is only an upper bound, because it may include offsets without a
	// record, such as transaction markers.
	WaitingAtMost, ExpiredAtMost bool
}

func (e emitter) shareGroups(v *View) {
	if v.Queues == nil {
		return
	}
	all := v.Queues()
	if all.IsUnknown {
		return
	}
	e.gauge("holdfast_queue_sessions", "Share sessions that workers have with this broker.", float64(all.Sessions))
	e.gauge("holdfast_queues_hidden", "Pairs of share group and topic that are not shown because there are too many.", float64(all.Hidden))
	for i := range all.List {
		e.shareTopic(&all.List[i])
	}
}

func (e emitter) upperBound(q *ShareTopicMetrics, figure string, isAtMost bool) {
	value := 0.0
	if isAtMost {
		value = 1
	}
	e.gauge("holdfast_queue_upper_bound", "1 while the count of waiting or of expired records may include offsets without a job, "+
		"such as transaction markers.", value, "consumergroup", q.Group, "topic", q.Topic, "figure", figure)
}

func (e emitter) shareTopic(q *ShareTopicMetrics) {
	l := []string{"consumergroup", q.Group, "topic", q.Topic}
	e.gauge("holdfast_queue_stuck_partitions", "Partitions in which a share group cannot store its state, or write its dead letters.",
		float64(q.Stuck), l...)
	e.gauge("holdfast_queue_unknown_partitions", "Partitions of a share group whose leaders have not answered, "+
		"or in which it has not begun. While there are any, the metrics of its records are left out.", float64(q.Unknown), l...)
	if q.Unknown > 0 { // Omit partial sums, because a counter that decreases looks like a reset.
		return
	}
	e.gauge("holdfast_queue_waiting_records", "Records that wait for a worker of a share group.", float64(q.Waiting), l...)
	e.gauge("holdfast_queue_in_flight_records", "Records that workers of a share group hold.", float64(q.InFlight), l...)
	e.gauge("holdfast_queue_archiving_records", "Records that have failed, and whose dead letters are not written yet.",
		float64(q.Archiving), l...)
	if q.Oldest > 0 || !q.LacksAge {
		e.gauge("holdfast_queue_oldest_age_seconds", "Age of a share group's oldest unfinished record, by its timestamp; 0 without one.",
			q.Oldest.Seconds(), l...)
	}
	const stored = " Survives restarts."
	e.counter("holdfast_queue_accepted_total", "Records that workers have accepted."+stored, float64(q.Accepted), l...)
	e.counter("holdfast_queue_dead_letters_total", "Records that went to the dead letter topic."+stored, float64(q.DeadLetters), l...)
	e.counter("holdfast_queue_given_up_total", "Records that failed without a dead letter topic."+stored, float64(q.Dropped), l...)
	e.counter("holdfast_queue_expired_total", "Records that were deleted before they were finished."+stored, float64(q.Expired), l...)
	e.upperBound(q, "waiting", q.WaitingAtMost)
	e.upperBound(q, "expired", q.ExpiredAtMost)
	e.gauge("holdfast_queue_paused_records", "Waiting records that pause before their next attempt.", float64(q.Paused), l...)
	e.counter("holdfast_queue_expired_locks_total", "Records whose lock ended before their worker answered."+stored,
		float64(q.ExpiredLocks), l...)
	e.counter("holdfast_queue_redeliveries_total", "Deliveries of records that had failed before."+stored,
		float64(q.Redeliveries), l...)
}
