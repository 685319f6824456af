package restore

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
)

// Contents describes a restore point: its header, topics and groups.
type Contents struct {
	Archive string          `json:"archive"`
	Point   archive.Head    `json:"point"`
	Topics  []archive.Topic `json:"topics"`
	Groups  []archive.Group `json:"groups,omitzero"`
	// Health is the restore point's verification state. It is nil unless the cluster reads the point back, or the
	// point has expired.
	Health *archivecall.PointHealth `json:"proof,omitzero"`
	// Unreadable lists newer restore points that might have matched the choice but cannot be read.
	Unreadable []archivecall.PointInfo `json:"unreadable,omitzero"`
}

// Show reads the restore point that `choice` selects. The result has the named topics, or all topics if `topics` is
// empty.
func Show(ctx context.Context, from Source, choice archivecall.Choice, topics []string) (Contents, error) {
	choice.SkipUnreadable = true
	a, err := from.Call(ctx, archivecall.Call{Kind: archivecall.Show, Choice: choice, Topics: topics})
	switch {
	case err != nil:
		return Contents{}, err
	case a.Point == nil:
		return Contents{}, errors.New("the broker has answered without a point")
	}
	return Contents{a.Archive, *a.Point, append([]archive.Topic{}, a.Topics...), a.Groups, a.Health, a.Skipped}, nil
}

// Names returns the sorted names of the topics that can be restored.
func (c Contents) Names() (names []string) {
	for _, t := range c.Topics {
		if !t.Excluded && !t.IsRegistry {
			names = append(names, t.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Incomplete lists the partitions for which the restore point lacks records, up to archivecall.ItemsMax for each
// topic.
func (c Contents) Incomplete() (notes []archivecall.PartitionError) {
	for i := range c.Topics {
		notes = append(notes, archivestore.Incomplete(&c.Topics[i])...)
	}
	return notes
}

// Verification holds the progress and findings of the verification of a restore point.
type Verification struct {
	Archive string       `json:"archive"`
	Point   archive.Head `json:"point"`
	// Read is the number of partitions verified so far, out of Partitions.
	Read       int                          `json:"partitions_read"`
	Partitions int                          `json:"partitions"`
	Records    int64                        `json:"records"`
	Bytes      int64                        `json:"bytes"`
	Damaged    []archivecall.PartitionError `json:"damaged,omitzero"`
	Incomplete []archivecall.PartitionError `json:"incomplete,omitzero"`
	// Size estimates the total number of bytes to read.
	Size int64 `json:"size"`
	// MoreDamaged counts the errors that were omitted from Damaged because of its size limit.
	MoreDamaged int `json:"more_damaged,omitzero"`
	// Unreadable lists newer restore points that were skipped because they cannot be read.
	Unreadable []archivecall.PointInfo `json:"unreadable,omitzero"`
}

// damagedMax limits the errors that a verification keeps, which bounds its memory if the store has lost every
// object.
const damagedMax = 100_000

// Verify reads every byte that a restore of `topics` would read, and calls `onProgress` between two requests.
// Damaged objects are listed in the result and do not cause an error.
func Verify(ctx context.Context, from Source, choice archivecall.Choice, topics []string, onProgress func(Verification)) (Verification,
	error) {
	c, err := Show(ctx, from, choice, topics)
	if err != nil {
		return Verification{}, err
	}
	v := Verification{Archive: c.Archive, Point: c.Point, Incomplete: c.Incomplete(), Unreadable: c.Unreadable}
	for _, t := range c.Topics {
		if t.Excluded {
			continue
		}
		for _, p := range t.Partitions {
			v.Partitions, v.Size = v.Partitions+1, v.Size+p.Bytes
		}
	}
	choice = archivecall.Choice{Store: choice.Store, Archive: c.Archive, Point: c.Point.Point}
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: choice, Topics: topics}); ; onProgress(v) {
		a, err := from.Call(ctx, call)
		if err != nil {
			return v, err
		}
		v.add(a.Verified)
		if call.Position = a.Verified.Next; a.Verified.Done {
			return v, nil
		}
	}
}

func (v *Verification) add(part archivecall.VerifyResult) {
	v.Read += part.Partitions
	v.Records += part.Records
	v.Bytes += part.Bytes
	n := min(len(part.Damaged), damagedMax-len(v.Damaged))
	v.Damaged = append(v.Damaged, part.Damaged[:n]...)
	v.MoreDamaged += len(part.Damaged) - n
}
