package sim

import (
	"encoding/binary"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/share"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/sim/operator"
	"holdfast/internal/storage/permit"
)

// unreadCheck holds that nothing goes before the groups that the topic names have committed it. It reads their offsets from the
// committed log of the coordinator, and believes no answer. A world that names none has nil.
type unreadCheck struct {
	w        *World
	policies []waitPolicy // all that the topic has had
	offsets  map[seat][]storedOffset
	scanned  int         // batches of the coordinator's log
	shares   share.Table // as those leave it
	// starts is how far passes and trims have raised each partition's start, and tombstones below where those have been released.
	starts, tombstones map[kafka.TopicIDPartition]kafka.Offset
}

type waitPolicy struct {
	groups config.GroupList
	maxAge int64 // in milliseconds, or operator.Never
}

// seat is a group in a partition.
type seat struct {
	group     string
	partition kafka.PartitionIndex
}

type storedOffset struct {
	commit *offsetCommit // nil: it is the start of a share-partition
	offset kafka.Offset
}

func (s storedOffset) counts() bool { return s.commit == nil || s.commit.counts() }

// outset is the moment at which a pass began: the policy, and each of the offsets, that counted then.
type outset struct {
	policy  int
	offsets map[seat]int
}

func newUnreadCheck(w *World) *unreadCheck {
	if !w.plan.has(namedGroups) {
		return nil
	}
	return &unreadCheck{w: w, offsets: map[seat][]storedOffset{}, starts: map[kafka.TopicIDPartition]kafka.Offset{},
		tombstones: map[kafka.TopicIDPartition]kafka.Offset{}}
}

// applied is told of the topic in the newest metadata.
func (x *unreadCheck) applied(t *meta.Topic) {
	if x == nil || t == nil {
		return
	}
	p := waitPolicy{config.ParseGroups(t.Configs[config.GroupsKey]), operator.Amount(t.Configs[config.GroupsMaxKey])}
	if len(x.policies) == 0 || x.policies[len(x.policies)-1] != p {
		x.policies = append(x.policies, p)
	}
}

// scan takes down the offsets that have been committed since the last time.
func (x *unreadCheck) scan() {
	c := x.w.check
	for spans := c.historyOf(x.w.load.groups.shard()).spans; x.scanned < len(spans); x.scanned++ {
		if err := record.Iterate(c.written[spans[x.scanned]], 0, x.take); err != nil {
			x.w.find("the coordinator's batch %s is not read: %v", spans[x.scanned], err)
		}
	}
}

func (x *unreadCheck) take(r record.Record) error {
	if share.Takes(r.Key) {
		return x.takeShare(r)
	}
	c := x.w.load.groups.labelledIn(r.Value)
	if c == nil {
		return nil
	}
	index := int32(binary.BigEndian.Uint32(r.Key[len(r.Key)-4:])) // an offset's key ends with its partition
	at := seat{c.by.of.name, kafka.PartitionIndex(index)}
	for _, p := range c.partitions() {
		// An offset that is written again, as for a topic's new name, is no new commit.
		if stored := (storedOffset{c, kafka.Offset(p.Offset)}); p.Partition == index && !slices.Contains(x.offsets[at], stored) {
			x.offsets[at] = append(x.offsets[at], stored)
		}
	}
	return nil
}

func (x *unreadCheck) takeShare(r record.Record) error {
	err := x.shares.Replay(effect.Record{Key: r.Key, Value: r.Value})
	for i := range x.w.plan.partitions {
		if state, ok := x.shares.State(shareGroup, x.w.load.partition(i)); ok {
			at := seat{shareGroup, state.Partition}
			x.offsets[at] = append(x.offsets[at], storedOffset{offset: state.Start})
		}
	}
	return err
}

func (x *unreadCheck) now() outset {
	if x == nil {
		return outset{}
	}
	x.scan()
	o := outset{policy: max(len(x.policies)-1, 0), offsets: map[seat]int{}}
	for at, list := range x.offsets {
		for i, stored := range slices.Backward(list) {
			if stored.counts() {
				o.offsets[at] = i
				break
			}
		}
	}
	return o
}

// committed is the least, among some groups, of the most that each has had committed at any moment since the outset.
func (x *unreadCheck) committed(groups config.GroupList, id kafka.TopicIDPartition, since outset) kafka.Offset {
	x.scan()
	least := permit.Everything
	for _, name := range groups.Names() {
		at, most := seat{name, id.Partition}, kafka.Offset(0)
		for _, stored := range x.offsets[at][since.offsets[at]:] {
			if stored.counts() {
				most = max(most, stored.offset)
			}
		}
		least = min(least, most)
	}
	return least
}

// released is the most that a replica can rightly have heard since the outset.
func (x *unreadCheck) released(r *replica, since outset) (end kafka.Offset) {
	for _, p := range x.policies[since.policy:] {
		end = max(end, x.committed(p.groups, r.id, since), x.w.check.retention.olderThan(r.id, p.maxAge))
	}
	return min(end, r.l.End())
}

// raises has a leader do what may raise its log start. A deed that fails may show only after the next start.
func (x *unreadCheck) raises(r *replica, since outset, deed func() (failed bool)) {
	before := r.l.Start()
	failed := deed()
	if x == nil || r.id.TopicID != x.w.load.topic {
		return
	}
	start, released := r.l.Start(), x.released(r, since)
	if start > max(before, released) {
		x.w.find("UNREAD: %s raises its start from %d to %d, and the groups of %+v have released only %d during that pass",
			r, before, start, x.policies[since.policy:], released)
	}
	if x.allow(r.id, start); failed {
		x.allow(r.id, released)
	}
}

// allow lets a start rise so far, whatever the groups say.
func (x *unreadCheck) allow(id kafka.TopicIDPartition, start kafka.Offset) {
	if x != nil {
		x.starts[id] = max(x.starts[id], start)
	}
}

// look: nothing else raises a start.
func (x *unreadCheck) look(r *replica, start kafka.Offset) {
	if x != nil && start > x.starts[r.id] {
		x.w.find("UNREAD: %s starts at %d, and no pass or trim has gone beyond %d", r, start, x.starts[r.id])
	}
}

// heeds is told of the end of a pass. Tombstones go later and on every replica, so a seek does not take their release back.
func (x *unreadCheck) heeds(r *replica, since outset) {
	x.tombstones[r.id] = max(x.tombstones[r.id], x.released(r, since))
}

// cleans is told before a replica's cleaner looks. A leader that knows of no names releases all that it has.
func (x *unreadCheck) cleans(r *replica) {
	if x != nil && r.p.Offsets().Leading && r.p.Config().Groups == "" {
		x.tombstones[r.id] = max(x.tombstones[r.id], r.l.End())
	}
}

// lacksTombstone: it was released.
func (x *unreadCheck) lacksTombstone(r *replica, at kafka.Offset) {
	if x != nil && !r.isInternal() && at >= x.tombstones[r.id] {
		x.w.find("UNREAD: %s lacks the tombstone at %d, and the groups have released only %d", r, at, x.tombstones[r.id])
	}
}

// holds reports whether a group keeps something below an offset now.
func (x *unreadCheck) holds(id kafka.TopicIDPartition, end kafka.Offset) bool {
	return x != nil && x.committed(x.policy().groups, id, x.now()) < end
}

func (x *unreadCheck) policy() waitPolicy { return x.policies[len(x.policies)-1] }

// demands is what is left of retention's demand for the records below an offset.
func (x *unreadCheck) demands(a operator.Allowance, id kafka.TopicIDPartition, end kafka.Offset) operator.Allowance {
	if x.holds(id, end) {
		a.Age, a.Bytes = max(a.Age, x.policy().maxAge), operator.Never
	}
	return a
}
