package restore

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

// DamageFor is how long an object must stay missing or corrupt before a restore counts as damaged. A single bad
// read, or NFS's cached lookup of a missing file, clears up sooner.
const DamageFor = 8 * time.Second

// skippingFor replaces DamageFor for a restore that skips damaged objects. Such a restore reads a damaged object several
// times before it gives the records up, and each read of a failing object may take a minute.
const skippingFor = 5 * time.Minute

// Stage is the state of a restore, as seen by a command that waits for the restore to end.
type Stage uint8

// The stages of a restore.
const (
	Unseen    Stage = iota // Unseen means that the queried broker does not know of the restore yet.
	Running                // Running means that the restore is copying, or is waiting for something that needs no operator.
	Damaged                // Damaged means that the restore is running, but cannot finish until an operator acts.
	Restored               // Restored means that all records were copied.
	CutShort               // CutShort means that `archive finish` ended the restore early.
	Cancelled              // Cancelled means that the restore's topics were deleted.
)

// Watcher derives the Stage of one restore from successive status reports.
type Watcher struct {
	Clock  clock.Clock
	Number int64
	// KeepsFailing is true if the restore was told to skip damage, but not the objects that may be intact.
	KeepsFailing bool

	damagedSince time.Time // damagedSince is when damage was first reported, or zero if the last status had none.
}

// Observe returns the watched restore's status and stage from the report `s`. It returns an error if the restore
// ended so long ago that the cluster has dropped its record.
func (w *Watcher) Observe(s archivecall.Status) (archivecall.RestoreStatus, Stage, error) {
	i := slices.IndexFunc(s.Restores, func(r archivecall.RestoreStatus) bool { return r.Number >= w.Number })
	if i < 0 {
		return archivecall.RestoreStatus{}, Unseen, nil
	}
	r := s.Restores[i]
	switch {
	case r.Number != w.Number:
		err := fmt.Errorf("restore %d has ended, and the cluster no longer knows how", w.Number)
		return archivecall.RestoreStatus{}, Unseen, failure.WithFix(err,
			"`holdfast topic list` shows whether its topics are there, and `holdfast loss list` whether it was cut short.")
	case r.Running:
		return r, w.running(r), nil
	case r.Phase == meta.Restored.String():
		return r, Restored, nil
	case r.Phase == meta.EndedEarly.String():
		return r, CutShort, nil
	}
	return r, Cancelled, nil
}

func (w *Watcher) running(r archivecall.RestoreStatus) Stage {
	limit := DamageFor
	if r.SkipsDamage && (!w.KeepsFailing || FailingError(r) == nil) {
		limit = skippingFor
	}
	switch {
	case len(Damage(r)) == 0:
		w.damagedSince = time.Time{}
	case w.damagedSince.IsZero():
		w.damagedSince = w.Clock.Now()
	case w.Clock.Since(w.damagedSince) >= limit:
		return Damaged
	}
	return Running
}

// Errors returns the errors that keep a restore from progressing. The text of each error includes the partition, if
// there is one.
func Errors(r archivecall.RestoreStatus) (list []objects.Error) {
	for _, n := range r.Problems {
		list = append(list, objects.Error{Cause: n.Cause, Text: PartitionErrorText(n)})
	}
	if r.Stalled != nil {
		list = append(list, *r.Stalled)
	}
	return list
}

// RefuseFailing returns an error if the restore `number` has stopped at an object that is neither missing nor corrupt.
func RefuseFailing(s archivecall.Status, number int64) error {
	for _, r := range s.Restores {
		if r.Number == number {
			return FailingError(r)
		}
	}
	return nil
}

// FailingError is like RefuseFailing for the status of one restore.
func FailingError(r archivecall.RestoreStatus) error {
	for _, e := range Errors(r) {
		if e.Cause == objects.Failing {
			return failure.WithFix(fmt.Errorf("restore %d waits for an object that may be intact: %s", r.Number, e.Text),
				"Make the object readable, and the restore goes on. If its data is gone for good, repeat this command with "+
					"--include-failing.")
		}
	}
	return nil
}

// Damage returns the errors of a restore that are due to a missing or corrupt object, including objects deleted
// because the restore point expired.
func Damage(r archivecall.RestoreStatus) []objects.Error {
	return slices.DeleteFunc(Errors(r), func(e objects.Error) bool { return !e.Cause.IsDamage() && e.Cause != archivecall.Expired })
}

// PartitionErrorText formats an error as one line, in the form "topic-partition: text".
func PartitionErrorText(n archivecall.PartitionError) string {
	return fmt.Sprintf("%s-%d: %s", n.Topic, n.Partition, n.Text)
}

// SecondsLeft estimates the remaining time of a restore from its current rate and the plan's average bytes per
// offset. It returns 0 if no estimate is possible.
func (p Plan) SecondsLeft(r archivecall.RestoreStatus) int64 {
	if r.Rate <= 0 || p.Offsets() <= 0 {
		return 0
	}
	return int64(float64(r.Left)/float64(p.Offsets())*float64(p.Bytes())/float64(r.Rate)) + 1
}
