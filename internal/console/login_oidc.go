package console

import (
	"context"
	"net/http"
	"strings"

	"holdfast/internal/console/sso"
	"holdfast/internal/console/web"
)

const (
	oidcPath = "/login/oidc"
	// oidcCallbackPath ends the redirect URI that operators register at their provider, so it must never change.
	oidcCallbackPath = oidcPath + "/callback"
	// ticketCookiesMax limits the unfinished logins of one browser, whose cookies could make requests too large for a
	// proxy.
	ticketCookiesMax = 3
)

// routeOIDC adds the routes of single sign-on, if it is configured.
func (c *Console) routeOIDC(mux *http.ServeMux) {
	if c.o.Config.ConsoleOIDC == nil {
		return
	}
	c.oidc = sso.New(c.ctx, sso.Options{Settings: c.o.Config.ConsoleOIDC, Env: c.o.Env, Log: c.o.Log, CheckToken: c.o.Host.LogInWithToken})
	// A login begins with a link and not with a form, because the content security policy forbids a form to lead to
	// another site.
	mux.HandleFunc("GET "+oidcPath, c.beginOIDC)
	mux.HandleFunc("GET "+oidcCallbackPath, c.finishOIDC)
}

// beginOIDC redirects the browser to the identity provider.
func (c *Console) beginOIDC(w http.ResponseWriter, r *http.Request) {
	next := safeRedirectPath(r.FormValue("next"))
	if c.isInClear(r) || c.o.Host.Entry().Starting != "" {
		c.showLogin(w, r, http.StatusForbidden, next, "")
		return
	}
	// The redirect URI names the host that the browser uses, because only that host receives the ticket's cookie.
	// web.Guard has checked the host, and the provider accepts only the URIs that are registered.
	scheme := "http://"
	if seemsEncrypted(r) {
		scheme = "https://"
	}
	begun, err := c.oidc.Begin(r.Context(), scheme+r.Host+string(c.prefix)+oidcCallbackPath, next)
	if err != nil {
		c.showLogin(w, r, http.StatusBadGateway, next, web.Sentence(err.Error()))
		return
	}
	c.dropOldTickets(w, r)
	c.setTicket(w, r, ticketCookieName(r, begun.State), begun.Ticket)
	redirectToOtherSite(w, begun.URL)
}

// finishOIDC starts a session for a browser that the identity provider has sent back.
func (c *Console) finishOIDC(w http.ResponseWriter, r *http.Request) {
	if c.isInClear(r) {
		c.showLogin(w, r, http.StatusForbidden, "/", "")
		return
	}
	ticket, response := "", r.URL.Query()
	if cookie, err := r.Cookie(ticketCookieName(r, response.Get("state"))); err == nil {
		ticket = cookie.Value
		c.setTicket(w, r, cookie.Name, "")
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*requestTimeout)
	defer cancel()
	tokens, next, err := c.oidc.Finish(ctx, ticket, response, r.RemoteAddr)
	if err != nil {
		c.showLogin(w, r, http.StatusForbidden, next, web.Sentence(err.Error()))
		return
	}
	c.startSession(w, r, session{user: tokens.Principal(), isValid: func() bool { return true }, tokens: tokens}, next)
}

// ticketCookieName returns the name of the cookie for the login with this state. Each login has its own cookie, so
// that several tabs can log in at once.
func ticketCookieName(r *http.Request, state string) string {
	return cookieName(r) + "_login_" + state[:min(len(state), 8)]
}

// setTicket sets the cookie of an unfinished login, or deletes the cookie if `ticket` is empty.
func (c *Console) setTicket(w http.ResponseWriter, r *http.Request, name, ticket string) {
	cookie := c.prefix.cookie(r, name, ticket)
	cookie.Path, cookie.MaxAge = string(c.prefix)+oidcPath, int(sso.LoginTimeout.Seconds())
	if ticket == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// dropOldTickets makes room for the cookie of one more login. Browsers send older cookies first.
func (c *Console) dropOldTickets(w http.ResponseWriter, r *http.Request) {
	var names []string
	for _, cookie := range r.Cookies() {
		if strings.HasPrefix(cookie.Name, ticketCookieName(r, "")) {
			names = append(names, cookie.Name)
		}
	}
	for _, name := range names[:max(0, len(names)+1-ticketCookiesMax)] {
		c.setTicket(w, r, name, "")
	}
}
