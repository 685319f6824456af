package controller

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Arrival is how a registration has reached the controller. The controller's own process fills it in, so it is never on
// the wire. The zero value is that of a broker that leads the quorum itself.
type Arrival struct {
	Forwarded bool
	// InPlaceOf is the incarnation at whose address the controller has found the newcomer instead; zero: none.
	InPlaceOf kafka.UUID
}

// Rival is the incarnation of the same data directory that may still be running, nil where there is none. A forwarded
// registration replaces it only from its address (Arrival.InPlaceOf): anywhere else the newcomer may be a copy.
func (c RegisterBroker) Rival(image *meta.Image) *meta.Broker {
	old := image.Broker(c.ID)
	switch {
	case old == nil || old.Fenced || old.Incarnation == c.Incarnation:
		return nil
	case !slices.ContainsFunc(c.Directories, old.HasDirectory):
		return nil // checkIdentity refuses it, wherever it is
	case c.PreviousEpoch == old.Epoch:
		return nil // that one wrote the mark of its own stop into this directory
	}
	return old
}

// checkRival refuses to end an incarnation that may be running.
func (c RegisterBroker) checkRival(image *meta.Image) error {
	rival := c.Rival(image)
	if rival == nil || !c.Arrival.Forwarded || c.Arrival.InPlaceOf == rival.Incarnation {
		return nil
	}
	return refuse(kafka.ErrDuplicateBrokerRegistration, "broker %d still has a session, and this process does not answer at its address: "+
		"if this data directory is a copy, do not start it beside the original; a broker that has moved is accepted when the session ends",
		c.ID)
}
