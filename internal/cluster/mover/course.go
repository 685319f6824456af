package mover

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/planner"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// purgeRest is the time between two purges for room: some file systems show freed space late.
const purgeRest = 2 * time.Second

// Course is what a controller remembers from one look to the next. The zero one is that of a new controller. It does no I/O,
// so that the seeded world can drive it.
type Course struct {
	fenced  map[kafka.BrokerID]time.Time // since when
	arrived map[planner.Replica]bool
	watch   planner.Watch
	// plan is what is left of the last one, and serves until planEnds; nil: there is none.
	plan     *planner.Plan
	planEnds time.Time
	// purged is the metadata offset of the last purge, and purgedAt its time.
	purged   kafka.Offset
	purgedAt time.Time
}

// Sight is what one look has seen.
type Sight struct {
	planner.Input
	Now time.Time
	// Time is that of the cluster; 0: it is not known.
	Time   kafka.Timestamp
	Voters []kafka.BrokerID
}

// Watch notes which brokers are down, and returns the planner's input without disks.
func (c *Course) Watch(image *meta.Image, settings config.Growth, now time.Time) planner.Input {
	fenced, down := map[kafka.BrokerID]time.Time{}, map[kafka.BrokerID]time.Duration{}
	for _, b := range image.Hosts() {
		if !b.Fenced {
			continue
		}
		since, known := c.fenced[b.ID]
		if !known {
			since = now
		}
		fenced[b.ID], down[b.ID] = since, now.Sub(since)
	}
	c.fenced = fenced
	if !image.IsBalancing() {
		c.arrived = nil
	}
	return planner.Input{Image: image, Settings: settings, Down: down, Arrived: c.arrived, Stalls: c.watch.Stalls()}
}

// Commands are what is to be done now, in this order.
func (c *Course) Commands(s Sight) []controller.Command { return c.commands(s, planOf(s.Input)) }

// planOf is nil where nothing is to move.
func planOf(in planner.Input) *planner.Plan {
	if in.Image.FeatureLevel() < meta.LevelMoves || !planner.HasWork(in) {
		return nil
	}
	return planner.Make(in)
}

func (c *Course) commands(s Sight, plan *planner.Plan) (list []controller.Command) {
	c.watch = c.watch.After(plan, s.Now)
	c.plan, c.planEnds = plan, s.Now.Add(planLife(s.Image))
	var cramped map[kafka.BrokerID]int64
	if plan != nil {
		list, cramped = moves(s.Image, plan), plan.Cramped
	}
	return slices.Concat(list, removals(s), c.purges(s, cramped), endsOfHolds(s))
}

// planLife grows with what a plan costs. It is how late sizes and stalls are noticed.
func planLife(image *meta.Image) time.Duration {
	return min(max(time.Duration(image.PartitionCount())*time.Millisecond, lookEvery), time.Minute)
}

func (c *Course) hasPlan(now time.Time) bool { return c.plan != nil && now.Before(c.planEnds) }

// resume returns the next step of the last plan, or nil if a new one is needed. The sight needs no sizes of replicas.
func (c *Course) resume(s Sight) (*planner.Plan, []controller.Command) {
	for _, d := range s.Disks {
		if s.Image.DeletedVolume().Topics > 0 && d.MayPurge(s.Settings) {
			return nil, nil
		}
	}
	if c.plan = c.plan.Resume(s.Input); c.plan == nil {
		return nil, nil
	}
	return c.plan, moves(s.Image, c.plan)
}

func moves(image *meta.Image, plan *planner.Plan) []controller.Command {
	if image.IsBalancing() && plan.IsBalanced() {
		return []controller.Command{controller.SetBalancing{}}
	}
	var start controller.StartMoves
	for _, m := range plan.Next() {
		start.Moves = append(start.Moves,
			controller.Move{Of: m.ID(), Epoch: m.Partition.PartitionEpoch, To: m.To, Cause: m.Cause, Narrowed: m.Narrowed})
	}
	if len(start.Moves) == 0 {
		return nil
	}
	return []controller.Command{start}
}

// removals end the decommission of brokers that are empty, have no vote, and have stopped.
func removals(s Sight) (list []controller.Command) {
	for d := range s.Image.Departures() {
		b := s.Image.Broker(d.Broker)
		if d.Stage == meta.Leaving && b != nil && b.Fenced && s.Image.ShareOf(b.ID).Replicas == 0 && !slices.Contains(s.Voters, b.ID) {
			list = append(list, controller.UnregisterBroker{Broker: b.ID, IfLeaving: true})
		}
	}
	return list
}

func (c *Course) purges(s Sight, cramped map[kafka.BrokerID]int64) []controller.Command {
	if s.Image.DeletedVolume().Topics == 0 || policy.Pauses(s.Image.Config(meta.ClusterResource())) {
		return nil
	}
	var purge planner.Purge
	if s.Time != 0 {
		purge = planner.Expired(s.Image, s.Time)
	}
	if len(purge.Topics) == 0 && s.Now.Sub(c.purgedAt) >= purgeRest {
		purge = planner.Crowding(s.Input, cramped, c.purged)
	}
	if len(purge.Topics) == 0 {
		return nil
	}
	command := controller.PurgeTopics{Reason: purge.Reason, UnlessPaused: true}
	for _, t := range purge.Topics[:min(len(purge.Topics), purgesAtOnce)] {
		command.Topics = append(command.Topics, controller.DeletedTopic{ID: t.ID, At: t.Deleted.At})
	}
	return []controller.Command{command}
}

// purgesAtOnce bounds one entry of the metadata log.
const purgesAtOnce = 1000

func endsOfHolds(s Sight) []controller.Command {
	for t := range s.Image.Held() {
		if t.Deleted == nil && t.HeldUntil <= s.Time {
			return []controller.Command{controller.EndHolds{At: s.Time}}
		}
	}
	return nil
}

// Done takes the reply to one of the commands for a sight.
func (c *Course) Done(s Sight, command controller.Command, reply controller.Reply) {
	switch command := command.(type) {
	case controller.PurgeTopics:
		c.purged, c.purgedAt = reply.Offset, s.Now
	case controller.StartMoves:
		for i, m := range command.Moves {
			if m.Cause == meta.MoveBalance && reply.Partitions[i].Code == kafka.ErrNone {
				c.noteArrivals(s.Image, m)
			}
		}
	}
}

func (c *Course) noteArrivals(image *meta.Image, m controller.Move) {
	if c.arrived == nil {
		c.arrived = map[planner.Replica]bool{}
	}
	p, _ := image.Partition(m.Of) // the move was planned with this image
	for _, id := range m.To {
		if !p.HasReplica(id) {
			c.arrived[planner.Replica{Of: m.Of, Broker: id}] = true
		}
	}
}
