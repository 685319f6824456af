package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Arrival describes how a broker registration reached the controller. The controller's process fills it in, so it
// is never sent over the wire. The zero value means that the registering broker is itself the quorum leader.
type Arrival struct {
	Forwarded bool
	// InPlaceOf is the previous incarnation at whose address the controller found the registering process, or zero
	// if there is none.
	InPlaceOf kafka.UUID
}

// LiveIncarnation returns the registration of an earlier process with the same data directory that may still be
// running, or nil. A forwarded registration may replace that process only from the same address
// (Arrival.InPlaceOf), because at another address the new process may be running on a copy of the directory.
func (c RegisterBroker) LiveIncarnation(image *meta.Image) *meta.Broker {
	old := image.Broker(c.ID)
	switch {
	case old == nil || old.Fenced || old.Incarnation == c.Incarnation:
		return nil
	case !slices.ContainsFunc(c.Directories, old.HasDirectory):
		return nil // checkIdentity rejects this registration, regardless of its address.
	case c.PreviousEpoch == old.Epoch:
		return nil // The old process left its shutdown marker in this directory, so it has stopped.
	}
	return old
}

// checkLiveIncarnation rejects a registration that would replace a broker process that may still be running.
func (c RegisterBroker) checkLiveIncarnation(image *meta.Image) error {
	rival := c.LiveIncarnation(image)
	if rival == nil || !c.Arrival.Forwarded || c.Arrival.InPlaceOf == rival.Incarnation {
		return nil
	}
	return refuse(kafka.ErrDuplicateBrokerRegistration, "broker %d still has a session, and this process does not answer at its address: "+
		"if this data directory is a copy, do not start it beside the original; a broker that has moved is accepted when the session ends",
		c.ID)
}
