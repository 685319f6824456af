package log

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"holdfast/internal/kafka"
)

// Suffixes of files named after an offset, and names of the others. Those above
// the line are Kafka's, the others ours; Kafka's tools ignore them.
const (
	suffixLog       = ".log"
	suffixIndex     = ".index"
	suffixTimeIndex = ".timeindex"
	suffixSnapshot  = ".snapshot"
	suffixDeleted   = ".deleted" // added to a whole name
	nameEpochs      = "leader-epoch-checkpoint"
	namePartition   = "partition.metadata"

	suffixSidecar = ".sidecar"
	suffixWindow  = ".window"
	nameIdentity  = "holdfast.identity"
	nameBounds    = "holdfast.bounds"
	nameState     = "holdfast.state"
	nameGiven     = "holdfast.given-up"
	nameManifest  = "holdfast.manifest"
	nameLedger    = "holdfast.ledger"
	suffixTmp     = ".tmp"
)

// offsetDigits is the width of the offset in a file name: every int64 fits.
const offsetDigits = 20

// fileName is the name, without directory, of the file with suffix for offset.
func fileName(offset kafka.Offset, suffix string) string {
	const zeros = "00000000000000000000"
	digits := strconv.FormatInt(int64(offset), 10)
	return zeros[len(digits):] + digits + suffix
}

func filePath(dir string, offset kafka.Offset, suffix string) string {
	return path.Join(dir, fileName(offset, suffix))
}

// segmentName tells the files of a segment from those of others with the same base: a segment
// that takes the place of another one has an id, one that was appended to has none.
type segmentName struct {
	base kafka.Offset
	id   uint32
}

// file is the name, without directory, of the segment's file with a suffix.
func (n segmentName) file(suffix string) string {
	if n.id == 0 {
		return fileName(n.base, suffix)
	}
	return fileName(n.base, fmt.Sprintf(".%d%s", n.id, suffix))
}

func (n segmentName) path(dir, suffix string) string { return path.Join(dir, n.file(suffix)) }

// parseFileName splits a name that fileName or segmentName.file made. Producer tables have no
// id, and their base is the end of what they reflect. ok is false for any other name.
func parseFileName(name string) (of segmentName, suffix string, ok bool) {
	if len(name) <= offsetDigits || name[offsetDigits] != '.' || !isNumber(name[:offsetDigits]) {
		return segmentName{}, "", false
	}
	n, err := strconv.ParseInt(name[:offsetDigits], 10, 64)
	if err != nil {
		return segmentName{}, "", false
	}
	of.base, suffix = kafka.Offset(n), name[offsetDigits:]
	if at := strings.IndexByte(suffix[1:], '.'); at > 0 && suffix[1] != '0' && isNumber(suffix[1:1+at]) {
		id, err := strconv.ParseUint(suffix[1:1+at], 10, 32)
		if err != nil {
			return segmentName{}, "", false
		}
		of.id, suffix = uint32(id), suffix[1+at:]
	}
	switch suffix {
	case suffixLog, suffixIndex, suffixTimeIndex, suffixSidecar:
		return of, suffix, true
	case suffixSnapshot, suffixWindow:
		return of, suffix, of.id == 0
	}
	return segmentName{}, "", false
}

func isNumber(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c < '0' || c > '9' })
}

// segmentSuffixes are the files that live and die with a segment, the log last:
// whoever deletes them in this order never leaves a log without a trace that it
// was being deleted, because the durable log start says so already.
var segmentSuffixes = [...]string{suffixSidecar, suffixIndex, suffixTimeIndex, suffixLog}

// isLeftover reports whether name is a file that a crash left behind: half
// written or already deleted.
func isLeftover(name string) bool {
	return strings.HasSuffix(name, suffixTmp) || strings.HasSuffix(name, suffixDeleted)
}
