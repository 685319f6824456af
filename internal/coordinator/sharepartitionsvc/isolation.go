package sharepartitionsvc

import (
	"time"

	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/protocol/kafka"
)

// SettingsLease is how long a leader may deliver records of open and aborted transactions, counted from when it
// requested the last confirmation of its settings. The response to a change to read_committed is delayed by the
// same time, so no consumer gets such a record after that response.
const SettingsLease = 2 * time.Second

// readsUncommitted reports whether records of open and aborted transactions may be delivered now. The group must be
// read_uncommitted, and the settings must have been confirmed within SettingsLease.
func (t *leaderState) readsUncommitted() bool {
	d := t.owner.d
	isLeased := d.confirmedAt != 0 && d.now() < d.confirmedAt+millis(SettingsLease)
	return !t.settings().ReadCommitted && (isLeased || !d.confirms())
}

// readLimit returns the offset up to which the group may read: the last stable offset for read_committed, and
// otherwise the high watermark.
func (t *leaderState) readLimit() kafka.Offset {
	if t.settings().ReadCommitted {
		return t.stable
	}
	return t.high
}

// nextEligible returns the first range of records that a fetch in the given mode could acquire. If the range starts
// at or after the last stable offset and the settings lease has expired, nextEligible requests a new lease and
// returns an empty range.
func (t *leaderState) nextEligible(mode sharepartition.FetchMode) sharepartition.Range {
	wanted := t.lease.State().NextEligible(mode, t.limits(), t.readLimit())
	if wanted.Len() > 0 && wanted.First >= t.stable && !t.readsUncommitted() {
		t.confirmIsolation()
		return sharepartition.Range{}
	}
	return wanted
}

// stopBeforeAborted shortens the result of a read_committed read so that it ends before the first aborted batch,
// and requests a new settings lease. It does so only for read_uncommitted groups, which must not skip aborted
// records merely because the lease has expired.
func (t *leaderState) stopBeforeAborted(got *batches) {
	if got.firstAborted == kafka.NoOffset || t.settings().ReadCommitted {
		return
	}
	got.endAt(got.firstAborted)
	t.confirmIsolation()
}

func (t *leaderState) confirmIsolation() {
	if !t.isolation.busy {
		t.isolation.busy = true
		t.whenConfirmed(&t.isolation, func(kafka.Timestamp) { t.isolation = retryState{} })
	}
}
