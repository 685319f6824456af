package erasuresvc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/datadir"
)

// localCheck collects what this broker has of the topics with one name.
type localCheck struct {
	*Service
	erasure.Findings
	call  erasure.Call
	image *meta.Image
}

// Local returns what this broker has of the topic, or for the step Begin only the offsets of the partitions that it leads.
// Records move from a replica to files that are set aside, and a removal is followed by a wipe, so the places are examined
// in that order.
func (s *Service) Local(ctx context.Context, call erasure.Call) erasure.Findings {
	if err := s.Broker.AwaitApplied(ctx, call.Metadata); err != nil {
		return erasure.Findings{Errors: []string{"its metadata is behind: " + err.Error()}}
	}
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	c := localCheck{Service: s, call: call, image: s.Quorum.Image()}
	c.Replicas, c.Records = map[kafka.PartitionIndex]erasure.Replica{}, map[kafka.PartitionIndex]int64{}
	served := map[string]bool{}
	for _, p := range s.Broker.Partitions() {
		if !c.isTopic(p.ID().TopicID) || call.Step == erasure.Begin && !p.Offsets().Leading {
			continue
		}
		served[p.Log().Dir()] = true
		if err := c.replica(ctx, p); err != nil {
			c.Errors = append(c.Errors, fmt.Sprintf("partition %d: %v", p.ID().Partition, err))
		}
	}
	if call.Step != erasure.Begin {
		c.directories(served)
		c.journal(ctx)
		c.uploads()
	}
	return c.Findings
}

func (c *localCheck) isTopic(id kafka.TopicID) bool {
	t := c.image.TopicByID(id)
	return t != nil && t.Name == c.call.Topic
}

func (c *localCheck) isPurged(id kafka.TopicID) bool { return c.image.TopicByID(id) == nil }

// addOf adds a copy of a partition if that belongs to the topic, or to any purged topic.
func (c *localCheck) addOf(id kafka.TopicIDPartition, from kafka.Offset, place erasure.Place) {
	if c.isTopic(id.TopicID) {
		c.Add(id.Partition, from, place)
	} else if c.isPurged(id.TopicID) {
		c.Add(erasure.None, 0, place)
	}
}

// after returns the cluster time that is `d` from now.
func (c *localCheck) after(d time.Duration) kafka.Timestamp {
	return c.Broker.Confirmer().Stamp() + kafka.Timestamp(d.Milliseconds())
}

func (c *localCheck) replica(ctx context.Context, p *partition.Partition) error {
	if c.call.Step == erasure.Finish {
		if err := c.Broker.DropTrimmed(p); err != nil {
			return err
		}
	}
	index, offsets, config := p.ID().Partition, p.Offsets(), p.Config()
	var v compaction.View
	if err := p.Log().Layout(&v); err != nil {
		return err
	}
	aborted, err := p.Log().FirstAborted()
	if err != nil {
		return err
	}
	if offsets.Leading {
		end := offsets.LogEnd
		// Other replicas may have aborted records that this one has evicted.
		hasTombstones := c.call.ByKey && c.call.Step == erasure.Begin
		if !config.Compact && !hasTombstones && aborted == kafka.NoOffset && v.Ledger.SupersedeEnd == 0 {
			end = max(offsets.LogStart, offsets.LocalStart)
		}
		c.Led = append(c.Led, erasure.Log{Partition: index, LogBounds: meta.LogBounds{Start: offsets.LogStart, End: end},
			SupersedeEnd: v.Ledger.SupersedeEnd, Reaped: v.Ledger.Reaped})
	}
	if c.call.Step == erasure.Begin {
		return nil
	}
	deleted := erasure.Place{Kind: erasure.DeletedFiles, Detail: "segment files await their deletion (file.delete.delay.ms)",
		Until: c.after(config.FileDeleteDelay + 2*c.Broker.Settings().RetentionCheckInterval)}
	var firstEnd kafka.Offset
	if i := slices.IndexFunc(v.Segments, func(s compaction.Segment) bool { return s.Size > 0 }); i >= 0 {
		firstEnd = v.Segments[i].End
		if firstEnd <= offsets.LogStart {
			c.Add(index, v.Segments[i].Base, deleted)
		} else {
			c.AddTrimmed(index, v.Segments[i].Base, firstEnd)
		}
	}
	if config.Compact {
		c.compacted(p, &v, offsets.HighWatermark-1)
	} else {
		if c.call.Step == erasure.Finish && !v.Ledger.IsZero() { // In a compacted topic, the command's compaction asks for the upload.
			c.Archiver.RenewAfterCompaction(p)
		}
		c.Add(index, aborted, erasure.Place{Kind: erasure.AbortedRecords, Offset: firstEnd,
			Detail: "transactions that were aborted, or are still open, have records in the log"})
	}
	unlinked, err := p.Log().FirstUnlinked() // This comes last, because a segment that is removed meanwhile becomes such a file.
	c.Add(index, unlinked, deleted)
	return cmp.Or(err, c.count(ctx, p, &v))
}

// count adds how far the replica is compacted, with the number of its records in the call's span.
func (c *localCheck) count(ctx context.Context, p *partition.Partition, v *compaction.View) error {
	index, own := p.ID().Partition, v.Ledger.Progress(v.Start)
	c.Replicas[index] = erasure.Replica{IsCompacted: p.Config().Compact, Start: v.Start, SupersedeEnd: v.Ledger.SupersedeEnd,
		Reaped: v.Ledger.Reaped, OwnCleaned: max(own.Cleaned, v.Start), OwnReaped: max(own.Reaped, v.Start)}
	span, isAsked := c.call.Spans[index]
	if !isAsked {
		return nil
	}
	records, err := p.Log().CountRecords(ctx, span.From, span.To)
	if err != nil {
		return fmt.Errorf("it was not compared with the other replicas: %w", err)
	}
	c.Records[index] = records
	return nil
}

// compacted adds what compaction has not removed yet. `last` is the last committed offset, which it never removes.
func (c *localCheck) compacted(p *partition.Partition, v *compaction.View, last kafka.Offset) {
	index := p.ID().Partition
	report, _ := c.Cleaner.Report(p)
	state := cmp.Or(report.Pause, report.State)
	c.Add(index, max(v.Ledger.Cleaned, v.Start), erasure.Place{Kind: erasure.Uncompacted,
		Detail: "compaction has not reached the cut-off", Remedy: c.call.Again(), Suspended: state})
	for _, w := range v.Ledger.Waiting { // These ranges have tombstones or transaction markers.
		from := max(w.From, v.Start)
		if from <= last && w.End == last+1 && p.Log().HasRecords(last, last+1) { // Otherwise it is a marker, which has no key.
			c.Add(index, last, erasure.Place{Kind: erasure.LastTombstone, Offset: last,
				Detail: "a tombstone keeps its key while it is the partition's last record",
				Remedy: fmt.Sprintf("Write a record with another key to partition %d, for a mirror at its source. %s",
					index, c.call.Again())})
		}
		if from >= w.End || from == last && w.End == last+1 {
			continue
		}
		place := erasure.Place{Kind: erasure.TombstoneKeys, Detail: "tombstones keep their keys for delete.retention.ms"}
		expires, now := w.Since+min(kafka.Timestamp(p.Config().DeleteRetentionMs), compaction.Never-w.Since), c.after(0)
		if expires < compaction.Never { // A pause makes delete.retention.ms unlimited.
			place.Until = max(expires, now)
		}
		if report.Stuck || report.Pause != "" || expires <= now { // The state names the replica that expired tombstones wait for.
			place.Suspended = state
		}
		c.Add(index, from, place)
	}
}

// directories adds those of the topic that are not in `served`. Those of a purged topic count unless they are known to
// have had another name.
func (c *localCheck) directories(served map[string]bool) {
	copies, err := c.Dir.Copies()
	if err != nil {
		c.Errors = append(c.Errors, err.Error())
	}
	slices.SortFunc(copies, func(x, y datadir.Copy) int { return strings.Compare(x.Path, y.Path) })
	for _, x := range copies {
		hasName := x.Topic == "" || (&meta.Topic{Name: x.Topic}).PlainName() == c.call.Topic
		switch {
		case served[x.Path] || !c.isTopic(x.ID) && (!c.isPurged(x.ID) || !hasName):
		case x.InJournal:
			c.Errors = slices.Compact(append(c.Errors, x.Path+" has records of a replica that is not open; see `holdfast doctor`"))
		case x.IsTrash:
			c.Add(erasure.None, 0, erasure.Place{Kind: erasure.DeletedFiles, Detail: x.Path + " is being deleted",
				Remedy: "If it stays, restart the broker."})
		default:
			c.Add(erasure.None, 0, erasure.Place{Kind: erasure.SetAside, Detail: x.Path + " has records that no replica serves",
				Remedy: "It may have the only copy of other records. `holdfast doctor` says whether the broker will delete it; " +
					"if not, delete it once you need none of them."})
		}
	}
}

// journal adds the removed records that the journal may still have. The step Finish first wipes them.
func (c *localCheck) journal(ctx context.Context) {
	place := erasure.Place{Kind: erasure.Journal, Detail: "the journal is not wiped yet", Until: c.after(datadir.WipeDelayMax)}
	add := func() {
		unwiped, isUnknown := c.Dir.Unwiped()
		if isUnknown {
			c.Add(erasure.None, 0, place)
		}
		for id, from := range unwiped {
			c.addOf(id, from, place)
		}
	}
	before := len(c.Copies)
	add()
	if len(c.Copies) > before && c.call.Step == erasure.Finish {
		if err := c.Dir.WipeJournal(ctx); err != nil {
			place.Suspended = err.Error()
		}
		c.Copies = c.Copies[:before]
		add()
	}
}

// uploads adds the unfinished uploads. That of a leader extends or replaces the current manifest, which is checked with the
// store. Any other may store older records.
func (c *localCheck) uploads() {
	for _, id := range c.Archiver.Uploads() {
		p, exists := c.image.Partition(id)
		if !exists || p.Leader != c.Self || c.image.Manifest(id) == nil || !c.image.Archive().IsOwned() {
			c.addOf(id, 0, erasure.Place{Kind: erasure.Backup, Detail: "an upload that may have deleted records has not ended",
				Remedy: c.call.Again()})
		}
	}
}
