package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
)

// recreateMirror deletes the mirror of a topic and creates it again, throttled to `throttle` bytes per second.
func (s sites) recreateMirror(topic string, throttle int64) {
	s.t.Helper()
	s.deleteMirror(topic)
	c := cutover.CreateRequest{Throttle: &throttle}
	plan, err := s.link().PlanCopy(s.t.Context(), c)
	if err == nil {
		err = s.link().Create(s.t.Context(), c, &plan)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s sites) unthrottle() {
	s.t.Helper()
	s.here.within(time.Minute, "the throttle is lifted", func() bool { return s.link().Throttle(s.t.Context(), 0) == nil })
}

// whileMirrorDown stops the mirroring cluster, calls `change`, and starts the cluster again.
func (s sites) whileMirrorDown(change func()) {
	s.here.stopAll()
	change()
	s.here.startAll()
	s.here.within(time.Minute, "the link has a status", func() bool { return s.status().Controller != nil })
}

// wantCleanRestart restarts both clusters, and checks that the link reports no problem and only the given losses.
func (s sites) wantCleanRestart(losses ...string) {
	s.t.Helper()
	<-time.After(90 * time.Second)
	s.whileMirrorDown(func() {
		s.there.stopAll()
		s.there.startAll()
	})
	<-time.After(90 * time.Second)
	s.awaitLosses(losses...)
	s.awaitTroubles()
}

func TestRewind_ACopyAnewStopsBeforeAnInheritedOffset(t *testing.T) {
	for _, taken := range []int{3, 20} { // the source's log stays below the group's offset, or grows past it
		bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			older := s.there.boxes[0].copyDisk()
			s.write("orders", 10, 20)
			s.awaitEnd("orders", 20)
			s.here.seek("billing", "orders", 20)
			s.recreateMirror("orders", 1)
			s.wantPosition("billing", "orders", 20)
			s.whileMirrorDown(func() {
				s.rewind(older)
				s.write("orders", 100, 103)
				s.write("orders", 103, 100+taken)
			})
			s.unthrottle()
			s.awaitTrouble("orders", mirrorsource.Diverged)
			<-time.After(5 * time.Second)
			s.recreateMirror("orders", 0)
			s.wantPosition("billing", "orders", 4) // the group's offset at the source
			s.wantEqual("orders", 10+taken)
		})
	}
}

func TestRewind_ACopyAnewOfASoundSource(t *testing.T) {
	for _, c := range []struct{ isCompacted, isInterrupted bool }{{false, true}, {true, false}, {true, true}} {
		bubble(t, func(t *testing.T) {
			s := startSites(t, 1, 1)
			s.topic("prices", 1, append(slices.Clone(quickCompaction), "delete.retention.ms", "86400000")...)
			s.there.put("prices", "rye", make([]byte, 1<<10))
			s.there.put("prices", "tea", []byte("old"))
			s.mirror("prices")
			s.awaitEnd("prices", 2)
			s.here.seek("billing", "prices", 2)
			s.recreateMirror("prices", 1)
			s.awaitEnd("prices", 1)
			if c.isCompacted {
				s.there.put("prices", "tea", []byte("new"))
				s.there.awaitCompacted("prices", "tea=old")
			}
			if c.isInterrupted {
				s.whileMirrorDown(func() {})
			}
			s.unthrottle()
			if c.isCompacted && c.isInterrupted {
				s.awaitLosses("prices-0 uncertain 0 to 1 open")
				return
			}
			s.wantCleanRestart()
		})
	}
}

func TestRewind_AcceptedRecordsHaveAWitness(t *testing.T) {
	for _, isMarker := range []bool{false, true} { // whether a transaction marker reuses the offset of the last accepted record
		bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			s.wantPromoted(planned)
			older := s.there.boxes[0].copyDisk()
			s.write("orders", 10, 12)
			s.awaitLosses("orders-0 late 10 to 11 open")
			s.acceptAll()
			s.wantCleanRestart("orders-0 late 10 to 11 accepted")
			want := 2
			s.whileMirrorDown(func() {
				if s.rewind(older); isMarker {
					p := s.there.producer("shop")
					p.open("new", "orders")
					p.mustEnd(kgo.TryCommit)
					want = 1
				} else {
					s.write("orders", 50, 52)
				}
			})
			if done := s.save(); len(done) != 1 || done[0].Saved != want {
				t.Errorf("want %d records saved: %+v", want, done)
			}
		})
	}
}

func TestRewind_WithoutARecordToCompareIsUncertain(t *testing.T) {
	for _, isEmptyThere := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			s := startSites(t, 1, 1)
			s.topic("orders", 1)
			s.write("orders", 0, 5)
			older := s.there.boxes[0].copyDisk()
			if s.write("orders", 5, 10); isEmptyThere {
				s.there.mustTrim("orders", 10)
			}
			s.mirror("orders")
			s.wantPromoted(planned)
			<-time.After(30 * time.Second)
			s.here.mustTrim("orders", 10)
			s.wantCleanRestart()
			s.whileMirrorDown(func() {
				s.rewind(older)
				s.write("orders", 100, 105)
			})
			s.awaitLosses("orders-0 uncertain 0 to 9 open")
			s.awaitTroubles("warning uncompared")
			s.acceptAll()
			s.wantCleanRestart("orders-0 uncertain 0 to 9 accepted")
		})
	}
}

// The records may go at any time between two polls of the source, so the test tries several delays.
func TestRewind_RecordsThatGoRightAfterThePromotionAreNotUncertain(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Second} {
		bubble(t, func(t *testing.T) {
			s := startOrders(t, 1)
			<-time.After(delay)
			s.wantPromoted(planned)
			<-time.After(time.Second)
			s.here.mustTrim("orders", 10)
			<-time.After(30 * time.Second)
			s.wantCleanRestart()
		})
	}
}

func TestRewind_ReturnedRecordsThatGoUnseenAreUncertain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		older := s.there.boxes[0].copyDisk()
		s.here.writeKeyed("orders", 10, 15, 15)
		s.wantFailback(s.failbackOf("orders"))
		s.whileMirrorDown(func() {
			s.rewind(older)
			s.write("orders", 100, 110)
			s.there.mustTrim("orders", 18)
		})
		s.awaitLosses("orders-0 uncertain 10 to 14 open")
		s.awaitTroubles("warning uncompared")
		if again := s.wantFailback(s.failbackOf("orders")); !slices.Equal(again.Unchecked, []string{"orders"}) {
			t.Errorf("another run does not say that it could not check: %+v", again)
		}
		s.acceptAll()
		s.wantCleanRestart("orders-0 uncertain 10 to 14 accepted")
	})
}

func TestRewind_ReturnedRecordsThatGoInSightAreNoLoss(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startPromoted(t, 1)
		s.here.writeKeyed("orders", 10, 15, 15)
		s.wantFailback(s.failbackOf("orders"))
		s.wantCleanRestart()
		s.there.mustTrim("orders", 15)
		s.wantCleanRestart()
	})
	bubble(t, func(t *testing.T) {
		s := startPrices(t, append(slices.Clone(quickCompaction), "min.compaction.lag.ms", "0")...)
		s.here.put("prices", "tea", []byte("old"))
		s.wantFailback(s.failbackOf("prices"))
		<-time.After(30 * time.Second)
		s.there.put("prices", "tea", []byte("new"))
		s.there.awaitCompacted("prices", "tea=old")
		s.wantCleanRestart()
	})
}

// The source is restored from an older disk, and forgets that it gave a producer id to a failback that was then
// interrupted. A client gets the same id.
func TestRewind_AClientWithTheProducerIDOfAWayBack(t *testing.T) {
	start := func(t *testing.T) sites {
		s := startPromoted(t, 1)
		older := s.there.boxes[0].copyDisk()
		s.here.writeKeyed("orders", 10, 15, 15)
		s.interrupt(1)
		s.rewind(older)
		return s
	}
	bubble(t, func(t *testing.T) { // the client's records must not be mistaken for the failback's
		s := start(t)
		s.writeAs(s.mirrorOf("orders").Failback.Producer, "orders", numbers(100, 105))
		s.wantKept(s.failbackOf("orders"), failback.Written, "orders-0")
		s.abortFailback(s.failbackOf("orders"), false)
		if done := s.save(); len(done) != 1 || done[0].Saved != 5 {
			t.Errorf("%+v", done)
		}
	})
	bubble(t, func(t *testing.T) { // the source must not treat the client's records as duplicates of the failback's
		s := start(t)
		s.wantFailback(s.failbackOf("orders"))
		code := s.tryWriteAs(s.mirrorOf("orders").Failback.Producer, "orders", numbers(100, 105))
		if _, end := s.there.ends("orders"); code != kerr.InvalidProducerEpoch.Code {
			t.Errorf("the source has answered five more records with code %d, and ends at %d", code, end)
		}
	})
}
