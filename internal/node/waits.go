package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/migration"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/cluster/reach"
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
		if reason := n.migrationWait.Load(); reason != nil {
			n.waits.Store(reason)
			n.o.Log.Warn(*reason)
			continue
		}
		if own := n.dir.Identity(); d.Leader == own.NodeID && !slices.ContainsFunc(d.Voters, func(v quorum.Replica) bool { return v.Directory == own.DirectoryID }) {
			// A command for the leader would come back to this process.
			reason := fmt.Sprintf("two brokers have this id: a broker %d with another data directory leads the metadata quorum", own.NodeID)
			n.waits.Store(&reason)
			n.o.Log.Error(reason + "; set another node.id for this one, or stop the other")
			continue
		}
		reason := n.oldMetadataWait() + n.whyStartWaits(ctx, d.Leader)
		if ctx.Err() != nil { // The broker has registered meanwhile, and the probes were cut short.
			return
		}
		n.waits.Store(&reason)
		n.o.Log.Warn(reason, "leader", d.Leader, "voters", len(d.Voters), "term", d.Term)
	}
}

// whyStartWaits examines this broker's name and its links, and returns the likeliest reason why it is not registered
// yet. While an outdated DNS answer explains the wait, the reason advises neither a recovery nor a firewall check.
func (n *Node) whyStartWaits(ctx context.Context, leader kafka.BrokerID) string {
	links := n.probeLinksAtStart(ctx)
	probeSelf := sync.OnceValue(func() error { return n.askOwnAddress(ctx) })
	ownName := n.ownNameProblem(ctx, links, probeSelf)
	if ownName != "" && n.isNewToDNS() {
		return "waiting until the other brokers can connect to this one: " + ownName + ": " + reach.StaleDNSAdvice
	}
	broken := slices.DeleteFunc(links, func(l reach.Link) bool { return !l.State.IsBroken() })
	if slices.ContainsFunc(broken, reach.Link.HasStaleDNS) {
		return "waiting until this broker can connect to the others" + brokenLinksSuffix(broken)
	}
	reason := startWaitsFor(leader)
	if leader == kafka.NoBroker && migration.IsNeeded(n.quorum.Image()) && !n.o.Config.Migrate {
		reason = "no controller is known" // Brokers with old metadata elect none, so no disk need be lost.
	}
	if leader != kafka.NoBroker {
		if hidden := n.hidden(probeSelf()); hidden != "" {
			return hidden + brokenLinksSuffix(broken)
		}
	}
	if ownName != "" {
		reason += "; " + ownName
	}
	return reason + brokenLinksSuffix(broken)
}

// hiddenLook bounds the look for this broker's own address.
const hiddenLook = time.Second

// errOwnAddressSilent means that the attempt to reach this broker at its own advertised address has timed out.
var errOwnAddressSilent = errors.New("no answer at this broker's advertised address")

// askOwnAddress returns nil if a broker answers at the address that this broker gives to others.
func (n *Node) askOwnAddress(ctx context.Context) error {
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, hiddenLook)
	defer cancel()
	probe, answer := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	probe.State.BrokerID = int32(n.dir.Identity().NodeID)
	switch err := n.askAddress(ctx, n.advertisedToBrokers(), &probe, &answer); {
	case err == nil || errors.Is(err, peer.ErrSelf):
		return nil
	case ctx.Err() != nil:
		return errOwnAddressSilent
	default:
		return err
	}
}

// hidden explains an error of askOwnAddress, or returns "" if the error proves nothing. The controller does not
// register a broker that it cannot reach.
func (n *Node) hidden(err error) string {
	if err == nil || errors.Is(err, errOwnAddressSilent) {
		return ""
	}
	return fmt.Sprintf("other brokers cannot reach this one at %s, the address that it gives them (advertised.listeners): %v%s",
		n.advertisedToBrokers(), err, lifecycle.HiddenPods(err))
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
