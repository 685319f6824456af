// Package rounds is the order in which a standby copies the offsets of groups. It is pure.
//
// # Invariants
//
//  1. The offsets are read before the ends, and committed only when the ends are reached here. So no group is ahead of
//     its results: what a job wrote before it committed an offset lies below the ends.
//  2. A round that has ended vouches for all that the source had committed when it began, but for what it lists.
package rounds

import (
	"cmp"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Step is what a round needs next.
type Step uint8

// The steps, in their order. AwaitEnds may go back to ReadEnds.
const (
	ReadOffsets  Step = iota // the committed offsets of the source's groups; not only stable ones, for a busy job always has one pending
	FollowTopics             // create the topics and partitions that the source has
	ReadEnds                 // its high watermarks
	AwaitEnds
	CopySchemas // a schema is registered before its first record is written, so the source now has all that the copies need
	CommitOffsets
	Ended // store when the round began
)

// answerWithin is how much later than it was asked a leader answers.
const answerWithin = 2 * time.Second

// Topic is a mirror of the standby.
type Topic struct {
	Name       string
	ID         kafka.TopicID
	Partitions int
}

// Round is one. The zero value is at its first step. Each method but Step is for one step, and ends it.
type Round struct {
	step           Step
	groups         []source.Group
	topics         []Topic
	ends           source.Offsets
	began          time.Time // before the offsets were read
	wasInterrupted bool      // a partition has resumed since
	readAt         time.Time // when the ends had been read
	seen           map[kafka.TopicIDPartition]*standing
	listed         []mirrorcall.Note
	limited        []mirrorcall.Note
	// unchecked is where the records begin that the source may never have had.
	unchecked map[kafka.TopicIDPartition]kafka.Offset
}

// standing is a partition while the round waits for its end.
type standing struct {
	epoch   kafka.LeaderEpoch
	skipped int64
	state   state
	end     kafka.Offset // here, when it had reached the source's
}

type state uint8

const (
	behind state = iota
	reached
	leftOut
)

// Step is the one that is due.
func (r *Round) Step() Step { return r.step }

// Begin comes before the offsets are read.
func (r *Round) Begin(now time.Time) { r.began = now }

// WasInterrupted reports whether the source may have lost records since the offsets were read. Then Lower comes before Commits.
func (r *Round) WasInterrupted() bool { return r.wasInterrupted }

// Lower limits the offsets to those that the source has now. A higher one may be of records that it has lost, and would skip
// those that it has taken in their place.
func (r *Round) Lower(now []source.Group) {
	type place struct {
		group     string
		partition kafka.TopicPartition
	}
	offsets, failed := map[place]kafka.Offset{}, map[string]*source.Error{}
	for _, g := range now {
		failed[g.Name] = g.Error
		for _, c := range g.Commits {
			offsets[place{g.Name, kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}}] = c.Offset
		}
	}
	for i, g := range r.groups {
		r.groups[i] = source.Group{Name: g.Name, Error: cmp.Or(g.Error, failed[g.Name])}
		for _, c := range g.Commits {
			if offset, has := offsets[place{g.Name, kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}}]; has {
				c.Offset = min(c.Offset, offset)
				r.groups[i].Commits = append(r.groups[i].Commits, c)
			}
		}
	}
}

// TookOffsets ends ReadOffsets.
func (r *Round) TookOffsets(groups []source.Group) { r.groups, r.step = groups, FollowTopics }

// Followed ends FollowTopics, with the mirrors whose topics the source has.
func (r *Round) Followed(topics []Topic) { r.topics, r.step = topics, ReadEnds }

// Groups are those that TookOffsets was told.
func (r *Round) Groups() []source.Group { return r.groups }

// Topics are those that Followed was told.
func (r *Round) Topics() []Topic { return r.topics }

// TookEnds ends ReadEnds.
func (r *Round) TookEnds(ends source.Offsets, now time.Time) {
	r.ends, r.readAt, r.step = ends, now, AwaitEnds
	r.seen, r.listed = map[kafka.TopicIDPartition]*standing{}, nil
}

// Look is AwaitEnds, with what the leaders have said when they were asked at some time. It returns the partitions that are
// behind, and goes on to another step if there is none or the ends have to be read again.
func (r *Round) Look(progress map[kafka.TopicIDPartition]mirrorcall.Progress, askedAt time.Time) (waitsFor []mirrorcall.Note) {
	next := CopySchemas
	for _, t := range r.topics {
		for index := range kafka.PartitionIndex(t.Partitions) {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: index}
			p, told := progress[id]
			if !told {
				p = mirrorcall.Progress{State: mirrorcall.Unknown}
			}
			why, again := r.judge(t.Name, id, p, askedAt)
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

// judge says why the round waits for a partition, and whether the ends that it has may be of no use any more.
func (r *Round) judge(topic string, id kafka.TopicIDPartition, p mirrorcall.Progress, askedAt time.Time) (why *source.Error, again bool) {
	s := r.seen[id]
	if s == nil && p.State != mirrorcall.Unknown {
		s = &standing{epoch: p.Epoch, skipped: p.Skipped}
		r.seen[id] = s
	}
	end := r.ends.Of(topic, id.Partition)
	switch {
	case s != nil && s.state != behind:
		return nil, false
	case p.State == mirrorcall.Unknown:
		return source.Errorf(source.NoLeader, "it has no leader here, or that does not answer"), false
	case p.Trouble != nil && IsLasting(p.Trouble.Cause):
		s.state = leftOut
		r.listed = append(r.listed, mirrorcall.Note{Topic: topic, Partition: id.Partition, Error: *p.Trouble})
		return nil, false
	case end == kafka.NoOffset:
		return source.Errorf(source.NoLeader, "the source does not tell its end"), true
	case p.Epoch != s.epoch || p.Skipped != s.skipped: // what was skipped is in the results of records beyond the ends
		return source.Errorf(source.Failed, "it has a new leader, or has skipped offsets"), true
	case p.HasReached(end, askedAt.Sub(r.readAt)):
		s.state, s.end = reached, p.End
		r.wasInterrupted = r.wasInterrupted || p.Resumed <= askedAt.Sub(r.began)+answerWithin
		if p.Crowded {
			r.listed = append(r.listed, mirrorcall.Note{Topic: topic, Partition: id.Partition,
				Error: *source.Errorf(mirrorcall.Crowded,
					"a disk here is crowded, so it has followed the source's start before the groups")})
		}
		return nil, false
	case p.Trouble != nil:
		return p.Trouble, true // the source may have a new leader, with a lower end
	case p.Withheld > 0 && p.SourceEnd >= end:
		return source.Errorf(source.Failed, "the source sends no records from offset %d on", p.End), false
	case p.Blocked > 0:
		return source.Errorf(source.Failed, "a transaction at the source has been open for %s", p.Blocked.Round(time.Second)), false
	}
	hasShrunk := p.SourceEnd != kafka.NoOffset && p.SourceEnd < end
	return source.Errorf(source.Failed, "%d offsets are left to copy", max(0, end-p.End)), hasShrunk
}

// IsLasting reports whether waiting would hold the other topics up for good.
func IsLasting(c source.Cause) bool {
	return c == source.Diverged || c == source.Missing || c == source.Recreated
}

// TookSchemas ends CopySchemas. gap is why an id may be missing, or nil.
func (r *Round) TookSchemas(gap *source.Error) {
	if r.step = CommitOffsets; gap != nil {
		r.listed = append(r.listed, mirrorcall.Note{Topic: kafka.SchemasTopic, Partition: -1, Error: *gap})
	}
}

// KeepBelow comes before Commits, with the first unchecked offset of each partition that has one. No group passes it.
func (r *Round) KeepBelow(unchecked map[kafka.TopicIDPartition]kafka.Offset) { r.unchecked = unchecked }

// Commits is CommitOffsets: the offsets that were read, for the partitions that have reached their ends. None lies beyond
// our end, where it would reset its consumer.
func (r *Round) Commits() (groups []source.Group) {
	ids := map[string]kafka.TopicID{}
	for _, t := range r.topics {
		ids[t.Name] = t.ID
	}
	for _, g := range r.groups {
		copied := source.Group{Name: g.Name, Error: g.Error}
		for _, c := range g.Commits {
			id := kafka.TopicIDPartition{TopicID: ids[c.Topic], Partition: c.Partition}
			if s := r.seen[id]; s != nil && s.state == reached {
				c.Offset = r.limit(g.Name, c, id, s.end)
				copied.Commits = append(copied.Commits, c)
			}
		}
		if len(copied.Commits) > 0 || g.Error != nil {
			groups = append(groups, copied)
		}
	}
	r.step = Ended
	return groups
}

// Listed are the partitions and groups that the round does not vouch for.
func (r *Round) Listed() []mirrorcall.Note { return r.listed }

func (r *Round) limit(group string, c source.Commit, id kafka.TopicIDPartition, end kafka.Offset) kafka.Offset {
	if from, has := r.unchecked[id]; has && from < min(end, c.Offset) { // it would repeat more than the window says
		why := source.Errorf(mirrorcall.UncheckedRecords, "it stays at offset %d of %s-%d, in front of unchecked records", from, c.Topic,
			c.Partition)
		r.listed = append(r.listed, mirrorcall.Note{Group: group, Partition: -1, Error: *why})
		return from
	}
	if c.Offset > end {
		why := source.Errorf(mirrorcall.Limited, "its offset at the source, %d, lies beyond the records, and is their end here", c.Offset)
		r.limited = append(r.limited, mirrorcall.Note{Group: group, Topic: c.Topic, Partition: c.Partition, Error: *why})
	}
	return min(c.Offset, end)
}

// Limited are the offsets that Commits has lowered.
func (r *Round) Limited() []mirrorcall.Note { return r.limited }
