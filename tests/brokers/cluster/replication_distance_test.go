package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// These tests count round trips in simulated time. Disks and clients have no latency.

// farRoundTrip is the round trip between broker 3 and the others. Brokers 1 and 2 are a fifth closer to each other.
const farRoundTrip = 30 * time.Millisecond

// largeValue is the size of a record that fills a batch.
const largeValue = 900_000

func distantLink(roundTrip time.Duration) vnet.Link {
	return vnet.Link{Latency: roundTrip / 2, Window: 64 << 20}
}

func linkBothWays(f *brokertest.Cluster, a, b *brokertest.Broker, l vnet.Link) {
	f.World.Network.SetLink(a.Host, b.Host, l)
	f.World.Network.SetLink(b.Host, a.Host, l)
}

// startDistantFlock starts three distant brokers with the topics "a" and "b", both led by broker 1.
func startDistantFlock(t *testing.T, version int, settings ...string) *fixture.TxnCluster {
	f := fixture.NewTxnCluster(t, version, 3, settings...)
	f.AdminListeners = true
	linkBothWays(f.Cluster, f.Brokers[0], f.Brokers[1], distantLink(farRoundTrip*4/5))
	linkBothWays(f.Cluster, f.Brokers[0], f.Brokers[2], distantLink(farRoundTrip))
	linkBothWays(f.Cluster, f.Brokers[1], f.Brokers[2], distantLink(farRoundTrip))
	f.Start()
	f.CreateOn(f.Admin, "a", 1, "2", 1, 2, 3)
	f.CreateOn(f.Admin, "b", 1, "2", 1, 2, 3)
	return f
}

// writerOf returns a function that writes one record of `size` bytes, and waits for the acknowledgement.
func writerOf(f *brokertest.Cluster, topic string, size int) func() {
	c := f.Client(kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	f.T.Cleanup(c.Close)
	value := make([]byte, size)
	return func() {
		if err := c.ProduceSync(f.T.Context(), &kgo.Record{Topic: topic, Key: []byte("k"), Value: value}).FirstErr(); err != nil {
			f.T.Error(err)
		}
	}
}

// keepWriting sends a small batch every few milliseconds until the test ends, without waiting for acknowledgements.
func keepWriting(f *brokertest.Cluster, topic string) {
	c := f.Client(kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
	var writer sync.WaitGroup
	f.T.Cleanup(writer.Wait)
	writer.Go(func() {
		defer c.Close()
		for ctx := f.T.Context(); ctx.Err() == nil; <-time.After(farRoundTrip / 7) {
			c.Produce(ctx, &kgo.Record{Topic: topic}, nil)
		}
	})
}

func committerOf(f *brokertest.Cluster, group string) func() {
	c := f.Client()
	f.T.Cleanup(c.Close)
	return func() { f.CommitOffset(c, group, "a", 0) }
}

// roundTripsOf runs each step in a loop of its own, and returns the mean duration of the slowest step in round trips.
// The first passes, which open connections, do not count.
func roundTripsOf(steps ...func()) float64 {
	const warmUp, counted = 10, 10
	took := make([]time.Duration, len(steps))
	var loops sync.WaitGroup
	for i, step := range steps {
		step()
		loops.Go(func() {
			<-time.After(time.Second + time.Duration(i)*farRoundTrip/7)
			for range warmUp {
				step()
			}
			began := time.Now()
			for range counted {
				step()
			}
			took[i] = time.Since(began)
		})
	}
	loops.Wait()
	return float64(slices.Max(took)) / counted / float64(farRoundTrip)
}

func TestDistance_AnAcknowledgementTakesOneRoundTrip(t *testing.T) {
	commits := func(f *fixture.TxnCluster) []func() { return []func(){committerOf(f.Cluster, "g")} }
	for name, test := range map[string]struct {
		pushes bool
		steps  func(*fixture.TxnCluster) []func()
	}{
		"commits":                {true, commits},
		"commits without pushes": {false, commits},
		"commits of three groups": {true, func(f *fixture.TxnCluster) []func() {
			return []func(){committerOf(f.Cluster, "g"), committerOf(f.Cluster, "h"), committerOf(f.Cluster, "i")}
		}},
		"large batches": {true, func(f *fixture.TxnCluster) []func() { return []func(){writerOf(f.Cluster, "a", 300_000)} }},
		"a partition that is never idle": {true, func(f *fixture.TxnCluster) []func() {
			keepWriting(f.Cluster, "a")
			return []func(){writerOf(f.Cluster, "a", 100)}
		}},
		"a compacted topic beside large batches": {true, func(f *fixture.TxnCluster) []func() {
			r, err := kadm.NewClient(f.Admin).AlterTopicConfigs(f.T.Context(), brokertest.SetConfigs("cleanup.policy", "compact"), "a")
			if err != nil || r[0].Err != nil {
				f.T.Fatal(r, err)
			}
			return []func(){writerOf(f.Cluster, "a", 100), writerOf(f.Cluster, "b", 300_000)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f := startDistantFlock(t, 2, "replica.push.enable", fmt.Sprint(test.pushes), "num.replica.fetchers", "1")
				got := roundTripsOf(test.steps(f)...)
				if t.Logf("%.2f round trips", got); got > 1.15 {
					t.Error("want one")
				}
			})
		})
	}
}

// A transaction with offsets needs five replicated writes in a row, besides those of its batches. The partition's
// leader and the group's coordinator each ask the transaction coordinator, which later sends them the markers: up to
// three more round trips.
func TestDistance_ATransactionTakesOnlyTheRoundTripsThatItNeeds(t *testing.T) {
	fixture.InBothVersions(t, func(t *testing.T, version int) {
		const batches = 3
		f := startDistantFlock(t, version)
		f.Produce(f.Admin, "a", 0, 0, 30)
		s := f.Copier()
		defer s.Close()
		got := roundTripsOf(func() {
			in := s.PollRecords(t.Context(), 1).Records()
			if err := s.Begin(); err != nil {
				t.Error(err)
			}
			var err error
			for range batches {
				err = errors.Join(err, s.ProduceSync(t.Context(), &kgo.Record{Topic: "b", Value: in[0].Value}).FirstErr())
			}
			if committed, ended := s.End(t.Context(), kgo.TryCommit); !committed || err != nil {
				t.Error(err, ended)
			}
		})
		remote, coordinator := 0, f.Leader(f.Admin, "__transaction_state", 0)
		for _, topic := range []string{"b", "__consumer_offsets"} {
			if f.Leader(f.Admin, topic, 0) != coordinator {
				remote++
			}
		}
		needed := 5 + batches + remote + min(1, remote)
		if t.Logf("%.2f round trips; at most %d are needed", got, needed); got > float64(needed)+0.1 {
			t.Error("too many")
		}
	})
}

// mostInARoundTrip watches a replica until it has `records` records of largeValue bytes, and returns the most MiB that
// it got within one round trip.
func mostInARoundTrip(f *brokertest.Cluster, b *brokertest.Broker, topic string, records int) float64 {
	f.T.Helper()
	most, had := 0, int(f.PartitionStatus(b, topic).LogEnd)
	for began := time.Now(); had < records; {
		<-time.After(farRoundTrip - time.Millisecond)
		has := int(f.PartitionStatus(b, topic).LogEnd)
		most, had = max(most, has-had), has
		if time.Since(began) > time.Minute {
			f.T.Fatalf("broker %d has %d of %d records", b.ID, had, records)
		}
	}
	return float64(most) * largeValue / (1 << 20)
}

// writeBacklog writes records of largeValue bytes.
func writeBacklog(f *brokertest.Cluster, topic string, records int) {
	write := writerOf(f, topic, largeValue)
	for range records {
		write()
	}
}

func TestDistance_APartitionCatchesUpInLargeSteps(t *testing.T) {
	for limit, want := range map[string][2]float64{"0": {8, 9}, "2097152": {1, 2}, "16777216": {15, 16}} {
		t.Run("replica.fetch.max.bytes="+limit, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				const records = 55
				f := startDistantFlock(t, 2, "replica.fetch.max.bytes", limit)
				f.CreateOn(f.Admin, "history", 1, "1", 1)
				writeBacklog(f.Cluster, "history", records)
				f.Reassign(kadm.NewClient(f.Admin), "history", 1, 3)
				got := mostInARoundTrip(f.Cluster, f.Brokers[2], "history", records)
				if t.Logf("%.1f MiB in a round trip", got); got < want[0] || got > want[1] {
					t.Errorf("want %v to %v", want[0], want[1])
				}
			})
		})
	}
}

// On this link, the largest response would take longer than a fetch may.
func TestDistance_APartitionCatchesUpOverASlowLink(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const records = 25
		f := startDistantFlock(t, 2)
		f.CreateOn(f.Admin, "history", 1, "1", 1)
		writeBacklog(f.Cluster, "history", records)
		linkBothWays(f.Cluster, f.Brokers[0], f.Brokers[2], vnet.Link{Latency: farRoundTrip / 2, Bandwidth: 600_000})
		f.Reassign(kadm.NewClient(f.Admin), "history", 1, 3)
		polling.Within(45*time.Second).Until(f.T, "broker 3 has every record", func() bool {
			return f.PartitionStatus(f.Brokers[2], "history").LogEnd == records
		})
	})
}

func TestDistance_AMirrorCatchesUpInLargeSteps(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const records = 30
		s := fixture.NewSites(t, 1, 1)
		s.Target.AdminListeners = true
		linkBothWays(s.Target.Cluster, s.Target.Brokers[0], s.Source.Brokers[0], distantLink(farRoundTrip))
		s.Source.Start()
		s.Target.Start()
		s.Topic("history", 1)
		writeBacklog(s.Source.Cluster, "history", records)
		s.Mirror("history")
		got := mostInARoundTrip(s.Target.Cluster, s.Target.Brokers[0], "history", records)
		if t.Logf("%.1f MiB in a round trip", got); got < 8 {
			t.Error("want 8")
		}
	})
}

// Two partitions in one fetch session wait for each other's responses, and in two sessions they do not.
func TestDistance_TheNumberOfFetchersChangesWhileBrokersRun(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startDistantFlock(t, 2, "num.replica.fetchers", "1", "replica.push.enable", "false")
		a, b := writerOf(f.Cluster, "a", 100), writerOf(f.Cluster, "b", 100)
		for _, sessions := range []string{"2", "1", "16"} {
			f.SetForAll(f.Admin, "num.replica.fetchers", sessions)
			<-time.After(2 * time.Second)
			if got := roundTripsOf(a, b); (got > 1.15) != (sessions == "1") {
				t.Errorf("with %s sessions, a write takes %.2f round trips", sessions, got)
			}
		}
	})
}
