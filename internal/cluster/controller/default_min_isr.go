package controller

import (
	"fmt"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// MinISRStep is the maximum number of partitions that one metadata entry updates to a new default min ISR.
const MinISRStep = 10_000

// FollowUp is the command that continues a change of the default min ISR that is too large for one metadata entry.
// The active controller submits it after each image change until it produces no records. It needs no state besides
// the image.
type FollowUp struct{}

func (FollowUp) decide(d *decision) (Reply, error) {
	d.applyDefaultMinISR(d.settings(), kafka.NoBroker)
	return Reply{}, nil
}

// applyDefaultMinISR updates the partitions whose min ISR differs from the default in the settings b. It skips
// partitions with a replica on the broker `decided`, which may be NoBroker.
func (d *decision) applyDefaultMinISR(b *config.Broker, decided kafka.BrokerID) {
	settings, err := effectiveTopicSettings(b, nil)
	if err != nil { // With invalid settings, min ISR stays unchanged.
		return
	}
	left := MinISRStep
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
