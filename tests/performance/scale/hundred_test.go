//go:build rig

package scale_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/flock"
	"holdfast/tests/harness/sizetest"
)

var (
	hundredPartitions = flag.Int("partitions", 0, "of the 100 brokers; 0: by the size of the run")
	hundredRealTime   = flag.Bool("realtime", false, "the 100 brokers go by the real clock, which takes a core for each 50 or so")
)

const (
	hundredBrokers = 100
	hundredRacks   = 3
	hundredWidth   = 1000 // partitions per topic
)

// hundred is a cluster of 100 real brokers in one process, with in-memory disks and network.
type hundred struct {
	t        *testing.T
	machines []*flock.Machine
	client   *kgo.Client
	topics   []string
	// acknowledged has the value of each acknowledged record, by topic, partition and offset.
	acknowledged map[recordPlace]string
}

type recordPlace struct {
	topic     string
	partition int32
	offset    int64
}

// A hundred brokers form a cluster, lose the controller's rack to a power cut, get it back, and return to their
// preferred leaders. Work takes no time under the fake clock, so only -realtime shows that this work deposes no
// controller.
func TestHundredBrokersOutliveARack(t *testing.T) {
	if *hundredRealTime {
		logDelays(t)
		outliveRack(t)
		return
	}
	synctest.Test(t, outliveRack)
}

func outliveRack(t *testing.T) {
	h, partitions := startHundred(t), *hundredPartitions
	if partitions == 0 {
		partitions = sizetest.Pick(2000, 20_000)
	}
	h.create(partitions)
	h.await("they have formed", time.Minute, func(s hundredState) bool {
		return s.brokers == hundredBrokers &&
			s.behind+s.notPreferred == 0
	})
	h.write("before")
	controller, epoch := h.controller()
	var rack []*flock.Machine
	for i := int(controller-1) % hundredRacks; i < hundredBrokers; i += hundredRacks {
		h.machines[i].PowerCut(uint64(i))
		rack = append(rack, h.machines[i])
	}
	h.await("the others lead", time.Minute, func(s hundredState) bool { return s.brokers == hundredBrokers-len(rack) && s.leaderless == 0 })
	h.write("meanwhile")
	_, elected := h.controller()
	h.bringBack(rack)
	h.await("the rack is in sync", 5*time.Minute, func(s hundredState) bool { return s.brokers == hundredBrokers && s.behind == 0 })
	h.await("the leaders are even", 5*time.Minute, func(s hundredState) bool { return s.behind+s.notPreferred == 0 })
	h.write("after")
	if _, last := h.controller(); last != elected {
		t.Errorf("the controller's epoch was %d before the power cut, %d after it, and is %d", epoch, elected, last)
	}
	h.readBack()
}

func startHundred(t *testing.T) *hundred {
	h, world := &hundred{t: t, acknowledged: map[recordPlace]string{}}, env.NewTest(1)
	secret, seeds := auth.NewSecret(world.Rand), []string{"broker1:9092", "broker2:9092", "broker3:9092"}
	for n := 1; n <= hundredBrokers; n++ {
		host := fmt.Sprint("broker", n)
		sources := config.Sources{Hostname: host}
		for key, value := range map[string]string{"node.id": fmt.Sprint(n), "listeners": "PLAINTEXT://" + host + ":9092",
			"admin.listen": "",
			"broker.rack":  fmt.Sprint("rack", n%hundredRacks),
			"bootstrap":    strings.Join(slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(seeds), host+":9092")))), ",")} {
			sources.Flags = append(sources.Flags, config.Setting{Key: key, Value: value})
		}
		settings, _, err := config.Load(sources)
		h.must(err)
		h.machines = append(h.machines, &flock.Machine{Host: host, Ground: world.Host(host, uint64(n)),
			Options: node.Options{Config: settings, DataDir: "/data", Version: "test", Secret: secret,
				Log: slog.New(quorumLines{slog.NewTextHandler(os.Stderr, nil)}).With("host", host)}})
	}
	t.Cleanup(func() { // Kill all brokers at once, or the survivors would use up the CPUs trying to reach the dead ones.
		var kills sync.WaitGroup
		for _, m := range h.machines {
			kills.Go(func() { m.Kill(1) })
		}
		kills.Wait()
	})
	for _, some := range [][]*flock.Machine{h.machines[:len(seeds)], h.machines[len(seeds):]} {
		for _, m := range some {
			m.Start()
		}
		for _, m := range some {
			h.awaitStart(m)
		}
	}
	var err error
	h.client, err = kgo.NewClient(append(flock.Seeds(world.Host("client", 0).Net, seeds), kgo.DisableClientMetrics(), kgo.ConsumeTopics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(time.Second), kgo.RequestTimeoutOverhead(time.Minute),
		kgo.UnknownTopicRetries(-1))...) // On the real clock, the last broker learns of a topic seconds after the first.
	h.must(err)
	t.Cleanup(h.client.Close)
	return h
}

func (h *hundred) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *hundred) awaitStart(m *flock.Machine) {
	_, err := m.Node()
	for began := time.Now(); errors.Is(err, flock.ErrStarting) && time.Since(began) < 5*time.Minute; _, err = m.Node() {
		<-time.After(100 * time.Millisecond)
	}
	h.must(err)
}

// bringBack restarts the rack's brokers, a few at a time on the real clock. Starting all at once starves every
// goroutine of the process for up to two seconds, so that the voters lose contact.
func (h *hundred) bringBack(rack []*flock.Machine) {
	atOnce := len(rack)
	if *hundredRealTime {
		atOnce = runtime.GOMAXPROCS(0)
	}
	for some := range slices.Chunk(rack, atOnce) {
		for _, m := range some {
			m.Start()
		}
		for _, m := range some {
			h.awaitStart(m)
		}
	}
}

// create creates the topics one at a time, because all brokers open their logs on the CPUs of one machine.
func (h *hundred) create(partitions int) {
	admin := kadm.NewClient(h.client)
	admin.SetTimeoutMillis(120_000)
	for n := range partitions / hundredWidth {
		h.topics = append(h.topics, fmt.Sprint("topic-", n))
		_, err := admin.CreateTopic(h.t.Context(), hundredWidth, 3, nil, h.topics[n])
		h.must(err)
	}
}

// hundredState counts the brokers, and the partitions that have no leader, an incomplete ISR, or a leader other
// than the preferred one.
type hundredState struct{ brokers, leaderless, behind, notPreferred int }

func (h *hundred) state() (s hundredState, _ error) {
	ctx, cancel := context.WithTimeout(h.t.Context(), 20*time.Second)
	defer cancel()
	told, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, h.client)
	if err != nil {
		return s, err
	}
	if s.brokers = len(told.Brokers); len(told.Topics) < len(h.topics) {
		return s, fmt.Errorf("a broker knows %d of %d topics", len(told.Topics), len(h.topics))
	}
	for _, topic := range told.Topics {
		for _, p := range topic.Partitions {
			switch {
			case p.Leader < 0:
				s.leaderless++
				s.behind++
			case len(p.ISR) < len(p.Replicas):
				s.behind++
			case p.Leader != p.Replicas[0]:
				s.notPreferred++
			}
		}
	}
	return s, nil
}

func (h *hundred) await(what string, limit time.Duration, is func(hundredState) bool) {
	h.t.Helper()
	began := time.Now()
	s, err := h.state()
	for ; err != nil || !is(s); s, err = h.state() {
		if time.Since(began) > limit {
			h.t.Fatalf("after %v, not yet: %s. %+v, %v", limit, what, s, err)
		}
		<-time.After(2 * time.Second)
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	h.t.Logf("%s after %v; the process has %d MiB", what, time.Since(began).Round(time.Second), memory.Sys>>20)
}

func (h *hundred) controller() (id, epoch int32) {
	q := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic,
		Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}}
	told, err := q.RequestWith(h.t.Context(), h.client)
	h.must(err)
	p := told.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		h.t.Fatalf("describe the quorum: %v", kafka.ErrorCode(p.ErrorCode))
	}
	return p.LeaderID, p.LeaderEpoch
}

// write produces a record to each partition of the first and the last topic.
func (h *hundred) write(value string) {
	ctx, cancel := context.WithTimeout(h.t.Context(), 2*time.Minute)
	defer cancel()
	var records []*kgo.Record
	for _, topic := range h.written() {
		for p := range int32(hundredWidth) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)})
		}
	}
	h.must(h.client.ProduceSync(ctx, records...).FirstErr())
	for _, r := range records {
		h.acknowledged[recordPlace{r.Topic, r.Partition, r.Offset}] = value
	}
	if len(h.acknowledged)%len(records) != 0 {
		h.t.Fatal("an offset was acknowledged twice")
	}
}

func (h *hundred) written() []string {
	return slices.Compact([]string{h.topics[0], h.topics[len(h.topics)-1]})
}

func (h *hundred) readBack() {
	ctx, cancel := context.WithTimeout(h.t.Context(), 2*time.Minute)
	defer cancel()
	all := len(h.acknowledged)
	h.client.AddConsumeTopics(h.written()...)
	for len(h.acknowledged) > 0 && ctx.Err() == nil {
		for r := range h.client.PollFetches(ctx).RecordsAll() {
			at := recordPlace{r.Topic, r.Partition, r.Offset}
			if h.acknowledged[at] != string(r.Value) {
				h.t.Fatalf("%+v has %q, and %q was acknowledged", at, r.Value, h.acknowledged[at])
			}
			delete(h.acknowledged, at)
		}
	}
	if len(h.acknowledged) > 0 || all != 3*len(h.written())*hundredWidth {
		h.t.Errorf("%d of %d records are lost", len(h.acknowledged), all)
	}
}
