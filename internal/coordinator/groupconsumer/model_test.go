package groupconsumer

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// world models a coordinator with three clients. It tracks which client really consumes each partition, and since
// when.
type world struct {
	*shard
	random    *rand.Rand
	truth     topics // the real topics; the shard's metadata may be stale
	committed int    // number of committed batches
	clients   []*client
	tenures   int               // incremented whenever a client starts consuming a partition
	latest    map[partition]int // the latest value of `tenures` for each partition
	late      []func() error    // requests in flight
	apply     func(*Replay, effect.Record) error
}

func newWorld(seed uint64, apply func(*Replay, effect.Record) error) *world {
	truth := topics{"t-a": 3, "t-b": 2, "t-secret": 1}
	w := &world{shard: newShard(truth), random: rand.New(rand.NewPCG(seed, 848)), truth: truth, latest: map[partition]int{}, apply: apply}
	if seed%4 == 0 {
		w.settings.Assignors = []string{"range"}
	}
	w.clients = []*client{{id: "a"}, {id: "b", pattern: "t-[bs].*"}, {id: "c", instance: "c", classic: seed%3 == 0}}
	for _, c := range w.clients {
		c.w, c.reads, c.topics = w, map[partition]int{}, []string{"t-a"}
	}
	return w
}

// act performs one random action, and then checks the coordinator's invariants.
func (w *world) act() error {
	c := w.clients[w.random.IntN(len(w.clients))]
	written, full := len(w.batches), !w.writable
	actions := []struct {
		weight int
		do     func() error
	}{
		{30, func() error { return c.beat(w.random.IntN(6) == 0) }},
		{15, c.follow}, {15, w.work}, {8, c.commit}, {8, w.deliver}, {3, c.fetch}, {3, c.resubscribe}, {2, c.leave}, {2, c.joinLate},
		{2, w.failOver}, {1, w.recover}, {2, w.catchUp}, {1, w.changeTopics}, {1, w.fillDisk}, {1, func() error { return w.pause(c) }},
	}
	pick := w.random.IntN(94)
	for _, a := range actions {
		if pick -= a.weight; pick < 0 {
			if err := a.do(); err != nil {
				return err
			}
			break
		}
	}
	if full && !w.writable && len(w.batches) > written {
		return errors.New("a record is written while the log takes none")
	}
	return w.check()
}

func (w *world) check() error {
	g := w.g
	if g.epoch < g.assignmentEpoch || len(g.members) == 0 && g.epoch != g.assignmentEpoch {
		return fmt.Errorf("group epoch %d, assignment epoch %d, %d members", g.epoch, g.assignmentEpoch, len(g.members))
	}
	held, weight := 0, int64(0)
	if g.streams != nil {
		weight = g.streams.weight()
	}
	for _, m := range g.members {
		if m.epoch > g.assignmentEpoch {
			return fmt.Errorf("%s has epoch %d, above the assignment epoch %d", m.id, m.epoch, g.assignmentEpoch)
		}
		held += len(m.assigned) + len(m.revoking)
		weight += m.weight()
	}
	if held != len(g.holders) {
		return errors.New("a partition has two holders")
	}
	if weight != g.weight {
		return fmt.Errorf("the members weigh %d, the group %d", weight, g.weight)
	}
	return nil
}

// work runs the coordinator's background work. An assignment job may remain unfinished while other actions happen.
func (w *world) work() error {
	w.now += 60
	if w.job == nil {
		w.tick()
		if w.random.IntN(3) == 0 {
			return nil
		}
	}
	job, before := w.job, map[*member][]partition{}
	for _, m := range w.g.members {
		before[m] = m.target
	}
	w.finishJob()
	if job == nil || !w.writable {
		return nil
	}
	return w.checkTarget(before)
}

func (w *world) checkTarget(before map[*member][]partition) error {
	var all []partition
	for m, old := range before {
		all = append(all, m.target...)
		if !slices.Equal(old, m.target) && m.epoch >= w.g.assignmentEpoch {
			return errors.New("a target changes within an epoch")
		}
	}
	if w.g.isTargetPending() {
		return nil
	}
	for _, m := range w.g.ordered() {
		for _, p := range w.wanted(m.topics, m.pattern) {
			if !slices.Contains(all, p) {
				return errors.New("a partition that a member subscribes to is in no target")
			}
		}
	}
	return nil
}

// wanted returns the partitions that a subscription should get. The only pattern matches t-b, and also t-secret,
// which no client may describe.
func (w *world) wanted(names []string, pattern string) (list []partition) {
	if w.isStreams() {
		return w.activeTasks()
	}
	if pattern != "" {
		names = append(slices.Clone(names), "t-b")
	}
	for _, name := range names {
		for i := range w.truth[name] {
			list = append(list, partition{TopicID: idOf(name), Partition: kafka.PartitionIndex(i)})
		}
	}
	return sorted(list)
}

func (w *world) deliver() error {
	if len(w.late) == 0 {
		return nil
	}
	i := w.random.IntN(len(w.late))
	request := w.late[i]
	if w.random.IntN(4) == 0 { // otherwise a duplicate stays in flight
		w.late = slices.Delete(w.late, i, i+1)
	}
	return request()
}

// compacted simulates a partial compaction. It randomly removes superseded records, and tombstones with no earlier
// record of their key left.
func (w *world) compacted(records []effect.Record) (kept []effect.Record) {
	last, stays := map[string]int{}, map[string]bool{}
	for i, r := range records {
		last[string(r.Key)] = i
	}
	for i, r := range records {
		may := i < last[string(r.Key)] || r.Value == nil && !stays[string(r.Key)]
		if !may || w.random.IntN(2) == 0 {
			kept, stays[string(r.Key)] = append(kept, r), true
		}
	}
	return kept
}

// failOver may lose the batches that no response has waited for. The new coordinator's metadata lacks the topic
// t-b.
func (w *world) failOver() error {
	keep := w.committed + w.random.IntN(len(w.batches)-w.committed+1)
	live := w.g
	if keep < len(w.batches) {
		live = nil
	}
	w.batches, w.committed = w.batches[:keep], keep
	w.current, w.topics, w.job = false, topics{"t-a": w.truth["t-a"]}, nil
	records := slices.Concat(w.batches...)
	whole, err := w.replayed(records, w.apply)
	if err != nil {
		return err
	}
	if w.g, err = w.replayed(w.compacted(records), w.apply); err != nil {
		return err
	}
	if dump(w.g) != dump(whole) {
		return fmt.Errorf("a compaction changes the group:\n%s\n%s", dump(whole), dump(w.g))
	}
	// that mutant must be caught through the clients' assignments instead
	if live != nil && planted != mutantNoPrincipal && dump(live) != dump(whole) {
		return fmt.Errorf("the log does not say what the group was:\n%s\n%s", dump(live), dump(whole))
	}
	for _, c := range w.clients {
		c.repeat = true
	}
	if w.random.IntN(2) == 0 {
		return w.catchUp()
	}
	return nil
}

// recover simulates `holdfast cluster recover`, which may lose committed batches. The clients restart, and their
// old requests may still arrive.
func (w *world) recover() error {
	w.committed = w.random.IntN(w.committed + 1)
	w.settings.EpochFloor += 1 << 24
	clear(w.latest)
	for _, c := range w.clients {
		c.stop()
	}
	return w.failOver()
}

func (w *world) catchUp() error {
	w.current, w.topics, w.writable = true, w.truth, true
	return nil
}

func (w *world) fillDisk() error {
	w.writable = false
	return nil
}

func (w *world) changeTopics() error {
	w.truth["t-b"] = (w.truth["t-b"] + 1) % 4
	w.do(func(s *Step) { w.g.MetadataChanged(s, []string{"t-b"}) })
	return nil
}

// pause lets more than a session timeout pass. One client dies; the others keep sending heartbeats and must stay
// members.
func (w *world) pause(dead *client) error {
	dead.stop()
	for round := range 5 {
		if round == 4 {
			w.writable = w.writable || w.random.IntN(2) == 0
		}
		var alive []string
		for _, c := range w.clients {
			if c == dead {
				continue
			}
			if err := errors.Join(c.follow(), c.beat(false)); err != nil {
				return err
			}
			if c.epoch > 0 {
				alive = append(alive, c.id)
			}
		}
		w.now += session / 3
		w.writable = w.writable || round == 3 && w.random.IntN(2) == 0
		w.tick()
		if slices.ContainsFunc(alive, func(id string) bool { return w.g.members[id] == nil }) {
			return errors.New("a member that sends heartbeats is removed")
		}
	}
	return nil
}

// converge stops all faults, and checks that the clients end up consuming exactly what they subscribe to.
func (w *world) converge() error {
	w.late = nil
	rounds := 14
	if w.isStreams() { // A thread needs two rounds to apply and report an assignment.
		rounds *= 2
	}
	for range rounds {
		w.now += session / 8
		err := errors.Join(w.catchUp(), w.work(), w.work())
		for _, c := range w.clients {
			err = errors.Join(err, c.beat(false), c.follow())
		}
		if err != nil {
			return err
		}
	}
	if w.isStreams() {
		return w.checkTasksInTheEnd()
	}
	var read, wanted []partition
	for _, c := range w.clients {
		own := w.wanted(c.topics, c.pattern)
		wanted = append(wanted, own...)
		read = slices.AppendSeq(read, maps.Keys(c.reads))
		for p := range c.reads {
			if !has(own, p) {
				return fmt.Errorf("%s reads what it does not subscribe to in the end", c.id)
			}
		}
	}
	if !slices.Equal(sorted(read), sorted(wanted)) || w.g.State() != Stable {
		return fmt.Errorf("%d of %d partitions are read in the end, and the group is %s", len(read), len(wanted), w.g.State())
	}
	return nil
}

func explore(first, seeds uint64, apply func(*Replay, effect.Record) error) error {
	return exploreWorlds(first, seeds, func(seed uint64) *world { return newWorld(seed, apply) })
}

func exploreWorlds(first, seeds uint64, begin func(seed uint64) *world) error {
	for seed := first; seed < first+seeds; seed++ {
		w := begin(seed)
		for step := range 300 {
			if err := w.act(); err != nil {
				return fmt.Errorf("seed %d, step %d: %w", seed, step, err)
			}
		}
		if err := w.converge(); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func TestModel_KeepsTheInvariants(t *testing.T) {
	if err := explore(0, sizetest.Pick[uint64](50, 3000), applyRecord); err != nil {
		t.Fatal(err)
	}
}

// ownersDuringReplay is a replay mutant that denies a member any partition that an earlier record assigned to
// another member.
func ownersDuringReplay(p *Replay, r effect.Record) error {
	var before map[string]*currentAssignment
	if g := p.groups["g"]; g != nil {
		before = maps.Clone(g.assignments)
	}
	err := applyRecord(p, r)
	for id, h := range p.group("g").assignments {
		for other, old := range before {
			if h != before[id] && other != id {
				_, h.assigned = split(h.assigned, partitionsOf(old.held()))
			}
		}
	}
	return err
}

func TestModel_RefutesMutants(t *testing.T) {
	sizetest.Slow(t)
	sizetest.SkipSweep(t)
	defer func() { planted = 0 }()
	for _, mutant := range []struct {
		fault fault
		seed  uint64 // the first seed to try
		shows string
	}{
		{mutantGrantHeld, 0, "two holders"},
		{mutantNoFloor, 60, "an old commit takes the group back"},
		{mutantNoRaiseAfterLoad, 0, "a target changes within an epoch"},
		{mutantNoLowerBound, 0, "an old commit takes the group back"},
		{mutantStaleFetch, 0, "not told its offsets"},
		{mutantRejoinReleases, 108, "two clients read one partition"},
		{mutantOldMetadata, 0, "is in no target"},
		{mutantNoPrincipal, 0, "is in no target"},
		{mutantNoRenewal, 0, "sends heartbeats is removed"},
		{mutantFalseSuccess, 65, "in the end"},
		{mutantTimeoutsWrite, 0, "while the log takes none"},
		{0, 0, "a compaction changes the group"}, // the ownersDuringReplay mutant
	} {
		apply := applyRecord
		if planted = mutant.fault; planted == 0 {
			apply = ownersDuringReplay
		}
		err := explore(mutant.seed, 400, apply)
		if err == nil || !strings.Contains(err.Error(), mutant.shows) {
			t.Errorf("mutant %d must show as %q: %v", mutant.fault, mutant.shows, err)
		}
	}
}
