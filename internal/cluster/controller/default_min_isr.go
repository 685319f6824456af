package controller

import (
	"fmt"
	"math"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// MinISRStep is how many partitions one entry gives the default min ISR, from meta.LevelScale on.
const MinISRStep = 10_000

// FollowUp is the next step of a change that is too large for one entry: that of the default min ISR. Whoever decides gives it
// after changes of the image, until it makes no records. It needs no state but the image.
type FollowUp struct{}

func (FollowUp) decide(d *decision) (Reply, error) {
	if d.image.FeatureLevel() >= meta.LevelScale {
		d.followMinISR(d.settings(), kafka.NoBroker)
	}
	return Reply{}, nil
}

// followMinISR gives the default min ISR of these settings to partitions that have another. It leaves those out that have a replica
// on the broker decided, which may be NoBroker.
func (d *decision) followMinISR(b *config.Broker, decided kafka.BrokerID) {
	settings, err := obeyed(b, nil)
	if err != nil { // min ISR stays as it was
		return
	}
	left := MinISRStep
	if d.image.FeatureLevel() < meta.LevelScale { // an older controller would not make the other steps
		left = math.MaxInt
	}
	for t, p := range d.image.OffDefaultMinISR(settings.EffectiveMinISR) {
		if p.HasReplica(decided) {
			continue
		}
		if left == 0 {
			d.unfinished = fmt.Sprintf("%d partitions have the new %s, and the others follow in steps of as many, several times a second",
				MinISRStep, minISRKey)
			return
		}
		left--
		x := d.transition(t, p)
		x.applySettings(settings)
		x.settle()
	}
}
