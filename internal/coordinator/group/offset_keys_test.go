package group

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// fakeCatalog implements Catalog with a map.
type fakeCatalog map[kafka.TopicID]TopicState

func (s fakeCatalog) Topic(id kafka.TopicID) TopicState { return s[id] }

func (s fakeCatalog) ID(name string) kafka.TopicID {
	for id, t := range s {
		if t.Name == name && !t.Deleted {
			return id
		}
	}
	return kafka.TopicID{}
}

func (s fakeCatalog) Deleted() iter.Seq2[kafka.TopicID, string] {
	return func(yield func(kafka.TopicID, string) bool) {
		for id, t := range s {
			if t.Deleted && !yield(id, t.Name) {
				return
			}
		}
	}
}

func (s fakeCatalog) ids() []kafka.TopicID {
	return slices.SortedFunc(maps.Keys(s), func(a, b kafka.TopicID) int { return slices.Compare(a[:], b[:]) })
}

// nameWorld models the group g and topics that reuse a few names. It tracks the acknowledged commits by topic ID.
type nameWorld struct {
	txnWorld
	topics   fakeCatalog
	told     func(TopicState) TopicState // the topic state that the machine sees; mutants falsify it
	made     byte
	promised map[kafka.TopicIDPartition][]ackedCommit
}

var sharedNames = []string{"a", "b", "c"}

func newNameWorld(seed uint64, told func(TopicState) TopicState) *nameWorld {
	w := &nameWorld{topics: fakeCatalog{}, told: told, promised: map[kafka.TopicIDPartition][]ackedCommit{}}
	w.txnDriver, w.now, w.random = honestTxn(), 1_000_000, rand.New(rand.NewPCG(seed, 17))
	_ = w.load() // cannot fail, since the log is empty
	return w
}

func (w *nameWorld) load() error {
	s := testSettings()
	s.Catalog = func() Catalog {
		heard := fakeCatalog{}
		for id, t := range w.topics {
			heard[id] = w.told(t)
		}
		return heard
	}
	w.m = New(s)
	err := replayAll(w.m, w.log)
	w.take(w.m.Loaded(w.now))
	return err
}

// commitTo commits, in one request, an offset for `partition` of each named topic that exists.
func (w *nameWorld) commitTo(by kafka.ProducerID, partition int32, names ...string) {
	r := txnCommit(by, 0, 0)
	r.Topics = nil
	for _, name := range names {
		if id := w.topics.ID(name); !id.IsZero() {
			w.commits++
			r.Topics = append(r.Topics, wire.OffsetCommitRequestTopic{Topic: name, TopicID: id,
				Partitions: []wire.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: w.commits}}})
			at := kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(partition)}
			w.promised[at] = append(w.promised[at], ackedCommit{w.commits, by})
		}
	}
	if by == 0 {
		w.take(w.m.Commit(w.now, 1, r.CommitRequest))
	} else {
		w.take(w.m.CommitInTransaction(w.now, 1, r))
	}
}

func (w *nameWorld) endOf(by kafka.ProducerID, kind effect.Kind) {
	w.end(by, kind)
	for at, list := range w.promised {
		for i := range list {
			if list[i].waits == by && kind == effect.CommitMarker {
				list[i].waits = 0
			}
		}
		w.promised[at] = slices.DeleteFunc(list, func(p ackedCommit) bool { return p.waits == by })
	}
}

func (w *nameWorld) expected(id kafka.TopicID, p int32) (offset int64, open bool) {
	w.promises[0] = slices.Clone(w.promised[kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(p)}])
	return w.txnWorld.promised(0)
}

// change randomly creates, deletes, undeletes or purges a topic.
func (w *nameWorld) change(name string) {
	deleted := slices.DeleteFunc(w.topics.ids(), func(id kafka.TopicID) bool { return !w.topics[id].Deleted })
	switch id, draw := w.topics.ID(name), w.random.IntN(6); {
	case !id.IsZero():
		w.topics[id] = TopicState{Name: name, Deleted: true, Held: true}
	case len(deleted) == 0 || draw < 2:
		w.made++
		w.topics[kafka.TopicID{w.made}] = TopicState{Name: name}
	case draw < 5:
		w.topics[deleted[w.random.IntN(len(deleted))]] = TopicState{Name: name, Held: draw == 2}
	default:
		delete(w.topics, deleted[0])
		w.take(w.m.DeleteTopics(w.now, slices.DeleteFunc(w.m.Topics(), func(t TopicRef) bool { return t.ID != deleted[0] })))
	}
}

// age advances time by 30 days and expires every offset that is eligible.
func (w *nameWorld) age() {
	w.now += millis(30 * 24 * time.Hour)
	w.take(w.m.Expire(w.now, time.Hour))
	for at := range w.promised {
		if _, open := w.expected(at.TopicID, int32(at.Partition)); !open && !w.topics[at.TopicID].Held {
			delete(w.promised, at)
		}
	}
}

func (w *nameWorld) step() error {
	name, partition, by := sharedNames[w.random.IntN(3)], w.random.Int32N(2), kafka.ProducerID(1+w.random.IntN(2))
	switch draw := w.random.IntN(40); {
	case draw < 14:
		w.change(name)
	case draw < 21:
		w.commitTo(0, partition, name, sharedNames[w.random.IntN(3)])
	case draw < 27:
		w.commitTo(by, partition, name, sharedNames[w.random.IntN(3)])
	case draw < 33:
		w.endOf(by, []effect.Kind{effect.CommitMarker, effect.AbortMarker}[draw%2])
	case draw < 35:
		delete(w.promised, kafka.TopicIDPartition{TopicID: w.topics.ID(name), Partition: kafka.PartitionIndex(partition)})
		w.take(w.m.DeleteOffsets(w.now, 1, &wire.OffsetDeleteRequest{Group: "g", Topics: []wire.OffsetDeleteRequestTopic{
			{Topic: name, Partitions: []wire.OffsetDeleteRequestTopicPartition{{Partition: partition}}}}}))
	case draw < 36:
		w.age()
	case draw < 38:
		w.take(w.m.Expire(w.now, 1e6*time.Hour))
	default:
		w.log = compactedWithTransactions(w.log, w.random)
		return w.load()
	}
	return nil
}

func asking(name string, id kafka.TopicID) wire.OffsetFetchRequestGroup {
	return wire.OffsetFetchRequestGroup{Group: "g",
		Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: name, TopicID: id, Partitions: []int32{0, 1}}}}
}

func (w *nameWorld) check() error {
	var want, got, shown []string
	for _, name := range sharedNames {
		id := w.topics.ID(name)
		if id.IsZero() { // offsets of a purged topic may stay visible until a later sweep
			continue
		}
		plain, stable := w.m.Fetch(asking(name, id), false).Value.Topics[0], w.m.Fetch(asking(name, id), true).Value.Topics[0]
		for p := range int32(2) {
			offset, open := w.expected(id, p)
			if plain.Partitions[p].Offset != offset || (stable.Partitions[p].ErrorCode != 0) != open {
				return fmt.Errorf("%s-%d: %+v and %+v, want %d, open %t", name, p, plain.Partitions[p], stable.Partitions[p], offset, open)
			}
			if offset >= 0 {
				want = append(want, fmt.Sprint(name, p, offset))
			}
		}
	}
	for _, t := range w.m.Fetch(wire.OffsetFetchRequestGroup{Group: "g"}, false).Value.Topics {
		for _, p := range t.Partitions {
			if _, there := w.topics[t.TopicID]; there {
				got = append(got, fmt.Sprint(t.Topic, p.Partition, p.Offset))
			}
		}
	}
	for _, p := range w.m.AppendOffsets(nil, "g") {
		if _, there := w.topics[p.TopicID]; there {
			shown = append(shown, fmt.Sprint(p.Topic, int32(p.Partition), int64(p.Offset)))
		}
	}
	if slices.Sort(shown); !slices.Equal(got, want) || !slices.Equal(shown, want) {
		return fmt.Errorf("listed %v, in metrics %v, want %v", got, shown, want)
	}
	return nil
}

// finish purges every topic and checks that no group state is left.
func (w *nameWorld) finish() error {
	w.topics = fakeCatalog{}
	w.take(w.m.DeleteTopics(w.now, w.m.Topics()))
	if len(w.m.groups)+len(w.m.places) > 0 || w.m.Weight() != (Weight{}) {
		return fmt.Errorf("left after the purge of all topics: %s%v %+v", dump(w.m), w.m.places, w.m.Weight())
	}
	return nil
}

func exploreNames(told func(TopicState) TopicState) error {
	for seed := range uint64(300) {
		w := newNameWorld(seed, told)
		for step := range 80 {
			err := w.step()
			if err == nil {
				err = w.check()
			}
			if err != nil {
				return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
			}
		}
		if err := w.finish(); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func asItIs(s TopicState) TopicState { return s }

func TestPlace_OffsetsFollowTheirTopic(t *testing.T) {
	if err := exploreNames(asItIs); err != nil {
		t.Fatal(err)
	}
}

func TestPlace_MutantsAreRefuted(t *testing.T) {
	for name, told := range map[string]func(TopicState) TopicState{
		"offsets of deleted topics expire": func(s TopicState) TopicState { return TopicState{Name: s.Name, Deleted: s.Deleted} },
		"they expire right after the undelete": func(s TopicState) TopicState {
			return TopicState{Name: s.Name, Deleted: s.Deleted, Held: s.Deleted}
		},
		"the next topic of the name overwrites them": func(s TopicState) TopicState {
			if s.Deleted {
				s.Name = ""
			}
			return s
		},
	} {
		if exploreNames(told) == nil {
			t.Errorf("mutant %q was not refuted", name)
		}
	}
}

// remade returns a model in which topic 1, with committed offset 1, was deleted, and topic 2 has taken its name
// "a".
func remade() *nameWorld {
	w := newNameWorld(0, asItIs)
	w.topics[kafka.TopicID{1}] = TopicState{Name: "a"}
	w.commitTo(0, 0, "a")
	w.topics = fakeCatalog{{1}: {Name: "a", Deleted: true, Held: true}, {2}: {Name: "a"}}
	return w
}

// The current topic's offsets must be keyed by its name, because tools that read __consumer_offsets identify topics
// by the names in the keys.
func TestPlace_TheKeyGetsTheName(t *testing.T) {
	want := []TopicRef{{"a", kafka.TopicID{2}}, {keyOfID(kafka.TopicID{1}, 0).Topic, kafka.TopicID{1}}}
	plain, transactional := remade(), remade()
	plain.commitTo(0, 0, "a")
	transactional.commitTo(1, 0, "a")
	transactional.endOf(1, effect.CommitMarker)
	transactional.take(transactional.m.Expire(transactional.now, time.Hour))
	for i, w := range []*nameWorld{plain, transactional} {
		if got := w.m.Topics(); !slices.Equal(got, want) {
			t.Errorf("%d: keys %v, want %v", i, got, want)
		}
	}
}

func TestPlace_AFreeNameHasTheOffsetOfTheTopicThatCanComeBack(t *testing.T) {
	w := remade()
	w.commitTo(0, 1, "a")
	delete(w.topics, kafka.TopicID{2})
	if got := w.m.Fetch(asking("a", kafka.TopicID{}), false).Value.Topics[0].Partitions[0].Offset; got != 1 {
		t.Errorf("the offset is %d", got)
	}
}

func TestPlace_MovesKeepTheLimit(t *testing.T) {
	w := remade()
	w.topics = fakeCatalog{{1}: {Name: "b"}}
	w.commitTo(0, 1, "b")
	w.topics = fakeCatalog{{1}: {Name: "c"}}
	w.take(w.m.Expire(w.now, time.Hour))
	w.topics = fakeCatalog{{1}: {Name: "a"}}
	w.m.Limit(w.m.Weight())
	before := w.m.Weight()
	w.commitTo(0, 0, "a")
	if err := w.check(); err != nil || w.m.Weight() != before {
		t.Errorf("at the limit of %+v: %+v, %v", before, w.m.Weight(), err)
	}
}

// staleSurroundings is the environment of a coordinator whose metadata may be older than its log.
type staleSurroundings struct{}

func (staleSurroundings) Moment() effect.Moment                            { return effect.Moment{} }
func (staleSurroundings) Metadata() groupconsumer.Metadata                 { return nil }
func (staleSurroundings) Streams(string) (s groupconsumer.StreamsSettings) { return s }

func (staleSurroundings) Timing(string) (_, _ time.Duration) { return 0, 0 }

func TestPlace_OldMetadataOverwritesNothing(t *testing.T) {
	w := remade()
	delete(w.topics, kafka.TopicID{1}) // the coordinator's metadata does not have topic 1 yet
	w.m.settings.Surroundings = staleSurroundings{}
	w.commitTo(0, 0, "a")
	w.topics[kafka.TopicID{1}] = TopicState{Name: "b"}
	if err := w.check(); err != nil {
		t.Error(err)
	}
}

func TestPlace_Doubts(t *testing.T) {
	one, two, three := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	w := remade()
	w.topics[three] = TopicState{Name: "c"}
	w.commitTo(0, 0, "a", "c")
	w.commitTo(0, 1, "a")
	complete, stranger := asking("c", three), asking("b", kafka.TopicID{})
	complete.Topics[0].Partitions, stranger.Group = []int32{0}, "h"
	for _, c := range []struct {
		what           string
		q              wire.OffsetFetchRequestGroup
		deleted, after bool // whether the answer is uncertain while topic 1 is deleted, and after its undelete
	}{
		{"an unknown name", asking("b", kafka.TopicID{}), true, true},
		{"a name that has changed hands since it was looked up", asking("a", three), true, true},
		{"the name of the deleted topic", asking("a", two), true, false},
		{"a partition without an offset", asking("c", three), true, false},
		{"everything", wire.OffsetFetchRequestGroup{Group: "g"}, true, false},
		{"another topic with all its offsets", complete, false, false},
		{"a group without offsets", stranger, false, false},
	} {
		w.topics[one] = TopicState{Name: "a", Deleted: true}
		deleted := w.m.NeedsCurrentMetadata(c.q)
		w.topics[one] = TopicState{Name: "d"}
		if after := w.m.NeedsCurrentMetadata(c.q); deleted != c.deleted || after != c.after {
			t.Errorf("%s: in doubt %t, and after the undelete %t", c.what, deleted, after)
		}
	}
}
