package ops

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/fanout"
)

// A broker that refuses this client, for example at max.connections, may still replicate and serve other clients.
// The other brokers keep their connections to that broker, and relay requests for its reports.

// relayUnanswered changes the endpoints of the brokers that gave no answer, so that their reports are read through
// a broker that did answer. An endpoint stays unchanged if its broker does not answer that way either.
func (a *Conn) relayUnanswered(ctx context.Context, endpoints []Door, brokers kadm.BrokerDetails) {
	at := slices.IndexFunc(endpoints, func(d Door) bool { return !d.IsShut() && d.Via != nil })
	if at < 0 || ctx.Err() != nil {
		return
	}
	via := endpoints[at].Via
	var wg fanout.Group
	for _, b := range brokers {
		i := slices.IndexFunc(endpoints, func(d Door) bool { return d.Broker == b.NodeID })
		if i < 0 || !errors.Is(endpoints[i].err, healthcheck.ErrNoAnswer) {
			continue
		}
		d := &endpoints[i]
		wg.Go(func() {
			if a.seemsFrozen(Address(b.Host, b.Port)) {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
			defer cancel()
			if found := endpointVia(ctx, via, b); !found.IsShut() {
				d.err, d.Via, d.Cluster, d.members, d.relayed = nil, via, found.Cluster, found.members, true
			}
		})
	}
	wg.Wait()
}

// seemsFrozen reports whether the broker at an address accepts connections and has left a probe unanswered. Such a
// broker is not asked through another broker, because the request would only delay the other responses.
func (a *Conn) seemsFrozen(address string) bool {
	if a.Links == nil {
		return false
	}
	if !a.Links.isAside(address) { // SkipUnresponsive has already probed the addresses that it has blocked.
		a.Links.probe(address)
	}
	return a.Links.hasTimedOut(address) && a.listens(address)
}

// requestor returns where to send a request that any broker can answer. If some broker refuses this client, that is
// the broker that relays for it, because the client would otherwise insist on a controller that it cannot reach.
func (s *survey) requestor(client kmsg.Requestor) kmsg.Requestor {
	if at := slices.IndexFunc(s.endpoints, func(d Door) bool { return d.relayed }); at >= 0 {
		return s.endpoints[at].Via
	}
	return client
}
