// Package erasure decides which places can still hold the bytes of a topic's deleted records. It is pure: package
// erasuresvc collects the facts from the brokers and the store.
//
// No value is searched. A partition's deleted records are those below its log start offset at the cut-off, and those below
// its log end offset at the cut-off that are superseded, aborted or tombstones. Brokers and the store report every copy
// that may have such records, with its lowest offset. A copy is listed unless that offset shows that it has none of them.
package erasure

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
)

// Call is a request about an erasure. It is sent in the tagged field Erasure of DescribeCluster.
type Call struct {
	Topic string `json:"topic"`
	// CutOff is the time before which the records were deleted. 0 means now.
	CutOff kafka.Timestamp `json:"cut_off_ms,omitzero"`
	Step   Step            `json:"step"`
	// ByKey says that the cut-off also covers the records below its log ends that a trim or retention removes before compaction
	// does. With the step Begin, it records the log ends also if the topic has stopped being compacted.
	ByKey bool `json:"by_key,omitzero"`
	// Spans is set only between brokers. Each replica counts its records in the span of its partition.
	Spans map[kafka.PartitionIndex]Span `json:"spans,omitzero"`
	// Starts are the log start offsets after the trim that PreviewTrim asks about.
	Starts map[kafka.PartitionIndex]kafka.Offset `json:"starts,omitzero"`
	// Metadata is set only between brokers. The receiver answers with its Findings once it has applied this offset.
	Metadata kafka.Offset `json:"metadata,omitzero"`
}

var (
	// Operation carries a client's Call, which applies to the whole cluster.
	Operation = operation.InField[Call, Report]("topic.erase", operation.ErasureField)
	// LocalOperation carries a broker's Call, which applies only to the broker that gets it.
	LocalOperation = operation.InField[Call, Findings]("topic.erase-locally", operation.ErasureField)
)

// Step says what a Call does.
type Step string

// The steps of an erasure.
const (
	Begin       Step = "begin"        // Begin records the offsets for a cut-off that has none. The Report has no places.
	Finish      Step = "finish"       // Finish removes the segments below the log start, wipes the journals, and then checks.
	Check       Step = "check"        // Check changes nothing.
	PreviewTrim Step = "preview-trim" // PreviewTrim returns only Notes, which say what a trim leaves in the store.
)

// Again returns the remedy of repeating the erasure.
func (c Call) Again() string {
	return fmt.Sprintf("Run `%s`.", shell.Holdfast("topic erase", c.Topic).With("--cut-off", FormatCutOff(c.CutOff)))
}

// FormatCutOff returns a cut-off as the flag --cut-off takes it.
func FormatCutOff(at kafka.Timestamp) string {
	return time.UnixMilli(int64(at)).UTC().Format("2006-01-02T15:04:05.000Z")
}

// None stands for no broker or no partition.
const None = -1

// Findings is what one broker, or the store, has of the topics with one name.
type Findings struct {
	Holder kafka.BrokerID `json:"-"`            // Holder is the broker that was asked, or None for the store.
	Led    []Log          `json:"led,omitzero"` // Led has the partitions that the broker leads.
	Copies []Copy         `json:"copies,omitzero"`
	Errors []string       `json:"errors,omitzero"` // Errors say what could not be examined.

	Replicas map[kafka.PartitionIndex]Replica `json:"replicas,omitempty"`
	Records  map[kafka.PartitionIndex]int64   `json:"records,omitempty"` // Records counts those in the call's spans.
}

// Log has the offsets of a leader's log.
type Log struct {
	Partition kafka.PartitionIndex `json:"partition"`
	meta.LogBounds
	// SupersedeEnd and Reaped are those of the compaction ledger, also if the topic is not compacted any more.
	SupersedeEnd kafka.Offset `json:"supersede_end,omitzero"`
	Reaped       kafka.Offset `json:"reaped,omitzero"`

	trimmedEnd kafka.Offset // trimmedEnd is how far the log start has followed the cut-off's log end, with Call.ByKey.
}

// HasDeleted reports whether any record has been trimmed, has expired or was compacted away.
func (l Log) HasDeleted() bool { return max(l.Start, l.SupersedeEnd, l.Reaped) > 0 }

// Copy is a place that may have a partition's deleted records from the offset From on. With the partition None, no offset
// can clear it.
type Copy struct {
	Place
	Partition kafka.PartitionIndex `json:"partition"`
	From      kafka.Offset         `json:"from,omitzero"`
}

// Add adds a copy, unless `from` is kafka.NoOffset.
func (f *Findings) Add(p kafka.PartitionIndex, from kafka.Offset, place Place) {
	if from != kafka.NoOffset {
		f.Copies = append(f.Copies, Copy{place, p, from})
	}
}

// AddTrimmed adds a partition's first segment or chunk, which has the offsets from `from` to below `to`.
func (f *Findings) AddTrimmed(p kafka.PartitionIndex, from, to kafka.Offset) {
	f.Add(p, from, Place{Kind: TrimmedRecords, Detail: "trimmed records share a segment or a stored chunk with later ones", Offset: to})
}
