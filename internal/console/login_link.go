package console

import (
	"errors"
	"net/http"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

const (
	linkPath = "/enter"
	// linkTTL is how long a one-time login link stays valid.
	linkTTL = 10 * time.Minute
)

// admitsAnonymous reports whether an unauthenticated client has full access on some listener, because ACLs are not
// enforced.
func admitsAnonymous(e admin.Entry) bool { return e.Open && !e.Enforced }

// needsLink reports whether an unauthenticated visitor needs a one-time login link to use the console. A loopback
// address is not sufficient, because a proxy on this machine also connects from loopback and may not reveal the
// real client.
func (c *Console) needsLink(e admin.Entry) bool {
	return c.o.Config.AdminConsole == "auto" && admitsAnonymous(e)
}

// Link implements admin.Console.
func (c *Console) Link() (string, error) {
	if c.o.Config.AdminConsole == "off" {
		return "", errors.New("the console is switched off (admin.console=off)")
	}
	if !c.needsLink(c.o.Host.Entry()) {
		return string(c.prefix) + "/", nil
	}
	made := c.o.Env.Clock.Now()
	key, err := c.loginLinks.begin(kafka.Anonymous, func() bool { return c.o.Env.Clock.Since(made) < linkTTL })
	if err != nil {
		return "", err
	}
	return string(c.prefix) + linkPath + "?key=" + key, nil
}

// usesLoginLink reports whether a request is opening a login link, or belongs to a session that a login link
// created.
func (c *Console) usesLoginLink(r *http.Request, e admin.Entry) bool {
	return c.needsLink(e) && (r.URL.Path == linkPath || c.sessions.user(tokenOf(r)) == kafka.Anonymous)
}

// redeemLink exchanges a one-time login link for a session, so that the URL left in the browser's history cannot be
// reused.
func (c *Console) redeemLink(w http.ResponseWriter, r *http.Request) {
	if !c.loginLinks.redeem(r.URL.Query().Get("key")) {
		http.Error(w, "This link was used already, is too old, or is for another broker. `holdfast console` prints a new one.",
			http.StatusForbidden)
		return
	}
	c.sessions.end(tokenOf(r))
	token, err := c.sessions.begin(kafka.Anonymous, func() bool { return admitsAnonymous(c.o.Host.Entry()) })
	if err != nil {
		http.Error(w, err.Error(), http.StatusTooManyRequests)
		return
	}
	c.o.Log.Info("a visitor has opened the console with a link", "client", r.RemoteAddr)
	c.setToken(w, r, token)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
