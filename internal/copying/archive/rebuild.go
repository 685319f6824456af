package archive

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// LostList describes a manifest or page that cannot be read, and decides which chunks of the partition's directory
// may take its place. The directory also has chunks that the list never had: those of later versions, those of
// failed uploads, and those with other records at the same offsets from before a forced recovery.
type LostList struct {
	From, To kafka.Offset
	// Version is the manifest version in the list's name. Break and Kept are those of meta.Manifest.
	Version, Break int64
	Kept           kafka.Offset
}

// FirstVersion returns the lowest manifest version whose chunks have the same records as the list, at any offset.
func (l LostList) FirstVersion() int64 {
	return max(l.Break, l.Version/meta.VersionsPerGeneration*meta.VersionsPerGeneration+1)
}

// MayHaveListed reports whether the list may have had the chunk `e`.
func (l LostList) MayHaveListed(e Entry) bool {
	return (l.FirstVersion() <= e.Version() || e.To <= l.Kept) && e.Version() <= l.Version && e.To > l.From && e.To <= l.To
}

// Version returns the manifest version for which the entry's object was uploaded, or 0 for a hole.
func (e Entry) Version() int64 {
	version, _ := VersionOf(e.Name)
	return version
}

// IsHole reports whether the entry of a rebuilt list stands for offsets for which no chunk was found. Holes are never
// stored.
func (e Entry) IsHole() bool { return e.Name == "" }

// Rebuild returns contiguous entries for the list's offsets, with holes where no chunk fits. `listed` are chunks of
// an accepted manifest with the same records, and `found` are chunks that are known only from their footers.
func (l LostList) Rebuild(listed, found []Entry) []Entry {
	found = slices.DeleteFunc(slices.Clone(found), func(e Entry) bool { return !l.MayHaveListed(e) })
	all := l.chain(slices.Concat(listed, found))
	// The leader before a forced recovery may have left a chunk with the version of the first manifest after that
	// recovery. Chunks of that version therefore count only as part of a complete list, and such a chunk is the last
	// one only in the manifest of its own version.
	if len(all) > 0 && !slices.ContainsFunc(all, Entry.IsHole) && (l.Version == l.Break || all[len(all)-1].Version() != l.Break) {
		return all
	}
	return l.chain(slices.Concat(listed, slices.DeleteFunc(found, func(e Entry) bool { return e.Version() == l.Break })))
}

// chain picks chunks that end exactly where the next one begins, from the list's end backwards. It prefers a chunk
// that other chunks connect to the list's start, and then the highest version, as repairs and new uploads do.
func (l LostList) chain(chunks []Entry) (all []Entry) {
	slices.SortFunc(chunks, func(x, y Entry) int { return cmp.Compare(x.From, y.From) })
	reached := map[kafka.Offset]bool{}
	connected := func(e Entry) int {
		if e.From <= l.From || reached[e.From] {
			return 1
		}
		return 0
	}
	for _, e := range chunks {
		reached[e.To] = reached[e.To] || connected(e) == 1
	}
	slices.SortFunc(chunks, func(x, y Entry) int {
		return cmp.Or(cmp.Compare(y.To, x.To), connected(y)-connected(x), cmp.Compare(y.Version(), x.Version()),
			cmp.Compare(x.Name, y.Name))
	})
	at := l.To
	for _, e := range chunks {
		if e.To > at || e.To <= l.From {
			continue
		}
		if e.To < at {
			all = append(all, Entry{From: e.To, To: at})
		}
		all, at = append(all, e), e.From
	}
	if at > l.From {
		all = append(all, Entry{From: l.From, To: at})
	}
	slices.Reverse(all)
	return all
}

// FooterBytesMax is the size of the largest footer.
const FooterBytesMax = BlocksMax*entryBytes + trailerBytes

// FindFooter parses the footer of a chunk that has no manifest entry. `tail` is the last FooterBytesMax bytes or more
// of an object of `size` bytes, or the whole object. The result has no name, and its To is not known yet, because only
// the last batch tells where the chunk ends.
func FindFooter(tail []byte, size int) (Entry, []Block, error) {
	if len(tail) < trailerBytes || size > ChunkBytesMax {
		return Entry{}, nil, errFooter
	}
	count := binary.BigEndian.Uint32(tail[len(tail)-trailerBytes:])
	if count < 1 || count > BlocksMax || FooterBytes(int(count)) > len(tail) {
		return Entry{}, nil, errFooter
	}
	footer := tail[len(tail)-FooterBytes(int(count)):]
	e := Entry{Object: Object{Size: size, Sum: Sum(footer)}, From: kafka.Offset(binary.BigEndian.Uint64(footer)), To: math.MaxInt64,
		Blocks: int(count)}
	blocks, err := ParseFooter(footer, e)
	if err != nil || e.From < 0 {
		return Entry{}, nil, errFooter
	}
	return e, blocks, nil
}
