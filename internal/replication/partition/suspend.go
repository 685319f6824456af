package partition

// Suspend ends or begins the acceptance of writes while this replica leads as far as
// the metadata here says: nothing was heard of the controller for a whole session, so
// that somebody else may lead. Whoever waits for an acknowledgement or for new records is told to look
// elsewhere. What followers have told stays, and so does the role: a leader that was
// not replaced goes on where it was. The next role begins without it.
func (p *Partition) Suspend(suspended bool) {
	var a after
	p.mu.Lock()
	if begins := suspended && p.mu.role == leads; begins && !p.mu.suspended {
		p.mu.suspended = true
		const everything = 1<<63 - 1
		a.wake = p.mu.commits.take(a.wake, everything)
		a.wake = p.mu.locals.take(a.wake, everything)
		a.wake = p.mu.readers.TakeAll(a.wake)
	} else if !begins {
		p.mu.suspended = false
	}
	p.release(&a)
}

// needsSuccessor reports whether a suspended leader has to send the reader to look for the leader. A reader that is
// ahead of the log may have read from the successor, and one that has caught up gets new records only there.
//
// Deviations from Apache Kafka:
//   - Kafka answers a consumer that is ahead with OFFSET_OUT_OF_RANGE or an unknown epoch. The consumer then resets its
//     position, and with auto.offset.reset=latest it skips records.
//   - Kafka lets a consumer that has caught up wait.
func (r ConsumerRead) needsSuccessor(o Offsets) bool {
	visible := o.HighWatermark
	if r.Committed {
		visible = o.LastStable
	}
	return r.From > o.LogEnd || r.LastFetchedEpoch > o.Epoch || r.AwaitsNew && r.From >= visible
}

// isSuspended reports whether this leader may have been replaced.
func (p *Partition) isSuspended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.suspended
}

// Proposes reports whether a change of the ISR is under way: it may have been decided, and
// then others can be elected.
func (p *Partition) Proposes() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.role != leads {
		return false
	}
	_, outstanding := p.mu.lead.Outstanding()
	return outstanding
}
