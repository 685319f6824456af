package mirrors_test

import (
	"path"
	"slices"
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
	"holdfast/internal/storage/logcheck"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// transact writes one transaction per character of `letters`, and aborts it if the character is a dot. The mirror
// copies each transaction before the next begins.
func transact(s fixture.Sites, p *fixture.TxnProducer, letters string) {
	s.T.Helper()
	for _, letter := range letters {
		p.Open(string(letter), "orders")
		p.MustEnd(letter != '.')
		s.AwaitSource("orders")
	}
}

// wantScanned checks the offsets that the console's record scanner finds, forwards and backwards.
func wantScanned(f *fixture.TxnCluster, want ...int64) {
	f.T.Helper()
	topic, err := scan.OpenTopic(f.T.Context(), f.Admin, "orders")
	if err != nil {
		f.T.Fatal(err)
	}
	_, end := f.Ends("orders")
	for _, backward := range []bool{false, true} {
		var got []int64
		q := scan.Query{Cursor: scan.Cursor{{To: end}}, Backward: backward, Limit: 100, Time: time.Minute}
		for len(q.Cursor) > 0 {
			page, err := scan.NewScanner(f.World.Clock).Run(f.T.Context(), topic, q)
			if err != nil || page.Stuck {
				f.T.Fatalf("scan: %v, %+v", err, page.Errors)
			}
			for _, e := range page.Entries {
				got = append(got, e.Offset)
			}
			q.Cursor = page.Left
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			f.T.Errorf("backward: %v, the scan finds %v, want %v", backward, got, want)
		}
	}
}

func TestMirror_ConsumersGetNoRunOfFillers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1)
		s.Topic("orders", 1)
		s.Mirror("orders")
		p := s.Source.Producer("shop")
		transact(s, p, "..ab.c..")
		want := func(when string) {
			for from, want := range map[int64]string{
				0: "[4,5):1 [5,6):0 [6,7):1", 7: "[10,11):1", 11: "[15,16):marker waited", 15: "[15,16):marker waited", 16: "waited",
			} {
				for _, session := range []bool{false, true} {
					if got := s.Target.FetchBatches(s.Target.Admin, from, session); got != want {
						t.Errorf("%s, from %d, session: %v: %q, want %q", when, from, session, got, want)
					}
				}
			}
		}
		want("in the mirror")
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.Fetch), 4)
		old := s.Target.Client(kgo.MaxVersions(versions))
		defer old.Close()
		if got := s.Target.FetchBatches(old, 7, false) + ", " + s.Target.FetchBatches(old, 11, false); got != "[10,11):1, waited" {
			t.Errorf("with version 4: %q", got)
		}
		versions = kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.Fetch), 10)
		showsMarkers := s.Target.Client(kgo.MaxVersions(versions))
		defer showsMarkers.Close()
		if got, want := s.Target.FetchBatches(showsMarkers, 11, false), "[14,16):0 waited"; got != want {
			t.Errorf("with version 10: %q, want %q", got, want)
		}
		if got, want := s.Target.CommittedBelow("orders", 16), []string{"a", "b", "c"}; !slices.Equal(got, want) {
			t.Errorf("a consumer that follows records and markers to the end reads %q, want %q", got, want)
		}
		wantScanned(s.Target, 4, 6, 10)

		s.Target.SeekGroup("readers", "orders", 11)
		source := lag.Source{Conn: &ops.Conn{Client: s.Target.Admin, Clock: s.Target.World.Clock}, Timeout: time.Minute}
		groups := source.Lags(t.Context(), []string{"readers"})
		if source.FindAges(t.Context(), groups, lag.ReadBudget{}); groups[0].Lag != 0 {
			t.Errorf("behind the last record, a group has the lag %d", groups[0].Lag)
		}

		if err := s.Promote(mirrorcall.Promotion{}); err != nil {
			t.Fatal(err)
		}
		s.Target.StopAll()
		s.Target.StartAll()
		s.Target.AwaitISR(s.Target.Admin, "orders", 0, 1)
		want("after a promotion and a restart")

		written := make(chan struct{})
		time.AfterFunc(time.Second, func() {
			defer close(written)
			s.Target.Produce(s.Target.Admin, "orders", 0, 0, 1)
		})
		defer func() { <-written }()
		if got := s.Target.FetchBatches(s.Target.Admin, 11, false); got != "[16,17):1" {
			t.Errorf("a fetch that waits behind fillers gets %q", got)
		}
	})
}

// The source is itself a promoted mirror, and sends a synthetic marker for the end of its log.
func TestMirror_OfAMirrorStoresNoSyntheticMarker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("super.users", "User:ANONYMOUS"),
			brokertest.Setting("mirror.link."+fixture.LinkName+".bootstrap.servers", s.Target.Addresses()))
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1)
		s.Mirror("orders")
		transact(s, s.Source.Producer("shop"), "a.")
		if err := s.Promote(mirrorcall.Promotion{}); err != nil {
			t.Fatal(err)
		}
		s.MustAdmin(kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"))
		back := fixture.Sites{T: t, Target: s.Source, Source: s.Target}
		back.Mirror("orders")
		back.AwaitEnd("orders", 4)
		back.RestartTarget() // The mirror compares its end with the source again.
		wantEqual(back, "orders", 1)
		wantScanned(back.Target, 0)
		if got, want := back.Target.FetchBatches(back.Target.Admin, 1, false), "[3,4):marker waited"; got != want {
			t.Errorf("after the last record, a fetch gets %q, want %q", got, want)
		}
	})
}

// Consumers of a mirror must get past offsets that compaction removed at the source. The mirror's own cleaner has
// not run, so its log is not marked as compacted.
func TestMirror_ConsumersPassHolesOfTheSource(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.NewSites(t, 1, 1)
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("log.cleaner.backoff.ms", "500"))
		s.Target.Settings = append(s.Target.Settings, brokertest.Setting("log.cleaner.backoff.ms", "3600000"))
		s.Source.Start()
		s.Target.Start()
		s.Topic("orders", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "1000")
		c := s.Source.Client(kgo.DefaultProduceTopic("orders"), kgo.ManualFlushing())
		defer c.Close()
		for _, batch := range []string{"abb", "b", "c"} {
			for _, key := range batch {
				c.Produce(t.Context(), kgo.KeyStringRecord(string(key), "v"), nil)
			}
			if err := c.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		polling.Within(time.Minute).Until(s.T, "the source is compacted", func() bool { return len(s.Source.Records("orders")) == 3 })
		s.Mirror("orders")
		s.AwaitEnd("orders", 5)
		if got := s.Target.FetchBatches(s.Target.Admin, 1, false); got != "[3,4):1 [4,5):1" {
			t.Errorf("from the hole at the end of a batch: %q", got)
		}
	})
}

// A promoted mirror has 2^33 empty offsets between two records. The test then fails back, so that the original
// source mirrors that log.
func TestMirror_LongFillers(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		const skip = 1 << 33
		s := fixture.NewSites(t, 3, 1, "log.cleaner.backoff.ms", "2000", "log.retention.check.interval.ms", "2000", "scrub.interval.ms",
			"5000")
		s.Source.Settings = append(s.Source.Settings, brokertest.Setting("mirror.link."+fixture.LinkName+".bootstrap.servers",
			s.Target.Addresses()),
			brokertest.Setting("super.users", "User:ANONYMOUS"))
		s.Target.AdminListeners, s.Source.AdminListeners = true, true
		s.Source.Start()
		s.Target.Start()
		put := func(f *fixture.TxnCluster, keys ...string) (last *kgo.Record) {
			for _, key := range keys {
				last = &kgo.Record{Topic: "orders", Key: []byte(key), Value: []byte("v")}
				if err := f.Admin.ProduceSync(t.Context(), last).FirstErr(); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second)
			}
			return last
		}
		s.Topic("orders", 1)
		old := put(s.Source, "a", "b")
		s.Mirror("orders")
		s.AwaitEnd("orders", 2)
		if err := s.Promote(mirrorcall.Promotion{Force: true, Skip: skip}); err != nil {
			t.Fatal(err)
		}
		own := put(s.Target, "a")
		for i, b := range s.Target.Brokers {
			b.PowerCut(uint64(i))
		}
		s.Target.StartAll()
		s.Target.AwaitISR(s.Target.Admin, "orders", 0, 3)

		admin := kadm.NewClient(s.Target.Admin)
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
		wantScanned(s.Target, 0, 1, skip+2)
		wantSoundLogs(s.Target, "orders-0")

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
		put(s.Target, "c")
		polling.Within(2*time.Minute).Until(s.T, "the first value of a goes", func() bool { return len(s.Target.Records("orders")) == 3 })

		if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		back := fixture.Sites{T: t, Target: s.Source, Source: s.Target}
		back.Mirror("orders")
		wantEqual(back, "orders", 3)
		wantSoundLogs(s.Target, "orders-0")
		wantSoundLogs(s.Source, "orders-0")

		alter("cleanup.policy", "delete", "retention.ms", "1000")
		polling.Within(2*time.Minute).Until(s.T, "retention passes the fillers", func() bool {
			return at(admin.ListStartOffsets(t.Context(), "orders")) == skip+4
		})
		back.AwaitProgress("orders", "follows the start", func(p mirrorcall.Progress) bool { return p.Start == skip+4 })
	})
}

func wantSoundLogs(f *fixture.TxnCluster, dir string) {
	f.T.Helper()
	<-time.After(brokertest.Checkpointed)
	for _, b := range f.Brokers {
		if c := b.Check("data"); c.Reason != "" {
			f.T.Errorf("broker %d: %s", b.ID, c.Reason)
		}
		if err := logcheck.Check(b.Env.Disk, path.Join(brokertest.DataDir, dir), func(x logcheck.Finding) {
			if x.Severity == logcheck.Fault {
				f.T.Errorf("broker %d: %v", b.ID, x)
			}
		}); err != nil {
			f.T.Fatal(err)
		}
	}
}
