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
	// linkLife is how long a link may wait for its one use.
	linkLife = 10 * time.Minute
)

// admitsAnonymous reports whether a client that does not say who it is could do everything on some listener.
func admitsAnonymous(e admin.Entry) bool { return e.Open && !e.Enforced }

// needsLink reports whether a visitor without a login gets in by a link, and by nothing else. Its address proves
// nothing: a proxy on this machine connects from loopback, and need not say for whom.
func (c *Console) needsLink(e admin.Entry) bool {
	return c.o.Config.AdminConsole == "auto" && admitsAnonymous(e)
}

// Link implements admin.Console.
func (c *Console) Link() (string, error) {
	if c.o.Config.AdminConsole == "off" {
		return "", errors.New("the console is switched off (admin.console=off)")
	}
	if !c.needsLink(c.o.Host.Entry()) {
		return string(c.root) + "/", nil
	}
	made := c.o.Env.Clock.Now()
	key, err := c.links.begin(kafka.Anonymous, func() bool { return c.o.Env.Clock.Since(made) < linkLife })
	if err != nil {
		return "", err
	}
	return string(c.root) + linkPath + "?key=" + key, nil
}

// comesByLink reports whether a request follows a link, or is of a browser that has.
func (c *Console) comesByLink(r *http.Request, e admin.Entry) bool {
	return c.needsLink(e) && (r.URL.Path == linkPath || c.sessions.user(tokenOf(r)) == kafka.Anonymous)
}

// enter exchanges a link for a session, so that the address in the browser's history is worth nothing.
func (c *Console) enter(w http.ResponseWriter, r *http.Request) {
	if !c.links.spend(r.URL.Query().Get("key")) {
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
