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

// DamageFor is how long an object must stay missing or corrupt. One bad read, or NFS's memory of a missing file, passes sooner.
const DamageFor = 8 * time.Second

// Stage is how a restore stands for somebody who waits for it.
type Stage uint8

// The stages.
const (
	Unseen    Stage = iota // the broker that was asked has not heard of it yet
	Running                // also while it waits for something that comes by itself
	Damaged                // it runs, and cannot end until somebody acts
	Restored               // completely
	CutShort               // by `archive finish`
	Cancelled              // its topics were deleted
)

// Watcher judges one restore by one status after the other.
type Watcher struct {
	Clock  clock.Clock
	Number int64

	damagedSince time.Time // zero: the last status had no damage
}

// See fails for a restore that the cluster has forgotten.
func (w *Watcher) See(s archivecall.Status) (archivecall.Restoration, Stage, error) {
	i := slices.IndexFunc(s.Restores, func(r archivecall.Restoration) bool { return r.Number >= w.Number })
	if i < 0 {
		return archivecall.Restoration{}, Unseen, nil
	}
	r := s.Restores[i]
	switch {
	case r.Number != w.Number:
		err := fmt.Errorf("restore %d has ended, and the cluster no longer knows how", w.Number)
		return archivecall.Restoration{}, Unseen, failure.WithFix(err,
			"`holdfast topic list` shows whether its topics are there, and `holdfast loss list` whether it was cut short.")
	case r.Running:
		return r, w.running(r), nil
	case r.Phase == meta.Restored.String():
		return r, Restored, nil
	case r.Phase == meta.CutShort.String():
		return r, CutShort, nil
	}
	return r, Cancelled, nil
}

func (w *Watcher) running(r archivecall.Restoration) Stage {
	switch {
	case len(Damage(r)) == 0:
		w.damagedSince = time.Time{}
	case w.damagedSince.IsZero():
		w.damagedSince = w.Clock.Now()
	case w.Clock.Since(w.damagedSince) >= DamageFor:
		return Damaged
	}
	return Running
}

// Troubles are why a restore does not go on, each with its partition if it has one.
func Troubles(r archivecall.Restoration) (list []objects.Error) {
	for _, n := range r.Troubles {
		list = append(list, objects.Error{Cause: n.Cause, Text: NoteText(n)})
	}
	if r.Stalled != nil {
		list = append(list, *r.Stalled)
	}
	return list
}

// Damage are those troubles that are a missing or corrupt object, also one that went with its point.
func Damage(r archivecall.Restoration) []objects.Error {
	return slices.DeleteFunc(Troubles(r), func(e objects.Error) bool { return !e.Cause.IsDamage() && e.Cause != archivecall.Expired })
}

// NoteText is one line.
func NoteText(n archivecall.Note) string {
	return fmt.Sprintf("%s-%d: %s", n.Topic, n.Partition, n.Text)
}

// SecondsLeft takes the offsets that are left to be as large as those of the plan. It is 0 where that is not known.
func (p Plan) SecondsLeft(r archivecall.Restoration) int64 {
	if r.Rate <= 0 || p.Offsets() <= 0 {
		return 0
	}
	return int64(float64(r.Left)/float64(p.Offsets())*float64(p.Bytes())/float64(r.Rate)) + 1
}
