package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/shares"
)

// TopicDeletion is what goes with a topic.
type TopicDeletion struct {
	Topic      string
	ID         kadm.TopicID
	Partitions int
	Brokers    []int32 // that have replicas of it
	Uncounted  int     // partitions that no broker serves now
	Records    int64
	AtMost     bool     // otherwise it is about so many: markers have offsets, too
	Named      []string // the groups that its retention waits for
	Unread     []Unread // only after FindUnread
	Unknown    error
	// LettersOf are the groups whose dead letter topic it is, and LettersUnknown why there may be more; only after FindLetterGroups.
	LettersOf      []string
	LettersUnknown error

	takesLetters bool
	spans        map[int32]span
}

// DeleteTopics counts what the topics hold.
func DeleteTopics(ctx context.Context, adm *kadm.Client, topics ...string) (list []TopicDeletion, err error) {
	details, err := adm.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if err := details[topic].Err; err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	starts, ends, err := Extents(ctx, adm, topics...)
	if err != nil {
		return nil, err
	}
	settings, _ := SettingsOf(ctx, adm, topics...) // only for AtMost, Named and LettersOf
	for _, topic := range topics {
		t := details[topic]
		d := TopicDeletion{Topic: topic, ID: t.ID, Partitions: len(t.Partitions), AtMost: settings[topic].IsCompacted()}
		d.Named = settings[topic].Waiting().Groups
		d.takesLetters = settings[topic].Values[config.DeadLettersKey] == "true"
		for _, p := range t.Partitions {
			d.Brokers = append(d.Brokers, p.Replicas...)
		}
		slices.Sort(d.Brokers)
		d.Brokers = slices.Compact(d.Brokers)
		d.spans, d.Unknown = spansIn(t, starts, ends)
		d.Uncounted = d.Partitions - len(d.spans)
		for _, s := range d.spans {
			d.Records += s.to - s.from
		}
		list = append(list, d)
	}
	return list, nil
}

// FindUnread adds the groups that have not read all of the records. It asks for the offsets of every group.
func (d *TopicDeletion) FindUnread(ctx context.Context, adm *kadm.Client) {
	lost := map[int32]loss{}
	for p, s := range d.spans {
		lost[p] = certainLoss(s)
	}
	unread, unknown := unreadIn(ctx, adm, d.Topic, lost, d.Named)
	d.Unread, d.Unknown = unread, cmp.Or(d.Unknown, unknown)
}

// FindLetterGroups adds the share groups that write their dead letters to the topic, of those that the user may see.
func (d *TopicDeletion) FindLetterGroups(ctx context.Context, cl *kgo.Client) {
	if !d.takesLetters {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	groups, err := kadm.NewClient(cl).ListGroups(ctx) // some may be known
	d.LettersUnknown = err
	maps.DeleteFunc(groups, func(_ string, g kadm.ListedGroup) bool { return g.ProtocolType != shares.Type })
	for some := range slices.Chunk(groups.Groups(), groupsAtOnce) {
		for group, s := range shares.SettingsOf(ctx, cl, some...) {
			if d.LettersUnknown = cmp.Or(d.LettersUnknown, s.Err); s.DeadLetterTopic == d.Topic {
				d.LettersOf = append(d.LettersOf, group)
			}
		}
	}
	slices.Sort(d.LettersOf)
}

// Kinds are those of the plan.
func (d TopicDeletion) Kinds() []Kind {
	kinds := append(unreadKinds(d.Unread), Kind{Basis, d.ID.String()})
	if d.Records > 0 {
		kinds = append(kinds, Kind{What: ExistingRecords})
	}
	return kinds
}

// GroupDeletion is what goes with a group.
type GroupDeletion struct {
	kadm.DescribedGroup
	Offsets int            // that it has committed
	ByTopic map[string]int // the same
	IsShare bool
	// Unfinished are the records that a share group has still to work on; -1: a leader has not told.
	Unfinished int64
}

// DeleteGroups counts what the groups have committed, for the topics that the user may see.
func DeleteGroups(ctx context.Context, adm *kadm.Client, names ...string) (list []GroupDeletion, err error) {
	for _, name := range names {
		d := GroupDeletion{ByTopic: map[string]int{}}
		if d.DescribedGroup, d.IsShare, err = describe(ctx, adm, name); err != nil {
			return nil, err
		}
		p, err := ProgressOf(ctx, adm, name)
		if err != nil {
			return nil, err
		}
		p.Committed.Each(func(o kadm.OffsetResponse) {
			d.Offsets++
			d.ByTopic[o.Topic]++
		})
		if d.State == dead && d.Offsets == 0 {
			return nil, fmt.Errorf("group %s: %w", display.Clean(name), kerr.GroupIDNotFound)
		}
		d.Unfinished = p.unfinished()
		list = append(list, d)
	}
	return list, nil
}

// Kinds are those of the plan.
func (d GroupDeletion) Kinds() (kinds []Kind) {
	for _, topic := range slices.Sorted(maps.Keys(d.ByTopic)) {
		kinds = append(kinds, Kind{GroupOffsets, topic})
	}
	return kinds
}
