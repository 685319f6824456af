package doctor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/listing"
)

// groupCollector collects the committed offsets of groups and the retention facts about their partitions. A
// partition for which a request fails is dropped, and its topic is reported as unknown.
type groupCollector struct {
	conn    *ops.Conn
	cl      *kgo.Client
	cluster *risk.Cluster
	topics  map[string]*risk.Topic
	all     map[kafka.TopicPartition][]risk.GroupPosition
	// withMembers has the consumer groups that were listed with members.
	withMembers map[string]bool
	// localOnly skips the requests for which a broker may download from the store.
	localOnly bool
}

// addReaders adds the groups that have unconsumed records in topics with delete retention, so that the assessment
// can warn before those records expire.
func addReaders(ctx context.Context, a *ops.Conn, c *risk.Cluster, localOnly bool) {
	r := &groupCollector{conn: a, cl: a.Client, cluster: c, topics: byName(c.Topics), localOnly: localOnly,
		all: map[kafka.TopicPartition][]risk.GroupPosition{}, withMembers: map[string]bool{}}
	source := lag.Source{Conn: a, Timeout: 2 * ops.DoorAnswerMax}
	r.addCommitted(ctx, source)
	r.addRetention(ctx)
	r.listOffsets(ctx, func(*risk.Topic) int64 { return leaders.End },
		func(x *risk.GroupPosition, found kafka.Offset, _ int64) { x.End = found })
	r.keep(func(x risk.GroupPosition) bool { return x.Committed < x.End })
	r.listOffsets(ctx, func(*risk.Topic) int64 { return leaders.Start },
		func(x *risk.GroupPosition, found kafka.Offset, _ int64) { x.Start = found })
	r.recheckBehind(ctx)
	r.addAges(ctx, source)
	r.addSizes(ctx)
	r.addMembers(ctx, source)
	r.addMissed(ctx, source)
	for at, list := range r.all {
		r.topics[at.Topic].Readers = append(r.topics[at.Topic].Readers, list...)
	}
}

// addAges finds out how near the unconsumed records are to retention.ms.
func (r *groupCollector) addAges(ctx context.Context, source lag.Source) {
	if r.localOnly {
		skipped := r.takeEvicted(ctx)
		defer maps.Copy(r.all, skipped) // The check of retention.bytes still needs them.
	}
	now := r.conn.Clock.Now()
	r.listOffsets(ctx, func(t *risk.Topic) int64 {
		if t.RetentionMs < 0 {
			return leaders.Start
		}
		return max(0, now.UnixMilli()-risk.AgeOfWarning(t.RetentionMs))
	}, func(x *risk.GroupPosition, found kafka.Offset, _ int64) {
		if x.FirstRecent = found; found < 0 {
			x.FirstRecent = x.End
		}
	})
	r.dropMarkers(ctx, source)
	r.addOldest(ctx, now)
}

// takeEvicted removes and returns the partitions with evicted records, in which a lookup by time can download from the
// store. A topic is reported as unknown if a group has yet to consume such records.
func (r *groupCollector) takeEvicted(ctx context.Context) map[kafka.TopicPartition][]risk.GroupPosition {
	localStarts := map[*risk.GroupPosition]kafka.Offset{}
	r.listOffsets(ctx, func(*risk.Topic) int64 { return leaders.LocalStart },
		func(x *risk.GroupPosition, found kafka.Offset, _ int64) { localStarts[x] = found })
	taken := map[kafka.TopicPartition][]risk.GroupPosition{}
	var names []string
	for at, list := range r.all {
		for i, x := range list {
			if localStart := localStarts[&list[i]]; localStart > x.Start {
				taken[at] = list
				delete(r.all, at)
				if x.Committed < localStart && r.topics[at.Topic].RetentionMs >= 0 {
					names = append(names, at.Topic)
				}
			}
		}
	}
	if slices.Sort(names); len(names) > 0 {
		r.unknown("how near groups are to retention.ms was not checked for %s, whose unread records are evicted: "+
			"`holdfast doctor` checks it", healthcheck.ListNames(slices.Compact(names)))
	}
	return taken
}

func (r *groupCollector) unknown(format string, args ...any) {
	if text := display.Clean(fmt.Sprintf(format, args...)); !slices.Contains(r.cluster.UnknownOfClients, text) {
		r.cluster.UnknownOfClients = append(r.cluster.UnknownOfClients, text)
	}
}

// keep removes the committed offsets for which the function `is` returns false.
func (r *groupCollector) keep(is func(risk.GroupPosition) bool) {
	for at, list := range r.all {
		if r.all[at] = slices.DeleteFunc(list, func(x risk.GroupPosition) bool { return !is(x) }); len(r.all[at]) == 0 {
			delete(r.all, at)
		}
	}
}

// dropUnanswered removes the partitions for which `answered` returns false, and reports their topics as unknown.
// `what` names the missing information. Topics that have been deleted in the meantime are not reported.
func (r *groupCollector) dropUnanswered(ctx context.Context, what string, answered func(kafka.TopicPartition) bool) {
	var names []string
	for at := range r.all {
		if !answered(at) {
			names = append(names, at.Topic)
			delete(r.all, at)
		}
	}
	slices.Sort(names)
	if names = withoutGone(ctx, r.cl, slices.Compact(names)); len(names) > 0 {
		r.unknown("how near groups are to retention is not known for %s: no broker has told %s", healthcheck.ListNames(names), what)
	}
}

func (r *groupCollector) addCommitted(ctx context.Context, source lag.Source) {
	adm := kadm.NewClient(r.cl)
	listed, err := listing.Groups(ctx, r.cl)
	if err = cmp.Or(err, listed.Doubt()); err != nil {
		r.unknown("not all groups were listed: %v", err)
	}
	groups := listed.ByName
	if len(groups) == 0 {
		return
	}
	var silent, sharing []string
	fetched := adm.FetchManyOffsets(ctx, listed.Names()...)
	for _, name := range listed.Names() {
		g, answered := fetched[name]
		if groups[name].ProtocolType == lag.Share && len(g.Fetched) == 0 {
			sharing = append(sharing, name)
			continue
		}
		hasFailed := !answered || g.Err != nil && !isGone(g.Err)
		r.withMembers[name] = groups[name].GroupState != "Empty"
		g.Fetched.Each(func(o kadm.OffsetResponse) {
			hasFailed = hasFailed || o.Err != nil && !isGone(o.Err)
			if o.Err == nil {
				r.add(risk.GroupPosition{Group: name, Committed: kafka.Offset(o.At), HasNoMember: true},
					lag.TopicPartition{Topic: o.Topic, Partition: o.Partition})
			}
		})
		if hasFailed {
			silent = append(silent, name)
		}
	}
	if silent = append(silent, r.addShareGroups(ctx, source, sharing)...); len(silent) > 0 {
		r.unknown("the offsets of these groups are not known: %s", healthcheck.ListNames(silent))
	}
}

// add records a group's committed offset in a partition, if the topic is being assessed.
func (r *groupCollector) add(x risk.GroupPosition, p lag.TopicPartition) {
	if t := r.topics[p.Topic]; t != nil && x.Committed >= 0 && int(p.Partition) < len(t.Partitions) {
		at := kafka.TopicPartition{Topic: p.Topic, Partition: kafka.PartitionIndex(p.Partition)}
		x.Partition = at.Partition
		r.all[at] = append(r.all[at], x)
	}
}

// addRetention fetches the retention settings of the topics that groups consume. It drops compact-only topics,
// which always keep the newest record of each key.
func (r *groupCollector) addRetention(ctx context.Context) {
	deletes := map[string]bool{}
	names := map[string]bool{}
	for at := range r.all {
		names[at.Topic] = true
	}
	keys := []string{"cleanup.policy", "retention.ms", "retention.bytes", config.GroupsKey, config.GroupsMaxKey}
	for _, said := range ops.TopicSettings(ctx, r.cl, slices.Collect(maps.Keys(names)), keys...) {
		if isGone(said.Err) {
			deletes[said.Name] = false
		}
		ms, hasMs := display.NumberOf(said, "retention.ms")
		bytes, hasBytes := display.NumberOf(said, "retention.bytes")
		at := slices.IndexFunc(said.Configs, func(c kadm.Config) bool { return c.Key == "cleanup.policy" })
		if t := r.topics[said.Name]; t != nil && hasMs && hasBytes && at >= 0 {
			t.RetentionMs, t.RetentionBytes, t.Waiting = ms, bytes, groupRetentionOf(said)
			deletes[t.Name] = strings.Contains(said.Configs[at].MaybeValue(), "delete")
		}
	}
	r.dropUnanswered(ctx, "their settings", func(at kafka.TopicPartition) bool { _, told := deletes[at.Topic]; return told })
	maps.DeleteFunc(r.all, func(at kafka.TopicPartition, _ []risk.GroupPosition) bool { return !deletes[at.Topic] })
}

// listOffsets looks up the offset at the timestamp `when` in every partition, with one request per leader. It calls
// `take` with the result for each of the partition's groups.
func (r *groupCollector) listOffsets(ctx context.Context, when func(*risk.Topic) int64,
	take func(x *risk.GroupPosition, found kafka.Offset, ms int64)) {
	var partitions []leaders.Partition
	for at := range r.all {
		partitions = append(partitions, leaders.Partition{Topic: at.Topic, Number: int32(at.Partition)})
	}
	found := leaders.ListOffsetsVia(ctx, r.cl, partitions, func(topic string) int64 { return when(r.topics[topic]) }, ops.RequestTimeout)
	r.dropUnanswered(ctx, "their offsets", func(at kafka.TopicPartition) bool { return found[at.Topic][int32(at.Partition)].Err == nil })
	for at, list := range r.all {
		o := found[at.Topic][int32(at.Partition)]
		for i := range list {
			take(&list[i], kafka.Offset(o.Offset), o.Timestamp)
		}
	}
}

// markerScanMax is the largest lag, in offsets, that is checked for consisting only of transaction markers.
const markerScanMax = 100

// dropMarkers removes the committed offsets that are followed only by old transaction markers. Most consumers
// commit before a partition's last marker, and would appear to lag forever. An offset is kept if the partition
// cannot be read.
func (r *groupCollector) dropMarkers(ctx context.Context, source lag.Source) {
	suspects := map[string][]lag.TopicPartition{}
	for at, list := range r.all {
		for _, x := range list {
			if x.Start <= x.Committed && x.Committed < x.FirstRecent && x.End-x.Committed <= markerScanMax {
				suspects[x.Group] = append(suspects[x.Group], lag.TopicPartition{Topic: at.Topic, Partition: int32(at.Partition)})
			}
		}
	}
	if len(suspects) == 0 {
		return
	}
	groups := source.Lags(ctx, slices.Collect(maps.Keys(suspects)))
	for i, g := range groups {
		groups[i].Offsets = slices.DeleteFunc(g.Offsets,
			func(p lag.PartitionLag) bool { return !slices.Contains(suspects[g.Group], p.TopicPartition) })
	}
	source.FindAges(ctx, groups, lag.ReadBudget{})
	for _, g := range groups {
		for _, p := range g.Offsets {
			at := kafka.TopicPartition{Topic: p.Topic, Partition: kafka.PartitionIndex(p.Partition)}
			r.all[at] = slices.DeleteFunc(r.all[at], func(x risk.GroupPosition) bool {
				return x.Group == g.Group &&
					p.Lag == 0 && p.Error == ""
			})
		}
	}
}

// earliestAppend is 2016-01-01 in Unix milliseconds, the year in which Kafka introduced record timestamps. An
// earlier timestamp (-1, 0, or seconds instead of milliseconds) cannot be the record's real append time.
const earliestAppend = 1_451_606_400_000

// addOldest finds the age of each partition's first record with a plausible timestamp. Retention ages other records
// by their append time, which clients cannot query. If a group's old unconsumed records all lack such a timestamp,
// the topic is reported as unknown, because they may be new or about to expire.
func (r *groupCollector) addOldest(ctx context.Context, now time.Time) {
	r.listOffsets(ctx, func(*risk.Topic) int64 { return earliestAppend }, func(x *risk.GroupPosition, found kafka.Offset, ms int64) {
		if found >= 0 && found < x.FirstRecent {
			x.Oldest = max(time.Millisecond, now.Sub(time.UnixMilli(ms))) // Oldest is at least 1 ms, because 0 means "none".
		}
	})
	var names []string
	for at, list := range r.all {
		for i, x := range list {
			if x.Oldest == 0 && max(x.Committed, x.Start) < x.FirstRecent {
				list[i].FirstRecent, names = x.Start, append(names, at.Topic)
			}
		}
	}
	if slices.Sort(names); len(names) > 0 {
		r.unknown("how near groups are to retention.ms is not known for %s: unread records have no timestamp, or one before 2016, "+
			"and are kept by the time of their append", healthcheck.ListNames(slices.Compact(names)))
	}
}

// addSizes fetches the sizes of the partitions that have a retention.bytes limit. It uses the size of the largest
// replica.
func (r *groupCollector) addSizes(ctx context.Context) {
	var limited kadm.TopicsSet
	for at := range r.all {
		if r.topics[at.Topic].RetentionBytes >= 0 {
			limited.Add(at.Topic, int32(at.Partition))
		}
	}
	if len(limited) == 0 {
		return
	}
	sizes := partitionSizes(ctx, kadm.NewClient(r.cl), limited)
	r.dropUnanswered(ctx, "their sizes", func(at kafka.TopicPartition) bool {
		_, told := sizes[at]
		return told || r.topics[at.Topic].RetentionBytes < 0
	})
	for at, list := range r.all {
		for i := range list {
			list[i].Bytes = sizes[at]
		}
	}
}
