package admin

import (
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"strings"

	"holdfast/internal/security/auth"
)

// An operator authenticates to the admin listener with the broker secret, as on the Kafka listeners. The challenge
// and response take two HTTP requests on the same connection, and the proof is valid only for that connection:
//
//	Authorization: HOLDFAST-OPERATOR (the client's first message)
//	                                   401 WWW-Authenticate: HOLDFAST-OPERATOR (the broker's challenge)
//	Authorization: HOLDFAST-OPERATOR (the client's proof)
//	                                   the response, with Authentication-Info: (the broker's proof)

// listenerName identifies the admin listener in an operator's authentication exchange.
const listenerName = "admin"

// beginLogin starts an operator's authentication exchange on a connection.
type beginLogin func(listener string, at auth.Connection) *auth.OperatorServer

// operatorAuth is the state of an operator's authentication on one HTTP connection. It needs no lock, because a
// connection's requests are handled one at a time.
type operatorAuth struct {
	at    auth.Connection
	login *auth.OperatorServer // Nil if no exchange is in progress.
}

type operatorAuthKey struct{}

// withOperatorAuth adds an empty authentication state to the context of a new connection.
func withOperatorAuth(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, operatorAuthKey{}, &operatorAuth{at: auth.ConnectionOf(c.RemoteAddr().String(), c.LocalAddr().String())})
}

// stepOperatorAuth processes the operator authentication message in the request's Authorization header. It returns
// the reply, which is empty if the message is missing or wrong. The result `waits` is true if the client must send
// another message.
func (v *HTTPCaller) stepOperatorAuth(r *http.Request, begin beginLogin) (answer string, waits bool) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	p, ok := r.Context().Value(operatorAuthKey{}).(*operatorAuth)
	if scheme != auth.OperatorMechanism || !ok || begin == nil {
		return "", false
	}
	if p.login == nil {
		p.login = begin(listenerName, p.at)
	}
	message, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		message = nil // Step rejects an empty message like any other wrong message.
	}
	reply, done, err := p.login.Step(message)
	if done || err != nil {
		p.login = nil
	}
	if err != nil {
		v.OperatorError = err.Error()
		return "", false
	}
	v.Operator = done
	return base64.StdEncoding.EncodeToString(reply), !done
}
