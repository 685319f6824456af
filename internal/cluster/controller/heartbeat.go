package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

func (c Heartbeat) decide(d *decision) (Reply, error) {
	b, refusal := d.incarnation(c.Broker, c.Epoch)
	if refusal != nil {
		return Reply{}, refusal
	}
	// Its epoch is the offset of its registration. Comparing with the moving end of
	// the log would keep a broker out for as long as others change things
	// (KAFKA-13959).
	result := HeartbeatResult{Fenced: b.Fenced, CaughtUp: c.Applied >= kafka.Offset(b.Epoch)}
	switch {
	case c.WantShutdown:
		result.MayShutDown = d.shutDown(b)
	case c.WantFence:
		d.fence(b)
		result.Fenced = true
	case b.Fenced && result.CaughtUp && !b.ShuttingDown:
		d.unfence(b)
		result.Fenced = false
	}
	return Reply{Heartbeat: result}, nil
}

func (c FenceBroker) decide(d *decision) (Reply, error) {
	b, refusal := d.incarnation(c.Broker, c.Epoch)
	if refusal != nil {
		return Reply{}, refusal
	}
	if !isOnlyBroker(d.image, b.ID) { // nobody could take over, and it would have to come back
		d.fence(b)
	}
	return Reply{}, nil
}

// fence takes the broker out of what it leads and is in sync with.
func (d *decision) fence(b *meta.Broker) {
	if b.Fenced {
		return
	}
	next := *b
	next.Fenced = true
	d.putBroker(&next)
	d.hosted(b.ID, func(t *meta.Topic, p meta.Partition) {
		x := d.transition(t, p)
		x.leave(b.ID)
		x.settle()
	})
}

// unfence lets the broker lead again what nobody leads, and ends the moves that have waited for it.
func (d *decision) unfence(b *meta.Broker) {
	next := *b
	next.Fenced = false
	d.putBroker(&next)
	for t, p := range d.image.Hosted(b.ID) {
		if p.Leader == kafka.NoBroker || p.IsExchanged() {
			d.transition(t, p).settle()
		}
	}
}

// shutDown moves the broker's leaderships as far as they can move, and reports
// whether nothing is left to wait for. Every heartbeat of the shutdown looks
// again: replicas that were behind may have joined. (R16)
func (d *decision) shutDown(b *meta.Broker) (done bool) {
	if b.Fenced {
		return true
	}
	if !b.ShuttingDown {
		next := *b
		next.ShuttingDown = true
		d.putBroker(&next)
	}
	done = true
	d.hosted(b.ID, func(t *meta.Topic, p meta.Partition) {
		if !p.InSync(b.ID) { // it has left with an earlier heartbeat
			return
		}
		x := d.transition(t, p)
		if p.Leader != b.ID || x.hasOtherLive(p.ISR) {
			x.leave(b.ID)
		}
		x.settle()
		if x.next.Leader == b.ID && x.hasOtherLive(p.Replicas) {
			done = false
		}
	})
	return done
}

// hasOtherLive reports whether one of them is live and not the leader.
func (x *transition) hasOtherLive(ids []kafka.BrokerID) bool {
	for _, id := range ids {
		if id != x.next.Leader && x.d.isLive(id) {
			return true
		}
	}
	return false
}

func (c UnregisterBroker) decide(d *decision) (Reply, error) {
	b := d.image.Broker(c.Broker)
	switch {
	case b == nil && len(d.image.DepartureOf(c.Broker).Retired) > 0: // its decommission has removed it
		return Reply{}, nil
	case b == nil:
		return Reply{}, refuse(kafka.ErrBrokerIDNotRegistered, "broker %d is not registered", c.Broker)
	case c.IfLeaving && d.image.DepartureOf(c.Broker).Stage != meta.Leaving:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %d is not being decommissioned", c.Broker)
	case c.IfLeaving && d.image.DepartureOf(c.Broker).Retains:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %d keeps the files of removed replicas", c.Broker)
	case !b.Fenced:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %d is running: stop it first", c.Broker)
	case slices.Contains(config.Voters(d.image.Config(meta.ClusterResource())), c.Broker):
		return Reply{}, refuse(kafka.ErrPolicyViolation, "%s contains broker %d: change or clear it first", config.VotersKey, c.Broker)
	}
	d.keepDefaultsOf(c.Broker)
	if b.IsExpected() {
		if refusal := d.giveUp(c.Broker); refusal != nil {
			return Reply{}, refusal
		}
		return Reply{}, nil
	}
	if refusal := d.checkEmpty(c.Broker); refusal != nil {
		return Reply{}, refusal
	}
	d.emit(&meta.RemoveBroker{ID: c.Broker})
	d.emit(retirementRecords(d.image, b)...)
	return Reply{}, nil
}

func (c ReportLost) decide(d *decision) (Reply, error) {
	b, refusal := d.incarnation(c.Broker, c.Epoch)
	if refusal != nil {
		return Reply{}, refusal
	}
	if len(c.Short) > 0 {
		d.noteShortReplicas(b, c.Short)
	}
	seen := map[kafka.TopicIDPartition]bool{}
	each := func(tp kafka.TopicIDPartition, change func(x *transition, p meta.Partition)) {
		if p, ok := d.image.Partition(tp); ok && !seen[tp] { // else deleted meanwhile
			seen[tp] = true
			x := d.transition(d.image.TopicByID(tp.TopicID), p)
			change(x, p)
			x.settle()
		}
	}
	// What the leader has heard from the replica counts for nothing any more. Within
	// its epoch it would take it back at once, for what it said before.
	for _, tp := range c.Replicas {
		each(tp, func(x *transition, p meta.Partition) {
			x.renew = !slices.Contains(p.Lost, b.ID)
			x.lose(b.ID)
		})
	}
	for _, r := range c.Damaged {
		each(r.ID, func(x *transition, p meta.Partition) {
			if anotherCanLead(d.image, b.ID, p) { // somebody could when it was reported, and may have gone
				x.renew = !slices.Contains(p.Lost, b.ID) || p.LeaderEpoch <= r.Followed
				x.lose(b.ID)
			}
		})
	}
	return Reply{}, nil
}
