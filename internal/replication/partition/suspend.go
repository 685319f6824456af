package partition

// Suspend ends or begins the acceptance of writes while this replica leads as far as
// the metadata here says: nothing was heard of the controller for a whole session, so
// that somebody else may lead. Whoever waits for an acknowledgement is told to look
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
	} else if !begins {
		p.mu.suspended = false
	}
	p.release(&a)
}

// isSuspended reports whether this leader may have been replaced. Such a leader sends a consumer that is ahead of its
// log to look for the leader, because the consumer may have read from the successor.
//
// Deviations from Apache Kafka:
//   - Kafka answers that consumer with OFFSET_OUT_OF_RANGE or an unknown epoch. The consumer then resets its position,
//     and with auto.offset.reset=latest it skips records.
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
