package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
)

// DeletionRequest asks for the deletion of topics.
type DeletionRequest struct {
	Topics []string
	Now    bool // Now makes the cluster keep nothing for an undelete.
}

// Deletion is the plan for deleting topics.
type Deletion struct {
	Gaps
	Topics  []TopicDeletion
	Undo    Undo
	Mirrors []MirrorOffsets
	// MayHaveGroups is false if no group that the user may describe has offsets in the topics.
	MayHaveGroups bool
	// Refusal is set if the offsets in Mirrors may be lost for good, although the request does not say Now.
	Refusal error

	conn *ops.Conn
	now  bool
}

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
	AtMost        bool
	Named         []string // Named holds the groups in the topic's retention.groups.
	Unread        []Unread // Unread lists the groups that have not read all records.
	LettersOf     []string // LettersOf holds the share groups that use the topic as their dead letter topic.
	Streams       []StreamsUse
	LikelyRefusal error // LikelyRefusal is set for an internal topic.
}

// DeleteTopics works out what deleting the topics would lose, and whether that can be undone.
func DeleteTopics(ctx context.Context, conn *ops.Conn, q DeletionRequest) (Deletion, error) {
	details, err := describeTopics(ctx, conn, q.Topics...)
	if err != nil {
		return Deletion{}, err
	}
	for _, topic := range q.Topics {
		if err := details[topic].Err; err != nil {
			return Deletion{}, fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	if err := Refresh(ctx, conn.Client, q.Topics...); err != nil {
		return Deletion{}, err
	}
	starts, ends := OffsetRanges(ctx, conn.Client, details.Sorted()...)
	if err := ctx.Err(); err != nil {
		return Deletion{}, err
	}
	d := Deletion{conn: conn, now: q.Now}
	settings := d.readSettings(ctx, conn, details.Sorted()...)
	var losses []topicLoss
	for _, topic := range q.Topics {
		spans, unknown := spansIn(details[topic], starts, ends)
		t, lost := topicDeletion(details[topic], settings[topic], spans)
		d.Topics, d.Unknown, losses = append(d.Topics, t), cmp.Or(d.Unknown, unknown), append(losses, lost)
	}
	may := permissionsOf(ctx, conn)
	d.findUndoAndMirrors(ctx, may)
	if slices.ContainsFunc(q.Topics, func(topic string) bool { return settings[topic].Values[config.DeadLettersKey] == "true" }) {
		d.findDeadLetterGroups(ctx)
	}
	found := unreadIn(ctx, conn.Client, losses...)
	streams := findStreamsGroups(ctx, conn, q.Topics, nil)
	d.Unchecked = append(d.Unchecked, streams.unchecked...)
	for i, t := range d.Topics {
		d.Topics[i].Unread, d.Topics[i].Streams = found.byTopic[t.Topic], streams.byTopic[t.Topic]
	}
	if d.MayHaveGroups = found.mayHaveOffsets; d.Records() > 0 {
		found.addGapsTo(&d.Gaps)
		d.addUnlistedGroups(may)
	}
	return d, nil
}

func topicDeletion(t kadm.TopicDetail, settings Settings, spans map[int32]span) (TopicDeletion, topicLoss) {
	d := TopicDeletion{Topic: t.Topic, ID: t.ID, Partitions: len(t.Partitions), Uncounted: len(t.Partitions) - len(spans),
		AtMost: settings.IsCompacted() || settings.IsRemoved(PolicyKey), Named: settings.Waiting().Groups,
		LikelyRefusal: refuseInternal(t, "deleted")}
	for _, p := range t.Partitions {
		d.Brokers = append(d.Brokers, p.Replicas...)
	}
	slices.Sort(d.Brokers)
	d.Brokers = slices.Compact(d.Brokers)
	lost := map[int32]loss{}
	for p, s := range spans {
		d.Records += s.to - s.from
		lost[p] = certainLoss(s)
	}
	return d, topicLoss{t.Topic, lost, d.Named}
}

// Records returns the number of records in all topics.
func (d Deletion) Records() (total int64) {
	for _, t := range d.Topics {
		total += t.Records
	}
	return total
}

// findDeadLetterGroups sets each topic's LettersOf. It finds only groups that the user may describe.
func (d *Deletion) findDeadLetterGroups(ctx context.Context) {
	groups, err := listGroups(ctx, d.conn.Client)
	maps.DeleteFunc(groups.ByName, func(_ string, g listing.Group) bool { return g.ProtocolType != sharesettings.Type })
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	writers := map[string][]string{}
	for some := range slices.Chunk(groups.Names(), groupsAtOnce) {
		for group, s := range sharesettings.SettingsOf(ctx, d.conn.Client, some...) {
			writers[s.DeadLetterTopic], err = append(writers[s.DeadLetterTopic], group), cmp.Or(err, s.Err)
		}
	}
	for i, t := range d.Topics {
		d.Topics[i].LettersOf = slices.Sorted(slices.Values(writers[t.Topic]))
	}
	if err != nil {
		d.addUnknown(fmt.Errorf("not all groups that write dead letters are known: %w", err))
	}
}

// Kinds returns the kinds of loss that the deletion causes.
func (d Deletion) Kinds() (kinds []Kind) {
	for _, t := range d.Topics {
		kinds = append(append(kinds, unreadKinds(t.Unread)...), Kind{Basis, t.ID.String()})
	}
	if d.Records() > 0 {
		kinds = append(kinds, Kind{What: ExistingRecords})
	}
	if !d.Undo.IsKept() {
		kinds = append(kinds, Kind{What: NoUndelete})
	}
	return kinds
}

// DeletionResult is the outcome of deleting one topic.
type DeletionResult struct {
	Topic, ID string
	Err       error
	KeptUntil kafka.Timestamp // KeptUntil is 0 unless the cluster has confirmed that it keeps the topic.
	// HasNamesakes is true if the cluster keeps earlier topics of the same name.
	HasNamesakes bool
}

// Apply deletes the topics by their ids, and returns a result for each.
func (d Deletion) Apply(ctx context.Context) (results []DeletionResult, _ error) {
	if d.Refusal != nil {
		return nil, d.Refusal
	}
	q, ids := kmsg.NewPtrDeleteTopicsRequest(), map[string]kadm.TopicID{}
	for _, t := range d.Topics {
		asked := kmsg.DeleteTopicsRequestTopic{TopicID: t.ID}
		if t.ID == (kadm.TopicID{}) {
			asked.Topic = &t.Topic
		}
		q.Topics, q.TopicNames, ids[t.Topic] = append(q.Topics, asked), append(q.TopicNames, t.Topic), t.ID
	}
	if d.now {
		ops.DeletePermanently(q)
	}
	if err := checkIDs(ctx, d.conn, ids); err != nil { // Before version 6, the request carries only TopicNames.
		return nil, err
	}
	answer, err := q.RequestWith(ctx, d.conn.Client)
	if err != nil {
		return nil, err
	}
	kept := d.keptAfterwards(ctx)
	for _, t := range d.Topics {
		results = append(results, t.resultIn(answer.Topics, kept))
	}
	return results, nil
}

func (t TopicDeletion) resultIn(answers []kmsg.DeleteTopicsResponseTopic, kept reassignment.Deletions) DeletionResult {
	r := DeletionResult{Topic: t.Topic, ID: kafka.UUID(t.ID).String(), Err: ErrUnanswered}
	for _, a := range answers {
		if display.Deref(a.Topic) == t.Topic || a.TopicID == t.ID && t.ID != (kadm.TopicID{}) {
			r.Err = ops.BrokerErrorOf(kerr.ErrorForCode(a.ErrorCode), display.Deref(a.ErrorMessage))
		}
	}
	if slices.ContainsFunc(kept.Crowded, t.isOn) { // The topic may be purged at once.
		return r
	}
	for _, k := range kept.Topics {
		if k.ID == r.ID {
			r.KeptUntil = k.KeptUntil
		} else if k.Topic == t.Topic {
			r.HasNamesakes = true
		}
	}
	return r
}

func (t TopicDeletion) isOn(broker kafka.BrokerID) bool {
	return slices.Contains(t.Brokers, int32(broker))
}

func (r DeletionResult) failure() error { return r.Err }
