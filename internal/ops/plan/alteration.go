package plan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/platform/units"
	"holdfast/internal/storage/compaction"
)

// Change is a requested change to the settings of a topic.
type Change struct {
	Topic   string
	Before  Settings
	Configs []kadm.AlterConfig
}

// AlterationRequest asks for the same changes to the settings of each topic.
type AlterationRequest struct {
	Topics  []string
	Configs []kadm.AlterConfig
	// AddsReplicas is true if the topics get more replicas before Apply. The brokers cannot validate a higher
	// min.insync.replicas until then.
	AddsReplicas bool
}

// Alteration is the plan for changing the settings of topics.
type Alteration struct {
	Topics []TopicAlteration
	// Unconfirmed makes Apply remove settings as any other client does, so that they keep their records for a while.
	Unconfirmed bool

	conn    *ops.Conn
	configs []kadm.AlterConfig
}

// TopicAlteration describes the data that a change of one topic's settings would lose. Nothing is counted for a change
// that has a Refusal.
type TopicAlteration struct {
	Change
	SettingWarnings
	Gaps
	ID      kadm.TopicID
	Refusal error
	Limits  []Limit
	Sooner  []string // Sooner names the compaction delays that get shorter: MinLagKey, TombstonesKey or both.
	// Idle names the retention limits that are being set, but have no effect while cleanup.policy is only
	// "compact".
	Idle       []string
	Expiry     Expiry        // Expiry counts the existing records that the new Limits delete.
	Compaction *Compaction   // Compaction is nil unless the change makes the topic compacted.
	Waiting    RetentionWait // Waiting holds the groups that retention waits for after the change.
	// DeletesEvicted is true if the change deletes the records that a tiered topic has only in its store.
	DeletesEvicted bool
	Streams        []StreamsUse // Streams is set if the change is destructive, or changes cleanup.policy.
}

// Expiry counts the existing records of a topic that retention will delete.
type Expiry struct {
	// Evicted counts the evicted records if retention.bytes applies. The estimate for that limit omits their size.
	Evicted int64
	Records int64
	// Most is the worst case. It exceeds Records if retention.bytes decides, because the oldest records may be the
	// smallest.
	Most int64
	// AtMost is true if Records is an upper bound. A count by age is one, because only whole segments are deleted, and
	// backfilled segments age from their last write. A count by size is an estimate.
	AtMost bool
	// BackfillStays is retention.ms if the count by age includes timestamps that are old enough for a backfill, and
	// otherwise 0. No broker reports when a record was written, so it is unknown whether these records are due.
	BackfillStays time.Duration
	Unread        []Unread // Unread lists the groups that have not read all of these records, with the largest count first.
	Unknown       error

	lost topicLoss
}

// backfillAge is by how much a segment's timestamps must precede its first write for the segment to age from its last write.
const backfillAge = 24 * time.Hour

// beginsBefore reports whether the first record of a partition in `of` is known to have a timestamp before `ms`.
func beginsBefore(ctx context.Context, adm *kadm.Client, topic string, ms int64, of map[int32]span) bool {
	later, _ := offsetsAfter(ctx, adm, topic, ms, of) // Partitions that fail are left out.
	for p, s := range of {
		if later[p] > s.from {
			return true
		}
	}
	return false
}

// Compaction estimates how many existing records the first compaction of a topic will delete.
type Compaction struct {
	compaction.Estimate
	Unknown error
	MinLag  time.Duration // MinLag is the age from which compaction deletes a record. The Estimate counts younger ones too.
}

// AlterTopics has the brokers validate a change of settings, and works out which records it would delete.
func AlterTopics(ctx context.Context, conn *ops.Conn, q AlterationRequest) (Alteration, error) {
	a, err := AlterTopicsWithoutGroups(ctx, conn, q)
	AddGroups(ctx, conn, a)
	return a, err
}

// AlterTopicsWithoutGroups is the first half of AlterTopics, for a caller that makes many plans. The plans are incomplete
// until they have been passed to AddGroups.
func AlterTopicsWithoutGroups(ctx context.Context, conn *ops.Conn, q AlterationRequest) (Alteration, error) {
	adm := kadm.NewClient(conn.Client)
	details, noIDs := describeTopics(ctx, conn, q.Topics...) // The permission to change settings does not include Describe.
	before, err := SettingsOf(ctx, adm, q.Topics...)
	if err != nil {
		return Alteration{}, err
	}
	mustWait := func(c kadm.AlterConfig) bool { return q.AddsReplicas && c.Name == config.MinISRKey }
	answers, err := adm.ValidateAlterTopicConfigs(ctx, slices.DeleteFunc(slices.Clone(q.Configs), mustWait), q.Topics...)
	if err != nil {
		return Alteration{}, err
	}
	a := Alteration{conn: conn, configs: q.Configs}
	for _, topic := range q.Topics {
		t := TopicAlteration{Change: Change{topic, before[topic], q.Configs}, ID: details[topic].ID, Refusal: refusalIn(answers, topic)}
		if t.Refusal == nil {
			t.findLosses(ctx, conn)
		}
		if t.Refusal == nil && noIDs != nil {
			t.Unchecked = append(t.Unchecked, "whether "+topic+" is recreated before the change, because its id could not be read")
		}
		a.Topics = append(a.Topics, t)
	}
	return a, nil
}

// AddGroups adds to the plans which groups have not read the deleted records, which streams groups use the topics, and which
// new names in retention.groups have no group. That needs all groups of the cluster, which are therefore read once for all plans.
func AddGroups(ctx context.Context, conn *ops.Conn, plans ...Alteration) {
	var topics []*TopicAlteration
	var expiries []*Expiry
	var named []string
	for _, a := range plans {
		for i := range a.Topics {
			t := &a.Topics[i]
			topics, expiries, named = append(topics, t), append(expiries, &t.Expiry), append(named, t.addedGroups()...)
		}
	}
	AddUnread(ctx, conn.Client, expiries...)
	slices.Sort(named)
	missing := missingGroups(ctx, conn.Client, slices.Compact(named))
	may := sync.OnceValue(func() clusterPermissions { return permissionsOf(ctx, conn) })
	for _, t := range topics {
		for _, name := range t.addedGroups() {
			if _, isMissing := slices.BinarySearch(missing, name); isMissing {
				t.Missing = append(t.Missing, name)
			}
		}
		t.addUnknown(t.Expiry.Unknown)
		if t.Expiry.Records > 0 {
			t.addUnlistedGroups(may())
		}
	}
	addStreamsGroups(ctx, conn, slices.DeleteFunc(topics, func(t *TopicAlteration) bool { return !t.concernsStreams() }))
}

func (a *TopicAlteration) concernsStreams() bool {
	changesPolicy := slices.ContainsFunc(a.Configs, func(c kadm.AlterConfig) bool { return c.Name == PolicyKey })
	return a.Refusal == nil && (changesPolicy || a.IsDestructive())
}

func addStreamsGroups(ctx context.Context, conn *ops.Conn, topics []*TopicAlteration) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Topic)
	}
	found := findStreamsGroups(ctx, conn, names, nil)
	for _, t := range topics {
		t.Streams, t.Unchecked = found.byTopic[t.Topic], append(t.Unchecked, found.unchecked...)
	}
}

// addedGroups returns the names that are new in retention.groups.
func (a *TopicAlteration) addedGroups() []string { return a.Waiting.without(a.Before.Waiting()) }

func refusalIn(answers kadm.AlterConfigsResponses, topic string) error {
	r, err := answers.On(topic, nil)
	if err != nil {
		return ErrUnanswered
	}
	return ops.BrokerErrorOf(r.Err, r.ErrMessage)
}

func (a *TopicAlteration) findLosses(ctx context.Context, conn *ops.Conn) {
	values := map[string]*string{}
	for _, c := range a.Configs {
		value, known := a.Before.NewValue(c)
		if known && (c.Op != kadm.DeleteConfig || value != a.Before.Values[c.Name]) { // No warning is about a value being removed.
			values[c.Name] = &value
		}
	}
	was := a.Before.Waiting()
	a.Waiting = a.Before.waitingAfter(a.Configs)
	a.SettingWarnings = settingWarnings(ctx, conn, values)
	a.Schemas = a.schemaWarnings(ctx, conn)
	a.Limits = append(a.Before.Losses(a.Configs), was.shortenedTo(a.Waiting)...)
	a.Idle, a.Sooner = a.Before.ineffectiveLimits(a.Configs), a.Before.shortenedDelays(a.Configs)
	a.DeletesEvicted = a.Before.DeletesEvicted(a.Configs)
	a.addUnknown(a.Before.checkKnown(a.Configs))
	if a.Before.BecomesCompacted(a.Configs) {
		a.Compaction = new(Compact(ctx, conn.Client, a.Topic))
		a.Compaction.MinLag = a.Before.MinLagAfter(a.Configs)
		a.addUnknown(a.Compaction.Unknown)
	}
	if len(a.Limits) > 0 {
		a.Expiry = Expire(ctx, conn.Client, a.Change, conn.Clock.Now())
	}
}

// Apply changes the settings. It returns a.Topics with the brokers' final answers.
func (a Alteration) Apply(ctx context.Context) ([]TopicAlteration, error) {
	ids := map[string]kadm.TopicID{}
	for _, t := range a.Topics {
		if t.Refusal == nil {
			ids[t.Topic] = t.ID
		}
	}
	if len(ids) == 0 {
		return a.Topics, nil
	}
	if err := checkIDs(ctx, a.conn, ids); err != nil {
		return nil, err
	}
	answers, err := a.send(ctx, slices.Sorted(maps.Keys(ids)))
	if err != nil {
		return nil, err
	}
	results := slices.Clone(a.Topics)
	for i, t := range results {
		results[i].Refusal = cmp.Or(t.Refusal, refusalIn(answers, t.Topic))
	}
	return results, nil
}

func (a Alteration) send(ctx context.Context, topics []string) (kadm.AlterConfigsResponses, error) {
	if a.Unconfirmed {
		return kadm.NewClient(a.conn.Client).AlterTopicConfigs(ctx, a.configs, topics...)
	}
	return ops.AlterTopicsNow(ctx, a.conn.Client, a.configs, topics...)
}

func (a TopicAlteration) failure() error { return a.Refusal }

// IsDestructive reports whether the change deletes records or puts them at risk.
func (a TopicAlteration) IsDestructive() bool {
	return slices.ContainsFunc(a.Kinds(), func(k Kind) bool { return k.What != Basis })
}

// Kinds returns the kinds of loss that the change of settings causes.
func (a TopicAlteration) Kinds() []Kind {
	kinds := append(costKinds(a.Costs), unreadKinds(a.Expiry.Unread)...)
	kinds = append(kinds, Kind{Basis, a.ID.String()})
	if a.DeletesEvicted {
		kinds = append(kinds, Kind{ExistingRecords, config.RemoteDeleteKey})
	}
	for _, l := range a.Limits {
		kinds = append(kinds, Kind{LowerLimit, l.Key})
	}
	for _, key := range a.Sooner {
		kinds = append(kinds, Kind{LowerLimit, key})
	}
	if a.Expiry.Records > 0 {
		kinds = append(kinds, Kind{ExistingRecords, "delete"})
	}
	if a.Compaction == nil {
		return kinds
	}
	if a.Compaction.Go > 0 {
		kinds = append(kinds, Kind{ExistingRecords, "compact"})
	}
	return append(kinds, Kind{What: Compacted})
}

// Expire counts the existing records that retention will delete under the new settings. Records that are kept for
// the groups in retention.groups are not counted. AddUnread completes the result.
func Expire(ctx context.Context, cl *kgo.Client, c Change, now time.Time) Expiry {
	e, value := Expiry{}, c.Before.after(c.Configs)
	if !strings.Contains(value(PolicyKey), "delete") {
		return e
	}
	adm := kadm.NewClient(cl)
	kept, unknown := spansOf(ctx, cl, c.Topic)
	e.Unknown = unknown
	if c.Before.IsCompacted() { // Compaction may have removed the records at the first offsets.
		first, _ := offsetsAfter(ctx, adm, c.Topic, 0, kept) // If this request fails, the count is merely too high.
		for p, offset := range first {
			if offset < kept[p].to {
				kept[p] = span{max(kept[p].from, offset), kept[p].to}
			}
		}
	}
	var young, sizes map[int32]int64
	if ms, err := strconv.ParseInt(value(AgeKey), 10, 64); err == nil && ms >= 0 && ms < now.UnixMilli() {
		young, unknown = offsetsAfter(ctx, adm, c.Topic, now.UnixMilli()-ms, kept)
		e.Unknown = cmp.Or(e.Unknown, unknown)
		if unknown == nil && beginsBefore(ctx, adm, c.Topic, now.UnixMilli()-max(ms, backfillAge.Milliseconds()), kept) {
			e.BackfillStays = time.Duration(ms) * time.Millisecond
		}
	}
	most, err := strconv.ParseInt(value(SizeKey), 10, 64)
	if err == nil && most >= 0 {
		sizes, unknown = sizesOf(ctx, adm, c.Topic, kept)
		e.Unknown = cmp.Or(e.Unknown, unknown)
		if e.Evicted = evictedIn(ctx, adm, c.Topic, kept); e.Evicted > 0 {
			e.Unknown = cmp.Or(e.Unknown, fmt.Errorf("the size of %s, which %s also counts",
				units.Plural(e.Evicted, "evicted record"), SizeKey))
		}
	}
	waiting := c.Before.waitingAfter(c.Configs)
	heldFrom := waiting.retainedFrom
	if waiting.Ends && len(c.Before.Losses(c.Configs))+len(c.Before.Waiting().without(waiting)) == 0 {
		// Only the wait gets shorter. Records that the groups have committed are deleted with or without this
		// change.
		heldFrom = waiting.withinWaitFrom
	}
	held, unknown := heldFrom(ctx, adm, c.Topic, kept, now)
	e.Unknown = cmp.Or(e.Unknown, unknown)
	e.AtMost = e.Unknown == nil
	lost := map[int32]loss{}
	for p, s := range kept {
		l := certainLoss(span{s.from, max(s.from, young[p])})
		if size, known := sizes[p]; known && size > most {
			// No broker reports the offset at which the size limit is reached, so estimate it. Record sizes vary:
			// 5,000 small records may be followed by 20 large ones.
			share := float64(size-most) / float64(size)
			e.AtMost = false
			l.likely.to = max(l.likely.to, s.from+max(1, int64(share*float64(s.to-s.from))))
			l.possible.to = max(l.likely.to, s.to)
		}
		l.likely.to, l.possible.to = min(l.likely.to, held[p]), min(l.possible.to, held[p])
		if l.likely.to > s.from {
			lost[p] = l
			e.Records += l.likely.to - s.from
			e.Most += l.possible.to - s.from
		}
	}
	e.lost = topicLoss{c.Topic, lost, c.Before.Waiting().Groups}
	return e
}

// AddUnread sets Unread in results of Expire. It reads the offsets of all groups once for all of them.
func AddUnread(ctx context.Context, cl *kgo.Client, expiries ...*Expiry) {
	expiries = slices.DeleteFunc(slices.Clone(expiries), func(e *Expiry) bool { return e.Records == 0 })
	if len(expiries) == 0 {
		return
	}
	losses := make([]topicLoss, len(expiries))
	for i, e := range expiries {
		losses[i] = e.lost
	}
	found := unreadIn(ctx, cl, losses...)
	for _, e := range expiries {
		e.Unread, e.Unknown = found.byTopic[e.lost.topic], cmp.Or(e.Unknown, found.unknownIn(e.lost.topic))
	}
}
