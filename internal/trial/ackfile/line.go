package ackfile

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// The file's first line consists of this magic string and the format version.
const (
	magic   = "holdfast verify "
	version = 1
)

// These are upper bounds on the values in an acknowledgement file.
const (
	PartitionsMax = 512
	countMax      = 1 << 16 // countMax is the most records that one line covers.
	offsetMax     = 1 << 61
	lineMax       = 64 << 10
)

// Header describes a run of `holdfast verify`: the cluster and topic that it wrote to, and its producer settings.
type Header struct {
	Run        string    `json:"run"` // Run is the run's ID, which is part of every record key.
	Began      time.Time `json:"began"`
	ClusterID  string    `json:"cluster_id"`
	Topic      string    `json:"topic"`
	TopicID    string    `json:"topic_id"` // TopicID is empty if the cluster has no topic IDs.
	Acks       string    `json:"acks"`     // Acks is "all" or "1".
	Idempotent bool      `json:"idempotent"`
	Starts     []int64   `json:"starts"` // Starts holds each partition's end offset before the run.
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

// NoOffset is the Offset of records that were acknowledged without an offset.
const NoOffset = -1

// Acks describes acknowledged records of one partition that are consecutive both in send order and in the log.
type Acks struct {
	Partition int32
	Counter   uint32 // Counter is the first record's number in the partition's send order.
	Count     uint32
	Offset    int64 // Offset is the first record's offset, or NoOffset.
	At        int64 // At is when the last record was acknowledged, in Unix milliseconds.
}

// OffsetOf returns the offset of the i-th record, counting from 0, or NoOffset if the offsets are unknown.
func (a Acks) OffsetOf(i uint32) int64 {
	if a.Offset == NoOffset {
		return NoOffset
	}
	return a.Offset + int64(i)
}

// Pause is a period in which a partition had writes outstanding and acknowledged none.
type Pause struct {
	Partition int32
	Length    time.Duration
	Ended     time.Time
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendLine formats a line, prefixes it with its CRC-32C, and appends it to `to`.
func appendLine(to []byte, format string, args ...any) []byte {
	text := fmt.Appendf(nil, format, args...)
	return fmt.Appendf(to, "%08x %s\n", crc32.Checksum(text, castagnoli), text)
}

// textOf returns a line's text without the checksum. It returns false if the newline is missing or the checksum
// does not match.
func textOf(line []byte) (string, bool) {
	line, ends := bytes.CutSuffix(line, []byte("\n"))
	sum, text, _ := bytes.Cut(line, []byte(" "))
	return string(text), ends && string(sum) == fmt.Sprintf("%08x", crc32.Checksum(text, castagnoli))
}
