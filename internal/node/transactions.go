package node

import (
	"context"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// newTransactions creates the transaction coordinator. The broker and the group coordinator must exist already.
func newTransactions(n *Node) *txnsvc.Coordinator {
	return txnsvc.New(txnsvc.Options{Self: n.dir.Identity().NodeID, Broker: n.broker, Groups: n.coord, Image: n.quorum.Image,
		Submit: n.quorum.Submit, Send: n.send, Flush: n.dir.Flush, Accepted: n.accepted.Load, Clock: n.o.Env.Clock, Log: n.o.Log,
		Memory: n.o.Memory})
}

// send sends a request to another broker and waits for the response. If the direct link is broken, the request is
// relayed through a third broker.
func (n *Node) send(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error {
	if via, needed := n.relayFor(to); needed {
		return n.peers.DoRelayed(ctx, peer.RelayRoute{Via: via, To: to, Purpose: purpose}, request, response)
	}
	return n.sendDirectly(ctx, to, purpose, request, response)
}

func (n *Node) sendDirectly(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error {
	return n.peers.For(to, purpose).Call(ctx, &peer.Call{Key: request.Key(), Request: request, Response: response})
}
