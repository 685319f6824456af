//go:build rig

package disks_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
)

func TestSlowDiskThatIsNotDemoted(t *testing.T) {
	t.Parallel()
	s := newStage(t, "a disk with a new journal takes 200 ms, and demotion is off", setting{set: []string{"slow.broker.ms=0"}})
	defer s.end()
	s.setSpeed(slow, s.sick)
	s.judge("p50", s.median(time.Minute), 700*time.Millisecond)
	s.nobodySaid(saysFenced, saysDemoted)
}

func TestLastReleaseReplaysRoundsOfSlowDisks(t *testing.T) {
	t.Parallel()
	before := rig.BinaryOf(t, rig.LastRelease)
	s := newStage(t, "the last release starts after a power cut of three slow disks", setting{binary: before})
	defer s.end()
	large := rig.Topic{Name: "large", Partitions: 3, Replicas: 3}
	s.must(s.CreateTopics(large))
	for _, n := range s.Nodes {
		s.must(n.Stop(waitTimeout))
		n.Place.Binary = ""
		s.must(n.Start())
	}
	s.setSpeed(rig.Speed{Latency: 30 * time.Millisecond}, s.Nodes...)
	load := s.flood(rig.WriterSpec{Topics: []rig.Topic{large}, SizeMin: 500_000, Window: 1})
	time.Sleep(5 * time.Second)
	for _, v := range s.volumes {
		s.must(v.Cut())
	}
	s.setSpeed(rig.Speed{}, s.Nodes...)
	s.must(cluster.KillAll(s.Cluster, nil))
	found := false
	for i, n := range s.Nodes {
		s.must(s.volumes[i].Restore())
		live, err := journal.Read(vfs.OS{}, n.Place.DataDir+"/holdfast.journal")
		s.must(err)
		found = found || slices.ContainsFunc(live.Entries, func(e journal.Entry) bool { return len(e.Payload) >= 500_000 })
		n.Place.Binary = before
	}
	if !found {
		t.Error("no journal has a large batch to replay")
	}
	s.must(s.Start())
	s.must(load.Pause(waitTimeout))
	s.healthy()
}

// This test compares latencies of milliseconds, so it does not run in parallel with others.
func TestSlowBrokerIsDemoted(t *testing.T) {
	for part, slowDown := range map[string]func(*stage){"disk": (*stage).slowDown, "link": (*stage).delayLinks} {
		for _, r := range []role{controller, leader, follower} {
			t.Run(part+"/"+string(r), func(t *testing.T) {
				runInProduction(t, fmt.Sprintf("the %s of a %s is slow", part, r), r, func(s *stage) {
					usual := s.median(3 * time.Second)
					slowDown(s)
					s.must(s.load.Pause(waitTimeout))
					s.load.Resume()
					s.judge(fmt.Sprintf("p50 %.2g s before, then", usual.Seconds()), s.settledMedian(usual*3/2), usual*3/2)
					s.healthNames("is demoted", s.sick)
					s.nobodySaid(saysFenced)
				})
			})
		}
	}
}

// settledMedian measures the median latency up to three times, until the result is at most `target`. On a shared
// machine, a single sample of a few seconds can be twice as high as the next. A write that still waits for the slow
// broker takes at least 200 ms in every sample.
func (s *stage) settledMedian(target time.Duration) (took time.Duration) {
	s.t.Helper()
	for range 3 {
		if took = s.median(3 * time.Second); took <= target {
			break
		}
		s.t.Logf("the median latency is %v, which is above %v", took, target)
	}
	return took
}

// slowDown slows the chosen broker's disk, and waits for its demotion.
func (s *stage) slowDown() {
	s.t.Helper()
	s.setSpeed(slow, s.sick)
	s.awaitDemotion()
}

// delayLinks adds 200 ms to the round trips between the chosen broker and the others, and waits for its demotion.
func (s *stage) delayLinks() {
	s.t.Helper()
	for _, other := range s.Others(s.sick.ID) {
		s.production.Link(s.sick.ID, other.ID).SetRoundTrip(production.BetweenZones + slow.Latency)
	}
	s.awaitDemotion()
}

// awaitDemotion waits until the chosen broker is demoted and out of the steady topic's ISRs.
func (s *stage) awaitDemotion() {
	s.t.Helper()
	began := time.Now()
	s.must(s.Await(waitTimeout, func(context.Context) error {
		if len(s.said(saysDemoted, fmt.Sprint("broker=", s.sick.ID))) == 0 {
			return fmt.Errorf("broker %d is not demoted", s.sick.ID)
		}
		return nil
	}))
	s.judge("demoted after", time.Since(began), 15*time.Second)
	for p := range steady.Partitions {
		_, err := s.WaitPartition(waitTimeout, kafka.TopicPartition{Topic: steady.Name, Partition: kafka.PartitionIndex(p)},
			"an ISR without the demoted broker", func(p cluster.Partition) bool { return !p.Has(s.sick.ID) }, s.Others(s.sick.ID)...)
		s.must(err)
	}
}

func TestSecondBrokerDiesBesideADemotedOne(t *testing.T) {
	t.Parallel()
	for _, r := range []role{leader, controller} {
		t.Run(string(r), func(t *testing.T) {
			s := newStage(t, "a broker is demoted, and then a "+string(r)+" is killed", setting{})
			defer s.end()
			s.slowDown()
			time.Sleep(3 * time.Second)
			dies, err := s.Controller(s.within(waitTimeout))
			s.must(err)
			if r == leader {
				dies = s.Others(dies, s.sick.ID)[0].ID
			}
			s.Node(dies).Kill()
			began := time.Now()
			s.newClientsWrite()
			s.must(s.load.Pause(waitTimeout))
			t.Logf("the steady load has all its answers after %v", time.Since(began))
		})
	}
}

func TestAllRestartBesideADemotedOne(t *testing.T) {
	t.Parallel()
	s := newStage(t, "a broker is demoted, and then all restart in turn", setting{})
	defer s.end()
	s.slowDown()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var answers tally
	var writers sync.WaitGroup
	for _, n := range s.Nodes {
		// This protocol version addresses topics by name.
		cl := rig.NewClient(t, n.Place.Addr, kgo.MaxVersions(kversion.V3_0_0()))
		writers.Go(func() { answers.write(ctx, cl.SeedBrokers()[0]) })
	}
	sound := s.Others(s.sick.ID)
	for _, n := range []*cluster.Node{sound[0], s.sick, sound[1]} {
		s.must(n.Stop(waitTimeout))
		s.must(n.Launch())
		s.must(rig.WaitReady(rig.Holdfast{}, n.Place, n.Process(), waitTimeout))
	}
	stop()
	writers.Wait()
	if answers.refused.Load() > 0 || answers.taken.Load() == 0 {
		t.Errorf("%d writes were refused for min ISR, and %d taken", answers.refused.Load(), answers.taken.Load())
	}
}

// tally counts the produce responses that a producer would hide by retrying.
type tally struct{ taken, refused atomic.Int64 }

// write repeatedly sends the broker a produce request with one record for every partition of the topic `trials`.
func (a *tally) write(ctx context.Context, broker *kgo.Broker) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		b := record.NewBuilder(record.Options{})
		b.Append(kafka.Timestamp(time.Now().UnixMilli()), nil, []byte("trial"))
		batch, err := b.Build(nil)
		if err != nil {
			return // No write is then accepted, which fails the test.
		}
		topic := kmsg.ProduceRequestTopic{Topic: trials.Name}
		for p := range trials.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
		}
		request := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{topic}}
		answer, err := request.RequestWith(ctx, broker)
		if err != nil {
			continue // The broker is down.
		}
		for _, p := range answer.Topics[0].Partitions {
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case err == nil:
				a.taken.Add(1)
			case errors.Is(err, kerr.NotEnoughReplicas), errors.Is(err, kerr.NotEnoughReplicasAfterAppend):
				a.refused.Add(1)
			}
		}
	}
}

func TestDemotedBrokerRecovers(t *testing.T) {
	t.Parallel()
	runInProduction(t, "the disk of a demoted broker recovers", leader, func(s *stage) {
		s.slowDown()
		s.setSpeed(rig.CloudVolume, s.sick)
		began := time.Now()
		s.healthy()
		s.must(s.WaitISR(waitTimeout, steady.Name, trials.Name))
		s.judge("in every ISR after", time.Since(began), 90*time.Second)
	})
}
