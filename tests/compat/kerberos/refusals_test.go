//go:build rig

package kerberos_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/security/kerberos/kerberostest"
)

// ticketOf gets a short-lived ticket with MIT's tools. It returns a function that makes a login with that ticket and the
// current time, also after the ticket has expired, when no real client would send it.
func (r *realms) ticketOf(client, keytab, service string) func() kerberostest.Mechanism {
	r.run("kinit", "-l", shortLife.String(), "-kt", keytab, client)
	r.run("kvno", service+"@"+home)
	cache, err := credentials.LoadCCache(r.path("tickets"))
	check(r.t, err)
	entry, _ := cache.GetEntry(types.NewPrincipalName(1, service))
	var ticket messages.Ticket
	check(r.t, ticket.Unmarshal(entry.Ticket))
	return func() kerberostest.Mechanism {
		l := kerberostest.NewLogin(client, kerberostest.Key{}, time.Now())
		l.Content.Key = entry.Key
		first := l.FirstWith(ticket)
		return func() ([]byte, []byte) { return first, l.Last() }
	}
}

func TestExpiredReplayedAndForeignTicketsAreRefused(t *testing.T) {
	t.Parallel()
	const alice, service = "alice@" + home, "kafka/localhost"
	r := startRealms(t)
	r.admin(home, "addprinc -randkey host/localhost", "ktadd -k broker.keytab host/localhost")
	h, addresses := r.startBrokers(1, plaintext)
	// Each login comes from another loopback address, because the log has one refusal a minute for each address.
	from := byte(1)
	logIn := func(m kerberostest.Mechanism) error {
		from++
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, from)}}
		c, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.SASL(m), kgo.Dialer(dialer.DialContext), kgo.DisableClientMetrics())
		check(t, err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		return c.Ping(ctx)
	}
	refused := func(m kerberostest.Mechanism, want error, cause string) {
		t.Helper()
		if err := logIn(m); !errors.Is(err, want) {
			t.Fatalf("%s: got %v, want %v", cause, err, want)
		}
		awaitLog(t, h.Processes()[0], cause, 1)
	}
	valid := r.ticketOf(alice, "alice.keytab", service)
	expired, once := time.After(refusedAfter), valid()
	check(t, logIn(once))
	refused(once, io.EOF, "the login is a replay")
	refused(r.ticketOf("Bob@"+partner, "bob.keytab", service)(), kerr.SaslAuthenticationFailed, "no rule applies to the principal")
	refused(r.ticketOf(alice, "alice.keytab", "host/localhost")(), kerr.SaslAuthenticationFailed, "but this listener serves")
	refused(startRealms(t).ticketOf(alice, "alice.keytab", service)(), kerr.SaslAuthenticationFailed, "does not decrypt the ticket")
	check(t, logIn(valid()))
	<-expired
	refused(valid(), kerr.SaslAuthenticationFailed, "the ticket expired")
}
