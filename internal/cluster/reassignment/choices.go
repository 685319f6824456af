package reassignment

import (
	"cmp"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Choice is a move that continuous balancing has chosen and that has not started. It is void once the partition's
// replicas differ from `From`.
type Choice struct {
	Of       kafka.TopicIDPartition
	From, To []kafka.BrokerID
	leader   kafka.BrokerID // leader led the partition when the move was chosen.
}

// choicesMax is the maximum number of moves that one decision chooses. A later decision chooses the rest.
const choicesMax = 10_000

// IsExcluded reports whether the operator has excluded the topic from continuous balancing.
func IsExcluded(t *meta.Topic) bool {
	text, set := t.Configs[config.BalanceExcludeKey]
	if !set {
		return false
	}
	value, err := config.ParseValue(config.Bool, text)
	return err != nil || value.Bool
}

// choose returns as many of the moves as the budget pays for, those with the most traffic per byte first.
func (l *layout) choose(moves []Move) (chosen []Choice, bytes int64) {
	price := func(m Move) float64 { return float64(m.Bytes) / float64(1+l.partition(m.ID()).rate.In) }
	slices.SortStableFunc(moves, func(a, b Move) int { return cmp.Compare(price(a), price(b)) })
	for _, m := range moves {
		if len(chosen) < choicesMax && (m.Bytes == 0 || bytes+m.Bytes <= l.in.Continuous.BytesLeft) {
			chosen, bytes = append(chosen, Choice{m.ID(), m.Partition.Replicas, m.To, m.Partition.Leader}), bytes+m.Bytes
		}
	}
	return chosen, bytes
}

// planChoices plans the pending moves of continuous balancing, as far as they still keep the rules and the budget.
func (l *layout) planChoices() {
	in := l.in.Continuous
	if !in.Enabled || len(in.Pending) == 0 || l.whyContinuousWaits() != "" {
		return
	}
	for _, c := range in.Pending {
		p := l.partition(c.Of)
		if p == nil || p.class == deleted || p.cause != meta.NotPlanned || !p.isMovable() || IsExcluded(p.topic) ||
			!slices.Equal(p.Replicas, c.From) {
			continue
		}
		to := l.hostsOf(c.To)
		added := slices.DeleteFunc(slices.Clone(to), func(h *host) bool { return p.HasReplica(h.id) })
		refuses := func(h *host) bool { return !h.acceptsReplicas() || !h.fits(p.size, l.in.Settings.MoveFill) }
		bytes := p.size * int64(len(added))
		if bytes > max(0, in.BytesLeft) || slices.ContainsFunc(added, refuses) || racksOf(to) < racksOf(p.to) ||
			to[0] != p.to[0] && !p.mayLead(to[0]) {
			continue
		}
		in.BytesLeft, p.cause = in.BytesLeft-bytes, meta.ReassignContinuous
		for n, h := range p.to {
			if !slices.Contains(to, h) {
				l.replaceReplica(p, n, added[0], p.cause)
				added = added[1:]
			}
		}
		p.setPreferred(to[0])
		copy(p.to, to)
	}
}
