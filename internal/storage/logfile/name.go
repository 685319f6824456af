package logfile

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Suffixes of files named after an offset, and names of the others. Those above
// the line are Kafka's, the others ours; Kafka's tools ignore them.
const (
	SuffixLog       = ".log"
	SuffixIndex     = ".index"
	SuffixTimeIndex = ".timeindex"
	SuffixSnapshot  = ".snapshot"
	SuffixDeleted   = ".deleted" // added to a whole name
	NameEpochs      = "leader-epoch-checkpoint"
	NamePartition   = "partition.metadata"

	SuffixTransactions = ".transactions"
	SuffixSidecar      = ".sidecar"
	SuffixWindow       = ".window"
	NameIdentity       = "holdfast.identity"
	NameBounds         = "holdfast.bounds"
	NameState          = "holdfast.state"
	NameGiven          = "holdfast.given-up"
	NameDates          = "holdfast.dates"
	NameRecovered      = "holdfast.recovered"
	NameManifest       = "holdfast.manifest"
	NameLedger         = "holdfast.ledger"
	NameChecksums      = "holdfast.checksums"
	SuffixTmp          = ".tmp"
)

// offsetDigits is the width of the offset in a file name: every int64 fits.
const offsetDigits = 20

// FileName is the name, without directory, of the file with suffix for offset.
func FileName(offset kafka.Offset, suffix string) string {
	const zeros = "00000000000000000000"
	digits := strconv.FormatInt(int64(offset), 10)
	return zeros[len(digits):] + digits + suffix
}

// Path is FileName with the directory.
func Path(dir string, offset kafka.Offset, suffix string) string {
	return path.Join(dir, FileName(offset, suffix))
}

// SegmentName tells the files of a segment from those of others with the same base: a segment
// that takes the place of another one has an id, one that was appended to has none.
type SegmentName struct {
	Base kafka.Offset
	ID   uint32
}

// File is the name, without directory, of the segment's file with a suffix.
func (n SegmentName) File(suffix string) string {
	if n.ID == 0 {
		return FileName(n.Base, suffix)
	}
	return FileName(n.Base, fmt.Sprintf(".%d%s", n.ID, suffix))
}

// Path is File with the directory.
func (n SegmentName) Path(dir, suffix string) string { return path.Join(dir, n.File(suffix)) }

// ParseName splits a name that FileName or SegmentName.File made. Producer tables have no
// id, and their base is the end of what they reflect. ok is false for any other name.
func ParseName(name string) (of SegmentName, suffix string, ok bool) {
	if len(name) <= offsetDigits || name[offsetDigits] != '.' || !isNumber(name[:offsetDigits]) {
		return SegmentName{}, "", false
	}
	n, err := strconv.ParseInt(name[:offsetDigits], 10, 64)
	if err != nil {
		return SegmentName{}, "", false
	}
	of.Base, suffix = kafka.Offset(n), name[offsetDigits:]
	if at := strings.IndexByte(suffix[1:], '.'); at > 0 && suffix[1] != '0' && isNumber(suffix[1:1+at]) {
		id, err := strconv.ParseUint(suffix[1:1+at], 10, 32)
		if err != nil {
			return SegmentName{}, "", false
		}
		of.ID, suffix = uint32(id), suffix[1+at:]
	}
	switch suffix {
	case SuffixLog, SuffixIndex, SuffixTimeIndex, SuffixSidecar, SuffixTransactions:
		return of, suffix, true
	case SuffixSnapshot, SuffixWindow:
		return of, suffix, of.ID == 0
	}
	return SegmentName{}, "", false
}

func isNumber(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c < '0' || c > '9' })
}

// SegmentSuffixes are the files that live and die with a segment, the log last:
// whoever deletes them in this order never leaves a log without a trace that it
// was being deleted, because the durable log start says so already.
var SegmentSuffixes = [...]string{SuffixSidecar, SuffixIndex, SuffixTimeIndex, SuffixTransactions, SuffixLog}

// isLeftover reports whether name is a file that a crash left behind: half
// written or already deleted.
func isLeftover(name string) bool {
	return strings.HasSuffix(name, SuffixTmp) || strings.HasSuffix(name, SuffixDeleted)
}

// WindowTableMax is the largest window file that is believed, in bytes.
const WindowTableMax = 64 << 20
