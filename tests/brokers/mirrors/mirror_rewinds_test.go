package mirrors_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// recreateMirror deletes the mirror of a topic and creates it again, throttled to `throttle` bytes per second.
func recreateMirror(s fixture.Sites, topic string, throttle int64) {
	s.T.Helper()
	deleteMirror(s, topic)
	c := cutover.CreateRequest{Throttle: &throttle}
	plan, err := s.Link().PlanCopy(s.T.Context(), c)
	if err == nil {
		err = s.Link().Create(s.T.Context(), c, &plan)
	}
	if err != nil {
		s.T.Fatal(err)
	}
}

func unthrottle(s fixture.Sites) {
	s.T.Helper()
	polling.Within(time.Minute).Until(s.T, "the throttle is lifted", func() bool { return s.Link().Throttle(s.T.Context(), 0) == nil })
}

// whileMirrorDown stops the mirroring cluster, calls `change`, and starts the cluster again.
func whileMirrorDown(s fixture.Sites, change func()) {
	s.Target.StopAll()
	change()
	s.Target.StartAll()
	polling.Within(time.Minute).Until(s.T, "the link has a status", func() bool { return s.Status().Controller != nil })
}

// wantCleanRestart restarts both clusters, and checks that the link reports no problem and only the given losses.
func wantCleanRestart(s fixture.Sites, losses ...string) {
	s.T.Helper()
	<-time.After(90 * time.Second)
	whileMirrorDown(s, func() {
		s.Source.StopAll()
		s.Source.StartAll()
	})
	<-time.After(90 * time.Second)
	s.AwaitLosses(losses...)
	awaitTroubles(s)
}

func TestRewind_ACopyAnewStopsBeforeAnInheritedOffset(t *testing.T) {
	for _, taken := range []int{3, 20} { // the source's log stays below the group's offset, or grows past it
		brokertest.Bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			older := s.Source.Brokers[0].CopyDisk()
			s.Write("orders", 10, 20)
			s.AwaitEnd("orders", 20)
			s.Target.SeekGroup("billing", "orders", 20)
			recreateMirror(s, "orders", 1)
			s.WantPosition("billing", "orders", 20)
			whileMirrorDown(s, func() {
				rewind(s, older)
				s.Write("orders", 100, 103)
				s.Write("orders", 103, 100+taken)
			})
			unthrottle(s)
			s.AwaitProblem("orders", mirrorsource.Diverged)
			<-time.After(5 * time.Second)
			recreateMirror(s, "orders", 0)
			s.WantPosition("billing", "orders", 4) // the group's offset at the source
			wantEqual(s, "orders", 10+taken)
		})
	}
}

func TestRewind_ACopyAnewOfASoundSource(t *testing.T) {
	for _, c := range []struct{ isCompacted, isInterrupted bool }{{false, true}, {true, false}, {true, true}} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := fixture.StartSites(t, 1, 1)
			s.Topic("prices", 1, append(slices.Clone(quickCompaction), "delete.retention.ms", "86400000")...)
			put(s.Source, "prices", "rye", make([]byte, 1<<10))
			put(s.Source, "prices", "tea", []byte("old"))
			s.Mirror("prices")
			s.AwaitEnd("prices", 2)
			s.Target.SeekGroup("billing", "prices", 2)
			recreateMirror(s, "prices", 1)
			s.AwaitEnd("prices", 1)
			if c.isCompacted {
				put(s.Source, "prices", "tea", []byte("new"))
				awaitCompacted(s.Source, "prices", "tea=old")
			}
			if c.isInterrupted {
				whileMirrorDown(s, func() {})
			}
			unthrottle(s)
			if c.isCompacted && c.isInterrupted {
				s.AwaitLosses("prices-0 uncertain 0 to 1 open")
				return
			}
			wantCleanRestart(s)
		})
	}
}

func TestRewind_AcceptedRecordsHaveAWitness(t *testing.T) {
	for _, isMarker := range []bool{false, true} { // whether a transaction marker reuses the offset of the last accepted record
		brokertest.Bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			s.WantPromoted(fixture.Planned)
			older := s.Source.Brokers[0].CopyDisk()
			s.Write("orders", 10, 12)
			s.AwaitLosses("orders-0 late 10 to 11 open")
			acceptAll(s)
			wantCleanRestart(s, "orders-0 late 10 to 11 accepted")
			want := 2
			whileMirrorDown(s, func() {
				if rewind(s, older); isMarker {
					p := s.Source.Producer("shop")
					p.Open("new", "orders")
					p.MustEnd(kgo.TryCommit)
					want = 1
				} else {
					s.Write("orders", 50, 52)
				}
			})
			if done := s.Save(); len(done) != 1 || done[0].Saved != want {
				t.Errorf("want %d records saved: %+v", want, done)
			}
		})
	}
}

func TestRewind_WithoutARecordToCompareIsUncertain(t *testing.T) {
	for _, isEmptyThere := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := fixture.StartSites(t, 1, 1)
			s.Topic("orders", 1)
			s.Write("orders", 0, 5)
			older := s.Source.Brokers[0].CopyDisk()
			if s.Write("orders", 5, 10); isEmptyThere {
				s.Source.MustTrim("orders", 10)
			}
			s.Mirror("orders")
			s.WantPromoted(fixture.Planned)
			<-time.After(30 * time.Second)
			s.Target.MustTrim("orders", 10)
			wantCleanRestart(s)
			whileMirrorDown(s, func() {
				rewind(s, older)
				s.Write("orders", 100, 105)
			})
			s.AwaitLosses("orders-0 uncertain 0 to 9 open")
			awaitTroubles(s, "warning uncompared")
			acceptAll(s)
			wantCleanRestart(s, "orders-0 uncertain 0 to 9 accepted")
		})
	}
}

// The records may go at any time between two polls of the source, so the test tries several delays.
func TestRewind_RecordsThatGoRightAfterThePromotionAreNotUncertain(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Second} {
		brokertest.Bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			<-time.After(delay)
			s.WantPromoted(fixture.Planned)
			<-time.After(time.Second)
			s.Target.MustTrim("orders", 10)
			<-time.After(30 * time.Second)
			wantCleanRestart(s)
		})
	}
}

func TestRewind_ReturnedRecordsThatGoUnseenAreUncertain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		older := s.Source.Brokers[0].CopyDisk()
		writeKeyed(s.Target, "orders", 10, 15, 15)
		s.WantFailback(s.FailbackOf("orders"))
		whileMirrorDown(s, func() {
			rewind(s, older)
			s.Write("orders", 100, 110)
			s.Source.MustTrim("orders", 18)
		})
		s.AwaitLosses("orders-0 uncertain 10 to 14 open")
		awaitTroubles(s, "warning uncompared")
		if again := s.WantFailback(s.FailbackOf("orders")); !slices.Equal(again.Unchecked, []string{"orders"}) {
			t.Errorf("another run does not say that it could not check: %+v", again)
		}
		acceptAll(s)
		wantCleanRestart(s, "orders-0 uncertain 10 to 14 accepted")
	})
}

func TestRewind_ReturnedRecordsThatGoInSightAreNoLoss(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		writeKeyed(s.Target, "orders", 10, 15, 15)
		s.WantFailback(s.FailbackOf("orders"))
		wantCleanRestart(s)
		s.Source.MustTrim("orders", 15)
		wantCleanRestart(s)
	})
	brokertest.Bubble(t, func(t *testing.T) {
		s := startPrices(t, append(slices.Clone(quickCompaction), "min.compaction.lag.ms", "0")...)
		put(s.Target, "prices", "tea", []byte("old"))
		s.WantFailback(s.FailbackOf("prices"))
		<-time.After(30 * time.Second)
		put(s.Source, "prices", "tea", []byte("new"))
		awaitCompacted(s.Source, "prices", "tea=old")
		wantCleanRestart(s)
	})
}

// The source is restored from an older disk, and forgets that it gave a producer id to a failback that was then
// interrupted. A client gets the same id.
func TestRewind_AClientWithTheProducerIDOfAWayBack(t *testing.T) {
	start := func(t *testing.T) fixture.Sites {
		s := startPromoted(t, 1)
		older := s.Source.Brokers[0].CopyDisk()
		writeKeyed(s.Target, "orders", 10, 15, 15)
		interrupt(s, 1)
		rewind(s, older)
		return s
	}
	brokertest.Bubble(t, func(t *testing.T) { // the client's records must not be mistaken for the failback's
		s := start(t)
		writeAs(s, s.MirrorOf("orders").Failback.Producer, "orders", brokertest.Numbers(100, 105))
		wantKept(s, s.FailbackOf("orders"), failback.Written, "orders-0")
		abortFailback(s, s.FailbackOf("orders"), false)
		if done := s.Save(); len(done) != 1 || done[0].Saved != 5 {
			t.Errorf("%+v", done)
		}
	})
	brokertest.Bubble(t, func(t *testing.T) { // the source must not treat the client's records as duplicates of the failback's
		s := start(t)
		s.WantFailback(s.FailbackOf("orders"))
		code := tryWriteAs(s, s.MirrorOf("orders").Failback.Producer, "orders", brokertest.Numbers(100, 105))
		if _, end := s.Source.Ends("orders"); code != kerr.InvalidProducerEpoch.Code {
			t.Errorf("the source has answered five more records with code %d, and ends at %d", code, end)
		}
	})
}
