//go:build rig

package queues_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/queues"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	group, topic, letters = "workers", "jobs", "dlq.jobs"
	partitions            = 6
	waitTimeout           = time.Minute
)

// accidents are the faults, used round-robin. A slow disk needs FUSE, which only a full run requires.
var accidents = []func(*stage){(*stage).killBroker, (*stage).cutPowerOfOne, (*stage).cutPowerOfAll,
	sizetest.Pick((*stage).killBroker, (*stage).slowDisk)}

// disk is a *rig.Volume in a full run, and a *rig.Disk otherwise.
type disk interface {
	Path() string
	Cut() error
	Restore() error
}

func newDisk(t *testing.T) disk {
	const mib = 3 << 10
	if rig.Full() {
		return rig.NewVolume(t, mib)
	}
	return rig.NewDisk(t, mib)
}

// Despite kills and power cuts, every record must be accepted or reach the dead letter topic, and no record may be
// delivered again after its accept was confirmed.
func TestNoJobIsLost(t *testing.T) {
	rounds, seed, began := rig.Rounds(t, 3, 20), rig.Seed(t), time.Now()
	s := newStage(t, seed)
	for round := range rounds {
		s.round(sizetest.Pick(4_000, 50_000), round%2 == 0, accidents[round%len(accidents)])
	}
	h := s.finish()
	v := h.Judge()
	for _, found := range [][]string{v.Unaccounted, v.Again, v.Other} {
		if len(found) > 0 {
			t.Errorf("%d findings, such as:\n%s", len(found), strings.Join(found[:min(len(found), 5)], "\n"))
		}
	}
	if v.Confirmed < int64(len(h.Records))/2 || v.DeadLettered == 0 || s.crew.poisoned.Load() == 0 {
		t.Errorf("the run shows too little: %d jobs confirmed as accepted, %d dead letters", v.Confirmed, v.DeadLettered)
	}
	what := "a share group on three brokers under kills of workers and brokers" + sizetest.Pick("", ", slow disks") + " and power cuts"
	rig.Record(t, rig.Result{What: what + ": every job is accepted or in the dead letter topic, none comes again after its confirmation",
		Seed: seed, Rounds: rounds, Sent: int64(len(h.Records)), Acknowledged: v.Confirmed, Lost: int64(len(v.Unaccounted)),
		Duplicated: int64(len(v.Again)), Other: int64(len(v.Other)), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("share consumers received %d deliveries, of which %d were already accepted jobs that a former "+
			"leader delivered again; %d dead letters; %d acceptances whose answer was "+
			"lost; %d workers killed, %d died of poison", v.Deliveries, v.ByDeposed, v.DeadLettered, v.Unconfirmed, s.crew.killed.Load(),
			s.crew.poisoned.Load())})
}

// stage holds the brokers, the share consumers and the producer of a run.
type stage struct {
	*cluster.Cluster
	t      *testing.T
	dice   *rand.Rand
	disks  []disk
	client *kgo.Client
	crew   *crew
	made   int // number of records produced

	mu   sync.Mutex
	jobs map[queues.RecordID]string
}

func newStage(t *testing.T, seed uint64) *stage {
	s := &stage{t: t, dice: rand.New(rand.NewPCG(seed, 1)), jobs: map[queues.RecordID]string{}}
	var roots []string
	for range 3 {
		v := newDisk(t)
		s.disks, roots = append(s.disks, v), append(roots, v.Path())
	}
	s.Cluster = cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Roots: roots, Set: []string{"offsets.topic.num.partitions=4",
		"group.share.heartbeat.interval.ms=500", "group.share.session.timeout.ms=10000", "group.share.record.lock.duration.ms=5000"}})
	s.must(s.CreateTopics(rig.Topic{Name: topic, Partitions: partitions, Replicas: 3},
		rig.Topic{Name: letters, Partitions: 2, Replicas: 3, Configs: map[string]string{config.DeadLettersKey: "true"}}))
	s.client = rig.NewClient(t, s.Addr(), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	s.must(s.Await(rig.Limit(waitTimeout), s.configure))
	s.crew = startCrew(t, s.Addr())
	return s
}

func (s *stage) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// configure sets the share group's configs, and returns an error until every broker has them.
func (s *stage) configure(ctx context.Context) error {
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: config.ShareResetKey, Value: new("earliest")},
			{Name: config.DeadLetterTopicKey, Value: new(letters)}}}}
	altered, err := alter.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		ConfigNames: []string{config.DeadLetterTopicKey}}}
	for _, n := range s.Nodes {
		described, err := describe.RequestWith(ctx, s.client.Broker(int(n.ID)))
		if err != nil {
			return err
		}
		if got := described.Resources[0].Configs; len(got) != 1 || got[0].Value == nil || *got[0].Value != letters {
			return fmt.Errorf("broker %d lacks the group's settings: %v", n.ID, kerr.ErrorForCode(altered.Resources[0].ErrorCode))
		}
	}
	return nil
}

// round injects a fault while records are produced and accepted.
func (s *stage) round(jobs int, withPoison bool, accident func(*stage)) {
	before, isProduced := s.crew.Accepted(), make(chan error, 1)
	go func() { isProduced <- s.produce(jobs, withPoison) }()
	s.must(s.Await(rig.Limit(waitTimeout), func(context.Context) error {
		if s.crew.Accepted() < before+int64(jobs/10) {
			return errors.New("the workers accept no jobs")
		}
		return nil
	}))
	s.crew.killOne()
	s.pauseUpTo(200 * time.Millisecond)
	accident(s)
	s.crew.killOne()
	s.must(s.Start())
	s.must(<-isProduced)
}

func (s *stage) pauseUpTo(d time.Duration) { time.Sleep(time.Duration(s.dice.Int64N(int64(d)))) }

// produce sends the records in steps, spread over roughly the duration of a fault.
func (s *stage) produce(jobs int, withPoison bool) (failed error) {
	const steps = 100
	ctx, cancel := context.WithTimeout(s.t.Context(), rig.Limit(waitTimeout))
	defer cancel()
	var answers sync.WaitGroup
	for i := range jobs {
		kind := plain
		switch s.made++; {
		case withPoison && i == jobs/5:
			kind = poisoned
		case s.made%997 == 0:
			kind = bad
		case s.made%199 == 0:
			kind = flaky
		}
		answers.Add(1)
		s.client.Produce(ctx, kgo.StringRecord(fmt.Sprint(kind, " job ", s.made)), func(r *kgo.Record, err error) {
			defer answers.Done()
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.jobs[queues.RecordID{Partition: r.Partition, Offset: r.Offset}] = string(r.Value); err != nil {
				failed = fmt.Errorf("%s is not written: %w", r.Value, err)
			}
		})
		if i%(jobs/steps) == 0 {
			time.Sleep(sizetest.Pick(time.Second, 4*time.Second) / steps)
		}
	}
	answers.Wait()
	return failed
}

func (s *stage) killBroker() {
	s.Nodes[s.dice.IntN(len(s.Nodes))].Kill()
	s.pauseUpTo(time.Second)
}

func (s *stage) slowDisk() {
	v := s.disks[s.dice.IntN(len(s.disks))].(*rig.Volume)
	s.must(v.Set(rig.Speed{Latency: time.Duration(20+s.dice.IntN(150)) * time.Millisecond}))
	time.Sleep(4 * time.Second)
	s.must(v.Set(rig.Speed{}))
}

func (s *stage) cutPowerOfOne() { s.cutPower(1) }
func (s *stage) cutPowerOfAll() { s.cutPower(len(s.Nodes)) }

// cutPower cuts the power of random brokers, which keep running for a moment without a disk.
func (s *stage) cutPower(machines int) {
	victims := s.dice.Perm(len(s.Nodes))[:machines]
	for _, i := range victims {
		s.must(s.disks[i].Cut())
	}
	s.pauseUpTo(200 * time.Millisecond)
	for _, i := range victims {
		s.Nodes[i].Kill()
	}
	for _, i := range victims {
		s.must(s.disks[i].Restore())
	}
}

// finish waits until the share group has finished every record, and returns the history of the run.
func (s *stage) finish() *queues.History {
	h := &queues.History{Records: s.jobs}
	if len(s.jobs) != s.made {
		s.t.Fatalf("%d jobs were acknowledged at %d offsets", s.made, len(s.jobs))
	}
	s.must(s.Await(rig.Limit(waitTimeout), func(ctx context.Context) (err error) {
		if h.Counts, err = s.counts(ctx); err == nil && h.Counts.Unfinished > 0 {
			err = fmt.Errorf("the group does not finish: %+v", h.Counts)
		}
		return err
	}))
	s.crew.stop()
	var err error
	h.Exchanges, err = s.crew.Exchanges()
	s.must(err)
	s.must(s.Await(rig.Limit(waitTimeout), func(ctx context.Context) (err error) {
		h.DeadLetters, err = s.readLetters(ctx)
		return err
	}))
	return h
}

// counts returns the share group's record counts. They come in a Holdfast-specific tagged field, which franz-go
// passes through.
func (s *stage) counts(ctx context.Context) (c queues.Counts, err error) {
	q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	q.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	shard := s.client.RequestSharded(ctx, q)[0]
	if shard.Err != nil {
		return c, shard.Err
	}
	var answer wire.DescribeShareGroupOffsetsResponse
	if err := answer.Decode(shard.Resp.AppendTo(nil), shard.Resp.GetVersion()); err != nil {
		return c, err
	}
	isUnknown := func(p wire.DescribeShareGroupOffsetsResponseGroupTopicPartition) bool { return !p.Queue.Known }
	topics := answer.Groups[0].Topics
	if len(topics) != 1 || len(topics[0].Partitions) != partitions || slices.ContainsFunc(topics[0].Partitions, isUnknown) {
		return c, fmt.Errorf("the group lacks figures: %+v", answer.Groups[0])
	}
	for _, p := range topics[0].Partitions {
		c.Unfinished += p.Queue.Lag()
		c.Accepted += p.Queue.Accepted
		c.DeadLetters += p.Queue.DeadLetters
		c.GivenUp += p.Queue.GivenUp
		c.Expired += p.Queue.Expired
	}
	return c, nil
}

func (s *stage) readLetters(ctx context.Context) (map[queues.RecordID]string, error) {
	ends, err := kadm.NewClient(s.client).ListEndOffsets(ctx, letters)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	left := int64(0)
	ends.Each(func(end kadm.ListedOffset) { left += end.Offset })
	reader, err := kgo.NewClient(rig.Options(s.Addr(), kgo.ConsumeTopics(letters))...)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	found := map[queues.RecordID]string{}
	for left > 0 && ctx.Err() == nil {
		for _, r := range reader.PollFetches(ctx).Records() {
			found[queues.RecordID{Partition: int32(numberIn(r, "partition")), Offset: numberIn(r, "offset")}] = string(r.Value)
			left--
		}
	}
	return found, ctx.Err()
}

// numberIn returns the number in a dead letter's header. It returns -1 if the header is missing, so that the
// original record counts as having no dead letter.
func numberIn(letter *kgo.Record, name string) int64 {
	for _, h := range letter.Headers {
		if n, err := strconv.ParseInt(string(h.Value), 10, 64); err == nil && h.Key == "__dlq.errors."+name {
			return n
		}
	}
	return -1
}
