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

// NoteBrokenLinks replaces the broken links of the metadata. Leaders then leave out of their ISRs whom they do not reach, and
// MoveLeaders moves those that reach too few.
type NoteBrokenLinks struct {
	Pairs []reach.Pair
}

// Leadership is one leader epoch of one partition.
type Leadership struct {
	ID    kafka.TopicIDPartition
	Epoch kafka.LeaderEpoch
}

// Compare orders them by partition.
func (l Leadership) Compare(m Leadership) int {
	return cmp.Or(bytes.Compare(l.ID.TopicID[:], m.ID.TopicID[:]), cmp.Compare(l.ID.Partition, m.ID.Partition))
}

// MoveLeaders ends leaderships that are Stranded, and that their leaders have yielded: each has said that it has acknowledged
// nothing above its high watermark, and will not in that epoch.
type MoveLeaders struct {
	Yielded []Leadership
}

func (c NoteBrokenLinks) decide(d *decision) (Reply, error) {
	if err := d.needLevel(meta.LevelReach, "a note of broken links"); err != nil {
		return Reply{}, err
	}
	pairs := slices.DeleteFunc(reach.Broken{}.With(c.Pairs...), func(p reach.Pair) bool {
		return p.Low >= p.High || d.image.Broker(p.Low) == nil || d.image.Broker(p.High) == nil
	})
	pairs = pairs[:min(len(pairs), meta.BrokenLinksMax)]
	if slices.Equal(pairs, d.image.BrokenLinks()) {
		return Reply{}, nil
	}
	d.noted = &meta.BrokenLinks{Pairs: pairs}
	d.emit(d.noted)
	for t, p := range d.image.Reshaping() {
		if p.IsReassigning() { // it may have waited for a link
			d.transition(t, p).settle()
		}
	}
	return Reply{}, nil
}

// brokenLinks are those of the image, or of this decision's own record.
func (d *decision) brokenLinks() reach.Broken {
	if d.noted != nil {
		return d.noted.Pairs
	}
	return d.image.BrokenLinks()
}

// areApart reports whether broken links would keep some replicas from taking writes by themselves.
func (x *transition) areApart(replicas []kafka.BrokerID) bool {
	broken, need := x.d.brokenLinks(), min(x.next.MinISR, len(replicas))
	canLead := func(id kafka.BrokerID) bool { return len(broken.Reached(id, replicas)) >= need }
	return len(broken) > 0 && !slices.ContainsFunc(replicas, canLead)
}

func (c MoveLeaders) decide(d *decision) (Reply, error) {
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
		x.renew = true // also if the leader may stay after all: its promise ends with its epoch
		if x.moveAround() {
			result := resultOf(t, p, nil)
			result.Message = fmt.Sprintf("broker %d leads instead of broker %d", x.next.Leader, p.Leader)
			reply.Partitions = append(reply.Partitions, result)
		}
		x.settle()
	}
	return reply, nil
}

// moveStrandedOf ends a broker's stranded leaderships without its consent. That takes an operator's word.
func (d *decision) moveStrandedOf(id kafka.BrokerID) {
	if len(d.image.BrokenLinks()) == 0 {
		return
	}
	d.hosted(id, func(t *meta.Topic, p meta.Partition) {
		if x := d.transition(t, p); p.Leader == id && x.moveAround() {
			x.settle()
		}
	})
}

// Stranded lists the leaderships that should end because of broken links, by leader.
func Stranded(image *meta.Image) map[kafka.BrokerID][]Leadership {
	if demoted := image.Demoted(); len(image.BrokenLinks()) == 0 && (demoted == nil || demoted.Rank != meta.DemotedAsCutOff) {
		return nil
	}
	d, all := &decision{image: image}, map[kafka.BrokerID][]Leadership{}
	for _, b := range image.Hosts() {
		if len(image.BrokenLinks().Of(b.ID)) == 0 && !image.IsDemoted(b.ID) {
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

// moveAround has the successor lead, and reports whether there is one.
func (x *transition) moveAround() bool {
	next := x.successor()
	if next == kafka.NoBroker {
		return false
	}
	if !x.old.InSync(next) { // as in elect: the others have every committed record, too, and become the ELR
		x.next.ISR = []kafka.BrokerID{next}
	}
	x.lead(next)
	return true
}

// successor is the replica that should lead instead of one that reaches too few, or that most brokers cannot reach. It has every
// committed record, because it is in the ISR or the ELR. NoBroker: the leader stays.
func (x *transition) successor() kafka.BrokerID {
	leader := x.next.Leader
	if leader == kafka.NoBroker {
		return kafka.NoBroker
	}
	takesWrites := x.reachesEnough(leader)
	if takesWrites && x.d.image.DemotionOf(leader).Rank != meta.DemotedAsCutOff {
		return kafka.NoBroker
	}
	// Where nobody reaches enough, a demoted leader gives way all the same: it may be able to follow, which takes only small
	// packets from it.
	givesWay := x.isCutOff(leader) && x.d.image.IsDemoted(leader)
	canLead := func(id kafka.BrokerID) bool {
		return id != leader && (x.reachesEnough(id) || givesWay && x.reached(id) > x.reached(leader))
	}
	inSync := x.firstLive(func(id kafka.BrokerID) bool { return x.old.InSync(id) && canLead(id) })
	if inSync != kafka.NoBroker || takesWrites {
		return inSync
	}
	return x.firstLive(func(id kafka.BrokerID) bool { return slices.Contains(x.next.ELR, id) && canLead(id) })
}

// reachesEnough reports whether a replica could keep min ISR in sync as the leader, and at least one follower.
func (x *transition) reachesEnough(id kafka.BrokerID) bool {
	return x.reached(id) >= max(x.next.MinISR, 2)
}

// reached counts the live replicas that one reaches, and itself.
func (x *transition) reached(id kafka.BrokerID) (n int) {
	for _, other := range x.next.Replicas {
		if other == id || x.d.isLive(other) && !x.d.brokenLinks().Has(id, other) {
			n++
		}
	}
	return n
}

// isCutOff reports whether a replica reaches too few, and has a broken link to a live one.
func (x *transition) isCutOff(id kafka.BrokerID) bool {
	return slices.ContainsFunc(x.d.brokenLinks().Unreached(id, x.next.Replicas), x.d.isLive) && !x.reachesEnough(id)
}
