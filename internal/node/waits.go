package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// sayRecover is the way on where those who are missing never come back.
const sayRecover = "if the disks of most voters are lost for good, stop this broker and see `holdfast cluster recover --help`"

// startWaitsFor is what a start waits for. Where somebody leads, enough disks are there, and
// nobody should be sent to a recovery.
func startWaitsFor(leader kafka.BrokerID) string {
	if leader != kafka.NoBroker {
		return "waiting for the controller to accept this broker"
	}
	return "waiting for the metadata quorum: a majority of its voters must be running; " + sayRecover
}

// sayAfter is how long a start is quiet about what it waits for.
const sayAfter = 3 * time.Second

// sayWaits says from time to time why the start does not go on.
func (n *Node) sayWaits(ctx context.Context) {
	for n.wait(ctx, sayAfter) == nil {
		d := n.quorum.Describe()
		if d.Fork != "" {
			n.waits.Store(&d.Fork)
			n.o.Log.Warn("waiting: " + d.Fork)
			continue
		}
		if own := n.dir.Identity(); d.Leader == own.NodeID && !slices.ContainsFunc(d.Voters, func(v quorum.Replica) bool { return v.Directory == own.DirectoryID }) {
			// A command for the leader would come back to this process.
			reason := fmt.Sprintf("two brokers have this id: a broker %d with another data directory leads the metadata quorum", own.NodeID)
			n.waits.Store(&reason)
			n.o.Log.Error(reason + "; set another node.id for this one, or stop the other")
			continue
		}
		reason := startWaitsFor(d.Leader)
		if d.Leader != kafka.NoBroker {
			if hidden := n.hidden(ctx); hidden != "" {
				reason = hidden
			}
		}
		reason += n.probeLinksAtStart(ctx)
		n.waits.Store(&reason)
		n.o.Log.Warn(reason, "leader", d.Leader, "voters", len(d.Voters), "term", d.Term)
	}
}

// hiddenLook bounds the look for this broker's own address.
const hiddenLook = time.Second

// hidden says that nobody is at the address which this broker gives to others; empty: it is
// there. A controller that cannot reach a broker does not take it in.
func (n *Node) hidden(ctx context.Context) string {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, hiddenLook)
	defer cancel()
	address := n.advertisedToBrokers()
	probe, answer := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	probe.State.BrokerID = int32(n.dir.Identity().NodeID)
	err := n.askAddress(ctx, address, &probe, &answer)
	if err == nil || errors.Is(err, peer.ErrSelf) || ctx.Err() != nil {
		return ""
	}
	return fmt.Sprintf("other brokers cannot reach this one at %s, the address that it gives them (advertised.listeners): %v%s", address, err, lifecycle.HiddenPods(err))
}

// advertisedToBrokers is where other brokers look for this one.
func (n *Node) advertisedToBrokers() string {
	for _, b := range n.bound {
		if b.Name == n.o.Config.InterBrokerListener {
			return b.Advertised.String()
		}
	}
	return n.bound[0].Advertised.String()
}
