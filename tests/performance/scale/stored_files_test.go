//go:build rig

package scale_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// A real batch of 16 KiB gets one index entry, and 65,536 such batches fill a segment. The test represents each by
// a tiny batch with its own index entry.
const (
	storedBatches      = 6_000_000_000_000 / (16 << 10) // batches in 6 TB
	storedSegmentFull  = 1 << 30 / (16 << 10)
	storedFetchBatches = 1 << 20 / (16 << 10) // batches in a consumer's fetch of one partition
	storedPartitions   = 20
	storedTopic        = "history"
)

// storedShape describes the data on a broker: the number of batches, in total and per segment.
type storedShape struct {
	name                string
	batches, perSegment int
}

func (s storedShape) perPartition() int { return s.batches / storedPartitions }

func (s storedShape) String() string {
	segments := storedPartitions * ((s.perPartition() + s.perSegment - 1) / s.perSegment)
	return fmt.Sprintf("%s (%d index entries in %d segments)", s.name, s.perPartition()*storedPartitions, segments)
}

// storedBatch returns a minimal batch with one record.
func storedBatch(base kafka.Offset, ts kafka.Timestamp) []byte {
	b := record.NewBuilder(record.Options{BaseOffset: base})
	b.Append(ts, nil, []byte("x"))
	out, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return out
}

// generate fills the empty logs of a stopped broker. Timestamps increase, so that the time index gets as many
// entries as the offset index.
func (s storedShape) generate(t *testing.T, dataDir string) {
	t.Helper()
	const atOnce = 4096
	now := kafka.Timestamp(time.Now().UnixMilli())
	var logs []*log.Log
	for p := range storedPartitions {
		o := log.Options{FS: vfs.OS{}, Clock: clock.Real{}, Dir: filepath.Join(dataDir, fmt.Sprint(storedTopic, "-", p)),
			Topic:  storedTopic,
			Config: log.DefaultConfig()}
		id, err := logfile.ReadIdentity(o.FS, o.Dir)
		storedMust(t, err)
		o.Key, o.Config.IndexIntervalBytes = id.Key, 0
		l, _, err := log.Open(o, log.Replay{Clean: true})
		storedMust(t, err)
		logs = append(logs, l)
	}
	for at := 0; at < s.perPartition(); {
		var data bytes.Buffer
		var headers []record.Header
		for end := min(at+atOnce, s.perPartition(), (at/s.perSegment+1)*s.perSegment); at < end; at++ {
			batch := storedBatch(kafka.Offset(at), now-kafka.Timestamp(s.perPartition()-at))
			h, err := record.ParseHeader(batch)
			storedMust(t, err)
			data.Write(batch)
			headers = append(headers, h)
		}
		for _, l := range logs {
			_, err := l.Append(data.Bytes(), headers, now)
			storedMust(t, err)
			if at%s.perSegment == 0 {
				storedMust(t, l.Roll())
				_, err = l.Checkpoint()
				storedMust(t, err)
			}
		}
	}
	for _, l := range logs {
		storedMust(t, l.Close())
	}
}

func storedMust(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
