//go:build rig

package tiering_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/faults/drill"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
	"holdfast/tests/harness/sizetest"
	"holdfast/tests/harness/stores"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

const (
	topic      = "history"
	partitions = 3
	// reserveBytes is the space that a broker keeps free on a small disk.
	reserveBytes = 32 << 20
)

var tiered = map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000", "retention.ms": "-1",
	"segment.bytes": "1048576"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within returns a context whose timeout ends a test step that hangs.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// stage is the state of one test.
type stage struct {
	t       *testing.T
	rng     *rand.Rand
	store   stores.Garage
	brokers sites.Holdfast
	ledger  *drill.Ledger
}

func TestTenTimesTheDisks(t *testing.T) {
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", "kcat is not installed (apt-get install kcat)")
	}
	rig.Kafka(t)
	began, seed, rounds, diskMiB := time.Now(), rig.Seed(t), rig.Rounds(t, 3, 24), sizetest.Pick[int64](64, 192)
	s := &stage{t: t, rng: rand.New(rand.NewPCG(seed, 0)), store: stores.StartGarage(t), ledger: drill.NewLedger()}
	defer s.explainFailure()
	s.startCluster(diskMiB, s.store.Settings())
	s.createTopic(partitions)
	room := s.room()
	// The small run does not count the reserve and the metadata, which take most of its disks.
	goal := 10 * sizetest.Pick(room, diskMiB<<20)
	t.Logf("each disk has room for %d MiB of records", room>>20)
	l := s.startLoad()
	for round := range rounds {
		l.await(goal * int64(round+1) / int64(rounds+1))
		s.accident(round)
	}
	l.await(goal)
	l.stop()
	logs := s.readAll(func() { s.accident(0) })
	s.judge(logs, time.Now())
	s.otherClientsRead(logs)
	lookups := s.compareLookups(logs, sizetest.Pick(10, 200))

	more := s.startLoad()
	more.await(room / 2)
	asked := s.makePoint()
	s.wipe()
	more.kill()
	s.startCluster(diskMiB, s.store.Settings())
	served := s.restore(partitions)
	logs = s.readAll(nil)
	v := s.judge(logs, asked)
	s.otherClientsRead(logs)
	if lookups += s.compareLookups(logs, sizetest.Pick(10, 200)); lookups == 0 {
		t.Error("no look-up by time has found an evicted record")
	}
	s.claimAndGoOn(logs, 2*room)
	rig.Record(t, rig.Result{What: "a tiered topic outgrew the disks, and was restored from the bucket", Seed: seed, Rounds: rounds,
		Acknowledged: int64(v.Kept), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d MiB were written to disks of %d MiB with room for %d MiB; three clients read %d records and none "+
			"of %d aborted ones; %d look-ups by time found the right evicted record; the history was served %.1f s after the restore began",
			l.bytes.Load()>>20, diskMiB, room>>20, v.Kept, v.Aborted, lookups, served.Seconds())})
}

// After a crash of all brokers, a former leader sets its unreplicated records aside. Nobody accepts that ledger entry.
func TestEvictionContinuesAfterATailWasSetAside(t *testing.T) {
	s := &stage{t: t, store: stores.StartGarage(t)}
	defer s.explainFailure()
	s.startCluster(0, s.store.Settings())
	s.createTopic(1)
	s.crashWithTail()
	s.brokers.AwaitOutput("tail-set-aside", "loss", "list", "--open")
	cl := s.newClient()
	last, err := cl.ProduceSync(within(t), &kgo.Record{Topic: topic}).First()
	must(t, err)
	sites.Await(t, "the newest record is evicted", func() error {
		starts, err := kadm.NewClient(cl).ListLocalLogStartOffsets(within(t), topic)
		if start := starts[topic][0].Offset; start <= last.Offset {
			return errors.Join(err, fmt.Errorf("the local log starts at %d, want more than %d", start, last.Offset))
		}
		return nil
	})
}

// crashWithTail kills all brokers while only the leader has a record, and starts that leader after another one is elected.
func (s *stage) crashWithTail() {
	cl := s.newClient()
	must(s.t, cl.ProduceSync(within(s.t), &kgo.Record{Topic: topic}).FirstErr())
	topics, err := kadm.NewClient(cl).ListTopics(within(s.t), topic)
	must(s.t, err)
	leader := int(topics[topic].Partitions[0].Leader) - 1
	followers := []int{(leader + 1) % 3, (leader + 2) % 3}
	for _, i := range followers {
		s.brokers.Processes()[i].Signal(syscall.SIGSTOP)
	}
	key := []byte("only the leader has this record")
	cl.Produce(within(s.t), &kgo.Record{Topic: topic, Key: key}, nil)
	sites.Await(s.t, "the leader has written the record", func() error { return findInFiles(s.brokers.Places[leader].DataDir, key) })
	s.brokers.KillAll()
	cl.Close()
	s.brokers.StartExcept(leader)
	other := rig.NewClient(s.t, s.brokers.Places[followers[0]].Addr)
	must(s.t, other.ProduceSync(within(s.t), &kgo.Record{Topic: topic}).FirstErr())
	s.brokers.Start()
}

// findInFiles returns an error unless a file below `dir` contains `text`.
func findInFiles(dir string, text []byte) error {
	result := fmt.Errorf("no file in %s contains %q", dir, text)
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, _ error) error {
		if content, err := os.ReadFile(name); err == nil && bytes.Contains(content, text) {
			result = nil
		}
		return nil
	})
	return errors.Join(err, result)
}

// explainFailure logs the state of the cluster if the test has failed, for example because a wait has timed out.
func (s *stage) explainFailure() {
	if !s.t.Failed() || s.brokers.Cluster == nil {
		return
	}
	for _, command := range []string{"cluster health", "topic describe " + topic, "archive status", "txn list", "loss list --open"} {
		out, err := s.brokers.Try(strings.Fields(command)...)
		s.t.Logf("$ holdfast %s (error: %v)\n%s", command, err, out)
	}
}

// The store adds 50 ms to each call. Only a full run is held to the limit.
func TestHundredPartitionsAreServedSoon(t *testing.T) {
	const count, limit = 100, 10 * time.Second
	began, s := time.Now(), &stage{t: t, store: stores.StartGarage(t)}
	settings := s.store.DelayedSettings(50 * time.Millisecond)
	s.startCluster(0, settings)
	s.createTopic(count)
	var records []*kgo.Record
	for i := range count * sizetest.Pick(2, 500) {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % count), Value: valueOf(fmt.Append(nil, i))})
	}
	cl := s.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(t, cl.ProduceSync(within(t), records...).FirstErr())
	sites.Await(t, "every partition has evicted records", func() error {
		starts, err := kadm.NewClient(cl).ListLocalLogStartOffsets(within(t), topic)
		starts.Each(func(o kadm.ListedOffset) {
			if o.Offset <= 0 {
				err = fmt.Errorf("the local start is %+v", o)
			}
		})
		return err
	})
	cl.Close()
	s.makePoint()
	s.wipe()
	s.startCluster(0, settings)
	served := s.restore(count)
	if rig.Full() && served > limit {
		t.Errorf("the history was served after %v, want at most %v", served, limit)
	}
	rig.Record(t, rig.Result{What: "100 tiered partitions were restored from the bucket", Acknowledged: int64(len(records)),
		Seconds: time.Since(began).Seconds(), Figures: fmt.Sprintf("%d partitions with %d MiB served their first records %.1f s after "+
			"the restore began", count, len(records)*valueBytes>>20, served.Seconds())})
}

// startCluster starts a new cluster with short waits, on empty disks of the given size. Size 0 means no limit.
func (s *stage) startCluster(diskMiB int64, store []string) {
	s.brokers = sites.NewHoldfast(s.t, 3, slices.Concat(store, []string{"archive.interval.ms=1000", "archive.settle.ms=100",
		"log.retention.check.interval.ms=200", "log.segment.delete.delay.ms=0", "group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"})...)
	s.brokers.Confine(stores.Environment(s.t)...)
	for i := range s.brokers.Places {
		if diskMiB > 0 {
			s.brokers.Places[i].DataDir = filepath.Join(rig.NewDisk(s.t, diskMiB).Path(), "data")
		}
	}
	s.brokers.Start()
}

func (s *stage) newClient(more ...kgo.Opt) *kgo.Client {
	return rig.NewClient(s.t, s.brokers.Addr(), append(more, kgo.RequestTimeoutOverhead(20*time.Second))...)
}

func (s *stage) createTopic(count int32) {
	s.brokers.Do("archive", "init", "--yes")
	cl := s.newClient()
	defer cl.Close()
	rig.CreateTopics(s.t, cl, rig.Topic{Name: topic, Partitions: count, Replicas: 3, Configs: tiered})
}

// room returns how many bytes of records the emptiest disk can take. Every disk has a replica of every partition.
func (s *stage) room() (bytes int64) {
	for _, p := range s.brokers.Places {
		var fs syscall.Statfs_t
		must(s.t, syscall.Statfs(p.DataDir, &fs))
		bytes = max(bytes, int64(fs.Bavail)*fs.Bsize-reserveBytes)
	}
	return bytes
}

// accident kills a broker while the store stalls, or one broker alone, or all brokers. A long stall outlasts the
// timeouts of the brokers' calls to the store.
func (s *stage) accident(round int) {
	switch victim := s.rng.IntN(3); round % 3 {
	case 0:
		stall := time.Second + time.Duration(s.rng.Int64N(int64(sizetest.Pick(2*time.Second, 20*time.Second))))
		s.t.Logf("the store stalls for %v, and broker %d is killed meanwhile", stall, victim+1)
		s.store.Stall()
		time.Sleep(stall / 2)
		s.brokers.Kill(victim)
		time.Sleep(stall / 2)
		s.store.Resume()
	case 1:
		s.t.Logf("broker %d is killed, and stays down until the others have evicted what it lacks", victim+1)
		s.outrun(victim)
	default:
		s.t.Log("all brokers are killed")
		s.brokers.KillAll()
	}
	s.brokers.Start()
}

// outrun kills a broker, and waits until the local log of a partition starts after the end of that broker's log.
func (s *stage) outrun(victim int) {
	s.brokers.Kill(victim)
	adm := kadm.NewClient(s.newClient())
	defer adm.Close()
	var end int64
	sites.Await(s.t, "two brokers lead all partitions", func() error {
		ends, err := adm.ListEndOffsets(within(s.t), topic)
		end = ends[topic][0].Offset
		return errors.Join(err, ends.Error())
	})
	sites.Await(s.t, "two brokers evict records", func() error {
		starts, err := adm.ListLocalLogStartOffsets(within(s.t), topic)
		if start := starts[topic][0].Offset; start <= end {
			return errors.Join(err, fmt.Errorf("the local log starts at %d, want more than %d", start, end))
		}
		return nil
	})
}

// makePoint creates a complete restore point, and returns a time before the point began.
func (s *stage) makePoint() (asked time.Time) {
	sites.Await(s.t, "a point is complete", func() error {
		asked = time.Now().Truncate(time.Millisecond)
		out, err := s.brokers.Try("archive", "point")
		s.t.Logf("$ holdfast archive point\n%s", out)
		return err
	})
	return asked
}

func (s *stage) wipe() {
	s.brokers.KillAll()
	for _, p := range s.brokers.Places {
		must(s.t, os.RemoveAll(p.DataDir))
		must(s.t, os.RemoveAll(p.Shared))
	}
}

// claimAndGoOn lets the restored cluster claim the archive, and writes `bytes` to it, which needs eviction. The topic
// must then begin with the `restored` records, and continue with all new ones.
func (s *stage) claimAndGoOn(restored sites.Logs, bytes int64) {
	s.brokers.Do("archive", "claim", "--yes", "--force") // The former owner has made restore points a moment ago.
	s.ledger = drill.NewLedger()
	l := s.startLoad()
	l.await(bytes)
	l.stop()
	logs := s.readAll(nil)
	for p, old := range restored {
		isSame := func(a, b *kgo.Record) bool { return a.Offset == b.Offset && slices.Equal(a.Key, b.Key) }
		if len(logs[p]) < len(old) || !slices.EqualFunc(logs[p][:len(old)], old, isSame) {
			s.t.Fatalf("after the claim, %v does not begin with the %d restored records", p, len(old))
		}
		logs[p] = logs[p][len(old):]
	}
	s.judge(logs, time.Now())
}

// restore restores the newest point, and returns the time until a consumer has a record of each partition.
func (s *stage) restore(count int) time.Duration {
	began := time.Now()
	s.brokers.Do("archive", "restore", "--all", "--yes")
	s.t.Logf("the restore command took %v", time.Since(began))
	cl := s.newClient(kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	for served, ctx := map[int32]bool{}, within(s.t); len(served) < count; {
		fetches := cl.PollFetches(ctx)
		must(s.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if !served[r.Partition] {
				served[r.Partition] = true
				cl.PauseFetchPartitions(map[string][]int32{topic: {r.Partition}})
			}
		})
	}
	return time.Since(began)
}
