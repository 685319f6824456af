package controller

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// NoteBrokenLinks is the command that replaces the stored list of broker pairs that cannot reach each other.
// Leaders then shrink their ISRs to exclude unreachable followers, and ReplaceLeaders replaces leaders that reach
// too few replicas.
type NoteBrokenLinks struct {
	Pairs []reach.Pair `json:"Pairs"`
}

// Leadership identifies one leader epoch of one partition.
type Leadership struct {
	ID    kafka.TopicIDPartition `json:"ID"`
	Epoch kafka.LeaderEpoch      `json:"Epoch"`
}

// Compare orders leaderships by topic id and partition index.
func (l Leadership) Compare(m Leadership) int {
	return cmp.Or(bytes.Compare(l.ID.TopicID[:], m.ID.TopicID[:]), cmp.Compare(l.ID.Partition, m.ID.Partition))
}

// ReplaceLeaders is the command that replaces leaders that reach too few replicas (see Stranded) and have agreed to
// step down. Each such leader has promised that it has acknowledged nothing above its high watermark, and will not
// do so in that leader epoch.
type ReplaceLeaders struct {
	Yielded []Leadership `json:"Yielded"`
}

func (c NoteBrokenLinks) decide(d *decision) (Reply, error) {
	pairs := slices.DeleteFunc(reach.Broken{}.With(c.Pairs...), func(p reach.Pair) bool {
		return p.Low >= p.High || d.image.Broker(p.Low) == nil || d.image.Broker(p.High) == nil
	})
	pairs = pairs[:min(len(pairs), meta.BrokenPeerLinksMax)]
	if slices.Equal(pairs, d.image.BrokenPeerLinks()) {
		return Reply{}, nil
	}
	d.noted = &meta.BrokenPeerLinks{Pairs: pairs}
	d.emit(d.noted)
	for t, p := range d.image.Reshaping() {
		if p.IsReassigning() { // The reassignment may have been waiting for a peer link to recover.
			d.transition(t, p).settle()
		}
	}
	return Reply{}, nil
}

// brokenPeerLinks returns the broker pairs that cannot reach each other, including a change that this decision has
// already emitted.
func (d *decision) brokenPeerLinks() reach.Broken {
	if d.noted != nil {
		return d.noted.Pairs
	}
	return d.image.BrokenPeerLinks()
}

// areDisconnected reports whether broken peer links leave none of the given replicas able to reach enough of the
// others to accept writes as leader.
func (x *transition) areDisconnected(replicas []kafka.BrokerID) bool {
	broken, need := x.d.brokenPeerLinks(), min(x.next.MinISR, len(replicas))
	canLead := func(id kafka.BrokerID) bool { return len(broken.Reached(id, replicas)) >= need }
	return len(broken) > 0 && !slices.ContainsFunc(replicas, canLead)
}

func (c ReplaceLeaders) decide(d *decision) (Reply, error) {
	var reply Reply
	seen := map[kafka.TopicIDPartition]bool{}
	for _, l := range c.Yielded {
		p, exists := d.image.Partition(l.ID)
		if !exists || seen[l.ID] || p.LeaderEpoch != l.Epoch {
			continue
		}
		seen[l.ID] = true
		t := d.image.TopicByID(l.ID.TopicID)
		x := d.transition(t, p)
		// Bump the leader epoch even if the leader stays, because its promise to step down ends only with the
		// epoch.
		x.renew = true
		if x.electSuccessor() {
			result := resultOf(t, p, nil)
			result.Message = fmt.Sprintf("broker %d leads instead of broker %d", x.next.Leader, p.Leader)
			reply.Partitions = append(reply.Partitions, result)
		}
		x.settle()
	}
	return reply, nil
}

// replaceStrandedLeader elects other leaders for the partitions in which the broker is a stranded leader (see
// Stranded), without the broker's consent. Only an operator's command may trigger this.
func (d *decision) replaceStrandedLeader(id kafka.BrokerID) {
	if len(d.image.BrokenPeerLinks()) == 0 {
		return
	}
	d.hosted(id, func(t *meta.Topic, p meta.Partition) {
		if x := d.transition(t, p); p.Leader == id && x.electSuccessor() {
			x.settle()
		}
	})
}

// Stranded returns, by leader, the leaderships that should move to another replica because the leader cannot reach
// enough other brokers.
func Stranded(image *meta.Image) map[kafka.BrokerID][]Leadership {
	if demoted := image.Demoted(); len(image.BrokenPeerLinks()) == 0 && (demoted == nil || demoted.Rank != meta.DemotedAsCutOff) {
		return nil
	}
	d, all := &decision{image: image}, map[kafka.BrokerID][]Leadership{}
	for _, b := range image.Hosts() {
		if len(image.BrokenPeerLinks().Of(b.ID)) == 0 && !image.IsDemoted(b.ID) {
			continue
		}
		for t, p := range image.Hosted(b.ID) {
			if p.Leader == b.ID && d.transition(t, p).successor() != kafka.NoBroker {
				id := kafka.TopicIDPartition{TopicID: t.ID, Partition: p.Index}
				all[p.Leader] = append(all[p.Leader], Leadership{ID: id, Epoch: p.LeaderEpoch})
			}
		}
	}
	return all
}

// electSuccessor makes the replica that `successor` chooses the leader. It returns false if there is no such
// replica.
func (x *transition) electSuccessor() bool {
	next := x.successor()
	if next == kafka.NoBroker {
		return false
	}
	if !x.old.InSync(next) { // As in elect, the old ISR members also have every committed record, and become the ELR.
		x.next.ISR = []kafka.BrokerID{next}
	}
	x.lead(next)
	return true
}

// successor returns the replica that should replace a leader that reaches too few replicas or that most brokers
// cannot reach, or NoBroker if the leader should stay. The successor comes from the ISR or the ELR, so it has every
// committed record.
func (x *transition) successor() kafka.BrokerID {
	leader := x.next.Leader
	if leader == kafka.NoBroker {
		return kafka.NoBroker
	}
	takesWrites := x.reachesEnough(leader)
	if takesWrites && x.d.image.DemotionOf(leader).Rank != meta.DemotedAsCutOff {
		return kafka.NoBroker
	}
	// A demoted leader steps down even if no replica reaches enough others. The demoted broker may still work as a
	// follower, because a follower only sends small packets.
	givesWay := x.isCutOff(leader) && x.d.image.IsDemoted(leader)
	canLead := func(id kafka.BrokerID) bool {
		return id != leader && (x.reachesEnough(id) || givesWay && x.reachableCount(id) > x.reachableCount(leader))
	}
	inSync := x.firstLive(func(id kafka.BrokerID) bool { return x.old.InSync(id) && canLead(id) })
	if inSync != kafka.NoBroker || takesWrites {
		return inSync
	}
	return x.firstLive(func(id kafka.BrokerID) bool { return slices.Contains(x.next.ELR, id) && canLead(id) })
}

// reachesEnough reports whether the replica, as leader, would reach enough live replicas to satisfy min ISR,
// including at least one follower.
func (x *transition) reachesEnough(id kafka.BrokerID) bool {
	return x.reachableCount(id) >= max(x.next.MinISR, 2)
}

// reachableCount returns the number of live replicas that the given replica can reach, including itself.
func (x *transition) reachableCount(id kafka.BrokerID) (n int) {
	for _, other := range x.next.Replicas {
		if other == id || x.d.isLive(other) && !x.d.brokenPeerLinks().Has(id, other) {
			n++
		}
	}
	return n
}

// isCutOff reports whether the replica reaches too few replicas and has a broken peer link to at least one live
// replica.
func (x *transition) isCutOff(id kafka.BrokerID) bool {
	return slices.ContainsFunc(x.d.brokenPeerLinks().Unreached(id, x.next.Replicas), x.d.isLive) && !x.reachesEnough(id)
}
