package clienthistory

import "holdfast/internal/protocol/kafka"

// Producers holds the latest owners of the transactional ids in one partition of __transaction_state. The zero value
// is empty.
type Producers struct{ ids recent[owners] }

type owners struct {
	current, previous Client
	takenAt           kafka.Timestamp
	// conflicts counts the takeovers after which the previous owner came back. It does not come back after a restart.
	conflicts  Streak
	isCounted  bool   // isCounted is true if conflicts includes the latest takeover.
	fenced, by Client // the producers of the latest conflict
	// These fields are true if a new producer has aborted a transaction of that owner.
	isCurrentAborted, isPreviousAborted bool
}

// Conflict describes two producers that use one transactional id.
type Conflict struct {
	TransactionalID string
	Streak
	Fenced, By Client
}

// Initialized records that a new producer has taken a transactional id.
func (t *Producers) Initialized(id string, by Client, now kafka.Timestamp) {
	by = by.clipped()
	t.ids.update(id, func(o *owners) int {
		// A producer that is fenced within a transaction may hear of that from a partition leader, and start again without
		// another request to the coordinator. Between transactions, its next write reaches the coordinator.
		if o.isPreviousAborted && by == o.previous && by != o.current && now-o.takenAt <= longestPause {
			o.countConflict(now)
		}
		o.previous, o.current, o.takenAt, o.isCounted = o.current, by, now, false
		o.isPreviousAborted, o.isCurrentAborted = o.isCurrentAborted, false
		return o.current.textBytes() + o.previous.textBytes() + o.fenced.textBytes() + o.by.textBytes()
	})
}

// Aborted records that a new producer, which is about to take a transactional id, has aborted the owner's transaction.
func (t *Producers) Aborted(id string) {
	if o := t.ids.get(id); o != nil {
		o.isCurrentAborted = true
	}
}

// Fenced records that the coordinator has refused a request from an earlier owner of a transactional id.
func (t *Producers) Fenced(id string, now kafka.Timestamp) {
	if o := t.ids.get(id); o != nil && now-o.takenAt <= longestPause {
		o.countConflict(now)
	}
}

func (o *owners) countConflict(now kafka.Timestamp) {
	if !o.isCounted && o.previous != (Client{}) {
		o.conflicts.add(now)
		o.fenced, o.by, o.isCounted = o.previous, o.current, true
	}
}

// Conflicts returns the transactional ids that two producers have recently used at the same time.
func (t *Producers) Conflicts(now kafka.Timestamp) (list []Conflict) {
	for id, o := range t.ids.all {
		if o.conflicts.isActive(now) {
			list = append(list, Conflict{id, o.conflicts, o.fenced, o.by})
		}
	}
	return list
}
