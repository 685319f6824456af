package lag

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Whatever a broker sends, a probe that claims to have moved has: otherwise it would be asked for again and again.
func FuzzProbe_Take(f *testing.F) {
	batch := kmsg.RecordBatch{Length: 49, Magic: 2}
	f.Add(batch.AppendTo(nil))
	f.Add(batch.AppendTo(nil)[:20])
	f.Add(make([]byte, 24))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, batches []byte) {
		p := probe{next: 5, end: 10}
		moved := p.take(kmsg.FetchResponseTopicPartition{RecordBatches: batches}, kgo.DefaultDecompressor())
		if p.next < 5 || moved != (p.outcome != looking || p.next > 5) || p.outcome == onlyMarkers && p.next < p.end {
			t.Errorf("moved: %v, %+v", moved, p)
		}
	})
}
