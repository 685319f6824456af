package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

const (
	// retentionBatch is how many partitions share one confirmation of the settings and one query of their groups.
	retentionBatch = 256
	// retentionReaders is how many manifests retention reads at the same time.
	retentionReaders = 4
	// retentionRetry is the longest pause between two passes while the retention of a partition waits.
	retentionRetry = 30 * time.Second
)

// historyRetention applies retention.ms and retention.bytes to the evicted records of the partitions that this broker
// leads. It needs the ages and sizes in the manifests, so it runs apart from the retention of local logs, which a slow
// store must not delay.
type historyRetention struct {
	s    *Service
	last time.Time // last is when the previous pass ended.

	mu sync.Mutex
	// waits has the partitions whose retention has failed in the previous pass. The map is replaced, never modified.
	waits map[kafka.TopicIDPartition]retentionWait
}

// retentionWait says why the retention of a partition has failed last, and since when it has failed in every pass.
type retentionWait struct {
	since time.Time
	why   *objects.Error
}

// expiringHistory is a partition whose oldest evicted records may have expired.
type expiringHistory struct {
	p        *partition.Partition
	manifest *meta.Manifest
	// bytes is the size of the manifest's chunks and of the log above them. It is measured before the settings are
	// confirmed, so that later records cannot push others over a retention.bytes that was raised meanwhile.
	bytes  int64
	expiry partition.Expiry
	err    error // err is the reason why expired records may remain after this pass.
}

// poll runs a pass if log.retention.check.interval.ms has passed since the previous pass, or sooner after a failure.
func (h *historyRetention) poll(ctx context.Context) {
	s, image := h.s, h.s.o.Quorum.Image()
	pause := s.o.Broker.Settings().RetentionCheckInterval
	if len(h.currentWaits()) > 0 {
		pause = min(pause, retentionRetry)
	}
	if image.TierCount() == 0 || image.Archive() == nil {
		h.noteWaits(nil)
		return
	}
	if s.now().Sub(h.last) < pause {
		return
	}
	store, works := s.monitor.archive(image.Archive().ID)
	now, unusable := s.o.Broker.Confirmer().Now()
	switch {
	case unusable != nil:
		now = s.clusterTime() // This time only selects the partitions that are reported as waiting.
	case !works:
		unusable = objects.Errorf(archivecall.Retriable, "the broker cannot use the store")
	}
	list := h.candidates(image, now)
	for some := range slices.Chunk(list, retentionBatch) {
		err := unusable
		if err == nil {
			err = h.expire(ctx, store, now, some)
		}
		for _, x := range some {
			x.err = cmp.Or(x.err, err)
		}
	}
	if ctx.Err() == nil {
		h.noteWaits(list)
	}
	h.last = s.now()
}

func (h *historyRetention) currentWaits() map[kafka.TopicIDPartition]retentionWait {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.waits
}

// noteWaits replaces the waits by the failures of a pass, and logs one of the failures that are new.
func (h *historyRetention) noteWaits(list []*expiringHistory) {
	before, waits := h.currentWaits(), map[kafka.TopicIDPartition]retentionWait{}
	var fresh *expiringHistory
	for _, x := range list {
		if x.err == nil {
			continue
		}
		wait, known := before[x.p.ID()]
		if !known {
			wait.since, fresh = h.s.now(), x
		}
		wait.why = objects.ErrorOf(x.err)
		waits[x.p.ID()] = wait
	}
	if fresh != nil {
		h.s.o.Log.Warn("retention keeps evicted records that may have expired, and tries again", "partitions", len(waits),
			"topic", fresh.p.Topic(), "partition", fresh.p.ID().Partition, "error", fresh.err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waits = waits
}

// fillStatus lists the partitions whose retention has failed for longer than archivecall.FailureGrace.
func (h *historyRetention) fillStatus(image *meta.Image, w *archivecall.TierWork) {
	var list []archivecall.PartitionError
	for id, wait := range h.currentWaits() {
		if image.Tier(id) != nil && h.s.now().Sub(wait.since) > archivecall.FailureGrace {
			list = append(list, PartitionError(image, id, wait.why))
		}
	}
	slices.SortFunc(list, archivecall.PartitionError.Compare)
	w.RetentionWaits, w.RetentionWaitCount = list[:min(len(list), archivecall.ItemsMax)], len(list)
}

// candidates returns the partitions whose metadata shows that something may have expired. An attached partition is not
// among them, because it has no manifest record.
func (h *historyRetention) candidates(image *meta.Image, now kafka.Timestamp) (list []*expiringHistory) {
	for tier := range image.Tiers() {
		p, _ := h.s.o.Broker.ByID(tier.ID.TopicID, tier.ID.Partition)
		m := image.Manifest(tier.ID)
		if p == nil || m == nil || m.Size == 0 || tier.IsAttached() {
			continue
		}
		o := p.Offsets()
		if !o.Leading || o.LocalStart <= o.LogStart {
			continue
		}
		x := &expiringHistory{p: p, manifest: m, bytes: m.Bytes + p.Log().BytesFrom(m.End), expiry: partition.Expiry{Epoch: o.Epoch}}
		if r := x.retention(now); r.Excess > 0 || r.IsOld(m.OldestAge) || r.Ms >= 0 && m.OldestAge == 0 {
			list = append(list, x)
		}
	}
	return list
}

// retention returns the partition's limits by the topic's present settings.
func (x *expiringHistory) retention(now kafka.Timestamp) archive.Retention {
	c, r := x.p.Config(), archive.Retention{Now: now, Start: x.p.Offsets().LogStart, Ms: -1}
	if c.Delete {
		r.Ms = c.RetentionMs
	}
	if c.Delete && c.RetentionBytes >= 0 {
		r.Excess = x.bytes - c.RetentionBytes
	}
	return r
}

// expire asks for the log starts of the partitions to be raised over what had expired at the time `at`. It returns
// an error that concerns all partitions, and stores other errors with their partition.
func (h *historyRetention) expire(ctx context.Context, store archivestore.Archive, at kafka.Timestamp, list []*expiringHistory) error {
	b := h.s.o.Broker
	confirmed, err := b.Confirmer().Confirm(ctx, at)
	if err != nil {
		return err
	}
	var (
		shares  = map[int][]*expiringHistory{}
		grouped []*partition.Partition
	)
	for i, x := range list {
		shares[i%retentionReaders] = append(shares[i%retentionReaders], x)
	}
	parallel.Entries(shares, func(_ int, share []*expiringHistory) {
		for _, x := range share {
			// A damaged manifest or page that is recorded gets rebuilt, which ends the wait.
			x.err = h.measure(ctx, store, at, x)
			h.s.ReportReadDamage(ctx, x.p.ID(), archive.ObjectOf(x.manifest), x.err)
		}
	})
	for _, x := range list {
		if _, asks := x.p.OffsetQuery(); asks {
			grouped = append(grouped, x.p)
		}
	}
	released := map[*partition.Partition]permit.Released{}
	var unasked error
	if len(grouped) > 0 { // The groups are asked last, because their offsets must be fresh.
		releases, err := b.Releases(ctx, grouped)
		unasked = err
		for p, r := range releases {
			released[p] = r.Released
		}
	}
	for _, x := range list {
		if unasked != nil && slices.Contains(grouped, x.p) {
			x.err = cmp.Or(x.err, fmt.Errorf("ask for the offsets of the groups in retention.groups: %w", unasked))
		}
		x.err = cmp.Or(x.err, x.p.Tiered().ExpireBelow(confirmed, x.expiry, released[x.p]))
	}
	return nil
}

// measure fills in x.expiry from the partition's manifest. The offsets are also valid after an error.
func (h *historyRetention) measure(ctx context.Context, store archivestore.Archive, at kafka.Timestamp, x *expiringHistory) (err error) {
	ctx, cancel := h.s.withTimeout(ctx, requestTimeout)
	defer cancel()
	r, c := x.retention(at), x.p.Config()
	if x.expiry.Below, err = store.ExpiredEnd(ctx, x.manifest, r); err != nil || c.Groups == "" || c.GroupsMaxMs < 0 {
		return err
	}
	x.expiry.Unheld, err = store.ExpiredEnd(ctx, x.manifest, archive.Retention{Now: at, Start: r.Start, Ms: c.GroupsMaxMs})
	return err
}
