package producer

// Bounds of the model: an idempotent producer on one connection and one partition, whose
// topic is deleted and made again, whose leader comes and goes and may lose what is not
// committed. Four batches, at most three under way; two such accidents in any order. Every
// interleaving is visited, with the real Decide, Table and Refusals in the loop.
//
// Not modelled: requests that linger on a connection that the client has given up while the
// topic is made again. Batches of both connections may then come in any order; the client
// hears OUT_OF_ORDER_SEQUENCE_NUMBER, as with Apache Kafka. Nor sequences that wrap in that
// moment: one of 0 begins anywhere.
//
// What must hold:
//
//	no gap       what a log has of the producer are consecutive batches, each once
//	no fatal     the batch that the client waits for first is never out of order
//	no deadlock  that batch is taken when there is a leader

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// lineWorld is a state of the model.
type lineWorld struct {
	log       string // batches of the producer in the partition as it is now
	committed int
	there     bool // the topic exists and has a leader here

	acked, sent uint8
	retry       uint8  // bits of batches that were refused and not sent again yet
	queue       string // requests that the broker has not looked at
	answers     string // batches that are appended or refused, and what became of them: see below
	replies     string // the same on their way to the client
	refused     int8   // the batch that Refusals waits for, -1: none

	accidents uint8
}

// What became of a batch, in the byte behind it.
const (
	lineWaits  = 'w' // appended, not committed
	lineSafe   = 's'
	lineLost   = 'l' // it was appended, and its log is gone
	lineAgain  = 'a' // refused, retriably
	lineBroken = 'b' // out of order
)

const lineBatches, lineWindow = 4, 3

// lineRule is the rule under test; mutants switch parts of it off.
type lineRule struct {
	first     kafka.Sequence // of batch 0
	older     kafka.ProducerID
	stays     bool // the topic is not deleted
	noMemory  bool // refusals are not remembered
	onlyFound bool // only those of batches that were never appended are
	noWay     bool // nobody looks for batches that are under way
	oneEnds   bool // one batch that is taken ends the refusals of all
}

const lineProducer = 5

func (r lineRule) header(batch byte) record.Header {
	return record.Header{ProducerID: lineProducer, BaseSequence: r.first.Add(int32(batch)), Count: 1}
}

func (r lineRule) table(w *lineWorld) *Table {
	t := New()
	for offset, batch := range []byte(w.log) {
		h := r.header(batch)
		h.BaseOffset = kafka.Offset(offset)
		t.Apply(h, 0)
	}
	return t
}

func (r lineRule) refusals(w *lineWorld) *Refusals {
	x := new(Refusals)
	for batch := range byte(lineBatches) {
		if w.refused&(1<<batch) != 0 {
			x.Note(Place{}, OriginOf(r.header(batch)), kafka.ErrNotLeaderOrFollower, 0)
		}
	}
	return x
}

func (r lineRule) keep(w *lineWorld, x *Refusals) {
	w.refused = 0
	for _, e := range x.at {
		for _, b := range e.batches[:e.count] {
			w.refused |= 1 << (b.sequence - r.first)
		}
	}
}

// handle is what the broker does with the next request.
func (r lineRule) handle(w lineWorld) (lineWorld, string) {
	batch := w.queue[0]
	w.queue = w.queue[1:]
	h, refusals := r.header(batch), r.refusals(&w)
	p := Partition{IsLeader: w.there, Table: r.table(&w), OldProducers: r.older}
	b := Batch{Header: h, Earlier: Earlier{Refused: refusals.Check(Place{}, OriginOf(h), 0)}}
	if w.answers != "" && !r.noWay {
		b.Earlier.Unanswered = SomeUnanswered
	}
	d := Decide(&p, &b)
	if d.Action == CompareWithLog {
		b.Comparison = Comparison{Base: d.Original.Base, Match: Equal}
		d = Decide(&p, &b)
	}
	answer := byte(lineWaits)
	switch {
	case d.Action == Refuse && IsSentAgain(d.Code):
		if answer = lineAgain; !r.noMemory {
			refusals.Note(Place{}, OriginOf(h), d.Code, 0)
		}
	case d.Action == Refuse:
		answer = lineBroken
	case d.Action == AcknowledgeRetry && int(d.Original.Last) < w.committed:
		answer = lineSafe
	}
	if answer == lineWaits || answer == lineSafe {
		refusals.Took(Place{}, OriginOf(h))
		if r.oneEnds {
			refusals.at = nil
		}
	}
	if d.Action == Append {
		w.log += string([]byte{batch})
	}
	w.answers += string([]byte{batch, answer})
	r.keep(&w, refusals)
	broken := ""
	if answer == lineAgain && w.there && batch == w.acked && len(w.answers) == 2 && w.replies == "" {
		broken = fmt.Sprintf("deadlock: %d is refused, and nothing is before it", batch)
	}
	for i := 1; i < len(w.log); i++ {
		if w.log[i] != w.log[i-1]+1 {
			broken = fmt.Sprintf("gap: %d follows %d", w.log[i], w.log[i-1])
		}
	}
	return w, broken
}

// settle replaces what became of the batches that wait.
func settle(answers string, to byte) string {
	out := []byte(answers)
	for i := 1; i < len(out); i += 2 {
		if out[i] == lineWaits {
			out[i] = to
		}
	}
	return string(out)
}

func (r lineRule) steps(w lineWorld, add func(to lineWorld, broken, format string, args ...any)) {
	// The client sends the batch that it waits for first again, alone, or a new one.
	if w.retry != 0 {
		if w.retry&(1<<w.acked) != 0 {
			to := w
			to.retry &^= 1 << w.acked
			to.queue += string([]byte{w.acked})
			add(to, "", "client sends %d again", w.acked)
		}
	} else if w.sent < lineBatches && w.sent-w.acked < lineWindow {
		to := w
		to.queue += string([]byte{w.sent})
		to.sent++
		add(to, "", "client sends %d", w.sent)
	}
	if w.queue != "" {
		to, broken := r.handle(w)
		add(to, broken, "broker handles %d: %c", w.queue[0], to.answers[len(to.answers)-1])
	}
	if w.there && w.committed < len(w.log) {
		to := w
		to.committed, to.answers = len(w.log), settle(w.answers, lineSafe)
		add(to, "", "commit up to %d", to.committed)
	}
	if w.answers != "" && w.answers[1] != lineWaits {
		to := w
		if w.answers[1] == lineLost && !r.noMemory && !r.onlyFound {
			refusals := r.refusals(&w)
			refusals.Note(Place{}, OriginOf(r.header(w.answers[0])), kafka.ErrNotLeaderOrFollower, 0)
			r.keep(&to, refusals)
		}
		to.replies += w.answers[:2]
		to.answers = w.answers[2:]
		add(to, "", "broker answers %d: %c", w.answers[0], w.answers[1])
	}
	if w.replies != "" {
		to, batch, broken := w, w.replies[0], ""
		to.replies = w.replies[2:]
		switch {
		case w.replies[1] != lineSafe:
			to.retry |= 1 << batch
			if w.replies[1] == lineBroken && batch == w.acked {
				broken = fmt.Sprintf("fatal: %d is next and out of order", batch)
			}
		case batch != w.acked:
			broken = fmt.Sprintf("gap: %d is stored before %d", batch, w.acked)
		default:
			to.acked++
		}
		add(to, broken, "client hears of %d: %c", batch, w.replies[1])
	}
	if !w.there {
		to := w
		to.there = true
		add(to, "", "a leader")
	} else if w.accidents > 0 {
		to := w
		to.accidents--
		to.there, to.answers = false, settle(w.answers, lineLost)
		to.log = w.log[:w.committed]
		add(to, "", "the leader goes, with what is not committed")
		if !r.stays {
			to.log, to.committed = "", 0
			add(to, "", "the topic is deleted")
		}
	}
}

// explore returns the shortest way to a violation, nil when there is none.
func (r lineRule) explore() (states int, trace []string) {
	type from struct {
		prev lineWorld
		what string
	}
	start := lineWorld{there: true, accidents: 2}
	seen := map[lineWorld]from{start: {}}
	for frontier := []lineWorld{start}; len(frontier) > 0 && trace == nil; {
		var next []lineWorld
		for _, w := range frontier {
			r.steps(w, func(to lineWorld, broken, format string, args ...any) {
				if _, ok := seen[to]; trace != nil || ok && broken == "" {
					return
				}
				what := fmt.Sprintf(format, args...)
				if broken != "" {
					trace = []string{what, "=> " + broken}
					for at := w; at != start; at = seen[at].prev {
						trace = append([]string{seen[at].what}, trace...)
					}
					return
				}
				seen[to] = from{w, what}
				next = append(next, to)
			})
		}
		frontier = next
	}
	return len(seen), trace
}

func TestRemadeModel(t *testing.T) {
	for name, r := range map[string]lineRule{
		"older than the topic": {first: 1000, older: lineProducer + 1},
		"begins with it":       {older: lineProducer + 1},
		"younger":              {stays: true},
	} {
		states, trace := r.explore()
		if trace != nil {
			t.Errorf("%s:\n%s", name, strings.Join(trace, "\n"))
		}
		t.Logf("%s: %d states", name, states)
	}
}

func TestRemadeModel_EveryMutantIsRefuted(t *testing.T) {
	good := lineRule{first: 1000, older: lineProducer + 1}
	for name, m := range map[string]struct {
		change func(*lineRule)
		breaks string
	}{
		"the check of before":            {func(r *lineRule) { r.older = 0 }, "fatal"},
		"refusals are forgotten":         {func(r *lineRule) { r.noMemory = true }, "gap"},
		"those of lost batches are":      {func(r *lineRule) { r.onlyFound = true }, "gap"},
		"batches under way are not seen": {func(r *lineRule) { r.noWay = true }, "gap"},
		"one batch ends all refusals":    {func(r *lineRule) { r.oneEnds = true }, "gap"},
	} {
		r := good
		m.change(&r)
		_, trace := r.explore()
		if trace == nil || !strings.HasPrefix(trace[len(trace)-1], "=> "+m.breaks) {
			t.Errorf("%s: want a %s, got:\n%s", name, m.breaks, strings.Join(trace, "\n"))
		}
	}
}
