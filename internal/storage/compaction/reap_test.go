package compaction_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/compaction"
)

// mutant disables one rule of tombstone removal. The tests must detect each mutant.
type mutant string

const (
	none          mutant = ""
	ownHorizon    mutant = "a replica reaps when its own horizon is over"
	withoutReaped mutant = "nobody begins anew"
	notInherited  mutant = "what a leader has reaped is not inherited"
	alwaysCounted mutant = "who began in this leadership never begins anew"
)

// entry is a record. Value 0 is a tombstone.
type entry struct{ key, value int }

// replica models one replica of the partition.
type replica struct {
	compaction.FollowerLog
	ledger   compaction.Ledger
	reapings int32
	log      map[kafka.Offset]entry
	told     kafka.Offset // offset that all replicas have reached, per the leader
	up       bool
	away     int // steps since the replica went down
}

// partition models replicas that append, compact, fail and become leader in any order.
type partition struct {
	r      *rand.Rand
	mutant mutant
	all    []*replica
	inSync map[int]bool
	leader int
	epoch  kafka.LeaderEpoch
	known  map[int]kafka.Offset // followers' log ends, as reported in this leader epoch
	left   map[int]bool         // replicas that the leader stopped waiting for, or that lost their log
	truth  map[int]int          // expected value of each key that is not deleted
	wrong  error
	stride int // maximum offsets copied per fetch
}

func newPartition(seed uint64, m mutant) *partition {
	p := &partition{r: rand.New(rand.NewPCG(seed, 1)), mutant: m, inSync: map[int]bool{}, left: map[int]bool{}, truth: map[int]int{},
		stride: 4}
	for i := range 3 {
		p.all = append(p.all, &replica{log: map[kafka.Offset]entry{}, up: true})
		p.inSync[i] = true
	}
	p.elect(0)
	return p
}

func (p *partition) elect(leader int) {
	p.leader, p.epoch, p.known = leader, p.epoch+1, map[int]kafka.Offset{}
}

// longAway is the number of steps after which the leader stops waiting for a replica that is down.
const longAway = 6

func (p *partition) step() {
	for _, x := range p.all {
		if x.away++; x.up {
			x.away = 0
		}
	}
	i := p.r.IntN(len(p.all))
	switch x, n := p.all[i], p.r.IntN(24); {
	case n < 6:
		p.append(entry{key: p.r.IntN(4), value: p.r.IntN(3)})
	case n < 7:
		p.stop(i)
	case n < 8:
		x.up = x.up || p.r.IntN(2) == 0
	case n < 9 && i != p.leader:
		p.replaceDisk(i)
	case n < 18:
		p.fetch(i)
	case x.up:
		p.clean(x)
	}
}

// replaceDisk gives a follower an empty log.
func (p *partition) replaceDisk(i int) {
	x := p.all[i]
	*x = replica{log: map[kafka.Offset]entry{}, up: x.up}
	delete(p.known, i)
	delete(p.inSync, i)
	p.left[i] = true // other replicas may still rely on its earlier reports
}

// append commits a record by adding it to all in-sync replicas at once.
func (p *partition) append(e entry) {
	at := p.all[p.leader].End
	for i := range p.inSync {
		p.all[i].log[at] = e
		p.all[i].End = at + 1
	}
	if p.truth[e.key] = e.value; e.value == 0 {
		delete(p.truth, e.key)
	}
}

func (p *partition) stop(i int) {
	if len(p.inSync) == 1 && p.inSync[i] {
		return // no other replica could become leader
	}
	p.all[i].up = false
	delete(p.inSync, i)
	if i == p.leader {
		for next := range p.all { // Pick the first in-sync replica, to keep runs deterministic.
			if p.inSync[next] {
				p.elect(next)
				break
			}
		}
	}
}

// fetch copies a few records from the leader. The leader learns the follower's log end, and returns the offset that
// all replicas have reached.
func (p *partition) fetch(i int) {
	x, l := p.all[i], p.all[p.leader]
	if !x.up || i == p.leader {
		return
	}
	told := compaction.PeerState{Reaped: l.ledger.Reaped, ReapCount: l.reapings}
	if p.mutant == alwaysCounted {
		told.ReapCount = 0
	}
	if p.mutant != withoutReaped && x.MustRecopy(told, p.epoch) {
		if p.wrong == nil && !p.left[i] {
			p.wrong = fmt.Errorf("replica %d was waited for, and has to begin anew", i)
		}
		p.replaceDisk(i)
	}
	if x.End == 0 {
		x.FirstSource = told.Source(p.epoch)
	}
	if p.mutant != notInherited {
		x.ledger = x.Inherited(x.ledger, told)
	}
	for end := min(l.End, x.End+kafka.Offset(1+p.r.IntN(p.stride))); x.End < end; x.End++ {
		if e, ok := l.log[x.End]; ok {
			x.log[x.End] = e
		}
	}
	if p.known[i] = x.End; x.End == l.End && !p.inSync[i] {
		p.inSync[i], p.left[i] = true, false
		if got := x.values(); p.wrong == nil && !maps.Equal(got, p.truth) {
			p.wrong = fmt.Errorf("replica %d is in sync with %v, written was %v", i, got, p.truth)
		}
	}
	everywhere := l.End
	for j := range p.all {
		switch {
		case j == p.leader:
		case p.all[j].away >= longAway:
			p.left[j] = true
		default:
			everywhere = min(everywhere, p.known[j])
		}
	}
	l.told, x.told = everywhere, everywhere
}

// clean removes superseded records, and tombstones that every replica has.
func (p *partition) clean(x *replica) {
	latest := map[int]kafka.Offset{}
	for at, e := range x.log {
		latest[e.key] = max(latest[e.key], at)
	}
	for at, e := range x.log {
		switch {
		case at < latest[e.key]:
			delete(x.log, at)
		case e.value == 0 && (at < x.told || p.mutant == ownHorizon):
			x.ledger, x.reapings = x.ledger.Inherit(at+1, at+1), x.reapings+1
			delete(x.log, at)
		}
	}
}

// values returns the final value of each key, as a consumer of the whole log would see it.
func (x *replica) values() map[int]int {
	out, last := map[int]int{}, map[int]kafka.Offset{}
	for at, e := range x.log {
		if before, ok := last[e.key]; !ok || at > before {
			last[e.key], out[e.key] = at, e.value
		}
	}
	maps.DeleteFunc(out, func(_, value int) bool { return value == 0 })
	return out
}

// settle lets all replicas catch up, and returns the first violation.
func (p *partition) settle() error {
	for i, x := range p.all {
		for x.up = true; !p.inSync[i]; {
			p.fetch(i)
		}
	}
	return p.wrong
}

// For random failures and elections, every replica that joins the ISR must have the latest value of each key, and a
// deleted key must stay deleted.
func TestReap_Worlds(t *testing.T) {
	for seed := range uint64(2000) {
		p := newPartition(seed, none)
		for range 200 {
			p.step()
		}
		if err := p.settle(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// Each trace is a shortest sequence that resurrects a deleted key or needlessly discards a log when one rule is
// disabled. The replicas are A, B and C, and A leads at first.
func TestReap_Traces(t *testing.T) {
	for trace, m := range map[string]mutant{
		// C is down briefly. No deleted key comes back, but C has to re-replicate everything.
		"write, stop C, delete, clean A, start C, fetch C": ownHorizon,
		// C is down so long that the leader stops waiting for it.
		"write, stop C, delete, wait, fetch B, clean A, clean B, start C, fetch C": withoutReaped,
		// B has never seen the tombstone, and is the leader when C returns.
		"write, stop C, delete, wait, fetch B, clean A, new B, fetch B, fetch B, stop A, start C, fetch C": notInherited,
		// C started replicating in this leader epoch, and then went down.
		"write, write, new C, fetch C, stop C, delete, wait, fetch B, clean A, start C, fetch C": alwaysCounted,
	} {
		for _, now := range []mutant{none, m} {
			p := newPartition(1, now)
			p.stride = 1
			for op := range strings.SplitSeq(trace, ", ") {
				p.do(op)
			}
			if err := p.settle(); (err == nil) != (now == none) {
				t.Errorf("%s\nwith %q: %v", trace, now, err)
			}
		}
	}
}

func (p *partition) do(op string) {
	what, who, _ := strings.Cut(op, " ")
	i := strings.Index("ABC", who)
	switch what {
	case "write":
		p.append(entry{key: 1, value: 1})
	case "delete":
		p.append(entry{key: 1})
	case "stop":
		p.stop(i)
	case "start":
		p.all[i].up, p.all[i].away = true, 0
	case "wait":
		for _, x := range p.all {
			if !x.up {
				x.away = longAway
			}
		}
	case "new":
		p.replaceDisk(i)
	case "fetch":
		p.fetch(i)
	case "clean":
		p.clean(p.all[i])
	}
}
