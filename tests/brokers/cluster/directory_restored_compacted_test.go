package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// Broker 2 is restored from a snapshot that has the value of a deleted key. Broker 3 was added to the partition after the
// tombstone was removed, and is the leader when all brokers lose power. The voters must recognise the snapshot,
// although they have restarted too.
func TestRestored_ADeletedKeyDoesNotReturnBehindANewReplica(t *testing.T) {
	for name, voters := range map[string][]int32{"of a voter": {2, 3, 4}, "of an observer": {1, 3, 4}} {
		for _, delay := range []time.Duration{0, 10 * time.Second} {
			t.Run(fmt.Sprint(name, " that starts after ", delay), func(t *testing.T) {
				brokertest.Bubble(t, func(t *testing.T) { restoreDeletedKey(t, voters, delay) })
			})
		}
	}
}

// votersSaveWithin is how long the voters may take to store how far another broker's journal is. They do not recognise a
// snapshot if all that it lacks was written within this time before the power cut.
const votersSaveWithin = 12 * time.Second

func restoreDeletedKey(t *testing.T, voters []int32, delay time.Duration) {
	f := brokertest.Start(t, brokertest.Options{Brokers: 4, Seed: 5007, Settings: []string{"log.cleanup.policy", "compact",
		"log.cleaner.backoff.ms", "100", "log.cleaner.delete.retention.ms", "100", "log.cleaner.max.compaction.lag.ms", "100"}})
	restored := f.Brokers[1]
	c := f.Client(kgo.DisableIdempotentWrite())
	f.SetVoters(c, strings.ReplaceAll(strings.Trim(fmt.Sprint(voters), "[]"), " ", ","))
	f.AwaitVoterIDs(c, voters...)
	f.CreateOn(c, "kv", 1, "2", 1, 2)
	<-time.After(time.Second)
	put := func(key string, value []byte) {
		f.Must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "kv", Key: []byte(key), Value: value}).FirstErr())
	}
	put("a", []byte("1"))
	<-time.After(brokertest.Checkpointed)
	snapshot := restored.CopyDisk()
	put("a", nil)
	put("b", []byte("1"))
	for began := time.Now(); !slices.Equal(f.Brokers[0].Pairs("kv-0"), []string{"b=1"}); <-time.After(100 * time.Millisecond) {
		if _, code := brokertest.AskCompaction(t, c, "kv", wire.OffsetCompact, 3); time.Since(began) > time.Minute {
			t.Fatalf("the leader has %q and answers %v, want the tombstone removed", f.Brokers[0].Pairs("kv-0"), code)
		}
	}
	makeLeader(f, c, 3, 1, 2)
	<-time.After(votersSaveWithin)
	c.Close()
	for i, b := range f.Brokers {
		b.PowerCut(uint64(i))
	}
	restored.RestoreDisk(snapshot)
	restored.Log = &logtest.Buffer{}

	// Broker 1 starts last, because its fetches would restore the leader's high watermark.
	var others sync.WaitGroup
	others.Go(func() { startFor(time.Minute, f.Brokers[2:]...) })
	<-time.After(delay)
	startFor(time.Minute, restored)
	others.Wait()
	<-time.After(15 * time.Second)
	if !strings.Contains(restored.Log.String(), "older copy of itself") {
		t.Errorf("want the snapshot recognised as an older copy, but broker 2 logs:\n%s", restored.Log)
	}
	c = f.Client()
	defer c.Close()
	f.StartAll()
	makeLeader(f, c, 2, 1, 3)
	if first := f.ReadAll("kv", 0, 1)[0]; string(first.Key) != "b" {
		t.Errorf("the restored broker serves %s=%s first, want b=1", first.Key, first.Value)
	}
}

// makeLeader reassigns kv-0, waits until all replicas are in sync, and elects the first one.
func makeLeader(f *brokertest.Cluster, c *kgo.Client, replicas ...int32) {
	f.T.Helper()
	admin := kadm.NewClient(c)
	f.Reassign(admin, "kv", replicas...)
	f.AwaitISR(c, "kv", 0, len(replicas))
	for began := time.Now(); int32(f.Leader(c, "kv", 0).ID) != replicas[0]; <-time.After(20 * time.Millisecond) {
		results, err := admin.ElectLeaders(f.T.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"kv": {0: {}}})
		if time.Since(began) > time.Minute {
			f.T.Fatalf("want broker %d elected: %v, %v", replicas[0], results, err)
		}
	}
}
