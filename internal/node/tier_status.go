package node

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivesvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/objects"
)

const noLocalRetention = "neither local.retention.ms nor local.retention.bytes sets a limit"

// tieredPartition says where a replica's records are. It returns nil unless the partition is tiered.
func (n *Node) tieredPartition(p *partition.Partition) *archivecall.TieredPartition {
	image := n.quorum.Image()
	tier := image.Tier(p.ID())
	if tier == nil {
		return nil
	}
	o := p.Offsets()
	t := &archivecall.TieredPartition{LocalStart: max(o.LocalStart, o.LogStart), StoredStart: o.LogStart, StoredEnd: o.LogStart,
		Evictable: tier.Evictable, IsAttached: tier.IsAttached()}
	if m := image.Manifest(p.ID()); t.IsAttached {
		t.StoredEnd = max(o.LogStart, tier.Evictable)
	} else if m != nil {
		t.StoredStart, t.StoredEnd, t.StoredBytes = max(o.LogStart, m.Start), max(o.LogStart, m.End), m.Bytes
	}
	switch {
	case !o.Leading:
	case !p.Config().Tiering.Evicts():
		t.WaitsFor = controller.EvictionBlocker(image, n.broker.Settings(), p.ID()).Text
	case n.neverEvicts(p):
		t.WaitsFor = noLocalRetention
	default:
		e := n.broker.Eviction(p)
		t.WaitingBytes, t.WaitsFor = e.Bytes, waitText(e.WaitsFor, o.LogStart >= o.LogEnd, n.archiver.IsStoreFailing())
	}
	return t
}

// waitText corrects the reason why eviction waits with two facts that the metadata lacks: an empty partition has nothing
// to upload, and the store may be failing.
func waitText(why controller.Blocker, isEmpty, isStoreFailing bool) string {
	switch {
	case isEmpty && why.Cause == controller.NothingUploaded:
		return ""
	case isStoreFailing && (why.Cause == controller.NothingUploaded || why.Cause == controller.AwaitsStore):
		return "the leader cannot use the store (see `holdfast archive status`); " + why.Text
	}
	return why.Text
}

// neverEvicts reports whether tiering is on, but has no local retention. A pause of deletion hides the retention.
func (n *Node) neverEvicts(p *partition.Partition) bool {
	c := p.Config().Tiering
	return c.Evicts() && c.LocalMs < 0 && c.LocalBytes < 0 && n.broker.Settings().DeletionPauseReason() == ""
}

// ledTiered returns the tiered partitions that this broker leads, without those of deleted topics.
func (n *Node) ledTiered(image *meta.Image) []*partition.Partition {
	if image.TierCount() == 0 {
		return nil
	}
	return slices.DeleteFunc(withoutDeleted(n.broker.Partitions()), func(p *partition.Partition) bool {
		return image.Tier(p.ID()) == nil || !p.Offsets().Leading
	})
}

// tierWork reports on the tiered partitions that this broker leads. It returns nil if the cluster has none.
func (n *Node) tierWork() *archivecall.TierWork {
	image := n.quorum.Image()
	if image.TierCount() == 0 {
		return nil
	}
	s := n.tierReader.Stats()
	w := &archivecall.TierWork{DownloadedBytes: s.DownloadedBytes, Downloads: s.Downloads, DownloadErrors: s.Errors,
		CacheBytes: s.CacheBytes, WaitingReads: s.WaitingReads, FullIn: n.evictions.fullIn()}
	now, limit := n.o.Env.Clock.Now(), evictionWaitMax(n.broker.Settings().Archive, w.FullIn)
	for _, p := range n.ledTiered(image) {
		e := n.broker.Eviction(p)
		w.WaitingBytes += e.Bytes
		if waited := n.evictions.waited(p.ID(), now); e.Bytes > 0 && waited > limit {
			w.Stuck = append(w.Stuck, archivesvc.PartitionError(image, p.ID(),
				objects.Errorf(archivecall.Retriable, "%s", e.WaitsFor.Text)))
			if last := len(w.Stuck) - 1; waited > w.StuckFor {
				w.StuckFor, w.Stuck[0], w.Stuck[last] = waited, w.Stuck[last], w.Stuck[0]
			}
		}
		if m := image.Manifest(p.ID()); m != nil && controller.TierFill(m) > w.Fill {
			w.Fill, w.Fullest = controller.TierFill(m), kafka.TopicPartition{Topic: p.Topic(), Partition: p.ID().Partition}.String()
		}
		if n.neverEvicts(p) && len(w.NeverEvict) < archivecall.ItemsMax && !slices.Contains(w.NeverEvict, p.Topic()) {
			w.NeverEvict = append(w.NeverEvict, p.Topic())
		}
	}
	for _, f := range n.tierReader.Failures() {
		if image.TopicByID(f.ID.TopicID) != nil {
			why := objects.Errorf(archivecall.Retriable, "%s", f.Text())
			w.FailedReads = append(w.FailedReads, archivesvc.PartitionError(image, f.ID, why))
		}
	}
	slices.SortFunc(w.FailedReads, archivecall.PartitionError.Compare)
	w.StuckCount, w.FailedReadCount = len(w.Stuck), len(w.FailedReads)
	w.Stuck, w.FailedReads = firstItems(w.Stuck), firstItems(w.FailedReads)
	return w
}

func firstItems[T any](list []T) []T { return list[:min(len(list), archivecall.ItemsMax)] }

// tierStatus sums up the tiered topics of the cluster. It returns nil if there are none.
func tierStatus(image *meta.Image, limits config.Archive) *archivecall.TierStatus {
	if image.TierCount() == 0 {
		return nil
	}
	s, chunks := &archivecall.TierStatus{}, int64(0)
	var last *meta.Topic
	for tier := range image.Tiers() { // The partitions of a topic are adjacent.
		if t := image.TopicByID(tier.ID.TopicID); t != last {
			last = t
			s.Topics = append(s.Topics, archivecall.TieredTopic{Topic: t.Name, ID: t.ID.String(), IsDeleted: t.Deleted != nil})
		}
		row := &s.Topics[len(s.Topics)-1]
		if m := image.Manifest(tier.ID); tier.IsAttached() {
			row.Attached++
		} else if m != nil {
			row.StoredBytes, row.StoredOffsets = row.StoredBytes+m.Bytes, row.StoredOffsets+int64(m.End-m.Start)
			s.StoredBytes, chunks = s.StoredBytes+m.Bytes, chunks+m.Chunks
		}
	}
	slices.SortFunc(s.Topics, func(x, y archivecall.TieredTopic) int {
		return cmp.Or(cmp.Compare(y.StoredBytes, x.StoredBytes), cmp.Compare(x.Topic, y.Topic))
	})
	seconds := max(s.StoredBytes/max(1, limits.ReadBytes), chunks/max(1, limits.ReadRequests)) / int64(max(1, len(image.Hosts())))
	const century = 100 * 365 * 86400 // A time.Duration overflows at 292 years.
	s.TopicCount, s.ScrubTime = len(s.Topics), time.Duration(min(seconds, century))*time.Second
	return s
}
