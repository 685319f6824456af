package cluster_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/harness/brokertest"
)

func TestTLS_AnIssuerEndsTheChain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		issuer := certstest.New(t).Intermediate(t, "issuer", time.Minute)
		own := issuer.Issue(t, pkix.Name{CommonName: "broker"}, 100*24*time.Hour)
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "listeners",
			"PLAIN://broker:9092,SSL://broker:9093",
			"listener.security.protocol.map", "PLAIN:PLAINTEXT,SSL:SSL",
			"ssl.keystore.key", own.KeyPEM(t), "ssl.keystore.certificate.chain", own.PEM()+issuer.PEM())
		r.MustStart()
		for _, ended := range []bool{false, true} {
			if _, body := r.Get("/v1/status"); !strings.Contains(body, "CN=issuer") || strings.Contains(body, `"damage":true`) != ended {
				t.Errorf("it has ended: %v; the status is %s", ended, body)
			}
			<-time.After(time.Minute)
		}
		got := r.MetricFamilies()["holdfast_certificate_expiry_time_seconds"]
		if got == nil || got.GetMetric()[0].GetGauge().GetValue() != float64(issuer.Cert.NotAfter.Unix()) {
			t.Errorf("the metric of its end is %v", got)
		}
	})
}

// Clients must be able to connect with TLS, and the broker must warn before its certificate expires.
func TestTLS_ClientsAndTheAgeOfTheCertificate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		authority := certstest.New(t)
		own := authority.Issue(t, pkix.Name{CommonName: "broker"}, 5*time.Minute)
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "listeners",
			"PLAIN://broker:9092,SSL://broker:9093",
			"listener.security.protocol.map", "PLAIN:PLAINTEXT,SSL:SSL",
			"ssl.keystore.key", own.KeyPEM(t), "ssl.keystore.certificate.chain", own.PEM())
		r.MustStart()
		host := r.World.Network.Host("tls-client")
		c := r.Client(kgo.SeedBrokers("broker:9093"), kgo.Dialer(func(_ context.Context, _, to string) (net.Conn, error) {
			nc, err := host.Dial(to, time.Second)
			return tls.Client(nc, &tls.Config{RootCAs: authority.Pool(), ServerName: "broker"}), err
		}))
		if got := brokertest.Request[*kmsg.MetadataResponse](t, c, kmsg.NewPtrMetadataRequest()); got.Brokers[0].Port != 9093 {
			t.Errorf("the client is sent to port %d", got.Brokers[0].Port)
		}
		c.Close() // the client would retry its handshake forever once the certificate has expired
		says := func(text string) bool {
			_, body := r.Get("/v1/status")
			return strings.Contains(body, text)
		}
		if !says("the certificate expires on") || says(`"damage":true`) {
			t.Error("five minutes before its end nobody is told")
		}
		<-time.After(6 * time.Minute)
		if !says("which expired on") || !says(`"damage":true`) {
			t.Error("nobody is told of its end")
		}
		got := r.MetricFamilies()["holdfast_certificate_expiry_time_seconds"]
		if got == nil || got.GetMetric()[0].GetGauge().GetValue() != float64(own.Cert.NotAfter.Unix()) {
			t.Errorf("the metric of its end is %v", got)
		}
	})
}
