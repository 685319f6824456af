package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const (
	// partitionsAtOnce is the number of partitions that are compared concurrently. Each holds at most keysMax keys
	// in memory, of about 50 bytes each.
	partitionsAtOnce = 4
	keysMax          = 1_500_000
	// endedTries is how many times the source must report that its log ends early before that is believed. A new
	// leader at the source may not know its high watermark yet.
	endedTries = 3
	// rewriteRounds limits how many times a comparison catches up with a source that is still being written. Each
	// round is shorter than the previous one.
	rewriteRounds = 4
	// callTries is the number of attempts to read one offset range, since the leader may change in either cluster.
	callTries = 8
)

// Verification is the result of comparing some mirror topics with the source.
type Verification struct {
	Link       string       `json:"link"`
	Began      time.Time    `json:"began"`
	Partitions []Comparison `json:"partitions"`
	// Losses holds the open loss ranges of these topics, which a comparison cannot detect.
	Losses []mirrorcall.Loss `json:"losses,omitzero"`
}

// comparisonJob names one partition to compare with the source, below the offset `end`.
type comparisonJob struct {
	topic     mirrorcall.Topic
	partition kafka.PartitionIndex
	end       kafka.Offset
	byKey     bool // compare key by key even if the topic is no longer compacted
	byID      bool // address the topic by id, because it may be deleted
	// unfinished is the reason why the job does not cover the whole partition, or nil.
	unfinished *mirrorsource.Error
}

// Verify reads the source's last stable offsets, waits until the mirrors have reached them, and compares all
// records below. A promoted topic is compared up to its end offsets at the promotion.
func (l Link) Verify(ctx context.Context, topics TopicSelector) (v Verification, _ error) {
	v = Verification{Link: l.Name, Began: l.Conn.Clock.Now()}
	status, err := l.Status(ctx)
	if err != nil {
		return v, err
	}
	names := namesOf(topics.here(status))
	if len(names) == 0 {
		return v, failure.WithFix(fmt.Errorf("link %s has no such topic", l.Name), "`%s` lists its topics.", StatusCommand(l.Name))
	}
	stable, err := l.offsets(ctx, names, mirrorsource.Stable)
	if err != nil {
		return v, err
	}
	readAt, chosen := l.Conn.Clock.Now(), topicSetOf(topics.here(status))
	var jobs []comparisonJob
	_, err = l.await(ctx, func() (waits string, _ error) {
		ago := l.Conn.Clock.Since(readAt)
		status, err := l.Status(ctx)
		jobs = nil
		for _, t := range topics.here(status) {
			if chosen[t.Name].ID == t.ID {
				jobs = append(jobs, jobsOf(t, stable[t.Name], ago)...)
			}
		}
		for _, j := range jobs {
			if j.unfinished != nil && j.end != kafka.NoOffset && !isPermanent(j.unfinished.Cause) {
				return fmt.Sprintf("%s: %s", at(j.topic.Name, j.partition), j.unfinished.Text), err
			}
		}
		return "", err
	})
	if err != nil {
		return v, err
	}
	if v.Partitions, err = l.compareAll(ctx, jobs); err != nil {
		return v, err
	}
	// Read the loss ranges after the comparison. A range is stored before the mirror moves past it, so none in the
	// compared offsets is missed.
	v.Losses, err = l.Losses(ctx, topics)
	v.Losses = slices.DeleteFunc(v.Losses, func(x mirrorcall.Loss) bool { return !x.IsOpen() })
	unchecked := uncheckedOf(v.Losses)
	for i, c := range v.Partitions {
		v.Partitions[i].Unfinished = cmp.Or(c.Unfinished, unchecked[at(c.Topic, c.Partition)])
	}
	return v, err
}

// jobsOf returns a job for each partition of the topic that either cluster has. `stable` holds the source's last
// stable offsets, read `ago` before the topic's status.
func jobsOf(t mirrorcall.Topic, stable []kafka.Offset, ago time.Duration) (jobs []comparisonJob) {
	for i := range max(len(t.Partitions), len(t.Ends), len(stable)) {
		j := comparisonJob{topic: t, partition: kafka.PartitionIndex(i), end: kafka.NoOffset}
		if i < len(stable) {
			j.end = stable[i]
		}
		switch {
		case i < len(t.Partitions) && t.Partitions[i].State == mirrorcall.Diverged:
			j.end, j.unfinished = min(j.end, t.Partitions[i].End), t.Partitions[i].Problem
		case i >= len(stable):
			j.unfinished = mirrorsource.Errorf(mirrorsource.Missing, "the source does not have this partition")
		case j.end == kafka.NoOffset:
			j.unfinished = mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell its end")
		case !t.IsCopying() && i < len(t.Ends) && t.Ends[i] != kafka.NoOffset:
			j.end = t.Ends[i]
		case !t.IsCopying():
			j.end, j.unfinished = kafka.NoOffset, mirrorsource.Errorf(mirrorsource.Missing, "its end at the promotion is not known")
		case i >= len(t.Partitions):
			j.end, j.unfinished = 0, mirrorsource.Errorf(Unequal, "the partition is not copied yet")
		case !t.Partitions[i].HasReached(j.end, ago):
			j.end, j.unfinished = max(0, min(j.end, t.Partitions[i].End)), lagOf(t.Partitions[i], j.end)
		}
		jobs = append(jobs, j)
	}
	return jobs
}

func (l Link) compareAll(ctx context.Context, jobs []comparisonJob) ([]Comparison, error) {
	all := make([]Comparison, len(jobs))
	var group fanout.Group
	var next atomic.Int64
	m := progressMeter{link: l, partitions: len(jobs), reportedAt: l.Conn.Clock.Now()}
	for range partitionsAtOnce {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(jobs)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				all[i] = compare(ctx, jobs[i], leaderLogPair{l, jobs[i], &m}, keysMax)
				m.add(1, 0)
			}
		})
	}
	group.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return all, nil
}

// progressMeter periodically reports how far a long comparison has come.
type progressMeter struct {
	link       Link
	partitions int

	mu            sync.Mutex
	done, records int
	reportedAt    time.Time
}

func (m *progressMeter) add(partitions, records int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done, m.records = m.done+partitions, m.records+records
	if now := m.link.Conn.Clock.Now(); now.Sub(m.reportedAt) >= progressEvery {
		m.link.progressf("comparing: %d of %s done, %s read", m.done, units.PluralAs(m.partitions, "partition is", "partitions are"),
			units.PluralAs(m.records, "record was", "records were"))
		m.reportedAt = now
	}
}

// logPair reads the local log and the source's log of one partition.
type logPair interface {
	// digests returns the digests of the first records in [from, to) from both logs. It fails if the source sends
	// no records although it has more.
	digests(ctx context.Context, from, to kafka.Offset) (here, there mirror.DigestRange, _ error)
	// end returns the higher of the two logs' current end offsets.
	end(ctx context.Context) (kafka.Offset, error)
}

// compare compares one partition with the source. If it cannot finish, it returns the results so far with
// Comparison.Unfinished set.
func compare(ctx context.Context, j comparisonJob, s logPair, keysMax int) Comparison {
	c := Comparison{Topic: j.topic.Name, Partition: j.partition, Compacted: j.byKey || isCompacted(j.topic), To: max(0, j.end),
		Unfinished: j.unfinished}
	t := comparisonPass{into: &c, isWhole: j.topic.IsCopying()}
	if c.Compacted {
		t.keys = newKeyTable(0, keysMax)
	}
	err := t.pass(ctx, s)
	for err == nil && t.keys != nil && t.keys.last < math.MaxUint64 {
		t.keys, t.isRepeated = newKeyTable(t.keys.last+1, keysMax), true
		err = t.pass(ctx, s)
	}
	if err != nil && c.Unfinished == nil {
		c.Unfinished = mirrorsource.ErrorOf(err)
	}
	return c
}

func (t *comparisonPass) pass(ctx context.Context, s logPair) error {
	for from, end := kafka.Offset(0), t.into.To; from < end; {
		here, there, err := s.digests(ctx, from, end)
		if err != nil {
			return err
		}
		if here.Short && here.To == here.From {
			return mirrorsource.Errorf(Behind, "its leader here has changed, and does not know yet what is committed from offset %d on",
				from)
		}
		// The source has confirmed that its log ends here, or its log starts after the compared range.
		if there.To == there.From {
			there.To = max(there.From, end)
		}
		if here.To == here.From && here.From < there.To { // the local log has no more records in the range either
			here.To = max(here.From, end)
		}
		from = t.compareDigests(from, here, there)
	}
	if t.keys == nil || !t.dropEqualKeys() {
		return nil
	}
	if err := t.dropRewrittenKeys(ctx, s); err != nil {
		return err
	}
	t.reportKeys()
	return nil
}

// dropRewrittenKeys reads past the compared range and drops the differing keys that were written again there. It
// then requests the end offset again, because a key may have been written once more meanwhile, and compaction may
// have removed the earlier rewrite.
func (t *comparisonPass) dropRewrittenKeys(ctx context.Context, s logPair) error {
	from := t.into.To
	for range rewriteRounds {
		end, err := s.end(ctx)
		if err != nil || end <= from {
			return err
		}
		for from < end {
			here, there, err := s.digests(ctx, from, end)
			t.keys.dropRewritten(here)
			t.keys.dropRewritten(there)
			if err != nil || len(t.keys.newest) == 0 {
				return err
			}
			from = end
			for _, side := range []mirror.DigestRange{here, there} {
				if side.To > side.From {
					from = min(from, side.To)
				}
			}
		}
	}
	return nil
}

// leaderLogPair implements logPair by having the partition's local leader read both logs.
type leaderLogPair struct {
	link  Link
	job   comparisonJob
	meter *progressMeter
}

func (p leaderLogPair) digests(ctx context.Context, from, to kafka.Offset) (here, there mirror.DigestRange, _ error) {
	call := mirrorcall.Call{Kind: mirrorcall.Compare, Topics: []string{p.job.topic.Name}, Partition: p.job.partition, From: from, To: to}
	if p.job.byID {
		call.Kind, call.ID = mirrorcall.CompareCopy, p.job.topic.ID
	}
	for failed, ended, pause := 0, 0, pauseFirst; ; pause = min(2*pause, pauseLast) {
		a, err := p.link.call(ctx, call)
		isEmpty := a.There.To == a.There.From && a.There.From < to
		if err == nil && isEmpty && !a.There.Ended {
			err = mirrorsource.Errorf(mirrorstatus.Withheld, "the source sends no records from offset %d on, although it has more",
				a.There.From)
		}
		_, isFinal := errors.AsType[*failure.Failure](err)
		switch {
		case err != nil:
			failed++
			if failed == callTries || isFinal || isPermanent(mirrorsource.ErrorOf(err).Cause) {
				return here, there, err
			}
		case isEmpty && ended+1 < endedTries:
			ended++
		default:
			p.meter.add(0, len(a.There.Records))
			return a.Here, a.There, nil
		}
		if !clock.Wait(ctx, p.link.Conn.Clock, pause, nil) {
			return here, there, ctx.Err()
		}
	}
}

func (p leaderLogPair) end(ctx context.Context) (kafka.Offset, error) {
	topics := []string{p.job.topic.Name}
	stable, err := p.link.offsets(ctx, topics, mirrorsource.Stable)
	if err != nil {
		return 0, err
	}
	endpoints, err := ops.ListAdminEndpoints(ctx, p.link.Conn)
	if err != nil {
		return 0, err
	}
	all, _ := readLeaders(ctx, endpoints, topics)
	here, told := all[at(topics[0], p.job.partition)]
	there := stable.Of(topics[0], p.job.partition)
	if !told || there == kafka.NoOffset {
		return 0, mirrorsource.Errorf(mirrorsource.NoLeader, "it has no leader that answers, here or at the source")
	}
	return max(here.HighWatermark, there), nil
}
