package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/shares"
	"holdfast/internal/platform/shell"
)

// Offsets are by topic and partition.
type Offsets = map[string]map[int32]int64

// Standing is where a group is before a move.
type Standing struct {
	Group     string
	Exists    bool
	IsShare   bool
	Committed kadm.OffsetResponses
	// Busy is the group if consumers are in it. They would overwrite what is moved under them.
	Busy *kadm.DescribedGroup
}

// StandingOf asks the coordinator of a group.
func StandingOf(ctx context.Context, adm *kadm.Client, group string) (Standing, error) {
	g, isShare, err := describe(ctx, adm, group)
	if err != nil {
		return Standing{}, err
	}
	p, err := ProgressOf(ctx, adm, group)
	if err == nil && g.State == dead && len(p.Committed) > 0 { // somebody has created it in between, perhaps as a share group
		g, isShare, err = describe(ctx, adm, group)
	}
	s := Standing{Group: group, Exists: g.State != dead || len(p.Committed) > 0, IsShare: isShare, Committed: p.Committed}
	if g.State != dead && g.State != empty {
		s.Busy = &g
	}
	return s, err
}

// AsShare is the standing of a share group, which a move may have to create.
func (s Standing) AsShare(ctx context.Context, adm *kadm.Client) (Standing, error) {
	if s.IsShare {
		return s, nil
	}
	if s.Exists {
		return s, failure.WithFix(fmt.Errorf("group %s is not a share group", display.Clean(s.Group)),
			"A name belongs to one type of group. Choose another, or free this one with `%s`.", shell.Holdfast("group delete", s.Group))
	}
	if _, err := shares.Describe(ctx, adm, s.Group); shares.IsUnsupported(err) {
		return s, failure.WithFix(errors.New("this cluster has no share groups yet"),
			"They come when every broker runs a version that has them, with `holdfast cluster upgrade`.")
	}
	s.IsShare = true
	return s, nil
}

// Shifted are committed offsets, moved by so many records.
func Shifted(committed kadm.OffsetResponses, shift int64) Offsets {
	found := Offsets{}
	committed.Each(func(r kadm.OffsetResponse) {
		if r.Err == nil && r.At >= 0 {
			display.Put(found, r.Topic, r.Partition, r.At+shift)
		}
	})
	return found
}

// Topics are those that the group has committed offsets for, sorted.
func (s Standing) Topics() []string { return slices.Sorted(maps.Keys(Shifted(s.Committed, 0))) }

// At is a place in every partition of the named topics, or of those that the group has committed
// for. One without a commit is read from its beginning otherwise.
func (s Standing) At(ctx context.Context, adm *kadm.Client, p position.Point, topics []string) (Offsets, error) {
	if len(topics) == 0 {
		topics = s.Topics()
	}
	if len(topics) == 0 {
		return nil, nil
	}
	all, err := position.ListMarks(ctx, adm, topics)
	if err != nil {
		return nil, err
	}
	return all.Resolve(ctx, adm, p, topics)
}

// Move is where each partition of a group goes.
type Move struct {
	Group   string
	IsShare bool
	Steps   []Step // sorted
	Unknown error
}

// Step is one partition of a Move.
type Step struct {
	Topic     string
	Partition int32
	From      int64 // -1: nothing was committed
	To        int64
	Again     int64 // records that will be read once more
	Skipped   int64 // records that will never be read
	Open      int64 // where an open transaction begins whose first records are missed; -1: none does
	Err       error // why Make has not moved it
}

// Move brings the wanted offsets into the bounds of their partitions, of all or of those that are named.
func (s Standing) Move(ctx context.Context, adm *kadm.Client, wanted Offsets, only []int32) (Move, error) {
	m, topics := Move{Group: s.Group, IsShare: s.IsShare}, slices.Sorted(maps.Keys(wanted))
	if len(topics) == 0 {
		return m, nil
	}
	all, err := position.ListStableMarks(ctx, adm, topics)
	if err != nil {
		return m, err
	}
	var queues kadm.ShareOffsets
	if s.IsShare { // after the ends, so that records which arrive meanwhile do not seem finished
		now := shares.Offsets(ctx, adm, s.Group)[s.Group]
		queues, m.Unknown = now.Offsets, now.Err
	}
	for _, topic := range topics {
		for _, number := range slices.Sorted(maps.Keys(wanted[topic])) {
			if len(only) > 0 && !slices.Contains(only, number) {
				continue
			}
			start, ok := all.Starts.Lookup(topic, number)
			end, ok2 := all.Written.Lookup(topic, number)
			if err := cmp.Or(start.Err, end.Err); err != nil || !ok || !ok2 {
				return m, position.InPartition(topic, number, cmp.Or[error](err, kerr.UnknownTopicOrPartition))
			}
			from := int64(-1)
			if c, ok := s.Committed.Lookup(topic, number); ok && c.Err == nil {
				from = c.At
			} else if ok {
				m.Unknown = cmp.Or(m.Unknown, position.InPartition(topic, number, c.Err))
			}
			_, noStable := offsetOf(all.Ends, topic, number)
			m.Unknown = cmp.Or(m.Unknown, noStable)
			step := stepOf(from, wanted[topic][number], span{start.Offset, end.Offset}, end.Offset-all.Held(topic, number))
			step.Topic, step.Partition = topic, number
			if q, ok := queues.Lookup(topic, number); ok && q.StartOffset >= 0 {
				m.Unknown = cmp.Or(m.Unknown, step.forget(q, span{start.Offset, end.Offset}))
			}
			m.Steps = append(m.Steps, step)
		}
	}
	return m, nil
}

// stepOf counts only offsets that the partition holds: what retention has taken is not skipped by the move.
func stepOf(from, wanted int64, held span, stable int64) Step {
	within := func(offset int64) int64 { return min(max(offset, held.from), held.to) }
	s := Step{From: from, To: within(wanted), Open: -1}
	s.Again, s.Skipped = max(0, within(from)-s.To), max(0, s.To-within(from))
	if s.To > stable {
		s.Open = stable
	}
	return s
}

// forget corrects a step of a share group, which forgets what it has finished behind its start offset. Nobody tells which
// records those are, so both counts are the most that they can be.
func (s *Step) forget(q kadm.ShareOffset, held span) (unknown error) {
	if q.Lag < 0 {
		return position.InPartition(s.Topic, s.Partition, errNoAnswer)
	}
	finished := max(0, held.countFrom(q.StartOffset)-q.Lag)
	s.Again += min(finished, held.countFrom(s.To))
	s.Skipped = min(s.Skipped, q.Lag)
	return nil
}

// Kinds are those of the plan. Its basis is where the group stands, so that a shift is not made twice.
func (m Move) Kinds() (kinds []Kind) {
	var basis []byte
	found := map[Kind]bool{}
	note := func(is bool, k Kind) {
		if is && !found[k] {
			found[k], kinds = true, append(kinds, k)
		}
	}
	for _, s := range m.Steps {
		basis = fmt.Appendf(basis, "%s %d %d\n", s.Topic, s.Partition, s.From)
		note(s.Skipped > 0, Kind{SkippedRecords, s.Topic})
		note(s.Again > 0, Kind{RepeatedRecords, s.Topic})
		note(s.Open >= 0, Kind{CutTransaction, s.Topic})
	}
	return append(kinds, Kind{Basis, string(basis)})
}

// Make commits the offsets. A step that has failed gets its Err.
func (m Move) Make(ctx context.Context, adm *kadm.Client) error {
	offsets := kadm.Offsets{}
	for _, s := range m.Steps {
		offsets.AddOffset(s.Topic, s.Partition, s.To, -1)
	}
	answers, err := m.store(ctx, adm, offsets)
	if err != nil {
		return fmt.Errorf("group %s: %w", m.Group, err)
	}
	for i := range m.Steps {
		s := &m.Steps[i]
		if done, ok := answers.Lookup(s.Topic, s.Partition); !ok || done.Err != nil {
			s.Err = cmp.Or[error](done.Err, kerr.UnknownServerError)
		}
	}
	return nil
}

func (m Move) store(ctx context.Context, adm *kadm.Client, offsets kadm.Offsets) (kadm.OffsetResponses, error) {
	if !m.IsShare {
		return adm.CommitOffsets(ctx, m.Group, offsets)
	}
	altered, err := adm.AlterShareGroupOffsets(ctx, m.Group, offsets)
	answers := kadm.OffsetResponses{}
	for topic, partitions := range altered {
		for number, err := range partitions {
			answers.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: number}, Err: err})
		}
	}
	return answers, err
}
