package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// The metadata uses -1 for "no records are being saved", so the controller must not store a negative offset as their start.
func TestNoteSaving_RefusesANegativeOffset(t *testing.T) {
	w := newWorld(t, 1)
	id := kafka.TopicIDPartition{TopicID: w.placed("orders", 1)}
	w.mustRefuse(controller.NoteSaving{ID: id, From: -2}, "-2 is no offset")
	w.mustDo(controller.NoteSaving{ID: id, From: 0})
}
