package clients_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// A client's quota applies to the whole cluster: it gets the same rate from three brokers together as from one. The
// quota must survive a restart of all brokers.
func TestCluster_QuotaHoldsForAllBrokers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 11})
		c := f.Client()
		f.CreateTopic(c, "t", 3, 1)
		const rate, size = 30_000, 3_000
		who := "busy"
		entry := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &who}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate}}}
		got, err := kadm.NewClient(c).AlterClientQuotas(context.Background(), []kadm.AlterClientQuotaEntry{entry})
		if err != nil || got[0].Err != nil {
			t.Fatal(got, err)
		}
		// Each partition has a different leader. The client's saved-up burst allowance is used up before the rate
		// is measured.
		if got := flood(f, size, 0, 1, 2); got < rate*0.85 || got > rate*1.15 {
			t.Errorf("%.0f bytes a second from all brokers, want %d", got, rate)
		}
		if got := flood(f, size, 1); got < rate*0.9 || got > rate*1.1 {
			t.Errorf("%.0f bytes a second from one broker, want %d", got, rate)
		}
		f.StopAll()
		f.StartAll()
		if all, err := kadm.NewClient(c).DescribeClientQuotas(context.Background(), false, nil); err != nil || len(all) != 1 {
			t.Errorf("after a restart: %v %v", all, err)
		}
	})
}

// flood writes to the partitions as fast as the brokers allow, and returns the rate in bytes per second after a
// warm-up.
func flood(f *brokertest.Cluster, size int, partitions ...int32) float64 {
	const first, long = 20 * time.Second, 20 * time.Second
	value, began := []byte(strings.Repeat("x", size)), time.Now()
	var all sync.WaitGroup
	var mu sync.Mutex
	bytes := 0
	for _, p := range partitions {
		all.Go(func() {
			c := f.Client(kgo.ClientID("busy"), kgo.ProducerBatchCompression(kgo.NoCompression()))
			defer c.Close()
			for time.Since(began) < first+long {
				if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: "t", Partition: p, Value: value}).FirstErr(); err != nil {
					f.T.Error(err)
					return
				}
				if time.Since(began) > first {
					mu.Lock()
					bytes += size
					mu.Unlock()
				}
			}
		})
	}
	all.Wait()
	return float64(bytes) / long.Seconds()
}
