package sim

import (
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/unread"
	"holdfast/internal/storage/datadir"
)

// misreading is how a process with a planted fault errs about the groups that its topic names.
type misreading struct {
	highest map[seat]unread.Position
	// known is the metadata in which it has found a coordinator that has not refused since; nil: there is none.
	known *meta.Image
	// said are its last responses as a coordinator, by request.
	said map[string]*wire.FindPositionsResponse
}

// image is the metadata in which the coordinators are looked up.
func (x *misreading) image(n *node) *meta.Image {
	if x.known == nil || !n.w.plant.askDeposed {
		return n.quorum.Image()
	}
	return x.known
}

// heard takes the response of a coordinator that was found in an image.
func (x *misreading) heard(image *meta.Image, response *wire.FindPositionsResponse) {
	if x.known = image; isRefusal(response) {
		x.known = nil
	}
}

// response is what a coordinator sends. In peace a deposed one refuses at last, or the world would find only that nothing goes.
func (x *misreading) response(w *World, q *wire.FindPositionsRequest, honest *wire.FindPositionsResponse) *wire.FindPositionsResponse {
	if !w.plant.askDeposed || w.healing {
		return honest
	}
	if x.said == nil {
		x.said = map[string]*wire.FindPositionsResponse{}
	}
	key := fmt.Sprint(q)
	if x.said[key] == nil || !isRefusal(honest) {
		x.said[key] = honest
	}
	return x.said[key]
}

func isRefusal(response *wire.FindPositionsResponse) bool {
	return kafka.ErrorCode(response.Groups[0].ErrorCode) == kafka.ErrNotCoordinator
}

// positions are what a leader makes of the answers.
func (x *misreading) positions(r *replica, answers []unread.Position) []unread.Position {
	list, planted := slices.Clone(answers), &r.n.w.plant
	for i, p := range list {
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

// muchDue has nearly every pass of retention find a segment.
func muchDue(p *plan) {
	p.keeper, p.partitions, p.producers, p.batchRecords, p.writeEvery = 0, 2, 2, 30, 100*time.Millisecond
}
