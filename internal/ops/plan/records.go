package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/position"
)

var errNoAnswer = errors.New("no broker has answered")

// Refresh reloads the client's cached metadata of the topics, which may have gained partitions, or been deleted and
// recreated.
func Refresh(ctx context.Context, cl *kgo.Client, topics ...string) error {
	if len(topics) == 0 {
		return nil // The client would treat an empty list as all topics.
	}
	q := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	_, err := cl.RequestCachedMetadata(ctx, q, time.Nanosecond)
	return err
}

// OffsetRanges fetches the log start offsets and end offsets of the topics, for counting their records. Unavailable
// partitions have an error, and delay the result by at most position.OffsetsMax.
func OffsetRanges(ctx context.Context, cl *kgo.Client, topics ...kadm.TopicDetail) (starts, ends kadm.ListedOffsets) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	found := (&leaders.Reader{Client: cl}).ListOffsets(ctx, leaders.PartitionsOf(topics...), leaders.Start, leaders.End)
	return found[0], found[1]
}

// span is the half-open range of offsets [from, to).
type span struct{ from, to int64 }

// countFrom returns how many offsets of the span are at or after `offset`.
func (s span) countFrom(offset int64) int64 { return max(0, s.to-max(s.from, offset)) }

// loss holds the offsets of a partition that a change will probably delete, and those that it deletes in the worst
// case.
type loss struct{ likely, possible span }

func certainLoss(s span) loss { return loss{s, s} }

// offsetOf returns a partition's offset from a ListOffsets result, or an error if the offset is missing.
func offsetOf(listed kadm.ListedOffsets, topic string, partition int32) (int64, error) {
	o, ok := listed.Lookup(topic, partition)
	if !ok || o.Err != nil {
		return 0, position.InPartition(topic, partition, cmp.Or(o.Err, errNoAnswer))
	}
	return o.Offset, nil
}

// spansIn returns the range of offsets that each partition of a topic holds. Partitions with an error are left out,
// and `unknown` is the first such error.
func spansIn(t kadm.TopicDetail, starts, ends kadm.ListedOffsets) (spans map[int32]span, unknown error) {
	spans = map[int32]span{}
	for _, p := range t.Partitions.Sorted() {
		start, noStart := offsetOf(starts, t.Topic, p.Partition)
		end, noEnd := offsetOf(ends, t.Topic, p.Partition)
		if err := cmp.Or(noStart, noEnd); err != nil {
			unknown = cmp.Or(unknown, err)
			continue
		}
		spans[p.Partition] = span{start, end}
	}
	return spans, unknown
}

func spansOf(ctx context.Context, cl *kgo.Client, topic string) (spans map[int32]span, unknown error) {
	details, err := kadm.NewClient(cl).ListTopicsWithInternal(ctx, topic)
	if err := cmp.Or(err, details[topic].Err); err != nil {
		return nil, position.InPartition(topic, -1, err)
	}
	starts, ends := OffsetRanges(ctx, cl, details[topic])
	return spansIn(details[topic], starts, ends)
}

// offsetsAfter returns, for each partition in `of`, the offset of the first record at or after the time `ms`, or
// the end offset if there is no such record.
func offsetsAfter(ctx context.Context, adm *kadm.Client, topic string, ms int64, of map[int32]span) (found map[int32]int64, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	listed, failed := adm.ListOffsetsAfterMilli(ctx, ms, topic) // A partial result is used even if there is an error.
	found = map[int32]int64{}
	for p := range of {
		offset, err := offsetOf(listed, topic, p)
		// A negative offset means that the client's follow-up request for the end offset got no response.
		if err != nil || offset < 0 {
			unknown = cmp.Or(unknown, err, failed, errNoAnswer)
			continue
		}
		found[p] = offset
	}
	return found, unknown
}

// sizesOf returns the size in bytes of the largest replica of each partition in `of` that holds records.
func sizesOf(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span) (sizes map[int32]int64, unknown error) {
	set := kadm.TopicsSet{}
	for p, s := range of {
		if s.to > s.from {
			set.Add(topic, p)
		}
	}
	if len(set) == 0 {
		return nil, nil // The client would treat an empty set as all partitions.
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	dirs, failed := adm.DescribeAllLogDirs(ctx, set) // A partial result is used even if there is an error.
	sizes = map[int32]int64{}
	dirs.Each(func(d kadm.DescribedLogDir) {
		for p, replica := range d.Topics[topic] {
			sizes[p] = max(sizes[p], replica.Size)
		}
	})
	for p := range set[topic] {
		if _, told := sizes[p]; !told {
			return sizes, fmt.Errorf("the size of %w", position.InPartition(topic, p, cmp.Or(failed, errNoAnswer)))
		}
	}
	return sizes, nil
}

// Unread counts the records that a change would delete although one group has not read them.
type Unread struct {
	Group   string
	Records int64
	Most    int64 // Most is the worst-case count. It can be positive while the estimate in Records is 0.
}

func unreadKinds(list []Unread) (kinds []Kind) {
	for _, u := range list {
		kinds = append(kinds, Kind{UnreadRecords, u.Group})
	}
	return kinds
}

// groupsAtOnce is the number of groups in one request for committed offsets. With 200 partitions per group, the
// response is about 3 MB.
const groupsAtOnce = 64

// topicLoss holds the offsets that a change deletes in one topic, and the groups in its retention.groups.
type topicLoss struct {
	topic      string
	partitions map[int32]loss
	named      []string
}

// unreadBy counts the deleted records that a group has not read, in the partitions where it has a committed offset or
// would begin at the log start. A group in retention.groups counts as reading every partition, even before its first commit.
func (t topicLoss) unreadBy(group string, r Progress) (Unread, error) {
	u, err := Unread{Group: group}, r.Err
	readsAll := slices.Contains(t.named, group) && err == nil
	if !readsAll && len(r.Committed[t.topic]) == 0 {
		return u, err
	}
	for p, l := range t.partitions {
		c, committed := r.Committed.Lookup(t.topic, p)
		if err = cmp.Or(err, c.Err); c.Err == nil && (readsAll || committed && c.At >= 0 || r.isUnstarted(t.topic, p)) {
			u.Records += r.unread(t.topic, p, l.likely, c.At)
			u.Most += r.unread(t.topic, p, l.possible, c.At)
		}
	}
	return u, err
}

// unreadGroups is the result of unreadIn.
type unreadGroups struct {
	byTopic        map[string][]Unread // Each list has the largest count first.
	mayHaveOffsets bool                // mayHaveOffsets is false if no listed group has offsets in any of the topics.
	unknown        error               // unknown is the first failure that concerns all topics.
	failed         map[string]error    // failed has the first failure in the offsets of each topic.
	unchecked      error               // unchecked says why it is unknown whether all groups were listed.
}

// unknownIn says why the groups of a topic may be incomplete.
func (g *unreadGroups) unknownIn(topic string) error { return cmp.Or(g.unknown, g.failed[topic]) }

func (g *unreadGroups) addGapsTo(gaps *Gaps) {
	err := g.unknown
	for _, topic := range slices.Sorted(maps.Keys(g.failed)) {
		err = cmp.Or(err, g.failed[topic])
	}
	gaps.addUnknown(err)
	if g.unchecked != nil {
		gaps.Unchecked = append(gaps.Unchecked, "whether all groups were listed: "+g.unchecked.Error())
	}
}

// unreadIn finds the groups that have not read the deleted records, among those that the user may describe. It fetches
// the offsets of each group once, however many topics there are.
func unreadIn(ctx context.Context, cl *kgo.Client, topics ...topicLoss) unreadGroups {
	groups, err := listGroups(ctx, cl)
	found := unreadGroups{byTopic: map[string][]Unread{}, failed: map[string]error{}, mayHaveOffsets: err != nil, unknown: err,
		unchecked: groups.Unchecked}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	all, byName, namedBy := groups.Names(), map[string]topicLoss{}, map[string][]string{}
	for _, t := range topics {
		all, byName[t.topic] = append(all, t.named...), t
		for _, group := range t.named {
			namedBy[group] = append(namedBy[group], t.topic)
		}
	}
	slices.Sort(all)
	for some := range slices.Chunk(slices.Compact(all), groupsAtOnce) {
		for group, r := range progressWithUnstarted(ctx, cl, some...) {
			found.unknown = cmp.Or(found.unknown, offsetsFailure(group, r.Err))
			found.mayHaveOffsets = found.mayHaveOffsets || r.Err != nil
			// Visit only the group's own topics. Otherwise the cost would be the number of groups times that of topics.
			own := slices.AppendSeq(slices.Clone(namedBy[group]), maps.Keys(r.Committed))
			slices.Sort(own)
			for _, topic := range slices.Compact(own) {
				if t, isLost := byName[topic]; isLost {
					found.add(t, group, r)
				}
			}
		}
	}
	for _, list := range found.byTopic {
		slices.SortFunc(list, func(x, y Unread) int { return cmp.Or(cmp.Compare(y.Most, x.Most), strings.Compare(x.Group, y.Group)) })
	}
	return found
}

func (g *unreadGroups) add(t topicLoss, group string, r Progress) {
	u, err := t.unreadBy(group, r)
	if err := offsetsFailure(group, err); err != nil {
		g.failed[t.topic] = cmp.Or(g.failed[t.topic], err)
	}
	if u.Most > 0 {
		g.byTopic[t.topic] = append(g.byTopic[t.topic], u)
	}
	g.mayHaveOffsets = g.mayHaveOffsets || len(r.Committed[t.topic]) > 0
}

// offsetsFailure explains an error in a group's offsets. It returns nil for a group that is hidden or does not exist.
func offsetsFailure(group string, err error) error {
	if err == nil || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	return fmt.Errorf("the offsets of group %q: %w", group, err)
}

// evictedIn counts the offsets in `of` that only the store of a tiered topic has.
func evictedIn(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span) (evicted int64) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	local, _ := adm.ListLocalLogStartOffsets(ctx, topic) // A broker without tiered storage may refuse the request.
	for p, s := range of {
		if start, err := offsetOf(local, topic, p); err == nil {
			evicted += max(0, min(start, s.to)-s.from)
		}
	}
	return evicted
}
