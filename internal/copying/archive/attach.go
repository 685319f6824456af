package archive

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/meta"
)

// IsTiered reports whether some partition of the topic was tiered when the restore point was made.
func (t *Topic) IsTiered() bool {
	return slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Tiered })
}

// MayAttach reports whether a cluster can serve the topic from the store. Retention and look-ups by time need the ages
// of all chunks, which a topic lacks for a short time after it became tiered.
func (t *Topic) MayAttach() bool {
	isUndated := func(p Partition) bool { return p.From < p.To && p.OldestAge == 0 && p.Evictable <= p.From }
	return t.IsTiered() && !slices.ContainsFunc(t.Partitions, isUndated)
}

// Attachment returns the reference to the partition's manifest in the restore point `in`. The partition must come from
// ParseBody, which has validated the manifest's name.
func (p Partition) Attachment(in meta.Origin) meta.Attachment {
	a := meta.Attachment{Origin: in, Start: p.From}
	if p.From == p.To {
		return a
	}
	_, rest, _ := strings.Cut(p.Manifest.Name, "-")
	random, _, _ := strings.Cut(rest, ".")
	a.Version, _ = VersionOf(p.Manifest.Name)
	a.Random, _ = strconv.ParseUint(random, 16, 64)
	a.Size, a.Sum, a.Bytes, a.Break, a.Kept, a.OldestAge = p.Manifest.Size, p.Manifest.Sum, p.Bytes, p.Break, p.Kept, p.OldestAge
	return a
}
