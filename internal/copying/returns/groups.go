package returns

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/copying/source"
	"holdfast/internal/protocol/kafka"
)

// Standing is what a way back makes of a topic that a group has offsets in.
type Standing uint8

// The standings. The zero value is that of every other topic.
const (
	Stays    Standing = iota // it is written here
	GoesBack                 // in this way back
	Mirrored                 // it is written at the source, and has the same offsets here
	WentBack                 // earlier, with its groups
	Differs                  // the source has lost records of it, or the topic, so offsets here mean nothing there
)

// Groups are those of both sides, with their members and stable offsets.
type Groups struct {
	Here, There []source.Group
	Topics      map[string]Standing
	// Shared has the ends of the promotion for topics that stay or go back. Below those, both sides have the same offsets.
	Shared source.Offsets
	// Safe limits the offsets in topics that do not go back: from there on, the source may have other records.
	Safe map[kafka.TopicPartition]kafka.Offset
	// Even has the stored marks of those topics: see Choice.
	Even map[string][]uint64
	// Named go back, although they read none of the topics that do.
	Named []string
}

// Move is the offsets that a group gets at the source.
type Move struct {
	Group   string   `json:"group"`
	Share   bool     `json:"share,omitzero"`
	Offsets []Offset `json:"offsets"`
	// Further are its offsets that are higher at the source because it has gone on there, and stay so.
	Further []Offset `json:"further,omitzero"`
	// Doubted are offsets that it gets only up to There, or not at all, because the source may have other records.
	Doubted []Offset `json:"doubted,omitzero"`
	// Left are topics that it has offsets in, and whose records since their promotion the source does not get.
	Left []string `json:"left,omitzero"`
	// Unmatched are topics that it has offsets in, and gets none for, because the source has other records.
	Unmatched []string `json:"unmatched,omitzero"`
	// Starts are the source's log starts, where a share group would have no offset there.
	Starts []Offset `json:"starts,omitzero"`
	// Awaited are topics that a share group reads, and that the source does not have. It is subscribed to them there.
	Awaited []string `json:"awaited,omitzero"`
}

// Offset is one of a group.
type Offset struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Here      kafka.Offset         `json:"here"`
	// There is the source's offset of the same record. Was is what the group has there now; NoOffset: nothing.
	There    kafka.Offset `json:"there"`
	Was      kafka.Offset `json:"was"`
	Metadata string       `json:"metadata,omitzero"`
}

// Due are the offsets that the source does not have yet.
func (m Move) Due() []Offset {
	return slices.DeleteFunc(slices.Clone(m.Offsets), func(x Offset) bool { return x.There == x.Was })
}

// Choice is what becomes of the groups. The offsets in topics that go back are still those of this cluster.
type Choice struct {
	Moves []Move
	// Staying are further in mirrors than at the source, and are taken for applications that stay here.
	Staying   []string
	Obstacles []Obstacle
	// Even has, for each topic that stays, marks of the groups that are not further at the source once the moves are made. Offsets
	// alone cannot tell a group that goes on there later from one that is set back here. The latter no longer fits its mark.
	Even map[string][]uint64
}

// Choose takes the groups that read a topic which goes back, and the named ones. Nothing tells which group writes to a topic, so
// if none is named, every other group without members gets its offsets in mirrors raised, too.
func (g Groups) Choose() (c Choice) {
	here, there := byName(g.Here), byName(g.There)
	names := slices.Concat(slices.Collect(maps.Keys(here)), slices.Collect(maps.Keys(there)), g.Named)
	ofMoves, ofOthers := map[string][]uint64{}, map[string][]uint64{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		h, t, isNamed := here[name], there[name], slices.Contains(g.Named, name)
		isBound := isNamed || g.readsWhatGoes(h) || g.readsWhatGoes(t)
		m := g.moveOf(name, h, t, isBound)
		if isBound {
			g.markEven(ofMoves, h, source.Group{})
		} else if h.Members == 0 && t.Error == nil {
			g.markEven(ofOthers, h, t)
		}
		refuse := func(cause source.Cause, text string) {
			c.Obstacles = append(c.Obstacles, Obstaclef(cause, "group "+name, "%s", text))
		}
		isPending := len(h.Pending)+len(t.Pending) > 0
		switch why := cmp.Or(unknown(h), unknown(t)); {
		case why != nil:
			refuse(why.Cause, why.Text)
		case !isBound && len(m.Offsets)+len(m.Doubted)+len(m.Unmatched) == 0 && !slices.ContainsFunc(h.Pending, g.isMirrored):
		case !isBound && h.Members+t.Members+len(t.Pending)+len(g.Named) > 0:
			c.Staying = append(c.Staying, name)
		case h.Members > 0:
			refuse(source.HasMembers, "it has members in this cluster")
		case t.Members > 0:
			refuse(source.HasMembers, "it has members at the source")
		case isPending: // also of a writer that was just stopped
			refuse(Undecided, "an open transaction has offsets of it")
		case isNamed && len(h.Commits)+len(h.Queues) == 0:
			refuse(GroupUnfit, "it has no offsets in this cluster; check its name")
		case isNamed && len(m.Unmatched) > 0 && !slices.ContainsFunc(h.Commits, g.isMatched):
			refuse(GroupUnfit, "it reads only "+strings.Join(m.Unmatched, ", ")+", where the source has other records now; "+
				"set its offsets there with `holdfast group seek`, and leave it out of --groups")
		case len(m.Offsets)+len(m.Awaited) > 0 && len(t.Commits) > 0 && h.IsShare() != t.IsShare():
			refuse(GroupUnfit, "a group of another kind has that name at the source; delete that one")
		case len(m.Offsets)+len(m.Further)+len(m.Doubted)+len(m.Unmatched)+len(m.Awaited) > 0, isNamed:
			c.Moves = append(c.Moves, m)
		}
	}
	c.Even = map[string][]uint64{}
	for topic := range g.Shared {
		if g.Topics[topic] == Stays {
			c.Even[topic] = slices.Concat(ofMoves[topic], ofOthers[topic])
		}
	}
	return c
}

func (g Groups) isMatched(c source.Commit) bool { return g.Topics[c.Topic] != Differs }

// marksOf has one for each topic: a digest of the group's name and its offsets there. They are stored, so their form never changes.
func marksOf(x source.Group) map[string]uint64 {
	texts, marks := map[string][]byte{}, map[string]uint64{}
	for _, c := range slices.SortedFunc(slices.Values(x.Commits), byPlace) {
		texts[c.Topic] = binary.AppendVarint(binary.AppendVarint(texts[c.Topic], int64(c.Partition)), int64(c.Offset))
	}
	for topic, text := range texts {
		sum := sha256.Sum256(slices.Concat(binary.AppendVarint(nil, int64(len(x.Name))), []byte(x.Name), text))
		marks[topic] = binary.BigEndian.Uint64(sum[:])
	}
	return marks
}

// markEven adds the marks of a group in the topics where it is not further at the source, or was not at an earlier time.
func (g Groups) markEven(into map[string][]uint64, here, there source.Group) {
	was, isFurther := offsetsOf(there), map[string]bool{}
	for _, c := range here.Commits {
		isFurther[c.Topic] = isFurther[c.Topic] || was[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}] > c.Offset
	}
	for topic, mark := range marksOf(here) {
		if !isFurther[topic] || slices.Contains(g.Even[topic], mark) {
			into[topic] = append(into[topic], mark)
		}
	}
}

func offsetsOf(x source.Group) map[kafka.TopicPartition]kafka.Offset {
	all := map[kafka.TopicPartition]kafka.Offset{}
	for _, c := range x.Commits {
		all[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}] = c.Offset
	}
	return all
}

func byName(groups []source.Group) map[string]source.Group {
	all := map[string]source.Group{}
	for _, g := range groups {
		all[g.Name] = g
	}
	return all
}

func (g Groups) readsWhatGoes(x source.Group) bool {
	goes := func(topic string) bool { return g.Topics[topic] == GoesBack }
	return slices.ContainsFunc(x.Commits, func(c source.Commit) bool { return goes(c.Topic) }) ||
		slices.ContainsFunc(slices.Concat(x.Shares, x.Subscribed, x.Pending), goes)
}

func (g Groups) isMirrored(topic string) bool { return g.Topics[topic] == Mirrored }

// unknown is why it cannot be told which topics a group reads.
func unknown(x source.Group) *source.Error {
	if len(x.Pending) > 0 {
		return nil
	}
	return x.Error
}

// moveOf only raises offsets in mirrors, which are the source's. In promoted topics it sets them, unless the group is known to have
// gone on at the source. One that is bound to go gets them in topics that stay, too, as far as the source has the records.
func (g Groups) moveOf(name string, here, there source.Group, isBound bool) Move {
	m, was, marks := Move{Group: name, Share: here.IsShare(), Offsets: []Offset{}}, offsetsOf(there), marksOf(here)
	for _, c := range slices.SortedFunc(slices.Values(here.Commits), byPlace) {
		x := Offset{Topic: c.Topic, Partition: c.Partition, Here: c.Offset, There: c.Offset, Was: kafka.NoOffset, Metadata: c.Metadata}
		if offset, has := was[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}]; has {
			x.Was = offset
		}
		standing, shared := g.Topics[c.Topic], g.Shared.Of(c.Topic, c.Partition)
		if standing == Stays {
			m.Left = append(m.Left, c.Topic)
		}
		hasGoneOn := standing == Mirrored || x.Was <= shared && slices.Contains(g.Even[c.Topic], marks[c.Topic])
		switch {
		case standing == Differs:
			m.Unmatched = append(m.Unmatched, c.Topic)
		case standing == WentBack:
		case hasGoneOn && x.Here < x.Was:
			m.Further = append(m.Further, x)
		case standing == GoesBack, standing == Stays && isBound && x.Here < min(x.Was, shared):
			m.Offsets = append(m.Offsets, x)
		case standing == Stays:
			if x.There = min(x.Here, shared); isBound && x.There > x.Was {
				g.raise(&m, x)
			}
		case x.Here > x.Was:
			g.raise(&m, x)
		}
	}
	m.Left, m.Unmatched = slices.Compact(m.Left), slices.Compact(m.Unmatched)
	if isBound || len(m.Offsets) > 0 {
		m.Awaited = awaited(here, there, m.Offsets)
	}
	return m
}

func (g Groups) raise(m *Move, x Offset) {
	if safe, has := g.Safe[kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}]; has && x.There > safe {
		x.There = max(safe, x.Was)
		m.Doubted = append(m.Doubted, x)
	}
	if x.There > x.Was {
		m.Offsets = append(m.Offsets, x)
	}
}

// Borrowed are the partitions, each once, in which the moves raise offsets although their topics do not go back.
func (g Groups) Borrowed(moves []Move) (places []kafka.TopicPartition) {
	seen := map[kafka.TopicPartition]bool{}
	for _, m := range moves {
		for _, x := range m.Offsets {
			if place := (kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}); g.Topics[x.Topic] != GoesBack && !seen[place] {
				seen[place], places = true, append(places, place)
			}
		}
	}
	return places
}

func byPlace(a, b source.Commit) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}
