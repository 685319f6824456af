package logcheck

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Severity orders findings.
type Severity uint8

// The severities.
const (
	// Note: worth saying; nothing is wrong.
	Note Severity = iota + 1
	// Warning: what a crash may leave. The next start makes it good, from the
	// journal or by making the file anew.
	Warning
	// Fault: stored bytes are wrong or missing.
	Fault
)

// String is the severity in lower case.
func (s Severity) String() string { return [...]string{"", "note", "warning", "fault"}[s%4] }

// FindingKind names what was looked at.
type FindingKind uint8

// The kinds.
const (
	KindIdentity FindingKind = iota + 1
	KindBounds
	KindBatch
	KindGap
	KindIndex
	KindTimeIndex
	KindSidecar
	KindProducers
	KindEpochs
	KindState
	KindLeftover
	KindManifest
	KindReceipt
	KindTransactions
)

// String is the kind in words.
func (k FindingKind) String() string {
	return [...]string{"", "identity", "bounds", "batch", "gap", "index", "time index", "sidecar", "producers", "leader epochs",
		"checkpoint note", "leftover", "replaced segments", "compaction", "transaction index"}[k%15]
}

// Finding is one thing that Check found.
type Finding struct {
	Kind     FindingKind
	Severity Severity
	File     string
	Position int64
	Offset   kafka.Offset // NoOffset where none is concerned
	Cause    error
}

// String is one line.
func (f Finding) String() string {
	where := fmt.Sprintf("%s at %d", f.File, f.Position)
	if f.Offset != kafka.NoOffset {
		where += fmt.Sprintf(", offset %d", f.Offset)
	}
	return fmt.Sprintf("%s: %s: %s: %v", f.Severity, f.Kind, where, f.Cause)
}
