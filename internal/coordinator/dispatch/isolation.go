package dispatch

import (
	"time"

	"holdfast/internal/coordinator/queue"
	"holdfast/internal/protocol/kafka"
)

// SettingsLease is for how long after a confirmation was asked for a leader delivers records of open and aborted transactions.
// A change to read_committed is answered that much later, so no worker gets such a record after the answer.
const SettingsLease = 2 * time.Second

// readsUncommitted reports whether the group is known to take records of open and aborted transactions now.
func (t *term) readsUncommitted() bool {
	d := t.of.d
	isLeased := d.confirmed != 0 && d.now() < d.confirmed+millis(SettingsLease)
	return !t.settings().ReadCommitted && (isLeased || !d.confirms())
}

// visible is how far the group's settings here let it read.
func (t *term) visible() kafka.Offset {
	if t.settings().ReadCommitted {
		return t.stable
	}
	return t.high
}

// wanted is the first records that a fetch could get. Where those need a new lease, it asks for one.
func (t *term) wanted(diet queue.Diet) queue.Range {
	wanted := t.lease.Queue().Wanted(diet, t.limits(), t.visible())
	if wanted.Len() > 0 && wanted.First >= t.stable && !t.readsUncommitted() {
		t.confirmIsolation()
		return queue.Range{}
	}
	return wanted
}

// keepDoubtful ends a read of committed records before the first aborted ones, unless the group passes those.
func (t *term) keepDoubtful(got *batches) {
	if got.firstAborted == kafka.NoOffset || t.settings().ReadCommitted {
		return
	}
	got.endAt(got.firstAborted)
	t.confirmIsolation()
}

func (t *term) confirmIsolation() {
	if !t.isolation.busy {
		t.isolation.busy = true
		t.whenConfirmed(&t.isolation, func(kafka.Timestamp) { t.isolation = chore{} })
	}
}
