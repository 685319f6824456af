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
	"holdfast/internal/ops/sharesettings"
)

// TopicDeletion describes the data that deleting a topic would lose.
type TopicDeletion struct {
	Topic      string
	ID         kadm.TopicID
	Partitions int
	Brokers    []int32 // Brokers are the brokers that have replicas of the topic.
	Uncounted  int     // Uncounted is the number of partitions whose offsets could not be fetched, and which Records omits.
	Records    int64
	// AtMost is true if Records is an upper bound. Otherwise Records is approximate, because transaction markers
	// take offsets too.
	AtMost  bool
	Named   []string // Named holds the groups in the topic's retention.groups.
	Unread  []Unread // Unread lists the groups that have not read all records. FindUnread sets it.
	Unknown error
	// LettersOf holds the share groups that use the topic as their dead letter topic. DeadLetterErr says why that
	// list may be incomplete. FindDeadLetterGroups sets both.
	LettersOf     []string
	DeadLetterErr error

	isDeadLetterTopic bool
	spans             map[int32]span
}

// DeleteTopics counts the records that deleting the topics would lose. It deletes nothing.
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
	starts, ends, err := OffsetRanges(ctx, adm, topics...)
	if err != nil {
		return nil, err
	}
	// An error is ignored, because the settings only refine AtMost, Named and LettersOf.
	settings, _ := SettingsOf(ctx, adm, topics...)
	for _, topic := range topics {
		t := details[topic]
		d := TopicDeletion{Topic: topic, ID: t.ID, Partitions: len(t.Partitions), AtMost: settings[topic].IsCompacted()}
		d.Named = settings[topic].Waiting().Groups
		d.isDeadLetterTopic = settings[topic].Values[config.DeadLettersKey] == "true"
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

// FindUnread sets Unread to the groups that have not read all records of the topic. It fetches the offsets of every
// group.
func (d *TopicDeletion) FindUnread(ctx context.Context, adm *kadm.Client) {
	lost := map[int32]loss{}
	for p, s := range d.spans {
		lost[p] = certainLoss(s)
	}
	unread, unknown := unreadIn(ctx, adm, d.Topic, lost, d.Named)
	d.Unread, d.Unknown = unread, cmp.Or(d.Unknown, unknown)
}

// FindDeadLetterGroups sets LettersOf to the share groups that write their dead letters to the topic. It finds only
// groups that the user may describe.
func (d *TopicDeletion) FindDeadLetterGroups(ctx context.Context, cl *kgo.Client) {
	if !d.isDeadLetterTopic {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	groups, err := kadm.NewClient(cl).ListGroups(ctx) // A partial result is used even if there is an error.
	d.DeadLetterErr = err
	maps.DeleteFunc(groups, func(_ string, g kadm.ListedGroup) bool { return g.ProtocolType != sharesettings.Type })
	for some := range slices.Chunk(groups.Groups(), groupsAtOnce) {
		for group, s := range sharesettings.SettingsOf(ctx, cl, some...) {
			if d.DeadLetterErr = cmp.Or(d.DeadLetterErr, s.Err); s.DeadLetterTopic == d.Topic {
				d.LettersOf = append(d.LettersOf, group)
			}
		}
	}
	slices.Sort(d.LettersOf)
}

// Kinds returns the kinds of loss that deleting the topic causes.
func (d TopicDeletion) Kinds() []Kind {
	kinds := append(unreadKinds(d.Unread), Kind{Basis, d.ID.String()})
	if d.Records > 0 {
		kinds = append(kinds, Kind{What: ExistingRecords})
	}
	return kinds
}

// GroupDeletion describes the data that deleting a group would lose.
type GroupDeletion struct {
	kadm.DescribedGroup
	Offsets int            // Offsets is the number of the group's committed offsets.
	ByTopic map[string]int // ByTopic is the number of committed offsets in each topic.
	IsShare bool
	// Unfinished is the number of records that a share group has not finished, or -1 if a leader did not report its
	// count.
	Unfinished int64
}

// DeleteGroups counts the committed offsets that deleting the groups would lose, in the topics that the user may
// describe. It deletes nothing.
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

// Kinds returns the kinds of loss that deleting the group causes.
func (d GroupDeletion) Kinds() (kinds []Kind) {
	for _, topic := range slices.Sorted(maps.Keys(d.ByTopic)) {
		kinds = append(kinds, Kind{GroupOffsets, topic})
	}
	return kinds
}
