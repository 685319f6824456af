package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/fanout"
	"holdfast/internal/ops/position"
)

var errNoAnswer = errors.New("no broker has answered")

// Refresh makes a client forget what it remembers of topics: they may have grown, or been deleted and created again.
func Refresh(ctx context.Context, cl *kgo.Client, topics ...string) error {
	if len(topics) == 0 {
		return nil // to the client, none are all
	}
	q := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	_, err := cl.RequestCachedMetadata(ctx, q, time.Nanosecond)
	return err
}

// Extents asks for the first offsets and the ends of topics, for a count. Partitions that
// nobody serves are left out: they must not keep the rest waiting.
func Extents(ctx context.Context, adm *kadm.Client, topics ...string) (starts, ends kadm.ListedOffsets, err error) {
	short, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	var asking fanout.Group
	var noStarts error
	asking.Go(func() { starts, noStarts = adm.ListStartOffsets(short, topics...) })
	ends, err = adm.ListEndOffsets(short, topics...)
	asking.Wait()
	err = cmp.Or(err, noStarts)
	if some, part := errors.AsType[*kadm.ShardErrors](err); part && some != nil || short.Err() != nil {
		err = ctx.Err()
	}
	return starts, ends, err
}

// span is the offsets from one up to before another.
type span struct{ from, to int64 }

// countFrom is how many of the offsets are at or behind one.
func (s span) countFrom(offset int64) int64 { return max(0, s.to-max(s.from, offset)) }

// loss is the offsets of a partition that go by an estimate, and those that go at worst.
type loss struct{ likely, possible span }

func certainLoss(s span) loss { return loss{s, s} }

// offsetOf is what has been listed for a partition, or why nothing has.
func offsetOf(listed kadm.ListedOffsets, topic string, partition int32) (int64, error) {
	o, ok := listed.Lookup(topic, partition)
	if !ok || o.Err != nil {
		return 0, position.InPartition(topic, partition, cmp.Or(o.Err, errNoAnswer))
	}
	return o.Offset, nil
}

// spansIn are the offsets that the partitions of a topic hold. unknown is about the first one that is left out.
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

func spansOf(ctx context.Context, adm *kadm.Client, topic string) (spans map[int32]span, unknown error) {
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	if err := cmp.Or(err, details[topic].Err); err != nil {
		return nil, position.InPartition(topic, -1, err)
	}
	starts, ends, err := Extents(ctx, adm, topic)
	if err != nil {
		return nil, err
	}
	return spansIn(details[topic], starts, ends)
}

// offsetsAfter finds the first record at or after a time in each of the partitions; its end where there is none.
func offsetsAfter(ctx context.Context, adm *kadm.Client, topic string, ms int64, of map[int32]span) (found map[int32]int64, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	listed, failed := adm.ListOffsetsAfterMilli(ctx, ms, topic) // some may be known
	found = map[int32]int64{}
	for p := range of {
		offset, err := offsetOf(listed, topic, p)
		if err != nil || offset < 0 { // the second question, for the end, was not answered
			unknown = cmp.Or(unknown, err, failed, errNoAnswer)
			continue
		}
		found[p] = offset
	}
	return found, unknown
}

// sizesOf finds the bytes of the largest replica of each of the partitions that hold records.
func sizesOf(ctx context.Context, adm *kadm.Client, topic string, of map[int32]span) (sizes map[int32]int64, unknown error) {
	set := kadm.TopicsSet{}
	for p, s := range of {
		if s.to > s.from {
			set.Add(topic, p)
		}
	}
	if len(set) == 0 {
		return nil, nil // to the client, none are all
	}
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	dirs, failed := adm.DescribeAllLogDirs(ctx, set) // some may be known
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

// Unread is how many of the records that would go a group has not read.
type Unread struct {
	Group   string
	Records int64
	Most    int64 // as in Expiry. Records can be 0 beside it
}

func unreadKinds(list []Unread) (kinds []Kind) {
	for _, u := range list {
		kinds = append(kinds, Kind{UnreadRecords, u.Group})
	}
	return kinds
}

// groupsAtOnce is how many groups one request asks what they have read. With 200 partitions each, the answer takes 3 MB.
const groupsAtOnce = 64

// unreadIn counts the lost records that groups have not read, of the groups that read the partition and that the user may see.
// A named group reads every partition, also before its first commit.
func unreadIn(ctx context.Context, adm *kadm.Client, topic string, lost map[int32]loss, named []string) (list []Unread, unknown error) {
	ctx, cancel := context.WithTimeout(ctx, position.OffsetsMax)
	defer cancel()
	groups, err := adm.ListGroups(ctx) // some may be known
	if err != nil {
		unknown = fmt.Errorf("the list of groups: %w", err)
	}
	all := slices.Compact(slices.Sorted(slices.Values(append(groups.Groups(), named...))))
	for some := range slices.Chunk(all, groupsAtOnce) {
		for group, r := range progressOf(ctx, adm, some...) {
			u, err := Unread{Group: group}, r.Err
			readsAll := slices.Contains(named, group) && err == nil
			for p, l := range lost {
				c, committed := r.Committed.Lookup(topic, p)
				if err = cmp.Or(err, c.Err); c.Err == nil && (readsAll || committed && c.At >= 0) {
					u.Records += r.unread(topic, p, l.likely, c.At)
					u.Most += r.unread(topic, p, l.possible, c.At)
				}
			}
			if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.GroupIDNotFound) {
				unknown = cmp.Or(unknown, fmt.Errorf("the offsets of group %q: %w", group, err))
			}
			if u.Most > 0 {
				list = append(list, u)
			}
		}
	}
	slices.SortFunc(list, func(x, y Unread) int {
		return cmp.Or(cmp.Compare(y.Most, x.Most), strings.Compare(x.Group, y.Group))
	})
	return list, unknown
}
