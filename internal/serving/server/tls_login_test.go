package server_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/server"
)

// On a SASL_SSL listener, the client certificate needs no subject name, and the client is anonymous until it logs
// in.
func TestTLS_LoginNeedsNoName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startTLS(t, tls.RequireAndVerifyClientCert, nil)
		defer w.stop()
		l, err := w.net.Listen("broker:9094")
		if err != nil {
			t.Fatal(err)
		}
		w.server.Serve(server.Listener{Name: "SASL_SSL", Listener: l, Login: true, TLS: func() *tls.Config { return w.config },
			User: func(*x509.Certificate) (kafka.Principal, error) { return "", errors.New("it has no subject") }})
		raw, err := w.net.Dial("broker:9094", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		stranger := false
		w.echo.asks = func(c *api.Conn) { stranger = c.NeedsLogin() && c.Principal == kafka.Anonymous }
		c := tls.Client(raw, &tls.Config{RootCAs: w.authority.Pool(), ServerName: "broker",
			Certificates: []tls.Certificate{w.authority.Issue(t, pkix.Name{}, time.Hour).TLS()}})
		defer c.Close()
		send(c, request(0, 1, 0))
		if _, err := io.ReadFull(c, make([]byte, 8)); err != nil || !stranger {
			t.Errorf("%v, heard as a stranger: %v; the log says %s", err, stranger, w.said.String())
		}
	})
}
