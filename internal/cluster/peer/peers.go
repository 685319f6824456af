package peer

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

// CommandID is the broker id under which a command connects to brokers. A command cannot use the id of the broker that
// it works for, which may be running: a broker refuses connections from a peer with its own id.
const CommandID = kafka.BrokerID(math.MaxInt32)

// Purpose keeps apart what must not wait for each other: a connection answers in
// the order it was asked.
type Purpose uint8

// The purposes.
const (
	Data    Purpose = iota // fetches of replicas; they may be parked
	Raft                   // messages of the metadata quorum
	Control                // progress, questions, reports: answered at once
	Command                // commands for the controller: answered when committed
	Pull                   // metadata for observers; may be parked
	Report                 // how a member is, for operators; answers may be large
	// Requests about transactions wait 100 ms at most. A verification may wait for a marker, and what has waited once is
	// likely to wait again.
	Marker       // markers of transactions
	Verification // whether a partition belongs to a transaction
	Overdue      // both, once they were answered "not yet"; questions about old transactions
	Position     // where groups stand; it waits for their commits
	Notice       // what groups have missed
	Mirror       // offsets that a link commits, and records that it compares; checks of a store
	Archive      // what a restore point asks
	// Requests about share groups wait 100 ms at most, too.
	Queue        // loads and writes of share-partitions
	QueueOverdue // those that were answered "not yet"
	Letter       // dead letters
	Heartbeat    // heartbeats: small, and never behind a large message that is being lost
	LargeCommand // commands that fill several packets: where those are lost, the small ones still pass
	ReadBack     // what a broker reads of the archive; it waits for the store
	SchemaRead   // what is read from the schema registry
	SchemaChange // its other calls, which may wait for a commit
	probing      // one probe of a link, see Probe
)

var purposeNames = [...]string{"data", "raft", "control", "command", "pull", "report", "marker", "verification", "overdue", "position",
	"notice", "mirror", "archive", "queue", "queue overdue", "letter", "heartbeat", "large command", "read back", "schema read",
	"schema change", "probe"}

// String is the purpose's name in the log.
func (p Purpose) String() string { return purposeNames[p] }

func (p Purpose) carriesCommands() bool { return p == Command || p == LargeCommand }

// Options are what the connections are made of. Env, Log, Secret and Self are set.
type Options struct {
	Env env.Env
	Log *slog.Logger
	// Secret is what this broker proves to know at this moment. It never waits.
	Secret func() auth.Secret
	// Self is who this broker is now. It never waits. When the answer changes (the
	// cluster has been founded), the connections are made anew.
	Self func() auth.Identity
	// Trusted speaks plainly with brokers of other machines if they do so too.
	Trusted bool
	// Encryption is shared with the connections that this broker accepts. nil: a zero Policy.
	Encryption *seal.Policy
	// Epoch is the broker epoch that the metadata here gives a broker; nil: unknown.
	// It never waits.
	Epoch func(kafka.BrokerID) kafka.BrokerEpoch
	// Greeted reports whether a hello with that nonce has come to this broker's own door. It
	// never waits. nil: this broker does not find out which addresses are its own.
	Greeted func(auth.Nonce) bool
	// Greets hears of each hello before it is sent. It never waits. nil: nobody cares.
	Greets func(auth.Nonce)
	// Lost hears of each connection that ended by itself, after one look at whether
	// another can be made. It must not wait. nil: nobody cares.
	Lost func(Loss)
	// LeftBehind hears that who is at an address belongs to a later founding of this
	// broker's cluster. It must not wait. nil: nobody cares.
	LeftBehind func(address string, refused *auth.RefusedError)
	// Met hears of each connection that was made and proven. It must not wait. nil: nobody
	// cares.
	Met func(kafka.BrokerID)
	// Troubled hears of each connection that was lost or could not be made, and of each request that was given up. It must
	// not wait. nil: nobody cares.
	Troubled func(kafka.BrokerID)
}

// Loss is a connection that ended by itself.
type Loss struct {
	Broker kafka.BrokerID
	// Epoch is the broker epoch that the metadata gave the broker when the last request
	// was sent that it answered on this connection. It answered, and so this is its own
	// epoch or an earlier one: what is late tells nothing about a new incarnation.
	Epoch kafka.BrokerEpoch
	// Refused: the next connection was refused, because nobody listens there. With
	// the end of this one that is one peer's half of a proof of death.
	Refused bool
	Err     error // how the connection ended
}

// Peers are the connections to other brokers. It is safe for concurrent use.
type Peers struct {
	o      Options
	ctx    context.Context
	cancel context.CancelFunc
	group  sync.WaitGroup
	// resolver serves all dials.
	resolver *vnet.Resolver
	// watching starts watchSilence with the first link.
	watching sync.Once

	mu struct {
		sync.Mutex
		closed bool
		links  map[linkKey]*link
		places places
		// closedBy holds the epoch of each broker that has closed a connection, until a new one is made.
		closedBy map[kafka.BrokerID]kafka.BrokerEpoch
	}
}

// linkKey names a link: to a broker, or to whoever is at an address.
type linkKey struct {
	broker  kafka.BrokerID
	address string
	purpose Purpose
	session int // numbers the connections for Data
	// relays: broker passes the requests on to relaysTo.
	relays   bool
	relaysTo kafka.BrokerID
}

// Name sets the addresses that the operator has written, HOST:PORT each and none of
// this broker's own, where brokers are looked for that are not where the metadata has
// them.
func (p *Peers) Name(addresses []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.places.named = slices.Clone(addresses)
}

// Told takes the addresses that another member of the cluster was started with. Brokers are
// looked for there as well. It never waits.
func (p *Peers) Told(from kafka.BrokerID, addresses []string) {
	p.mu.Lock()
	p.mu.places.hear(addresses)
	p.mu.Unlock()
	p.Heard(from)
}

// SetAddress sets where a broker is, as the metadata says; empty: it is not known.
// A connection that exists stays.
func (p *Peers) SetAddress(broker kafka.BrokerID, address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.places.register(broker, address)
}

// Address is where the broker is, empty when that is not known.
func (p *Peers) Address(broker kafka.BrokerID) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.places.best(broker)
}

// Learned lists the brokers that have proved who they are, with the addresses at
// which they were met.
func (p *Peers) Learned() map[kafka.BrokerID]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.mu.places.proven)
}

// ForSession returns the client that fetches from a broker. Each fetch session, numbered from 0, has its own connection.
func (p *Peers) ForSession(broker kafka.BrokerID, session int) *Client {
	return p.client(linkKey{broker: broker, purpose: Data, session: session})
}

// For speaks with a broker. Calling it costs no connection.
func (p *Peers) For(broker kafka.BrokerID, purpose Purpose) *Client {
	return p.client(linkKey{broker: broker, purpose: purpose})
}

// At speaks with whoever is at HOST:PORT, before it is known who that is.
func (p *Peers) At(address string) *Client {
	return p.client(linkKey{broker: kafka.NoBroker, address: address, purpose: Control})
}

func (p *Peers) client(k linkKey) *Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.mu.links[k]
	if l == nil {
		l = newLink(p, k)
		p.mu.links[k] = l
	}
	return &Client{l}
}

// Refused connects to the broker anew and reports whether it refuses, as failureOf defines that. It waits for the
// network, a second at most for the lookup and for each address. The error is any other failure, or a refusal at an
// address that may be outdated.
func (p *Peers) Refused(broker kafka.BrokerID) (bool, error) {
	at := p.Address(broker)
	if at == "" {
		return false, ErrUnknown
	}
	_, err := p.dial(p.ctx, at, net.Conn.Close)
	if vnet.IsRefused(err) && p.showsDeath(broker, err) {
		return true, nil
	}
	return false, err
}

// Handshake connects to the broker anew, proves both ends, and closes the connection. It waits
// for the network, a few seconds at most.
func (p *Peers) Handshake(broker kafka.BrokerID) error {
	at := p.Address(broker)
	if at == "" {
		return ErrUnknown
	}
	c, err := newLink(p, linkKey{broker: broker, purpose: Report}).open(at, false)
	if err != nil {
		return err
	}
	c.fail(ErrClosed)
	return nil
}

// learn notes at which address a broker has proved itself, and whether it was looked for
// elsewhere first. It reports whether that is news worth a line.
func (p *Peers) learn(broker kafka.BrokerID, address string, guessed bool) (news bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	news = p.mu.places.prove(broker, address)
	if guessed {
		p.mu.places.moved[broker] = true
	}
	return news
}

// noteGone notes that a connection was lost and could not be made again, and
// reports whether that is news worth a line.
func (p *Peers) noteGone(broker kafka.BrokerID) (news bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	news = p.mu.places.met[broker]
	delete(p.mu.places.met, broker)
	return news
}

// Heard tells that there is a connection to or from the broker: whoever waits before
// connecting to it again need not. It never waits.
func (p *Peers) Heard(broker kafka.BrokerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.o.Env.Clock.Now()
	for k, l := range p.mu.links {
		if k.broker == broker {
			l.reached.Store(&now)
			clock.Signal(l.heard)
		}
	}
}

// unlearn forgets a broker's address: somebody else was there, this broker itself perhaps.
func (p *Peers) unlearn(broker kafka.BrokerID, address string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.places.forget(broker)
	if errors.Is(err, ErrSelf) {
		p.mu.places.own[address] = true
	}
}

// guesses are the addresses at which a broker may be that is not at Address.
func (p *Peers) guesses(broker kafka.BrokerID, turn int) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.places.guesses(broker, turn)
}

func (p *Peers) troubled(broker kafka.BrokerID) {
	if p.o.Troubled != nil && broker != kafka.NoBroker {
		p.o.Troubled(broker)
	}
}

func (p *Peers) epoch(broker kafka.BrokerID) kafka.BrokerEpoch {
	if p.o.Epoch == nil {
		return -1
	}
	return p.o.Epoch(broker)
}

// clientID is what requests name as their sender, for logs.
func (p *Peers) clientID() string {
	return "broker-" + strconv.Itoa(int(p.o.Self().Broker))
}
