package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// refuseTwin asks where the metadata has this broker, and where it says itself that it is,
// before it has a vote: two that vote and acknowledge as one broker would break every
// promise. The own name leads here, as a rule; of a cloned machine it leads to the other one.
func (n *Node) refuseTwin(ctx context.Context) error {
	stored, err := n.quorum.Registrations()
	if err != nil {
		return err
	}
	self := n.dir.Identity().NodeID
	own := stored[self]
	delete(stored, self)
	if len(n.o.Config.Bootstrap) == 0 && len(stored) == 0 {
		return nil // a copy of a broker that knows no other one disturbs nobody
	}
	n.open() // or it could not be told from itself
	addresses := []string{n.addressOf(&meta.Broker{Endpoints: n.endpoints()})}
	if own != nil && !own.IsExpected() {
		addresses = append(addresses, n.addressOf(own))
	}
	slices.Sort(addresses)
	for _, address := range slices.Compact(addresses) {
		if config.IsLoopback(address) && slices.Contains(n.own, strings.ToLower(address)) {
			continue // it leads nowhere else
		}
		if err := n.founder.Alone(ctx, address); err != nil {
			return fmt.Errorf("data directory %s: %w", n.o.DataDir, err)
		}
	}
	return nil
}

// succession is the controller's look at the address of a broker that registers again.
type succession struct {
	clock     clock.Clock
	addressOf func(*meta.Broker) string
	ask       func(ctx context.Context, address string, request, response wire.Message) error
}

// inPlaceWait bounds that look. The newcomer asks again.
const inPlaceWait = time.Second

func (n *Node) succession() succession {
	ask := func(ctx context.Context, address string, request, response wire.Message) error {
		return n.peers.At(address).Do(ctx, request.Key(), 0, request, response)
	}
	return succession{clock: n.o.Env.Clock, addressOf: n.addressOf, ask: ask}
}

// inPlace reports whether a newcomer has the address of its rival, and a process of that broker that is still starting
// answers there. The rival has finished its start, so it is gone. Every version answers these two questions.
func (s succession) inPlace(ctx context.Context, rival *meta.Broker, newcomer []meta.Endpoint) bool {
	address := s.addressOf(rival)
	if address != s.addressOf(&meta.Broker{Endpoints: newcomer}) {
		return false
	}
	ctx, cancel := clock.Within(ctx, s.clock, inPlaceWait)
	defer cancel()
	probe, who := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	if s.ask(ctx, address, &probe, &who) != nil || !rival.HasDirectory(who.State.DirectoryID) {
		return false
	}
	question, logs := wire.NewReplicaLogsRequest(), wire.NewReplicaLogsResponse()
	return s.ask(ctx, address, &question, &logs) == nil && logs.ErrorCode == int16(kafka.ErrBrokerNotAvailable)
}
