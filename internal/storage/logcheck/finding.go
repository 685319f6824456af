package logcheck

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// Severity says how serious a finding is.
type Severity uint8

// The severities, from least to most serious.
const (
	// Note marks a finding that is only informational.
	Note Severity = iota + 1
	// Warning marks a state that a crash can leave. The next broker start repairs it from the journal or by
	// rebuilding the file.
	Warning
	// Fault means that stored bytes are corrupt or missing.
	Fault
)

// String returns the name of the severity in lower case.
func (s Severity) String() string { return [...]string{"", "note", "warning", "fault"}[s%4] }

// FindingKind identifies the kind of file or structure that a finding is about.
type FindingKind uint8

// The kinds of files and structures that Check examines.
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

// String returns the name of the kind as shown to users.
func (k FindingKind) String() string {
	return [...]string{"", "identity", "bounds", "batch", "gap", "index", "time index", "sidecar", "producers", "leader epochs",
		"checkpoint note", "leftover", "replaced segments", "compaction", "transaction index"}[k%15]
}

// Finding is one problem or remark that Check reports about a log directory.
type Finding struct {
	Kind     FindingKind
	Severity Severity
	File     string
	Position int64
	Offset   kafka.Offset // NoOffset if the finding concerns no particular offset
	Cause    error
}

// String formats the finding as one line of text.
func (f Finding) String() string {
	where := fmt.Sprintf("%s at %d", f.File, f.Position)
	if f.Offset != kafka.NoOffset {
		where += fmt.Sprintf(", offset %d", f.Offset)
	}
	return fmt.Sprintf("%s: %s: %s: %v", f.Severity, f.Kind, where, f.Cause)
}
