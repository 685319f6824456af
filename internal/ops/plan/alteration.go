package plan

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/storage/compaction"
)

// Change is a requested change to the settings of a topic.
type Change struct {
	Topic   string
	Before  Settings
	Configs []kadm.AlterConfig
}

// Alteration describes the data that a change of a topic's settings would lose.
type Alteration struct {
	Costs  []Cost
	Limits []Limit
	Sooner []string // Sooner names the compaction delays that get shorter: MinLagKey, TombstonesKey or both.
	// Idle names the retention limits that are being set, but have no effect while cleanup.policy is only
	// "compact".
	Idle       []string
	Expiry     Expiry        // Expiry counts the existing records that the new Limits delete.
	Compaction *Compaction   // Compaction is nil unless the change makes the topic compacted.
	Waiting    RetentionWait // Waiting holds the groups that retention waits for after the change.
	Missing    []string      // Missing holds the names newly added to retention.groups for which no group exists.
	Unknown    error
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
	AtMost  bool
	Unread  []Unread // Unread lists the groups that have not read all of these records, with the largest count first.
	Unknown error
}

// Compaction estimates how many existing records the first compaction of a topic will delete.
type Compaction struct {
	compaction.Estimate
	Unknown error
}

// Alter works out which records a change of a topic's settings would delete. It changes nothing.
func Alter(ctx context.Context, cl *kgo.Client, c Change, now time.Time) Alteration {
	values := map[string]*string{}
	for _, config := range c.Configs {
		if value, known := c.Before.NewValue(config); known {
			values[config.Name] = &value
		}
	}
	a := Alteration{Costs: Costs(values), Limits: c.Before.Losses(c.Configs), Idle: c.Before.ineffectiveLimits(c.Configs),
		Sooner: c.Before.shortenedDelays(c.Configs), Unknown: c.Before.checkKnown(c.Configs)}
	was := c.Before.Waiting()
	a.Waiting = c.Before.waitingAfter(c.Configs)
	a.Limits = append(a.Limits, was.shortenedTo(a.Waiting)...)
	a.Missing = MissingGroups(ctx, kadm.NewClient(cl), a.Waiting.without(was))
	if c.Before.BecomesCompacted(c.Configs) {
		a.Compaction = new(Compact(ctx, cl, c.Topic))
		a.Unknown = cmp.Or(a.Unknown, a.Compaction.Unknown)
	}
	if len(a.Limits) > 0 {
		a.Expiry = Expire(ctx, kadm.NewClient(cl), c, now)
		a.Unknown = cmp.Or(a.Unknown, a.Expiry.Unknown)
	}
	return a
}

// Kinds returns the kinds of loss that the change of settings causes.
func (a Alteration) Kinds() []Kind {
	kinds := append(costKinds(a.Costs), unreadKinds(a.Expiry.Unread)...)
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
// the groups in retention.groups are not counted.
func Expire(ctx context.Context, adm *kadm.Client, c Change, now time.Time) Expiry {
	e, value := Expiry{}, c.Before.after(c.Configs)
	if !strings.Contains(value(PolicyKey), "delete") {
		return e
	}
	kept, unknown := spansOf(ctx, adm, c.Topic)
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
	}
	most, err := strconv.ParseInt(value(SizeKey), 10, 64)
	if err == nil && most >= 0 {
		sizes, unknown = sizesOf(ctx, adm, c.Topic, kept)
		e.Unknown = cmp.Or(e.Unknown, unknown)
		if e.Evicted = evictedIn(ctx, adm, c.Topic, kept); e.Evicted > 0 {
			e.Unknown = cmp.Or(e.Unknown, fmt.Errorf("the size of %d evicted record(s), which %s also counts", e.Evicted, SizeKey))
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
	if e.Records > 0 {
		e.Unread, unknown = unreadIn(ctx, adm, c.Topic, lost, c.Before.Waiting().Groups)
		e.Unknown = cmp.Or(e.Unknown, unknown)
	}
	return e
}
