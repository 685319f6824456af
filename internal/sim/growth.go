package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// growing is the feature that has brokers come and go.
const growing = "growth"

// What happens there.
const (
	drained        = "drain"
	decommissioned = "decommission"
	takenBack      = "drain taken back"
	balanced       = "balance"
	diedForGood    = "death for good"
	newMachine     = "new machine"
)

const (
	replaceAfter = "1200" // milliseconds: longer than most downtimes
	moveRate     = 200 << 10
	tendEvery    = 250 * time.Millisecond
	// lateMax is longer than any command is under way.
	lateMax = 2 * time.Second
)

// shapeGrowth gives a world brokers to spare, and time.
func shapeGrowth(w *World, p *plan) {
	p.growing = true
	p.nodes, p.partitions = 5, max(p.partitions, 2)
	p.producers = p.partitions
	p.makeRoom()
	spareCopy(w, p)
}

// growth is the operator of such a world.
type growth struct {
	w    *World
	dead *node // whose machine is gone for good; nil: none
	// hasRemoved: a broker was told to leave, or has died for good.
	hasRemoved bool
}

func armGrowth(w *World) {
	g := &growth{w: w}
	w.count(growing)
	w.after(time.Second, g.act)
	w.after(time.Second, g.tend)
	w.growth = g
}

// order gives a command through any broker. Whether it has its effect shows in the metadata.
func (w *World) order(kind string, command controller.Command) {
	if n := w.someNode(); n != nil {
		w.note("%s: %+v", kind, command)
		n.after(0, func() {
			n.submit(command, func(r controller.Reply, err error) {
				if w.note("%s: %+v %v", kind, r.Topics, err); err == nil && (len(r.Topics) == 0 || r.Topics[0].Code == kafka.ErrNone) {
					w.count(kind)
				}
			})
		})
	}
}

func (g *growth) mark(kind string, stage meta.Stage, id kafka.BrokerID) {
	g.w.order(kind, controller.MarkBrokers{Brokers: []kafka.BrokerID{id}, Stage: stage})
}

func (g *growth) act() {
	w := g.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*actionEvery), g.act)
	topic, n := w.check.newest.TopicByID(w.load.topic), w.nodes[w.r.IntN(len(w.nodes))]
	if topic == nil || !w.load.hasTopics() {
		return
	}
	switch draw := w.r.IntN(12); {
	case draw < 2:
	case draw < 4:
		g.mark(drained, meta.Draining, n.id)
	case draw < 5:
		g.hasRemoved = true
		g.mark(decommissioned, meta.Leaving, n.id)
	case draw < 8:
		g.takeBack()
	case draw < 10:
		g.w.order(balanced, controller.SetBalancing{On: !w.chance(4)})
	default:
		g.destroy(n)
	}
}

// marked are the brokers that are to be emptied, and still have their machines.
func (g *growth) marked() []*node {
	return slices.DeleteFunc(slices.Clone(g.w.nodes), func(n *node) bool {
		return n == g.dead || g.w.check.newest.DepartureOf(n.id).Stage == meta.Staying
	})
}

func (g *growth) takeBack() {
	if marked := g.marked(); len(marked) > 0 {
		g.mark(takenBack, meta.Staying, marked[g.w.r.IntN(len(marked))].id)
	}
}

// destroy takes a machine away for good, where the others have everything.
func (g *growth) destroy(n *node) {
	if !g.w.isWhole() {
		return
	}
	g.w.happened(diedForGood, "%s", n)
	g.exchangeDisk(n)
	g.hasRemoved = true
	g.dead, n.away = n, true
}

func (g *growth) exchangeDisk(n *node) {
	epoch := n.epoch
	n.die(death{kind: processEnd, back: -1})
	n.disk, n.wiped = vfs.NewMem(g.w.r.Uint64()), true
	g.w.check.wiped(n, epoch)
}

// tend stops a decommissioned broker when it may go, and gives the id of one that is gone to a new machine. Until then its
// supervisor starts it again on the old directory.
func (g *growth) tend() {
	w, image := g.w, g.w.check.newest
	w.after(w.about(tendEvery), g.tend)
	for _, n := range w.nodes {
		b := image.Broker(n.id)
		switch stage := image.DepartureOf(n.id).Stage; {
		case image.ShareOf(n.id).Replicas > 0:
		case n == g.dead && (b == nil || b.Fenced && stage != meta.Leaving):
			w.happened(newMachine, "%s, for a dead one", n)
			g.dead, n.away = nil, false
			n.rise(w.upTo(time.Second))
		case n.isDown():
		case b == nil && slices.Contains(image.DepartureOf(n.id).Retired, n.dir.Identity().DirectoryID) && w.chance(3):
			w.happened(newMachine, "%s, for a decommissioned one", n)
			g.exchangeDisk(n)
			n.rise(w.upTo(time.Second))
		case b == nil && n.epoch >= 0: // it was removed while it was cut off, and its process ends
			n.die(death{kind: processEnd, back: w.plan.downtime(w)})
		case stage == meta.Leaving && !g.mayVote(n):
			w.note("%s is decommissioned, and is stopped", n)
			n.die(death{kind: processEnd, back: 2 * sessionTimeout})
		}
	}
}

// mayVote is false once a controller says that the broker has no vote.
func (g *growth) mayVote(n *node) bool {
	return !slices.ContainsFunc(g.w.nodes, func(boss *node) bool {
		return !boss.isDown() && boss.quorum.Decides() &&
			!slices.ContainsFunc(boss.quorum.Describe().Voters, func(v quorum.Replica) bool { return v.Node == n.id })
	})
}

// unfinished says what is, and does what an operator has to do about it.
func (g *growth) unfinished() string {
	if g == nil {
		return ""
	}
	w, image := g.w, g.w.check.newest
	if slices.ContainsFunc(g.marked(), g.isLastOfRack) { // a drain gives no rack up
		g.takeBack()
	}
	if g.dead != nil {
		if len(g.marked())+1 > len(w.nodes)-3 { // internal topics have three replicas
			g.takeBack()
		}
		g.endOwnMoves()
		return "the dead broker " + g.dead.String() + " is not replaced:\n" + image.String()
	}
	for _, n := range w.nodes {
		stage := image.DepartureOf(n.id).Stage
		if image.Broker(n.id) == nil || stage == meta.Leaving || stage == meta.Draining && image.ShareOf(n.id).Replicas > 0 {
			return n.String() + " has not left, or is not back:\n" + image.String()
		}
	}
	return unless(!image.IsBalancing(), "a balance has not ended:\n"+image.String())
}

// endOwnMoves ends those that the operator has begun, whose target may have the dead broker. The controller refuses to cancel
// one whose new replica is needed for min ISR: that gets the replicas in sync as its target.
func (g *growth) endOwnMoves() {
	image := g.w.check.newest
	for _, p := range partitionsOf(image) {
		if !p.IsReassigning() || p.Move != meta.NoMove {
			continue
		}
		move := controller.Reassignment{Topic: image.TopicByID(p.TopicID).Name, Partition: p.Index}
		if len(p.ISR) >= p.TargetReplicas {
			move.Replicas = p.ISR[:p.TargetReplicas]
		}
		g.w.order(cancelled, controller.AlterReassignments{Reassignments: []controller.Reassignment{move}})
	}
}

func (g *growth) isLastOfRack(n *node) bool {
	w := g.w
	return !slices.ContainsFunc(w.nodes, func(m *node) bool {
		return w.plan.rackOf(m.id) == w.plan.rackOf(n.id) && w.check.newest.DepartureOf(m.id).Stage == meta.Staying
	})
}

// applied is told of the newest metadata.
func (g *growth) applied(image *meta.Image) {
	for _, b := range image.Brokers() {
		if slices.ContainsFunc(image.DepartureOf(b.ID).Retired, b.HasDirectory) {
			g.w.find("broker %d is registered with a directory that was decommissioned", b.ID)
		}
	}
}
