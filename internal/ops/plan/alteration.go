package plan

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/storage/compaction"
)

// Change is one of the settings of a topic.
type Change struct {
	Topic   string
	Before  Settings
	Configs []kadm.AlterConfig
}

// Alteration is what a Change would lose.
type Alteration struct {
	Costs      []Cost
	Limits     []Limit
	Sooner     []string    // MinLagKey, TombstonesKey: delays of compaction that get shorter
	Idle       []string    // limits that are set, and have no effect while the topic is only compacted
	Expiry     Expiry      // what the Limits take of the records that exist now
	Compaction *Compaction // nil unless the topic becomes a compacted one
	Waiting    Waiting     // afterwards
	Missing    []string    // new names in it that no group has
	Unknown    error
}

// Expiry is what retention deletes of the records that a topic has now.
type Expiry struct {
	Records int64
	Most    int64    // above Records where a limit of bytes decides: so many can go if the oldest records are the smallest
	AtMost  bool     // otherwise it is about so many: whole segments go
	Unread  []Unread // the groups that have not read all of them, the farthest behind first
	Unknown error
}

// Compaction is what a first compaction deletes of the records that a topic has now.
type Compaction struct {
	compaction.Estimate
	Unknown error
}

// Alter works out what the change deletes.
func Alter(ctx context.Context, cl *kgo.Client, c Change, now time.Time) Alteration {
	values := map[string]*string{}
	for _, config := range c.Configs {
		if value, known := c.Before.NewValue(config); known {
			values[config.Name] = &value
		}
	}
	a := Alteration{Costs: Costs(values), Limits: c.Before.Losses(c.Configs), Idle: c.Before.idle(c.Configs),
		Sooner: c.Before.sooner(c.Configs), Unknown: c.Before.doubt(c.Configs)}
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

// Kinds are those of the plan.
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

// Expire counts the records that retention takes under the new settings. What named groups still hold is left out.
func Expire(ctx context.Context, adm *kadm.Client, c Change, now time.Time) Expiry {
	e, value := Expiry{AtMost: c.Before.IsCompacted()}, c.Before.after(c.Configs)
	if !strings.Contains(value(PolicyKey), "delete") {
		return e
	}
	kept, unknown := spansOf(ctx, adm, c.Topic)
	if e.Unknown = unknown; unknown != nil {
		e.AtMost = false
	}
	if c.Before.IsCompacted() { // its first offsets may have no records
		first, _ := offsetsAfter(ctx, adm, c.Topic, 0, kept) // without them the count is only higher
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
	}
	waiting := c.Before.waitingAfter(c.Configs)
	heldFrom := waiting.heldFrom
	if waiting.Ends && len(c.Before.Losses(c.Configs))+len(c.Before.Waiting().without(waiting)) == 0 {
		heldFrom = waiting.youngFrom // what the groups have committed goes with or without this change
	}
	held, unknown := heldFrom(ctx, adm, c.Topic, kept, now)
	e.Unknown = cmp.Or(e.Unknown, unknown)
	lost := map[int32]loss{}
	for p, s := range kept {
		l := certainLoss(span{s.from, max(s.from, young[p])})
		if size, known := sizes[p]; known && size > most {
			// No broker tells at which offset the limit lies. It may be behind 5,000 small records and before 20 large ones.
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
