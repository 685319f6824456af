package txn

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

const ok = kafka.ErrNone

func TestVersion1_VerifiesOnlyWhatWasAdded(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	if p.Epoch != 0 {
		t.Fatalf("the first epoch is %d: Flink looks for 0", p.Epoch)
	}
	d.want("before the add", d.verify("a", p, false, part(0)), kafka.ErrTransactionAbortable)
	d.want("add", d.add("a", p, part(1), part(0), part(1)), ok)
	d.want("added", d.verify("a", p, false, part(0)), ok)
	d.want("another partition", d.verify("a", p, false, part(2)), kafka.ErrTransactionAbortable)
	remade := Partition{Topic: "orders", ID: kafka.TopicID{2}}
	d.want("another topic of that name", d.verify("a", p, false, remade), kafka.ErrTransactionAbortable)
	d.want("another id", d.verify("b", p, false, part(0)), kafka.ErrInvalidProducerIDMapping)
	d.want("commit", second(d.end(3, "a", p, true)), ok)
	d.want("a late batch", d.verify("a", p, false, part(0)), kafka.ErrTransactionAbortable)
	d.want("the other result", second(d.end(3, "a", p, false)), kafka.ErrInvalidTxnState)
	want := []Marker{{
		TransactionalID: "a", Transaction: Transaction{p, 1, 1}, Commit: true, CoordinatorEpoch: 1,
		Partitions: []Partition{part(0), part(1)},
	}}
	if got := d.deliver(); !reflect.DeepEqual(got, want) {
		t.Fatalf("markers %+v, want %+v", got, want)
	}
	d.wantState("a", CompleteCommit)
}

func TestBusyProducer_WritesTwoRecordsATransactionAndNeverRetries(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.want("first batch", d.verify("a", p, true, part(0)), ok)
	for range 10 {
		before := len(d.log)
		next, code := d.end(5, "a", p, true)
		d.want("commit", code, ok)
		d.want("a late batch", d.verify("a", p, true, part(0)), kafka.ErrInvalidProducerEpoch)
		d.want("the next batch", d.verify("a", next, true, part(0)), parked)
		if owed := d.m.ParkedCalls(); len(owed) != 1 {
			t.Fatalf("owes %v", owed)
		}
		d.deliver()
		d.want("after the markers", second(outcomeOf(d.replies[d.calls].Response)), ok)
		if p = next; len(d.log) != before+2 {
			t.Fatalf("%d records", len(d.log)-before)
		}
	}
	d.want("commit", second(d.end(5, "a", p, true)), ok)
	d.deliver()
	d.pass(1000)
	d.load()
	d.wantState("a", CompleteCommit)
}

func TestParkedCalls_AreToldToRetryInTime(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.add("a", p, part(0)))
	d.must(second(d.end(3, "a", p, true)))
	d.want("add", d.add("a", p, part(0)), parked)
	add := d.calls
	for range maxParked - 1 {
		d.want("verify", d.verify("a", p, true, part(0)), parked)
	}
	d.want("one too many", d.verify("a", p, true, part(0)), kafka.ErrConcurrentTransactions)
	d.pass(100)
	if owed := d.m.ParkedCalls(); !reflect.DeepEqual(owed, []effect.CallID{add}) {
		t.Fatalf("owes %v after the verifications' time", owed)
	}
	d.pass(900)
	d.want("add", second(outcomeOf(d.replies[add].Response)), kafka.ErrConcurrentTransactions)
}

func TestReplies_WaitForTheirOwnIDOnly(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.add("a", p, part(0)))
	own := d.replies[d.calls].After
	d.start("b")
	d.must(d.verify("a", p, false, part(0)))
	if got := d.replies[d.calls].After; got != own || own == 0 {
		t.Fatalf("waits for %d, want %d", got, own)
	}
}

func TestInitProducerID_FencesAndLetsAProducerRaiseItsOwnEpoch(t *testing.T) {
	d := newFixture(t)
	old := d.start("a")
	d.must(d.add("a", old, part(0)))
	d.want("a new instance", second(d.initWith(5, initOf("a", noProducer, minute))), parked)
	init := d.calls
	d.want("an abort without a producer", second(d.end(5, "a", noProducer, false)), kafka.ErrInvalidProducerIDMapping)
	if k := d.deliver(); len(k) != 1 || k[0].Commit || k[0].MarkerEpoch != old.Epoch+1 || k[0].Cause != ByFencing {
		t.Fatalf("markers %+v", k)
	}
	p, code := outcomeOf(d.replies[init].Response)
	d.want("after the markers", code, ok)
	d.want("the old one, version 4", second(d.initWith(4, initOf("a", old, minute))), kafka.ErrProducerFenced)
	d.want("the old one, version 3", second(d.initWith(3, initOf("a", old, minute))), kafka.ErrInvalidProducerEpoch)
	d.want("its commit, version 2", second(d.end(2, "a", old, true)), kafka.ErrProducerFenced)
	d.want("its commit, version 1", second(d.end(1, "a", old, true)), kafka.ErrInvalidProducerEpoch)
	d.want("its abort", second(d.end(5, "a", old, false)), kafka.ErrProducerFenced)
	for range 2 {
		if next, _ := d.initWith(5, initOf("a", p, minute)); next != (Producer{ID: p.ID, Epoch: p.Epoch + 1}) {
			t.Fatalf("%v after %v", next, p)
		}
		d.load()
	}
}

func TestInitProducerID_RefusesBadInput(t *testing.T) {
	d := newFixture(t)
	for name, c := range map[string]struct {
		q    *wire.InitProducerIDRequest
		want kafka.ErrorCode
	}{
		"no id":          {initOf("", noProducer, minute), kafka.ErrInvalidRequest},
		"a huge id":      {initOf(strings.Repeat("a", 32768), noProducer, minute), kafka.ErrInvalidRequest},
		"half a name":    {initOf("a", Producer{ID: 7, Epoch: -1}, minute), kafka.ErrInvalidRequest},
		"no timeout":     {initOf("a", noProducer, 0), kafka.ErrInvalidTransactionTimeout},
		"a long timeout": {initOf("a", noProducer, 15*minute+1), kafka.ErrInvalidTransactionTimeout},
	} {
		d.want(name, second(d.initWith(5, c.q)), c.want)
	}
	if len(d.log) > 0 {
		t.Fatal("a refusal has left records")
	}
	d.want("the maximum", second(d.initWith(5, initOf("a", noProducer, 15*minute))), ok)
}

func TestAbandonedTransaction_TimesOutAndItsIDExpires(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.verify("a", p, true, part(0)))
	d.skew = 1000 * minute // a wall clock jump does not time the transaction out
	d.pass(minute - 1)
	d.must(d.verify("a", p, true, part(1))) // activity does not extend the timeout
	d.wantState("a", Ongoing)
	d.pass(1)
	if k := d.deliver(); len(k) != 1 || k[0].Commit || k[0].Cause != ByTimeout {
		t.Fatalf("markers %+v", k)
	}
	d.want("commit", second(d.end(5, "a", p, true)), kafka.ErrProducerFenced)
	next, code := d.end(5, "a", p, false)
	d.want("abort", code, ok)
	d.want("going on", d.verify("a", next, true, part(0)), ok)
	d.must(second(d.end(5, "a", next, true)))
	d.deliver()
	d.pass(millis(testSettings.IDExpiration) - minute)
	d.skew += 1000 * minute
	d.load()
	d.pass(millis(minKeepAfterLoad) - 1)
	d.wantState("a", CompleteCommit)
	d.pass(1)
	if s := d.m.Summary(); s.IDs != 0 || s.Bytes != 0 || len(d.m.byProducer) != 0 {
		t.Fatalf("left: %+v", s)
	}
	d.load()
	d.want("expired", d.verify("a", next, true, part(0)), kafka.ErrInvalidProducerIDMapping)
}

func TestExpiry_WaitsWhileTheClockIsDoubted(t *testing.T) {
	d := newFixture(t)
	d.start("a")
	d.skew += millis(testSettings.IDExpiration)
	d.untrustedTime = d.skew
	d.load()
	d.pass(2 * millis(minKeepAfterLoad))
	if s := d.m.Summary(); s.IDs != 1 {
		t.Fatalf("the id has expired by a time that is not believed: %+v", s)
	}
	d.untrustedTime = 0
	d.pass(millis(minKeepAfterLoad))
	if s := d.m.Summary(); s.IDs != 0 {
		t.Fatalf("left: %+v", s)
	}
}

func TestFullDisk_TransactionsEndAndNoneBegins(t *testing.T) {
	d := newFixture(t)
	a, b, c := d.start("a"), d.start("b"), d.start("c")
	d.must(d.add("a", a, part(0)))
	d.must(d.add("b", b, part(0)))
	d.room = effect.NoRoom
	d.want("commit", second(d.end(3, "a", a, true)), kafka.ErrCoordinatorNotAvailable)
	d.want("a new instance", second(d.initWith(5, initOf("a", noProducer, minute))), kafka.ErrCoordinatorNotAvailable)
	d.want("an operator", d.abort("a", nil), kafka.ErrCoordinatorNotAvailable)
	d.pass(2 * minute)
	d.room = effect.ReserveOnly
	d.want("begin", d.add("c", c, part(0)), kafka.ErrCoordinatorNotAvailable)
	d.want("a new id", second(d.initWith(5, initOf("d", noProducer, minute))), kafka.ErrCoordinatorNotAvailable)
	d.want("commit", second(d.end(3, "a", a, true)), ok)
	d.pass(100)
	d.wantState("b", PrepareAbort)
}

func TestPartitions_AreBoundedByTheRecord(t *testing.T) {
	d := newFixture(t)
	id := strings.Repeat("a", 32767)
	p := d.start(id)
	added := 0
	for code := ok; code == ok; added += 4000 {
		var some []Partition
		for i := range 4000 {
			some = append(some, part(added+i))
		}
		if code = d.add(id, p, some...); code != ok {
			d.want("too many", code, kafka.ErrPolicyViolation)
			added -= 4000
		}
	}
	d.want("commit", second(d.end(5, id, p, true)), ok)
	d.load()
	if k := d.deliver(); added != 12000 || len(k) != 1 || len(k[0].Partitions) != added {
		t.Fatalf("%d partitions were added, and there are %d markers", added, len(k))
	}
}

func heapInUse() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestIdleIDs_TakeUnder1KBEach(t *testing.T) {
	ids := sizetest.Pick(5000, 100_000)
	d := newFixture(t)
	before := heapInUse()
	for i := range ids {
		id := fmt.Sprintf("payments-sink-%d-checkpoint-%d", i%64, i)
		p := d.start(id)
		d.must(d.verify(id, p, true, part(0), part(1)))
		d.must(second(d.end(5, id, p, true)))
		d.deliver()
		d.log = nil
		clear(d.replies)
	}
	used := heapInUse() - before
	t.Logf("%d bytes for each of %d ids", used/ids, ids)
	if s := d.m.Summary(); used/ids >= 1000 || used > s.Bytes {
		t.Fatalf("%d ids take %d bytes, and count as %d", s.IDs, used, s.Bytes)
	}
	d.pass(millis(testSettings.IDExpiration) + minute) // expiry must use batches small enough for the log
	if left := d.m.Summary().IDs; left != 0 {
		t.Fatalf("%d have not expired", left)
	}
}

func TestFloodOfIDs_LeavesTheOthersWorking(t *testing.T) {
	d := newFixture(t)
	d.settings.MaxBytes = 100 << 10
	d.load()
	p := d.start("a")
	code := ok
	for i := 0; code == ok; i++ {
		_, code = d.initWith(5, initOf(fmt.Sprint("flood-", i), noProducer, minute))
	}
	d.want("one too many", code, kafka.ErrPolicyViolation)
	d.want("a batch", d.verify("a", p, true, part(0)), ok)
	for i, code := 1, ok; code != kafka.ErrPolicyViolation; i++ {
		code = d.verify("a", p, true, part(i))
	}
	if s := d.m.Summary(); s.Bytes > s.MaxBytes*5/4 {
		t.Fatalf("%+v", s)
	}
	d.want("commit", second(d.end(5, "a", p, true)), ok)
	d.deliver()
	d.start("a")
}

func TestOperator_AbortsOnlyWhatIsUndecided(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.want("unknown", d.abort("b", nil), kafka.ErrTransactionalIDNotFound)
	d.want("idle", d.abort("a", nil), kafka.ErrInvalidTxnState)
	d.must(d.add("a", p, part(0), part(1)))
	d.want("another's", d.abort("a", &Producer{ID: p.ID, Epoch: 9}), kafka.ErrInvalidProducerEpoch)
	d.want("not in doubt", d.resolve("a", true), kafka.ErrInvalidTxnState)
	d.want("open", d.abort("a", &p), ok)
	d.want("again", d.abort("a", &p), ok)
	d.deliver()
	if f := d.m.Inquire(p).Value; f.Outcome != Aborted || f.MarkerEpoch != p.Epoch+1 {
		t.Fatalf("%+v", f)
	}
	p, _ = d.initWith(5, initOf("a", p, minute))
	d.must(d.add("a", p, part(0), part(1)))
	d.must(second(d.end(3, "a", p, true)))
	d.take(d.m.MarkerDone(d.now, "a", d.markers[0].Transaction, []Partition{part(0)}))
	d.want("decided", d.abort("a", nil), kafka.ErrInvalidTxnState)
	got := d.m.Describe("a").Value.Wire()
	if got.State != "PrepareCommit" || fmt.Sprint(got.Topics) != "[{orders [1]}]" || got.ProducerEpoch != int16(p.Epoch) {
		t.Fatalf("%+v", got)
	}
	d.deliver()
	d.must(d.add("a", p, part(0)))
	d.must(second(d.end(3, "a", p, false)))
	d.deliver()
	if f := d.m.Inquire(p).Value; f.Outcome != Unknown {
		t.Fatalf("two transactions had this epoch, yet %+v", f)
	}
}

func TestForcedRecovery_LeavesOpenTransactionsInDoubt(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.must(d.verify("a", p, true, part(0)))
	d.settings.TruncatedAt = d.settings.Epoch + 1
	d.load()
	d.pass(0)
	d.settings.TruncatedAt = 0 // the in-doubt state must come from the log alone
	d.load()
	d.pass(2 * millis(testSettings.IDExpiration))
	if s := d.m.Summary(); len(s.Unfinished) != 1 || !s.Unfinished[0].InDoubt ||
		d.m.Inquire(p).Value.Outcome != InDoubt || len(d.markers) > 0 {
		t.Fatalf("%+v, markers %+v", s, d.markers)
	}
	d.want("a batch", d.verify("a", p, true, part(0)), kafka.ErrConcurrentTransactions)
	d.want("its abort", second(d.end(5, "a", p, false)), kafka.ErrConcurrentTransactions)
	d.want("a new instance", second(d.initWith(5, initOf("a", noProducer, minute))), kafka.ErrConcurrentTransactions)
	d.want("a plain abort", d.abort("a", nil), kafka.ErrInvalidTxnState)
	d.want("resolve", d.resolve("a", true), ok)
	d.load()
	d.want("again", d.resolve("a", true), ok)
	d.want("otherwise", d.resolve("a", false), kafka.ErrInvalidTxnState)
	if k := d.deliver(); len(k) != 1 || !k[0].Commit || k[0].Cause != ByResolution || !k[0].IsResend {
		t.Fatalf("markers %+v", k)
	}
	if next := d.start("a"); next.ID == p.ID {
		t.Fatalf("%v is used again", next)
	}
}

func TestList_Filters(t *testing.T) {
	d := newFixture(t)
	d.start("idle")
	d.must(d.add("sink-1", d.start("sink-1"), part(0)))
	d.pass(5000)
	young := d.start("sink-22")
	d.must(d.add("sink-22", young, part(0)))
	text := func(s string) *string { return &s }
	for want, q := range map[string]wire.ListTransactionsRequest{
		"idle sink-1 sink-22 []": {DurationFilterMillis: -1, TransactionalIDPattern: text("")},
		"sink-1 sink-22 [Late]":  {DurationFilterMillis: -1, StateFilters: []string{"Ongoing", "Dead", "Late"}},
		"[Late]":                 {DurationFilterMillis: -1, StateFilters: []string{"Late"}},
		"sink-22 []":             {DurationFilterMillis: -1, ProducerIDFilters: []int64{int64(young.ID)}},
		"sink-1 []":              {DurationFilterMillis: 4000},
		"idle sink-1 []":         {DurationFilterMillis: -1, TransactionalIDPattern: text(`sink-\d|idle`)},
	} {
		f, unknown, code := NewFilter(&q)
		d.want(want, code, ok)
		got := ""
		for _, each := range d.at().List(f.WithoutPattern()).Value {
			if f.Matches(each.TransactionalID) {
				got += each.TransactionalID + " "
			}
		}
		if got += fmt.Sprint(unknown); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	for _, pattern := range []string{"(", "a)|(b", strings.Repeat("a", 5000), strings.Repeat("(a{1000})", 6),
		"(?i)" + strings.Repeat("[B-\U0001e942]", 2)} {
		_, _, code := NewFilter(&wire.ListTransactionsRequest{TransactionalIDPattern: &pattern})
		d.want("a bad pattern", code, kafka.ErrInvalidRegularExpression)
	}
	if s := d.m.Summary(); s.IDs != 3 || s.Open != 2 || s.Oldest != 5*time.Second {
		t.Fatalf("%+v", s)
	}
}

func TestErrors_DependOnTheVersion(t *testing.T) {
	for _, c := range []struct{ got, want kafka.ErrorCode }{
		{ProduceError(kafka.ErrTransactionAbortable, 10), kafka.ErrInvalidTxnState},
		{ProduceError(kafka.ErrTransactionAbortable, 11), kafka.ErrTransactionAbortable},
		{ProduceError(kafka.ErrConcurrentTransactions, 11), kafka.ErrNotEnoughReplicas},
		{ProduceError(kafka.ErrConcurrentTransactions, 12), kafka.ErrConcurrentTransactions},
		{ProduceError(kafka.ErrNotCoordinator, 13), kafka.ErrNotEnoughReplicas},
		{ProduceError(kafka.ErrProducerFenced, 13), kafka.ErrInvalidProducerEpoch},
		{OffsetCommitError(kafka.ErrTransactionAbortable, 3), kafka.ErrInvalidTxnState},
		{OffsetCommitError(kafka.ErrTransactionAbortable, 4), kafka.ErrTransactionAbortable},
		{OffsetCommitError(kafka.ErrConcurrentTransactions, 4), kafka.ErrCoordinatorLoadInProgress},
		{OffsetCommitError(kafka.ErrConcurrentTransactions, 5), kafka.ErrConcurrentTransactions},
		{OffsetCommitError(kafka.ErrNotCoordinator, 5), kafka.ErrCoordinatorLoadInProgress},
	} {
		if c.got != c.want {
			t.Errorf("%v, want %v", c.got, c.want)
		}
	}
}

// ProblemSummary, which the health check uses, allocates nothing for healthy transactions, and limits each kind of
// problem separately.
func TestTroubled_IsBounded(t *testing.T) {
	d := newFixture(t)
	for _, id := range []string{"doubt 1", "doubt 2", "doubt 3", "lost"} {
		d.must(d.verify(id, d.start(id), true, part(0)))
	}
	d.loseLastRecord()
	d.load()
	for _, id := range []string{"open", "late 1", "late 2", "late 3"} {
		p := d.start(id)
		d.must(d.verify(id, p, true, part(0)))
		if id != "open" {
			d.must(second(d.end(5, id, p, true)))
		}
	}
	decided := d.m.Describe("late 1").Value.Updated
	for _, c := range []struct {
		before             kafka.Timestamp
		most, doubts, late int
	}{{decided, 9, 3, 0}, {decided + 1, 9, 3, 3}, {decided + 1, 2, 2, 2}} {
		s, doubts := d.m.ProblemSummary(&ProblemFilter{DecidedBefore: c.before, InDoubt: c.most, Late: c.most}), 0
		for _, x := range s.Unfinished {
			if x.InDoubt {
				doubts++
			}
		}
		if doubts != c.doubts || len(s.Unfinished) != c.doubts+c.late || s.Open != 4 || s.Ending != 3 {
			t.Errorf("%+v: %+v", c, s)
		}
	}
	if n := testing.AllocsPerRun(1, func() { d.m.ProblemSummary(&ProblemFilter{}) }); n > 1 {
		t.Errorf("%v allocations to list nothing", n)
	}
}

func TestLessMemoryThanIsStored_RefusesOnlyNewIDs(t *testing.T) {
	d := newFixture(t)
	p := d.start("a")
	d.settings.NewIDBytes = 1
	d.load()
	d.want("a new id", second(d.initWith(5, initOf("b", noProducer, minute))), kafka.ErrPolicyViolation)
	d.must(d.add("a", p, part(0), part(1)))
	d.want("commit", second(d.end(5, "a", p, true)), ok)
	d.deliver()
	d.start("a")
}
