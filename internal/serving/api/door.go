package api

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

// DoorOptions are what a door is made of. All fields are set but for Encryption, Proven and Arrived.
type DoorOptions struct {
	// Self is who this broker is now. It never waits.
	Self func() auth.Identity
	// Secret is what brokers prove to know at this moment. With the zero one, no connection
	// becomes a broker's. It never waits.
	Secret func() auth.Secret
	// Trusted speaks plainly with brokers of other machines if they do so too.
	Trusted  bool
	Rand     interface{ Read([]byte) }
	Log      *slog.Logger
	Services Services
	// Encryption is shared with the connections that this broker dials. Nil: a zero Policy.
	Encryption *seal.Policy
	// Proven hears of each broker that has proved itself here, except for a probe. It never waits. Nil:
	// nobody cares.
	Proven func(kafka.BrokerID)
	// Arrived is called with the remote address of each connection on which a broker has authenticated, including
	// probes. It must not block, and may be nil.
	Arrived func(who auth.Identity, remote string)
}

// Door is what a server hands requests to. It turns the connections of other
// brokers into broker connections, answers what brokers say before and beside the
// API of clients, and passes everything else to that API once it is open. It is
// safe for concurrent use.
type Door struct {
	o    DoorOptions
	api  atomic.Pointer[API]
	away atomic.Bool // see TurnAway
	own  ownHellos   // that came here
	sent ownHellos
}

// NewDoor makes a door that lets brokers in only.
func NewDoor(o DoorOptions) *Door {
	o.Encryption = cmp.Or(o.Encryption, new(seal.Policy))
	return &Door{o: o}
}

// Open lets clients in. Until then their connections are reset.
func (d *Door) Open(a *API) { d.api.Store(a) }

// TurnAway begins or ends the time in which this broker would mislead clients with stale metadata. Their connections are
// reset, unless they only log in and ask how it is.
func (d *Door) TurnAway(away bool) { d.away.Store(away) }

// IsTurningAway reports whether it is that time.
func (d *Door) IsTurningAway() bool { return d.away.Load() }

// leadsToReport greets only our own commands: KafkaJS and librdkafka keep an address that has answered ApiVersions, and
// would never try the next one. The client id is a hint, and grants nothing.
func leadsToReport(h *wire.RequestHeader) bool {
	if h.Key == wire.KeyApiVersions {
		return hasOwnClientID(h)
	}
	return h.Key == wire.KeySASLHandshake || h.Key == wire.KeySASLAuthenticate || h.Key == wire.KeyDescribeCluster
}

// hasOwnClientID reports whether the client id is like the default one of Holdfast's commands, console and mirrors.
func hasOwnClientID(h *wire.RequestHeader) bool {
	return h.ClientID != nil && strings.HasPrefix(*h.ClientID, "holdfast")
}

// Admits reports whether an address may make another connection, by its quota, and counts it.
func (d *Door) Admits(ip string) bool {
	a := d.api.Load()
	return a == nil || a.meter.Admits(a.o.Quorum.Image().Quotas(), ip)
}

// Limits implements server.Handler. Until a connection is a broker's, the frames
// of brokers are refused, those of the handshake apart.
func (d *Door) Limits(c *Conn, key kafka.APIKey) (frameMax, decodeFactor int) {
	if wire.IsPrivate(key) && !c.ExpectsRawToken() {
		if _, broker := c.Peer(); broker || isHandshake(key) {
			return wire.Limits(key)
		}
		return 0, 1
	}
	if a := d.api.Load(); a != nil && !owesProof(c) {
		return a.Limits(c, key)
	}
	return 0, 1
}

// owesProof reports whether the connection has begun TLS as a broker's, and has not proved that it is one.
func owesProof(c *Conn) bool { return c.sealed && !isBroker(c) }

func isHandshake(key kafka.APIKey) bool {
	return key == wire.KeyBrokerHello || key == wire.KeyBrokerProof
}

// Begin implements server.Handler.
func (d *Door) Begin(r *Request) (*Reply, Pending) {
	first := !r.Conn.asked
	r.Conn.asked = true
	handshake := r.Conn.handshake
	r.Conn.handshake = nil // nothing comes between hello and proof
	key := r.Header.Key
	a := d.api.Load()
	switch {
	case key == wire.KeyBrokerHello && first:
		return d.hello(r), nil
	case key == wire.KeyBrokerProof && handshake != nil:
		return d.proof(r, handshake), nil
	case owesProof(r.Conn):
		return d.refuse(r, "the connection has not proved that it knows the broker secret"), nil
	case wire.IsPrivate(key):
		return d.private(r)
	case a == nil:
		return awayReply(), nil // starting: the client comes again
	case d.away.Load() && !isBroker(r.Conn) && !leadsToReport(&r.Header):
		return awayReply().Because("the disk of this broker hangs"), nil
	case key == wire.KeySASLAuthenticate && isBroker(r.Conn):
		return d.handOver(r), nil
	}
	return a.Begin(r)
}

// refuse closes a connection that asks for what only brokers may.
func (d *Door) refuse(r *Request, why string) *Reply {
	return r.drop("a request between brokers is refused", "request", wire.Name(r.Header.Key), "reason", why)
}

// hello begins the handshake.
func (d *Door) hello(r *Request) *Reply {
	q := wire.NewBrokerHelloRequest()
	if err := q.Decode(r.body, r.Header.Version); err != nil {
		return d.refuse(r, "malformed request: "+err.Error())
	}
	own := auth.Challenge{Identity: d.o.Self(), Listener: r.Conn.Listener, Sealed: !d.o.Trusted && !config.IsLoopback(r.Conn.Client)}
	d.o.Rand.Read(own.Nonce[:])
	hello := auth.Hello{Identity: auth.Identity{Broker: kafka.BrokerID(q.BrokerID), Cluster: q.ClusterID, Founding: kafka.Founding(q.Founding)}, Sealed: q.Sealed}
	if copy(hello.Nonce[:], q.Nonce) != len(hello.Nonce) || len(q.Nonce) != len(hello.Nonce) {
		return d.refuse(r, "malformed request: wrong length of the nonce")
	}
	if d.o.Encryption.PlainProbes && q.Probe {
		own.Sealed = false
	}
	hello.TLS = q.TLS
	secret := d.o.Secret()
	machine, err := auth.Answer(secret, own, hello)
	out := wire.NewBrokerHelloResponse()
	out.Notice = secret.Notice(hello.Nonce, hello.Cluster, own.Founding)
	if err != nil {
		if hello.Broker == own.Broker {
			d.own.add(hello.Nonce)
		}
		out.ErrorCode, out.ErrorMessage = d.handshakeFailed(r, hello.Broker, err, d.sent.has(hello.Nonce))
		if refused, ok := errors.AsType[*auth.RefusedError](err); ok {
			out.Founding = int64(refused.Founding)
		}
		if errors.Is(err, kafka.ErrInconsistentClusterID) {
			out.ClusterID = own.Cluster
		}
		return respond(r, &out)
	}
	out.BrokerID, out.ClusterID, out.Listener, out.Nonce, out.Sealed, out.Founding = int32(own.Broker), own.Cluster, own.Listener, own.Nonce[:], own.Sealed, int64(own.Founding)
	r.Conn.handshake, r.Conn.probes = machine, q.Probe
	if machine.NeedsTLS() {
		out.TLS, r.Conn.sealed = true, true
		r.Conn.encrypt = func(nc net.Conn) (net.Conn, error) {
			stream, binding, err := d.o.Encryption.Server(nc)
			if err != nil {
				return nil, err
			}
			machine.Bind(binding)
			return stream, nil
		}
	}
	return respond(r, &out)
}

// proof ends the handshake.
func (d *Door) proof(r *Request, machine *auth.Responder) *Reply {
	q := wire.NewBrokerProofRequest()
	if err := q.Decode(r.body, r.Header.Version); err != nil {
		return d.refuse(r, "malformed request: "+err.Error())
	}
	var theirs auth.Proof
	if copy(theirs[:], q.Proof) != len(theirs) || len(q.Proof) != len(theirs) {
		theirs = auth.Proof{}
	}
	who, own, err := machine.Proved(theirs)
	out := wire.NewBrokerProofResponse()
	if err != nil {
		out.ErrorCode, out.ErrorMessage = d.handshakeFailed(r, kafka.NoBroker, err, false)
		return respond(r, &out)
	}
	out.Proof = own[:]
	r.Conn.Principal = brokerPrincipal(who.Broker)
	r.Conn.peer.Store(&who)
	if d.o.Arrived != nil {
		d.o.Arrived(who, r.Conn.Client)
	}
	if d.o.Proven != nil && !r.Conn.probes {
		d.o.Proven(who.Broker)
	}
	return respond(r, &out)
}

// handshakeFailed is the answer to who is refused. own: it is this broker, which has found out
// that an address leads to itself.
func (d *Door) handshakeFailed(r *Request, claimed kafka.BrokerID, err error, own bool) (int16, *string) {
	say := d.o.Log.Warn
	if own {
		say = d.o.Log.Debug
	}
	say("refusing a broker connection", "client", r.Conn.Client, "listener", r.Conn.Listener, "claimed_broker", claimed, "error", err)
	code := kafka.ErrSaslAuthenticationFailed
	_ = errors.As(err, &code)
	why := err.Error()
	return int16(code), &why
}
