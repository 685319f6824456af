package controller

import (
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// The probation is how long a demoted broker must be fast again before it is promoted. It doubles with each
// demotion within probationMemory of the previous one. Otherwise a cloud volume that earns burst credit while idle
// would be demoted and promoted every minute.
const (
	probationMin    = time.Minute
	probationMax    = time.Hour
	probationMemory = 24 * time.Hour
)

// DemoteBroker is the command that marks a slow or unreachable broker so that writes do not wait for it.
// RelieveLeaders or ReplaceLeaders then moves its leaderships, and the leaders shrink their ISRs to exclude it. A
// manual demotion also replaces the broker, without its consent, wherever it is a stranded leader (see Stranded).
type DemoteBroker struct {
	Broker    kafka.BrokerID   `json:"Broker"`
	ByHand    bool             `json:"ByHand"`
	Delays    meta.Delays      `json:"Delays"`
	Departing []kafka.BrokerID `json:"Going"`
	// CutOff is true if the broker is demoted because most other brokers cannot reach it, and false if it is slow.
	CutOff bool `json:"CutOff,omitzero"`
}

// PromoteBroker is the command that ends a broker's demotion. Without ByHand, it ends only an automatic demotion,
// or clears a manual promotion whose hour of protection has passed.
type PromoteBroker struct {
	Broker kafka.BrokerID `json:"Broker"`
	ByHand bool           `json:"ByHand"`
}

// NoteDeparting is the command that records which brokers are full or about to stop, in meta.Demotion.Departing of
// the demoted broker. It does nothing if no broker is demoted.
type NoteDeparting struct {
	Brokers []kafka.BrokerID `json:"Brokers"`
}

func (d *decision) checkDemotable(id kafka.BrokerID) *Error {
	switch b := d.image.Broker(id); {
	case b == nil:
		return refuse(kafka.ErrBrokerIDNotRegistered, "the cluster has no broker %d: `holdfast cluster info` lists its brokers", id)
	case !b.Role.HoldsPartitions():
		return refuse(kafka.ErrInvalidRequest, "%d runs with process.roles=%s, and no write waits for it", id, b.Role)
	}
	return nil
}

// IsDemotionBlocked reports whether broker `id` cannot be demoted because another broker already is. A demoted
// broker does not block the demotion if it is fenced, or if it has no replicas while broker `id` has some.
func IsDemotionBlocked(image *meta.Image, id kafka.BrokerID) bool {
	other := image.Demoted()
	if other == nil || image.Broker(other.Broker).Fenced {
		return false
	}
	return image.LoadOf(other.Broker).Replicas > 0 || image.LoadOf(id).Replicas == 0
}

func (c DemoteBroker) decide(d *decision) (Reply, error) {
	if err := d.checkDemotable(c.Broker); err != nil {
		return Reply{}, err
	}
	if c.ByHand {
		d.replaceStrandedLeader(c.Broker)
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
	case IsDemotionBlocked(d.image, c.Broker):
		return Reply{}, refuse(kafka.ErrPolicyViolation, "broker %[1]d is demoted, and only one broker can be: run "+
			"`holdfast cluster promote %[1]d` first", other.Broker)
	case other != nil:
		d.endDemotion(*other, meta.Regular)
	}
	next := &meta.Demotion{Broker: c.Broker, Rank: meta.DemotedByHand, Since: d.in.Now, Delays: c.Delays,
		Departing: d.registeredBrokers(c.Departing)}
	if old.IsWithin(probationMemory, d.in.Now) {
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
	if err := d.checkDemotable(c.Broker); err != nil {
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

// registeredBrokers returns the brokers among `ids` that are registered to hold partitions, in order and at most
// ReplicasMax.
func (d *decision) registeredBrokers(ids []kafka.BrokerID) (list []kafka.BrokerID) {
	for _, b := range d.image.Hosts() {
		if slices.Contains(ids, b.ID) {
			list = append(list, b.ID)
		}
	}
	return list[:min(len(list), ReplicasMax)]
}

func (c NoteDeparting) decide(d *decision) (Reply, error) {
	old := d.image.Demoted()
	if old == nil {
		return Reply{}, nil
	}
	next := *old
	if next.Departing = d.registeredBrokers(c.Brokers); slices.Equal(next.Departing, old.Departing) {
		return Reply{}, nil
	}
	d.emit(&next)
	// An in-flight ISR shrink that removes the demoted broker may rely on a broker that is about to leave. Bumping
	// the partition epoch invalidates that proposal.
	isNew := func(id kafka.BrokerID) bool {
		return slices.Contains(next.Departing, id) && !slices.Contains(old.Departing, id)
	}
	d.hosted(old.Broker, func(_ *meta.Topic, p meta.Partition) {
		if p.InSync(old.Broker) && slices.ContainsFunc(p.ISR, isNew) {
			d.emit(changeOf(p.PartitionRecord))
		}
	})
	return Reply{}, nil
}

// forgetDemotion clears the demotion state of a broker that registers with a different disk or with a role that
// holds no partitions.
func (c RegisterBroker) forgetDemotion(d *decision, old *meta.Broker) {
	was := d.image.DemotionOf(c.ID)
	if was.Rank == meta.Regular && was.Since == 0 {
		return
	}
	if !slices.ContainsFunc(c.Directories, old.HasDirectory) || !c.Role.HoldsPartitions() {
		d.emit(&meta.Demotion{Broker: c.ID})
	}
}
