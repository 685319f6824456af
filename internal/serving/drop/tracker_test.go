package drop

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

var (
	began  = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	stream = Stream{TopicID: kafka.TopicID{1}, Producer: 7}
	// nothingCame is the state on a leader that accepts writes and has committed no batch of the producer.
	nothingCame = ProducerState{Knowledge: Remembered, Committed: kafka.NoSequence, LeaderEpoch: 3, Open: true}
)

const forNow = kafka.ErrNotEnoughReplicas

// batch returns a batch of ten records from an idempotent producer.
func batch(sequence kafka.Sequence, code kafka.ErrorCode, changes ...func(*Batch)) *Batch {
	x := &Batch{Writer: Writer{Topic: "orders", User: "User:ann", ClientID: "shop"}, Stream: stream, Sequence: sequence, Records: 10,
		Client: Client{Host: "a", Software: "librdkafka", Delivery: Idempotent}, Stamp: kafka.Timestamp(sequence), At: began, Code: code,
		Authorized: true, LeaderEpoch: 3}
	for _, change := range changes {
		change(x)
	}
	return x
}

func by(software string) func(*Batch) { return func(x *Batch) { x.Software = software } }
func with(d Delivery) func(*Batch)    { return func(x *Batch) { x.Delivery = d } }
func single(x *Batch)                 { x.Records = 1 }
func bumped(x *Batch)                 { x.Epoch++ }
func restamped(x *Batch)              { x.Stamp += 1000 }

func hear(b *Tracker, s ProducerState) {
	b.ResolveRetries(map[Stream]ProducerState{stream: s}, time.Second, time.Second)
}

func report(books ...*Tracker) Report {
	parts := map[kafka.BrokerID]Part{}
	for i, b := range books {
		parts[kafka.BrokerID(i)] = b.List(Filter{})
	}
	return Merge(parts)
}

func told(books ...*Tracker) string {
	var words []string
	say := func(what any, n int64) {
		if n != 0 {
			words = append(words, fmt.Sprint(n, " ", what))
		}
	}
	for _, p := range report(books...).Producers {
		for _, kind := range Kinds() {
			say(kind, p.Records(kind))
		}
		say("waiting", p.Waiting)
		say("retried", p.Retried)
		say("unknown", p.Unknown)
	}
	return strings.Join(words, ", ")
}

func restarted(t testing.TB, b *Tracker) *Tracker {
	file, err := Encode(b.Stored())
	if err == nil {
		b, err = Decode(file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestBook_Traces(t *testing.T) {
	const large, top = kafka.ErrMessageTooLarge, math.MaxInt32
	stored := func(s kafka.Sequence) ProducerState {
		return ProducerState{Knowledge: Remembered, Committed: s, Open: true}
	}
	forgotten := func(e kafka.LeaderEpoch) ProducerState {
		return ProducerState{Knowledge: Forgotten, LeaderEpoch: e, Open: true}
	}
	quiet, ended, franz := nothingCame, ProducerState{Knowledge: Ended}, by(FranzGo)
	for name, c := range map[string]struct {
		events []any
		want   string
	}{
		"acks=0":                   {[]any{batch(0, forNow, with(AcksZero)), batch(0, large, with(AcksZero), by(Java))}, "20 lost"},
		"acks=0, perhaps appended": {[]any{batch(0, kafka.ErrKafkaStorageError, with(AcksZero))}, "10 unknown"},
		"too large":                {[]any{batch(0, large), quiet, quiet}, "10 refused"},
		"split":                    {[]any{batch(0, large, by(Java)), batch(0, 0, by(Java), single), stored(9)}, "10 retried"},
		"split in vain":            {[]any{batch(0, large, by(Java)), batch(0, large, single), quiet, quiet}, "1 refused, 9 unknown"},
		"without idempotence":      {[]any{batch(0, forNow, with(AcksAll)), quiet, quiet}, "10 unknown"},
		"without a name":           {[]any{batch(0, forNow, by("")), quiet, quiet}, "10 unknown"},
		"out of order":             {[]any{batch(0, forNow), batch(0, kafka.ErrOutOfOrderSequenceNumber), quiet, quiet}, "10 unknown"},
		"given up":                 {[]any{batch(0, forNow), batch(10, forNow), batch(0, forNow), quiet, quiet}, "20 given-up"},
		"silence proves nothing":   {[]any{batch(0, forNow), quiet, ProducerState{}, ProducerState{}, quiet}, "10 waiting"},
		"a late retry":             {[]any{batch(0, forNow), quiet, quiet, stored(9)}, "10 retried"},
		"a new epoch":              {[]any{batch(0, forNow), quiet, ended}, "10 unknown"},
		"refused in a new epoch":   {[]any{batch(0, forNow), batch(0, large, bumped), quiet, quiet}, "10 refused, 10 unknown"},
		"doubted in a new epoch":   {[]any{batch(0, forNow), batch(0, forNow, bumped), quiet, quiet}, "10 waiting, 10 unknown"},
		"refused in a late epoch":  {[]any{batch(0, forNow), quiet, quiet, batch(0, large, bumped)}, "10 refused, 10 given-up"},
		"a late epoch":             {[]any{batch(0, forNow), quiet, quiet, ended}, "10 given-up"},
		"forgotten elsewhere":      {[]any{batch(0, forNow), forgotten(4), forgotten(4)}, "10 unknown"},
		"forgotten here":           {[]any{batch(0, forNow), forgotten(3), forgotten(3)}, "10 given-up"},
		"sequences wrap":           {[]any{batch(top-4, forNow), batch(5, forNow), stored(4), quiet, quiet}, "10 given-up, 10 retried"},
		"sequences reused":         {[]any{batch(0, forNow, franz), batch(0, 0, franz, restamped), stored(9)}, "10 given-up"},
		"perhaps reused":           {[]any{batch(0, forNow, franz), stored(9)}, "10 unknown"},
		"stamped anew":             {[]any{batch(0, forNow), batch(0, 0, restamped)}, "10 retried"},
		"another user's batch":     {[]any{batch(0, forNow), batch(0, large, func(x *Batch) { x.User += "e" })}, "10 waiting, 10 refused"},
	} {
		b := NewTracker()
		for _, event := range c.events {
			switch x := event.(type) {
			case *Batch:
				b.Note(x)
			case ProducerState:
				hear(b, x)
			}
		}
		if got := told(b); got != c.want {
			t.Errorf("%s: %q, not %q", name, got, c.want)
		}
	}
}

// Enumerates all short histories of a producer with up to two batches in flight and two brokers. Exactly the
// records that were rejected and never stored must be reported as dropped. Each mutant withholds information from
// the trackers, and must be detected.
func TestBook_Model(t *testing.T) {
	sizetest.Slow(t)
	const steps, choices = 4, 10
	for _, mutant := range []string{"", "leaders are not asked", "nothing is stored", "books are not merged"} {
		var wrong string
		for life := 0; life < int(math.Pow(choices, steps)) && wrong == ""; life++ {
			books, stored, refusedTo := []*Tracker{NewTracker(), NewTracker()}, kafka.Sequence(0), kafka.Sequence(0)
			ask := func(b *Tracker) {
				s := nothingCame
				if mutant != "leaders are not asked" {
					s.Committed = stored - 1
				}
				hear(b, s)
			}
			for step, rest := 0, life; step < steps; step, rest = step+1, rest/choices {
				switch b, act := &books[rest%2], rest%choices/2; {
				case act < 2:
					for i := range kafka.Sequence(act + 1) {
						(*b).Note(batch(stored+10*i, forNow))
						refusedTo = max(refusedTo, stored+10*i+10)
					}
				case act == 2:
					(*b).Note(batch(stored, kafka.ErrNone))
					stored += 10
				case act == 3:
					ask(*b)
				case mutant == "nothing is stored":
					*b = NewTracker()
				default:
					*b = restarted(t, *b)
				}
			}
			for _, b := range slices.Repeat(books, 3) {
				ask(b)
			}
			producers := report(books...).Producers
			if mutant == "books are not merged" {
				producers = append(report(books[0]).Producers, report(books[1]).Producers...)
			}
			var givenUp, waiting int64
			for _, p := range producers {
				givenUp, waiting = givenUp+p.Records(NotRetried), waiting+p.Waiting
			}
			if want := int64(max(0, refusedTo-stored)); givenUp != want || waiting != 0 {
				wrong = fmt.Sprintf("life %04d: %s, not %d given up", life, told(books...), want)
			}
		}
		if (wrong == "") != (mutant == "") {
			t.Errorf("mutant %q: %q", mutant, wrong)
		}
	}
}

func TestBook_ACrowdLosesNoCountAndHidesNobody(t *testing.T) {
	const crowd = 30_000
	for _, users := range []int{1, 50, crowd} {
		b := NewTracker()
		b.Note(batch(0, kafka.ErrInvalidRecord, single))
		for i := range crowd {
			stranger := func(x *Batch) {
				x.Writer = Writer{Topic: fmt.Sprint(i), User: kafka.Principal(fmt.Sprint("User:", i%users)), ClientID: fmt.Sprint(i)}
			}
			b.Note(batch(0, kafka.ErrInvalidRecord, stranger))
			b.Note(batch(0, forNow, stranger))
		}
		b.Note(batch(0, kafka.ErrInvalidRecord, single, func(x *Batch) { x.User = "User:late" }))
		p := b.List(Filter{})
		most := func(l limits) int { return min(l.rows, users*l.share+2) }
		if len(p.Entries) > 3*most(storedLimits)+1 || len(p.PendingRetries) > most(storedLimits) ||
			len(p.Activities) > most(activityLimits) {
			t.Errorf("%d users: %d entries, %d doubts, %d writers", users, len(p.Entries), len(p.PendingRetries), len(p.Activities))
		}
		totals, sum := p.Totals(100, func(string) bool { return true }), int64(0)
		for _, e := range totals {
			sum += e.Records
		}
		if sum != 10*crowd+2 || len(totals) > 108 {
			t.Errorf("%d users: %d records in %d series", users, sum, len(totals))
		}
		cut := p.Limit(100)
		shops := slices.DeleteFunc(cut.Entries, func(e Entry) bool { return e.ClientID != "shop" })
		if users < 100 && len(shops) != 2 || cut.Omitted == 0 || !cut.Crowded {
			t.Errorf("%d users: %d are left out, and the shops are %v", users, cut.Omitted, shops)
		}
		b.Expire(began.Add(2*ActiveFor), time.Hour)
		if b.MayWarn() || len(b.entryQuota[named].of)+len(b.retryQuota.of)+len(b.activities.byOwner) > 0 {
			t.Errorf("%d users: something outlives its expiry", users)
		}
	}
}

func TestBook_AcceptsOnlyWhatIsSurelyMeant(t *testing.T) {
	b := NewTracker()
	b.Note(batch(0, kafka.ErrInvalidRecord))
	b.Note(batch(0, forNow))
	b.NoteReport(Writer{User: "User:ann", ClientID: "shop"}, Client{}, true, 3, began)
	orders := FilterOf(Filter{Topic: new("orders")}.Query())
	if listed, gone := b.List(orders), b.Accept(orders); len(listed.Entries) != 2 || len(gone.Entries) != 1 {
		t.Errorf("listed %v, accepted %v", listed, gone)
	}
	if got := told(b); got != "3 reported, 10 waiting" {
		t.Errorf("left are %s", got)
	}
}

func TestTracker_ErrorsInTransactionsAreListedButFireNoAlert(t *testing.T) {
	b, shop := NewTracker(), batch(0, 0).Writer
	b.Note(batch(0, kafka.ErrInvalidRecord, with(Transactional)))
	b.NoteReport(shop, Client{Delivery: Transactional}, true, 9, began)
	alerting := func() (n int64) {
		for _, e := range b.Stored().Totals(100, func(string) bool { return true }) {
			n += e.Records
		}
		return n
	}
	if b = restarted(t, b); b.MayWarn() || alerting() != 0 || told(b) != "10 refused, 9 reported" {
		t.Errorf("in transactions: may warn %t, %d in the metric, listed are %s", b.MayWarn(), alerting(), told(b))
	}
	b.NoteReport(shop, Client{}, true, 2, began)
	if first := report(b).Producers[0].Evidence[0]; !b.MayWarn() || alerting() != 2 || first.InTransaction {
		t.Errorf("also outside: may warn %t, %d in the metric, first is %+v", b.MayWarn(), alerting(), first)
	}
}

func keptFile(t testing.TB) []byte {
	file, err := os.ReadFile("testdata/version1/holdfast.signs")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestDecode_Version1(t *testing.T) {
	file := keptFile(t)
	if b, err := Decode(file); err != nil || told(b) != "10 lost, 10 refused, 10 given-up, 3 reported" {
		t.Fatal(b, err)
	}
	for i := range file {
		spoilt := slices.Clone(file)
		spoilt[i] ^= 1
		if _, err := Decode(spoilt); err == nil {
			t.Errorf("a wrong bit in byte %d is believed", i)
		}
	}
}

func FuzzDecode(f *testing.F) {
	_, body, _ := strings.Cut(string(keptFile(f)), "\n")
	f.Add([]byte(body))
	f.Fuzz(func(_ *testing.T, body []byte) {
		if b, err := Decode(slices.Concat(headOf(body), []byte("\n"), body)); err == nil {
			hear(b, nothingCame)
			told(b)
			b.Accept(Filter{})
		}
	})
}
