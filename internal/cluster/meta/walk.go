package meta

import (
	"cmp"
	"slices"
	"sort"

	"holdfast/internal/protocol/kafka"
)

// WalkKind says why the objects of points are read. The numbers are on disk.
type WalkKind uint8

// The kinds.
const (
	ReadBack WalkKind = 1 // what each new point has added
	Scrub    WalkKind = 2 // all of the newest point that was read back, and then what only earlier ones have
)

// WalkStage is what a walk does with its point. The numbers are on disk.
type WalkStage uint8

// The stages.
const (
	Rests        WalkStage = 1
	ReadsAll     WalkStage = 2
	ReadsChanges WalkStage = 3 // it leaves out what a neighbour has, which was read before
)

// Walk is how far the reading has come, so that another controller goes on there. It replaces the one of its kind.
type Walk struct {
	Of    WalkKind
	Stage WalkStage
	// Began is when the last scrub did, or the first reading back.
	Began kafka.Timestamp
	// Proven and Ended are when the last whole scrub began and ended; 0: there was none.
	Proven, Ended kafka.Timestamp

	Point PointID
	// The partitions of the point below Next are through, except those in Open.
	Next kafka.TopicIDPartition
	Open []Place
	// Bytes are those of the point that are through, of Total.
	Bytes, Total int64
}

// Place is where the reading of a partition goes on.
type Place struct {
	ID     kafka.TopicIDPartition
	Offset kafka.Offset
}

// PlacesMax bounds Walk.Open.
const PlacesMax = 512

// Walk rests where none has begun.
func (i *Image) Walk(kind WalkKind) Walk {
	if w := i.backups.walks[kind-1]; w != nil {
		return *w
	}
	return Walk{Of: kind, Stage: Rests}
}

// Soundness judges the points of the present generation by their flaws.
type Soundness struct{ damaged, doubted spans }

// Soundness costs as much as there are flaws.
func (i *Image) Soundness() (s Soundness) {
	for f := range i.Flaws() {
		if f.In.Generation != i.Archive().Generation {
			continue
		}
		first, until := f.doubts()
		s.doubted = append(s.doubted, span{first, until})
		if f.FlawKey != FurtherFlaws {
			s.damaged = append(s.damaged, span{f.First, f.Until})
		}
	}
	return Soundness{s.damaged.joined(), s.doubted.joined()}
}

// IsSound reports whether all that a point lists was read back, and nothing of it may have been found damaged since.
func (s Soundness) IsSound(p *Point) bool { return p.Read != 0 && !s.doubted.has(p.ID.Number) }

// IsDamaged reports whether it is known to list a damaged object.
func (s Soundness) IsDamaged(p *Point) bool { return s.damaged.has(p.ID.Number) }

type span struct{ first, until int64 }

type spans []span

// joined has them in order, and apart.
func (all spans) joined() (out spans) {
	slices.SortFunc(all, func(x, y span) int { return cmp.Compare(x.first, y.first) })
	for _, s := range all {
		if last := len(out) - 1; last >= 0 && s.first <= out[last].until {
			out[last].until = max(out[last].until, s.until)
		} else {
			out = append(out, s)
		}
	}
	return out
}

func (all spans) has(number int64) bool {
	i := sort.Search(len(all), func(i int) bool { return all[i].until > number })
	return i < len(all) && all[i].first <= number
}
