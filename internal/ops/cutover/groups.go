package cutover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops"
	"holdfast/internal/ops/mirrored"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// Move is what becomes of the offsets of a group.
type Move struct {
	Group string `json:"group"`
	// Offsets are those that it is given, unless it has them or higher ones. Raised counts the rest.
	Offsets []source.Commit `json:"offsets"`
	Raised  int             `json:"raised"`
	// Higher are offsets that it has here already, and keeps.
	Higher []source.Commit `json:"higher,omitzero"`
	// Left are topics that it has offsets for at the source, and that are not copied.
	Left []string `json:"left,omitzero"`
	// Changes are all offsets that do not arrive as they are.
	Changes []Change `json:"changes,omitzero"`
	// Settings is nil if it has none to copy, and in a promotion, whose plan has them.
	Settings *mirrorcall.Settled `json:"settings,omitzero"`
	// Streams: it is a streams group at the source, and a consumer group here.
	Streams bool          `json:"streams,omitzero"`
	Share   bool          `json:"share,omitzero"`
	Error   *source.Error `json:"error,omitzero"`
}

// ChangeKind says how an offset is changed on its way.
type ChangeKind string

// The kinds.
const (
	Limited     ChangeKind = "limited"          // to where the source's records end here
	ToStart     ChangeKind = "raised"           // to the start of the log
	NoPartition ChangeKind = "left-out"         // this cluster lacks the partition, or does not know where the source's records end
	NoMetadata  ChangeKind = "metadata-dropped" // the group has the same offset here, with other metadata
	Parted      ChangeKind = "diverged"         // to where both sides are known to have one history
	Unproven    ChangeKind = "unproven"         // it is from an earlier copy, and the new one ends too early to vouch for it
)

// Change is one such offset.
type Change struct {
	Kind      ChangeKind           `json:"kind"`
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	From      kafka.Offset         `json:"from"`
	To        kafka.Offset         `json:"to"` // NoOffset: it gets none
}

var changeTexts = map[ChangeKind]string{
	Limited:     "offset %d becomes %d, where the source's records end here",
	ToStart:     "offset %d is raised to %d, the start of the log; the records between them are gone",
	NoPartition: "offset %[1]d is left out, because the partition is not copied; auto.offset.reset decides there",
	NoMetadata:  "offset %[1]d is here already, and keeps the metadata that it has here; that of the source is dropped",
	Parted:      "offset %d becomes %d, because the two sides may have different records between them",
	Unproven: "offset %d is from an earlier copy, and the group goes on at %d. If the source has lost records since, the group " +
		"skips those that took their place: to be sure, `group seek` it to the start",
}

// String is one line.
func (c Change) String() string {
	return fmt.Sprintf("%s: %s", at(c.Topic, c.Partition), fmt.Sprintf(changeTexts[c.Kind], c.From, c.To))
}

func changeOf(kind ChangeKind, x source.Commit, to kafka.Offset) Change {
	return Change{Kind: kind, Topic: x.Topic, Partition: x.Partition, From: x.Offset, To: to}
}

// StreamsCure is what a streams group needs.
const StreamsCure = "Holdfast has none: start the application with group.protocol=classic, and it goes on at these offsets"

func byName(a, b source.Group) int { return strings.Compare(a.Name, b.Name) }

func byPlace(a, b source.Commit) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// copies are the topics of a link by name.
type copies map[string]mirrorcall.Topic

func copiesOf(topics []mirrorcall.Topic) copies {
	c := copies{}
	for _, t := range topics {
		c[t.Name] = t
	}
	return c
}

// of are the offsets of a group in these topics, sorted.
func (c copies) of(g source.Group) []source.Commit {
	commits := slices.DeleteFunc(slices.Clone(g.Commits), func(x source.Commit) bool { return c[x.Topic].Name == "" })
	slices.SortFunc(commits, byPlace)
	return commits
}

// among are those of the names that are such topics, sorted and each once.
func (c copies) among(names []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return c[name].Name == "" })
}

// topicsOf are all that a group has offsets in, pending ones too, or that its members read.
func topicsOf(g source.Group) []string {
	names := slices.Concat(g.Pending, g.Subscribed, g.Shares)
	for _, x := range g.Commits {
		names = append(names, x.Topic)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// unknown is why the offsets of a group in these topics are not known; nil: they are, whatever is pending in others.
func (c copies) unknown(g source.Group) *source.Error {
	switch pending := c.among(g.Pending); {
	case len(pending) > 0:
		return source.Errorf(mirrored.OpenTransaction, "an open transaction at the source has offsets of it in %s", pending[0])
	case len(g.Pending) > 0:
		return nil
	}
	return g.Error
}

// areReadBy reports whether members of a consumer group may be reading these topics. Offsets alone may be those of last year.
func (c copies) areReadBy(g source.Group) bool {
	if len(g.Subscribed) > 0 {
		return len(c.among(g.Subscribed)) > 0
	}
	return g.Members > 0 && len(c.of(g)) > 0
}

// end is where the source's records end here, or NoOffset. Behind a promotion the same offsets have other records.
func (c copies) end(x source.Commit) kafka.Offset {
	switch t := c[x.Topic]; {
	case x.Partition < 0:
	case int(x.Partition) < len(t.Partitions):
		return t.Partitions[x.Partition].End
	case int(x.Partition) < len(t.Ends):
		return t.Ends[x.Partition]
	}
	return kafka.NoOffset
}

// moveOf limits the offsets of a group to our ends: one beyond would reset its consumer.
func (c copies) moveOf(g source.Group) Move {
	m := Move{Group: g.Name, Offsets: []source.Commit{}, Streams: g.Streams, Share: g.IsShare()}
	for _, x := range c.of(g) {
		switch end := c.end(x); {
		case end == kafka.NoOffset:
			m.Changes = append(m.Changes, changeOf(NoPartition, x, end))
			continue
		case x.Offset > end:
			m.Changes = append(m.Changes, changeOf(Limited, x, end))
			x.Offset = end
		}
		m.Offsets = append(m.Offsets, x)
	}
	for _, x := range g.Commits {
		if c[x.Topic].Name == "" || c.end(x) == kafka.NoOffset {
			m.Left = append(m.Left, x.Topic)
		}
	}
	m.Left = slices.Compact(slices.Sorted(slices.Values(m.Left)))
	return m
}

// behind says why the copies do not have what a group has read; nil: they do. Its offsets were read so long before their status
// was asked for, and the source's ends after its offsets.
func (c copies) behind(g source.Group, ends source.Offsets, ago time.Duration) *source.Error {
	for _, x := range c.of(g) {
		t, end := c[x.Topic], ends.Of(x.Topic, x.Partition)
		switch {
		case !t.IsCopying():
		case end == kafka.NoOffset || int(x.Partition) >= len(t.Partitions):
			return source.Errorf(source.NoLeader, "%s has no leader at the source, or is not copied yet", at(x.Topic, x.Partition))
		case !t.Partitions[x.Partition].HasReached(min(x.Offset, end), ago):
			why := lagOf(t.Partitions[x.Partition], min(x.Offset, end))
			return source.Errorf(why.Cause, "%s: %s", at(x.Topic, x.Partition), why.Text)
		}
	}
	return nil
}

// unmovable is why the offsets of a group may not be copied, however long is waited; nil: they may.
func (c copies) unmovable(g source.Group, membersHere bool) *source.Error {
	commits := c.of(g)
	standby := slices.IndexFunc(commits, func(x source.Commit) bool { return c[x.Topic].Phase == standbyPhase })
	closed := slices.IndexFunc(commits, func(x source.Commit) bool { return isClosed(c[x.Topic]) })
	switch {
	case closed >= 0: // it would get nothing new here
		return closedError(c[commits[closed].Topic])
	case c.unknown(g) != nil:
		return c.unknown(g)
	case g.Members > 0:
		return source.Errorf(source.HasMembers, "it has members at the source; stop them first")
	case len(commits) == 0 && (len(g.Commits) > 0 || len(g.Queues) == 0): // a share group may only wait for its topics
		return source.Errorf(source.Missing, "the source has no offsets of this group in the topics of the link")
	case standby >= 0:
		return source.Errorf(source.Refused, "topic %s belongs to a standby, which copies the offsets of groups by itself",
			commits[standby].Topic)
	case membersHere:
		return errMembersHere
	}
	return nil
}

var errMembersHere = source.Errorf(source.HasMembers, "it has members in this cluster; stop them first")

// The phases of mirrorcall.Topic that rules go by.
const (
	standbyPhase = "standby"
	forcedPhase  = "forced"
)

// PlanMoves waits until the mirrors have what the groups have read, and changes nothing.
func (l Link) PlanMoves(ctx context.Context, names []string) ([]Move, error) {
	status, err := l.Status(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := l.groups(ctx, slices.Compact(slices.Sorted(slices.Values(names))))
	if err != nil {
		return nil, err
	}
	active, err := l.activeHere(ctx)
	if err != nil {
		return nil, err
	}
	ends, err := l.offsets(ctx, namesOf(copying(status.Topics)), source.End)
	if err != nil {
		return nil, err
	}
	earlier := l.uninherited(ctx, status, copying(status.Topics))
	readAt, moves := l.Conn.Clock.Now(), make([]Move, len(groups))
	var here copies
	_, err = l.await(ctx, func() (waits string, _ error) {
		ago := l.Conn.Clock.Since(readAt)
		status, err := l.Status(ctx)
		here = copiesOf(status.Topics)
		for i, g := range groups {
			moves[i] = here.moveOf(g)
			if moves[i].Error = here.unmovable(g, active[g.Name]); moves[i].Error != nil {
				continue
			}
			if k := slices.IndexFunc(earlier, func(o Obstacle) bool { return o.Place == "" || o.Place == "group "+g.Name }); k >= 0 {
				moves[i].Error = source.Errorf(earlier[k].Cause, "%s. %s", earlier[k].Text, Cure(l.Name, earlier[k].Cause))
				continue
			}
			why := here.behind(g, ends, ago)
			if moves[i].Error = why; why != nil && !isLasting(why.Cause) {
				waits = why.Text
			}
		}
		return waits, err
	})
	if err != nil {
		return nil, err
	}
	l.keepToHistory(ctx, here, moves)
	l.settleMoves(ctx, moves, true)
	return moves, l.raise(ctx, moves, true)
}

// MoveGroups does what PlanMoves has found, for the groups that are still as they were at the source.
func (l Link) MoveGroups(ctx context.Context, planned []Move) ([]Move, error) {
	moves := slices.DeleteFunc(slices.Clone(planned), func(m Move) bool { return m.Error != nil })
	if len(moves) > 0 {
		var names []string
		for _, m := range moves {
			names = append(names, m.Group)
		}
		var err error
		if moves, err = l.PlanMoves(ctx, names); err != nil { // a person may have taken minutes to confirm
			return nil, err
		}
	}
	err := l.raise(ctx, moves, false)
	if err == nil {
		l.settleMoves(ctx, moves, false)
	}
	return append(moves, slices.DeleteFunc(slices.Clone(planned), func(m Move) bool { return m.Error == nil })...), err
}

// activeHere has all groups of this cluster, and says which have members.
func (l Link) activeHere(ctx context.Context) (map[string]bool, error) {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, ops.AnswerMax)
	defer cancel()
	listed, err := kadm.NewClient(l.Conn.Client).ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the groups of %s: %w", l.Conn.Target, err)
	}
	active := map[string]bool{}
	for name, g := range listed {
		active[name] = g.State != "Empty" && g.State != "Dead"
	}
	return active, nil
}

// commitsAtOnce keeps a call below its limit, although each offset may have 4 KiB of metadata that JSON escapes.
const commitsAtOnce = 300

// raise commits the offsets of the moves that have no error, and notes in each what became of it.
func (l Link) raise(ctx context.Context, moves []Move, dryRun bool) error {
	var batch []source.Group
	var into []*Move
	size := 0
	send := func() error {
		a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.MoveGroups, Commits: batch, DryRun: dryRun})
		if err == nil && len(a.Moved) != len(batch) {
			err = fmt.Errorf("the broker has answered for %d of %d groups", len(a.Moved), len(batch))
		}
		if err != nil {
			return err
		}
		for i, m := range into {
			m.Raised += a.Moved[i].Committed
			for _, x := range a.Moved[i].OtherMetadata {
				m.Changes = append(m.Changes, changeOf(NoMetadata, x, x.Offset))
			}
			m.Higher, m.Error = append(m.Higher, a.Moved[i].Higher...), cmp.Or(m.Error, a.Moved[i].Error)
		}
		batch, into, size = nil, nil, 0
		return nil
	}
	for i := range moves {
		m := &moves[i]
		m.Changes = slices.DeleteFunc(slices.Clone(m.Changes), func(c Change) bool { return c.Kind == NoMetadata })
		if m.Raised, m.Higher = 0, nil; m.Error != nil {
			continue
		}
		for commits := range slices.Chunk(m.Offsets, commitsAtOnce) {
			if size+len(commits) > commitsAtOnce {
				if err := send(); err != nil {
					return err
				}
			}
			batch, into, size = append(batch, source.Group{Name: m.Group, Commits: commits}), append(into, m), size+len(commits)
		}
	}
	if size == 0 {
		return nil
	}
	return send()
}
