package api

import (
	"context"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/login"
)

// CheckConsoleToken checks the access token of a console user as the given listener would, with the same metrics
// and audit events. `from` is the browser's address. The error says why the token is refused, because the console
// has received the token from the identity provider and not from the browser.
func (a *API) CheckConsoleToken(ctx context.Context, listener, from, token string) (login.Identity, error) {
	c := &Conn{Listener: listener, Console: true, Principal: kafka.Anonymous, Client: from, Gone: ctx.Done()}
	who, err := a.logins.ValidateToken(a.loginClient(c), token)
	if err != nil {
		a.stats.LoginsFailed.Add(1)
		a.o.Audit.LoginFailed(audit.FailedLogin{Caller: c.caller(), Mechanism: kafka.OAuthBearer, Reason: err.Error()})
		return login.Identity{}, err
	}
	a.stats.Logins.Add(1)
	return who, nil
}
