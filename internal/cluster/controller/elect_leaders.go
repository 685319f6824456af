package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func (c ElectLeaders) decide(d *decision) (Reply, error) {
	if c.Kind != ElectPreferred && c.Kind != ElectUnclean {
		return Reply{}, refuse(kafka.ErrInvalidRequest, "unknown kind of election %d", c.Kind)
	}
	var reply Reply
	if c.Partitions == nil {
		for t, p := range d.image.Unsettled() { // the others need none
			if t.Deleted != nil {
				continue
			}
			if err := d.electLeader(t, p, c.Kind); err == nil || err.Code != kafka.ErrElectionNotNeeded {
				reply.Partitions = append(reply.Partitions, resultOf(t, p, err))
			}
		}
		return reply, nil
	}
	seen := map[kafka.TopicPartition]bool{}
	for _, tp := range c.Partitions {
		t, p, result := d.named(tp, seen)
		if t != nil {
			result = resultOf(t, p, d.electLeader(t, p, c.Kind))
		}
		reply.Partitions = append(reply.Partitions, result)
	}
	return reply, nil
}

func (d *decision) electLeader(t *meta.Topic, p meta.Partition, kind ElectionKind) *Error {
	preferred := p.Replicas[0]
	switch {
	case kind == ElectUnclean && p.Leader != kafka.NoBroker, kind == ElectPreferred && p.Leader == preferred:
		return refuse(kafka.ErrElectionNotNeeded, "broker %d leads", p.Leader)
	case kind == ElectUnclean:
		return refuse(kafka.ErrEligibleLeadersNotAvailable,
			"no replica with every acknowledged record is running: bring back one of %v, or force a recovery", inSyncOrELR(p))
	case len(d.records) >= BrokerReplicasMax: // as many as one entry takes
		return refuse(kafka.ErrPreferredLeaderNotAvailable, "one request moves at most %d leaders: ask again", BrokerReplicasMax)
	case d.image.IsDemoted(preferred):
		return refuse(kafka.ErrPreferredLeaderNotAvailable,
			"the preferred leader, broker %[1]d, is demoted: `holdfast cluster promote %[1]d` ends that", preferred)
	case !p.InSync(preferred) || !d.isLive(preferred):
		return refuse(kafka.ErrPreferredLeaderNotAvailable, "the preferred leader, broker %d, is not in sync", preferred)
	}
	x := d.transition(t, p)
	if x.isCutOff(preferred) {
		return refuse(kafka.ErrPreferredLeaderNotAvailable,
			"the preferred leader, broker %d, reaches too few replicas: `holdfast cluster health` names the broken links", preferred)
	}
	x.lead(preferred)
	x.settle()
	return nil
}

func inSyncOrELR(p meta.Partition) []kafka.BrokerID {
	return append(slices.Clone(p.ISR), p.ELR...)
}

// CanReturn reports whether the leadership of a partition may move back to its preferred replica unasked.
func CanReturn(image *meta.Image, p meta.Partition) bool {
	preferred := image.Broker(p.Replicas[0])
	return p.Leader != p.Replicas[0] && !p.IsReassigning() && len(p.ISR) == len(p.Replicas) && preferred != nil && preferred.IsLive() &&
		!image.IsDemoted(preferred.ID)
}

func (c BalanceLeaders) decide(d *decision) (Reply, error) {
	most := movesMax(c.Max)
	for _, b := range d.image.Hosts() {
		if !b.IsLive() {
			return Reply{}, nil // first of all it shall come back
		}
	}
	var reply Reply
	healthy := true
	var away []func()
	for t, p := range d.image.Unsettled() {
		healthy = healthy && (p.Leader != kafka.NoBroker || t.Deleted != nil)
		if t.Name == offsetsTopic { // its leader chooses the moment
			continue
		}
		if !CanReturn(d.image, p) || len(away) == most {
			continue
		}
		away = append(away, func() {
			reply.Partitions = append(reply.Partitions, resultOf(t, p, d.electLeader(t, p, ElectPreferred)))
		})
	}
	if !healthy {
		return Reply{}, nil
	}
	for _, move := range away {
		move()
	}
	return reply, nil
}

func (c RelieveLeaders) decide(d *decision) (Reply, error) {
	var reply Reply
	for _, b := range d.image.Hosts() {
		// One that is demoted for its links is asked first, see ReplaceLeaders.
		demoted := d.image.IsDemoted(b.ID) && d.image.Demoted().Rank != meta.DemotedAsCutOff
		if slices.Contains(c.Full, b.ID) || demoted {
			reply.Partitions = append(reply.Partitions, c.relieve(d, b.ID)...)
		}
	}
	return reply, nil
}

// relieve leaves to the next command what does not fit into the entry.
func (c RelieveLeaders) relieve(d *decision, leader kafka.BrokerID) (moved []PartitionResult) {
	for t, p := range d.image.Hosted(leader) {
		if p.Leader != leader || len(d.records) >= BrokerReplicasMax {
			continue
		}
		x := d.transition(t, p)
		next := x.firstLive(func(id kafka.BrokerID) bool { return p.InSync(id) && !slices.Contains(c.Full, id) && !x.isCutOff(id) })
		if next != kafka.NoBroker && next != p.Leader {
			x.lead(next)
			x.settle()
			moved = append(moved, resultOf(t, p, nil))
		}
	}
	return moved
}

func movesMax(asked int) int {
	if asked <= 0 {
		return MovesDefault
	}
	return asked
}

// named finds the partition of a command. Without a topic, the result says why.
func (d *decision) named(tp kafka.TopicPartition, seen map[kafka.TopicPartition]bool) (*meta.Topic, meta.Partition, PartitionResult) {
	result := PartitionResult{Topic: tp.Topic, Partition: tp.Partition}
	t := d.image.Served().TopicByName(tp.Topic)
	var p meta.Partition
	ok := false
	if t != nil {
		p, ok = t.Partition(tp.Partition)
	}
	switch {
	case !ok:
		result.Code, result.Message = kafka.ErrUnknownTopicOrPartition, "there is no such partition"
	case seen[tp]:
		result.Code, result.Message = kafka.ErrInvalidRequest, "the partition is named twice"
	default:
		seen[tp] = true
		return t, p, result
	}
	return nil, meta.Partition{}, result
}

func resultOf(t *meta.Topic, p meta.Partition, err *Error) PartitionResult {
	result := PartitionResult{Topic: t.Name, TopicID: t.ID, Partition: p.Index}
	if err != nil {
		result.Code, result.Message = err.Code, err.Message
	}
	return result
}
