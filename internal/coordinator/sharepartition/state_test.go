package sharepartition

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// cell is the state of one offset in a naive reference implementation of a share-partition.
type cell struct {
	hole, finished bool
	holder         Holder
	count          int16
	isSuspect      bool
	pausedTo       kafka.Timestamp // the earliest time of redelivery
}

// stateModel runs a State side by side with a naive reference implementation.
type stateModel struct {
	*testing.T
	*rand.Rand
	q      *State
	limits Limits
	log    []cell
	start  kafka.Offset
	now    kafka.Timestamp
	locks  map[int]kafka.Timestamp
}

func (w *stateModel) fetch(h Holder) {
	a := FetchLimit{Records: 1 + w.IntN(6), Max: 1 + w.IntN(9), Mode: FetchMode(w.IntN(3))}
	wanted := w.q.NextEligible(a.Mode, w.limits, kafka.Offset(len(w.log)))
	if wanted.Len() == 0 {
		return
	}
	found := ReadResult{Range: Range{wanted.First, min(wanted.First+kafka.Offset(1+w.IntN(12)), kafka.Offset(len(w.log)))}}
	for o := found.First - found.First%4; o < found.End; o++ { // batches of 4 offsets
		switch n := len(found.Records); {
		case w.log[o].hole:
		case n > 0 && found.Records[n-1].End == o && o%4 != 0:
			found.Records[n-1].End++
		default:
			found.Records = append(found.Records, Range{o, o + 1})
		}
	}
	taken := w.q.Acquire(h, a, w.limits, found)
	if taken.Records > a.Max || taken.Records == 0 && !w.log[wanted.First].hole {
		w.Fatalf("%+v takes %+v of %+v", a, taken, found)
	}
	if w.IntN(8) == 0 {
		w.q.Withdraw(h, taken.Deliveries)
		return
	}
	w.q.StartLocks(h, taken.Deliveries, w.now+w.limits.Lock)
	for _, d := range taken.Deliveries {
		for o := d.First; o < d.End; o++ {
			c := &w.log[o]
			isLast, isSolo := int(d.Count) == w.limits.Deliveries, c.isSuspect && int(d.Count) >= w.limits.Deliveries-1
			if c.hole || c.finished || c.holder != 0 || o < w.start || d.Count != c.count+1 || w.now < c.pausedTo ||
				(isLast || isSolo) && (taken.Records > 1 || a.Mode == ModeNormal) || isSolo != (a.Mode == ModeSuspect) {
				w.Fatalf("offset %d is %+v, and is in %+v", o, c, taken)
			}
			c.holder, c.count, w.locks[int(o)] = h, d.Count, w.now+w.limits.Lock
		}
	}
}

func (w *stateModel) fail(c *cell, b FailureKind) {
	c.holder = 0
	isCleared := b == Released && c.isSuspect && w.limits.Backoff.First > 0
	if b == BrokerFault || b == SilentShared && int(c.count) == w.limits.Deliveries || isCleared {
		c.count--
	}
	if b != BrokerFault {
		c.finished, c.isSuspect = int(c.count) >= w.limits.Deliveries, b != Released
		c.pausedTo = w.now + min(w.limits.Backoff.First<<(c.count-1), w.limits.Backoff.Max)
	}
}

func (w *stateModel) acknowledge(h Holder) {
	first := w.q.Start() + kafka.Offset(w.IntN(8))
	ack, held := Ack{First: first, Last: first + kafka.Offset(w.IntN(3))}, true
	for o := ack.First; o <= ack.Last; o++ {
		ack.Types = append(ack.Types, Accept+AckType(w.IntN(4)))
		held = held && int(o) < len(w.log) && w.log[o].holder == h
	}
	released := SilentShared + FailureKind(w.IntN(3))
	if _, _, ok := w.q.acknowledge(h, []Ack{ack}, w.limits, w.now, released); ok != held {
		w.Fatalf("%+v of %d is taken: %t", ack, h, ok)
	}
	for i := 0; held && i < len(ack.Types); i++ {
		switch c := &w.log[int(first)+i]; ack.Types[i] {
		case Accept, Reject:
			c.holder, c.finished = 0, true
		case Release:
			w.fail(c, released)
		case Renew:
			w.locks[int(first)+i] = w.now + w.limits.Lock
		}
	}
}

// tick advances time and expires acquisition locks.
func (w *stateModel) tick(b FailureKind) {
	w.now += kafka.Timestamp(w.IntN(5))
	w.q.Expire(w.now, w.limits, func(Holder, Range) FailureKind { return b })
	for i := range w.log {
		if c := &w.log[i]; c.holder != 0 && w.locks[i] <= w.now {
			w.fail(c, b)
		}
	}
}

func (w *stateModel) compare() {
	w.q.FinishArchiving(w.q.all(), Dropped)
	w.q.Trim(w.start, 0)
	s := w.q.stored(0, ClockReading{Clock: 1, Now: w.now})
	if again, err := Decode(s.Encode()); err != nil || !reflect.DeepEqual(again, s) {
		w.Fatalf("%+v comes back as %+v: %v", s, again, err)
	}
	unfinished := 0
	for i, c := range w.log[:w.q.next] {
		at := slices.IndexFunc(s.Unfinished, func(d Unfinished) bool { return d.Overlaps(Range{kafka.Offset(i), kafka.Offset(i + 1)}) })
		if c.holder != 0 {
			c.count--
		}
		open := !c.hole && !c.finished && (c.holder != 0 || kafka.Offset(i) >= w.start)
		if open != (at >= 0) || open && (s.Unfinished[at].Count != c.count || s.Unfinished[at].IsSuspect != c.isSuspect ||
			s.Unfinished[at].Pause != max(0, c.pausedTo-w.now)) {
			w.Fatalf("offset %d is %+v, and the state %+v", i, c, s)
		}
		if open {
			unfinished++
		}
	}
	if unfinished != w.q.unfinished() || unfinished > w.limits.InFlight {
		w.Fatalf("%d are unfinished, and %d counted", unfinished, w.q.unfinished())
	}
}

func TestQueue_AgreesWithAPlainCopy(t *testing.T) {
	for seed := range uint64(300) {
		w := &stateModel{T: t, Rand: rand.New(rand.NewPCG(seed, 1)), q: &State{}, now: 1, locks: map[int]kafka.Timestamp{}}
		w.limits = Limits{Deliveries: 2 + w.IntN(5), InFlight: 3 + w.IntN(20), Lock: 6,
			Backoff: Backoff{First: kafka.Timestamp(w.IntN(3)), Max: 7}}
		for range 400 {
			switch n, h := w.IntN(20), Holder(1+w.IntN(3)); {
			case n < 4:
				w.log = append(w.log, cell{hole: w.IntN(6) == 0})
			case n < 9:
				w.fetch(h)
			case n < 17:
				w.acknowledge(h)
			case n < 19:
				w.tick(FailureKind(w.IntN(3)))
			case w.IntN(4) == 0:
				w.start = min(w.start+kafka.Offset(w.IntN(5)), kafka.Offset(len(w.log)))
			}
			w.compare()
		}
	}
}

func TestMalformed(t *testing.T) {
	one := []AckType{Accept}
	for name, acks := range map[string][]Ack{
		"negative":       {{-1, 0, one}},
		"backwards":      {{2, 1, one}},
		"overlapping":    {{0, 1, one}, {1, 2, one}},
		"without a type": {{0, 0, nil}},
		"too few types":  {{0, 2, []AckType{Accept, Accept}}},
		"a renewal":      {{0, 0, []AckType{Renew}}},
		"endless":        {{0, 1<<63 - 1, one}},
	} {
		if Malformed(acks, Reject) == "" {
			t.Errorf("%s passes", name)
		}
	}
	if why := Malformed([]Ack{{0, 9, one}, {10, 11, []AckType{Gap, Renew}}}, Renew); why != "" {
		t.Error(why)
	}
}

func TestStored_TheLargestFitsIntoAnyBatch(t *testing.T) {
	s := Stored{Next: 1<<63 - 1}
	for i := range kafka.Offset(InFlightMax) {
		s.Unfinished = append(s.Unfinished, Unfinished{Delivery{Range{i << 49, i<<49 + 1}, 30_000}, pauseMax >> (i % 2 * 27), true})
	}
	if _, err := Decode(s.Encode()); err != nil || len(s.Encode()) > 180_000 {
		t.Errorf("%d bytes: %v", len(s.Encode()), err)
	}
}

func FuzzDecode(f *testing.F) {
	good := (&Stored{Epoch: -1}).Encode()
	f.Add(good)
	f.Add((&Stored{Epoch: 3, Next: 90, Counters: Counters{1, 2, 3, 4, 0, 0},
		Unfinished: []Unfinished{{Delivery: Delivery{Range{5, 9}, 2}}, {Delivery: Delivery{Range{10, 11}, 2}}}}).Encode())
	f.Add((&Stored{Next: 90, Counters: Counters{Redeliveries: 1}, Written: ClockReading{7, 8},
		Unfinished: []Unfinished{{Delivery{Range{5, 9}, 2}, 1000, true}}}).Encode())
	f.Add(InitPoint{Wall: 1234567890123, High: 9, Stable: 7}.Encode())
	if got, err := Decode(good); err != nil || got.Epoch != -1 {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Decode(b)
		if (Check(b) == nil) != (err == nil) && !IsInitPoint(b) {
			t.Fatalf("Check and Decode disagree: %v", err)
		}
		if err != nil {
			return
		}
		q := Restore(s, s.Next, s.Written)
		kept := q.stored(s.Epoch, s.Written)
		again, err := Decode(kept.Encode())
		if err != nil || q.unfinished() > InFlightMax || q.Start() != s.Start() || !bytes.Equal(again.Encode(), kept.Encode()) {
			t.Fatalf("%+v becomes %+v: %v", s, again, err)
		}
	})
}

func TestQueue_CountsLostRecordsOnce(t *testing.T) {
	q := Restore(Stored{Next: 12, Unfinished: failed(1, Range{5, 8}, Range{10, 11})}, 100, ClockReading{})
	found := ReadResult{Range: Range{5, 30}, Records: []Range{{5, 6}}, Lost: []Range{{6, 15}, {20, 25}}}
	for range 2 {
		q.Acquire(1, FetchLimit{Records: 100, Max: 100}, Limits{Deliveries: 5, InFlight: 100}, found)
		if f := q.Stats(30); f != (Stats{Counters: Counters{Expired: 2 + 1 + 3 + 5}, InFlight: 1}) {
			t.Fatalf("%+v", f)
		}
	}
}

func failed(count int16, ranges ...Range) (list []Unfinished) {
	for _, r := range ranges {
		list = append(list, Unfinished{Delivery: Delivery{r, count}, IsSuspect: true})
	}
	return list
}

// A state without attempts, backoffs and suspects has version 0, and any other has version 1.
func TestStored_HasTheLowestVersionThatFits(t *testing.T) {
	limits := Limits{Deliveries: 5, InFlight: 100}
	q := Restore(Stored{Next: 4, Unfinished: failed(1, Range{0, 4})}, 4, ClockReading{})
	q.StartLocks(1,
		q.Acquire(1, FetchLimit{Records: 9, Max: 9}, limits, ReadResult{Range: Range{0, 4}, Records: []Range{{0, 4}}}).Deliveries, 5)
	q.Expire(5, limits, func(Holder, Range) FailureKind { return SilentShared })
	plain := Stored{Next: 4, Unfinished: []Unfinished{{Delivery: Delivery{Range{0, 4}, 2}}}}
	current := q.stored(0, ClockReading{Clock: 1, Now: 5})
	if got := plain.Encode(); !bytes.Equal(got, []byte{0, 0, 4, 0, 0, 0, 0, 1, 0, 4, 2}) {
		t.Errorf("version 0: %v", got)
	}
	if got := current.Encode(); !bytes.Equal(got, []byte{1, 0, 4, 0, 0, 0, 0, 4, 4, 0, 0, 1, 0, 4, 2<<2 | 2}) {
		t.Errorf("version 1: %v", got)
	}
}

func TestQueue_RecordsThatFailOneByOneStayFewRuns(t *testing.T) {
	limits := Limits{Deliveries: 5, InFlight: InFlightMax, Backoff: Backoff{First: 10_000}}
	q, all := &State{}, Range{0, InFlightMax}
	taken := q.Acquire(1, FetchLimit{Records: InFlightMax, Max: InFlightMax}, limits, ReadResult{Range: all, Records: []Range{all}})
	q.StartLocks(1, taken.Deliveries, 1e9)
	for o := range all.End {
		q.acknowledge(1, []Ack{{o, o, []AckType{Release}}}, limits, kafka.Timestamp(1+o), Released)
	}
	if len(q.runs) > 2*pauseSteps || q.Stats(all.End).Paused != InFlightMax {
		t.Errorf("%d runs: %+v", len(q.runs), q.Stats(all.End))
	}
}
