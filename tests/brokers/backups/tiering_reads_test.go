package backups_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartition"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

func startReadingRig(t *testing.T, brokers int) fixture.ArchiveCluster {
	return startTieredRig(t, brokers, "log.retention.check.interval.ms", "1000")
}

// evictAll waits until no replica of the topic's first partition has any record on its disk.
func evictAll(v fixture.ArchiveCluster, topic string) {
	v.T.Helper()
	<-time.After(time.Second) // The last transaction marker may still be on its way.
	_, end := v.Ends(topic)
	v.MakeEvictable(topic, 0, kafka.Offset(end))
	v.Await("all records of "+topic+" are evicted", func() bool {
		return !slices.ContainsFunc(v.Brokers, func(b *brokertest.Broker) bool {
			p, has := b.Node.Peek(topic)
			return has && p.Replica.LocalStart < kafka.Offset(end)
		})
	})
}

// slowReads makes each read of an object in the store take the given time.
func slowReads(v fixture.ArchiveCluster, d time.Duration) {
	v.Store.SetLatency(v.World.Clock, func(op vfs.Op, _ string, _ int) time.Duration {
		if op == vfs.OpRead {
			return d
		}
		return 0
	})
}

func scanTopic(v fixture.ArchiveCluster, name string) *scan.Topic {
	topic, err := scan.OpenTopic(v.T.Context(), v.Admin, name)
	v.Must(err)
	return topic
}

// writeTransactions writes one transaction to "orders" for each letter. A dot is aborted.
func writeTransactions(f *fixture.TxnCluster, letters string) {
	p := f.Producer("shop")
	for _, letter := range letters {
		p.Open(string(letter), "orders")
		p.MustEnd(letter != '.')
	}
}

func TestTiering_ConsumersReadEvictedRecordsAndPassAbortedOnes(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 3)
		tieredTopic(v, "orders", 1)
		writeTransactions(v.TxnCluster, ".a..b.")
		want := v.Records("orders")
		evictAll(v, "orders")
		slowReads(v, 100*time.Millisecond)
		// Each fetch waits for its download and no longer, whether it has a session or not.
		for _, session := range []bool{false, true} {
			<-time.After(time.Minute)
			if got := v.FetchBatches(v.Admin, 0, session); got != "[2,3):1 [3,8):0 [8,9):1" {
				t.Errorf("a fetch at offset 0 gets %s", got)
			}
		}
		if got := v.FetchBatches(v.Admin, 9, false); got != "[11,12):marker waited" {
			t.Errorf("a fetch behind the last record gets %s", got)
		}
		if got := v.Records("orders"); len(want) != 2 || !slices.Equal(got, want) {
			t.Errorf("the records are %q, and were %q", got, want)
		}
		v.Produce(v.Admin, "orders", 0, 0, 1)
		if got := v.FetchBatches(v.Admin, 9, false); got != "[12,13):1" {
			t.Errorf("a fetch behind the last evicted record gets %s", got)
		}
	})
}

func TestTiering_LookUpsAndCommandsWaitForASlowStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		base := time.Now().UnixMilli()
		for _, age := range []int64{50, 10, 40, 20} {
			v.PutRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - age)})
		}
		v.SeekGroup("billing", "orders", 2)
		evictAll(v, "orders")
		v.PutRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - 15)})
		slowReads(v, 200*time.Millisecond)
		topic := scanTopic(v, "orders")
		for ts, want := range map[int64]int64{-2: 0, -3: 1, -4: 4, -5: 3, -6: 4, base - 60: 0, base - 45: 1, base: -1} {
			if got := topic.List(t.Context(), []int32{0}, ts)[0]; got.Err != nil || got.Offset != want {
				t.Errorf("timestamp %d is at %+v, want offset %d", ts, got, want)
			}
		}
		if got, err := scan.FetchBatches(t.Context(), topic, topic.At(0, 1, 1<<20)); err != nil || len(got) != 3 {
			t.Errorf("a search gets %d batches, and %v", len(got), err)
		}
		<-time.After(time.Minute)
		source := lag.Source{Conn: &ops.Conn{Client: v.Admin, Clock: v.World.Clock}, Timeout: time.Minute}
		groups := source.Lags(t.Context(), []string{"billing"})
		if source.FindAges(t.Context(), groups, lag.ReadBudget{}); groups[0].Offsets[0].BehindMs < 60_000 {
			t.Errorf("the group's lag is %+v", groups[0].Offsets[0])
		}
	})
}

func TestTiering_CommandsWaitLongerForADownloadThanOneFetch(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWaitingRig(t, "orders")
		slowReads(v, 6*time.Second)
		topic := scanTopic(v, "orders")
		if got, err := scan.FetchBatches(t.Context(), topic, topic.At(0, 0, 1<<20)); err != nil || len(got) != 1 {
			t.Errorf("a search gets %d batches and %v, want one batch", len(got), err)
		}
	})
}

func TestTiering_ReadersStopAtAFailingStoreAndAtDamage(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		evictAll(v, "orders")
		v.Produce(v.Admin, "orders", 0, 3, 4)
		topic := scanTopic(v, "orders")
		wantError := func(from int64, want error) {
			t.Helper()
			if _, err := scan.FetchBatches(t.Context(), topic, topic.At(0, from, 1<<20)); !errors.Is(err, want) {
				t.Fatalf("a fetch at offset %d gets %v, want %v", from, err, want)
			}
		}
		heal := v.Store.Inject(vfs.Fault{})
		wantError(0, kerr.KafkaStorageError)
		wantError(3, nil)
		if got := topic.List(t.Context(), []int32{0}, 0)[0]; !errors.Is(got.Err, kerr.KafkaStorageError) {
			t.Errorf("a look-up by time gets %+v", got)
		}
		heal()
		<-time.After(2 * time.Second)
		putBack := takeAway(v, ".chunk")
		wantError(0, kerr.KafkaStorageError)
		polling.Within(5*time.Second).Until(v.T, "the damage is recorded", func() bool {
			return len(v.Metadata().DamagedObjectsOf(v.PartitionID("orders", 0))) == 1
		})
		time.AfterFunc(10*time.Second, putBack)
		brokertest.WantValues(t, v.ReadAll("orders", 0, 4), brokertest.Numbers(0, 4))
	})
}

func TestTiering_LookUpsForRecentTimesNeedNoStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		tieredTopic(v, "orders", 1)
		base := time.Now().UnixMilli()
		put := func(age int64) { v.PutRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - age)}) }
		put(20)
		evictAll(v, "orders")
		put(50)
		evictAll(v, "orders")
		put(30)
		put(10)
		for _, leader := range []string{"that has evicted", "that has restarted"} {
			topic, heal := scanTopic(v, "orders"), v.Store.Inject(vfs.Fault{})
			for ts, want := range map[int64]int64{base - 19: 3, base: -1, -3: 3} {
				if got := topic.List(t.Context(), []int32{0}, ts)[0]; got.Err != nil || got.Offset != want {
					t.Errorf("at a leader %s, timestamp %d is at %+v, want offset %d", leader, ts, got, want)
				}
			}
			if got := topic.List(t.Context(), []int32{0}, base-20)[0]; !errors.Is(got.Err, kerr.KafkaStorageError) {
				t.Errorf("at a leader %s, the time of an evicted record is at %+v", leader, got)
			}
			heal()
			v.StopAll()
			v.StartAll()
			<-time.After(30 * time.Second)
		}
	})
}

func TestTiering_AFollowerSendsReadersOfEvictedRecordsToTheLeader(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 3, config.ArchiveSettleKey, "1000", "log.retention.check.interval.ms", "1000")
		for _, b := range v.Brokers {
			b.Settings = append(b.Settings, brokertest.Setting("broker.rack", b.Host))
		}
		v.Start()
		v.Call(archivecall.Call{Kind: archivecall.Init})
		tieredTopic(v, "t", 1)
		v.Produce(v.Admin, "t", 0, 0, 2)
		evictAll(v, "t")
		r := &fixture.RackCluster{Cluster: v.Cluster, TopicLeader: v.Leader(v.Admin, "t", 0),
			Topic: kadm.TopicID(v.PartitionID("t", 0).TopicID)}
		r.Near = v.Brokers[r.TopicLeader.ID%3]
		r.WantSent("below the local start", r.Near, 1, int32(r.TopicLeader.ID))
		r.WantSent("below the local start", r.TopicLeader, 1, -1)
		r.WantSent("at the local start", r.TopicLeader, 2, int32(r.Near.ID))

		// A consumer that ignores redirections has to learn that this broker is not the leader.
		c, q := v.Dial(r.Near), fetchAt(1, 1, time.Second, "t")
		defer c.Close()
		q.Rack = r.Near.Host
		for i, want := range []string{"redirected", "redirected", "redirected", "error 6"} {
			wantFetch(c, fmt.Sprint("fetch ", i), q, want, 0)
		}
	})
}

func TestTiering_AShareGroupWaitsForTheStoreWithoutUsingAttempts(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		y := fixture.ShareClusterOf(v.TxnCluster)
		tieredTopic(v, "jobs", 1)
		y.CreateDLQ(1)
		y.SetGroup("share.auto.offset.reset", "by_duration:PT1H")
		y.SetGroup(config.DeadLetterTopicKey, "dlq.work")
		y.SetGroup(config.ShareLockKey, "60000")
		y.Fill(3)
		evictAll(v, "jobs")
		slowReads(v, 100*time.Millisecond)
		a := y.JoinConsumer("a")
		a.Gets(3, "0-2x1")
		<-time.After(40 * time.Second) // The records leave the cache, so the dead letter needs another download.
		a.Acks(sharepartition.Reject, 1, 1, kafka.ErrNone)
		brokertest.WantValues(t, y.ReadAll("dlq.work", 0, 1), []string{"1"})
	})
}

// startTieredMirror starts a source cluster with the topic "orders", and a cluster with a tiered mirror of it.
func startTieredMirror(t *testing.T) (fixture.ArchiveCluster, fixture.Sites) {
	source := fixture.NewArchiveCluster(t, 1)
	source.Start()
	v := source.Another(1, "mirror.link."+fixture.LinkName+".bootstrap.servers", source.Addresses(), config.ArchiveSettleKey, "1000",
		"log.retention.check.interval.ms", "1000")
	v.Call(archivecall.Call{Kind: archivecall.Init})
	s := fixture.Sites{T: t, Target: v.TxnCluster, Source: source.TxnCluster}
	s.Topic("orders", 1)
	s.Mirror("orders")
	v.SetTopic("orders", config.RemoteStorageKey, "true")
	v.SetTopic("orders", config.LocalRetentionMsKey, "1000")
	awaitTiered(v, "orders")
	return v, s
}

func TestTiering_AFailbackReadsEvictedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		s.Write("orders", 0, 3)
		s.AwaitEnd("orders", 3)
		s.WantPromoted(fixture.Planned)
		v.Produce(v.Admin, "orders", 0, 3, 6)
		evictAll(v, "orders")
		slowReads(v, 300*time.Millisecond)
		s.WantFailback(s.FailbackOf("orders"))
		brokertest.WantValues(t, s.Source.ReadAll("orders", 0, 6), brokertest.Numbers(0, 6))
	})
}

// A source with an older disk makes `mirror save` search the records since the promotion for those that it has saved.
func TestTiering_SavingRecognizesEvictedRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		s.Write("orders", 0, 3)
		s.AwaitEnd("orders", 3)
		s.WantPromoted(fixture.Planned)
		s.Write("orders", 3, 5)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 5, 7)
		s.Save()
		evictAll(v, "orders")
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		<-time.After(2 * time.Minute)
		s.Write("orders", 7, 9)
		s.Save()
		s.WantValues("orders", brokertest.Numbers(0, 9))
	})
}

func TestTiering_AMirrorComparesThroughTheStore(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		source := s.Source
		writeTransactions(source, "ab..")
		s.AwaitSource("orders")
		evictAll(v, "orders")
		slowReads(v, 100*time.Millisecond)
		if got := s.Verify()[0]; got.Records != 2 || got.Differences != 0 || got.Unfinished != nil {
			t.Errorf("the comparison is %+v", got)
		}

		// The source comes back with another last record, and only the store has the mirror's.
		b := source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 0, 1)
		s.AwaitEnd("orders", 9)
		evictAll(v, "orders")
		s.RestartTarget()
		s.Write("orders", 1, 2)
		s.AwaitEnd("orders", 10)
		s.AwaitLosses()
		evictAll(v, "orders")
		v.StopAll()
		b.Kill(1)
		b.RestoreDisk(older)
		source.StartAll()
		s.Write("orders", 20, 23)
		v.StartAll()
		s.AwaitProblem("orders", mirrorsource.Diverged)
	})
}
