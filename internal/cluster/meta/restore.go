package meta

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// RestorePhase says how far a restore has come. The numbers are on disk.
type RestorePhase uint8

// The phases, in their order. The last three are ends.
const (
	Creating  RestorePhase = 1 // not all of its topics exist yet
	Restoring RestorePhase = 2
	Restored  RestorePhase = 3
	CutShort  RestorePhase = 4 // an operator has opened its topics before they were complete
	Cancelled RestorePhase = 5 // its topics were deleted
)

// String is the word that users see.
func (p RestorePhase) String() string {
	return [...]string{"", "creating", "restoring", "restored", "cut-short", "cancelled"}[min(p, Cancelled)]
}

// Origin is a restore point, wherever it lies.
type Origin struct {
	Store   string // its name in the brokers' files; empty: that of archive.url
	Archive string
	Point   PointID
}

// Restore brings topics back from a point. Until it ends, they are mirrors of a link of its own. It replaces the one with
// its number.
type Restore struct {
	Number int64
	Origin
	Phase        RestorePhase
	All          bool // it was asked for the whole cluster
	NoGroups     bool // no group gets offsets, and retention waits for none
	Began, Ended kafka.Timestamp
	// Topics were opened at its end, and Groups got their offsets. Notes are the first lines on what did not come back.
	Topics, Groups, NoteCount int
	Notes                     []string
}

// RestoresKept is how many restores an image remembers beyond those that run. It is part of the format.
const RestoresKept = 8

// restoreLink begins the links of restores. No link in a broker's file has a dot.
const restoreLink = "restore."

// Link is the name of its link.
func (r *Restore) Link() string { return fmt.Sprint(restoreLink, r.Number) }

// IsRunning reports whether it has not ended.
func (r *Restore) IsRunning() bool { return r.Phase <= Restoring }

// IsRestoreLink reports whether a link's source is a restore point.
func IsRestoreLink(name string) bool { return strings.HasPrefix(name, restoreLink) }

// Restores lists them, the oldest first.
func (i *Image) Restores() []*Restore { return i.restores }

// RestoreOf is the restore of a link, or nil.
func (i *Image) RestoreOf(link string) *Restore {
	for _, r := range i.restores {
		if r.Link() == link {
			return r
		}
	}
	return nil
}

// ClusterLinks is Links without those of restores.
func (i *Image) ClusterLinks() iter.Seq[*Link] {
	return slices.Values(slices.DeleteFunc(slices.Collect(i.Links()), func(l *Link) bool { return IsRestoreLink(l.Name) }))
}

func (a *applier) applyRestore(r *Restore) error {
	list := slices.DeleteFunc(slices.Clone(a.next.restores), func(x *Restore) bool { return x.Number == r.Number })
	list = append(list, r)
	slices.SortFunc(list, func(x, y *Restore) int { return int(x.Number - y.Number) })
	ended := 0
	for i, x := range slices.Backward(list) {
		if x.IsRunning() {
			continue
		}
		if ended++; ended > RestoresKept {
			list = slices.Delete(list, i, i+1)
		}
	}
	a.next.restores = list
	return nil
}
