package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/security/kerberos/kerberostest"
)

const kerberosPort, keytabFile = ":9094", "/broker.keytab"

var serviceKey = kerberostest.KeyOf("kafka/brokers@EXAMPLE.COM")

func kerberosSettings(w *world) []string {
	w.keytab = kerberostest.Keytab(serviceKey)
	return []string{"sasl.enabled.mechanisms", "GSSAPI", "gssapi.sasl.jaas.config", kerberostest.JAAS(keytabFile, serviceKey.Principal)}
}

// withTickets returns the cluster as its clients see it on the Kerberos listeners, with tickets that end `left` from now.
func (s *site) withTickets(left time.Duration) *site {
	view := *s
	view.addresses = nil
	for _, b := range s.brokers {
		view.addresses = append(view.addresses, b.Host+kerberosPort)
	}
	view.login = []kgo.Opt{kgo.SASL(kerberostest.Mechanism(func() (first, last []byte) {
		l := kerberostest.NewLogin("alice@EXAMPLE.COM", serviceKey, time.Now())
		l.Content.EndTime = l.Content.AuthTime.Add(left)
		return l.First(), l.Last()
	}))}
	return &view
}

// beginKerberos writes and reads a topic with tickets. At the end, an expired ticket must be refused.
func beginKerberos(w *world) func() {
	s := w.main.withTickets(time.Hour).newStream("tickets", 1)
	s.load()
	s.follow()
	return func() {
		expired := w.main.withTickets(-time.Hour).client()
		defer expired.Close()
		w.insist("an expired ticket is refused", func(ctx context.Context) error {
			if err := expired.Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
				return fmt.Errorf("the login ended with %v", err)
			}
			return nil
		})
		if len(s.judge()) > 0 {
			w.meet("kerberos")
		}
	}
}
