package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// largeRecords is a topic with one partition that broker 1 leads, on three brokers in the racks rack1 to rack3.
type largeRecords struct {
	*brokertest.Cluster
	producer *kgo.Client
	values   [][]byte
}

const largeTopic = "images"

func startLargeRecords(t *testing.T, hasDirectIO bool) *largeRecords {
	f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 1})
	for _, b := range f.Brokers {
		b.Settings = brokertest.Settings("broker.rack", fmt.Sprint("rack", b.ID))
		b.Env.Disk.SetDirect(hasDirectIO)
	}
	f.StartAll()
	l := &largeRecords{Cluster: f, producer: f.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))}
	f.CreateOn(l.producer, largeTopic, 1, "2", 1, 2, 3)
	f.AwaitISR(l.producer, largeTopic, 0, 3)
	return l
}

// write produces one record of each size. No two stretches of the values are alike.
func (l *largeRecords) write(sizes ...int) {
	for _, size := range sizes {
		var value []byte
		for len(value) < size {
			value = fmt.Appendf(value, "record %d at %d;", len(l.values), len(value))
		}
		l.Must(brokertest.ProduceOne(l.producer, largeTopic, string(value)))
		l.values = append(l.values, value)
	}
}

// wantRead checks that the consumer's next records are those at the offsets [from, to).
func (l *largeRecords) wantRead(consumer *kgo.Client, from, to int) {
	l.T.Helper()
	ctx, cancel := context.WithTimeout(l.T.Context(), time.Minute)
	defer cancel()
	for next := from; next < to; {
		fetches := consumer.PollRecords(ctx, to-next)
		if err := fetches.Err(); err != nil {
			l.T.Fatalf("read offset %d: %v", next, err)
		}
		for _, r := range fetches.Records() {
			if r.Offset != int64(next) || !bytes.Equal(r.Value, l.values[next]) {
				l.T.Fatalf("read %d bytes at offset %d, want the %d bytes of offset %d", len(r.Value), r.Offset, len(l.values[next]), next)
			}
			next++
		}
	}
}

// wantCached checks that the broker's page cache has all of the segment, or else next to none of it.
func (l *largeRecords) wantCached(b *brokertest.Broker, want bool) {
	l.T.Helper()
	file, err := b.Env.Disk.OpenFile(path.Join(brokertest.DataDir, b.Files(largeTopic+"-0", ".log")[0]), 0)
	l.Must(err)
	defer func() { l.Must(file.Close()) }()
	size, err := file.Size()
	l.Must(err)
	blocks, cached := size/vfs.BlockSize, int64(0)
	for i := range blocks {
		if file.Resident(i*vfs.BlockSize, vfs.BlockSize) {
			cached++
		}
	}
	if blocks == 0 || want && cached < blocks || !want && cached > blocks/20 {
		l.T.Errorf("broker %d has %d of %d blocks in its page cache; want them cached: %t", b.ID, cached, blocks, want)
	}
}

func TestFollower_LargeAppendsBypassThePageCache(t *testing.T) {
	for _, c := range []struct {
		name                           string
		refusesDirectIO                bool
		durability, consumerRack       string
		isCachedOnTwo, isCachedOnThree bool
	}{
		{name: "a consumer reads from the leader", consumerRack: "rack1"},
		{name: "a consumer reads from a follower", consumerRack: "rack2", isCachedOnTwo: true},
		{name: "page-cache mode", durability: "page-cache", isCachedOnTwo: true, isCachedOnThree: true},
		{name: "no direct I/O", refusesDirectIO: true, isCachedOnTwo: true, isCachedOnThree: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				l := startLargeRecords(t, !c.refusesDirectIO)
				if c.durability != "" {
					change := brokertest.SetConfigs("durability", c.durability)
					_, err := kadm.NewClient(l.producer).AlterTopicConfigs(t.Context(), change, largeTopic)
					l.Must(err)
				}
				l.write(10)
				<-time.After(time.Second)
				// The consumer stops before the large records, because reading them would load them.
				consumer := l.Client(kgo.ConsumeTopics(largeTopic), kgo.Rack(c.consumerRack))
				l.wantRead(consumer, 0, 1)
				consumer.Close()
				<-time.After(time.Second)
				l.write(300_000, 900_000, 400_000)
				l.wantCached(l.Brokers[0], true)
				l.wantCached(l.Brokers[1], c.isCachedOnTwo)
				l.wantCached(l.Brokers[2], c.isCachedOnThree)
			})
		})
	}
}

func TestFailover_ConsumerCatchesUpFromAColdLeader(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		l := startLargeRecords(t, true)
		l.write(300_000, 10, 900_000, 5000, 400_000, 270_000, 10, 700_000, 10)
		consumer := l.Client(kgo.ConsumeTopics(largeTopic), kgo.FetchMaxPartitionBytes(500_000), kgo.DisableFetchCRCValidation())
		l.wantRead(consumer, 0, 1)
		l.wantCached(l.Brokers[1], false)
		l.wantCached(l.Brokers[2], false)
		l.Brokers[0].Kill(1)
		l.write(10, 500_000)
		l.wantRead(consumer, 1, len(l.values))
	})
}
