package erasuresvc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/datadir"
)

// localCheck collects what this broker has of the topics with one name.
type localCheck struct {
	*Service
	call   erasure.Call
	image  *meta.Image
	answer erasure.Broker
}

// Local returns what this broker has of the topic. Records move from a replica to files that are set aside, and a removal
// is followed by a wipe, so the places are examined in that order.
func (s *Service) Local(ctx context.Context, call erasure.Call) erasure.Broker {
	if err := s.Broker.AwaitApplied(ctx, call.Metadata); err != nil {
		return erasure.Broker{ID: s.Self, Errors: []string{"its metadata is behind: " + err.Error()}}
	}
	c := localCheck{Service: s, call: call, image: s.Quorum.Image(), answer: erasure.Broker{ID: s.Self}}
	served := map[string]bool{}
	for _, p := range s.Broker.Partitions() {
		if !c.isTopic(p.ID().TopicID) {
			continue
		}
		served[p.Log().Dir()] = true
		if r, err := c.replica(p); err != nil {
			c.answer.Errors = append(c.answer.Errors, fmt.Sprintf("partition %d: %v", p.ID().Partition, err))
		} else {
			c.answer.Replicas = append(c.answer.Replicas, r)
		}
	}
	c.copies(served)
	if c.journal() && call.Step == erasure.Finish {
		if err := s.Dir.WipeJournal(ctx); err != nil {
			c.answer.WipeError = err.Error()
		}
		c.journal()
	}
	for _, id := range s.Archiver.Uploads() {
		if c.isTopic(id.TopicID) {
			c.answer.Uploads = append(c.answer.Uploads, id.Partition)
		} else if c.isPurged(id.TopicID) {
			c.answer.Uploads = append(c.answer.Uploads, -1)
		}
	}
	return c.answer
}

func (c *localCheck) isTopic(id kafka.TopicID) bool {
	t := c.image.TopicByID(id)
	return t != nil && t.Name == c.call.Topic
}

func (c *localCheck) isPurged(id kafka.TopicID) bool { return c.image.TopicByID(id) == nil }

func (c *localCheck) replica(p *partition.Partition) (erasure.Replica, error) {
	if c.call.Step == erasure.Finish {
		if err := c.Broker.DropTrimmed(p); err != nil {
			return erasure.Replica{}, err
		}
	}
	offsets, config := p.Offsets(), p.Config()
	var v compaction.View
	if err := p.Log().Layout(&v); err != nil {
		return erasure.Replica{}, err
	}
	remains, err := p.Log().Remains()
	r := erasure.Replica{Partition: p.ID().Partition, Leads: offsets.Leading, Unlinked: remains.Unlinked, Aborted: remains.Aborted,
		Bounds: meta.LogBounds{Start: offsets.LogStart, End: offsets.LogEnd}, SupersedeEnd: v.Ledger.SupersedeEnd, Reaped: v.Ledger.Reaped,
		FileDelayMillis: (config.FileDeleteDelay + 2*c.Broker.Settings().RetentionCheckInterval).Milliseconds()}
	if i := slices.IndexFunc(v.Segments, func(s compaction.Segment) bool { return s.Size > 0 }); i >= 0 {
		r.First = erasure.Span{From: v.Segments[i].Base, To: v.Segments[i].End}
	}
	report, isCompacted := c.Cleaner.Report(p)
	if !isCompacted {
		if r.Aborted == kafka.NoOffset && r.SupersedeEnd == 0 { // Other replicas may have aborted records that this one has evicted.
			r.Bounds.End = max(r.Bounds.Start, offsets.LocalStart)
		}
		return r, err
	}
	if pause := policy.CompactionPause(c.Broker.Settings(), c.image.TopicByID(p.ID().TopicID)); pause != nil {
		report.Stuck, report.State = true, pause.String()+". "+pause.Ending
	}
	r.Compaction = &erasure.Compaction{Cleaned: max(v.Ledger.Cleaned, v.Start), State: report.State, Stuck: report.Stuck,
		LastTombstone: kafka.NoOffset}
	last := offsets.HighWatermark - 1
	for _, w := range v.Ledger.Waiting {
		from := max(w.From, v.Start)
		if from <= last && w.End == last+1 && p.Log().HasRecords(last, last+1) { // Otherwise it is a marker, which has no key.
			r.Compaction.LastTombstone = last
		}
		if from < w.End && (from != last || w.End > last+1) {
			expires := w.Since + min(kafka.Timestamp(config.DeleteRetentionMs), compaction.Never-w.Since)
			r.Compaction.Tombstones = append(r.Compaction.Tombstones, erasure.Tombstones{From: from, Expires: expires})
		}
	}
	return r, err
}

// copies notes the directories of the topic that are not in `served`. Those of a purged topic count unless they are
// known to have had another name.
func (c *localCheck) copies(served map[string]bool) {
	copies, err := c.Dir.Copies()
	if err != nil {
		c.answer.Errors = append(c.answer.Errors, err.Error())
	}
	slices.SortFunc(copies, func(x, y datadir.Copy) int { return strings.Compare(x.Path, y.Path) })
	for _, x := range copies {
		hasName := x.Topic == "" || (&meta.Topic{Name: x.Topic}).PlainName() == c.call.Topic
		switch {
		case served[x.Path] || !c.isTopic(x.ID) && (!c.isPurged(x.ID) || !hasName):
		case x.InJournal:
			text := x.Path + " has records of a replica that is not open; see `holdfast doctor`"
			c.answer.Errors = slices.Compact(append(c.answer.Errors, text))
		case x.IsTrash:
			c.answer.Trash = append(c.answer.Trash, x.Path)
		default:
			c.answer.SetAside = append(c.answer.SetAside, x.Path)
		}
	}
}

// journal notes the removed records that the journal may still have, and reports whether there are any.
func (c *localCheck) journal() bool {
	unwiped, isUnknown := c.Dir.Unwiped()
	c.answer.Unwiped, c.answer.OthersUnwiped = map[kafka.PartitionIndex]kafka.Offset{}, isUnknown
	for id, from := range unwiped {
		if c.isTopic(id.TopicID) {
			c.answer.Unwiped[id.Partition] = from
		}
		c.answer.OthersUnwiped = c.answer.OthersUnwiped || c.isPurged(id.TopicID)
	}
	return len(c.answer.Unwiped) > 0 || c.answer.OthersUnwiped
}
