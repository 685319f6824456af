package cutover

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// An offset means the same in both clusters only as far as their logs have the same records. A source can lose
// records and reuse their offsets before the link notices. So only a record that both clusters have is proof, and
// neither a partition's state nor its end offset is.

// history is the result of searching one mirror partition for the last record that it shares with the source.
type history struct {
	job    comparisonJob // job.end is the offset at which the backward search began
	start  kafka.Offset
	search mirror.DivergenceSearch
	err    error
}

func historyOf(t mirrorcall.Topic, index kafka.PartitionIndex) *history {
	return &history{job: comparisonJob{topic: t, partition: index}}
}

// trace searches each partition backwards for a record that both clusters have, starting from the lower of the two
// end offsets.
func (l Link) trace(ctx context.Context, all []*history) {
	if len(all) == 0 {
		return
	}
	var names []string
	for _, h := range all {
		names = append(names, h.job.topic.Name)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	starts, noStarts := l.offsets(ctx, names, mirrorsource.Start)
	stable, noEnds := l.offsets(ctx, names, mirrorsource.Stable)
	m := progressMeter{link: l, partitions: len(all), reportedAt: l.Conn.Clock.Now()}
	fanout.Each(len(all), partitionsAtOnce, func(i int) {
		h := all[i]
		h.start, h.job.end = starts.Of(h.job.topic.Name, h.job.partition), stable.Of(h.job.topic.Name, h.job.partition)
		if h.err = cmp.Or(noStarts, noEnds); h.err == nil {
			h.err = h.trace(ctx, leaderLogPair{l, h.job, &m})
		}
		m.add(1, 0)
	})
}

func (h *history) trace(ctx context.Context, s logPair) error {
	if min(h.start, h.job.end) == kafka.NoOffset {
		return mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell its end")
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
	for h.search = mirror.NewDivergenceSearch(h.job.end); !h.search.IsDone(); {
		from, to := h.search.Next()
		here, there, err := s.digests(ctx, from, to)
		if err != nil {
			return err
		}
		if !h.search.Compare(here, there) {
			return mirrorsource.Errorf(mirrorsource.Failed, "one side has sent no records from offset %d on", from)
		}
	}
	return nil
}

// safeThere returns the highest offset below which the source has no record that the local partition lacks.
func (h *history) safeThere() kafka.Offset {
	if _, there, found := h.search.Shared(); found && h.err == nil {
		return there
	}
	return max(0, h.start)
}

// safeHere returns the highest offset below which a promoted partition has no record that the source never had.
func (h *history) safeHere() kafka.Offset {
	t := h.job.topic
	here, _, found := h.search.Shared()
	switch {
	case h.err != nil:
		return 0
	case found:
		return here
	case h.search.At() == kafka.NoOffset && t.Phase != forcedPhase && divergedFrom(t, h.job.partition) >= h.job.end:
		// No record is left to compare, because one cluster has deleted them all, but the promotion had checked
		// them.
		return h.job.end
	}
	return 0
}

// divergedFrom returns the first offset from which the stored loss ranges say that the source's records may differ
// from the local ones. It returns resume.Unbounded if there is no such range.
func divergedFrom(t mirrorcall.Topic, index kafka.PartitionIndex) kafka.Offset {
	from := resume.Unbounded
	for _, x := range t.Losses {
		isUnverified := x.IsOpen() && (x.Cause == mirrorcall.Unchecked || x.Cause == mirrorcall.Uncertain)
		if x.Partition == index && (x.Cause == mirrorcall.LateWrites || isUnverified) {
			from = min(from, x.From)
		}
	}
	return from
}

// uncompared returns why the partition could not be compared with the source, or nil. A topic that the source has
// deleted or recreated is no error, because it simply shares no record with the mirror.
func (h *history) uncompared() *mirrorsource.Error {
	why := causeOf(h.err)
	if why == nil || why.Cause == mirrorsource.Missing || why.Cause == mirrorsource.Recreated {
		return nil
	}
	return mirrorsource.Errorf(why.Cause, "%s could not be compared with the source: %s", at(h.job.topic.Name, h.job.partition), why.Text)
}

// histories holds a history for each mirror partition in which some groups have committed offsets.
type histories map[kafka.TopicIDPartition]*history

func (all histories) of(p mirrorcall.GroupOffset) *history {
	return all[kafka.TopicIDPartition{TopicID: p.ID, Partition: p.Partition}]
}

// safeThere returns the highest offset that the group of p may get at the source, or in a new mirror of the same
// topic.
func (all histories) safeThere(p mirrorcall.GroupOffset) kafka.Offset {
	// The mirror may mix records from before and after a loss at the source, so a matching record at its end proves
	// nothing.
	if p.Unverified {
		return max(0, all.of(p).start)
	}
	return all.of(p).safeThere()
}

func (l Link) historiesOf(ctx context.Context, positions []mirrorcall.GroupOffset) histories {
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
			l.progressf("warning: %s", why.Text)
		}
	}
	return all
}

// recentFetchAge is the maximum age of a mirror's last fetch for its own divergence check to be trusted, when the
// command's user lacks the permission to compare the logs.
const recentFetchAge = 10 * time.Second

// SafeAtSource returns, for each given partition of the link, the offset below which the source is known to have no record
// that this cluster lacks.
func (l Link) SafeAtSource(ctx context.Context, status mirrorcall.Status,
	places []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset {
	here, safe := topicSetOf(status.Topics), map[kafka.TopicPartition]kafka.Offset{}
	var all []*history
	for _, place := range places {
		h := historyOf(here[place.Topic], place.Partition)
		h.job.byID = true
		all = append(all, h)
	}
	l.trace(ctx, all)
	for i, h := range all {
		t, index, limit := h.job.topic, h.job.partition, h.safeThere()
		// Only administrators may compare the logs. Rely on the link's own divergence check instead.
		if errors.Is(h.err, kerr.ClusterAuthorizationFailed) {
			if !t.IsCopying() || int(index) < len(t.Partitions) && t.Partitions[index].HasReached(0, recentFetchAge) {
				limit = here.end(mirrorsource.Commit{Topic: t.Name, Partition: index})
			}
		} else if why := h.uncompared(); why != nil {
			l.progressf("warning: %s", why.Text)
		}
		safe[places[i]] = max(0, min(limit, divergedFrom(t, index)))
	}
	return safe
}
