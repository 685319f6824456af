package cutover

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// raising are the topics whose groups a run brings up to the starts: those that it promotes by force, or an earlier run has.
func (r Promotion) raising(status mirrorcall.Status) []mirrorcall.Topic {
	return slices.DeleteFunc(r.Topics.here(status), func(t mirrorcall.Topic) bool {
		return t.Phase != forcedPhase && !(r.Force && t.IsCopying())
	})
}

// planRaising fails only for want of a login. A broker that is down stops no fail-over: belowStarts asks again, and reports it.
func (l Link) planRaising(ctx context.Context, topics []mirrorcall.Topic) ([]Move, error) {
	positions, err := l.positions(ctx, namesOf(topics))
	if err != nil {
		if err := l.mayReadOffsets(ctx); err != nil {
			return nil, err
		}
		positions, _, _ = l.fetchPositions(ctx)
	}
	doors, _ := ops.ListDoors(ctx, l.Conn)
	all, _ := replicas(ctx, doors, namesOf(topics))
	return toStarts(positions, topics, all), nil
}

// belowStarts are the moves that bring the groups here up to the starts of some topics. Their consumers would otherwise
// follow auto.offset.reset, and mostly skip to the end.
func (l Link) belowStarts(ctx context.Context, topics []mirrorcall.Topic, all leaders) ([]Move, error) {
	var unread []Move
	positions, err := l.positions(ctx, namesOf(topics))
	if err != nil && l.Conn.Secret.IsZero() { // an older broker. The secret would be told of no group
		positions, unread, err = l.fetchPositions(ctx)
	}
	return append(toStarts(positions, topics, all), unread...), err
}

// toStarts takes positions that are sorted by group. A share group finds the start by itself.
func toStarts(positions []mirrorcall.Position, topics []mirrorcall.Topic, all leaders) (moves []Move) {
	here := copiesOf(topics)
	isUnproven := map[kafka.TopicPartition]bool{} // a new copy checks its source when it reaches the highest offset of a group
	for _, p := range positions {
		if end := here.end(p.Commit); !p.Deleted && here[p.Topic].IsCopying() && 0 <= end && end < p.Offset {
			isUnproven[at(p.Topic, p.Partition)] = true
		}
	}
	for _, p := range positions {
		start := all[at(p.Topic, p.Partition)].LogStart
		if !p.Deleted && isUnproven[at(p.Topic, p.Partition)] && p.Offset > start { // its coordinator lowers it
			m := moveFor(&moves, p.Group)
			m.Changes = append(m.Changes, changeOf(Unproven, p.Commit, min(p.Offset, here.end(p.Commit))))
		}
		if p.Deleted || p.Share || here[p.Topic].Name == "" || p.Offset < 0 || p.Offset >= start {
			continue
		}
		m := moveFor(&moves, p.Group)
		m.Changes = append(m.Changes, changeOf(ToStart, p.Commit, start))
		p.Offset = start
		m.Offsets, m.Raised = append(m.Offsets, p.Commit), m.Raised+1
	}
	return moves
}

// fetchPositions reads them as any client does. unread are the groups that have not answered.
func (l Link) fetchPositions(ctx context.Context) (list []mirrorcall.Position, unread []Move, _ error) {
	fetched, err := l.offsetsHere(ctx)
	for _, name := range slices.Sorted(maps.Keys(fetched)) {
		if err := cmp.Or(fetched[name].Err, fetched[name].Fetched.Error()); err != nil {
			why := source.Errorf(source.Failed, "read its offsets: %s", display.Clean(err.Error()))
			unread = append(unread, Move{Group: name, Error: why})
			continue
		}
		for _, o := range fetched[name].Fetched.Sorted() {
			list = append(list, mirrorcall.Position{Group: name, Commit: source.Commit{Topic: o.Topic,
				Partition: kafka.PartitionIndex(o.Partition), Offset: kafka.Offset(o.At), Metadata: o.Metadata}})
		}
	}
	return list, unread, err
}

// offsetsHere are those of all groups of this cluster.
func (l Link) offsetsHere(ctx context.Context) (kadm.FetchOffsetsResponses, error) {
	active, err := l.activeHere(ctx)
	if err != nil || len(active) == 0 {
		return nil, err
	}
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	return kadm.NewClient(l.Conn.Client).FetchManyOffsets(ctx, slices.Sorted(maps.Keys(active))...), nil
}

// mayReadOffsets refuses a login that could promote by force, and then not finish with fetchPositions.
func (l Link) mayReadOffsets(ctx context.Context) error {
	if !l.Conn.Secret.IsZero() { // it would be told of no group, and take that for nothing to raise
		return needsLogin("the broker's secret may not")
	}
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	fetched, _ := l.offsetsHere(ctx) // a broker that is down stops no fail-over; belowStarts asks again, and reports it
	var hidden []string
	for _, name := range slices.Sorted(maps.Keys(fetched)) {
		if errors.Is(fetched[name].Err, kerr.GroupAuthorizationFailed) {
			hidden = append(hidden, name)
		}
	}
	if len(hidden) == 0 {
		return nil
	}
	return needsLogin("this login may not: " + display.Clean(display.SomeNames(hidden)))
}

func needsLogin(why string) error {
	return failure.WithFix(errors.New("a forced promotion has to read the offsets of groups, and "+why),
		"Nothing was changed. Log in (-F FILE or --profile) as a user with ALTER and DESCRIBE on the cluster, and DESCRIBE on all\n"+
			"groups and topics. The broker's secret can make such a user:\n"+
			"  `holdfast user create NAME --ask-password`\n"+
			"  `holdfast acl create NAME --allow alter,describe --cluster`\n"+
			"  `holdfast acl create NAME --allow describe --group '*' --topic '*'`")
}
