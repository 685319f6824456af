package archive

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

// Format is the format version of all archive objects that this build writes, and the newest version that it can
// read.
const Format = 1

// ErrNewer means that an object has a newer format version than this build can read.
var ErrNewer = errors.New("a newer version of Holdfast has written it")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Sum returns the CRC32C of `b`, the checksum used for all archive objects.
func Sum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Random reduces a random number to the 48 bits that object names contain.
func Random(n uint64) uint64 { return n >> 16 }

// ArchiveID formats the random number `n` as an archive id.
func ArchiveID(n uint64) string { return fmt.Sprintf("%016x", n) }

var archiveID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// IsArchiveID reports whether `name` has the form of an archive id: 16 hexadecimal digits.
func IsArchiveID(name string) bool { return archiveID.MatchString(name) }

// Marker is the first object written to an archive. It identifies the archive, and the cluster that created it.
type Marker struct {
	Format  int             `json:"format"`
	ID      string          `json:"id"`
	Cluster string          `json:"cluster"` // Cluster is the id of the cluster that created the archive.
	Created kafka.Timestamp `json:"created"`
	// ReadError says why the marker could not be read, and is never stored. If it is set, the other fields come
	// from the oldest restore point or are zero.
	ReadError string `json:"unread,omitzero"`
}

// TopicID is a topic id that is formatted in hexadecimal instead of base64, because some file systems ignore case.
type TopicID kafka.TopicID

// String returns the id in hexadecimal, which is also the name of the topic's directory in the archive.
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

// Dir returns the directory of a partition's objects, relative to the archive.
func Dir(id kafka.TopicIDPartition) string {
	return fmt.Sprintf("%s/%d", TopicID(id.TopicID), id.Partition)
}

// The kinds of objects in a partition's directory. Each kind is also the suffix of the object's name.
const (
	KindChunk    = "chunk"
	KindPage     = "page"
	KindManifest = "manifest"
)

// Name returns the name of a chunk, page or manifest that is uploaded for the given manifest version.
func Name(version int64, random uint64, kind string) string {
	return fmt.Sprintf("%d-%012x.%s", version, random, kind)
}

// VersionOf returns the manifest version in the name of a partition's object, including a ".tmp" file left by an
// interrupted write. It must be fast, because a sweep parses millions of names.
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

// PointsDir is the directory that holds an archive's restore points and ownership objects, so that a single listing
// returns them all.
const PointsDir = objects.PointsDir

// The kinds of objects in PointsDir. In the ids of claims and conflicts, the point number is 0.
const (
	KindPoint    = "point"
	KindClaim    = "claim"
	KindConflict = "conflict"
	KindJudged   = "judged"
	KindHeld     = "held"
	KindScrubbed = "scrubbed"
)

// PointName returns the path, relative to the archive, of the object in PointsDir with the given id and kind.
func PointName(id meta.PointID, kind string) string {
	return fmt.Sprintf("%s/%s.%s", PointsDir, id, kind)
}

var pointID = regexp.MustCompile(`^([1-9][0-9]{0,5})-(0|[1-9][0-9]{0,17})-([0-9a-f]{12})$`)

// ParsePointID parses a restore point id in the format of meta.PointID.String, such as 1-42-9f3a1c07b2e4.
func ParsePointID(text string) (id meta.PointID, ok bool) {
	parts := pointID.FindStringSubmatch(text)
	if parts == nil {
		return id, false
	}
	id.Generation, _ = strconv.ParseInt(parts[1], 10, 64) // The pattern ensures that all three numbers parse.
	id.Number, _ = strconv.ParseInt(parts[2], 10, 64)
	id.Random, _ = strconv.ParseUint(parts[3], 16, 64)
	return id, true
}
