package node

import (
	"context"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// newTransactions makes the coordinator of transactions, after the broker and the coordinator of groups.
func newTransactions(n *Node) *txncoord.Coordinator {
	return txncoord.New(txncoord.Options{Self: n.dir.Identity().NodeID, Broker: n.broker, Groups: n.coord, Image: n.quorum.Image,
		Submit: n.quorum.Submit, Send: n.send, Flush: n.dir.Flush, Accepted: n.accepted.Load, Clock: n.o.Env.Clock, Log: n.o.Log,
		Memory: n.o.Memory})
}

// send is a request to another broker.
func (n *Node) send(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error {
	if via, needed := n.wayAround(to); needed {
		return n.peers.Through(ctx, peer.Way{Via: via, To: to, Purpose: purpose}, request, response)
	}
	return n.sendDirectly(ctx, to, purpose, request, response)
}

func (n *Node) sendDirectly(ctx context.Context, to kafka.BrokerID, purpose peer.Purpose, request, response wire.Message) error {
	return n.peers.For(to, purpose).Call(ctx, &peer.Call{Key: request.Key(), Request: request, Response: response})
}
