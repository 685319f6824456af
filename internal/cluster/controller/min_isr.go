package controller

import (
	"fmt"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const minISRKey = "min.insync.replicas"

// emitMinISR changes the partitions of a topic to the min ISR of its settings.
func (d *decision) emitMinISR(t *meta.Topic, settings config.Topic) {
	for _, p := range t.Partitions {
		x := d.transition(t, p)
		x.applySettings(settings)
		x.settle()
	}
}

// checkTopicReplication refuses a min ISR that no ISR of the topic could reach.
func checkTopicReplication(t *meta.Topic, settings config.Topic) *Error {
	for _, p := range t.Partitions {
		// Both before and after a reassignment.
		if err := settings.CheckReplication(lastingFactor(p)); err != nil {
			return refuse(kafka.ErrInvalidConfig, "topic %s: %v", t.Name, err)
		}
	}
	return nil
}

// warnOfMinISR tells an operator when a promise is weaker than it looks, or a restart stops writes.
func warnOfMinISR(settings config.Topic, factor int) string {
	if settings.MinISRBounded && settings.MinISR > factor {
		bounded := fmt.Sprintf("%s=%d is the default, but a topic with %s cannot have that many in sync: %d is used instead",
			minISRKey, settings.MinISR, units.Plural(factor, "replica"), factor)
		return strings.TrimSuffix(bounded+"; "+config.MinISRWarning(factor, factor, "writes"), "; ")
	}
	if factor > 1 && settings.EffectiveMinISR(factor) == 1 {
		return fmt.Sprintf("%s=1: a write can be acknowledged when only one of %d replicas has it, and is lost if that one is lost", minISRKey, factor)
	}
	return config.MinISRWarning(settings.EffectiveMinISR(factor), factor, "writes")
}
