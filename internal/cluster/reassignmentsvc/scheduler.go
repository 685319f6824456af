package reassignmentsvc

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// purgeInterval is the minimum time between two purges that are meant to free disk space, because some file systems
// report freed space late.
const purgeInterval = 2 * time.Second

// Scheduler turns views of the cluster into controller commands, and holds the state that is kept between planning
// passes. The zero value is the state of a new controller. It does no I/O, so that the simulation can drive it.
type Scheduler struct {
	fencedSince map[kafka.BrokerID]time.Time // fencedSince holds when this controller first saw each fenced broker as fenced.
	arrived     map[reassignment.Replica]bool
	progress    reassignment.ProgressTracker
	// plan is the remainder of the last plan, or nil. It is reused until planExpiry.
	plan       *reassignment.Plan
	planExpiry time.Time
	// purgeOffset is the metadata offset of the last purge of deleted topics, and purgedAt is its time.
	purgeOffset kafka.Offset
	purgedAt    time.Time
	// completeFigures holds the last traffic figures that were complete, or nil.
	completeFigures *datedFigures
	// balanceTraffic points to the traffic with which the running balance began. It is nil until the first plan.
	balanceTraffic *reassignment.Traffic
	// sawNoBalance is false as long as the running balance is one that an earlier controller began.
	sawNoBalance bool
	continuous   reassignment.Continuous
	decisions    []reassignment.LoggedDecision // decisions is sorted newest first.
}

// View is the state of the cluster as observed by one planning pass.
type View struct {
	reassignment.Input
	Now time.Time
	// Time is the cluster time (the median of the brokers' clocks), or 0 if it is unknown.
	Time   kafka.Timestamp
	Voters []kafka.BrokerID
}

// Observe records which brokers are down, and returns the planner's input without disk reports.
func (c *Scheduler) Observe(image *meta.Image, settings config.Growth, now time.Time) reassignment.Input {
	fenced, down := map[kafka.BrokerID]time.Time{}, map[kafka.BrokerID]time.Duration{}
	for _, b := range image.Hosts() {
		if !b.Fenced {
			continue
		}
		since, known := c.fencedSince[b.ID]
		if !known {
			since = now
		}
		fenced[b.ID], down[b.ID] = since, now.Sub(since)
	}
	c.fencedSince = fenced
	if !image.IsBalancing() {
		c.arrived, c.balanceTraffic, c.sawNoBalance = nil, nil, true
	}
	return reassignment.Input{Image: image, Settings: settings, Down: down, Arrived: c.arrived, Stalls: c.progress.Stalls(),
		Continuous: c.continuousInput(image, settings, now)}
}

// Commands makes a new plan and returns the commands to submit now, in order.
func (c *Scheduler) Commands(s View) []controller.Command { return c.commands(s, planOf(s.Input)) }

// planOf makes a reassignment plan. It returns nil if there is nothing to reassign.
func planOf(in reassignment.Input) *reassignment.Plan {
	if !reassignment.HasWork(in) {
		return nil
	}
	return reassignment.Make(in)
}

func (c *Scheduler) commands(s View, plan *reassignment.Plan) (list []controller.Command) {
	c.progress = c.progress.After(plan, s.Now)
	c.plan, c.planExpiry = plan, s.Now.Add(planTTL(s.Image))
	// A change of controller usually comes with a restart, after which the traffic is unknown for some minutes. A
	// balance that this controller has taken over must not ignore the traffic for all of its remaining hours.
	if plan != nil && s.Image.IsBalancing() && plan.WaitsFor == kafka.NoBroker && (s.Traffic != nil || c.sawNoBalance) {
		c.balanceTraffic = new(s.Traffic)
	}
	var cramped map[kafka.BrokerID]int64
	if plan != nil {
		list, cramped = moveCommands(s, plan), plan.SpaceNeeded
	}
	purges := c.purges(s, cramped)
	return slices.Concat(list, retainedCommands(s), unregisterCommands(s), emptyCommands(s), purges, c.releases(s, len(purges) > 0),
		endHoldCommands(s))
}

// planTTL returns how long a plan is reused. It grows with the partition count, as the cost of planning does.
// Changed partition sizes and stalled reassignments are noticed up to this late.
func planTTL(image *meta.Image) time.Duration {
	return min(max(time.Duration(image.PartitionCount())*time.Millisecond, planInterval), time.Minute)
}

func (c *Scheduler) hasPlan(now time.Time) bool { return c.plan != nil && now.Before(c.planExpiry) }

// resume returns the remainder of the last plan and the commands for its next step, or nil if a new plan is needed.
// The view does not have to include replica sizes.
func (c *Scheduler) resume(s View) (*reassignment.Plan, []controller.Command) {
	for _, d := range s.Disks {
		if s.Image.DeletedTotals().Topics > 0 && d.MayPurge(s.Settings) {
			return nil, nil
		}
	}
	if len(c.releases(s, false))+len(retainedCommands(s)) > 0 {
		return nil, nil
	}
	if c.plan = c.plan.Resume(s.Input); c.plan == nil {
		return nil, nil
	}
	return c.plan, slices.Concat(moveCommands(s, c.plan), emptyCommands(s))
}

func moveCommands(s View, plan *reassignment.Plan) []controller.Command {
	if s.Image.IsBalancing() && plan.IsBalanced() {
		return []controller.Command{controller.SetBalancing{}}
	}
	var start controller.StartReassignments
	for _, m := range plan.Next() {
		move := controller.PlannedReassignment{Of: m.ID(), Epoch: m.Partition.PartitionEpoch, To: m.To, Cause: m.Cause,
			Narrowed: m.Narrowed}
		if isContinuousMove(move) {
			move.Bytes, start.At = m.Bytes, kafka.Timestamp(s.Now.UnixMilli())
		}
		start.Moves = append(start.Moves, move)
	}
	if len(start.Moves) == 0 {
		return nil
	}
	return []controller.Command{start}
}

// isContinuousMove reports whether continuous balancing starts the reassignment, and does not cancel it.
func isContinuousMove(m controller.PlannedReassignment) bool {
	return m.Cause == meta.ReassignContinuous && m.To != nil
}

// retainedCommands returns the commands that record which leaving brokers have the files of removed replicas. The metadata
// must know that before a broker stops answering.
func retainedCommands(s View) (list []controller.Command) {
	for d := range s.Image.Departures() {
		if disk := s.Disks[d.Broker]; d.Stage == meta.Leaving && disk != nil && d.Retains != (disk.RetainedCount() > 0) {
			list = append(list, controller.NoteRetained{Broker: d.Broker, Retains: !d.Retains})
		}
	}
	return list
}

// unregisterCommands returns the commands that complete a decommission, for each leaving broker that has no
// replicas, retains no removed ones, is not a voter, and has stopped.
func unregisterCommands(s View) (list []controller.Command) {
	for d := range s.Image.Departures() {
		b := s.Image.Broker(d.Broker)
		isEmpty := s.Image.LoadOf(d.Broker).Replicas == 0 && !d.Retains
		if d.Stage == meta.Leaving && b != nil && b.Fenced && isEmpty && !slices.Contains(s.Voters, b.ID) {
			list = append(list, controller.UnregisterBroker{Broker: b.ID, IfLeaving: true})
		}
	}
	return list
}

// emptyCommands returns the command that marks deleted topics as empty, if the disk reports prove that of any.
func emptyCommands(s View) []controller.Command {
	topics := reassignment.EmptyTopics(s.Input)
	if len(topics) == 0 {
		return nil
	}
	var command controller.MarkEmptyTopics
	for _, t := range topics[:min(len(topics), maxPurgeBatch)] {
		command.Topics = append(command.Topics, controller.EmptyTopic{ID: t.ID, EpochSum: t.EpochSum()})
	}
	return []controller.Command{command}
}

func (c *Scheduler) purges(s View, cramped map[kafka.BrokerID]int64) []controller.Command {
	if s.Image.DeletedTotals().Topics == 0 || policy.Pauses(s.Image.Config(meta.ClusterResource())) {
		return nil
	}
	var purge reassignment.Purge
	if s.Time != 0 {
		purge = reassignment.Expired(s.Image, s.Time)
	}
	if len(purge.Topics) == 0 && s.Now.Sub(c.purgedAt) >= purgeInterval {
		purge = reassignment.PurgeForSpace(s.Input, cramped, c.purgeOffset)
	}
	if len(purge.Topics) == 0 {
		return nil
	}
	command := controller.PurgeTopics{Reason: purge.Reason, UnlessPaused: true}
	for _, t := range purge.Topics[:min(len(purge.Topics), maxPurgeBatch)] {
		command.Topics = append(command.Topics, controller.DeletedTopic{ID: t.ID, At: t.Deleted.At})
	}
	return []controller.Command{command}
}

// maxPurgeBatch is the maximum number of topics that one command purges or marks as empty. It limits the size of the
// metadata log entry.
const maxPurgeBatch = 1000

// releases returns the command that releases removed topic settings, if their time has passed or a disk is nearly
// full. Deleted topics are purged first, so a disk counts only if its report shows the effect of the last purge.
func (c *Scheduler) releases(s View, isPurging bool) []controller.Command {
	command := controller.ReleaseSettings{At: s.Time}
	for id, d := range s.Disks {
		if !isPurging && s.Now.Sub(c.purgedAt) >= purgeInterval && d.Applied >= c.purgeOffset && d.IsOverPurgeLimit(s.Settings) {
			command.Full = append(command.Full, id)
		}
	}
	slices.Sort(command.Full)
	if !command.HasEffect(s.Image) {
		return nil
	}
	return []controller.Command{command}
}

func endHoldCommands(s View) []controller.Command {
	for t := range s.Image.Held() {
		if t.Deleted == nil && t.HeldUntil <= s.Time {
			return []controller.Command{controller.EndHolds{At: s.Time}}
		}
	}
	return nil
}

// Done records the controller's reply to a command that was returned for the view `s`.
func (c *Scheduler) Done(s View, command controller.Command, reply controller.Reply) {
	switch command := command.(type) {
	case controller.PurgeTopics:
		c.purgeOffset, c.purgedAt = reply.Offset, s.Now
	case controller.StartReassignments:
		var started []kafka.TopicIDPartition
		for i, m := range command.Moves {
			switch {
			case reply.Partitions[i].Code != kafka.ErrNone:
			case m.Cause == meta.ReassignBalance:
				c.noteArrivals(s.Image, m)
			case isContinuousMove(m):
				started = append(started, m.Of)
			}
		}
		if len(started) > 0 {
			c.continuous.Started(started, s.Now)
		}
	}
}

func (c *Scheduler) noteArrivals(image *meta.Image, m controller.PlannedReassignment) {
	if c.arrived == nil {
		c.arrived = map[reassignment.Replica]bool{}
	}
	p, _ := image.Partition(m.Of) // The partition exists, because the reassignment was planned from this image.
	for _, id := range m.To {
		if !p.HasReplica(id) {
			c.arrived[reassignment.Replica{Of: m.Of, Broker: id}] = true
		}
	}
}
