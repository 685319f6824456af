package sim

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/mover"
	"holdfast/internal/cluster/planner"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// moveEvery is how often a controller plans.
const moveEvery = 150 * time.Millisecond

// moving is what a process has for the planner's moves, in a world of growth. Package mover decides.
type moving struct {
	n      *node
	course mover.Course
}

func beginMoving(n *node) {
	n.pace = partition.NewPace(n.w.clock, func() int64 { return moveRate })
	m := &moving{n: n}
	n.every(moveEvery, m.look)
}

func (m *moving) look() {
	n := m.n
	if !n.quorum.Decides() {
		m.course = mover.Course{}
		return
	}
	now := n.w.moment()
	s := mover.Sight{Input: m.course.Watch(n.quorum.Image(), n.file.Growth, now), Now: now, Time: kafka.Timestamp(now.UnixMilli())}
	s.Disks = map[kafka.BrokerID]*planner.Disk{}
	for _, other := range n.w.nodes {
		if !other.isDown() && other.pausedUntil <= n.w.now && !n.w.isCut(n, other) && !n.w.isCut(other, n) {
			s.Disks[other.id] = diskOf(other)
		}
	}
	for _, v := range n.quorum.Describe().Voters {
		s.Voters = append(s.Voters, v.Node)
	}
	for _, command := range m.course.Commands(s) {
		n.note(n.quorum.Submit(command, func(reply controller.Reply, err error) {
			if n.w.note("%s plans %T%+v: %v", n, command, command, err); err == nil {
				m.course.Done(s, command, reply)
			}
		}))
	}
}

// diskOf has sizes and no limit.
func diskOf(n *node) *planner.Disk {
	d := &planner.Disk{Applied: n.applied}
	for _, r := range n.order {
		d.Topics = append(d.Topics,
			planner.TopicSizes{ID: r.id.TopicID, Partitions: []kafka.PartitionIndex{r.id.Partition}, Bytes: []int64{r.l.Size()}})
	}
	return d
}

// followVoters gives the votes to those who should have them.
func followVoters(n *node, image *meta.Image) {
	d := n.quorum.Describe()
	want := lifecycle.NextVoters(d.Voters, image, func(kafka.BrokerID) bool { return false })
	isSame := func(x quorum.Replica, y quorum.Voter) bool { return x.Node == y.Node && x.Directory == y.Directory }
	if !slices.EqualFunc(d.Voters, want, isSame) || len(d.Observers) > 0 {
		ctx, giveUp := context.WithCancel(n.w.context)
		n.after(2*sessionTimeout, giveUp) // a newcomer may be dead
		n.note(n.quorum.ChangeVoters(ctx, want))
	}
}

// dropPurged ends the replicas of topics that the metadata does not have any more.
func dropPurged(n *node, image *meta.Image) {
	for _, r := range slices.Clone(n.order) {
		if image.TopicByID(r.id.TopicID) == nil {
			n.drop(r, r.p.Topic())
		}
	}
}

// dirOf is where a broker keeps a topic.
func dirOf(n *node, t *meta.Topic) string {
	if n.w.plant.dirByName {
		return t.PlainName()
	}
	return t.Dir()
}

// forgetDeleted decides, and leaves the partitions of deleted topics as they are when a broker registers.
func forgetDeleted(image *meta.Image, in controller.Inputs, command controller.Command) ([]meta.Record, controller.Reply, error) {
	records, reply, err := controller.Decide(image, in, command)
	if _, registers := command.(controller.RegisterBroker); !registers {
		return records, reply, err
	}
	return slices.DeleteFunc(records, func(r meta.Record) bool {
		c, is := r.(*meta.PartitionChange)
		return is && image.TopicByID(c.TopicID).Deleted != nil
	}), reply, err
}
