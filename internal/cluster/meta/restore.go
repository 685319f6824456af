package meta

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// RestorePhase is the progress of a restore from the archive. The numeric values are stored on disk.
type RestorePhase uint8

// These are the phases of a restore, in order. The last three are final.
const (
	Creating   RestorePhase = 1 // Creating means that some of the topics do not exist yet.
	Restoring  RestorePhase = 2
	Restored   RestorePhase = 3
	EndedEarly RestorePhase = 4 // EndedEarly means that an operator made the topics writable before they were complete.
	Cancelled  RestorePhase = 5 // Cancelled means that the restore's topics were deleted.
)

// String returns the name of the phase as shown to users.
func (p RestorePhase) String() string {
	return [...]string{"", "creating", "restoring", "restored", "cut-short", "cancelled"}[min(p, Cancelled)]
}

// Origin identifies a restore point together with the object store and archive that hold it.
type Origin struct {
	// Store is the store's name in the brokers' configuration files. It is empty for the store in archive.url.
	Store   string  `json:"Store"`
	Archive string  `json:"Archive"`
	Point   PointID `json:"Point"`
}

// Restore is the metadata record of a restore of topics from a restore point. While it runs, the topics are mirrors
// on a dedicated link. The record replaces the one with the same number.
type Restore struct {
	Number int64
	Origin
	Phase        RestorePhase
	All          bool // All is true if the whole cluster is restored.
	NoGroups     bool // NoGroups is true if no committed offsets are restored and retention waits for no group.
	Began, Ended kafka.Timestamp
	// Topics is the number of topics made writable at the end, and Groups the number of groups whose offsets were
	// restored. NoteCount counts the notes about data that was not restored; Notes holds the first of them.
	Topics, Groups, NoteCount int
	Notes                     []string

	// SkipsDamage is true once an operator has told the restore to go on after damaged objects, and GaveUpBy is that
	// operator. Skipped lists the offsets that were given up in this way. All three require LevelTiering.
	SkipsDamage bool
	GaveUpBy    kafka.Principal
	Skipped     []SkippedRange
}

// SkippedRange is the offsets [From, To) of a restored partition, which get a gap in place of their records.
type SkippedRange struct {
	ID   kafka.TopicIDPartition `json:"ID"`
	From kafka.Offset           `json:"From"`
	To   kafka.Offset           `json:"To"`
}

// NextSkipped returns the partition's lowest skipped range that ends after `offset`. r may be nil.
func (r *Restore) NextSkipped(id kafka.TopicIDPartition, offset kafka.Offset) (next SkippedRange, found bool) {
	if r == nil {
		return next, false
	}
	for _, x := range r.Skipped {
		if x.ID == id && x.To > offset && (!found || x.From < next.From) {
			next, found = x, true
		}
	}
	return next, found
}

// RestoresKept is the number of finished restores that an image remembers. It is part of the metadata format.
const RestoresKept = 8

// restoreLinkPrefix starts the names of the links that restores use. Configured link names cannot contain a dot, so
// they never collide.
const restoreLinkPrefix = "restore."

// Link returns the name of the link through which the restore fills its topics.
func (r *Restore) Link() string { return fmt.Sprint(restoreLinkPrefix, r.Number) }

// IsRunning reports whether the restore is still in progress.
func (r *Restore) IsRunning() bool { return r.Phase <= Restoring }

// IsRestoreLink reports whether the named link reads from a restore point and not from another cluster.
func IsRestoreLink(name string) bool { return strings.HasPrefix(name, restoreLinkPrefix) }

// Restores returns the running and recently finished restores, oldest first.
func (i *Image) Restores() []*Restore { return i.restores }

// RestoreOf returns the restore that uses the named link, or nil.
func (i *Image) RestoreOf(link string) *Restore {
	for _, r := range i.restores {
		if r.Link() == link {
			return r
		}
	}
	return nil
}

// ClusterLinks iterates over the links to other clusters. Unlike Links, it skips the links that restores use.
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
