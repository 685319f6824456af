// Package mirrorrounds is the state machine of a sync round, in which a standby link copies the committed offsets
// of the source's groups. The package is pure. Package mirrorsvc drives it on the active controller.
//
// # Invariants
//
//  1. Committed offsets are read before the source's high watermarks, and are committed locally only when the
//     mirrors have reached those high watermarks. So no group is ahead of its output: whatever an application wrote
//     before it committed an offset has been copied.
//  2. After a round has ended, the standby has everything that the source had committed when the round began,
//     except for the items that the round lists.
package mirrorrounds

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Step is the next action that a sync round needs from its caller.
type Step uint8

// These are the steps of a sync round, in order. AwaitEnds may go back to ReadEnds.
const (
	// ReadOffsets reads the committed offsets of the source's groups. It does not require stable offsets, because a
	// busy transactional application always has one pending.
	ReadOffsets  Step = iota
	FollowTopics      // create the topics and partitions that the source has
	ReadEnds          // read the source's log start offsets, and then its high watermarks
	AwaitEnds
	// CopySchemas copies the source's schemas. A schema is registered before its first record is written, so at
	// this step the source has every schema that the copied records need.
	CopySchemas
	CommitOffsets
	Ended // the caller stores the round's start time in the metadata
)

// replyDelayMax is the assumed maximum delay between a progress request and a leader's reply.
const replyDelayMax = 2 * time.Second

// Topic is one mirror topic of the standby.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Partitions int
}

// Round is the state of one sync round. The zero value is at the first step. The caller performs the action that
// Step returns, and then calls the method that finishes that step.
type Round struct {
	step           Step
	groups         []mirrorsource.Group
	topics         []Topic
	starts, ends   mirrorsource.Offsets
	began          time.Time // a time before the committed offsets were read
	wasInterrupted bool      // true if a partition has resumed copying since the round began
	readAt         time.Time // a time after the source's high watermarks were read
	seen           map[kafka.TopicIDPartition]*partitionWait
	listed         []mirrorcall.Note
	limited        []mirrorcall.Note
	unlisted       *mirrorsource.Error // why some of the source's groups may be missing from `groups`
}

// partitionWait is the state of one partition while the round waits for it to reach the source's high watermark.
type partitionWait struct {
	epoch   kafka.LeaderEpoch
	skipped int64
	state   state
	end     kafka.Offset // the local high watermark when the partition had caught up
}

type state uint8

const (
	behind state = iota
	reached
	leftOut
)

// Step returns the step that the caller must perform next.
func (r *Round) Step() Step { return r.step }

// Begin records the round's start time. Call it before reading the source's committed offsets.
func (r *Round) Begin(now time.Time) { r.began = now }

// WasInterrupted reports whether the source may have lost records since the committed offsets were read. If so, the
// caller must read the offsets again and call Lower before Commits.
func (r *Round) WasInterrupted() bool { return r.wasInterrupted }

// Lower caps the round's committed offsets at the offsets that the source's groups have now. A higher offset may
// refer to records that the source has lost, and the group would skip the records that replaced them.
func (r *Round) Lower(now []mirrorsource.Group) {
	byName := mirrorsource.ByName(now)
	for i, g := range r.groups {
		r.groups[i] = mirrorsource.Group{Name: g.Name, Error: cmp.Or(g.Error, byName[g.Name].Error)}
		for _, c := range g.Commits {
			c.Offset = min(c.Offset, byName.OffsetAt(g.Name, c.Topic, c.Partition))
			if c.Offset != kafka.NoOffset {
				r.groups[i].Commits = append(r.groups[i].Commits, c)
			}
		}
	}
}

// SetOffsets finishes the ReadOffsets step with the source's groups and their committed offsets.
func (r *Round) SetOffsets(groups []mirrorsource.Group) { r.groups, r.step = groups, FollowTopics }

// NoteUnlisted records why the source's list of groups was incomplete, unless `why` is nil. The round still copies the groups
// that were listed.
func (r *Round) NoteUnlisted(why *mirrorsource.Error) { r.unlisted = cmp.Or(r.unlisted, why) }

// SetTopics finishes the FollowTopics step with the mirrors whose topics exist at the source.
func (r *Round) SetTopics(topics []Topic) { r.topics, r.step = topics, ReadEnds }

// Groups returns the source's groups that were passed to SetOffsets.
func (r *Round) Groups() []mirrorsource.Group { return r.groups }

// Topics returns the mirrors that were passed to SetTopics.
func (r *Round) Topics() []Topic { return r.topics }

// SetStarts sets the source's log start offsets. Read them before the high watermarks, because they serve as committed
// offsets.
func (r *Round) SetStarts(starts mirrorsource.Offsets) { r.starts = starts }

// SetEnds finishes the ReadEnds step with the source's high watermarks.
func (r *Round) SetEnds(ends mirrorsource.Offsets, now time.Time) {
	r.ends, r.readAt, r.step = ends, now, AwaitEnds
	r.seen, r.listed = map[kafka.TopicIDPartition]*partitionWait{}, nil
}

// CheckProgress performs the AwaitEnds step with the progress that was requested from the leaders at askedAt. It
// returns the partitions that the round still waits for. The round advances if there are none, and returns to
// ReadEnds if the high watermarks must be read again.
func (r *Round) CheckProgress(progress map[kafka.TopicIDPartition]mirrorcall.Progress, askedAt time.Time) (waitsFor []mirrorcall.Note) {
	next := CopySchemas
	for _, t := range r.topics {
		for index := range kafka.PartitionIndex(t.Partitions) {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: index}
			p, told := progress[id]
			if !told {
				p = mirrorcall.Progress{State: mirrorcall.Unknown}
			}
			why, again := r.checkPartition(t.Name, id, p, askedAt)
			if why == nil {
				continue
			}
			waitsFor = append(waitsFor, mirrorcall.Note{Topic: t.Name, Partition: index, Error: *why})
			if next = min(next, AwaitEnds); again {
				next = ReadEnds
			}
		}
	}
	r.step = next
	return waitsFor
}

// checkPartition returns why the round must still wait for a partition, or nil. `again` is true if the source's
// high watermarks may be outdated and must be read again.
func (r *Round) checkPartition(topic string, id kafka.TopicIDPartition, p mirrorcall.Progress,
	askedAt time.Time) (why *mirrorsource.Error, again bool) {
	s := r.seen[id]
	if s == nil && p.State != mirrorcall.Unknown {
		s = &partitionWait{epoch: p.Epoch, skipped: p.Skipped}
		r.seen[id] = s
	}
	end := r.ends.Of(topic, id.Partition)
	switch {
	case s != nil && s.state != behind:
		return nil, false
	case p.State == mirrorcall.Unknown:
		return mirrorsource.Errorf(mirrorsource.NoLeader, "it has no leader here, or that does not answer"), false
	case p.Problem != nil && IsPermanent(p.Problem.Cause):
		s.state = leftOut
		r.listed = append(r.listed, mirrorcall.Note{Topic: topic, Partition: id.Partition, Error: *p.Problem})
		return nil, false
	case end == kafka.NoOffset:
		return mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell its end"), true
	case r.starts.Of(topic, id.Partition) == kafka.NoOffset:
		return mirrorsource.Errorf(mirrorsource.NoLeader, "the source does not tell its start"), true
	// Read the high watermarks again. The source may have deleted the skipped records because an application had
	// processed them, and that application's output may lie beyond the high watermarks that were read.
	case p.Epoch != s.epoch || p.Skipped != s.skipped:
		return mirrorsource.Errorf(mirrorsource.Failed, "it has a new leader, or has skipped offsets"), true
	case p.HasReached(end, askedAt.Sub(r.readAt)):
		s.state, s.end = reached, p.End
		r.wasInterrupted = r.wasInterrupted || p.Resumed <= askedAt.Sub(r.began)+replyDelayMax
		if p.Crowded {
			r.listed = append(r.listed, mirrorcall.Note{Topic: topic, Partition: id.Partition,
				Error: *mirrorsource.Errorf(mirrorcall.Crowded,
					"a disk of the standby is nearly full, so old records were deleted before the groups' newer offsets were copied")})
		}
		return nil, false
	case p.Problem != nil:
		return p.Problem, true // the source may have a new leader with a lower high watermark
	case p.Withheld > 0 && p.SourceEnd >= end:
		return mirrorsource.Errorf(mirrorsource.Failed, "the source sends no records from offset %d on", p.End), false
	case p.Blocked > 0:
		return mirrorsource.Errorf(mirrorsource.Failed, "a transaction at the source has been open for %s",
				units.Duration(p.Blocked.Round(time.Second))),
			false
	}
	hasShrunk := p.SourceEnd != kafka.NoOffset && p.SourceEnd < end
	return mirrorsource.Errorf(mirrorsource.Failed, "%s left to copy", units.PluralAs(max(0, end-p.End), "offset is", "offsets are")),
		hasShrunk
}

// IsPermanent reports whether a partition with this cause will not catch up by itself, so that waiting for it would
// block the other topics forever.
func IsPermanent(c mirrorsource.Cause) bool {
	return c == mirrorsource.Diverged || c == mirrorsource.Missing || c == mirrorsource.Recreated
}

// SetSchemaGap finishes the CopySchemas step. `gap` is the reason why a schema id may be missing locally, or nil.
func (r *Round) SetSchemaGap(gap *mirrorsource.Error) {
	if r.step = CommitOffsets; gap != nil {
		r.listed = append(r.listed, mirrorcall.Note{Topic: kafka.SchemasTopic, Partition: -1, Error: *gap})
	}
}

// Commits performs the CommitOffsets step. It returns the offsets to commit, for the partitions that have caught
// up. `unchecked` holds, per partition, the first offset whose record could not be compared with the source.
func (r *Round) Commits(unchecked map[kafka.TopicIDPartition]kafka.Offset) (groups []mirrorsource.Group) {
	ids := map[string]kafka.TopicID{}
	for _, t := range r.topics {
		ids[t.Name] = t.ID
	}
	for _, g := range r.groups {
		if g.Error != nil {
			groups = append(groups, mirrorsource.Group{Name: g.Name, Error: g.Error})
		} else if commits := r.commitsOf(g, ids, unchecked); len(commits) > 0 {
			groups = append(groups, mirrorsource.Group{Name: g.Name, Commits: commits})
		}
	}
	r.step = Ended
	return groups
}

// commitsOf returns the offsets of one group, and adds the notes on them. Unstarted partitions get one note per topic.
func (r *Round) commitsOf(g mirrorsource.Group, ids map[string]kafka.TopicID,
	unchecked map[kafka.TopicIDPartition]kafka.Offset) (commits []mirrorsource.Commit) {
	unstarted := map[string][]kafka.PartitionIndex{}
	for _, c := range resume.WithMissing(g.Commits, func(topic string) int { return len(r.starts[topic]) }) {
		id := kafka.TopicIDPartition{TopicID: ids[c.Topic], Partition: c.Partition}
		s := r.seen[id]
		if s == nil || s.state != reached {
			continue
		}
		shared, isUnchecked := unchecked[id]
		if !isUnchecked {
			shared = resume.Unbounded
		}
		f := resume.Facts{Offset: c.Offset, Current: resume.None, End: s.end, SharedBelow: shared, IsStandby: true}
		f.Start = f.MirrorStart(0, min(r.starts.Of(c.Topic, c.Partition), s.end), shared, false) // A promotion checks the local start.
		step := resume.Decide(f)
		switch step.Why {
		// List the group as left out, because after a failover it would repeat more records than the replication lag says.
		case resume.Diverged:
			why := mirrorsource.Errorf(mirrorcall.UncheckedRecords, "it stays at offset %d of %s-%d, in front of unchecked records",
				step.To, c.Topic, c.Partition)
			r.listed = append(r.listed, mirrorcall.Note{Group: g.Name, Partition: -1, Error: *why})
		case resume.Limited:
			why := mirrorsource.Errorf(mirrorcall.Limited, "its offset at the source, %d, lies beyond the records, and is their end here",
				c.Offset)
			r.limited = append(r.limited, mirrorcall.Note{Group: g.Name, Topic: c.Topic, Partition: c.Partition, Error: *why})
		case resume.Unstarted:
			unstarted[c.Topic] = append(unstarted[c.Topic], c.Partition)
		}
		c.Offset, c.Unstarted = step.To, c.Offset == resume.None
		commits = append(commits, c)
	}
	for _, topic := range slices.Sorted(maps.Keys(unstarted)) {
		why := mirrorsource.Errorf(mirrorcall.Limited,
			"it has no offset at the source, and reads the partition from its start here, or from an offset that was copied earlier")
		if more := len(unstarted[topic]) - 1; more > 0 {
			why.Text += fmt.Sprintf("; the same holds for %s of the topic", units.Plural(more, "more partition"))
		}
		r.limited = append(r.limited, mirrorcall.Note{Group: g.Name, Topic: topic, Partition: unstarted[topic][0], Error: *why})
	}
	return commits
}

// Listed returns the partitions and groups that the round has not copied completely.
func (r *Round) Listed() []mirrorcall.Note {
	if r.unlisted == nil {
		return r.listed
	}
	return append(slices.Clip(r.listed), mirrorcall.Note{Topic: kafka.OffsetsTopic, Partition: -1, Error: *r.unlisted})
}

// Limited returns a note for each offset that Commits has lowered to the local high watermark, and notes on the groups
// that begin at a log start offset.
func (r *Round) Limited() []mirrorcall.Note { return r.limited }
