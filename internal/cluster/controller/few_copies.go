package controller

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// warnOfCopies is what an operator should know about partitions that get so many replicas.
func (d *decision) warnOfCopies(settings config.Topic, factor int) string {
	var warnings []string
	if hosts := len(d.image.Hosts()); factor == 1 && hosts > 1 {
		const single = "each partition has a single copy on one of %d brokers; losing its disk loses acknowledged records"
		warnings = append(warnings, fmt.Sprintf(single, hosts))
	}
	if text := warnOfMinISR(settings, factor); text != "" {
		warnings = append(warnings, text)
	}
	return strings.Join(warnings, "; ")
}

// checkDropped refuses to drop complete copies at once where fewer than min ISR would stay. With
// replicas 1, 2, 3 of which two are dead, a move to 4 lets 1 and 4 acknowledge writes; cancelling
// it would leave those on 1 alone.
func (x *transition) checkDropped(stays []kafka.BrokerID) *Error {
	complete := slices.Concat(x.old.ISR, x.old.ELR)
	left := inOrder(complete, func(id kafka.BrokerID) bool { return slices.Contains(stays, id) })
	if len(left) == len(complete) || len(left) >= x.old.MinISR {
		return nil
	}
	return refuse(kafka.ErrEligibleLeadersNotAvailable, "of the brokers %v with every acknowledged record only %v would remain, and %s "+
		"is %d: wait until more replicas are in sync, or move to a target that keeps them", complete, left, minISRKey, x.old.MinISR)
}
