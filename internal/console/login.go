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

// loginPage is the form, or why there is none.
type loginPage struct {
	Cluster           string
	Next, User, Error string
	Passwords         bool // the broker takes them
	Links             bool // a link lets a visitor in, too
	InClear           bool // it does not over this connection
}

// cookieName has the port in it: browsers share cookies between the ports of a host, and each broker has its own sessions.
func cookieName(r *http.Request) string { return "holdfast_" + (&url.URL{Host: r.Host}).Port() }

func tokenOf(r *http.Request) string {
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return ""
	}
	return cookie.Value
}

// setToken ends the session in the browser if the token is empty.
func (c *Console) setToken(w http.ResponseWriter, r *http.Request, token string) {
	cookie := c.root.cookie(r, cookieName(r), token)
	if token == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// ownPath is next if that is a page of this console, and otherwise the first page. Browsers read //host and /\host
// as another site, and leave tabs out before they do. A part .. would lead out of the root.
func ownPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") || strings.Contains(u.Path, `\`) {
		return "/"
	}
	if slices.Contains(strings.Split(strings.TrimSpace(u.Path), "/"), "..") {
		return "/"
	}
	return next
}

// askToLogIn sends a browser to the form, and a script that refreshes a page to nowhere.
func askToLogIn(w http.ResponseWriter, r *http.Request) {
	switch {
	case isRefresh(r), r.Header.Get("Accept") == eventStream:
		http.Error(w, "Log in again.", http.StatusUnauthorized)
	case r.Method == http.MethodGet:
		http.Redirect(w, r, "/login?next="+url.QueryEscape(r.URL.RequestURI()), http.StatusSeeOther)
	default:
		http.Redirect(w, r, "/login", http.StatusSeeOther)
	}
}

func (c *Console) loginForm(w http.ResponseWriter, r *http.Request) {
	// At an address without the root, a browser keeps its cookie to itself, and is sent here although it has logged in.
	if next := r.URL.Query().Get("next"); c.root != "" && next != "" && c.sessions.user(tokenOf(r)) != "" {
		w.Header().Set("Location", ownPath(next))
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	c.showLogin(w, r, http.StatusOK, "")
}

func (c *Console) showLogin(w http.ResponseWriter, r *http.Request, status int, why string) {
	e := c.o.Host.Entry()
	if e.Starting != "" {
		c.showStart(w, e)
		return
	}
	c.write(w, status, "login", loginPage{Next: ownPath(r.FormValue("next")), User: r.PostFormValue("user"), Error: why,
		Cluster: e.Cluster, Links: c.needsLink(e), Passwords: e.Passwords,
		InClear: r.TLS == nil && !addressOf(r).Addr().IsLoopback() && !c.o.Config.AdminPlain})
}

func (c *Console) logIn(w http.ResponseWriter, r *http.Request) {
	const formMax = 16 << 10
	r.Body = http.MaxBytesReader(w, r.Body, formMax)
	ctx, cancel := context.WithTimeout(r.Context(), answerMax)
	defer cancel()
	user, holds, err := c.o.Host.LogIn(ctx, admin.Visitor{From: r.RemoteAddr, Encrypted: r.TLS != nil,
		User: r.PostFormValue("user"), Password: r.PostFormValue("password")})
	if err != nil {
		c.showLogin(w, r, http.StatusForbidden, web.Sentence(err.Error()))
		return
	}
	c.sessions.end(tokenOf(r))
	token, err := c.sessions.begin(user, holds)
	if err != nil {
		c.showLogin(w, r, http.StatusTooManyRequests, web.Sentence(err.Error()))
		return
	}
	c.o.Log.Info("a user has logged in to the console", "principal", user, "client", r.RemoteAddr)
	c.setToken(w, r, token)
	w.Header().Set("Location", ownPath(r.FormValue("next"))) // as it is: http.Redirect would rewrite it
	w.WriteHeader(http.StatusSeeOther)
}

func (c *Console) logOut(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(tokenOf(r))
	c.setToken(w, r, "")
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
