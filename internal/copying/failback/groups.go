package failback

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// TopicState is the role, in a failback, of a topic in which a group has committed offsets.
type TopicState uint8

// These are the values of TopicState. The zero value, Stays, also applies to every topic that is not listed.
const (
	Stays      TopicState = iota // producers keep writing the topic in this cluster
	FailsBack                    // the topic is part of this failback
	Mirrored                     // the topic is written at the source, and mirrored with the same offsets
	FailedBack                   // the topic and its groups were failed back earlier
	// Differs means that the source has lost the topic or some of its records, so local offsets mean nothing there.
	Differs
)

// Groups is the input for deciding which groups fail back. Here and There hold the groups of this cluster and of
// the source, with their members and stable offsets.
type Groups struct {
	Here, There []mirrorsource.Group
	Topics      map[string]TopicState
	// Shared holds the end offsets at the promotion, for the promoted topics that stay or fail back. Below these
	// offsets, both clusters have the same records at the same offsets.
	Shared mirrorsource.Offsets
	// Safe holds, for the partitions that do not fail back, the offset below which both logs are known to have the same records.
	Safe map[kafka.TopicPartition]kafka.Offset
	// GroupDigests holds the stored digests of group offsets for each promoted topic. See GroupPlan.GroupDigests.
	GroupDigests map[string][]uint64
	// Partitions counts today's partitions of the topics that fail back. Those that Shared lacks were added since the promotion.
	Partitions map[string]int
	// Named holds the groups that the operator wants to fail back, even if they read none of the topics that fail
	// back.
	Named []string
}

// GroupReset holds the offsets that a failback commits for one group at the source.
type GroupReset struct {
	Group   string   `json:"group"`
	Share   bool     `json:"share,omitzero"`
	Offsets []Offset `json:"offsets"`
	// Further holds the offsets that are higher at the source because the group has continued consuming there. They
	// are left unchanged.
	Further []Offset `json:"further,omitzero"`
	// Unverified holds the offsets that are raised only up to Offset.There, or not at all, because the source may
	// have other records beyond that.
	Unverified []Offset `json:"doubted,omitzero"`
	// Left names the topics in which the group has offsets, but whose records since the promotion are not written
	// to the source.
	Left []string `json:"left,omitzero"`
	// Unmatched names the topics in which the group has local offsets but gets none at the source, because the
	// source has other records.
	Unmatched []string `json:"unmatched,omitzero"`
	// Starts holds the source's log start offsets for the partitions in which the group would otherwise have no
	// offset there.
	Starts []Offset `json:"starts,omitzero"`
	// Subscribed names the topics that a share group reads and that the source does not have. The failback
	// subscribes the group to them at the source.
	Subscribed []string `json:"awaited,omitzero"`

	topics []string // the topics that the group goes on to read at the source, even if its offsets there do not change
}

// Offset is a group's local committed offset in one partition, with the matching offset at the source.
type Offset struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Here      kafka.Offset         `json:"here"`
	// There is the source's offset of the same record. Was is the group's current offset at the source, or NoOffset
	// if it has none.
	There    kafka.Offset `json:"there"`
	Was      kafka.Offset `json:"was"`
	Metadata string       `json:"metadata,omitzero"`
}

// Due returns the offsets that still have to be committed at the source.
func (m GroupReset) Due() []Offset {
	return slices.DeleteFunc(slices.Clone(m.Offsets), func(x Offset) bool { return x.There == x.Was })
}

// GroupPlan says what a failback does with each group. Offsets in the topics that fail back are still local
// offsets, which the caller translates.
type GroupPlan struct {
	Resets []GroupReset
	// Staying names the groups that are further in mirrors than at the source, but are assumed to be applications
	// that stay in this cluster.
	Staying   []string
	Obstacles []Obstacle
	// GroupDigests holds, for each topic that stays, offset digests of the groups that are not ahead at the source
	// after this failback. Offsets alone cannot distinguish a group that later continues at the source from a group
	// that is rewound locally. A rewound group no longer matches its digest.
	GroupDigests map[string][]uint64
}

// Choose selects the groups to fail back: those that read a topic that fails back, and those that the operator
// named. It is unknown which group's application writes to a topic. So if no group is named, every other group
// without members also gets its offsets in mirrored topics raised at the source.
func (g Groups) Choose() (c GroupPlan) {
	here, there := mirrorsource.ByName(g.Here), mirrorsource.ByName(g.There)
	names := slices.Concat(slices.Collect(maps.Keys(here)), slices.Collect(maps.Keys(there)), g.Named)
	ofBound, ofOthers := map[string][]uint64{}, map[string][]uint64{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		h, t, isNamed := here[name], there[name], slices.Contains(g.Named, name)
		isBound := isNamed || g.readsFailbackTopic(h) || g.readsFailbackTopic(t)
		m := g.resetOf(name, h, there, isBound)
		if isBound {
			g.addDigests(ofBound, h, nil)
		} else if h.Members == 0 && t.Error == nil {
			g.addDigests(ofOthers, h, there)
		}
		refuse := func(cause mirrorsource.Cause, text string) {
			c.Obstacles = append(c.Obstacles, Obstaclef(cause, "group "+name, "%s", text))
		}
		isPending := len(h.Pending)+len(t.Pending) > 0
		switch why := cmp.Or(unknown(h), unknown(t)); {
		case why != nil:
			refuse(why.Cause, why.Text)
		case !isBound && len(m.Offsets)+len(m.Unverified)+len(m.Unmatched) == 0 && !slices.ContainsFunc(h.Pending, g.isMirrored):
		case !isBound && h.Members+t.Members+len(t.Pending)+len(g.Named) > 0:
			c.Staying = append(c.Staying, name)
		case h.Members > 0:
			refuse(mirrorsource.HasMembers, "it has members in this cluster")
		case t.Members > 0:
			refuse(mirrorsource.HasMembers, "it has members at the source")
		case isPending: // the transaction may belong to a producer that was just stopped
			refuse(Undecided, "an open transaction has offsets of it")
		case isNamed && len(h.Commits)+len(h.ShareTopics) == 0:
			refuse(GroupUnfit, "it has no offsets in this cluster; check its name")
		case isNamed && len(m.Unmatched) > 0 && !slices.ContainsFunc(h.Commits, g.isMatched):
			refuse(GroupUnfit, "it reads only "+strings.Join(m.Unmatched, ", ")+", where the source has other records now; "+
				"set its offsets there with `holdfast group seek`, and leave it out of --groups")
		case len(m.Offsets)+len(m.Subscribed) > 0 && len(t.Commits) > 0 && h.IsShare() != t.IsShare():
			refuse(GroupUnfit, "a group of another kind has that name at the source; delete that one")
		case len(m.Offsets)+len(m.Further)+len(m.Unverified)+len(m.Unmatched)+len(m.Subscribed)+len(m.Starts) > 0, isNamed:
			c.Resets = append(c.Resets, m)
		}
	}
	c.GroupDigests = map[string][]uint64{}
	for topic := range g.Shared {
		if g.Topics[topic] == Stays {
			c.GroupDigests[topic] = slices.Concat(ofBound[topic], ofOthers[topic])
		}
	}
	return c
}

func (g Groups) isMatched(c mirrorsource.Commit) bool { return g.Topics[c.Topic] != Differs }

// offsetDigests returns, for each topic, a hash of the group's name and its committed offsets in that topic. These
// hashes are stored in the metadata, so their format must never change.
func offsetDigests(x mirrorsource.Group) map[string]uint64 {
	texts, marks := map[string][]byte{}, map[string]uint64{}
	for _, c := range slices.SortedFunc(slices.Values(x.Commits), mirrorsource.ByPartition) {
		texts[c.Topic] = binary.AppendVarint(binary.AppendVarint(texts[c.Topic], int64(c.Partition)), int64(c.Offset))
	}
	for topic, text := range texts {
		sum := sha256.Sum256(slices.Concat(binary.AppendVarint(nil, int64(len(x.Name))), []byte(x.Name), text))
		marks[topic] = binary.BigEndian.Uint64(sum[:])
	}
	return marks
}

// addDigests adds a group's offset digests to `into` for each topic in which the group is not ahead at the source,
// or whose stored digest still matches.
func (g Groups) addDigests(into map[string][]uint64, here mirrorsource.Group, there mirrorsource.GroupIndex) {
	isFurther := map[string]bool{}
	for _, c := range here.Commits {
		isFurther[c.Topic] = isFurther[c.Topic] || there.OffsetAt(here.Name, c.Topic, c.Partition) > c.Offset
	}
	for topic, mark := range offsetDigests(here) {
		if !isFurther[topic] || slices.Contains(g.GroupDigests[topic], mark) {
			into[topic] = append(into[topic], mark)
		}
	}
}

func (g Groups) readsFailbackTopic(x mirrorsource.Group) bool {
	goes := func(topic string) bool { return g.Topics[topic] == FailsBack }
	return slices.ContainsFunc(x.Commits, func(c mirrorsource.Commit) bool { return goes(c.Topic) }) ||
		slices.ContainsFunc(slices.Concat(x.ShareMemberTopics, x.Subscribed, x.Pending), goes)
}

func (g Groups) isMirrored(topic string) bool { return g.Topics[topic] == Mirrored }

// unknown returns the error that hides which topics a group reads, or nil. Offsets that are merely pending in a
// transaction are no such error.
func unknown(x mirrorsource.Group) *mirrorsource.Error {
	if len(x.Pending) > 0 {
		return nil
	}
	return x.Error
}

// resetOf computes the offsets that a group gets at the source. In mirrored topics, which the source owns, offsets
// are only raised. In promoted topics they are set, unless the group is known to have continued at the source. If
// isBound is true, the group must fail back, and also gets its offsets in topics that stay, as far as the source
// has the records. h is the group in this cluster, with sorted commits.
func (g Groups) resetOf(name string, h mirrorsource.Group, there mirrorsource.GroupIndex, isBound bool) GroupReset {
	m, marks, t := GroupReset{Group: name, Share: h.IsShare(), Offsets: []Offset{}}, offsetDigests(h), there[name]
	for _, c := range h.Commits {
		was := there.OffsetAt(name, c.Topic, c.Partition)
		x := Offset{Topic: c.Topic, Partition: c.Partition, Here: c.Offset, There: c.Offset, Was: was, Metadata: c.Metadata}
		state, shared := g.Topics[c.Topic], g.Shared.Of(c.Topic, c.Partition)
		hasGoneOn := state == Mirrored || x.Was <= shared && slices.Contains(g.GroupDigests[c.Topic], marks[c.Topic])
		// AddStarts compares the result with the source's log start offset.
		f := resume.Facts{Offset: x.Here, Current: x.Was, End: resume.Unbounded, SharedBelow: resume.Unbounded, MayLower: !hasGoneOn}
		if state == Stays {
			m.Left = append(m.Left, c.Topic)
			f.End, f.MayLower = shared, !hasGoneOn && x.Here < min(x.Was, shared)
		}
		if safe, has := g.Safe[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}]; has {
			f.SharedBelow = max(safe, was) // The group has read the source's own records below `was`.
		}
		if state == FailsBack || state == Mirrored || state == Stays && isBound && len(g.Shared[c.Topic]) > 0 {
			m.topics = append(m.topics, c.Topic)
		}
		switch step := resume.Decide(f); {
		case state == Differs:
			m.Unmatched = append(m.Unmatched, c.Topic)
		case state == FailedBack:
		case hasGoneOn && x.Here < x.Was:
			m.Further = append(m.Further, x)
		case state == FailsBack: // The caller translates the offset, and only then is it known whether it differs.
			m.Offsets = append(m.Offsets, x)
		case state == Stays && !isBound:
		case step.Action == resume.Commit:
			x.There = step.To
			m.Offsets = append(m.Offsets, x)
			if step.Why == resume.Diverged {
				m.Unverified = append(m.Unverified, x)
			}
		case x.Was < min(x.Here, f.End): // The group is further here, but only in records that the source may not have.
			x.There = x.Was
			m.Unverified = append(m.Unverified, x)
		}
	}
	m.Left, m.Unmatched = slices.Compact(m.Left), slices.Compact(m.Unmatched)
	m.topics = slices.Compact(slices.Sorted(slices.Values(append(m.topics, h.ShareTopics...))))
	for _, topic := range h.ShareTopics { // AddStarts removes the topics that the source has.
		getsOffset := slices.ContainsFunc(m.Offsets, func(x Offset) bool { return x.Topic == topic })
		if (isBound || len(m.Offsets) > 0) && !getsOffset && !slices.Contains(t.ShareTopics, topic) {
			m.Subscribed = append(m.Subscribed, topic)
		}
	}
	for _, c := range resume.WithMissing(slices.Concat(h.Commits, t.Commits), func(topic string) int { return g.Partitions[topic] }) {
		// The source gets the added partitions only during the failback, so their logs start at 0.
		if c.Offset == resume.None && g.Shared.Of(c.Topic, c.Partition) == resume.None && !m.Share && !t.IsShare() {
			m.addStart(kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}, c.Offset, 0)
		}
	}
	return m
}

// OutsidePartitions returns the distinct partitions in which the resets change offsets although their topics do not
// fail back.
func (g Groups) OutsidePartitions(resets []GroupReset) (partitions []kafka.TopicPartition) {
	seen := map[kafka.TopicPartition]bool{}
	for _, m := range resets {
		for _, x := range m.Offsets {
			if tp := (kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}); g.Topics[x.Topic] != FailsBack && !seen[tp] {
				seen[tp], partitions = true, append(partitions, tp)
			}
		}
	}
	return partitions
}
