package push

import (
	"bytes"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// A decoded frame must encode to the same bytes, and an incomplete frame must be waited for rather than rejected.
func FuzzFrames(f *testing.F) {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID{7}, Partition: 3}
	one := piece{id, partition.Piece{Epoch: 2, From: 10, HighWatermark: 8, Records: []byte("first")}}.append(nil)
	f.Add(one)
	f.Add(extend(bytes.Clone(one), 0, partition.Piece{HighWatermark: 9, Records: []byte("second")}))
	f.Add(report{id: id, epoch: 2, broker: 20, durable: 11}.append(nil))
	f.Add(bytes.Repeat([]byte{0xff}, pieceHead))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= reportSize && !bytes.Equal(readReport(b).append(nil), b[:reportSize]) {
			t.Errorf("report %x is read as %+v", b[:reportSize], readReport(b))
		}
		p, size, err := readPiece(b)
		if size == 0 {
			if err == nil && len(b) >= pieceHead+recordsMax {
				t.Errorf("a full buffer holds no piece, and is no error")
			}
			return
		}
		if err != nil || !bytes.Equal(p.append(nil), b[:size]) {
			t.Errorf("piece %x is read as %+v, %v", b[:size], p, err)
		}
		if _, less, err := readPiece(b[:size-1]); less != 0 || err != nil {
			t.Errorf("without its last byte it has %d bytes, %v", less, err)
		}
	})
}
