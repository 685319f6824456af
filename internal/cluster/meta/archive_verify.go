package meta

import (
	"cmp"
	"slices"
	"sort"

	"holdfast/internal/protocol/kafka"
)

// WalkKind is the kind of a walk, a pass that reads the objects of restore points to verify them. The numeric
// values are stored on disk.
type WalkKind uint8

// These are the kinds of archive verification pass.
const (
	ReadBack WalkKind = 1 // ReadBack reads the objects that each new restore point added.
	// Scrub reads all of the newest verified restore point, then the objects that only earlier points list.
	Scrub WalkKind = 2
)

// WalkStage says which objects of its current restore point a verification pass reads. The numeric values are
// stored on disk.
type WalkStage uint8

// These are the stages of an archive verification pass.
const (
	WalkIdle     WalkStage = 1
	ReadsAll     WalkStage = 2
	ReadsChanges WalkStage = 3 // ReadsChanges skips objects shared with an adjacent restore point that was already read.
)

// Walk is the metadata record of an archive verification pass's progress, from which a new controller can resume.
// It replaces the record of the same kind.
type Walk struct {
	Of    WalkKind  `json:"Of"`
	Stage WalkStage `json:"Stage"`
	// Began is when the latest scrub began or, for ReadBack, when the first pass began.
	Began kafka.Timestamp `json:"Began"`
	// Proven and Ended are the start and end times of the last complete scrub, or 0 if none has completed.
	Proven kafka.Timestamp `json:"Proven"`
	Ended  kafka.Timestamp `json:"Ended"`

	Point PointID `json:"Point"`
	// Next marks the progress within the restore point: all partitions below Next have been read, except those in
	// Open.
	Next kafka.TopicIDPartition `json:"Next"`
	Open []WalkCursor           `json:"Open"`
	// Bytes is how much of the restore point has been read, out of Total bytes.
	Bytes int64 `json:"Bytes"`
	Total int64 `json:"Total"`
}

// WalkCursor is the offset at which the verification of a partly read partition resumes.
type WalkCursor struct {
	ID     kafka.TopicIDPartition `json:"ID"`
	Offset kafka.Offset           `json:"Offset"`
}

// WalkCursorsMax is the maximum length of Walk.Open.
const WalkCursorsMax = 512

// Walk returns the progress of the archive verification pass of this kind. The stage is WalkIdle if no pass has
// begun.
func (i *Image) Walk(kind WalkKind) Walk {
	if w := i.backups.walks[kind-1]; w != nil {
		return *w
	}
	return Walk{Of: kind, Stage: WalkIdle}
}

// Verification tells which restore points of the current archive generation are verified or damaged, based on the
// known damaged objects.
type Verification struct{ damaged, suspect spans }

// Verification computes which restore points are affected by damaged objects. Its cost grows with the number of
// damaged objects.
func (i *Image) Verification() (s Verification) {
	for f := range i.DamagedObjects() {
		if f.In.Generation != i.Archive().Generation {
			continue
		}
		first, until := f.suspectPoints()
		s.suspect = append(s.suspect, span{first, until})
		if f.DamageKey != DamageOverflow {
			s.damaged = append(s.damaged, span{f.First, f.Until})
		}
	}
	return Verification{s.damaged.merged(), s.suspect.merged()}
}

// IsVerified reports whether all objects of the restore point were read back, and no object that the point might
// list has been found damaged.
func (s Verification) IsVerified(p *Point) bool { return p.Read != 0 && !s.suspect.has(p.ID.Number) }

// IsDamaged reports whether the restore point is known to list a damaged object.
func (s Verification) IsDamaged(p *Point) bool { return s.damaged.has(p.ID.Number) }

type span struct{ first, until int64 }

type spans []span

// merged returns the spans sorted, with overlapping and adjacent spans merged.
func (all spans) merged() (out spans) {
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
