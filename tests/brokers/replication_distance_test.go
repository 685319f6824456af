package brokers_test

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
)

// These tests count round trips in simulated time. Disks and clients have no latency.

// farRoundTrip is the round trip between broker 3 and the others. Brokers 1 and 2 are a fifth closer to each other.
const farRoundTrip = 30 * time.Millisecond

// largeValue is the size of a record that fills a batch.
const largeValue = 900_000

func distantLink(roundTrip time.Duration) vnet.Link {
	return vnet.Link{Latency: roundTrip / 2, Window: 64 << 20}
}

func (f *flock) linkBothWays(a, b *box, l vnet.Link) {
	f.world.Network.SetLink(a.host, b.host, l)
	f.world.Network.SetLink(b.host, a.host, l)
}

// startDistantFlock starts three distant brokers with the topics "a" and "b", both led by broker 1.
func startDistantFlock(t *testing.T, version int, settings ...string) *txnFlock {
	f := newTxnFlock(t, version, 3, settings...)
	f.doors = true
	f.linkBothWays(f.boxes[0], f.boxes[1], distantLink(farRoundTrip*4/5))
	f.linkBothWays(f.boxes[0], f.boxes[2], distantLink(farRoundTrip))
	f.linkBothWays(f.boxes[1], f.boxes[2], distantLink(farRoundTrip))
	f.begin()
	f.createOn(f.admin, "a", 1, "2", 1, 2, 3)
	f.createOn(f.admin, "b", 1, "2", 1, 2, 3)
	return f
}

// writerOf returns a function that writes one record of `size` bytes, and waits for the acknowledgement.
func (f *flock) writerOf(topic string, size int) func() {
	c := f.client(kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	f.t.Cleanup(c.Close)
	value := make([]byte, size)
	return func() {
		if err := c.ProduceSync(f.t.Context(), &kgo.Record{Topic: topic, Key: []byte("k"), Value: value}).FirstErr(); err != nil {
			f.t.Error(err)
		}
	}
}

// keepWriting sends a small batch every few milliseconds until the test ends, without waiting for acknowledgements.
func (f *flock) keepWriting(topic string) {
	c := f.client(kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
	var writer sync.WaitGroup
	f.t.Cleanup(writer.Wait)
	writer.Go(func() {
		defer c.Close()
		for ctx := f.t.Context(); ctx.Err() == nil; <-time.After(farRoundTrip / 7) {
			c.Produce(ctx, &kgo.Record{Topic: topic}, nil)
		}
	})
}

func (f *flock) committerOf(group string) func() {
	c := f.client()
	f.t.Cleanup(c.Close)
	return func() { f.commitOffset(c, group, "a", 0) }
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
	commits := func(f *txnFlock) []func() { return []func(){f.committerOf("g")} }
	for name, test := range map[string]struct {
		pushes bool
		steps  func(*txnFlock) []func()
	}{
		"commits":                {true, commits},
		"commits without pushes": {false, commits},
		"commits of three groups": {true, func(f *txnFlock) []func() {
			return []func(){f.committerOf("g"), f.committerOf("h"), f.committerOf("i")}
		}},
		"large batches": {true, func(f *txnFlock) []func() { return []func(){f.writerOf("a", 300_000)} }},
		"a partition that is never idle": {true, func(f *txnFlock) []func() {
			f.keepWriting("a")
			return []func(){f.writerOf("a", 100)}
		}},
		"a compacted topic beside large batches": {true, func(f *txnFlock) []func() {
			r, err := kadm.NewClient(f.admin).AlterTopicConfigs(f.t.Context(), set("cleanup.policy", "compact"), "a")
			if err != nil || r[0].Err != nil {
				f.t.Fatal(r, err)
			}
			return []func(){f.writerOf("a", 100), f.writerOf("b", 300_000)}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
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
	inBothVersions(t, func(t *testing.T, version int) {
		const batches = 3
		f := startDistantFlock(t, version)
		f.produce(f.admin, "a", 0, 0, 30)
		s := f.copier()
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
		remote, coordinator := 0, f.leader(f.admin, "__transaction_state", 0)
		for _, topic := range []string{"b", "__consumer_offsets"} {
			if f.leader(f.admin, topic, 0) != coordinator {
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
func (f *flock) mostInARoundTrip(b *box, topic string, records int) float64 {
	f.t.Helper()
	most, had := 0, int(f.status(b, topic).LogEnd)
	for began := time.Now(); had < records; {
		<-time.After(farRoundTrip - time.Millisecond)
		has := int(f.status(b, topic).LogEnd)
		most, had = max(most, has-had), has
		if time.Since(began) > time.Minute {
			f.t.Fatalf("broker %d has %d of %d records", b.id, had, records)
		}
	}
	return float64(most) * largeValue / (1 << 20)
}

// writeBacklog writes records of largeValue bytes.
func (f *flock) writeBacklog(topic string, records int) {
	write := f.writerOf(topic, largeValue)
	for range records {
		write()
	}
}

func TestDistance_APartitionCatchesUpInLargeSteps(t *testing.T) {
	for limit, want := range map[string][2]float64{"0": {8, 9}, "2097152": {1, 2}, "16777216": {15, 16}} {
		t.Run("replica.fetch.max.bytes="+limit, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				const records = 55
				f := startDistantFlock(t, 2, "replica.fetch.max.bytes", limit)
				f.createOn(f.admin, "history", 1, "1", 1)
				f.writeBacklog("history", records)
				f.move(kadm.NewClient(f.admin), "history", 1, 3)
				got := f.mostInARoundTrip(f.boxes[2], "history", records)
				if t.Logf("%.1f MiB in a round trip", got); got < want[0] || got > want[1] {
					t.Errorf("want %v to %v", want[0], want[1])
				}
			})
		})
	}
}

// On this link, the largest response would take longer than a fetch may.
func TestDistance_APartitionCatchesUpOverASlowLink(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const records = 25
		f := startDistantFlock(t, 2)
		f.createOn(f.admin, "history", 1, "1", 1)
		f.writeBacklog("history", records)
		f.linkBothWays(f.boxes[0], f.boxes[2], vnet.Link{Latency: farRoundTrip / 2, Bandwidth: 600_000})
		f.move(kadm.NewClient(f.admin), "history", 1, 3)
		f.within(45*time.Second, "broker 3 has every record", func() bool { return f.status(f.boxes[2], "history").LogEnd == records })
	})
}

func TestDistance_AMirrorCatchesUpInLargeSteps(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const records = 30
		s := newSites(t, 1, 1)
		s.here.doors = true
		s.here.linkBothWays(s.here.boxes[0], s.there.boxes[0], distantLink(farRoundTrip))
		s.there.begin()
		s.here.begin()
		s.topic("history", 1)
		s.there.writeBacklog("history", records)
		s.mirror("history")
		got := s.here.mostInARoundTrip(s.here.boxes[0], "history", records)
		if t.Logf("%.1f MiB in a round trip", got); got < 8 {
			t.Error("want 8")
		}
	})
}

// Two partitions in one fetch session wait for each other's responses, and in two sessions they do not.
func TestDistance_TheNumberOfFetchersChangesWhileBrokersRun(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startDistantFlock(t, 2, "num.replica.fetchers", "1", "replica.push.enable", "false")
		a, b := f.writerOf("a", 100), f.writerOf("b", 100)
		for _, sessions := range []string{"2", "1", "16"} {
			f.setForAll(f.admin, "num.replica.fetchers", sessions)
			<-time.After(2 * time.Second)
			if got := roundTripsOf(a, b); (got > 1.15) != (sessions == "1") {
				t.Errorf("with %s sessions, a write takes %.2f round trips", sessions, got)
			}
		}
	})
}
