package brokers_test

import (
	"errors"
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
)

func startReadingRig(t *testing.T, brokers int) archiveRig {
	return startTieredRig(t, brokers, "log.retention.check.interval.ms", "1000")
}

// evictAll waits until no replica of the topic's first partition has any record on its disk.
func (v archiveRig) evictAll(topic string) {
	v.t.Helper()
	<-time.After(time.Second) // The last transaction marker may still be on its way.
	_, end := v.ends(topic)
	v.makeEvictable(topic, 0, kafka.Offset(end))
	v.eventually("all records of "+topic+" are evicted", func() bool {
		return !slices.ContainsFunc(v.boxes, func(b *box) bool {
			p, has := b.node.Peek(topic)
			return has && p.Replica.LocalStart < kafka.Offset(end)
		})
	})
}

// slowReads makes each read of an object in the store take the given time.
func (v archiveRig) slowReads(d time.Duration) {
	v.store.SetLatency(v.world.Clock, func(op vfs.Op, _ string, _ int) time.Duration {
		if op == vfs.OpRead {
			return d
		}
		return 0
	})
}

func (v archiveRig) scanTopic(name string) *scan.Topic {
	topic, err := scan.OpenTopic(v.t.Context(), v.admin, name)
	v.must(err)
	return topic
}

// writeTransactions writes one transaction to "orders" for each letter. A dot is aborted.
func (f *txnFlock) writeTransactions(letters string) {
	p := f.producer("shop")
	for _, letter := range letters {
		p.open(string(letter), "orders")
		p.mustEnd(letter != '.')
	}
}

func TestTiering_ConsumersReadEvictedRecordsAndPassAbortedOnes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 3)
		v.tieredTopic("orders", 1)
		v.writeTransactions(".a..b.")
		want := v.records("orders")
		v.evictAll("orders")
		v.slowReads(100 * time.Millisecond)
		// Each fetch waits for its download and no longer, whether it has a session or not.
		for _, session := range []bool{false, true} {
			<-time.After(time.Minute)
			if got := v.reply(v.admin, 0, session); got != "[2,3):1 [3,8):0 [8,9):1" {
				t.Errorf("a fetch at offset 0 gets %s", got)
			}
		}
		if got := v.reply(v.admin, 9, false); got != "[9,12):0 waited" {
			t.Errorf("a fetch behind the last record gets %s", got)
		}
		if got := v.records("orders"); len(want) != 2 || !slices.Equal(got, want) {
			t.Errorf("the records are %q, and were %q", got, want)
		}
		v.produce(v.admin, "orders", 0, 0, 1)
		if got := v.reply(v.admin, 9, false); got != "[12,13):1" {
			t.Errorf("a fetch behind the last evicted record gets %s", got)
		}
	})
}

func TestTiering_LookUpsAndCommandsWaitForASlowStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		v.tieredTopic("orders", 1)
		base := time.Now().UnixMilli()
		for _, age := range []int64{50, 10, 40, 20} {
			v.putRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - age)})
		}
		v.seek("billing", "orders", 2)
		v.evictAll("orders")
		v.putRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - 15)})
		v.slowReads(200 * time.Millisecond)
		topic := v.scanTopic("orders")
		for ts, want := range map[int64]int64{-2: 0, -3: 1, -4: 4, -5: 3, -6: 4, base - 60: 0, base - 45: 1, base: -1} {
			if got := topic.List(t.Context(), []int32{0}, ts)[0]; got.Err != nil || got.Offset != want {
				t.Errorf("timestamp %d is at %+v, want offset %d", ts, got, want)
			}
		}
		if got, err := scan.FetchBatches(t.Context(), topic, scan.Fetch{From: 1, Bytes: 1 << 20}); err != nil || len(got) != 3 {
			t.Errorf("a search gets %d batches, and %v", len(got), err)
		}
		<-time.After(time.Minute)
		source := lag.Source{Conn: &ops.Conn{Client: v.admin, Clock: v.world.Clock}, Timeout: time.Minute}
		groups := source.Lags(t.Context(), []string{"billing"})
		if source.FindAges(t.Context(), groups, lag.ReadBudget{}); groups[0].Offsets[0].BehindMs < 60_000 {
			t.Errorf("the group's lag is %+v", groups[0].Offsets[0])
		}
	})
}

func TestTiering_ReadersStopAtAFailingStoreAndAtDamage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		v.tieredTopic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 3)
		v.evictAll("orders")
		v.produce(v.admin, "orders", 0, 3, 4)
		topic := v.scanTopic("orders")
		wantError := func(from int64, want error) {
			t.Helper()
			if _, err := topic.Fetch(t.Context(), scan.Fetch{From: from, Bytes: 1 << 20}); !errors.Is(err, want) {
				t.Fatalf("a fetch at offset %d gets %v, want %v", from, err, want)
			}
		}
		heal := v.store.Inject(vfs.Fault{})
		wantError(0, kerr.KafkaStorageError)
		wantError(3, nil)
		if got := topic.List(t.Context(), []int32{0}, 0)[0]; !errors.Is(got.Err, kerr.KafkaStorageError) {
			t.Errorf("a look-up by time gets %+v", got)
		}
		heal()
		<-time.After(2 * time.Second)
		putBack := v.takeAway(".chunk")
		wantError(0, kerr.KafkaStorageError)
		v.within(5*time.Second, "the damage is recorded", func() bool {
			return len(v.metadata().DamagedObjectsOf(v.partitionID("orders", 0))) == 1
		})
		time.AfterFunc(10*time.Second, putBack)
		wantValues(t, v.readAll("orders", 0, 4), numbers(0, 4))
	})
}

func TestTiering_LookUpsForRecentTimesNeedNoStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		v.tieredTopic("orders", 1)
		base := time.Now().UnixMilli()
		put := func(age int64) { v.putRecord(&kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(base - age)}) }
		put(20)
		v.evictAll("orders")
		put(50)
		v.evictAll("orders")
		put(30)
		put(10)
		for _, leader := range []string{"that has evicted", "that has restarted"} {
			topic, heal := v.scanTopic("orders"), v.store.Inject(vfs.Fault{})
			for ts, want := range map[int64]int64{base - 19: 3, base: -1, -3: 3} {
				if got := topic.List(t.Context(), []int32{0}, ts)[0]; got.Err != nil || got.Offset != want {
					t.Errorf("at a leader %s, timestamp %d is at %+v, want offset %d", leader, ts, got, want)
				}
			}
			if got := topic.List(t.Context(), []int32{0}, base-20)[0]; !errors.Is(got.Err, kerr.KafkaStorageError) {
				t.Errorf("at a leader %s, the time of an evicted record is at %+v", leader, got)
			}
			heal()
			v.stopAll()
			v.startAll()
			<-time.After(30 * time.Second)
		}
	})
}

func TestTiering_AFollowerSendsReadersOfEvictedRecordsToTheLeader(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 3, config.ArchiveSettleKey, "1000", "log.retention.check.interval.ms", "1000")
		for _, b := range v.boxes {
			b.extra = append(b.extra, setting("broker.rack", b.host))
		}
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.tieredTopic("t", 1)
		v.produce(v.admin, "t", 0, 0, 2)
		v.evictAll("t")
		r := &rackRig{flock: v.flock, leader: v.leader(v.admin, "t", 0), topic: kadm.TopicID(v.partitionID("t", 0).TopicID)}
		r.near = v.boxes[r.leader.id%3]
		r.wantSent("below the local start", r.near, 1, int32(r.leader.id))
		r.wantSent("below the local start", r.leader, 1, -1)
		r.wantSent("at the local start", r.leader, 2, int32(r.near.id))
	})
}

func TestTiering_AShareGroupWaitsForTheStoreWithoutUsingAttempts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startReadingRig(t, 1)
		y := shareRigOf(v.txnFlock)
		v.tieredTopic("jobs", 1)
		y.createDLQ(1)
		y.setGroup("share.auto.offset.reset", "by_duration:PT1H")
		y.setGroup(config.DeadLetterTopicKey, "dlq.work")
		y.setGroup(config.ShareLockKey, "60000")
		y.fill(3)
		v.evictAll("jobs")
		v.slowReads(100 * time.Millisecond)
		a := y.joinConsumer("a")
		a.gets(3, "0-2x1")
		<-time.After(40 * time.Second) // The records leave the cache, so the dead letter needs another download.
		a.acks(sharepartition.Reject, 1, 1, kafka.ErrNone)
		wantValues(t, y.readAll("dlq.work", 0, 1), []string{"1"})
	})
}

// startTieredMirror starts a source cluster with the topic "orders", and a cluster with a tiered mirror of it.
func startTieredMirror(t *testing.T) (archiveRig, sites) {
	source := newArchiveRig(t, 1)
	source.begin()
	v := source.another(1, "mirror.link."+linkName+".bootstrap.servers", source.addresses(), config.ArchiveSettleKey, "1000",
		"log.retention.check.interval.ms", "1000")
	v.call(archivecall.Call{Kind: archivecall.Init})
	s := sites{t: t, here: v.txnFlock, there: source.txnFlock}
	s.topic("orders", 1)
	s.mirror("orders")
	v.setTopic("orders", config.RemoteStorageKey, "true")
	v.setTopic("orders", config.LocalRetentionMsKey, "1000")
	v.awaitTiered("orders")
	return v, s
}

func TestTiering_AFailbackReadsEvictedRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		s.write("orders", 0, 3)
		s.awaitEnd("orders", 3)
		s.wantPromoted(planned)
		v.produce(v.admin, "orders", 0, 3, 6)
		v.evictAll("orders")
		v.slowReads(300 * time.Millisecond)
		s.wantFailback(s.failbackOf("orders"))
		wantValues(t, s.there.readAll("orders", 0, 6), numbers(0, 6))
	})
}

// A source with an older disk makes `mirror save` search the records since the promotion for those that it has saved.
func TestTiering_SavingRecognizesEvictedRecords(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		s.write("orders", 0, 3)
		s.awaitEnd("orders", 3)
		s.wantPromoted(planned)
		s.write("orders", 3, 5)
		b := s.there.boxes[0]
		older := b.copyDisk()
		s.write("orders", 5, 7)
		s.save()
		v.evictAll("orders")
		b.kill(1)
		b.restore(older)
		s.there.startAll()
		<-time.After(2 * time.Minute)
		s.write("orders", 7, 9)
		s.save()
		s.wantValues("orders", numbers(0, 9))
	})
}

func TestTiering_AMirrorComparesThroughTheStore(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v, s := startTieredMirror(t)
		source := s.there
		source.writeTransactions("ab..")
		s.awaitSource("orders")
		v.evictAll("orders")
		v.slowReads(100 * time.Millisecond)
		if got := s.verify()[0]; got.Records != 2 || got.Differences != 0 || got.Unfinished != nil {
			t.Errorf("the comparison is %+v", got)
		}

		// The source comes back with another last record, and only the store has the mirror's.
		b := source.boxes[0]
		older := b.copyDisk()
		s.write("orders", 0, 1)
		s.awaitEnd("orders", 9)
		v.evictAll("orders")
		s.restartHere()
		s.write("orders", 1, 2)
		s.awaitEnd("orders", 10)
		s.awaitLosses()
		v.evictAll("orders")
		v.stopAll()
		b.kill(1)
		b.restore(older)
		source.startAll()
		s.write("orders", 20, 23)
		v.startAll()
		s.awaitTrouble("orders", mirrorsource.Diverged)
	})
}
