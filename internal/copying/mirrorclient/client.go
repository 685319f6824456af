package mirrorclient

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/env"
	"holdfast/internal/security/client"
)

const (
	dialLimit = 5 * time.Second
	// timeoutOverhead is how long a response may take beyond the wait time that the request itself allows.
	timeoutOverhead = 10 * time.Second
	// replyMax is the maximum size of one response. The source sends the first batch whatever its size, and this
	// cluster accepts batches of up to 100 MiB.
	replyMax = 128 << 20
)

// Source is a client of a source cluster that speaks Kafka's protocol. It implements mirrorsvc.Source.
type Source struct {
	env     env.Env
	tls     *tls.Config
	login   []sasl.Mechanism
	id      string
	servers []string
	client  *kgo.Client
	dials   atomic.Int64

	registry registry
}

// Open creates a Source from the properties of a link, and reads the files that the properties name. It does not
// connect.
func Open(properties []config.Setting, e env.Env) (*Source, error) {
	s := &Source{env: e, id: "holdfast-mirror"}
	var security client.Settings
	properties, err := s.registry.read(properties, s)
	if err != nil {
		return nil, err
	}
	for _, p := range properties {
		switch p.Key {
		case config.LinkServers:
			s.servers = strings.FieldsFunc(p.Value, func(r rune) bool { return r == ',' || r == ' ' })
		case "client.id":
			s.id = p.Value
		default:
			if security, err = security.With(p.Key, p.Value); err != nil {
				return nil, fmt.Errorf("%s: %w", p.Origin, err)
			}
		}
	}
	if err := security.Check(); err != nil {
		return nil, err
	}
	if security.UsesTicketCache() {
		return nil, errors.New("a link needs a keytab for GSSAPI, because a ticket from kinit expires; " +
			"set sasl.kerberos.keytab and sasl.kerberos.principal")
	}
	for i, server := range s.servers {
		protocol, address := config.CutProtocol(server)
		if err := security.CheckProtocol(protocol); err != nil {
			return nil, fmt.Errorf("%s: %w", config.LinkServers, err)
		}
		s.servers[i] = address
	}
	if s.tls, err = security.TLS(e.FS); err != nil {
		return nil, err
	}
	if s.login, err = security.SASL(e.FS); err != nil {
		return nil, err
	}
	if err := s.registry.open(s); err != nil {
		return nil, err
	}
	s.client, err = s.newClient(&s.dials, kgo.SeedBrokers(s.servers...), kgo.RequestRetries(2),
		kgo.MetadataMinAge(100*time.Millisecond))
	return s, err
}

// Dials returns the number of connection attempts so far, excluding those of Readers.
func (s *Source) Dials() int64 { return s.dials.Load() }

// Close closes the Source's connections, but not the connections of its Readers.
func (s *Source) Close() {
	s.client.Close()
	s.registry.close()
}

// newClient creates a franz-go client that counts its connection attempts in `dials`, because the library
// reconnects without telling the caller.
func (s *Source) newClient(dials *atomic.Int64, more ...kgo.Opt) (*kgo.Client, error) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		conn, err := s.env.Dialer(dialLimit).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return client.Encrypt(ctx, conn, s.tls, address)
	}
	options := []kgo.Opt{kgo.Dialer(dial), kgo.ClientID(s.id), kgo.DisableClientMetrics(), kgo.RequestTimeoutOverhead(timeoutOverhead),
		kgo.BrokerMaxReadBytes(replyMax), kgo.ConnIdleTimeout(5 * time.Minute)}
	if len(s.login) > 0 {
		options = append(options, kgo.SASL(s.login...))
	}
	return kgo.NewClient(append(options, more...)...)
}

// failure converts a franz-go error to an error with a cause. `what` describes the request for the message.
func failure(what string, err error) *mirrorsource.Error {
	code, _ := errors.AsType[*kerr.Error](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, noToken := errors.AsType[*client.TokenError](err)
	_, unsigned := errors.AsType[*client.SigningError](err)
	_, noTicket := errors.AsType[*client.TicketError](err)
	_, hungUp := errors.AsType[*kgo.ErrFirstReadEOF](err)
	alert, _ := errors.AsType[*net.OpError](err)
	switch {
	case code != nil:
		return refusal(what, code.Code)
	case untrusted, noToken, noTicket, unsigned, alert != nil && alert.Op == "remote error":
		return mirrorsource.Errorf(mirrorsource.LoginRefused, "%s: %v; check the link's settings for TLS and SASL", what, err)
	case hungUp:
		return mirrorsource.Errorf(mirrorsource.LoginRefused,
			"%s: the source has closed the connection at once; check the link's security.protocol", what)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return mirrorsource.Errorf(mirrorsource.Unreachable, "%s: the source has not answered in time", what)
	case errors.Is(err, io.EOF):
		return mirrorsource.Errorf(mirrorsource.Unreachable, "%s: the source has closed the connection", what)
	}
	return mirrorsource.Errorf(mirrorsource.Unreachable, "%s: %v", what, err)
}

// refusal converts a Kafka error code to an error with a cause, or to nil if the code is 0. `what` describes the
// request for the message.
func refusal(what string, code int16) *mirrorsource.Error {
	err := kerr.TypedErrorForCode(code)
	switch err {
	case nil:
		return nil
	case kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState:
		return mirrorsource.Errorf(mirrorsource.LoginRefused,
			"%s: the source refuses the link's login (%s); check its mechanism and credentials", what, err.Message)
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return mirrorsource.Errorf(mirrorsource.Forbidden, "%s: the link's user lacks the permission (%s); grant it at the source",
			what, err.Message)
	case kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable,
		kerr.ReplicaNotAvailable, kerr.KafkaStorageError,
		// A broker that has just started also returns these errors, so only a Metadata response decides whether a
		// topic is missing.
		kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID:
		return mirrorsource.Errorf(mirrorsource.NoLeader, "%s: %s", what, err.Message)
	case kerr.CorruptMessage:
		return mirrorsource.Errorf(mirrorsource.Corrupt, "%s: the source cannot read its own records", what)
	}
	return mirrorsource.Errorf(mirrorsource.Failed, "%s: %v", what, err)
}
