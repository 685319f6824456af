package api_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Measures a produce request with one small batch for each of 32 partitions, including the client and the simulated disk.
func BenchmarkProduce_ManyPartitions(b *testing.B) {
	const partitions = 32
	l := startRuled(b)
	defer l.stop()
	c := l.as("boss")
	defer c.c.Close()
	c.createTopic("t", partitions)
	q := produceTo(9, -1, "t", one("v"))
	for i := int32(1); i < partitions; i++ {
		p := q.Topics[0].Partitions[0]
		p.Partition = i
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
	}
	b.ReportAllocs()
	for b.Loop() {
		if got := ask[*kmsg.ProduceResponse](c, q).Topics[0].Partitions[0].ErrorCode; got != 0 {
			b.Fatalf("the batch is refused with %d", got)
		}
	}
}
