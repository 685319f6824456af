package api

// A connection counts for its principal from its SASL login on. Without SASL, it counts from its first request that
// is not part of a login, because until then it may turn out to be a broker's or an operator's. Either way, its
// earlier bytes are counted too.

import (
	"errors"

	"holdfast/internal/security/login"
	"holdfast/internal/serving/userstats"
)

// UserStats returns what each user has done on this broker.
func (a *API) UserStats() userstats.Report {
	r := a.users.Report()
	r.Broker = a.o.Self
	for i := range r.Users {
		u := &r.Users[i]
		if u.Failing.Count > 0 && !a.hasPassword(u.Failing.Listener, userstats.UserOf(u.Name)) { // The user has been deleted since.
			u.Failing = userstats.Failures{}
		}
	}
	return r
}

// SampleUserRates updates the byte rates in UserStats. It must be called twice in each userstats.RateWindow.
func (a *API) SampleUserRates() { a.users.Sample() }

// countFailedLogin counts a failed login for the user that it names, if that user has a password. Other names are not
// stored, because a stranger can invent any number of them, and they may be passwords in the wrong field.
func (a *API) countFailedLogin(c *Conn, err error) {
	refused, ok := errors.AsType[*login.RefusedError](err)
	if ok && a.hasPassword(c.Listener, refused.User) {
		a.users.LoginFailed(refused.User, c.Host(), c.Listener)
		return
	}
	a.users.UnnamedLoginFailed()
}

// hasPassword reports whether the user has a password in the metadata or in the listener's configuration.
func (a *API) hasPassword(listener, user string) bool {
	_, isConfigured := a.o.Broker.Settings().Login(listener).Passwords[user]
	return isConfigured || a.logins.HasCredential(listener, user)
}
