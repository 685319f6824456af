package api

import (
	"context"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/login"
)

// CheckConsoleToken checks the token of a console user with the keys of the console's listener, and the same metrics
// and audit events. `from` is the browser's address. The error says why the token is refused, because the console
// has received the token from the identity provider and not from the browser.
func (a *API) CheckConsoleToken(ctx context.Context, o *config.ConsoleOIDC, from, token string) (login.Identity, error) {
	c := &Conn{Listener: o.Listener, Console: true, Principal: kafka.Anonymous, Client: from, Gone: ctx.Done()}
	who, err := a.logins.ValidateConsoleToken(a.loginClient(c), o, token)
	if err != nil {
		a.stats.LoginsFailed.Add(1)
		a.users.UnnamedLoginFailed()
		a.o.Audit.LoginFailed(audit.FailedLogin{Caller: c.caller(), Mechanism: kafka.OAuthBearer, Reason: err.Error()})
		return login.Identity{}, err
	}
	a.stats.Logins.Add(1)
	a.noteLogin(who, c.Host())
	a.users.LoggedIn(who.Principal, c.Host())
	return who, nil
}
