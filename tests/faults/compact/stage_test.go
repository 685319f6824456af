//go:build rig

package compact_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/faults/compact"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// waitTimeout is the limit for any step that takes a second on an idle machine.
const waitTimeout = 90 * time.Second

// withoutPause is the setting that makes the log cleaner check for work almost continuously.
const withoutPause = "log.cleaner.backoff.ms=50"

// eager returns topics that roll segments several times a second and are compacted as soon as a segment is closed.
// In "table", tombstones are removed almost at once. In "lagged", tombstones and recent records are kept.
func eager() []rig.Topic {
	return []rig.Topic{
		{Name: "table", Partitions: 2, Replicas: 3, Configs: map[string]string{
			"cleanup.policy": "compact", "segment.bytes": "32768", "segment.ms": "200", "min.cleanable.dirty.ratio": "0.001",
			"delete.retention.ms": "200",
		}},
		{Name: "lagged", Partitions: 1, Replicas: 3, Configs: map[string]string{
			"cleanup.policy": "compact,delete", "segment.bytes": "32768", "min.cleanable.dirty.ratio": "0.001",
			"min.compaction.lag.ms": "5000",
		}},
	}
}

// writerProfiles returns writers that together produce about 1,200 records a second, singly and in batches, with
// every codec.
func writerProfiles() []compact.WriterProfile {
	return []compact.WriterProfile{
		{Codec: kgo.NoCompression(), Keys: 20, Size: 300, Burst: 1, Pace: 10 * time.Millisecond, Keep: 50},
		{Codec: kgo.NoCompression(), Keys: 100, Size: 600, Burst: 12, Pace: 30 * time.Millisecond, Keep: 20},
		{Codec: kgo.GzipCompression(), Keys: 30, Size: 200, Burst: 20, Pace: 150 * time.Millisecond, Keep: 30},
		{Codec: kgo.SnappyCompression(), Keys: 30, Size: 200, Burst: 20, Pace: 100 * time.Millisecond, Keep: 30},
		{Codec: kgo.Lz4Compression(), Keys: 5, Size: 200, Burst: 20, Pace: 100 * time.Millisecond, Keep: 30},
		{Codec: kgo.ZstdCompression(), Keys: 200, Size: 200, Burst: 20, Pace: 100 * time.Millisecond, Keep: 30},
	}
}

// stage is a cluster with compacted topics under load.
type stage struct {
	*cluster.Cluster
	t      *testing.T
	rng    *rand.Rand
	topics []rig.Topic
	load   *compact.Load
	disks  []*rig.Disk // disks has one simulated disk per broker. It is empty if the brokers use ordinary directories.
	found  tally
}

// newStage starts the brokers, on the simulated disks if any are given, and creates the topics.
func newStage(t *testing.T, o cluster.Options, disks []*rig.Disk, topics []rig.Topic) *stage {
	t.Helper()
	o.Dir = filepath.Join(rig.TempDir(t), "cluster")
	for _, d := range disks {
		o.Roots = append(o.Roots, d.Path())
	}
	s := &stage{Cluster: cluster.Run(t, o), t: t, topics: topics, disks: disks}
	if err := errors.Join(s.CreateTopics(topics...), s.WaitVoters(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *stage) write(seed uint64, habits ...compact.WriterProfile) {
	s.rng = rand.New(rand.NewPCG(seed, 1<<32))
	s.load = compact.StartLoad(s.t, s.Addr(), seed, s.topics, habits...)
}

// heal restarts the brokers that are down and waits until every replica is in sync.
func (s *stage) heal() error {
	if err := s.Start(); err != nil {
		return err
	}
	for _, t := range s.topics {
		if err := s.WaitISR(waitTimeout, t.Name); err != nil {
			return fmt.Errorf("in sync again: %w", err)
		}
	}
	return s.WaitVoters(waitTimeout)
}

// audit pauses the load, reads the topics as a client, stops the brokers and checks every replica's files. Its
// findings replace those of earlier audits, because all audits use the same ledger.
func (s *stage) audit() error {
	if err := s.load.Pause(waitTimeout); err != nil {
		return fmt.Errorf("%w\n%s", err, s.Tails(2000))
	}
	if err := s.heal(); err != nil {
		return err
	}
	for tp := range s.load.Ledgers {
		if err := s.load.Read(tp, waitTimeout); err != nil {
			return fmt.Errorf("%w\n%s", err, s.Tails(2000))
		}
	}
	if err := s.stopAll(); err != nil {
		return err
	}
	stopped := time.Now()
	s.found.Verdict, s.found.reads = s.load.Seen()
	s.found.acknowledged = s.load.Acks()
	for _, t := range s.topics {
		for p := range t.Partitions {
			limits := compact.Limits{
				Young:      stopped.Add(-millis(t, "min.compaction.lag.ms", 0)),
				Tombstones: stopped.Add(-millis(t, "delete.retention.ms", 24*time.Hour)),
			}
			if err := s.judge(kafka.TopicPartition{Topic: t.Name, Partition: kafka.PartitionIndex(p)}, limits); err != nil {
				return err
			}
		}
	}
	return s.each(s.check)
}

// judge checks the log of each replica of a partition. The compaction limit is the highest base offset of any
// replica's active segment, because a replica may have fetched data that another had already compacted.
func (s *stage) judge(tp kafka.TopicPartition, limits compact.Limits) error {
	var logs []compact.Log
	for _, n := range s.Nodes {
		log, err := compact.ReadLog(dirOf(n, tp))
		if err != nil {
			return err
		}
		logs, limits.Offset = append(logs, log), max(limits.Offset, int64(log.Active().Base))
	}
	for i, log := range logs {
		v := s.load.Ledgers[tp].Judge(log.Records(), limits)
		s.found.Add(fmt.Sprintf("%s on broker %d: ", tp, i+1), v)
	}
	return nil
}

func dirOf(n *cluster.Node, tp kafka.TopicPartition) string {
	return filepath.Join(n.Place.DataDir, fmt.Sprintf("%s-%d", tp.Topic, tp.Partition))
}

// millis returns a topic config in milliseconds as a duration, or `unset` if the topic does not set it.
func millis(t rig.Topic, name string, unset time.Duration) time.Duration {
	n, err := strconv.Atoi(t.Configs[name])
	if err != nil {
		return unset
	}
	return time.Duration(n) * time.Millisecond
}

// check runs `holdfast log check` on the data directory of a stopped broker.
func (s *stage) check(n *cluster.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if out, err := exec.CommandContext(ctx, rig.Binary(s.t), "log", "check", n.Place.DataDir).CombinedOutput(); err != nil {
		return fmt.Errorf("log check of broker %d: %w\n%s", n.ID, err, out)
	}
	return nil
}

// each calls `do` for all brokers concurrently.
func (s *stage) each(do func(*cluster.Node) error) error {
	errs := make([]error, len(s.Nodes))
	var group sync.WaitGroup
	for i, n := range s.Nodes {
		group.Go(func() { errs[i] = do(n) })
	}
	group.Wait()
	return errors.Join(errs...)
}

func (s *stage) stopAll() error {
	for _, n := range s.Nodes {
		s.count(n)
	}
	return s.each(func(n *cluster.Node) error { return n.Stop(waitTimeout) })
}

// count adds a broker's cleaner metrics to the totals. It is called before the broker's process ends.
func (s *stage) count(n *cluster.Node) {
	for name, sum := range map[string]*int64{
		"rounds": &s.found.rounds, "failed_receipts": &s.found.receipts, "removed_tombstones": &s.found.tombstones,
	} {
		value, err := rig.Metric(n.Place.Admin, "holdfast_cleaner_"+name+"_total")
		if err != nil {
			s.t.Error(err)
		}
		*sum += value
	}
}

// tally is the accumulated result of one or more clusters.
type tally struct {
	compact.Verdict
	acknowledged int64
	reads        int // complete reads of a partition by a client
	accidents    int
	midRound     int // midRound counts the brokers that died with the files of an unfinished cleaner run on disk.
	// These are sums of broker metrics: cleaner runs, failed receipts and removed tombstones.
	rounds, receipts, tombstones int64
}

func (a *tally) add(b tally) {
	a.Add("", b.Verdict)
	a.acknowledged, a.reads = a.acknowledged+b.acknowledged, a.reads+b.reads
	a.accidents, a.midRound = a.accidents+b.accidents, a.midRound+b.midRound
	a.rounds, a.receipts, a.tombstones = a.rounds+b.rounds, a.receipts+b.receipts, a.tombstones+b.tombstones
}

// mustHold fails the test if an anomaly was found, a receipt failed, or nothing was compacted.
func (a tally) mustHold(t *testing.T) {
	t.Helper()
	if a.Anomalies() > 0 {
		t.Errorf("found %v, such as:\n%s", a.Counts, strings.Join(a.Examples, "\n"))
	}
	if a.receipts > 0 {
		t.Errorf("%d receipts failed", a.receipts)
	}
	if !t.Failed() && (a.rounds == 0 || a.Removed == 0) {
		t.Errorf("nothing was shown: the brokers count %d rounds, and their files lack %d records", a.rounds, a.Removed)
	}
}

func (a tally) result(what string, seed uint64, began time.Time) rig.Result {
	lost, twice := a.Counts[history.LostWrite], a.Counts[history.Duplicate]
	return rig.Result{
		What: what, Seed: seed, Rounds: a.accidents, Sent: a.acknowledged, Acknowledged: a.acknowledged,
		Lost: lost, Duplicated: twice, Other: a.Anomalies() - lost - twice, Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d rounds of cleaning, %d interrupted; %d records removed, %d of them last tombstones; %d whole reads",
			a.rounds, a.midRound, a.Removed, a.Reaped, a.reads),
	}
}
