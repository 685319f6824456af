package cutover

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// An offset means the same on both sides only as far as they have one history. A source can lose records and give their offsets
// to others before the link notices, so a record that both sides have is the proof, and no state or end.

// history is what a comparison has found of one partition of a copy.
type history struct {
	job    job // its end is where the search has begun
	start  kafka.Offset
	search convert.Parting
	err    error
}

func historyOf(t mirrorcall.Topic, index kafka.PartitionIndex) *history {
	return &history{job: job{topic: t, partition: index}}
}

// trace searches the partitions backwards, each from the lower of the two ends.
func (l Link) trace(ctx context.Context, all []*history) {
	if len(all) == 0 {
		return
	}
	var names []string
	for _, h := range all {
		names = append(names, h.job.topic.Name)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	starts, noStarts := l.offsets(ctx, names, source.Start)
	stable, noEnds := l.offsets(ctx, names, source.Stable)
	var group fanout.Group
	var next atomic.Int64
	m := meter{link: l, partitions: len(all), toldAt: l.Conn.Clock.Now()}
	for range partitionsAtOnce {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(all)); i = next.Add(1) - 1 {
				h := all[i]
				h.start, h.job.end = starts.Of(h.job.topic.Name, h.job.partition), stable.Of(h.job.topic.Name, h.job.partition)
				if h.err = cmp.Or(noStarts, noEnds); h.err == nil {
					h.err = h.trace(ctx, partitionAsked{l, h.job, &m})
				}
				m.add(1, 0)
			}
		})
	}
	group.Wait()
}

func (h *history) trace(ctx context.Context, s sides) error {
	if min(h.start, h.job.end) == kafka.NoOffset {
		return source.Errorf(source.NoLeader, "the source does not tell its end")
	}
	if ends := h.job.topic.Ends; int(h.job.partition) < len(ends) {
		h.job.end = min(h.job.end, max(0, ends[h.job.partition]))
	} else {
		here, _, err := s.digests(ctx, 0, 0)
		if err != nil {
			return err
		}
		h.job.end = min(h.job.end, here.To)
	}
	for h.search = convert.NewParting(h.job.end); !h.search.IsDone(); {
		from, to := h.search.Next()
		here, there, err := s.digests(ctx, from, to)
		if err != nil {
			return err
		}
		if !h.search.Take(here, there) {
			return source.Errorf(source.Failed, "one side has sent no records from offset %d on", from)
		}
	}
	return nil
}

// safeThere is the highest offset below which the source has no record that the copy lacks.
func (h *history) safeThere() kafka.Offset {
	if _, there, found := h.search.Shared(); found && h.err == nil {
		return there
	}
	return max(0, h.start)
}

// safeHere is the highest offset below which a promoted topic has no record that the source never had.
func (h *history) safeHere() kafka.Offset {
	t := h.job.topic
	here, _, found := h.search.Shared()
	switch {
	case h.err != nil:
		return 0
	case found:
		return here
	case h.search.At() == kafka.NoOffset && t.Phase != forcedPhase && partedAt(t, h.job.partition) >= h.job.end:
		return h.job.end // one side has deleted all that the promotion has checked
	}
	return 0
}

// partedAt is from where on the stored ranges doubt that the source had the records here; the highest offset if they do not.
func partedAt(t mirrorcall.Topic, index kafka.PartitionIndex) kafka.Offset {
	from := kafka.Offset(math.MaxInt64)
	for _, x := range t.Losses {
		isDoubt := x.IsOpen() && (x.Cause == mirrorcall.Unchecked || x.Cause == mirrorcall.Uncertain)
		if x.Partition == index && (x.Cause == mirrorcall.LateWrites || isDoubt) {
			from = min(from, x.From)
		}
	}
	return from
}

// keepToHistory lowers the offsets of moves to what both sides are known to share. A mirror that has reached an offset has
// compared its end itself. A promoted topic has not, and its late ranges may be yet to come.
func (l Link) keepToHistory(ctx context.Context, here copies, moves []Move) {
	byPlace := map[kafka.TopicPartition]*history{}
	var all []*history
	for _, m := range moves {
		for _, x := range m.Offsets {
			if t, place := here[x.Topic], at(x.Topic, x.Partition); m.Error == nil && !t.IsCopying() && byPlace[place] == nil {
				byPlace[place] = historyOf(t, x.Partition)
				all = append(all, byPlace[place])
			}
		}
	}
	l.trace(ctx, all)
	type doubt struct {
		move   *Move
		offset *source.Commit
		limit  kafka.Offset
	}
	var doubts []doubt
	var topics []string
	for i := range moves {
		m := &moves[i]
		for k, x := range m.Offsets {
			limit := partedAt(here[x.Topic], x.Partition)
			if h := byPlace[at(x.Topic, x.Partition)]; h != nil {
				limit, m.Error = min(limit, h.safeHere()), cmp.Or(m.Error, h.uncompared())
			}
			if m.Error == nil && x.Offset > limit {
				doubts, topics = append(doubts, doubt{m, &m.Offsets[k], limit}), append(topics, x.Topic)
			}
		}
	}
	if len(doubts) == 0 {
		return
	}
	doors, _ := ops.ListDoors(ctx, l.Conn) // without them no leader tells its start
	starts, _ := replicas(ctx, doors, slices.Compact(slices.Sorted(slices.Values(topics))))
	for _, d := range doubts {
		d.move.lower(d.offset, d.limit, starts)
	}
}

// uncompared is nil also for a topic that the source no longer has: it shares nothing with the copy.
func (h *history) uncompared() *source.Error {
	why := causeOf(h.err)
	if why == nil || why.Cause == source.Missing || why.Cause == source.Recreated {
		return nil
	}
	return source.Errorf(why.Cause, "%s could not be compared with the source: %s", at(h.job.topic.Name, h.job.partition), why.Text)
}

// lower stays within the log: below its start, auto.offset.reset would skip to the end.
func (m *Move) lower(x *source.Commit, to kafka.Offset, starts leaders) {
	place := at(x.Topic, x.Partition)
	leader, told := starts[place]
	if !told {
		m.Error = cmp.Or(m.Error, source.Errorf(source.NoLeader, "%s has no leader here that tells its start", place))
		return
	}
	if to = max(to, leader.LogStart); to >= x.Offset {
		return
	}
	change := changeOf(Parted, *x, to)
	if i := slices.IndexFunc(m.Changes, func(c Change) bool { return at(c.Topic, c.Partition) == place }); i >= 0 {
		change.From = m.Changes[i].From // one line, from its offset at the source
		m.Changes = slices.Delete(m.Changes, i, i+1)
	}
	m.Changes, x.Offset = append(m.Changes, change), to
}

// histories are those of the copies that some positions lie in.
type histories map[kafka.TopicIDPartition]*history

func (all histories) of(p mirrorcall.Position) *history {
	return all[kafka.TopicIDPartition{TopicID: p.ID, Partition: p.Partition}]
}

// safeThere is the highest offset that a position may get at the source, or in a new copy.
func (all histories) safeThere(p mirrorcall.Position) kafka.Offset {
	if p.Doubted { // the copy may have joined two histories, so its end proves nothing
		return max(0, all.of(p).start)
	}
	return all.of(p).safeThere()
}

func (l Link) historiesOf(ctx context.Context, positions []mirrorcall.Position) histories {
	all := histories{}
	var list []*history
	for _, p := range positions {
		if all.of(p) == nil {
			h := historyOf(mirrorcall.Topic{Name: p.Topic, ID: p.ID}, p.Partition)
			h.job.byID = true
			all[kafka.TopicIDPartition{TopicID: p.ID, Partition: p.Partition}], list = h, append(list, h)
		}
	}
	l.trace(ctx, list)
	for _, h := range list {
		if why := h.uncompared(); why != nil {
			l.tell("warning: %s", why.Text)
		}
	}
	return all
}

// heardLately is how old a mirror's own check may be, for a login that may not compare.
const heardLately = 10 * time.Second

// SafeAtSource has, for some partitions of the link, the highest offset that a group which has read them here may get at the source.
func (l Link) SafeAtSource(ctx context.Context, status mirrorcall.Status,
	places []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	here, safe := copiesOf(status.Topics), map[kafka.TopicPartition]kafka.Offset{}
	var all []*history
	for _, place := range places {
		h := historyOf(here[place.Topic], place.Partition)
		h.job.byID = true
		all = append(all, h)
	}
	l.trace(ctx, all)
	for i, h := range all {
		t, index, limit := h.job.topic, h.job.partition, h.safeThere()
		if errors.Is(h.err, kerr.ClusterAuthorizationFailed) { // only an administrator compares; the link does so by itself, too
			if !t.IsCopying() || int(index) < len(t.Partitions) && t.Partitions[index].HasReached(0, heardLately) {
				limit = here.end(source.Commit{Topic: t.Name, Partition: index})
			}
		} else if why := h.uncompared(); why != nil {
			l.tell("warning: %s", why.Text)
		}
		safe[places[i]] = max(0, h.start, min(limit, partedAt(t, index)))
	}
	return safe
}
