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
	"holdfast/internal/ops/sharesettings"
)

// Offsets maps a topic and a partition number to an offset.
type Offsets = map[string]map[int32]int64

// GroupOffsetState holds a group's type and committed offsets before an offset reset.
type GroupOffsetState struct {
	Group     string
	Exists    bool
	IsShare   bool
	Committed kadm.OffsetResponses
	// Busy is the group's description if the group has members, and nil otherwise. Active members would overwrite
	// the reset offsets.
	Busy *kadm.DescribedGroup
}

// OffsetStateOf fetches a group's description and committed offsets from its coordinator.
func OffsetStateOf(ctx context.Context, adm *kadm.Client, group string) (GroupOffsetState, error) {
	g, isShare, err := describe(ctx, adm, group)
	if err != nil {
		return GroupOffsetState{}, err
	}
	p, err := ProgressOf(ctx, adm, group)
	// The group was created between the two requests, perhaps as a share group.
	if err == nil && g.State == dead && len(p.Committed) > 0 {
		g, isShare, err = describe(ctx, adm, group)
	}
	s := GroupOffsetState{Group: group, Exists: g.State != dead || len(p.Committed) > 0, IsShare: isShare, Committed: p.Committed}
	if g.State != dead && g.State != empty {
		s.Busy = &g
	}
	return s, err
}

// AsShare returns s marked as a share group, which the reset creates if it does not exist. It fails if the name
// belongs to a group of another type, or if the cluster does not support share groups.
func (s GroupOffsetState) AsShare(ctx context.Context, adm *kadm.Client) (GroupOffsetState, error) {
	if s.IsShare {
		return s, nil
	}
	if s.Exists {
		return s, failure.WithFix(fmt.Errorf("group %s is not a share group", display.Clean(s.Group)),
			"A name belongs to one type of group. Choose another name.")
	}
	if _, err := sharesettings.Describe(ctx, adm, s.Group); sharesettings.IsUnsupported(err) {
		return s, failure.WithFix(errors.New("this cluster has no share groups yet"),
			"They need Holdfast, or a version of Apache Kafka in which they are enabled.")
	}
	s.IsShare = true
	return s, nil
}

// Shifted returns the valid committed offsets with `shift` added to each.
func Shifted(committed kadm.OffsetResponses, shift int64) Offsets {
	found := Offsets{}
	committed.Each(func(r kadm.OffsetResponse) {
		if r.Err == nil && r.At >= 0 {
			display.Put(found, r.Topic, r.Partition, r.At+shift)
		}
	})
	return found
}

// Topics returns the sorted names of the topics in which the group has committed offsets.
func (s GroupOffsetState) Topics() []string { return slices.Sorted(maps.Keys(Shifted(s.Committed, 0))) }

// At resolves the point p to an offset in every partition of `topics`, or by default of the topics with committed
// offsets. Partitions without a committed offset are included, because the group's consumers would otherwise apply
// auto.offset.reset there, and might read them from the beginning.
func (s GroupOffsetState) At(ctx context.Context, adm *kadm.Client, p position.Point, topics []string) (Offsets, error) {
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
	offsets, err := all.Resolve(ctx, adm, p, topics)
	if err != nil {
		return nil, err
	}
	if err := all.CheckReached(p); err != nil {
		return nil, failure.Usagef("%w", err)
	}
	return offsets, nil
}

// OffsetReset is a plan that sets a group's offset in each of some partitions.
type OffsetReset struct {
	Group   string
	IsShare bool
	Steps   []Step // Steps is sorted by topic and partition.
	Unknown error
}

// Step is the part of an OffsetReset that concerns one partition.
type Step struct {
	Topic     string
	Partition int32
	From      int64 // From is the current committed offset, or -1 if there is none.
	To        int64
	Metadata  string // Metadata is committed with the offset. A share group has none.
	Erased    string // Erased is the metadata of the current offset, which the reset replaces.
	Again     int64  // Again is the number of records that the group will read a second time.
	Skipped   int64  // Skipped is the number of records that the group will never read.
	Open      int64  // Open is the first offset of an open transaction whose first records the group will miss, or -1.
	Err       error  // Err is set by Apply if this partition's offset could not be changed.
}

// PlanReset plans a reset to the `wanted` offsets, each clamped between its partition's log start and end offsets.
// If `only` is not empty, just those partition numbers are included. Each must exist in every topic, and have a
// wanted offset in one.
func (s GroupOffsetState) PlanReset(ctx context.Context, adm *kadm.Client, wanted Offsets, only []int32) (OffsetReset, error) {
	m, topics := OffsetReset{Group: s.Group, IsShare: s.IsShare}, slices.Sorted(maps.Keys(wanted))
	if len(topics) == 0 {
		return m, nil
	}
	all, err := position.ListStableMarks(ctx, adm, topics)
	if err != nil {
		return m, err
	}
	var shareOffsets kadm.ShareOffsets
	// Fetch the share lag after the end offsets, so that records that arrive in between are not counted as
	// finished.
	if s.IsShare {
		now := sharesettings.Offsets(ctx, adm, s.Group)[s.Group]
		shareOffsets, m.Unknown = now.Offsets, now.Err
	}
	for _, topic := range topics {
		// The error of a whole topic is listed as that of partition -1.
		if err := all.Starts[topic][-1].Err; err != nil {
			return m, position.InPartition(topic, -1, err)
		}
		if err := CheckPartitions(topic, len(all.Starts[topic]), only); err != nil {
			return m, err
		}
		for _, number := range slices.Sorted(maps.Keys(wanted[topic])) {
			if len(only) > 0 && !slices.Contains(only, number) {
				continue
			}
			start, ok := all.Starts.Lookup(topic, number)
			end, ok2 := all.Written.Lookup(topic, number)
			if err := cmp.Or(start.Err, end.Err); err != nil || !ok || !ok2 {
				return m, position.InPartition(topic, number, cmp.Or[error](err, kerr.UnknownTopicOrPartition))
			}
			from, erased := int64(-1), ""
			if c, ok := s.Committed.Lookup(topic, number); ok && c.Err == nil {
				from, erased = c.At, c.Metadata
			} else if ok {
				m.Unknown = cmp.Or(m.Unknown, position.InPartition(topic, number, c.Err))
			}
			_, noStable := offsetOf(all.Ends, topic, number)
			m.Unknown = cmp.Or(m.Unknown, noStable)
			step := stepOf(from, wanted[topic][number], span{start.Offset, end.Offset}, end.Offset-all.Held(topic, number))
			step.Topic, step.Partition, step.Erased = topic, number, erased
			if q, ok := shareOffsets.Lookup(topic, number); ok && q.StartOffset >= 0 {
				m.Unknown = cmp.Or(m.Unknown, step.adjustForShare(q, span{start.Offset, end.Offset}))
			}
			m.Steps = append(m.Steps, step)
		}
	}
	for _, number := range only {
		if !slices.ContainsFunc(m.Steps, func(s Step) bool { return s.Partition == number }) {
			return m, failure.Usagef("there is no offset to reset partition %d to", number)
		}
	}
	return m, nil
}

// stepOf plans the reset of one partition. It counts only offsets within `held`, because records that retention has
// already deleted are not skipped by the reset.
func stepOf(from, wanted int64, held span, stable int64) Step {
	within := func(offset int64) int64 { return min(max(offset, held.from), held.to) }
	s := Step{From: from, To: within(wanted), Open: -1}
	s.Again, s.Skipped = max(0, within(from)-s.To), max(0, s.To-within(from))
	if s.To > stable {
		s.Open = stable
	}
	return s
}

// adjustForShare corrects the counts for a share group, in which a reset also forgets which records after the start
// offset are finished. Brokers do not report which records those are, so Again and Skipped become upper bounds.
func (s *Step) adjustForShare(q kadm.ShareOffset, held span) (unknown error) {
	if q.Lag < 0 {
		return position.InPartition(s.Topic, s.Partition, errNoAnswer)
	}
	finished := max(0, held.countFrom(q.StartOffset)-q.Lag)
	s.Again += min(finished, held.countFrom(s.To))
	s.Skipped = min(s.Skipped, q.Lag)
	return nil
}

// Kinds returns the kinds of loss that the reset causes. The Basis kind holds the group's current offsets, so that
// a relative shift is not applied twice.
func (m OffsetReset) Kinds() (kinds []Kind) {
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
		note(s.Erased != "", Kind{OffsetMetadata, s.Topic})
		note(s.Open >= 0, Kind{PartialTransaction, s.Topic})
	}
	return append(kinds, Kind{Basis, string(basis)})
}

// Apply commits the new offsets. If a single partition fails, the Err of its Step is set.
func (m OffsetReset) Apply(ctx context.Context, adm *kadm.Client) error {
	offsets := kadm.Offsets{}
	for _, s := range m.Steps {
		offsets.Add(kadm.Offset{Topic: s.Topic, Partition: s.Partition, At: s.To, LeaderEpoch: -1, Metadata: s.Metadata})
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

func (m OffsetReset) store(ctx context.Context, adm *kadm.Client, offsets kadm.Offsets) (kadm.OffsetResponses, error) {
	if !m.IsShare {
		return adm.CommitOffsets(ctx, m.Group, offsets)
	}
	var altered kadm.AlterShareGroupOffsetsResponses
	err := sharesettings.AtCoordinator(ctx, adm, m.Group, func() (err error) {
		altered, err = adm.AlterShareGroupOffsets(ctx, m.Group, offsets)
		return err
	})
	answers := kadm.OffsetResponses{}
	for topic, partitions := range altered {
		for number, err := range partitions {
			answers.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: number}, Err: err})
		}
	}
	return answers, err
}
