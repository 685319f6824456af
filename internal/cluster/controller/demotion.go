package controller

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// A probation doubles with each demotion that comes within probationKept of the one before: a volume that earns burst credit
// while it rests would come and go every minute.
const (
	probationMin  = time.Minute
	probationMax  = time.Hour
	probationKept = 24 * time.Hour
)

// DemoteBroker marks a broker as one that writes should not wait for. RelieveLeaders or MoveLeaders moves the leaders, and
// those take it out of their ISRs. By hand, it also ends the broker's stranded leaderships, whether it yields them or not.
type DemoteBroker struct {
	Broker kafka.BrokerID
	ByHand bool
	Delays meta.Delays
	Going  []kafka.BrokerID
	// CutOff: most others cannot reach it. Else it is slow.
	CutOff bool `json:",omitzero"`
}

// PromoteBroker ends the mark. The controller ends only its own, and a promotion whose hour is over.
type PromoteBroker struct {
	Broker kafka.BrokerID
	ByHand bool
}

// NoteGoing sets meta.Demotion.Going of the broker that is demoted, if one is.
type NoteGoing struct {
	Brokers []kafka.BrokerID
}

func (d *decision) checkRanked(id kafka.BrokerID) *Error {
	if err := d.needLevel(meta.LevelDemotion, "demoting or promoting a broker"); err != nil {
		return err
	}
	switch b := d.image.Broker(id); {
	case b == nil:
		return refuse(kafka.ErrBrokerIDNotRegistered, "the cluster has no broker %d: `holdfast cluster info` lists its brokers", id)
	case !b.Role.HoldsPartitions():
		return refuse(kafka.ErrInvalidRequest, "%d runs with process.roles=%s, and no write waits for it", id, b.Role)
	}
	return nil
}

// IsDemotionTaken reports whether another broker keeps this one from being demoted. One that is down or drained does not.
func IsDemotionTaken(image *meta.Image, id kafka.BrokerID) bool {
	other := image.Demoted()
	if other == nil || image.Broker(other.Broker).Fenced {
		return false
	}
	return image.ShareOf(other.Broker).Replicas > 0 || image.ShareOf(id).Replicas == 0
}

func (c DemoteBroker) decide(d *decision) (Reply, error) {
	if err := d.checkRanked(c.Broker); err != nil {
		return Reply{}, err
	}
	if err := d.needLevel(meta.LevelReach, "demoting a broker for its links"); err != nil && c.CutOff {
		return Reply{}, err
	}
	if c.ByHand {
		d.moveStrandedOf(c.Broker)
	}
	old, other := d.image.DemotionOf(c.Broker), d.image.Demoted()
	switch {
	case old.Rank.IsAutomatic() && c.ByHand:
		old.Rank = meta.DemotedByHand
		d.emit(&old)
		return Reply{}, nil
	case old.Rank.IsDemoted():
		return Reply{}, nil
	case old.IsProtected(d.in.Now) && !c.ByHand:
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %d was promoted by hand less than an hour ago", c.Broker)
	case IsDemotionTaken(d.image, c.Broker):
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %[1]d is demoted, and only one broker can be: run "+
			"`holdfast cluster promote %[1]d` first", other.Broker)
	case other != nil:
		d.endDemotion(*other, meta.Regular)
	}
	next := &meta.Demotion{Broker: c.Broker, Rank: meta.DemotedByHand, Since: d.in.Now, Delays: c.Delays, Going: d.going(c.Going)}
	if old.IsWithin(probationKept, d.in.Now) {
		next.Probation = old.Probation
	}
	if !c.ByHand {
		next.Rank, next.Probation = meta.DemotedAsSlow, min(max(2*next.Probation, probationMin), probationMax)
	}
	if c.CutOff {
		next.Rank = meta.DemotedAsCutOff
	}
	d.emit(next)
	return Reply{}, nil
}

func (c PromoteBroker) decide(d *decision) (Reply, error) {
	if err := d.checkRanked(c.Broker); err != nil {
		return Reply{}, err
	}
	switch old := d.image.DemotionOf(c.Broker); {
	case c.ByHand:
		d.endDemotion(old, meta.PromotedByHand)
	case old.Rank.IsAutomatic(), old.Rank == meta.PromotedByHand && !old.IsProtected(d.in.Now):
		d.endDemotion(old, meta.Regular)
	}
	return Reply{}, nil
}

func (d *decision) endDemotion(old meta.Demotion, rank meta.Rank) {
	d.emit(&meta.Demotion{Broker: old.Broker, Rank: rank, Since: d.in.Now, Probation: old.Probation})
}

// going are the registered ones of some brokers, in order.
func (d *decision) going(ids []kafka.BrokerID) (list []kafka.BrokerID) {
	for _, b := range d.image.Hosts() {
		if slices.Contains(ids, b.ID) {
			list = append(list, b.ID)
		}
	}
	return list[:min(len(list), ReplicasMax)]
}

func (c NoteGoing) decide(d *decision) (Reply, error) {
	old := d.image.Demoted()
	if old == nil {
		return Reply{}, nil
	}
	next := *old
	if next.Going = d.going(c.Brokers); slices.Equal(next.Going, old.Going) {
		return Reply{}, nil
	}
	d.emit(&next)
	// A proposal to leave the demoted broker out may be on its way, and count on one that goes. A new partition epoch voids it.
	isNew := func(id kafka.BrokerID) bool {
		return slices.Contains(next.Going, id) && !slices.Contains(old.Going, id)
	}
	d.hosted(old.Broker, func(_ *meta.Topic, p meta.Partition) {
		if p.InSync(old.Broker) && slices.ContainsFunc(p.ISR, isNew) {
			d.emit(changeOf(p.PartitionRecord))
		}
	})
	return Reply{}, nil
}

// forgetDemotion gives a broker a fresh start that has come with another disk, or holds no partitions any more.
func (c RegisterBroker) forgetDemotion(d *decision, old *meta.Broker) {
	was := d.image.DemotionOf(c.ID)
	if was.Rank == meta.Regular && was.Since == 0 {
		return
	}
	if !slices.ContainsFunc(c.Directories, old.HasDirectory) || !c.Role.HoldsPartitions() {
		d.emit(&meta.Demotion{Broker: c.ID})
	}
}
