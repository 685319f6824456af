package cluster_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

// latencyRig is a cluster whose fsyncs take a millisecond. Broker 1 leads the topic "orders", and 2 and 3 follow.
type latencyRig struct {
	*brokertest.Cluster
	client *kgo.Client
}

func withLatencyRig(t *testing.T, o brokertest.Options, test func(latencyRig)) {
	brokertest.Bubble(t, func(t *testing.T) {
		o.Seed, o.AdminListeners = 43, true
		f := brokertest.New(t, o)
		f.World.Network.SetUsualLink(vnet.Link{Latency: 200 * time.Microsecond})
		f.StartAll()
		r := latencyRig{f, f.Client(kgo.ProducerLinger(0), kgo.ClientID("loader"), kgo.ProducerBatchCompression(kgo.NoCompression()))}
		f.CreateOn(r.client, "orders", 1, "2", 1, 2, 3)
		f.Produce(r.client, "orders", 0, 0, 1)
		for _, b := range f.Brokers {
			b.SlowDisk(time.Millisecond)
		}
		test(r)
	})
}

// stutter delays every twentieth fsync of the broker by 400 ms.
func stutter(b *brokertest.Broker) {
	var fsyncs atomic.Int64
	b.DelayDisk(func() time.Duration {
		if fsyncs.Add(1)%20 == 0 {
			return 401 * time.Millisecond
		}
		return time.Millisecond
	})
}

// produceP99 writes records one by one, and returns the 99th percentile of the waits for their acknowledgements.
func (r latencyRig) produceP99(c *kgo.Client, records, size int) time.Duration {
	var waits []time.Duration
	for range records {
		began := time.Now()
		if err := c.ProduceSync(r.T.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr(); err != nil {
			r.T.Errorf("produce: %v, want no error", err)
		}
		waits = append(waits, time.Since(began))
	}
	slices.Sort(waits)
	return waits[(99*records+99)/100-1]
}

// p99s returns, for each series of all brokers, the upper bound of the bucket that has the 99th percentile. The keys are
// like "fsync broker=1". A series without samples is left out. If several brokers have a key, the highest bound counts.
func (r latencyRig) p99s() map[string]float64 {
	all := map[string]float64{}
	for _, b := range r.Brokers {
		families := b.MetricFamilies()
		for _, name := range []string{"request", "fsync", "follower_wait"} {
			for _, m := range families["holdfast_"+name+"_seconds"].GetMetric() {
				key := name
				for _, l := range m.GetLabel() {
					key += fmt.Sprintf(" %s=%s", l.GetName(), l.GetValue())
				}
				if m.GetHistogram().GetSampleCount() > 0 {
					all[key] = max(all[key], p99Bound(m.GetHistogram()))
				}
			}
		}
	}
	return all
}

func p99Bound(h *dto.Histogram) float64 {
	for _, b := range h.GetBucket() {
		if 100*b.GetCumulativeCount() >= 99*h.GetSampleCount() {
			return b.GetUpperBound()
		}
	}
	return math.Inf(1)
}

// wantSlow checks which series have a 99th percentile above 50 ms.
func (r latencyRig) wantSlow(want ...string) {
	r.T.Helper()
	slow := r.p99s()
	maps.DeleteFunc(slow, func(_ string, p99 float64) bool { return p99 <= 0.05 })
	if got := slices.Sorted(maps.Keys(slow)); !slices.Equal(got, want) {
		r.T.Errorf("slow series = %v, want %q", slow, want)
	}
}

func TestLatency_NamesTheSlowBroker(t *testing.T) {
	const produce = "request api=Produce"
	faults := map[string]struct {
		inject func(latencyRig)
		want   []string
	}{
		"none": {func(latencyRig) {}, nil},
		"follower disk": {func(r latencyRig) { stutter(r.Brokers[2]) },
			[]string{"follower_wait follower=3 leader=1", "fsync broker=3", produce}},
		"leader disk": {func(r latencyRig) { stutter(r.Brokers[0]) }, []string{"fsync broker=1", produce}},
		"follower link": {func(r latencyRig) { slowLink(r.Brokers[2], 100*time.Millisecond) },
			[]string{"follower_wait follower=3 leader=1", produce}},
	}
	loads := map[string]struct {
		pushes        string
		records, size int
	}{"pushed": {"true", 200, 100}, "fetched": {"false", 200, 100}, "large": {"true", 60, 300_000}}
	for faultName, fault := range faults {
		for loadName, load := range loads {
			t.Run(faultName+" "+loadName, func(t *testing.T) {
				o := brokertest.Options{Brokers: 3, Settings: []string{"replica.push.enable", load.pushes, "slow.broker.ms", "0"}}
				withLatencyRig(t, o, func(r latencyRig) {
					fault.inject(r)
					own := r.produceP99(r.client, load.records, load.size).Seconds()
					r.wantSlow(fault.want...)
					// The producer's own time includes the network, so it may be in the next bucket.
					if bound := r.p99s()[produce]; own <= bound/2 || own > 2*bound {
						r.T.Errorf("exported p99 <= %v s, want it within a bucket of the producer's %v s", bound, own)
					}
					if isPushed := pushedTo(r.Cluster, r.Brokers[1]) > 1000; isPushed != (loadName == "pushed") {
						r.T.Errorf("records were pushed: %v, want %v", isPushed, !isPushed)
					}
				})
			})
		}
	}
}

// With several producers, there is always a write under way, and the fsyncs of the brokers are not in step.
func TestLatency_NamesTheSlowFollowerOfOverlappingWrites(t *testing.T) {
	withLatencyRig(t, brokertest.Options{Brokers: 3}, func(r latencyRig) {
		stutter(r.Brokers[2])
		var producers sync.WaitGroup
		for range 8 {
			c := r.Client(kgo.ProducerLinger(0))
			producers.Go(func() { r.produceP99(c, 100, 100) })
			<-time.After(300 * time.Microsecond)
		}
		producers.Wait()
		r.wantSlow("follower_wait follower=3 leader=1", "fsync broker=3", "request api=Produce")
	})
}

func TestLatency_ThrottlingIsCountedApart(t *testing.T) {
	withLatencyRig(t, brokertest.Options{Brokers: 3}, func(r latencyRig) {
		r.WantPage(r.Brokers[0], "/metrics", 200, `holdfast_quota_wait_seconds_total{quota="producer_byte_rate"} 0`+"\n")
		_, err := kadm.NewClient(r.client).AlterClientQuotas(r.T.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("loader")}},
			Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10_000}}}})
		r.Must(err)
		<-time.After(time.Second)
		began := time.Now()
		r.produceP99(r.client, 50, 10_000)
		took, throttled := time.Since(began).Seconds(), 0.0
		for _, m := range r.Brokers[0].MetricFamilies()["holdfast_quota_wait_seconds_total"].GetMetric() {
			throttled += brokertest.ValueOf(m)
		}
		if took < 20 || math.Abs(throttled-took) > took/10 {
			r.T.Errorf("%v s are counted as throttled, want about the %v s that the producer took, and at least 20", throttled, took)
		}
		r.wantSlow()
	})
}

// The consumer's fetches wait for records, and its JoinGroup for the initial rebalance delay.
func TestLatency_LongPollsAreNotSlow(t *testing.T) {
	withLatencyRig(t, brokertest.Options{Brokers: 3, Settings: []string{"offsets.topic.num.partitions", "1",
		"group.initial.rebalance.delay.ms", "3000"}}, func(r latencyRig) {
		c := r.Client(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"))
		r.Must(c.PollFetches(r.T.Context()).Err())
		r.Must(c.CommitUncommittedOffsets(r.T.Context()))
		<-time.After(5 * time.Second)
		r.wantSlow()
		for _, api := range []string{"Fetch", "OffsetCommit", "other"} {
			if r.p99s()["request api="+api] == 0 {
				r.T.Errorf("no request is timed as %s, want some", api)
			}
		}
	})
}

func TestLatency_SeriesOfARemovedBrokerEnd(t *testing.T) {
	withLatencyRig(t, brokertest.Options{Brokers: 4}, func(r latencyRig) {
		wantSeries := func(want bool) {
			r.T.Helper()
			_, page := r.Brokers[0].Get("/metrics")
			if got := strings.Contains(page, `follower="3"`); got != want {
				r.T.Errorf("broker 1 has series of follower 3: %v, want %v", got, want)
			}
		}
		r.Reassign(kadm.NewClient(r.client), "orders", 1, 2)
		<-time.After(10 * time.Second)
		r.Must(r.Brokers[2].Stop())
		<-time.After(10 * time.Second)
		wantSeries(true)
		answer := brokertest.Request[*kmsg.UnregisterBrokerResponse](r.T, r.client, &kmsg.UnregisterBrokerRequest{BrokerID: 3})
		if answer.ErrorCode != 0 {
			r.T.Fatalf("unregister: error code %d, want 0", answer.ErrorCode)
		}
		<-time.After(2 * report.TrafficStep)
		wantSeries(false)
	})
}
