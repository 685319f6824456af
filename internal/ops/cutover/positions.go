package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// A group that has moved has offsets in a mirror which the source does not have. If that mirror is deleted, a new copy needs
// them, or else the source does. The deleted topic holds them for as long as the cluster keeps it.

// positions are those of the groups here in some topics of the link, or with none in all. They are sorted by group.
func (l Link) positions(ctx context.Context, topics []string) ([]mirrorcall.Position, error) {
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.AskPositions, Topics: topics})
	return a.Positions, err
}

// moveFor is the last of the moves if it is that of the group, and else a new one.
func moveFor(moves *[]Move, group string) *Move {
	if n := len(*moves); n == 0 || (*moves)[n-1].Group != group {
		*moves = append(*moves, Move{Group: group, Offsets: []source.Commit{}})
	}
	return &(*moves)[len(*moves)-1]
}

// leftIn are the positions that lie only in deleted mirrors of some topics.
func (l Link) leftIn(ctx context.Context, status mirrorcall.Status, topics []string) ([]mirrorcall.Position, error) {
	deleted := slices.DeleteFunc(slices.Clone(status.Deleted), func(name string) bool { return !slices.Contains(topics, name) })
	if len(deleted) == 0 {
		return nil, nil
	}
	all, err := l.positions(ctx, deleted)
	return slices.DeleteFunc(all, func(p mirrorcall.Position) bool { return !p.Deleted }), err
}

// fitting keeps the positions in topics that the source still has. In a new topic of the same name they mean nothing.
func fitting(positions []mirrorcall.Position, cluster source.Cluster) []mirrorcall.Position {
	return slices.DeleteFunc(positions, func(p mirrorcall.Position) bool {
		t, gone := cluster.Find("", p.Topic, p.SourceID)
		return gone != nil && (gone.Cause == source.Missing || gone.Cause == source.Recreated) ||
			gone == nil && int(p.Partition) >= len(t.Partitions)
	})
}

// planInheritance finds what the groups get in new copies. It refuses a topic whose group cannot get its offset: running consumers
// would begin the new copy at its start.
func (l Link) planInheritance(ctx context.Context, plan *CopyPlan) error {
	left, err := l.leftIn(ctx, plan.status, slices.Concat(plan.Named(ToCreate), plan.Named(Exists)))
	if left = fitting(left, plan.cluster); err != nil || len(left) == 0 {
		return err
	}
	there, err := l.see(ctx, plan.status.Deleted)
	if err != nil {
		return err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return err
	}
	refused := map[string]*source.Error{}
	for _, p := range left {
		if active[p.Group] {
			refused[p.Topic] = source.Errorf(source.HasMembers, "group %s has offsets in the deleted copy, and members; stop them, "+
				"so that it keeps its offsets in the new one", p.Group)
		} else if min(there.starts.Of(p.Topic, p.Partition), there.ends.Of(p.Topic, p.Partition)) == kafka.NoOffset {
			refused[p.Topic] = source.Errorf(source.NoLeader, "the source does not tell the end of partition %d, which the offset of "+
				"group %s needs; start its brokers", p.Partition, p.Group)
		}
	}
	for i, t := range plan.Topics {
		if why := refused[t.Topic]; why != nil {
			plan.Topics[i].Result, plan.Topics[i].Error = Refused, why
		}
	}
	plan.left = slices.DeleteFunc(left, func(p mirrorcall.Position) bool { return refused[p.Topic] != nil })
	plan.Groups = inherited(plan.left, there, l.historiesOf(ctx, plan.left))
	return nil
}

// checkInheritance refuses a plan whose offsets the source no longer bears out. A person may have taken minutes to confirm.
func (l Link) checkInheritance(ctx context.Context, plan *CopyPlan, done string) error {
	if len(plan.left) == 0 {
		return nil
	}
	there, err := l.see(ctx, plan.status.Deleted)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(plan.Groups, inherited(plan.left, there, l.historiesOf(ctx, plan.left)), func(planned, now Move) bool {
		return slices.EqualFunc(planned.Offsets, now.Offsets, func(a, b source.Commit) bool { return a.Offset <= b.Offset })
	}) {
		return failure.WithFix(errors.New("the source has changed since it was compared with the deleted copies"),
			"%s. Run the command again.", done)
	}
	return nil
}

// expectInherited has each new copy check, when it gets there, that the source still has the records below the inherited offsets.
func (l Link) expectInherited(ctx context.Context, moves []Move) error {
	highest := map[kafka.TopicPartition]kafka.Offset{}
	for _, m := range moves {
		for _, x := range m.Offsets {
			highest[at(x.Topic, x.Partition)] = max(highest[at(x.Topic, x.Partition)], x.Offset)
		}
	}
	waits, err := l.await(ctx, func() (waits string, _ error) {
		maps.DeleteFunc(highest, func(place kafka.TopicPartition, to kafka.Offset) bool {
			call := mirrorcall.Call{Kind: mirrorcall.Expect, Topics: []string{place.Topic}, Partition: place.Partition, To: to}
			_, err := l.call(ctx, call)
			if err != nil { // its leader may not know the topic yet
				waits = fmt.Sprintf("%s: %v", place, err)
			}
			return err == nil
		})
		return waits, nil
	})
	if waits != "" {
		l.tell("warning: if the source loses records during the copy, groups may skip others unnoticed in %d partition(s): %s",
			len(highest), waits)
	}
	return err
}

// offsetOf is that of a position's group and partition at the source, or NoOffset.
func (s sight) offsetOf(p mirrorcall.Position) kafka.Offset {
	for _, c := range s.group(p.Group).Commits {
		if byPlace(c, p.Commit) == 0 {
			return c.Offset
		}
	}
	return kafka.NoOffset
}

// inherited limits positions to the records that the source has, too. In doubt a group repeats records, and skips none.
func inherited(left []mirrorcall.Position, there sight, known histories) (moves []Move) {
	for _, p := range left {
		m := moveFor(&moves, p.Group)
		to, change := min(p.Offset, max(known.safeThere(p), there.offsetOf(p), there.starts.Of(p.Topic, p.Partition))), Parted
		if end := there.ends.Of(p.Topic, p.Partition); end <= to {
			to, change = end, Limited
		}
		if to != p.Offset {
			m.Changes = append(m.Changes, changeOf(change, p.Commit, to))
		}
		p.Offset = to
		m.Offsets, m.Raised = append(m.Offsets, p.Commit), m.Raised+1
	}
	return moves
}

// uninherited has an obstacle for each group that the source's offsets would set back, because a command that copied a topic
// anew was interrupted.
func (l Link) uninherited(ctx context.Context, status mirrorcall.Status, topics []mirrorcall.Topic) (list []Obstacle) {
	left, err := l.leftIn(ctx, status, namesOf(topics))
	if err != nil {
		return []Obstacle{obstacle(source.Failed, "", "it is not known which offsets deleted mirrors hold: %v", err)}
	}
	here := copiesOf(topics)
	for _, p := range left {
		if int(p.Partition) < len(here[p.Topic].Partitions) {
			list = append(list, obstacle(Uninherited, "group "+p.Group, "its offsets in %s still lie in a deleted copy", p.Topic))
		}
	}
	return slices.Compact(list)
}

// Lead is a partition in which a group has read further here than at the source.
type Lead struct {
	Group     string               `json:"group"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Here      kafka.Offset         `json:"here"`
	Source    kafka.Offset         `json:"source"` // NoOffset: it has none there
	// Doubted: the source may have other records below Here, so it must not get that offset.
	Doubted bool `json:"doubted,omitzero"`
	// Uncompared: it is doubted only because the comparison has failed.
	Uncompared bool `json:"uncompared,omitzero"`
	Share      bool `json:"share,omitzero"`
	Deleted    bool `json:"deleted,omitzero"` // the mirror is
	Running    bool `json:"running,omitzero"` // the group has members here
}

// Leads are the offsets that the source needs if the move is given up. Promoted topics have other ways back.
func (l Link) Leads(ctx context.Context, topics Choice) ([]Lead, error) {
	status, err := l.Status(ctx)
	if err != nil {
		return nil, err
	}
	all, err := l.positions(ctx, nil)
	if err != nil {
		return nil, err
	}
	here := copiesOf(status.Topics)
	all = slices.DeleteFunc(all, func(p mirrorcall.Position) bool {
		t := here[p.Topic]
		return !topics.has(p.Topic, source.Topic{}) || !p.Deleted && (!t.IsCopying() || t.Phase == standbyPhase)
	})
	if len(all) == 0 {
		return []Lead{}, nil
	}
	var there sight
	if there.cluster, err = l.cluster(ctx); err != nil {
		return nil, err
	}
	if there.groups, err = l.groups(ctx, nil); err != nil {
		return nil, err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return nil, err
	}
	all = fitting(all, there.cluster)
	further := slices.DeleteFunc(slices.Clone(all), func(p mirrorcall.Position) bool { return p.Offset <= there.offsetOf(p) })
	return leadsOf(all, there, active, l.historiesOf(ctx, further))
}

func leadsOf(positions []mirrorcall.Position, there sight, active map[string]bool, known histories) ([]Lead, error) {
	leads := []Lead{}
	for _, p := range positions {
		g := there.group(p.Group)
		if why := (copies{p.Topic: {Name: p.Topic}}).unknown(g); why != nil {
			return nil, failure.WithFix(fmt.Errorf("group %s: %w", display.Clean(g.Name), why),
				"Stop the group at the source, and ask again.")
		}
		x := Lead{Group: p.Group, Topic: p.Topic, Partition: p.Partition, Here: p.Offset, Source: there.offsetOf(p),
			Share: p.Share, Deleted: p.Deleted, Running: active[p.Group]}
		if x.Here > x.Source {
			x.Doubted = x.Here > known.safeThere(p)
			x.Uncompared = x.Doubted && known.of(p).uncompared() != nil
			leads = append(leads, x)
		}
	}
	return leads, nil
}

// checkNothingLeft refuses to end a link whose deleted mirrors hold offsets that the source lacks. Nobody could ask for them then.
func (l Link) checkNothingLeft(ctx context.Context, status mirrorcall.Status) error {
	if len(status.Deleted) == 0 {
		return nil
	}
	cure := fmt.Sprintf("`%s` shows them, and how to set them at the source. If nobody needs them, `%s`.",
		shell.Holdfast("mirror offsets", l.Name), shell.Holdfast("topic purge", status.Deleted...))
	leads, err := l.Leads(ctx, Choice{})
	if err != nil {
		return failure.WithFix(fmt.Errorf("deleted mirrors may hold offsets that the source needs: %s", err.Error()), "%s", cure)
	}
	var groups []string
	for _, x := range leads {
		if !x.Doubted || x.Uncompared {
			groups = append(groups, x.Group)
		}
	}
	if len(groups) == 0 {
		return nil
	}
	return failure.WithFix(fmt.Errorf("deleted mirrors hold offsets that the source lacks, of these groups: %s",
		display.Clean(display.SomeNames(slices.Compact(groups)))), "%s", cure)
}
