package node

import "holdfast/internal/coordinator/dispatch"

func newDispatcher(n *Node) *dispatch.Dispatcher {
	return dispatch.New(dispatch.Options{Self: n.dir.Identity().NodeID, Partitions: n.broker, Groups: n.coord, Image: n.quorum.Image,
		Settings: n.broker.Settings, Send: n.send, Wall: n.broker.Confirmer().Stamp, Clock: n.o.Env.Clock,
		Rand: n.o.Env.Rand, Log: n.o.Log, Confirm: n.broker.Confirmer().AwaitCommitted, Faults: n.plant.dispatch()})
}
