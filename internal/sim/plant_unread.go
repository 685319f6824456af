package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/unread"
	"holdfast/internal/storage/datadir"
)

// misreading is how a process with a planted fault errs about the groups that its topic names.
type misreading struct {
	highest map[seat]unread.Position
	// answered is the metadata by which a coordinator has answered last; nil: it has not.
	answered *meta.Image
}

// image is the metadata in which the coordinators are looked up.
func (x *misreading) image(n *node) *meta.Image {
	if x.answered == nil || !n.w.plant.askDeposed {
		x.answered = n.quorum.Image()
	}
	return x.answered
}

// positions are what a leader makes of the answers.
func (x *misreading) positions(r *replica, answers []unread.Position) []unread.Position {
	list, planted := slices.Clone(answers), &r.n.w.plant
	for i, p := range list {
		if p.Standing == unread.Silent {
			x.answered = nil
		}
		switch {
		case planted.doubtReleases && p.Standing != unread.Committed:
			list[i] = unread.Position{Group: p.Group, Standing: unread.Committed, Offset: r.l.End(), Epoch: kafka.NoLeaderEpoch}
		case planted.rememberOffset:
			list[i] = x.remember(seat{p.Group, r.id.Partition}, p)
		}
	}
	return list
}

func (x *misreading) remember(at seat, p unread.Position) unread.Position {
	if x.highest == nil {
		x.highest = map[seat]unread.Position{}
	}
	if p.Offset >= x.highest[at].Offset {
		x.highest[at] = p
	}
	return x.highest[at]
}

// room is the disk as topics that name groups see it.
func (n *node) room() datadir.Room {
	if n.w.plant.noRoomForCommits {
		return halfReserve{n.dir}
	}
	return n.dir
}

// halfReserve has such topics take writes for as long as any other does.
type halfReserve struct{ datadir.Room }

// Wanted implements datadir.Room.
func (r halfReserve) Wanted() int64 { return r.Room.Wanted() / 2 }

// slowToHear makes worlds in which a deposed coordinator goes on for a while, and much is due meanwhile.
func slowToHear(p *plan) {
	hectic(p)
	p.keeper, p.reconcileMax, p.segmentBytes = 0, 600*time.Millisecond, 2<<10
}
