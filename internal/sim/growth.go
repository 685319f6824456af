package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// growing is the kind of "fault" that has brokers come and go, and the topic be deleted and undeleted. No seed chooses it.
const growing = "growth"

// notGrowing is left out there: other kinds of worlds, what counts on every broker staying, and a full disk, which purges.
var notGrowing = []string{compacting, operating, transacting, minorityAway, shortCut, absentFounder, "bit rot", "unreadable sector",
	"full disk"}

// What happens there.
const (
	drained        = "drain"
	decommissioned = "decommission"
	takenBack      = "drain taken back"
	balanced       = "balance"
	diedForGood    = "death for good"
	newMachine     = "new machine"
	deletedTopic   = "deleted topic"
	reusedName     = "reused name"
	undeleted      = "undelete"
)

const (
	replaceAfter = "1200" // milliseconds: longer than most downtimes
	moveRate     = 200 << 10
	tendEvery    = 250 * time.Millisecond
	// lateMax is longer than any command is under way.
	lateMax = 2 * time.Second
)

// shapeGrowth gives a world brokers to spare, and time.
func shapeGrowth(p *plan) {
	p.nodes, p.partitions, p.pageCache = 5, p.partitions+1, false
	p.producers, p.writeEvery = p.partitions, 3*p.writeEvery
	p.minISR, p.minISRLeast = max(p.minISR, 2), 2 // a disk goes for good
}

// growth is the operator of such a world.
type growth struct {
	w    *World
	dead *node // whose machine is gone for good; nil: none
}

func armGrowth(w *World) *growth {
	g := &growth{w: w}
	w.count(growing)
	w.after(time.Second, g.act)
	w.after(time.Second, g.tend)
	return g
}

// growthFile is that of all brokers.
func growthFile(w *World) *config.Broker {
	file, _, err := config.Load(config.Sources{File: []config.Setting{{Key: config.ReplaceAfterKey, Value: replaceAfter}}})
	if err != nil {
		w.find("the brokers' file is refused: %v", err)
	}
	return file
}

// order gives a command through any broker. Whether it has its effect shows in the metadata.
func (g *growth) order(kind string, command controller.Command) {
	if n := g.w.someNode(); n != nil {
		g.w.note("%s: %+v", kind, command)
		n.after(0, func() {
			n.submit(command, func(r controller.Reply, err error) {
				if g.w.note("%s: %+v %v", kind, r.Topics, err); err == nil && (len(r.Topics) == 0 || r.Topics[0].Code == kafka.ErrNone) {
					g.w.count(kind)
				}
			})
		})
	}
}

func (g *growth) mark(kind string, stage meta.Stage, id kafka.BrokerID) {
	g.order(kind, controller.MarkBrokers{Brokers: []kafka.BrokerID{id}, Stage: stage})
}

func (g *growth) act() {
	w := g.w
	if w.healing {
		return
	}
	w.after(w.upTo(2*actionEvery), g.act)
	topic, n := w.check.newest.TopicByID(w.load.topic), w.nodes[w.r.IntN(len(w.nodes))]
	if topic == nil {
		return
	}
	switch draw := w.r.IntN(12); {
	case topic.Deleted != nil && draw < 3:
		g.order(reusedName, controller.CreateTopics{Topics: []controller.NewTopic{{Name: topicName, Partitions: w.plan.partitions,
			ReplicationFactor: w.plan.replication}}})
	case topic.Deleted != nil && draw < 7:
		g.undelete([]string{topicName, "restored"}[w.r.IntN(2)])
	case draw < 2:
		g.order(deletedTopic, controller.DeleteTopics{Topics: []controller.TopicRef{{ID: topic.ID}}})
	case draw < 4:
		g.mark(drained, meta.Draining, n.id)
	case draw < 5:
		g.mark(decommissioned, meta.Leaving, n.id)
	case draw < 8:
		g.takeBack()
	case draw < 10:
		g.order(balanced, controller.SetBalancing{On: !w.chance(4)})
	default:
		g.destroy(n)
	}
}

// undelete first frees the name. The topic that has it counts as deleted long ago, so the controller purges it.
func (g *growth) undelete(name string) {
	if other := g.w.check.newest.TopicByName(name); other != nil && other.ID != g.w.load.topic {
		g.order("name freed", controller.DeleteTopics{Topics: []controller.TopicRef{{ID: other.ID}}, At: 1})
		return
	}
	g.order(undeleted, controller.UndeleteTopic{ID: g.w.load.topic, Name: name, Force: true})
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

// calm wants, once the faults have ended, every drain, decommission, replacement and balance to end, and the topic back.
func (g *growth) calm() {
	w := g.w
	next, lacking := w.now+lateMax, "commands are under way"
	w.await("STUCK: the cluster does not finish its moves", func() string {
		if w.now >= next {
			next, lacking = w.now+commandLimit, g.unfinished()
		}
		return lacking
	})
}

// unfinished says what is, and does what an operator has to do about it.
func (g *growth) unfinished() string {
	w, image := g.w, g.w.check.newest
	if t := image.TopicByID(w.load.topic); t != nil && t.Deleted != nil {
		g.undelete(topicName)
		return "the topic is deleted"
	}
	if g.dead != nil {
		if len(g.marked())+1 > len(w.nodes)-w.plan.replication {
			g.takeBack()
		}
		if slices.ContainsFunc(partitionsOf(image), func(p meta.Partition) bool { return p.IsReassigning() && p.Move == meta.NoMove }) {
			g.order(cancelled, controller.CancelReassignments{}) // its target may be the dead broker
		}
		return "the dead broker " + g.dead.String() + " is not replaced:\n" + image.String()
	}
	for _, n := range w.nodes {
		stage := image.DepartureOf(n.id).Stage
		if image.Broker(n.id) == nil || stage == meta.Leaving || stage == meta.Draining && image.ShareOf(n.id).Replicas > 0 {
			return n.String() + " has not left, or is not back:\n" + image.String()
		}
	}
	return unless(!image.IsBalancing() && image.DeletedVolume().Topics == 0, "a balance or a purge has not ended:\n"+image.String())
}

// applied is told of the newest metadata, and of that before it.
func (g *growth) applied(before, image *meta.Image) {
	if id := g.w.load.topic; before.TopicByID(id) != nil && image.TopicByID(id) == nil {
		g.w.find("LOST: the topic is purged before its time")
	}
	for _, b := range image.Brokers() {
		if slices.ContainsFunc(image.DepartureOf(b.ID).Retired, b.HasDirectory) {
			g.w.find("broker %d is registered with a directory that was decommissioned", b.ID)
		}
	}
	for _, p := range partitionsOf(image) {
		old, ok := before.Partition(kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index})
		if ok && old.Move != meta.NoMove && !p.IsReassigning() && slices.Equal(p.Replicas, old.Target()) {
			g.w.count("moved: " + old.Move.String())
		}
	}
}
