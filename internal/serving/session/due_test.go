package session

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Goal: prove that a fetch session never misses a partition's change. After every step, any partition with
// something new for the client must be scheduled for the next scan. A mutant for each rule shows that the check can
// fail.
//
// Method: random steps of logs that grow, commit, advance their start and fail, of notifications that arrive with a
// delay, and of a slow client.

const dueVersion = 18

// rule selects the rule that a mutant breaks. The zero value breaks none.
type rule int

const (
	ruleless      rule = iota
	readFirst          // notifications during a scan are discarded
	forgetRecords      // a partition that returned records leaves the due list
	forgetErrors       // a partition that returned an error leaves the due list
	forgetFull         // a partition that did not fit leaves the due list
	forgetNamed        // partitions in the request are not made due
	forgetNew          // a new session makes only half its partitions due
	forgetChange       // some changes are not notified
	rules
)

// modelPartition is a partition's state on its leader.
type modelPartition struct {
	start, high, end kafka.Offset
	fails            bool
}

// dueWorld models one fetch session, its partitions and its client.
type dueWorld struct {
	r          *rand.Rand
	broken     rule
	follower   bool
	partitions []modelPartition
	s          *Session
	mail       Mailbox
	unnotified []int // changed partitions whose notification is pending
	epoch      int32
	names      map[int]kafka.Offset // fetch offsets for the client's next request
	at         map[int]kafka.Offset // the client's position in each partition
}

func newDueWorld(seed uint64, partitions int) *dueWorld {
	return &dueWorld{r: rand.New(rand.NewPCG(seed, 22)), partitions: make([]modelPartition, partitions),
		names: map[int]kafka.Offset{}, at: map[int]kafka.Offset{}}
}

func (w *dueWorld) request() *wire.FetchRequest {
	q := wire.NewFetchRequest()
	q.SessionEpoch = w.epoch
	t := wire.FetchRequestTopic{}
	for i := range w.partitions {
		if from, named := w.names[i]; named {
			p := wire.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset = int32(i), int64(from)
			t.Partitions = append(t.Partitions, p)
		}
	}
	q.Topics = []wire.FetchRequestTopic{t}
	return &q
}

// begin opens a new session with all partitions.
func (w *dueWorld) begin() {
	for i := range w.partitions {
		w.names[i] = w.at[i]
	}
	w.epoch = 0
	w.s, w.mail, w.unnotified = New(dueVersion, Wanted(w.request(), dueVersion)), Mailbox{}, nil
	clear(w.names)
	if w.broken == forgetNew {
		w.leave(func(p *Partition) bool { return p.Want.Key.ID.Partition%2 == 0 })
	}
}

// leave removes the matching partitions from the due list.
func (w *dueWorld) leave(which func(*Partition) bool) {
	w.s.due = slices.DeleteFunc(w.s.due, func(p *Partition) bool {
		if !which(p) {
			return false
		}
		p.due = false
		return true
	})
}

// answer returns the result of reading a partition into a response with `room` bytes left.
func (w *dueWorld) answer(p *Partition, room int) Answer {
	x := &w.partitions[p.Want.Key.ID.Partition]
	if x.fails {
		return Answer{Code: kafka.ErrKafkaStorageError}
	}
	if p.Want.From < x.start {
		return Answer{Code: kafka.ErrOffsetOutOfRange}
	}
	bound := x.high
	if w.follower {
		bound = x.end
	}
	return Answer{HighWatermark: x.high, LogStart: x.start, Bytes: max(0, min(room, int(bound-p.Want.From))),
		More: bound > p.Want.From || w.follower && x.high < x.end}
}

// change applies a random change to a random partition.
func (w *dueWorld) change() {
	i := w.r.IntN(len(w.partitions))
	x := &w.partitions[i]
	switch w.r.IntN(6) {
	case 0, 1:
		x.end += kafka.Offset(1 + w.r.IntN(3))
	case 2, 3:
		x.high = x.end
	case 4:
		x.start = min(x.start+1, x.high)
	case 5:
		x.fails = !x.fails
	}
	w.unnotified = append(w.unnotified, i)
}

// notify puts the oldest pending notification into the session's mailbox.
func (w *dueWorld) notify() {
	if len(w.unnotified) == 0 {
		return
	}
	i := w.unnotified[0]
	w.unnotified = w.unnotified[1:]
	if w.broken == forgetChange && w.r.IntN(10) == 0 {
		return
	}
	w.mail.Put(w.partition(i), Urgent)
}

func (w *dueWorld) partition(i int) *Partition {
	return w.s.index[KeyOf(dueVersion, "", kafka.TopicID{}, int32(i))]
}

// scan reads the due partitions while further changes happen, and usually sends a response.
func (w *dueWorld) scan() {
	room, answered := w.r.IntN(6), w.r.IntN(4) > 0
	var seen []ReadResult
	for _, p := range w.s.BeginScan(w.mail.Drain(nil)) {
		if w.r.IntN(3) == 0 {
			w.change()
			w.notify()
		}
		a := w.answer(p, room)
		room -= a.Bytes
		known, _ := p.Knows(a)
		seen = append(seen, ReadResult{Partition: p, Answer: a, Included: !known})
	}
	if w.broken == readFirst {
		w.mail.Drain(nil)
	}
	w.s.EndScan(seen, answered)
	w.leave(func(p *Partition) bool {
		at := slices.IndexFunc(seen, func(x ReadResult) bool { return x.Partition == p })
		a := seen[at].Answer
		return w.broken == forgetRecords && a.Bytes > 0 || w.broken == forgetErrors && a.Code != 0 ||
			w.broken == forgetFull && a.More && a.Bytes == 0
	})
	if !answered {
		return
	}
	w.epoch = kafka.NextSessionEpoch(w.epoch)
	for _, x := range seen {
		i := int(x.Partition.Want.Key.ID.Partition)
		switch {
		case !x.Included || w.r.IntN(5) == 0: // the client ignores the result and will get it again
		case x.Answer.Code == kafka.ErrOffsetOutOfRange:
			w.at[i] = w.partitions[i].start
			w.names[i] = w.at[i]
		case x.Answer.Bytes > 0:
			w.at[i] = x.Partition.Want.From + kafka.Offset(x.Answer.Bytes)
			w.names[i] = w.at[i]
		}
	}
}

// ask sends the client's next incremental fetch. Sometimes the client seeks back first.
func (w *dueWorld) ask() error {
	if i := w.r.IntN(len(w.partitions)); w.r.IntN(3) == 0 {
		w.at[i] = kafka.Offset(w.r.IntN(int(w.at[i]) + 1))
		w.names[i] = w.at[i]
	}
	due := slices.Clone(w.s.due)
	if code := w.s.Continue(w.request(), dueVersion); code != kafka.ErrNone {
		return code
	}
	if w.broken == forgetNamed {
		w.leave(func(p *Partition) bool { return !slices.Contains(due, p) })
	}
	clear(w.names)
	return nil
}

// check reads every partition, and returns an error if a change would be missed or the lists are inconsistent.
func (w *dueWorld) check() error {
	for i := range w.partitions {
		p := w.partition(i)
		known, _ := p.Knows(w.answer(p, 1))
		if !known && !p.due && !p.mailed && !slices.Contains(w.unnotified, i) {
			return fmt.Errorf("partition %d is forgotten: %+v, the client asks from %d", i, w.partitions[i], p.Want.From)
		}
		if p.due != (slices.Index(w.s.due, p) >= 0) || p.mailed != (slices.Index(w.mail.list, p) >= 0) {
			return fmt.Errorf("partition %d does not know whether it is listed", i)
		}
	}
	if len(w.s.due) > len(w.partitions) || len(w.mail.list) > len(w.partitions) {
		return fmt.Errorf("%d partitions are due and %d in the mailbox, of %d", len(w.s.due), len(w.mail.list), len(w.partitions))
	}
	return nil
}

// play runs `steps` random steps and returns the first violation.
func (w *dueWorld) play(steps int) (err error) {
	w.begin()
	for n := range steps {
		switch w.r.IntN(8) {
		case 0, 1:
			w.change()
		case 2, 3:
			w.notify()
		case 4, 5:
			w.scan()
		case 6:
			err = w.ask()
		case 7:
			if w.r.IntN(20) == 0 {
				w.begin()
			}
		}
		if err == nil {
			err = w.check()
		}
		if err != nil {
			return fmt.Errorf("step %d: %w", n, err)
		}
	}
	return nil
}

func playDue(broken rule, worlds int) error {
	for seed := range uint64(worlds) {
		w := newDueWorld(seed, 6)
		w.broken, w.follower = broken, seed%2 == 0
		if err := w.play(400); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func TestDue_NothingIsForgotten(t *testing.T) {
	if err := playDue(ruleless, 400); err != nil {
		t.Error(err)
	}
	for broken := readFirst; broken < rules; broken++ {
		if err := playDue(broken, 400); err == nil {
			t.Errorf("mutant %d survives", broken)
		} else {
			t.Logf("mutant %d: %v", broken, err)
		}
	}
}

// Full responses must not starve later partitions, however many records the first partitions have.
func TestDue_EverybodyHasATurn(t *testing.T) {
	w := newDueWorld(1, 4)
	w.begin()
	served := map[kafka.PartitionIndex]int{}
	for range 40 {
		for i := range w.partitions[:3] { // The first three partitions keep growing. The last has one record.
			w.partitions[i].high += 5
			w.mail.Put(w.partition(i), Urgent)
		}
		w.partitions[3].high = 1
		var seen []ReadResult
		room := 1
		for _, p := range w.s.BeginScan(w.mail.Drain(nil)) {
			a := w.answer(p, room)
			if room -= a.Bytes; a.Bytes > 0 {
				served[p.Want.Key.ID.Partition]++
			}
			seen = append(seen, ReadResult{Partition: p, Answer: a, Included: true})
		}
		w.s.EndScan(seen, true)
	}
	for i := range w.partitions {
		if served[kafka.PartitionIndex(i)] != 10 {
			t.Errorf("of 40 replies, each with room for one record: %v", served)
			break
		}
	}
}

// A waiting fetch is woken once, and only by the kinds of change that it waits for. It must not wait if such a
// change has already arrived.
func TestMailbox_Await(t *testing.T) {
	var m Mailbox
	a, b := &Partition{}, &Partition{}
	if !m.Await(Urgent) || m.Put(a, HighWatermarkMoved) || !m.Put(b, Urgent) || m.Put(a, Urgent) {
		t.Error("want it woken once, by what is urgent")
	}
	if m.Await(Urgent) {
		t.Error("it waits for what has come")
	}
	if got := m.Drain(nil); len(got) != 2 || got[0] != a || got[1] != b {
		t.Errorf("%d partitions, want each once, in the order in which they changed", len(got))
	}
	if !m.Await(Urgent|HighWatermarkMoved) || !m.Put(a, HighWatermarkMoved) {
		t.Error("a high watermark does not wake who waits for it")
	}
}

// A fetch must read only the partitions that have changed, however many the session has.
func TestDue_CostsWhatHasChanged(t *testing.T) {
	var looks [2][]int
	for i, partitions := range []int{10, 10_000} {
		w := newDueWorld(1, partitions)
		w.follower = true
		w.begin()
		for step := range 20 {
			if step%2 == 1 {
				w.partitions[step%7].high++
				w.partitions[step%7].end++
				w.mail.Put(w.partition(step%7), Urgent)
			}
			var seen []ReadResult
			for _, p := range w.s.BeginScan(w.mail.Drain(nil)) {
				p.Want.From = w.partitions[p.Want.Key.ID.Partition].end // the follower is caught up
				seen = append(seen, ReadResult{Partition: p, Answer: w.answer(p, 0), Included: true})
			}
			if w.s.EndScan(seen, true); step > 0 {
				looks[i] = append(looks[i], len(seen))
			}
		}
	}
	if !slices.Equal(looks[0], looks[1]) || slices.Max(looks[0]) != 1 {
		t.Errorf("partitions looked at by each fetch: %v of 10, %v of 10000", looks[0], looks[1])
	}
}
