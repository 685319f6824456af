package lag

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stamped returns a batch with one record that has the given timestamp.
func stamped(timestamp int64) []byte {
	var r kmsg.Record
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	records := r.AppendTo(nil)
	const crcAt, crcEnd = 17, 21
	batch := kmsg.RecordBatch{Length: int32(49 + len(records)), Magic: 2, NumRecords: 1, Records: records,
		FirstTimestamp: timestamp, MaxTimestamp: timestamp}
	whole := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(whole[crcAt:], crc32.Checksum(whole[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return whole
}

func TestProbe_ARecordWithoutATimeHasNoAge(t *testing.T) {
	const now = 1_800_000_000_000
	for timestamp, want := range map[int64]int64{
		now - 5000: 5000, now + 5000: 0, 0: now,
		-1: Unknown, -5000: Unknown, now * 1000: Unknown, now * 1_000_000: Unknown, math.MaxInt64: Unknown,
	} {
		p := probe{end: 1}
		(&probeQueue{&p}).take(kmsg.FetchResponseTopicPartition{RecordBatches: stamped(timestamp)}, kgo.DefaultDecompressor())
		if got := p.age(time.UnixMilli(now)); p.outcome != hasRecord || got != want {
			t.Errorf("timestamp %d: outcome %d and an age of %d, want %d", timestamp, p.outcome, got, want)
		}
	}
}

// The batch at offset 1 is corrupt, and the batch at offset 3 is missing from the fetch response. Each probe must
// get the outcome for its own offset.
func TestQueue_EachProbeGetsItsOwnRecord(t *testing.T) {
	batches := [][]byte{stamped(1000), stamped(1001), stamped(1002)}
	for offset, batch := range batches {
		binary.BigEndian.PutUint64(batch, uint64(offset))
	}
	batches[1][len(batches[1])-1]++
	probes := []*probe{{next: 0, end: 4}, {next: 1, end: 4}, {next: 1, end: 4}, {next: 2, end: 4}, {next: 3, end: 4}}
	q := probeQueue(probes)
	for q.take(kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(batches[min(q[0].next, 2):]...)}, kgo.DefaultDecompressor()) {
		t.Log(len(q), "probes are left")
	}
	for i, want := range []outcome{hasRecord, refused, refused, hasRecord, searching} {
		if p := probes[i]; p.outcome != want || want == hasRecord && p.at.UnixMilli() != 1000+p.next {
			t.Errorf("probe %d: %+v, want the outcome %d", i, p, want)
		}
	}
}
