package catalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Object names one in a partition's directory. The zero value is none.
type Object struct {
	Name string `json:"name"`
	Size int    `json:"size"`
	Sum  uint32 `json:"crc32c"` // of a chunk: of its footer
}

// ObjectOf is the one that the metadata names. m may be nil.
func ObjectOf(m *meta.Manifest) Object {
	if m == nil || m.Size == 0 {
		return Object{}
	}
	return Object{Name: Name(m.Version, m.Random, KindManifest), Size: m.Size, Sum: m.Sum}
}

// Entry is a chunk or a page, with the offsets [From, To).
type Entry struct {
	Object
	From   kafka.Offset `json:"from"`
	To     kafka.Offset `json:"to"`
	Blocks int          `json:"blocks,omitzero"` // of a chunk
	Bytes  int64        `json:"bytes,omitzero"`  // of a page: of its chunks that count
}

// Listing is a manifest, or a page of one. A page has no pages.
type Listing struct {
	Format int `json:"format"`
	// Start is the first offset. A chunk of the first page that ends at or below it does not count, and may be gone.
	Start  kafka.Offset `json:"start"`
	Pages  []Entry      `json:"pages,omitzero"`
	Chunks []Entry      `json:"chunks,omitzero"`
}

const (
	// PageChunks is how many chunks a page has. A manifest is written for every upload, and a page only once.
	PageChunks = 64
	// ListingBytesMax is what a reader believes of a listing's size.
	ListingBytesMax = 16 << 20
)

// End is the offset after its last.
func (l Listing) End() kafka.Offset {
	switch {
	case len(l.Chunks) > 0:
		return l.Chunks[len(l.Chunks)-1].To
	case len(l.Pages) > 0:
		return l.Pages[len(l.Pages)-1].To
	}
	return l.Start
}

// Bytes is the size of its chunks.
func (l Listing) Bytes() (sum int64) {
	for _, e := range l.Pages {
		sum += e.Bytes
	}
	for _, e := range l.Chunks {
		sum += int64(e.Size)
	}
	return sum
}

// From leaves out what ends at or below an offset. The Bytes of its first page stay as they were.
func (l Listing) From(start kafka.Offset) Listing {
	isGone := func(e Entry) bool { return e.To <= start }
	l.Pages, l.Chunks = slices.DeleteFunc(slices.Clone(l.Pages), isGone), slices.DeleteFunc(slices.Clone(l.Chunks), isGone)
	l.Start = max(l.Start, start)
	return l
}

// Encode returns its bytes, and an Object for them that has no name yet.
func (l Listing) Encode() ([]byte, Object) {
	l.Format = Format
	content, _ := json.Marshal(l) // it has only numbers and names
	return content, Object{Size: len(content), Sum: Sum(content)}
}

// ParseListing reads one, and demands that its entries follow each other without a hole.
func ParseListing(content []byte, o Object) (l Listing, _ error) {
	if len(content) != o.Size || Sum(content) != o.Sum {
		return l, ErrChecksum
	}
	if err := json.Unmarshal(content, &l); err != nil {
		return l, fmt.Errorf("it is no list of chunks: %w", err)
	}
	if l.Format > Format {
		return l, ErrNewer
	}
	end := l.Start
	for i, e := range slices.Concat(l.Pages, l.Chunks) {
		_, named := VersionOf(e.Name)
		follows := e.From == end || i == 0 && e.From < end
		isChunk := i >= len(l.Pages)
		if !named || !follows || e.From < 0 || e.To <= end || e.Size < 1 || !isChunk && e.Size > ListingBytesMax ||
			isChunk && (e.Size > ChunkBytesMax || e.Blocks < 1 || e.Blocks > BlocksMax || FooterBytes(e.Blocks) >= e.Size) {
			return l, errors.New("its entries do not follow each other")
		}
		end = e.To
	}
	return l, nil
}
