package ops

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	"holdfast/internal/platform/env"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/client"
)

// AdminLogin holds the credentials and trusted CAs for HTTP requests to admin listeners. They are the same as the
// client uses for brokers. The zero value has no credentials and uses the system's CAs.
type AdminLogin struct {
	User, password string
	allowPlaintext bool        // allowPlaintext permits sending the password to other machines without TLS.
	tls            *tls.Config // tls is nil to use the system's CAs.
	// forConsole blocks all requests. The console acts for a remote user, who must not benefit from this machine's
	// source address.
	forConsole bool
	secret     auth.Secret // secret is the broker secret if the operator authenticated with it, and zero otherwise.
}

func (a *Conn) AdminLogin() (l AdminLogin) {
	l.secret = a.Secret
	c, err := a.CurrentConfig()
	if err != nil {
		return l // The error is reported when connecting to the brokers.
	}
	l.tls, l.forConsole = c.Secured.TLS, c.Secured.customDial != nil
	l.User, l.password, l.allowPlaintext = c.Security.Basic()
	return l
}

// Do sends an HTTP request to an admin listener, with whichever credentials may be used on that connection.
func (l AdminLogin) Do(q *http.Request) (*http.Response, error) {
	if l.forConsole {
		return nil, errors.New("the console does not ask admin listeners")
	}
	if !l.secret.IsZero() {
		conn, err := Secured{}.dialNetwork(q.Context(), "tcp", q.URL.Host)
		if err != nil {
			return nil, err
		}
		if ConnectionOf(conn).IsLocal() {
			return l.doAsOperator(q, conn)
		}
		_ = conn.Close() // The broker secret is accepted only from the broker's own machine.
	}
	encrypted := q.URL.Scheme == "https"
	if l.User != "" && (encrypted || l.allowPlaintext || IsLoopback(q.URL.Hostname())) {
		q.SetBasicAuth(l.User, l.password)
	}
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: Secured{}.dialNetwork, DisableKeepAlives: true}
	if encrypted && l.tls != nil {
		t.Proxy, t.TLSClientConfig = nil, client.ForHost(l.tls, q.URL.Hostname())
	}
	return (&http.Client{Transport: t}).Do(q)
}

// doAsOperator sends a request over `conn`, authenticating with the broker secret by challenge and response. The
// exchange is valid only for this connection. It also authenticates the server, so the server's TLS certificate is
// not verified.
func (l AdminLogin) doAsOperator(q *http.Request, conn net.Conn) (*http.Response, error) {
	only := make(chan net.Conn, 1)
	only <- conn
	c := http.Client{Transport: &http.Transport{IdleConnTimeout: DoorAnswerMax,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			select {
			case conn := <-only:
				return conn, nil
			default:
				return nil, errors.New("the broker has ended the connection during the login")
			}
		}}}
	say := func(message []byte) (*http.Response, error) {
		next := q.Clone(q.Context())
		next.Header.Set("Authorization", auth.OperatorMechanism+" "+base64.StdEncoding.EncodeToString(message))
		return c.Do(next)
	}
	var nonce auth.Nonce
	env.NewReal().Rand.Read(nonce[:])
	own := ConnectionOf(conn)
	machine := auth.NewOperatorClient(l.secret, nonce, func(seen auth.Connection) bool { return seen == own })
	got, err := say(machine.Hello())
	if err != nil {
		return nil, err
	}
	text, asked := strings.CutPrefix(got.Header.Get("WWW-Authenticate"), auth.OperatorMechanism+" ")
	if !asked {
		return got, nil // No challenge: the broker has no secret.
	}
	// Drain the body so that the connection can be reused.
	_, _ = io.Copy(io.Discard, io.LimitReader(got.Body, doorAnswerBytesMax))
	_ = got.Body.Close()
	message, _ := base64.StdEncoding.DecodeString(text) // If decoding fails, Step rejects the message.
	if message, _, err = machine.Step(message); err != nil {
		return nil, err
	}
	if got, err = say(message); err != nil || got.StatusCode == http.StatusUnauthorized {
		return got, err
	}
	message, _ = base64.StdEncoding.DecodeString(got.Header.Get("Authentication-Info"))
	if _, _, err = machine.Step(message); err != nil {
		_ = got.Body.Close()
		return nil, err
	}
	return got, nil
}

func ConnectionOf(c net.Conn) auth.Connection {
	return auth.ConnectionOf(c.LocalAddr().String(), c.RemoteAddr().String())
}
