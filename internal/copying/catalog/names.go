package catalog

import (
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// Format is the version of every object that this program writes, and the newest that it reads.
const Format = 1

// ErrNewer is for an object that a later version has written.
var ErrNewer = errors.New("a newer version of Holdfast has written it")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Sum is the checksum of all objects, CRC32C.
func Sum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Random is the 48 bits that names have of a random number.
func Random(n uint64) uint64 { return n >> 16 }

// ArchiveID names an archive by a random number.
func ArchiveID(n uint64) string { return fmt.Sprintf("%016x", n) }

var archiveID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// IsArchiveID reports whether a name is one.
func IsArchiveID(name string) bool { return archiveID.MatchString(name) }

// Marker is the first object of an archive.
type Marker struct {
	Format  int             `json:"format"`
	ID      string          `json:"id"`
	Cluster string          `json:"cluster"` // that has begun it
	Created kafka.Timestamp `json:"created"`
	// Unread is never stored. It says why the marker cannot be read; the other fields are then those of the oldest point, or zero.
	Unread string `json:"unread,omitzero"`
}

// TopicID is written in hexadecimal digits, because some file systems ignore case.
type TopicID kafka.TopicID

// String is the name of the topic's directory.
func (id TopicID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id TopicID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *TopicID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(id) || hex.EncodeToString(b) != string(text) {
		return fmt.Errorf("%.40q is not the id of a topic", text)
	}
	*id = TopicID(b)
	return nil
}

// Dir is where the objects of a partition lie in an archive.
func Dir(id kafka.TopicIDPartition) string {
	return fmt.Sprintf("%s/%d", TopicID(id.TopicID), id.Partition)
}

// The kinds of a partition's objects.
const (
	KindChunk    = "chunk"
	KindPage     = "page"
	KindManifest = "manifest"
)

// Name is that of an object which is made for a version of the manifest.
func Name(version int64, random uint64, kind string) string {
	return fmt.Sprintf("%d-%012x.%s", version, random, kind)
}

// VersionOf reads a name in a partition's directory, also that of a file which a put has left behind. A sweep reads millions.
func VersionOf(name string) (version int64, ok bool) {
	number, rest, _ := strings.Cut(name, "-")
	random, kind, _ := strings.Cut(strings.TrimSuffix(rest, ".tmp"), ".")
	isHex := len(random) == 12 && !strings.ContainsFunc(random, func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'f') })
	if !isHex || kind != KindChunk && kind != KindPage && kind != KindManifest || number == "" || number[0] < '1' || number[0] > '9' {
		return 0, false
	}
	version, err := strconv.ParseInt(number, 10, 64)
	return version, err == nil
}

// PointsDir has the points of an archive, and what says who owns it. One listing shows them all.
const PointsDir = objects.PointsDir

// The kinds of objects in PointsDir. A claim and a conflict have the number 0.
const (
	KindPoint    = "point"
	KindClaim    = "claim"
	KindConflict = "conflict"
	KindJudged   = "judged"
	KindHeld     = "held"
	KindScrubbed = "scrubbed"
)

// PointName is the name of such an object in an archive.
func PointName(id meta.PointID, kind string) string {
	return fmt.Sprintf("%s/%s.%s", PointsDir, id, kind)
}

var pointID = regexp.MustCompile(`^([1-9][0-9]{0,5})-(0|[1-9][0-9]{0,17})-([0-9a-f]{12})$`)

// ParsePointID reads what meta.PointID.String writes.
func ParsePointID(text string) (id meta.PointID, ok bool) {
	parts := pointID.FindStringSubmatch(text)
	if parts == nil {
		return id, false
	}
	id.Generation, _ = strconv.ParseInt(parts[1], 10, 64) // the pattern bounds all three
	id.Number, _ = strconv.ParseInt(parts[2], 10, 64)
	id.Random, _ = strconv.ParseUint(parts[3], 16, 64)
	return id, true
}
