package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"holdfast/internal/console/web"
	"holdfast/internal/serving/admin"
)

// loginPage is the template data of the login page, which shows the form or explains why password login is
// unavailable.
type loginPage struct {
	Cluster           string
	Next, User, Error string
	Notice            string // Notice reports the change that has ended the session, if there was one.
	Passwords         bool   // Passwords is true if the broker accepts password logins.
	Links             bool   // Links is true if a one-time login link also grants access.
	SSO               bool   // SSO is true if the broker offers single sign-on.
	InClear           bool   // InClear is true if the broker refuses logins on this connection because it is not encrypted.
}

// cookieName returns the name of the session cookie. The name includes the port, because browsers share cookies
// between all ports of a host, while each broker has its own sessions.
func cookieName(r *http.Request) string { return "holdfast_" + (&url.URL{Host: r.Host}).Port() }

func tokenOf(r *http.Request) string {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return ""
	}
	return cookie.Value
}

// setToken sets the session cookie, or deletes the cookie if `token` is empty.
func (c *Console) setToken(w http.ResponseWriter, r *http.Request, token string) {
	cookie := c.prefix.cookie(r, cookieName(r), token)
	if token == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// safeRedirectPath returns `next` if that is a path within this console, and "/" otherwise. It rejects //host and
// /\host, which browsers treat as another site, even with tab characters in between. It also rejects a ".."
// segment, which could escape the path prefix.
func safeRedirectPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") || strings.Contains(u.Path, `\`) {
		return "/"
	}
	if slices.Contains(strings.Split(strings.TrimSpace(u.Path), "/"), "..") {
		return "/"
	}
	return next
}

// askToLogIn redirects a browser to the login form. Background refreshes and event streams get 401 Unauthorized
// instead, and a submitted form gets the login form with the news that its change was not made.
func (c *Console) askToLogIn(w http.ResponseWriter, r *http.Request) {
	switch {
	case isRefresh(r), r.Header.Get("Accept") == eventStream:
		http.Error(w, "Log in again.", http.StatusUnauthorized)
	case r.Method != http.MethodPost:
		http.Redirect(w, r, "/login?next="+url.QueryEscape(r.URL.RequestURI()), http.StatusSeeOther)
	case c.respondAsBefore(w, r):
	default:
		why := "Your session has ended, so the change was not made."
		if _, ended := c.sessions.visitor(r.Context(), tokenOf(r)); ended != nil {
			why += " " + web.Sentence(ended.Error())
		}
		c.showLogin(w, r, http.StatusForbidden, r.URL.RequestURI(), why)
	}
}

func (c *Console) loginForm(w http.ResponseWriter, r *http.Request) {
	next := r.URL.Query().Get("next")
	v, ended := c.sessions.visitor(r.Context(), tokenOf(r))
	// A browser does not send the session cookie to a URL outside the path prefix, so a logged-in user can be
	// redirected to this form. Send such a user on to the requested page.
	if c.prefix != "" && next != "" && v.session {
		w.Header().Set("Location", safeRedirectPath(next))
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	why := ""
	if ended != nil {
		why = web.Sentence(ended.Error())
	}
	c.showLogin(w, r, http.StatusOK, next, why)
}

// offersLogin reports whether a visitor can log in with a password or with single sign-on.
func (c *Console) offersLogin(e admin.Entry) bool { return e.Passwords || c.oidc != nil }

// isInClear reports whether the broker refuses logins on the request's connection, because others on the network
// could read the password or the session cookie.
func (c *Console) isInClear(r *http.Request) bool {
	return r.TLS == nil && !addressOf(r).Addr().IsLoopback() && !c.o.Config.AdminPlain
}

// showLogin responds with the login page. `next` is the page to open after the login, and `why` is an error to show.
func (c *Console) showLogin(w http.ResponseWriter, r *http.Request, status int, next, why string) {
	e := c.o.Host.Entry()
	if e.Starting != "" {
		c.showStart(w, e)
		return
	}
	notice := ""
	if r.Method == http.MethodGet {
		notice = c.takeNotice(w, r)
	}
	c.write(w, status, "login", loginPage{Next: safeRedirectPath(next), User: r.PostFormValue("user"), Error: why, Notice: notice,
		Cluster: e.Cluster, Links: c.needsLink(e), Passwords: e.Passwords, SSO: c.oidc != nil, InClear: c.isInClear(r)})
}

func (c *Console) logIn(w http.ResponseWriter, r *http.Request) {
	const formMax = 16 << 10
	r.Body = http.MaxBytesReader(w, r.Body, formMax)
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	user, holds, err := c.o.Host.LogIn(ctx, admin.HTTPCaller{From: r.RemoteAddr, Encrypted: r.TLS != nil,
		User: r.PostFormValue("user"), Password: r.PostFormValue("password")})
	if err != nil {
		c.showLogin(w, r, http.StatusForbidden, r.FormValue("next"), web.Sentence(err.Error()))
		return
	}
	c.startSession(w, r, session{user: user, isValid: holds}, r.FormValue("next"))
}

// startSession replaces the browser's session after a successful login, and redirects to the page `next`.
func (c *Console) startSession(w http.ResponseWriter, r *http.Request, fresh session, next string) {
	c.sessions.end(tokenOf(r))
	token, err := c.sessions.add(fresh)
	if err != nil {
		c.showLogin(w, r, http.StatusTooManyRequests, next, web.Sentence(err.Error()))
		return
	}
	c.o.Log.Info("a user has logged in to the console", "principal", fresh.user, "client", r.RemoteAddr)
	c.setToken(w, r, token)
	// The header is set directly because http.Redirect would rewrite the path.
	w.Header().Set("Location", safeRedirectPath(next))
	w.WriteHeader(http.StatusSeeOther)
}

func (c *Console) logOut(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(tokenOf(r))
	c.setToken(w, r, "")
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
