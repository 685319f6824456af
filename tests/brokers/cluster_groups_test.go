package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/tests/harness/sizetest"
)

// TestCluster_Groups: groups commit ever larger offsets and read them back, while brokers
// die, lose power and are cut off, and topics are deleted and made again. What was
// acknowledged or shown stays, unless its topic or its group was deleted, and nothing is
// shown that nobody committed.
func TestCluster_Groups(t *testing.T) {
	for seed := range sizetest.Pick[uint64](1, 200) {
		busyBubble(t, func(t *testing.T) {
			if err := offsetsUnderFaults(t, seed, ""); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		})
	}
}

// settled is how soon after the last fault every group takes commits and shows what is
// committed.
const settled = 10 * time.Second

type offsetsRun struct {
	*mix
	topics []string
	guard  sync.Mutex
	turns  map[string]int // by topic: odd while it is there and nobody deletes it
	made   map[string]time.Time
	ids    map[string]kadm.TopicID
	seen   map[kadm.TopicID]bool
	wrong  []error
}

// offsetsUnderFaults is one run. It returns what was wrong.
func offsetsUnderFaults(t *testing.T, seed uint64, faults string) error {
	o := &offsetsRun{mix: newMix(t, seed, faults, "offsets.topic.num.partitions", "2"), topics: []string{mixed, "one", "two"}, turns: map[string]int{mixed: 1}, made: map[string]time.Time{}, ids: map[string]kadm.TopicID{}, seen: map[kadm.TopicID]bool{{}: true}}
	defer o.stopAll()
	defer o.c.Close()
	o.note("seed %d", seed)
	o.ids[mixed] = o.newID(mixed)
	o.turn("one")
	o.turn("two")
	o.coordinator(o.c, "group-0")
	// Small segments: what groups have committed is cleaned all the time.
	if _, err := o.admin.AlterTopicConfigs(t.Context(), set("segment.bytes", "20000"), "__consumer_offsets"); err != nil {
		t.Fatal(err)
	}
	stop := make(chan struct{})
	var working sync.WaitGroup
	var keepers []*keeper
	for i := range 4 {
		k := o.keeper(i)
		defer k.c.Close()
		keepers = append(keepers, k)
		working.Go(func() { k.work(stop) })
	}
	for range 8 {
		<-time.After(time.Duration(o.rng.IntN(700)) * time.Millisecond)
		if o.rng.IntN(3) == 0 {
			o.turn(o.topics[1+o.rng.IntN(2)])
		} else {
			o.strike()
		}
	}
	began := time.Now()
	close(stop)
	working.Wait()
	for _, k := range keepers {
		shows := func(context.Context) bool { return k.read() == nil }
		o.until(k.name+" shows its offsets", shows)
		for _, s := range k.slots {
			o.until(k.name+" takes commits", func(context.Context) bool { return k.commit(s) == nil })
		}
		o.until(k.name+" shows the last offsets", shows)
	}
	if took := time.Since(began); took > settled {
		o.blame("groups were ready %v after the last fault", took)
	}
	if len(o.wrong) > 0 {
		return fmt.Errorf("%w\n%s", errors.Join(o.wrong...), strings.Join(o.trail, "\n"))
	}
	return nil
}

func (o *offsetsRun) blame(format string, args ...any) {
	o.guard.Lock()
	defer o.guard.Unlock()
	o.wrong = append(o.wrong, fmt.Errorf(time.Now().Format("04:05.000 ")+format, args...))
}

// turn deletes a topic, if it is there, and makes another one of that name.
func (o *offsetsRun) turn(topic string) {
	next := func(what string) {
		o.guard.Lock()
		defer o.guard.Unlock()
		o.turns[topic]++
		o.made[topic] = time.Now()
		o.tell("topic %s %s", topic, what)
	}
	if o.turns[topic] > 0 {
		next("is being deleted")
		o.until("the end of "+topic, func(ctx context.Context) bool {
			_, err := o.admin.DeleteTopic(ctx, topic)
			return err == nil || errors.Is(err, kerr.UnknownTopicOrPartition)
		})
		<-time.After(time.Duration(o.rng.IntN(2)*o.rng.IntN(1000)) * time.Millisecond)
	}
	o.until("topic "+topic, func(ctx context.Context) bool {
		_, err := o.admin.CreateTopic(ctx, 1, 3, nil, topic)
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	id := o.newID(topic)
	o.guard.Lock()
	o.ids[topic] = id
	o.guard.Unlock()
	next("is there")
}

// newID waits until a broker knows a topic by an id that none had before.
func (o *offsetsRun) newID(topic string) (id kadm.TopicID) {
	o.until("the id of "+topic, func(ctx context.Context) bool {
		topics, err := o.admin.ListTopics(ctx, topic)
		id = topics[topic].ID
		return err == nil && !o.seen[id]
	})
	o.seen[id] = true
	return id
}

// tell notes something with its time.
func (o *offsetsRun) tell(format string, args ...any) {
	o.note(time.Now().Format("04:05.000 ")+format, args...)
}

// strike does something to some brokers, one after the other, and mends it.
func (o *offsetsRun) strike() {
	for i, b := range o.boxes {
		o.lives += 10
		switch o.rng.IntN(8) {
		case 0:
			o.tell("broker %d is killed", b.id)
			b.kill(o.lives)
		case 1:
			o.tell("broker %d loses power", b.id)
			b.powerCut(o.lives)
		case 2:
			o.tell("broker %d is cut off", b.id)
			o.world.Network.Partition([]string{b.host}, o.others(b), true)
		case 3:
			o.tell("broker %d does not reach the next one", b.id)
			o.world.Network.Cut(b.host, o.boxes[(i+1)%3].host, true)
		case 4:
			o.tell("nothing reaches broker %d", b.id)
			for _, host := range o.others(b) {
				o.world.Network.Cut(host, b.host, true)
			}
		default:
			continue
		}
		<-time.After(time.Duration(o.rng.IntN(5000)) * time.Millisecond)
	}
	for _, b := range o.boxes {
		o.world.Network.Partition([]string{b.host}, o.others(b), false)
	}
	o.startAll()
	o.tell("all are back")
}

// keeper commits and reads the offsets of one group, one request at a time.
type keeper struct {
	o     *offsetsRun
	name  string
	c     *kgo.Client
	names bool // its commits name topics, not their ids
	rng   *rand.Rand
	slots []*slot
	n     int64
}

// slot is what the keeper knows of partition 0 of a topic. Every offset ends in the mark.
type slot struct {
	topic string
	mark  int64
	turn  int   // of the topic
	tried int64 // the last one that was sent
	known int64 // the last one that is known to be committed
	// up to old they may be a deleted topic's, up to gone they went with the group
	old, gone int64
}

func (o *offsetsRun) keeper(i int) *keeper {
	versions, names := kversion.Stable(), i%2 == 1
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), 9) // later ones ask for the ids that the client remembers
	if names {
		versions = kversion.V2_0_0()
	}
	k := &keeper{o: o, name: fmt.Sprint("group-", i), names: names, c: o.client(kgo.MaxVersions(versions)), rng: rand.New(rand.NewPCG(uint64(i), o.rng.Uint64()))}
	for j, topic := range o.topics {
		k.slots = append(k.slots, &slot{topic: topic, mark: int64(10*i + j)})
	}
	return k
}

func (k *keeper) work(stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(1+k.rng.IntN(40)) * time.Millisecond):
		}
		switch what := k.rng.IntN(100); {
		case what == 0:
			k.deleteGroup()
		case what < 30:
			_ = k.read()
		default:
			_ = k.commit(k.slots[k.rng.IntN(len(k.slots))])
		}
	}
}

// look returns the topic's turn, and notes when it is another one.
func (k *keeper) look(s *slot) int {
	k.o.guard.Lock()
	defer k.o.guard.Unlock()
	if turn := k.o.turns[s.topic]; turn != s.turn {
		s.turn, s.old, s.known = turn, s.tried, 0
	}
	return s.turn
}

func (k *keeper) commit(s *slot) error {
	turn := k.look(s)
	k.n++
	s.tried = 100*k.n + s.mark
	q := old(commitAt(0, k.name, s.topic, s.tried))
	k.o.guard.Lock()
	q.Topics[0].TopicID = k.o.ids[s.topic]
	k.o.guard.Unlock()
	p, err := q.RequestWith(context.Background(), k.c)
	if err == nil {
		err = kerr.ErrorForCode(p.Topics[0].Partitions[0].ErrorCode)
	}
	if err == nil && turn%2 == 1 && k.look(s) == turn {
		k.know(s, s.tried)
	}
	return err
}

// lateNews is how long after a topic was made again a coordinator may take its name for that
// of the one before: it is cut off for no longer than a session before it says nothing more.
const lateNews = 4 * time.Second

// know notes a committed offset. One that was committed by name, to a coordinator that had
// not yet heard of the new topic, goes with the old one, as in Kafka.
func (k *keeper) know(s *slot, at int64) {
	k.o.guard.Lock()
	defer k.o.guard.Unlock()
	if !k.names || time.Since(k.o.made[s.topic]) > lateNews {
		s.known = at
	}
}

func (k *keeper) deleteGroup() {
	_, err := kadm.NewClient(k.c).DeleteGroup(context.Background(), k.name)
	for _, s := range k.slots {
		if err == nil {
			s.gone = max(s.gone, s.known)
		}
		s.known = 0 // without an answer nobody knows
	}
}

// read compares what the coordinator shows with what is known.
func (k *keeper) read() error {
	q := askOffset(k.name)
	q.RequireStable = k.rng.IntN(2) == 0
	var turns []int
	for _, s := range k.slots {
		turns = append(turns, k.look(s))
		t := kmsg.OffsetFetchRequestTopic{Topic: s.topic, Partitions: []int32{0}}
		q.Topics = append(q.Topics, t)
	}
	if k.rng.IntN(2) == 0 {
		q.Topics = nil // all
	}
	p, err := q.RequestWith(context.Background(), k.c)
	if err == nil {
		err = kerr.ErrorForCode(p.ErrorCode)
	}
	if err != nil {
		return err
	}
	shown := map[string]int64{}
	for _, t := range p.Topics {
		shown[t.Topic] = max(0, t.Partitions[0].Offset)
	}
	for i, s := range k.slots {
		if turn := k.look(s); turn%2 == 1 && turn == turns[i] {
			k.judge(s, shown[s.topic])
		}
	}
	return nil
}

// judge compares an offset that was shown, 0 for none. A coordinator may hear late that a
// topic is another one, and show until then what was committed for the one before.
func (k *keeper) judge(s *slot, at int64) {
	switch {
	case at < s.known:
		k.o.blame("%s: offset %d of topic %s was committed, and now it is %d", k.name, s.known, s.topic, at)
	case at > s.tried || at > 0 && at%100 != s.mark:
		k.o.blame("%s: nobody committed offset %d of topic %s", k.name, at, s.topic)
	case at > 0 && at <= s.gone:
		k.o.blame("%s: offset %d of topic %s is back", k.name, at, s.topic)
	case at <= s.old: // says nothing
	default:
		k.know(s, at)
	}
}
