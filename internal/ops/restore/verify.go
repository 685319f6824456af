package restore

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
)

// Contents are the topics of a point.
type Contents struct {
	Archive string          `json:"archive"`
	Point   catalog.Head    `json:"point"`
	Topics  []catalog.Topic `json:"topics"`
	Groups  []catalog.Group `json:"groups,omitzero"`
	// Proof is nil unless the cluster that was asked reads the point back.
	Proof *archivecall.Proof `json:"proof,omitzero"`
	// Unreadable are newer points that may have been meant.
	Unreadable []archivecall.Listed `json:"unreadable,omitzero"`
}

// Show reads the point that is meant: the topics of these names, or with none all.
func Show(ctx context.Context, from Source, choice archivecall.Choice, topics []string) (Contents, error) {
	choice.PassOver = true
	a, err := from.Call(ctx, archivecall.Call{Kind: archivecall.Show, Choice: choice, Topics: topics})
	switch {
	case err != nil:
		return Contents{}, err
	case a.Point == nil:
		return Contents{}, errors.New("the broker has answered without a point")
	}
	return Contents{a.Archive, *a.Point, append([]catalog.Topic{}, a.Topics...), a.Groups, a.Proof, a.Passed}, nil
}

// Names are those of the topics that can be restored, in their order.
func (c Contents) Names() (names []string) {
	for _, t := range c.Topics {
		if !t.Excluded && !t.IsRegistry {
			names = append(names, t.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Incomplete are such partitions, the first of each topic.
func (c Contents) Incomplete() (notes []archivecall.Note) {
	for i := range c.Topics {
		notes = append(notes, archive.Incomplete(&c.Topics[i])...)
	}
	return notes
}

// Verification is what was found in a point so far.
type Verification struct {
	Archive string       `json:"archive"`
	Point   catalog.Head `json:"point"`
	// Read counts the partitions that are finished, of so many.
	Read       int                `json:"partitions_read"`
	Partitions int                `json:"partitions"`
	Records    int64              `json:"records"`
	Bytes      int64              `json:"bytes"`
	Damaged    []archivecall.Note `json:"damaged,omitzero"`
	Incomplete []archivecall.Note `json:"incomplete,omitzero"`
	// Size is about how many bytes there are to read.
	Size int64 `json:"size"`
	// MoreDamaged counts the notes that Damaged has no room for.
	MoreDamaged int                  `json:"more_damaged,omitzero"`
	Unreadable  []archivecall.Listed `json:"unreadable,omitzero"` // see Contents
}

// damagedMax bounds the memory of a verification in a store that has lost everything.
const damagedMax = 100_000

// Verify reads every byte that a restore of these topics would, and tells its progress between two calls. Damage is no error.
func Verify(ctx context.Context, from Source, choice archivecall.Choice, topics []string, tell func(Verification)) (Verification, error) {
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
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: choice, Topics: topics}); ; tell(v) {
		a, err := from.Call(ctx, call)
		if err != nil {
			return v, err
		}
		v.add(a.Verified)
		if call.Place = a.Verified.Next; a.Verified.Done {
			return v, nil
		}
	}
}

func (v *Verification) add(part archivecall.Verified) {
	v.Read += part.Partitions
	v.Records += part.Records
	v.Bytes += part.Bytes
	n := min(len(part.Damaged), damagedMax-len(v.Damaged))
	v.Damaged = append(v.Damaged, part.Damaged[:n]...)
	v.MoreDamaged += len(part.Damaged) - n
}
