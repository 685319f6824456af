package ackfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// The first line is magic and version.
const (
	magic   = "holdfast verify "
	version = 1
)

// Bounds of what a file may say.
const (
	PartitionsMax = 512
	countMax      = 1 << 16 // records in one line
	offsetMax     = 1 << 61
	lineMax       = 64 << 10
)

// Header says what a run has written to.
type Header struct {
	Run        string    `json:"run"` // in the key of each of its records
	Began      time.Time `json:"began"`
	ClusterID  string    `json:"cluster_id"`
	Topic      string    `json:"topic"`
	TopicID    string    `json:"topic_id"` // empty: the cluster has none
	Acks       string    `json:"acks"`     // "all" or "1"
	Idempotent bool      `json:"idempotent"`
	Starts     []int64   `json:"starts"` // by partition: where it ended before the run
}

func (h Header) check() error {
	switch {
	case h.Run == "" || h.Topic == "":
		return errors.New("it names no run or no topic")
	case len(h.Starts) == 0 || len(h.Starts) > PartitionsMax:
		return fmt.Errorf("it has %d partitions, expected 1 to %d", len(h.Starts), PartitionsMax)
	case slices.Min(h.Starts) < 0 || slices.Max(h.Starts) > offsetMax:
		return errors.New("a partition begins at an offset that cannot be")
	}
	return nil
}

// NoOffset is the Offset of records whose acknowledgement named none.
const NoOffset = -1

// Acks are records of one partition that follow each other, in what was sent and in the log.
type Acks struct {
	Partition int32
	Counter   uint32 // of the first one
	Count     uint32
	Offset    int64 // of the first one, or NoOffset
	At        int64 // when the last one was acknowledged, in milliseconds since 1970
}

// OffsetOf is the offset of the i-th record, from 0.
func (a Acks) OffsetOf(i uint32) int64 {
	if a.Offset == NoOffset {
		return NoOffset
	}
	return a.Offset + int64(i)
}

// Pause is a time in which a partition owed an acknowledgement and gave none.
type Pause struct {
	Partition int32
	Length    time.Duration
	Ended     time.Time
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendLine appends a text behind its checksum.
func appendLine(to []byte, format string, args ...any) []byte {
	text := fmt.Appendf(nil, format, args...)
	return fmt.Appendf(to, "%08x %s\n", crc32.Checksum(text, castagnoli), text)
}

// textOf is what appendLine was given; false: the line is not whole.
func textOf(line []byte) (string, bool) {
	line, ends := bytes.CutSuffix(line, []byte("\n"))
	sum, text, _ := bytes.Cut(line, []byte(" "))
	return string(text), ends && string(sum) == fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli))
}
