package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/lifecycle/founding"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// votersWait bounds how long newcomers may take to catch up before the next try.
	votersWait = 30 * time.Second
	// voterGone is how long a voter may be away before another one gets its vote. A
	// restart, also one with a look at the hardware, takes less.
	voterGone = 5 * time.Minute
)

// runVoters looks after the voters of the quorum. It may wait for a newcomer, which the
// rest of the upkeep must not.
func (l *Lifecycle) runVoters(ctx context.Context) {
	for l.pauseAsController(ctx, upkeepEvery) {
		image := l.o.Quorum.Image()
		if l.leadsSeveral(image) {
			l.changeVoters(ctx, image)
		}
	}
}

// changeVoters brings the voters of the quorum to what they should be.
func (l *Lifecycle) changeVoters(ctx context.Context, image *meta.Image) {
	d := l.o.Quorum.Describe()
	have := d.Voters
	now := l.o.Env.Clock.Now()
	gone := func(id kafka.BrokerID) bool {
		var unheard time.Duration
		l.sessions.with(func(s *Sessions) { unheard = s.Unheard(id, now) })
		limit := cmp.Or(l.o.VoterGone, voterGone)
		return unheard > limit && now.Sub(l.o.Quorum.Heard(id)) > limit
	}
	var want []quorum.Voter
	// The names come from the metadata itself: the settings of this broker may be behind it.
	if named := config.Voters(image.Config(meta.ClusterResource())); len(named) > 0 {
		want = namedVoters(have, image, named)
	} else {
		want = NextVoters(have, image, gone)
	}
	same := slices.EqualFunc(have, want, func(x quorum.Replica, y quorum.Voter) bool { return x.Node == y.Node && x.Directory == y.Directory })
	if same && len(d.Observers) == 0 { // nobody is left from a change that was given up
		return
	}
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, votersWait)
	defer cancel()
	if err := l.o.Quorum.ChangeVoters(ctx, want); err != nil {
		var moved *quorum.NotLeaderError // this node has no vote in the end: another one goes on
		if !errors.Is(err, quorum.ErrChanging) && !errors.As(err, &moved) {
			l.o.Log.Warn("the voters of the metadata quorum could not be changed", "voters", want, "error", err)
		}
		return
	}
	l.o.Log.Info("the voters of the metadata quorum have changed", "voters", want)
}

// current is a voter with the directory that its broker has now.
func current(v quorum.Replica, image *meta.Image) quorum.Voter {
	if b := image.Broker(v.Node); b != nil && !b.Fenced && !b.HasDirectory(v.Directory) {
		return quorum.Voter{Node: v.Node, Directory: b.Directories[0]}
	}
	return quorum.Voter{Node: v.Node, Directory: v.Directory}
}

// namedVoters are those that the operator has named, in the order of their ids, once all
// of them are there; until then those that there are.
func namedVoters(have []quorum.Replica, image *meta.Image, named []kafka.BrokerID) []quorum.Voter {
	var want, as []quorum.Voter
	for _, v := range have {
		as = append(as, current(v, image))
	}
	for _, id := range named {
		at := slices.IndexFunc(as, func(v quorum.Voter) bool { return v.Node == id })
		b := image.Broker(id)
		switch {
		case at >= 0:
			want = append(want, as[at])
		case b != nil && !b.Fenced && b.Role.MayVote():
			want = append(want, quorum.Voter{Node: id, Directory: b.Directories[0]})
		default:
			return as
		}
	}
	slices.SortFunc(want, func(a, b quorum.Voter) int { return cmp.Compare(a.Node, b.Node) })
	return want
}

// NextVoters chooses the voters among those that there are and the live members.
func NextVoters(have []quorum.Replica, image *meta.Image, gone func(kafka.BrokerID) bool) (want []quorum.Voter) {
	var all []founding.Candidate
	for _, v := range have {
		at, b := current(v, image), image.Broker(v.Node)
		c := founding.Candidate{Voter: founding.Voter{Broker: at.Node, Directory: at.Directory}, Votes: true, Away: b == nil || b.Fenced}
		if b != nil {
			c.Rack, c.Role = b.Rack, b.Role
		}
		c.Gone = b == nil || c.Away && gone(v.Node) // founders are registered from the start: it was removed
		c.Gone = c.Gone || isLeaving(image, v.Node)
		all = append(all, c)
	}
	for _, b := range image.Brokers() {
		votes := slices.ContainsFunc(have, func(v quorum.Replica) bool { return v.Node == b.ID })
		if b.IsLive() && b.Role.MayVote() && !votes && !isLeaving(image, b.ID) {
			all = append(all, founding.Candidate{Voter: founding.Voter{Broker: b.ID, Directory: b.Directories[0]}, Role: b.Role, Rack: b.Rack})
		}
	}
	for _, v := range founding.ChooseVoters(all, seats(have, image)) {
		want = append(want, quorum.Voter{Node: v.Broker, Directory: v.Directory})
	}
	return want
}

func isLeaving(image *meta.Image, id kafka.BrokerID) bool {
	return image.DepartureOf(id).Stage == meta.Leaving
}

// seats is how many votes there stay. Three do so even if one of their members is gone, but for a decommission that leaves
// fewer members than that: it could never end. One that is only down counts, and the vote waits for it.
func seats(have []quorum.Replica, image *meta.Image) int {
	staying := slices.DeleteFunc(image.Brokers(), func(b *meta.Broker) bool { return !b.Role.MayVote() || isLeaving(image, b.ID) })
	if len(staying) < 3 && slices.ContainsFunc(have, func(v quorum.Replica) bool { return isLeaving(image, v.Node) }) {
		return 1
	}
	return len(have)
}
