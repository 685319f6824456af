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

// DoorLogin is how admin listeners are read: with the login and the authorities that the
// client has for brokers. The zero value has neither.
type DoorLogin struct {
	User, password string
	inClear        bool        // the password may be sent without TLS to other machines
	tls            *tls.Config // nil: the system's authorities
	closed         bool        // the Conn speaks for somebody elsewhere, who must not gain this machine's address
	secret         auth.Secret // the broker's, with which an operator has logged in; zero: nobody has
}

func (a *Conn) DoorLogin() (l DoorLogin) {
	l.secret = a.Secret
	c, err := a.CurrentConfig()
	if err != nil {
		return l // whoever connects to brokers says it
	}
	l.tls, l.closed = c.Secured.TLS, c.Secured.through != nil
	l.User, l.password, l.inClear = c.Security.Basic()
	return l
}

// Do sends a request to an admin listener.
func (l DoorLogin) Do(q *http.Request) (*http.Response, error) {
	if l.closed {
		return nil, errors.New("the console does not ask admin listeners")
	}
	if !l.secret.IsZero() {
		conn, err := (&net.Dialer{}).DialContext(q.Context(), "tcp", q.URL.Host)
		if err != nil {
			return nil, err
		}
		if ConnectionOf(conn).IsLocal() {
			return l.prove(q, conn)
		}
		_ = conn.Close() // the secret is no login from another machine
	}
	encrypted := q.URL.Scheme == "https"
	if l.User != "" && (encrypted || l.inClear || IsLoopback(q.URL.Hostname())) {
		q.SetBasicAuth(l.User, l.password)
	}
	if !encrypted || l.tls == nil {
		return http.DefaultClient.Do(q)
	}
	c := http.Client{Transport: &http.Transport{TLSClientConfig: client.ForHost(l.tls, q.URL.Hostname()), DisableKeepAlives: true}}
	return c.Do(q)
}

// prove reads as an operator. The proof says who answers, so that no certificate has to, and is good
// for this connection alone.
func (l DoorLogin) prove(q *http.Request, conn net.Conn) (*http.Response, error) {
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
		return got, nil // it is of an earlier version, or has no secret
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(got.Body, doorAnswerBytesMax)) // else the connection ends
	_ = got.Body.Close()
	message, _ := base64.StdEncoding.DecodeString(text) // a wrong one is refused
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

// Unread is what to do about an answer that is none.
func Unread(status int) string {
	switch status {
	case http.StatusBadRequest:
		return "; a listener with TLS answers so to plain HTTP: name it as https://HOST:PORT"
	case http.StatusUnauthorized:
		return "; log in with a user of the cluster, over TLS (admin.listen=https://HOST:PORT) unless it is on this machine"
	case http.StatusForbidden:
		return "; only users who may describe the cluster can read it"
	}
	return ""
}

func ConnectionOf(c net.Conn) auth.Connection {
	return auth.ConnectionOf(c.LocalAddr().String(), c.RemoteAddr().String())
}
