package admin

import (
	"context"
	"encoding/base64"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

// A client that proves knowledge of the broker secret is admitted. Replaying that exchange on another connection
// must admit no one.
func TestOperator_TheProofIsForOneConnection(t *testing.T) {
	var seen HTTPCaller
	look := func() View { return View{} }
	secret, err := auth.ParseSecret(strings.Repeat("5a", 32))
	if err != nil {
		t.Fatal(err)
	}
	s := New(Options{Look: look, Summary: look, Log: slog.New(slog.DiscardHandler),
		Gate: func(_ context.Context, v HTTPCaller) (kafka.ErrorCode, string) {
			if seen = v; v.Operator {
				return kafka.ErrNone, ""
			}
			return kafka.ErrSaslAuthenticationFailed, "log in"
		},
		Operator: func(listener string, at auth.Connection) *auth.OperatorServer {
			return auth.NewOperatorServer(secret, kafka.ClusterID{}, listener, at, auth.Nonce{1})
		}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Serve(l)
	defer s.Stop(t.Context())

	var conn net.Conn
	say := func(c *http.Client, message string) *http.Response {
		t.Helper()
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+l.Addr().String()+"/v1/status", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", auth.OperatorMechanism+" "+message)
		got, err := c.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, got.Body) // drain the body, so that the connection is reused
		_ = got.Body.Close()
		return got
	}
	client := func() *http.Client {
		return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			var err error
			conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
			return conn, err
		}}}
	}
	c := client()
	machine := auth.NewOperatorClient(secret, auth.Nonce{2}, func(at auth.Connection) bool {
		return at == auth.ConnectionOf(conn.LocalAddr().String(), conn.RemoteAddr().String())
	})
	hello := base64.StdEncoding.EncodeToString(machine.Hello())
	got := say(c, hello)
	challenge, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(got.Header.Get("WWW-Authenticate"), auth.OperatorMechanism+" "))
	if err != nil || got.StatusCode != http.StatusUnauthorized {
		t.Fatal(err, got.Status)
	}
	answer, _, err := machine.Step(challenge)
	if err != nil {
		t.Fatal(err)
	}
	proof := base64.StdEncoding.EncodeToString(answer)
	got = say(c, proof)
	own, _ := base64.StdEncoding.DecodeString(got.Header.Get("Authentication-Info"))
	if _, done, err := machine.Step(own); !done || got.StatusCode != http.StatusOK || !seen.Operator {
		t.Errorf("%v %s %+v", err, got.Status, seen)
	}

	other := client()
	say(other, hello)
	for _, message := range []string{proof, proof, "", "!", strings.Repeat("A", 10_000)} {
		if got := say(other, message); got.StatusCode != http.StatusUnauthorized || seen.Operator || seen.OperatorError == "" {
			t.Errorf("%.20s on another connection: %s %+v", message, got.Status, seen)
		}
	}
}
