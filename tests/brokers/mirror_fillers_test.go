package brokers_test

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/scan"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logcheck"
)

// transact writes one transaction per character of `letters`, and aborts it if the character is a dot. The mirror
// copies each transaction before the next begins.
func (s sites) transact(p *txnProducer, letters string) {
	s.t.Helper()
	for _, letter := range letters {
		p.open(string(letter), "orders")
		p.mustEnd(letter != '.')
		s.awaitSource("orders")
	}
}

func (s sites) awaitSource(topic string) {
	s.t.Helper()
	var stable, high int64
	s.there.within(time.Minute, "the transactions end", func() bool {
		stable, high = s.there.ends(topic)
		return stable == high && high >= 0
	})
	s.awaitEnd(topic, kafka.Offset(high))
}

// reply describes the batches of one fetch as "[first offset,end):records", and adds "waited" if the fetch waited
// for its full timeout.
func (f *txnFlock) reply(c *kgo.Client, from int64, session bool) string {
	f.t.Helper()
	const wait = 2 * time.Second
	topics, err := kadm.NewClient(f.admin).ListTopics(f.t.Context(), "orders")
	if err != nil {
		f.t.Fatal(err)
	}
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = from, 1<<20
	q.MinBytes, q.MaxWaitMillis = 1, int32(wait.Milliseconds())
	q.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", TopicID: topics["orders"].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if session {
		q.SessionEpoch = 0
	}
	leader, began := c.Broker(int(topics["orders"].Partitions[0].Leader)), time.Now()
	answer, err := q.RequestWith(f.t.Context(), leader)
	if err != nil {
		f.t.Fatal(err)
	}
	var words []string
	for b := answer.Topics[0].Partitions[0].RecordBatches; len(b) > 0; {
		h, err := record.ParseHeader(b)
		if err != nil {
			f.t.Fatal(err)
		}
		words, b = append(words, fmt.Sprintf("[%d,%d):%d", h.BaseOffset, h.End(), h.Count)), b[h.Size():]
	}
	if time.Since(began) >= wait {
		words = append(words, "waited")
	}
	return strings.Join(words, " ")
}

// wantScanned checks the offsets that the console's record scanner finds, forwards and backwards.
func (f *txnFlock) wantScanned(want ...int64) {
	f.t.Helper()
	topic, err := scan.OpenTopic(f.t.Context(), f.admin, "orders")
	if err != nil {
		f.t.Fatal(err)
	}
	_, end := f.ends("orders")
	for _, backward := range []bool{false, true} {
		var got []int64
		q := scan.Query{Cursor: scan.Cursor{{To: end}}, Backward: backward, Limit: 100, Time: time.Minute}
		for len(q.Cursor) > 0 {
			page, err := scan.NewScanner(f.world.Clock).Run(f.t.Context(), topic, q)
			if err != nil || page.Stuck {
				f.t.Fatalf("scan: %v, %+v", err, page.Errors)
			}
			for _, e := range page.Entries {
				got = append(got, e.Offset)
			}
			q.Cursor = page.Left
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			f.t.Errorf("backward: %v, the scan finds %v, want %v", backward, got, want)
		}
	}
}

func TestMirror_ConsumersGetNoRunOfFillers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1)
		s.topic("orders", 1)
		s.mirror("orders")
		p := s.there.producer("shop")
		s.transact(p, "..ab.c..")
		want := func(when string) {
			for from, want := range map[int64]string{
				0: "[4,5):1 [5,6):0 [6,7):1", 7: "[10,11):1", 11: "[14,16):0 waited", 15: "[14,16):0 waited", 16: "waited",
			} {
				for _, session := range []bool{false, true} {
					if got := s.here.reply(s.here.admin, from, session); got != want {
						t.Errorf("%s, from %d, session: %v: %q, want %q", when, from, session, got, want)
					}
				}
			}
		}
		want("in the mirror")
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.Fetch), 4)
		old := s.here.client(kgo.MaxVersions(versions))
		defer old.Close()
		if got := s.here.reply(old, 7, false) + ", " + s.here.reply(old, 11, false); got != "[10,11):1, waited" {
			t.Errorf("with version 4: %q", got)
		}
		s.here.wantScanned(4, 6, 10)

		s.here.seek("readers", "orders", 11)
		source := lag.Source{Conn: &ops.Conn{Client: s.here.admin, Clock: s.here.world.Clock}, Timeout: time.Minute}
		groups := source.Lags(t.Context(), []string{"readers"})
		if source.FindAges(t.Context(), groups, lag.ReadBudget{}); groups[0].Lag != 0 {
			t.Errorf("behind the last record, a group has the lag %d", groups[0].Lag)
		}

		if err := s.promote(mirrorcall.Promotion{}); err != nil {
			t.Fatal(err)
		}
		s.here.stopAll()
		s.here.startAll()
		s.here.awaitISR(s.here.admin, "orders", 0, 1)
		want("after a promotion and a restart")

		written := make(chan struct{})
		time.AfterFunc(time.Second, func() {
			defer close(written)
			s.here.produce(s.here.admin, "orders", 0, 0, 1)
		})
		defer func() { <-written }()
		if got := s.here.reply(s.here.admin, 11, false); got != "[16,17):1" {
			t.Errorf("a fetch that waits behind fillers gets %q", got)
		}
	})
}

// Consumers of a mirror must get past offsets that compaction removed at the source. The mirror's own cleaner has
// not run, so its log is not marked as compacted.
func TestMirror_ConsumersPassHolesOfTheSource(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSites(t, 1, 1)
		s.there.extra = append(s.there.extra, setting("log.cleaner.backoff.ms", "500"))
		s.here.extra = append(s.here.extra, setting("log.cleaner.backoff.ms", "3600000"))
		s.there.begin()
		s.here.begin()
		s.topic("orders", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000")
		c := s.there.client(kgo.DefaultProduceTopic("orders"), kgo.ManualFlushing())
		defer c.Close()
		for _, batch := range []string{"abb", "b", "c"} {
			for _, key := range batch {
				c.Produce(t.Context(), kgo.KeyStringRecord(string(key), "v"), nil)
			}
			if err := c.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		s.there.within(time.Minute, "the source is compacted", func() bool { return len(s.there.records("orders")) == 3 })
		s.mirror("orders")
		s.awaitEnd("orders", 5)
		if got := s.here.reply(s.here.admin, 1, false); got != "[3,4):1 [4,5):1" {
			t.Errorf("from the hole at the end of a batch: %q", got)
		}
	})
}

// A promoted mirror has 2^33 empty offsets between two records. The test then fails back, so that the original
// source mirrors that log.
func TestMirror_LongFillers(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		const skip = 1 << 33
		s := newSites(t, 3, 1, "log.cleaner.backoff.ms", "2000", "log.retention.check.interval.ms", "2000", "scrub.interval.ms", "5000")
		s.there.extra = append(s.there.extra, setting("mirror.link."+linkName+".bootstrap.servers", s.here.addresses()),
			setting("super.users", "User:ANONYMOUS"))
		s.here.doors, s.there.doors = true, true
		s.there.begin()
		s.here.begin()
		put := func(f *txnFlock, keys ...string) (last *kgo.Record) {
			for _, key := range keys {
				last = &kgo.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")}
				if err := f.admin.ProduceSync(t.Context(), last).FirstErr(); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second)
			}
			return last
		}
		s.topic("orders", 1)
		old := put(s.there, "a", "b")
		s.mirror("orders")
		s.awaitEnd("orders", 2)
		if err := s.promote(mirrorcall.Promotion{Force: true, Skip: skip}); err != nil {
			t.Fatal(err)
		}
		own := put(s.here, "a")
		for i, b := range s.here.boxes {
			b.powerCut(uint64(i))
		}
		s.here.startAll()
		s.here.awaitISR(s.here.admin, "orders", 0, 3)

		admin := kadm.NewClient(s.here.admin)
		at := func(list kadm.ListedOffsets, err error) int64 {
			if err != nil || list.Error() != nil {
				t.Fatal(err, list.Error())
			}
			return list["orders"][0].Offset
		}
		byTime, newest := at(admin.ListOffsetsAfterMilli(t.Context(), old.Timestamp.UnixMilli()+1, "orders")),
			at(admin.ListMaxTimestampOffsets(t.Context(), "orders"))
		if own.Offset != skip+2 || byTime != own.Offset || newest != own.Offset {
			t.Errorf("the first own record is at %d, by its time at %d, and as the newest at %d", own.Offset, byTime, newest)
		}
		s.here.wantScanned(0, 1, skip+2)
		s.here.wantSoundLogs("orders-0")

		alter := func(pairs ...string) {
			var list []kadm.AlterConfig
			for pair := range slices.Chunk(pairs, 2) {
				list = append(list, kadm.AlterConfig{Name: pair[0], Value: &pair[1]})
			}
			if answers, err := admin.AlterTopicConfigs(t.Context(), list, "orders"); err != nil || answers[0].Err != nil {
				t.Fatal(err, answers)
			}
		}
		alter("cleanup.policy", "compact", "max.compaction.lag.ms", "1000")
		put(s.here, "c")
		s.here.within(2*time.Minute, "the first value of a goes", func() bool { return len(s.here.records("orders")) == 3 })

		if _, err := kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		back := sites{t, s.there, s.here}
		back.mirror("orders")
		back.wantEqual("orders", 3)
		s.here.wantSoundLogs("orders-0")
		s.there.wantSoundLogs("orders-0")

		alter("cleanup.policy", "delete", "retention.ms", "1000")
		s.here.within(2*time.Minute, "retention passes the fillers", func() bool {
			return at(admin.ListStartOffsets(t.Context(), "orders")) == skip+4
		})
		back.await("orders", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == skip+4 })
	})
}

func (f *txnFlock) wantSoundLogs(dir string) {
	f.t.Helper()
	<-time.After(checkpointed)
	for _, b := range f.boxes {
		if c := b.check("data"); c.Reason != "" {
			f.t.Errorf("broker %d: %s", b.id, c.Reason)
		}
		if err := logcheck.Check(b.ground.Disk, path.Join(dataDir, dir), func(x logcheck.Finding) {
			if x.Severity == logcheck.Fault {
				f.t.Errorf("broker %d: %v", b.id, x)
			}
		}); err != nil {
			f.t.Fatal(err)
		}
	}
}
