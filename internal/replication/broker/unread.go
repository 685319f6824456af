package broker

import (
	"context"
	"sync/atomic"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/unread"
	"holdfast/internal/storage/permit"
)

// Readers asks where groups stand; *readers.Asker is the real one.
type Readers interface {
	// Positions asks each coordinator once, in the leader epoch that the image gives it. It returns within a bound.
	Positions(ctx context.Context, image *meta.Image, questions []unread.Question) [][]unread.Position
}

// crowdedEvery is how often retention looks while a topic may have to refuse producers.
const crowdedEvery = 10 * time.Second

// currentLimit bounds the wait for the metadata that names the coordinators.
const currentLimit = 2 * time.Second

// waiting is what retention knows of the topics that name groups.
type waiting struct {
	named atomic.Bool // some topic here has named groups since the start
	last  atomic.Pointer[waitingPass]
	trend unread.Trend // of the goroutine of upkeep
}

// waitingPass is the outcome of one pass.
type waitingPass struct {
	report unread.Report
	led    []*partition.Partition // that name groups
}

// Release is what the groups of one partition have answered.
type Release struct {
	Released  permit.Released
	Least     unread.Position
	positions []unread.Position
}

// Releases asks the groups of the partitions that name any. Without an entry, a partition has released nothing.
func (b *Broker) Releases(ctx context.Context, list []*partition.Partition) (map[*partition.Partition]Release, error) {
	now, err := b.Confirmer().Now()
	if err != nil {
		return nil, err
	}
	confirmed, committed, err := b.Confirmer().confirm(ctx, now)
	if err != nil {
		return nil, err
	}
	return b.askReaders(ctx, confirmed, committed, list), nil
}

// askReaders comes after a confirmation, at which the metadata was committed so far.
func (b *Broker) askReaders(ctx context.Context, confirmed permit.Confirmed, committed kafka.Offset,
	list []*partition.Partition) map[*partition.Partition]Release {
	var (
		asked     []*partition.Partition
		questions []unread.Question
	)
	for _, p := range list {
		if q, ok := p.Question(); ok {
			asked, questions = append(asked, p), append(questions, q)
		}
	}
	if len(asked) == 0 {
		return nil
	}
	releases := make(map[*partition.Partition]Release, len(asked))
	for i, positions := range b.positions(ctx, committed, questions) {
		released, least := asked[i].Release(confirmed, positions)
		releases[asked[i]] = Release{Released: released, Least: least, positions: positions}
	}
	return releases
}

// positions asks nobody by older metadata: a deposed coordinator says 1,000, while its successor has stored a seek to 0.
func (b *Broker) positions(ctx context.Context, committed kafka.Offset, questions []unread.Question) [][]unread.Position {
	bounded, cancel := clock.Within(ctx, b.o.Env.Clock, currentLimit)
	defer cancel()
	if b.o.Readers == nil || b.AwaitApplied(bounded, committed) != nil {
		return unread.Unanswered(questions)
	}
	b.mu.Lock()
	image := b.mu.last
	b.mu.Unlock()
	return b.o.Readers.Positions(ctx, image, questions)
}

// heed ends a pass: it tells each partition what its groups have released, and keeps the sum for health.
func (b *Broker) heed(ctx context.Context, at kafka.Timestamp, releases map[*partition.Partition]Release) {
	var tally unread.Tally
	pass := &waitingPass{}
	for p, r := range releases {
		if ctx.Err() != nil {
			return
		}
		backlog, overdue := p.Heed(r.Released, r.Least)
		if p.Name().IsDeleted() {
			continue
		}
		pass.led = append(pass.led, p)
		tally.Heard(p.Topic(), r.positions)
		if overdue {
			tally.Overdue(p.Topic(), r.Least, backlog.Bytes, time.Duration(at-backlog.Oldest)*time.Millisecond)
		}
	}
	pass.report = tally.Report(b.waiting.trend.Left(b.o.Env.Clock.Now(), b.Fills.Disk()))
	b.waiting.last.Store(pass)
}

// Unread is what the last pass of retention has found of the topics that name groups.
func (b *Broker) Unread() unread.Report {
	if pass := b.waiting.last.Load(); pass != nil {
		return pass.report
	}
	return unread.Report{}
}

// Refusing counts the partitions that refuse producers now, by their topic and the words for their group.
func (b *Broker) Refusing() map[unread.Name]int {
	pass := b.waiting.last.Load()
	if pass == nil || b.Fills.AreRoomy() {
		return nil
	}
	counts := map[unread.Name]int{}
	for _, p := range pass.led {
		if group := p.RefusesFor(); group != "" && !p.Name().IsDeleted() {
			counts[unread.Name{Topic: p.Topic(), Group: group}]++
		}
	}
	return counts
}

// awaitUpkeep waits for the next pass, which comes early while a disk is crowded. It is false when ctx has ended.
func (b *Broker) awaitUpkeep(ctx context.Context, wait time.Duration) bool {
	for ; wait > 0; wait -= crowdedEvery {
		if !b.pause(ctx, min(wait, crowdedEvery)) {
			return false
		}
		if b.waiting.named.Load() && !b.Fills.AreRoomy() {
			break
		}
	}
	return ctx.Err() == nil
}
