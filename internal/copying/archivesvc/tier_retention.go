package archivesvc

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/permit"
)

const (
	// retentionBatch is how many partitions share one confirmation of the settings and one query of their groups.
	retentionBatch = 256
	// retentionReaders is how many manifests retention reads at the same time.
	retentionReaders = 4
)

// historyRetention applies retention.ms and retention.bytes to the evicted records of the partitions that this broker
// leads. It needs the ages and sizes in the manifests, so it runs apart from the retention of local logs, which a slow
// store must not delay.
type historyRetention struct {
	s    *Service
	last time.Time // last is when the previous pass ended.
}

// expiringHistory is a partition whose oldest evicted records may have expired.
type expiringHistory struct {
	p        *partition.Partition
	manifest *meta.Manifest
	// bytes is the size of the manifest's chunks and of the log above them. It is measured before the settings are
	// confirmed, so that later records cannot push others over a retention.bytes that was raised meanwhile.
	bytes  int64
	expiry partition.Expiry
}

// poll runs a pass if log.retention.check.interval.ms has passed since the previous pass.
func (h *historyRetention) poll(ctx context.Context) {
	s, image := h.s, h.s.o.Quorum.Image()
	if image.TierCount() == 0 || image.Archive() == nil || s.now().Sub(h.last) < s.o.Broker.Settings().RetentionCheckInterval {
		return
	}
	store, works := s.monitor.archive(image.Archive().ID)
	now, err := s.o.Broker.Confirmer().Now()
	if !works || err != nil {
		return
	}
	var failure error
	for some := range slices.Chunk(h.candidates(image, now), retentionBatch) {
		if err := h.expire(ctx, store, now, some); err != nil {
			failure = err
		}
	}
	if failure != nil && ctx.Err() == nil {
		s.o.Log.Warn("retention keeps some evicted records until the next check", "error", failure)
	}
	h.last = s.now()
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

// expire asks for the log starts of the partitions to be raised over what had expired at the time `at`.
func (h *historyRetention) expire(ctx context.Context, store archivestore.Archive, at kafka.Timestamp, list []*expiringHistory) error {
	b := h.s.o.Broker
	confirmed, err := b.Confirmer().Confirm(ctx, at)
	if err != nil {
		return err
	}
	var (
		shares   = map[int][]*expiringHistory{}
		failures = make([]error, retentionReaders+1)
		grouped  []*partition.Partition
	)
	for i, x := range list {
		shares[i%retentionReaders] = append(shares[i%retentionReaders], x)
	}
	inParallel(shares, func(reader int, share []*expiringHistory) {
		for _, x := range share {
			if err := h.measure(ctx, store, at, x); err != nil {
				failures[reader] = err
			}
		}
	})
	for _, x := range list {
		if _, asks := x.p.OffsetQuery(); asks {
			grouped = append(grouped, x.p)
		}
	}
	released := map[*partition.Partition]permit.Released{}
	if len(grouped) > 0 { // The groups are asked last, because their offsets must be fresh.
		releases, err := b.Releases(ctx, grouped)
		failures[retentionReaders] = err
		for p, r := range releases {
			released[p] = r.Released
		}
	}
	for _, x := range list {
		if err := x.p.Tiered().ExpireBelow(confirmed, x.expiry, released[x.p]); err != nil {
			return err
		}
	}
	return errors.Join(failures...)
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
