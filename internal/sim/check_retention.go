package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/isr"
	"holdfast/internal/sim/operator"
	"holdfast/internal/storage/permit"
)

// retention checks that logs lose their beginnings only as far as an operator has allowed, and
// that no acknowledged trim is undone.
type retention struct {
	w        *World
	settings operator.Settings
	held     bool // the topic is deleted, or deletion is paused
	copied   bool // it is a mirror, and has no retention of its own
	// files are those that brokers have had, by what they state to the controller. A file counts
	// from when the metadata has its statement.
	files map[string]operator.Values
	books map[kafka.TopicIDPartition]*kept
}

// kept is what is known of one partition. The book has an entry for each committed batch.
type kept struct {
	book  operator.Book
	trims []isr.Trim // acknowledged
	// compactable is how much was committed when the topic was last set to compact.
	compactable kafka.Offset
}

func newRetention(w *World) *retention {
	x := &retention{w: w, files: map[string]operator.Values{}, books: map[kafka.TopicIDPartition]*kept{}}
	x.settings.Files = map[kafka.BrokerID]operator.Values{}
	return x
}

func (x *retention) of(id kafka.TopicIDPartition) *kept {
	if x.books[id] == nil {
		x.books[id] = &kept{}
	}
	return x.books[id]
}

func (x *retention) know(file *config.Broker, lines operator.Values) {
	x.files[fmt.Sprint(file.Stated())] = lines
}

// applied follows the newest metadata. The settings before it have been in force until now.
func (x *retention) applied(image *meta.Image) {
	x.pass()
	s := &x.settings
	if t := x.topicIn(image); t != nil {
		s.Topics = map[string]operator.Values{topicName: t.Configs}
		x.held = t.Deleted != nil || isPaused(image)
		x.copied = t.Mirror.IsCopying()
	}
	maps.DeleteFunc(s.Files, func(id kafka.BrokerID, _ operator.Values) bool { return image.Broker(id) == nil })
	s.Cluster, s.Brokers = image.Config(meta.ClusterResource()), map[kafka.BrokerID]operator.Values{}
	for _, b := range image.Brokers() {
		s.Brokers[b.ID] = image.Config(meta.BrokerResource(b.ID))
		if stated := image.Stated(b.ID); stated != nil {
			s.Files[b.ID] = x.files[fmt.Sprint(stated.Values)]
		}
	}
	if !s.IsFinal() && image.Stored() != nil {
		s.Finalise()
	}
	switch {
	case len(s.Files) != len(s.Brokers): // nothing is stored while a broker is unheard
	case policy.Read(image).IsSettled():
		s.Settle()
	default: // a recovery has removed brokers, and a file may change again before the controller stores what the rest say
		s.Notice()
	}
}

// topicIn finds the topic, which has its first name until its clients know it.
func (x *retention) topicIn(image *meta.Image) *meta.Topic {
	if x.w.load == nil || x.w.load.topic.IsZero() {
		return image.TopicByName(topicName)
	}
	return image.TopicByID(x.w.load.topic)
}

// pass notes what may have gone until now. Nothing may before the first defaults are stored.
func (x *retention) pass() {
	if !x.held {
		x.allow()
	}
}

func (x *retention) allow() {
	if !x.settings.IsFinal() || x.w.load == nil {
		return
	}
	inForce := x.settings.Allows(topicName)
	if x.copied {
		inForce.Age, inForce.Bytes = operator.Never, operator.Never
	}
	for id, k := range x.books {
		allowed := inForce
		allowed.Bytes -= x.w.load.underWay(id.Partition) // they count in the size of a leader's log
		k.book.Pass(epochOfWorld.Add(x.w.now+x.leeway()).UnixMilli(), allowed)
		if allowed.Compacts {
			k.compactable = x.w.check.historyOf(id).end()
		}
	}
}

// demands is what has to be deleted.
func (x *retention) demands() operator.Allowance {
	stored := x.w.check.newest.Stored()
	if x.held || stored == nil {
		return operator.Allowance{Age: operator.Never, Bytes: operator.Never}
	}
	return x.settings.Demands(topicName, stored.Values)
}

// compacted: a round has taken no record that came when the topic was not compacted any more.
func (x *retention) compacted(r *replica) {
	if x.pass(); !r.isInternal() && r.round.Summary.To > x.of(r.id).compactable {
		x.w.find("GONE: %s is compacted up to %d, and nobody has allowed that: %+v", r, r.round.Summary.To, x.settings)
	}
}

// leeway is how early something may expire: a broker goes by its own clock while that is within a second of the others.
func (x *retention) leeway() time.Duration {
	if x.w.result.Faults["clock jump"] > 0 {
		return time.Second
	}
	return 0
}

// look is told where a replica's log starts.
func (x *retention) look(r *replica, s *shadow, h *history) {
	o := r.p.Offsets()
	if r.isInternal() {
		if o.LogStart > 0 {
			x.w.find("GONE: %s starts at %d, and is only compacted", r, o.LogStart)
		}
		return
	}
	k := x.of(r.id)
	if o.LogStart > s.start {
		x.pass()
		last := slices.IndexFunc(h.spans, func(b span) bool { return b.end >= o.LogStart })
		if last < 0 || !k.book.MayBeGone(last) && !x.agesEarlier(r, last) {
			x.w.find("GONE: %s starts at %d, and nobody has allowed that; the settings allow %+v: %+v", r, o.LogStart,
				x.settings.Allows(topicName), x.settings)
		}
	}
	s.start = o.LogStart
	x.w.check.unread.look(r, o.LogStart)
	for _, t := range k.trims {
		if o.Leading && o.Epoch >= t.Epoch && o.LogStart < t.Start {
			x.w.find("BACK: %s leads in epoch %d from offset %d, after a trim to %d in epoch %d", r, o.Epoch, o.LogStart, t.Start, t.Epoch)
		}
	}
}

// agesEarlier reports whether nothing that is too young among the batches up to last counts for the age of its segment. What
// compaction has removed does not. Nor does a back-fill beside records of the present, which transactions write: as in Kafka,
// such a segment is as old as its newest timestamp.
func (x *retention) agesEarlier(r *replica, last int) bool {
	c, k := x.w.check, x.of(r.id)
	h := c.historyOf(r.id)
	isMixed := false
	for i, b := range h.spans[:last+1] {
		isMixed = isMixed || x.w.plan.has(backFill) && b.transactional && k.book.IsExpired(i)
	}
	counts := func(i int) bool {
		return i <= last && !k.book.MayBeGone(i) && !k.book.IsExpired(i) && (!isMixed || h.spans[i].transactional)
	}
	for i, b := range h.spans {
		if counts(i) && (!x.w.plan.compacted || b.end > k.compactable) {
			return false
		}
	}
	if !x.w.plan.compacted {
		return true
	}
	for _, value := range new(keyTable).upTo(c, r.id, c.ledger.decidedBelow(r.id, h.end())) {
		if !value.Deleted && counts(h.indexOf(value.At)) {
			return false
		}
	}
	return true
}

// olderThan is the end of what may be in segments of more than an age in milliseconds. Where records need not count for the age
// of their segment (see agesEarlier), that is everything.
func (x *retention) olderThan(id kafka.TopicIDPartition, age int64) kafka.Offset {
	if age == operator.Never {
		return 0
	}
	if p := &x.w.plan; p.compacted || p.transactional && p.has(backFill) {
		return permit.Everything
	}
	h, until := x.w.check.historyOf(id), epochOfWorld.Add(x.w.now+x.leeway()).UnixMilli()-age
	end := h.end()
	for i, b := range slices.Backward(h.spans) {
		if b.marker != undecided { // the book has no time of it
			continue
		}
		if x.of(id).book.WrittenAt(i) <= until {
			break
		}
		end = b.base
	}
	return end
}

func (x *retention) trimmed(r *replica, t isr.Trim) {
	x.w.note("%s acknowledges a trim to %d", r, t.Start)
	k := x.of(r.id)
	k.trims = append(k.trims, t)
}

// beyondRetries counts the committed batches that lie before the last ones of every producer.
func (c *checker) beyondRetries(id kafka.TopicIDPartition) int {
	spans := c.historyOf(id).spans
	if c.w.load.isQuiet {
		return len(spans)
	}
	count, seen := len(spans), map[kafka.ProducerID]int{}
	for i, x := range slices.Backward(spans) {
		if x.isCopy() || x.transactional && !c.ledger.mayComeAgain(id, x) {
			continue
		}
		if seen[x.producer]++; seen[x.producer] <= windowMax {
			count = i
		}
	}
	return count
}

// before returns the committed batches from an offset up to where a log starts.
func (h *history) before(from, start kafka.Offset) (list []span) {
	for from < start {
		x, ok := h.at(from)
		if !ok || x.end > start {
			break
		}
		list, from = append(list, x), x.end
	}
	return list
}
