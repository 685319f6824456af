package admin

import (
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"strings"

	"holdfast/internal/security/auth"
)

// An operator logs in with the broker's secret as on the other listeners. Its messages are in two
// requests on one connection, for which the proof is good:
//
//	Authorization: HOLDFAST-OPERATOR (its first message)
//	                                   401  WWW-Authenticate: HOLDFAST-OPERATOR (the broker's)
//	Authorization: HOLDFAST-OPERATOR (its proof)
//	                                   the answer, with Authentication-Info: (the broker's proof)

// listenerName is what the proof calls this listener.
const listenerName = "admin"

// beginLogin begins a login on a connection.
type beginLogin func(listener string, at auth.Connection) *auth.OperatorServer

// proof is the login of one connection. Its requests come one after another.
type proof struct {
	at    auth.Connection
	login *auth.OperatorServer // nil: none is under way
}

type proofKey struct{}

// withProof gives a new connection its proof.
func withProof(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, proofKey{}, &proof{at: auth.ConnectionOf(c.RemoteAddr().String(), c.LocalAddr().String())})
}

// prove takes the visitor's next message. The answer is empty where there was none, or a wrong
// one; waits: another message has to follow.
func (v *Visitor) prove(r *http.Request, begin beginLogin) (answer string, waits bool) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	p, ok := r.Context().Value(proofKey{}).(*proof)
	if scheme != auth.OperatorMechanism || !ok || begin == nil {
		return "", false
	}
	if p.login == nil {
		p.login = begin(listenerName, p.at)
	}
	message, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		message = nil // which is refused as the wrong one
	}
	reply, done, err := p.login.Step(message)
	if done || err != nil {
		p.login = nil
	}
	if err != nil {
		v.Unproven = err.Error()
		return "", false
	}
	v.Operator = done
	return base64.StdEncoding.EncodeToString(reply), !done
}
