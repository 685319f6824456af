package meta

import (
	"cmp"
	"iter"
	"strings"

	"holdfast/internal/platform/ordered"
	"holdfast/internal/protocol/kafka"
)

// FlawKey names an object of the archive. That of a point has no partition.
type FlawKey struct {
	ID   kafka.TopicIDPartition
	Name string
}

// FurtherFlaws is the key of the one record that stands for all flaws beyond their limit.
var FurtherFlaws = FlawKey{Name: "further"}

// IsPoint reports whether the object is a point itself.
func (k FlawKey) IsPoint() bool { return k.ID.TopicID.IsZero() && k != FurtherFlaws }

// Compare orders keys by their partitions.
func (k FlawKey) Compare(o FlawKey) int {
	return cmp.Or(comparePartitions(k.ID, o.ID), strings.Compare(k.Name, o.Name))
}

// Trace says how much is known of the points that list a damaged object. The numbers are on disk.
type Trace uint8

// The points from Flaw.First to below Flaw.Until list it.
const (
	Untraced Trace = 1 // and any other may
	Lasting  Trace = 2 // and any later one may
	Bounded  Trace = 3 // and no other
)

// Flaw is an object that was found damaged. It replaces the one with its key.
type Flaw struct {
	FlawKey
	Topic string // the name that it had
	// These are its entry in the listing that names it, so that it can be read again.
	Size     int
	Sum      uint32
	From, To kafka.Offset
	Blocks   int

	Cause, Text string
	Found       kafka.Timestamp
	// Version is that of the partition's manifest when it was found.
	Version int64
	// In is the point that it was found in. Where that was the present manifest, it has the number of the next point.
	In           PointID
	Trace        Trace
	First, Until int64 // numbers in the generation of In
}

// IsChunk reports whether the object has records, and is no list of others.
func (f *Flaw) IsChunk() bool { return f.Blocks > 0 }

// IsManifest reports whether it is one.
func (f *Flaw) IsManifest() bool { return !f.ID.TopicID.IsZero() && f.To == 0 }

// Spoils reports whether a point is known to list it.
func (f *Flaw) Spoils(id PointID) bool {
	return f.FlawKey != FurtherFlaws && id.Generation == f.In.Generation && f.First <= id.Number && id.Number < f.Until
}

// MaySpoil reports whether a point is not known to be free of it.
func (f *Flaw) MaySpoil(id PointID) bool {
	first, until := f.doubts()
	return id.Generation == f.In.Generation && first <= id.Number && id.Number < until
}

func (f *Flaw) doubts() (first, until int64) {
	const never = 1<<63 - 1
	switch f.Trace {
	case Untraced:
		return 0, never
	case Lasting:
		return f.First, never
	}
	return f.First, f.Until
}

// RemoveFlaw ends one: the object can be read again, or no kept point lists it.
type RemoveFlaw struct{ FlawKey }

// Flaws goes over all, in the order of their keys.
func (i *Image) Flaws() iter.Seq[*Flaw] { return ordered.Values(i.backups.flaws) }

// Flaw is nil for an object of which no damage is known.
func (i *Image) Flaw(key FlawKey) *Flaw {
	f, _ := ordered.Get(i.backups.flaws, key)
	return f
}

// FlawsOf lists those of a partition. The zero value has those of points.
func (i *Image) FlawsOf(id kafka.TopicIDPartition) (all []*Flaw) {
	for key, f := range ordered.From(i.backups.flaws, FlawKey{ID: id}) {
		if key.ID != id {
			break
		}
		all = append(all, f)
	}
	return all
}

// UnreadablePoint is the number of the newest kept point whose own object is damaged; 0: there is none.
func (i *Image) UnreadablePoint() (number int64) {
	for _, f := range i.FlawsOf(kafka.TopicIDPartition{}) {
		if f.IsPoint() && f.In.Generation == i.Archive().Generation && i.Archive().Keeps(f.In) {
			number = max(number, f.In.Number)
		}
	}
	return number
}

// HasExpired reports whether a point lies below the horizon. One of a later generation does not.
func (a *Archive) HasExpired(id PointID) bool { return !a.Keeps(id) && id.Generation <= a.Generation }

// Keeps reports whether a point has not expired.
func (a *Archive) Keeps(id PointID) bool {
	return a.Horizon == 0 || id.Generation == a.Generation && id.Number >= a.Horizon
}
