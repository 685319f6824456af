package node

import "holdfast/internal/coordinator/sharepartitionsvc"

func newDispatcher(n *Node) *sharepartitionsvc.Dispatcher {
	return sharepartitionsvc.New(sharepartitionsvc.Options{Self: n.dir.Identity().NodeID, Partitions: n.broker, Groups: n.coord,
		Image: n.quorum.Image, Settings: n.broker.Settings, Send: n.send, Wall: n.broker.Confirmer().Stamp, Clock: n.o.Env.Clock,
		Rand: n.o.Env.Rand, Log: n.o.Log, Confirm: n.broker.Confirmer().AwaitCommitted, Faults: n.plant.dispatch()})
}
