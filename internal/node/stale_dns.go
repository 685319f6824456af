package node

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// DNS is the machine's name resolution. The broker uses it only to explain failed connections.
type DNS interface {
	// Lookup returns the addresses of a host name.
	Lookup(ctx context.Context, name string) ([]netip.Addr, error)
	// IsOwn reports whether the address belongs to this machine.
	IsOwn(netip.Addr) bool
}

// lookupMax is the timeout of one DNS lookup.
const lookupMax = time.Second

// arrivals records the addresses from which other brokers have connected. Only authenticated brokers get an entry.
type arrivals struct {
	mu       sync.Mutex
	byBroker map[kafka.BrokerID]reach.Arrival
}

func (a *arrivals) add(id kafka.BrokerID, from netip.Addr, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byBroker == nil {
		a.byBroker = map[kafka.BrokerID]reach.Arrival{}
	}
	a.byBroker[id] = a.byBroker[id].With(from, now)
}

func (a *arrivals) of(id kafka.BrokerID) reach.Arrival {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.byBroker[id]
}

func (a *arrivals) isEmpty() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.byBroker) == 0
}

func (n *Node) noteArrival(id kafka.BrokerID, remote string) {
	from, _ := netip.ParseAddrPort(remote) // A simulated network has no IP addresses, and the zero address is no evidence.
	n.arrivals.add(id, from.Addr(), n.o.Env.Clock.Now())
}

// lookUp resolves the host of a HOST:PORT. `ok` is false if the host is an IP address, or the DNS gave no answer.
func (n *Node) lookUp(ctx context.Context, address string) (l reach.Lookup, ok bool) {
	host, _, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || n.o.DNS == nil {
		return l, false
	}
	ctx, cancel := clock.Within(ctx, n.o.Env.Clock, lookupMax)
	defer cancel()
	addresses, err := n.o.DNS.Lookup(ctx, host)
	failure, isDNS := errors.AsType[*net.DNSError](err)
	return reach.Lookup{Name: host, Addresses: addresses}, err == nil || isDNS && failure.IsNotFound
}

// deniedNames warns of live brokers that this one could not find after a restart, or returns "". The name of a broker
// that is down may be missing on purpose, as that of a deleted pod is.
func (n *Node) deniedNames(image *meta.Image) string {
	var denied []string
	for _, b := range image.Brokers() {
		if b.IsLive() && n.peers.IsNameDenied(b.ID) {
			denied = append(denied, n.peers.Address(b.ID))
		}
	}
	if len(denied) == 0 {
		return ""
	}
	return `the DNS answers "no such host" for ` + strings.Join(denied, ", ") +
		"; this broker uses the last known addresses until it stops, so repair the DNS before you restart it"
}

// isNewToDNS reports whether this broker has started so recently that DNS caches may not have its address yet.
func (n *Node) isNewToDNS() bool { return n.o.Env.Clock.Since(n.started) < reach.DNSCacheMax }

// staleDNS returns the evidence that the name of broker `id`, which may be this broker, has an outdated DNS answer.
// It returns "" if there is none.
func (n *Node) staleDNS(ctx context.Context, id kafka.BrokerID) string {
	if id == n.dir.Identity().NodeID {
		if !n.isNewToDNS() {
			return ""
		}
		if l, ok := n.lookUp(ctx, n.advertisedToBrokers()); ok {
			return l.OwnMismatch(n.o.DNS.IsOwn)
		}
		return ""
	}
	if arrival := n.arrivals.of(id); arrival.IsFromNewAddress(n.o.Env.Clock.Now()) {
		if l, ok := n.lookUp(ctx, n.peers.Address(id)); ok {
			return l.PeerMismatch(id, arrival.From)
		}
	}
	return ""
}

// ownNameProblem returns the evidence that other brokers cannot find this starting broker by its name, or "".
// `links` are the results of probing the other brokers, and `probeSelf` returns the result of askOwnAddress.
func (n *Node) ownNameProblem(ctx context.Context, links []reach.Link, probeSelf func() error) string {
	l, ok := n.lookUp(ctx, n.advertisedToBrokers())
	if !ok {
		return ""
	}
	// Behind NAT or a load balancer, an address of another machine does lead to this broker.
	if evidence := l.OwnMismatch(n.o.DNS.IsOwn); evidence != "" && probeSelf() != nil {
		if len(l.Addresses) == 0 {
			evidence += " (in Kubernetes the brokers' headless service needs publishNotReadyAddresses: true)"
		}
		return evidence
	}
	// The name resolves correctly here, but the other brokers may have an outdated answer in their own DNS cache. The sign
	// is that no broker has connected. That sign needs an earlier registration, because nobody dials an unknown broker.
	me := n.quorum.Image().Broker(n.dir.Identity().NodeID)
	isLocal := slices.ContainsFunc(l.Addresses, netip.Addr.IsLoopback)
	if me != nil && !me.IsExpected() && !isLocal && n.arrivals.isEmpty() && slices.ContainsFunc(links, reach.Link.BothEndsAlive) {
		return "other brokers answer, but none of them has connected to " + n.advertisedToBrokers()
	}
	return ""
}
