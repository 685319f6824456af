package archive

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Object identifies an object in a partition's directory by name, size and checksum. The zero value means no
// object.
type Object struct {
	Name string `json:"name"`
	Size int    `json:"size"`
	Sum  uint32 `json:"crc32c"` // For a chunk, Sum covers only the footer.
}

// ObjectOf returns the stored object that the manifest record `m` refers to. The result is zero if `m` is nil or
// has no object.
func ObjectOf(m *meta.Manifest) Object {
	if m == nil || m.Size == 0 {
		return Object{}
	}
	return Object{Name: Name(m.Version, m.Random, KindManifest), Size: m.Size, Sum: m.Sum}
}

// Entry is an element of a manifest: a chunk, or a page of chunks, that covers the offsets [From, To).
type Entry struct {
	Object
	From   kafka.Offset `json:"from"`
	To     kafka.Offset `json:"to"`
	Blocks int          `json:"blocks,omitzero"` // Blocks is the number of blocks in a chunk, and 0 for a page.
	// Bytes is set only for a page: the total size of its chunks that are still part of the manifest.
	Bytes int64 `json:"bytes,omitzero"`
	// MaxTimestamp is the largest record timestamp in the entry, and Age is the time from which retention counts the
	// age of the entry's newest records. MaxTimestamp is valid only if Age is not 0.
	MaxTimestamp kafka.Timestamp `json:"max_timestamp,omitzero"`
	Age          kafka.Timestamp `json:"age,omitzero"`
	// Uploader is 1 plus the id of the broker that uploaded a chunk, or 0 if that is unknown.
	Uploader int64 `json:"uploader,omitzero"`
}

// ChunkList is the content of a manifest or of a page. A page is a separately stored part of a manifest's chunk
// list, and never contains further pages.
type ChunkList struct {
	Format int `json:"format"`
	// Start is the first offset. Chunks in the first page that end at or below Start are obsolete, and may have
	// been deleted.
	Start  kafka.Offset `json:"start"`
	Pages  []Entry      `json:"pages,omitzero"`
	Chunks []Entry      `json:"chunks,omitzero"`
}

const (
	// PageChunks is how many chunks are moved into one page. Pages keep manifests small: a manifest is written for
	// every upload, but a page only once.
	PageChunks = 64
	// ListBytesMax is the largest manifest or page that a reader accepts.
	ListBytesMax = 16 << 20
)

// End returns the offset after the last offset that the list covers.
func (l ChunkList) End() kafka.Offset {
	switch {
	case len(l.Chunks) > 0:
		return l.Chunks[len(l.Chunks)-1].To
	case len(l.Pages) > 0:
		return l.Pages[len(l.Pages)-1].To
	}
	return l.Start
}

// Bytes returns the total size of the listed chunks, including those in pages.
func (l ChunkList) Bytes() (sum int64) {
	for _, e := range l.Pages {
		sum += e.Bytes
	}
	for _, e := range l.Chunks {
		sum += int64(e.Size)
	}
	return sum
}

// From returns a copy of the list without the entries that end at or below `start`. It does not adjust the Bytes of
// the first remaining page.
func (l ChunkList) From(start kafka.Offset) ChunkList {
	isGone := func(e Entry) bool { return e.To <= start }
	l.Pages, l.Chunks = slices.DeleteFunc(slices.Clone(l.Pages), isGone), slices.DeleteFunc(slices.Clone(l.Chunks), isGone)
	l.Start = max(l.Start, start)
	return l
}

// Encode returns the list as JSON, and an Object with the size and checksum but no name yet.
func (l ChunkList) Encode() ([]byte, Object) {
	l.Format = Format
	content, _ := json.Marshal(l) // Marshalling numbers and strings cannot fail.
	return content, Object{Size: len(content), Sum: Sum(content)}
}

// ParseChunkList parses a manifest or page, after verifying its size and checksum against `o`. The entries must
// cover contiguous offsets.
func ParseChunkList(content []byte, o Object) (l ChunkList, _ error) {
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
		if !named || !follows || e.From < 0 || e.To <= end || e.Size < 1 || !isChunk && e.Size > ListBytesMax ||
			isChunk && (e.Size > ChunkBytesMax || e.Blocks < 1 || e.Blocks > BlocksMax || FooterBytes(e.Blocks) >= e.Size) {
			return l, errors.New("its entries do not follow each other")
		}
		end = e.To
	}
	return l, nil
}
