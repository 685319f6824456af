package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"holdfast/internal/platform/env"
)

const (
	// ticketReuse is how long a ticket is used before the KDC is asked again. It is short, because a ticket is useless
	// once the broker has dropped the key for it.
	ticketReuse = time.Minute
	// failurePause is how long a client without a valid ticket waits before it asks the KDC again.
	failurePause = 5 * time.Second
)

// Login says who a client is, and which service it wants.
type Login struct {
	Service   string // the first part of the brokers' principals
	Principal string // Principal may be empty if there is no keytab.
	Keytab    string // If Keytab is empty, the ticket cache is used.
	Cache     string // If Cache is empty, the user's default ticket cache is used.
	UserID    string // the number of the system user, which is part of that cache's name
}

// Initiator logs a client in to brokers. It gets tickets when a connection needs them, and so renews none in the
// background. It is safe for concurrent use.
type Initiator struct {
	env   env.Env
	login Login
	dns   resolver

	turn    chan struct{} // turn holds one element while a login uses the fields below.
	kdc     kdcClient
	tickets map[string]hostTicket
}

// hostTicket is the last ticket for one broker, and the result of the last request for a new one.
type hostTicket struct {
	credential
	err      error
	askAgain time.Time
}

// NewInitiator reads krb5.conf, and checks the keytab if there is one. It does not contact a KDC.
func NewInitiator(e env.Env, getenv func(string) string, l Login) (*Initiator, error) {
	conf, err := readConf(e.FS, getenv)
	if err != nil {
		return nil, err
	}
	l.Cache = cmp.Or(l.Cache, getenv("KRB5CCNAME"))
	i := &Initiator{env: e, login: l, dns: net.DefaultResolver, turn: make(chan struct{}, 1), kdc: kdcClient{env: e, conf: conf},
		tickets: map[string]hostTicket{}}
	if l.Keytab != "" {
		_, err = i.readKeys()
	}
	return i, err
}

// Begin returns the first message of a login at the broker with the given host name.
func (i *Initiator) Begin(ctx context.Context, host string) (*Session, []byte, error) {
	c, err := i.ticket(ctx, principalHost(host))
	if err != nil {
		return nil, nil, err
	}
	authenticator, err := types.NewAuthenticator(c.client.realm, c.client.name())
	if err != nil {
		return nil, nil, err
	}
	// The checksum field holds the length of the channel bindings, 16 zeros for none, and the flags (RFC 4121, 4.1.1).
	authenticator.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 20: gssapi.ContextFlagInteg, 23: 0}}
	var encoded []byte
	err = guarded(func() error {
		request, err := messages.NewAPReq(c.ticket, c.key, authenticator)
		if err == nil {
			encoded, err = request.Marshal()
		}
		return err
	})
	return &Session{key: c.key, sequence: authenticator.SeqNumber}, contextToken(requestPrefix, encoded), err
}

// ticket returns a ticket for a broker. While the KDC gives no new one, the last one is used until it expires.
func (i *Initiator) ticket(ctx context.Context, host string) (credential, error) {
	select {
	case i.turn <- struct{}{}:
		defer func() { <-i.turn }()
	case <-ctx.Done():
		return credential{}, ctx.Err()
	}
	t := i.tickets[host]
	if i.env.Clock.Now().Before(t.askAgain) {
		return t.credential, t.err
	}
	t.err = guarded(func() error {
		fresh, err := i.fetch(ctx, host)
		if err == nil {
			t.credential = fresh
		}
		return err
	})
	if ctx.Err() != nil { // The end of this login must not fail the others.
		return credential{}, ctx.Err()
	}
	now := i.env.Clock.Now()
	if t.askAgain = now.Add(failurePause); now.Before(t.end) {
		t.err, t.askAgain = nil, now.Add(min(ticketReuse, t.end.Sub(now)))
	}
	maps.DeleteFunc(i.tickets, func(_ string, old hostTicket) bool { return now.After(old.end) && now.After(old.askAgain) })
	i.tickets[host] = t
	return t.credential, t.err
}

// fetch gets a new ticket for a broker. If the KDC does not know the host, it asks again with the host's canonical name.
func (i *Initiator) fetch(ctx context.Context, host string) (credential, error) {
	granting, err := i.grantingTicket(ctx)
	if err != nil {
		return credential{}, err
	}
	c, err := i.brokerTicket(ctx, host, granting)
	refusal, isRefusal := errors.AsType[messages.KRBError](err)
	if !isRefusal || refusal.ErrorCode != errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN {
		return c, err
	}
	canonical := i.kdc.conf.canonicalName(ctx, i.dns, host)
	if canonical == host {
		return c, err
	}
	c, err = i.brokerTicket(ctx, canonical, granting)
	if err != nil {
		return c, fmt.Errorf("the KDC does not know %s, whose canonical name is %s: %w", host, canonical, err)
	}
	return c, nil
}

// brokerTicket exchanges a ticket-granting ticket for a ticket for a broker, whose realm must be the client's or trust it
// directly.
func (i *Initiator) brokerTicket(ctx context.Context, host string, granting credential) (c credential, err error) {
	c = granting
	own := c.client.realm
	broker := principal{[]string{i.login.Service, host}, cmp.Or(i.kdc.conf.realmOf(host), i.kdc.conf.defaultRealm(), own)}
	services := []principal{broker}
	if broker.realm != own {
		services = []principal{grantingService(own, broker.realm), broker}
	}
	for _, service := range services {
		if c, err = i.kdc.ticketFor(ctx, service, c); err != nil {
			return credential{}, fmt.Errorf("ask for %s: %w", service, err)
		}
	}
	return c, requireAES("the session key", c.key.KeyType)
}

// Session is the client's side of one login after its first message.
type Session struct {
	key      types.EncryptionKey
	sequence int64
	replied  bool // whether the broker has replied before
}

// Challenge verifies the broker's offer, and returns the client's last message. The offer is signed with the session
// key, which only a broker with the service's key can read.
//
// Redpanda answers the ticket with an empty message, and sends its offer after an empty message from the client.
func (s *Session) Challenge(offer []byte) (done bool, choice []byte, err error) {
	isFirst := !s.replied
	s.replied = true
	if isFirst && len(offer) == 0 {
		return false, nil, nil
	}
	layers, err := fromBroker.unwrap(s.key, offer)
	if err != nil {
		return false, nil, fmt.Errorf("the broker's answer to the Kerberos ticket: %w", err)
	}
	if layers&noSecurityLayer[0] == 0 {
		return false, nil, errors.New("the broker demands a security layer of GSSAPI, which is not supported")
	}
	choice, err = fromClient.wrap(s.key, s.sequence)
	return true, choice, err
}
