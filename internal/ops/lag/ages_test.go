package lag

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// For any fetch response, take must report progress only if the probe has advanced. Otherwise the same offset would
// be fetched forever.
func FuzzProbe_Take(f *testing.F) {
	batch := kmsg.RecordBatch{Length: 49, Magic: 2}
	f.Add(batch.AppendTo(nil))
	f.Add(batch.AppendTo(nil)[:20])
	f.Add(make([]byte, 24))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, batches []byte) {
		p := probe{next: 5, end: 10}
		moved := (&probeQueue{&p}).take(kmsg.FetchResponseTopicPartition{RecordBatches: batches}, kgo.DefaultDecompressor())
		if p.next < 5 || moved != (p.outcome != searching || p.next > 5) || p.outcome == onlyMarkers && p.next < p.end {
			t.Errorf("moved: %v, %+v", moved, p)
		}
	})
}

// gzipBatch returns a gzip-compressed batch with one record whose value has `size` bytes.
func gzipBatch(t *testing.T, size int) []byte {
	r := kmsg.Record{Value: make([]byte, size)}
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	var records bytes.Buffer
	w := gzip.NewWriter(&records)
	if _, err := w.Write(r.AppendTo(nil)); err != nil || w.Close() != nil {
		t.Fatal("the record was not packed", err)
	}
	const crcAt, crcEnd = 17, 21
	batch := kmsg.RecordBatch{Length: int32(49 + records.Len()), Magic: 2, Attributes: 1, NumRecords: 1, Records: records.Bytes()}
	whole := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(whole[crcAt:], crc32.Checksum(whole[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return whole
}

// lockCheckingDecompressor fails the test if a batch is decompressed without holding decompressMu.
type lockCheckingDecompressor struct {
	kgo.Decompressor
	t *testing.T
}

func (a lockCheckingDecompressor) Decompress(batch []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if decompressMu.TryLock() {
		decompressMu.Unlock()
		a.t.Error("a batch is unpacked without the lock")
	}
	return a.Decompressor.Decompress(batch, codec)
}

func TestProbe_TheConsoleUnpacksOneSmallBatchAtATime(t *testing.T) {
	app, err := ops.ConsoleConn(nil, "127.0.0.1:1", "test", clock.Real{}) // the client never connects
	if err != nil {
		t.Fatal(err)
	}
	defer app.Client.Close()
	d := lockCheckingDecompressor{app.Client.OptValue(kgo.WithDecompressor).(kgo.Decompressor), t}
	for size, want := range map[int]outcome{1 << 20: hasRecord, 4<<20 + 1: refused} {
		p := probe{end: 1}
		if (&probeQueue{&p}).take(kmsg.FetchResponseTopicPartition{RecordBatches: gzipBatch(t, size)}, d); p.outcome != want {
			t.Errorf("a record of %d bytes has the outcome %d, want %d", size, p.outcome, want)
		}
	}
}

// Retention may pass the offset between the two requests. The leader has then answered.
func TestProbe_ADeletedRecordIsNoFailure(t *testing.T) {
	p := probe{end: 1}
	(&probeQueue{&p}).take(kmsg.FetchResponseTopicPartition{ErrorCode: kerr.OffsetOutOfRange.Code}, kgo.DefaultDecompressor())
	if p.outcome != justDeleted {
		t.Errorf("the outcome is %d", p.outcome)
	}
}
