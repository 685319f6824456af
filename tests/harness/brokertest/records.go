package brokertest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Produce writes the numbers [from, to) to a partition one by one, and returns the longest wait for an
// acknowledgement.
func (f *Cluster) Produce(c *kgo.Client, topic string, partition int32, from, to int) (slowest time.Duration) {
	f.T.Helper()
	for i := from; i < to; i++ {
		began := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		err := c.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, i)}).FirstErr()
		cancel()
		if err != nil {
			f.T.Fatalf("produce %d: %v", i, err)
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest
}

// ProduceOne writes one record to partition 0, and waits up to 10 s for the acknowledgement.
func ProduceOne(c *kgo.Client, topic string, value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

// ReadAll reads a partition from its start until it has at least `want` records.
func (f *Cluster) ReadAll(topic string, partition int32, want int) (records []*kgo.Record) {
	f.T.Helper()
	c := f.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for len(records) < want {
		got := c.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			f.T.Fatalf("read %s-%d: %d records of %d: %v", topic, partition, len(records), want, err)
		}
		got.EachRecord(func(rec *kgo.Record) { records = append(records, rec) })
	}
	return records
}

// WantUnreadable checks that a consumer at an offset of partition 0 gets no record for 20 s.
func (f *Cluster) WantUnreadable(topic string, at int64) {
	f.T.Helper()
	c := f.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(at)}}))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		if n := c.PollFetches(ctx).NumRecords(); n > 0 {
			f.T.Errorf("%d records from the altered one on", n)
		}
	}
}

// LogBounds returns the log start offset and the high watermark of partition 0.
func LogBounds(t *testing.T, c *kgo.Client, topic string) (start, end int64) {
	t.Helper()
	admin := kadm.NewClient(c)
	starts, err := admin.ListStartOffsets(context.Background(), topic)
	if err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListEndOffsets(context.Background(), topic)
	if err != nil {
		t.Fatal(err)
	}
	s, _ := starts.Lookup(topic, 0)
	e, _ := ends.Lookup(topic, 0)
	return s.Offset, e.Offset
}

// Values returns the values of the records.
func Values(records []*kgo.Record) (out []string) {
	for _, rec := range records {
		out = append(out, string(rec.Value))
	}
	return out
}

// Numbers returns the numbers [from, to) as strings.
func Numbers(from, to int) (out []string) {
	for i := from; i < to; i++ {
		out = append(out, fmt.Sprint(i))
	}
	return out
}

// WantValues checks the values of the records.
func WantValues(t *testing.T, got []*kgo.Record, want []string) {
	t.Helper()
	if have := Values(got); !slices.Equal(have, want) {
		t.Errorf("records %v, want %v", have, want)
	}
}
