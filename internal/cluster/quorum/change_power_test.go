package quorum

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"testing"
	"testing/cryptotest"

	"go.etcd.io/raft/v3"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// The tests of this file change the voters of four nodes, and cut the power at one exact point of the change. The
// network then splits, and each side tries to commit. No offset may be committed twice, and the change
// has to end once the network has healed.

const (
	changeNodes   = 4
	roundsPerTick = 4
	// splitTicks is long enough for a restarted member to stop waiting for the other side, and to win an election.
	splitTicks = recallTicks + 3*electionTicks
)

// nodeSet has bit n-1 set for node n.
type nodeSet uint8

func nodes(ids ...int) (set nodeSet) {
	for _, id := range ids {
		set |= 1 << (id - 1)
	}
	return set
}

func (set nodeSet) has(s *seat) bool { return set&(1<<s.id) != 0 }

// changePlan is a change of voters, with the timing of its messages and snapshots. Node 1 leads when it begins.
type changePlan struct {
	name     string
	from, to nodeSet
	away     nodeSet // away are the nodes that are cut off from the others during the change.
	oneByOne bool    // oneByOne gives each message a Ready of its own. Otherwise a member takes all that have arrived.
	// noSnapshots stands for a snapshot that is slow or finds no space. Its start would save the commit index.
	noSnapshots bool
}

// powerCut says when the power fails, and how the network splits.
type powerCut struct {
	// message counts the messages of the change from 1. Its sender loses power, and the message still arrives.
	message  int
	everyone bool // everyone makes the other nodes lose power with the sender.
	// If message is 0, `node` loses power after `operations` disk operations of the change.
	node, operations int
	// down is for how many rounds the others go on before the network splits and the member restarts.
	down int
	side nodeSet // side is one side of the split.
}

// changeRig runs the members in rounds, and delivers their messages in order.
type changeRig struct {
	cluster
	t     *testing.T
	plan  changePlan
	inbox [changeNodes][]Message
	side  nodeSet
	round int
	// terms has the term of each entry that any member has applied.
	terms map[kafka.Offset]uint64

	cut   *powerCut // cut is nil before the change, and after the power has failed.
	after powerCut  // after is the cut that has happened. Its `down` counts down.
	sent  int
	disks [changeNodes]*vfs.Mem // disks has what is left on the disk of each member that has lost power.
	err   error
}

// changeTransport is the network of one member.
type changeTransport struct {
	r    *changeRig
	from *seat
}

func (x changeTransport) Send(messages []Message) {
	r := x.r
	for _, m := range messages {
		if to := r.members[m.To-1]; r.disks[x.from.id] == nil && r.connects(x.from, to) {
			r.inbox[to.id] = append(r.inbox[to.id], m)
		} else if m.Snapshot {
			x.from.core.step(snapshotStatus(m.raftID, false))
		}
		if r.cut == nil {
			continue
		}
		if r.sent++; r.sent == r.cut.message {
			r.cutPower(x.from)
		}
	}
}

func (r *changeRig) connects(a, b *seat) bool { return r.side.has(a) == r.side.has(b) }

// newChangeRig returns four members, of which node 1 leads and has committed a command.
func newChangeRig(t *testing.T, plan changePlan) *changeRig {
	cryptotest.SetGlobalRandom(t, 1) // the library's election jitter
	r := &changeRig{t: t, plan: plan, terms: map[kafka.Offset]uint64{}}
	for id := range changeNodes {
		r.members = append(r.members, &seat{id: id})
	}
	for _, s := range r.members {
		r.ground(s, vfs.NewMem(uint64(s.id)), uint64(s.id))
		o := r.options(s)
		dir := path.Join(o.Dir, StateDirectory)
		must(t, s.g.FS.MkdirAll(dir), s.g.FS.SyncDir("."))
		if plan.from.has(s) {
			_, err := found(o, dir, membership{members: r.voters(plan.from)})
			must(t, err)
		}
		r.open(s)
	}
	if !r.runUntil(func() bool { return r.members[0].core.tip != nil }) {
		t.Fatalf("node 1 does not lead: %v", r.err)
	}
	r.submit()
	r.run(2)
	r.side = plan.away
	return r
}

func (r *changeRig) voters(set nodeSet) (list []member) {
	for _, s := range r.members {
		if set.has(s) {
			list = append(list, s.member())
		}
	}
	sortMembers(list)
	return list
}

func (r *changeRig) open(s *seat) {
	o := r.options(s)
	o.Join, o.Transport = !r.plan.from.has(s), changeTransport{r, s}
	c, err := openCore(o)
	must(r.t, err)
	if r.plan.noSnapshots {
		c.snapshotAt = math.MaxUint64
	}
	c.publish = func(image *meta.Image) {
		term, _ := c.store.Term(uint64(image.Offset()))
		if other, ok := r.terms[image.Offset()]; ok && other != term && r.err == nil {
			r.err = fmt.Errorf("offset %d is committed in term %d, and on node %d in term %d", image.Offset(), other, s.id+1, term)
		}
		r.terms[image.Offset()] = term
	}
	s.core = c
	must(r.t, c.campaign())
}

// cutPower stops the disks, and splits the network if the cut has no delay.
func (r *changeRig) cutPower(first *seat) {
	for _, s := range r.members {
		if s == first || r.cut.everyone {
			r.disks[s.id] = s.g.Disk.CrashWith(vfs.CrashOptions{Kind: vfs.CrashDrop})
		}
	}
	r.after, r.cut = *r.cut, nil
	if r.after.down == 0 {
		r.side = r.after.side
	}
}

// step runs one round: each member takes its messages, and whoever lost power restarts.
func (r *changeRig) step() {
	r.round++
	for _, s := range r.members {
		if r.disks[s.id] != nil {
			continue
		}
		err := r.serve(s)
		if r.cut != nil && s.g.Disk.Crashed() {
			r.cutPower(s)
		}
		if err != nil && r.disks[s.id] == nil && r.err == nil {
			r.err = fmt.Errorf("node %d: %w", s.id+1, err)
		}
	}
	if r.after.down > 0 {
		r.after.down--
		return
	}
	for _, s := range r.members {
		if disk := r.disks[s.id]; disk != nil {
			r.side, r.disks[s.id], r.inbox[s.id] = r.after.side, nil, nil
			r.ground(s, disk, uint64(r.round*changeNodes+s.id))
			r.open(s)
		}
	}
}

func (r *changeRig) serve(s *seat) error {
	c, inbox := s.core, r.inbox[s.id]
	r.inbox[s.id] = nil
	for _, m := range inbox {
		decoded, err := decodeMail(m.Bytes)
		must(r.t, err)
		c.take(decoded)
		r.report(m, true)
		if r.plan.oneByOne {
			if err := c.settle(); err != nil {
				return err
			}
		}
	}
	if err := c.settle(); err != nil || r.round%roundsPerTick != 0 {
		return err
	}
	if err := errors.Join(r.pullFor(s), c.tick()); err != nil {
		return err
	}
	return c.settle()
}

// pullFor lets an observer pull from the first member on its side that has more. A voter's pulls fail while the
// network is split, because they would hide that it has forgotten a commit.
func (r *changeRig) pullFor(s *seat) error {
	at := slices.IndexFunc(r.members, func(x *seat) bool {
		return r.connects(s, x) && r.disks[x.id] == nil && x.core.image.Offset() > s.core.image.Offset()
	})
	if at < 0 || !r.observes(s) || r.side != 0 && s.core.votes() {
		return nil
	}
	p := &pull{from: s.core.image.Offset() + 1, most: PullBytesMax}
	answer, err := r.members[at].core.pulled(p)
	must(r.t, err)
	return s.core.takePulled(p.from, answer)
}

func (r *changeRig) run(ticks int) {
	for n := 0; n < ticks*roundsPerTick && r.err == nil; n++ {
		r.step()
	}
}

// runUntil reports whether the condition became true within a minute of the members' time.
func (r *changeRig) runUntil(done func() bool) bool {
	for n := 0; n < 600*roundsPerTick && r.err == nil; n++ {
		if done() {
			return true
		}
		r.step()
	}
	return false
}

// submit has every member that decides propose an entry.
func (r *changeRig) submit() {
	for _, s := range r.members {
		c := s.core
		if c.tip == nil || c.holding {
			continue
		}
		before, x := c.tip, newSubmission(register(1))
		if b := before.Broker(1); b != nil {
			x.command = controller.AllocateProducerIDs{Broker: 1, Epoch: b.Epoch}
		}
		if c.propose(slices.Values([]*submission{x})); c.tip == before && c.node.BasicStatus().LeadTransferee == raft.None {
			r.t.Fatalf("%T makes no entry: %v", x.command, x.err)
		}
	}
}

// pursueChange asks every running leader for the planned voters, and reports whether one of them has them.
func (r *changeRig) pursueChange() (done bool) {
	target := r.voters(r.plan.to)
	for _, s := range r.members {
		switch c := s.core; {
		case !c.leading || c.change != nil || r.disks[s.id] != nil:
		case c.areVoters(target):
			done = true
		default:
			c.startChange(&change{ctx: context.Background(), target: target, done: make(chan error, 1)})
		}
	}
	return done
}

func (r *changeRig) agrees() bool {
	return !slices.ContainsFunc(r.members, func(s *seat) bool {
		return s.core.image.Offset() != r.members[0].core.image.Offset() || !s.core.areVoters(r.voters(r.plan.to))
	})
}

// tryPowerCut runs a change with one power cut. `reached` is false if the change ended before that point.
func tryPowerCut(t *testing.T, plan changePlan, cut powerCut) (reached bool, err error) {
	r := newChangeRig(t, plan)
	r.cut = &cut
	if cut.message == 0 {
		r.members[cut.node-1].g.Disk.CrashAfter(cut.operations)
	}
	if !r.runUntil(func() bool { return r.cut == nil || r.pursueChange() }) {
		return false, errors.Join(r.err, errors.New("the change does not end"))
	}
	if r.run(1); r.cut != nil { // the followers learn of the last commit
		return false, r.err
	}
	for range splitTicks / electionTicks {
		r.pursueChange()
		r.run(electionTicks)
		r.submit()
	}
	r.side = 0
	if !r.runUntil(func() bool { return r.pursueChange() && r.agrees() }) && r.err == nil {
		return true, errors.New("the members do not agree on the new voters after the network has healed")
	}
	return true, r.err
}

// sweepPowerCuts tries the power cuts at(0), at(1) and so on with each split, until the change ends before the cut.
func sweepPowerCuts(t *testing.T, plan changePlan, splits []nodeSet, at func(n int) powerCut) (tried int) {
	for n := 0; ; n++ {
		for _, side := range splits {
			cut := at(n)
			cut.side = side
			reached, err := tryPowerCut(t, plan, cut)
			if err != nil {
				t.Fatalf("%+v: %v", cut, err)
			}
			if !reached {
				return tried
			}
			tried++
		}
	}
}

var replacement = changePlan{name: "4 replaces 3", from: nodes(1, 2, 3), to: nodes(1, 2, 4)}

func TestChange_APowerCutForksNothing(t *testing.T) {
	sizetest.SkipSweep(t)
	plans := []changePlan{
		replacement,
		{name: "3 is away", from: nodes(1, 2, 3), to: nodes(1, 2, 4), away: nodes(3), oneByOne: true, noSnapshots: true},
		{name: "4 replaces the leader", from: nodes(1, 2, 3), to: nodes(2, 3, 4), noSnapshots: true},
		{name: "one voter becomes three", from: nodes(1), to: nodes(1, 2, 3), noSnapshots: true},
		{name: "three voters become one", from: nodes(1, 2, 3), to: nodes(1), noSnapshots: true},
	}
	// A split is named by the side without node 1. The first leaves an old and a new majority that share no member.
	splits := []nodeSet{nodes(2, 3), nodes(), nodes(2), nodes(3), nodes(4), nodes(2, 4), nodes(3, 4), nodes(2, 3, 4)}
	splits = sizetest.Pick(splits[:1], splits)
	for _, plan := range sizetest.Pick(plans[:2], plans) {
		t.Run(plan.name+"/after each message", func(t *testing.T) {
			for _, everyone := range sizetest.Pick([]bool{false}, []bool{false, true}) {
				tried := sweepPowerCuts(t, plan, splits, func(n int) powerCut { return powerCut{message: n + 1, everyone: everyone} })
				if t.Logf("%d power cuts", tried); tried == 0 {
					t.Error("the power was never cut")
				}
			}
		})
		// A member can also lose power after it has stored entries, and before it saves the commit index. The others
		// then commit those entries without it.
		t.Run(plan.name+"/after each disk operation", func(t *testing.T) {
			tried := 0
			for _, node := range sizetest.Pick([]int{2}, []int{1, 2, 3, 4}) {
				tried += sweepPowerCuts(t, plan, splits, func(n int) powerCut {
					return powerCut{node: node, operations: n, down: roundsPerTick}
				})
			}
			if t.Logf("%d power cuts", tried); tried == 0 {
				t.Error("the power was never cut")
			}
		})
	}
}

// Once a change is answered, the operator may destroy the former voters.
func TestChange_IsDurableWhenItIsAnswered(t *testing.T) {
	r := newChangeRig(t, changePlan{from: nodes(1, 2, 3), to: nodes(1), noSnapshots: true})
	if !r.runUntil(r.pursueChange) {
		t.Fatalf("the change does not end: %v", r.err)
	}
	first := r.members[0]
	r.cut = &powerCut{side: nodes(1)}
	r.cutPower(first)
	if r.step(); !r.runUntil(func() bool { return first.core.tip != nil }) {
		t.Errorf("the only voter does not lead after a power cut; it has the members %+v: %v", first.core.store.membership.members, r.err)
	}
}

// The library drops the entry that ends a joint configuration while the leadership is being transferred.
func TestChange_EndsAfterAFailedTransferOfTheLeadership(t *testing.T) {
	r := newChangeRig(t, replacement)
	leader, third := r.members[0].core, r.members[2]
	isJointProposed := func() bool {
		r.pursueChange()
		return leader.confAt != 0 && len(leader.store.membership.members) == changeNodes
	}
	if !r.runUntil(isJointProposed) {
		t.Fatalf("the joint configuration is not proposed: %v", r.err)
	}
	r.side = nodes(3)
	if !leader.resign([]member{third.member()}) {
		t.Fatal("the transfer does not begin")
	}
	if !r.runUntil(func() bool { return r.pursueChange() && leader.tip != nil }) {
		t.Errorf("the leader does not decide again; it has the members %+v: %v", leader.store.membership.members, r.err)
	}
}
