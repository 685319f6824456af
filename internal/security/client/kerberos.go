package client

import (
	"cmp"
	"context"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/kerberos"
)

// setKerberosOptions applies the options of a Krb5LoginModule.
func (s *Settings) setKerberosOptions(options map[string]string) {
	s.kerberos = kerberos.Login{Service: cmp.Or(options["serviceName"], s.kerberos.Service), Principal: options["principal"],
		Cache: options["ticketCache"]}
	if strings.EqualFold(options["useKeyTab"], "true") || !strings.EqualFold(options["useTicketCache"], "true") {
		s.kerberos.Keytab = options["keyTab"]
	}
}

// UsesTicketCache reports whether the client logs in with a ticket from `kinit`, which it cannot renew.
func (s Settings) UsesTicketCache() bool {
	return s.Mechanism() == kafka.GSSAPI && s.kerberos.Keytab == ""
}

// ForSystemUser returns a copy of the settings whose default ticket cache is that of the user with the given id.
func (s Settings) ForSystemUser(id int) Settings {
	s.systemUser = id
	return s
}

// TicketError is returned if the client cannot get a Kerberos ticket. It does not wrap its cause, so that a network
// error of the KDC is not taken for one of the broker.
type TicketError struct{ Cause string }

// Error implements error.
func (e *TicketError) Error() string { return "cannot get a Kerberos ticket: " + e.Cause }

// kerberosMechanism is GSSAPI for franz-go. All connections share its tickets.
type kerberosMechanism struct{ initiator *kerberos.Initiator }

func (s Settings) kerberosMechanism(fs vfs.FS) (sasl.Mechanism, error) {
	e, login := env.NewReal(), s.kerberos
	e.FS, login.Service, login.UserID = fs, cmp.Or(login.Service, "kafka"), strconv.Itoa(s.systemUser)
	initiator, err := kerberos.NewInitiator(e, os.Getenv, login)
	return kerberosMechanism{initiator}, err
}

// Name implements sasl.Mechanism.
func (kerberosMechanism) Name() string { return kafka.GSSAPI }

// Authenticate implements sasl.Mechanism.
func (m kerberosMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	session, first, err := m.initiator.Begin(ctx, host)
	if err != nil {
		return nil, nil, &TicketError{Cause: err.Error()}
	}
	return session, first, nil
}
