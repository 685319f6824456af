package broker

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/permit"
)

// Eviction describes the segments of a leader that exceed the local retention and are still on its disk.
type Eviction struct {
	// Bytes is the size of the segments that may not be evicted yet. It is 0 while deletion is paused, because the
	// local retention is then unlimited.
	Bytes int64
	// WaitsFor says why those segments may not be evicted. It is also set if Bytes is 0, provided that the
	// partition may evict nothing at all, or that a retention check has yet to roll or evict a segment.
	WaitsFor controller.Blocker
}

// Eviction returns what the eviction of a partition waits for. The result is zero unless this broker leads the
// partition and the topic is tiered. It does no I/O.
func (b *Broker) Eviction(p *partition.Partition) Eviction {
	if !p.Config().Tiering.Evicts() || !p.Offsets().Leading {
		return Eviction{}
	}
	now, image := b.Confirmer().Stamp(), b.newest.Load()
	_, due := p.Tiered().Due(now, permit.Everything)
	if why := controller.EvictionBlocker(image, b.Settings(), p.ID()); why.Blocks() {
		return Eviction{Bytes: due, WaitsFor: why}
	}
	limit, why := evictionLimit(image, p.ID())
	if _, allowed := p.Tiered().Due(now, limit); allowed < due {
		return Eviction{Bytes: due - allowed, WaitsFor: why}
	}
	isRollDue := p.Tiered().IsRollDue(now)
	switch {
	case due == 0 && !isRollDue:
		return Eviction{}
	case due == 0 && limit < p.Offsets().LogEnd: // Rolling the active segment would not be enough.
		return Eviction{WaitsFor: why}
	}
	return Eviction{WaitsFor: blocker(controller.AwaitsCheck,
		"for the next retention check, which runs every %v (log.retention.check.interval.ms)", b.Settings().RetentionCheckInterval)}
}

// CopyBlocker returns why a tiered partition that a mirror or a restore fills evicts nothing until an operator acts. It
// returns "" if eviction goes on by itself.
func (b *Broker) CopyBlocker(p *partition.Partition) string {
	image := b.newest.Load()
	if !image.Archive().IsOwned() {
		return "this cluster owns no archive"
	}
	if image.Tier(p.ID()) == nil { // The leader is about to create the record.
		return ""
	}
	why := controller.EvictionBlocker(image, b.Settings(), p.ID())
	if !why.Blocks() {
		_, why = evictionLimit(image, p.ID())
	}
	switch {
	case why.Cause == controller.NeedsOperator:
		return why.Text
	case !p.Config().Tiering.HasLimit():
		return "neither local.retention.ms nor local.retention.bytes sets a limit"
	}
	return ""
}

// CopyBacklog returns how many bytes eviction will remove from the replicas here that mirrors and restores fill.
func (b *Broker) CopyBacklog() (bytes int64) {
	now := b.Confirmer().Stamp()
	for _, p := range b.Partitions() {
		if c := p.Config(); c.Copied && c.Tiering.Evicts() && b.CopyBlocker(p) == "" {
			bytes += p.Tiered().Backlog(now)
		}
	}
	return bytes
}

func blocker(cause controller.BlockerCause, format string, args ...any) controller.Blocker {
	return controller.Blocker{Cause: cause, Text: fmt.Sprintf(format, args...)}
}

// evictionLimit returns the offset below which a partition may evict now, and why it may not evict more. The caller
// has checked that the partition has no controller.EvictionBlocker in `image`.
func evictionLimit(image *meta.Image, id kafka.TopicIDPartition) (limit kafka.Offset, why controller.Blocker) {
	topic, end := image.TopicByID(id.TopicID), image.Tier(id).Evictable
	if r, open := topic.LossRangesOf(id.Partition).FirstOpen(meta.RangeUnchecked); open && r.From <= end {
		return r.From, blocker(controller.NeedsOperator,
			"the mirror's records from offset %d on could not be compared with the source", r.From)
	}
	if image.Manifest(id).End <= end {
		return end, blocker(controller.AwaitsStore, "the records from offset %d on are not in a restore point yet", end)
	}
	return end, blocker(controller.AwaitsStore, "the records from offset %d on are not read back from the store yet", end)
}

// evict deletes the local segments of tiered partitions that exceeded the local retention at the time `at`, as far as
// the newest metadata allows.
func (b *Broker) evict(ctx context.Context, at kafka.Timestamp, tiered []*partition.Partition) {
	var due []expiring
	for _, p := range tiered {
		if end, _ := p.Tiered().Due(at, p.Tier().Evictable); end > 0 {
			due = append(due, expiring{p, end})
		}
	}
	if len(due) == 0 {
		return
	}
	confirmed, err := b.Confirmer().Confirm(ctx, at)
	if err != nil {
		if ctx.Err() == nil {
			b.o.Log.Warn("nothing is evicted until the next check", "partitions", len(due), "error", err)
		}
		return
	}
	for _, x := range due {
		if ctx.Err() != nil || b.o.Dir.Err() != nil {
			return
		}
		var limit kafka.Offset
		if image := b.newest.Load(); !controller.EvictionBlocker(image, b.Settings(), x.p.ID()).Blocks() {
			limit, _ = evictionLimit(image, x.p.ID())
		}
		if b.o.Faults.Plants(b.o.Faults.EvictsUnread) {
			limit = x.below
		}
		done, err := x.p.Tiered().Evict(confirmed, min(x.below, limit))
		b.sayUpkeep(x.p, done, err)
	}
}

// discardHistories raises the log start to the local start where tiering was switched off with
// remote.log.delete.on.disable. The safeguards of retention apply.
func (b *Broker) discardHistories(ctx context.Context, tiered []*partition.Partition) {
	var list []*partition.Partition
	for _, p := range tiered {
		if b.discardsHistory(p) {
			list = append(list, p)
		}
	}
	if len(list) == 0 {
		return
	}
	now, err := b.Confirmer().Now()
	if err != nil {
		return
	}
	confirmed, committed, err := b.Confirmer().confirm(ctx, now)
	if err != nil {
		return // The next check tries again.
	}
	releases := b.queryReleases(ctx, confirmed, committed, list)
	for _, p := range list {
		if o := p.Offsets(); b.discardsHistory(p) {
			err := p.Tiered().ExpireBelow(confirmed, partition.Expiry{Epoch: o.Epoch, Below: o.LocalStart}, releases[p].Released)
			b.sayUpkeep(p, partition.Upkeep{}, err)
		}
	}
}

func (b *Broker) discardsHistory(p *partition.Partition) bool {
	c, o := p.Config().Tiering, p.Offsets()
	if c.Enabled || !c.DeleteOnDisable || !o.Leading || o.LocalStart <= o.LogStart {
		return false
	}
	t := b.newest.Load().TopicByID(p.ID().TopicID)
	return t != nil && !t.IsHeld() && !t.Mirror.IsFailingBack() && b.Settings().DeletionPauseReason() == ""
}
