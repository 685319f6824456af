package console

import (
	"net/http"
	"slices"
	"sync"
)

const (
	// noticesMax limits the undelivered notices of a console. Adding another notice drops the oldest.
	noticesMax = 256
	// noticeSeconds is the lifetime of the cookie with which a browser retrieves its notice.
	noticeSeconds = 60
)

// notices holds one-time messages that form handlers leave for the next page, which is the login page if the change
// has ended the session. Each notice has a random id that only the submitting browser receives. The text stays on the
// server, so a client cannot forge a message.
type notices struct {
	mu      sync.Mutex
	waiting []notice // waiting holds the undelivered notices, oldest first.
}

type notice struct{ id, text string }

func (n *notices) add(id, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.waiting) >= noticesMax {
		n.waiting = slices.Delete(n.waiting, 0, 1)
	}
	n.waiting = append(n.waiting, notice{id, text})
}

// take removes the notice with the given id and returns its text. It returns "" for an unknown id.
func (n *notices) take(id string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	at := slices.IndexFunc(n.waiting, func(x notice) bool { return x.id == id })
	if at < 0 {
		return ""
	}
	text := n.waiting[at].text
	n.waiting = slices.Delete(n.waiting, at, at+1)
	return text
}

func noticeCookieName(r *http.Request) string { return cookieName(r) + "_notice" }

// setNoticeCookie sets the cookie that carries a notice's id, or deletes the cookie if `seconds` is negative.
func (c *Console) setNoticeCookie(w http.ResponseWriter, r *http.Request, id string, seconds int) {
	cookie := c.prefix.cookie(r, noticeCookieName(r), id)
	cookie.MaxAge = seconds
	http.SetCookie(w, cookie)
}

// addNotice stores a message to show on the next page that this browser loads.
func (c *Console) addNotice(w http.ResponseWriter, r *http.Request, text string) {
	id := c.randomID()
	c.notices.add(id, text)
	c.setNoticeCookie(w, r, id, noticeSeconds)
}

// takeNotice removes and returns the notice stored for this browser, or returns "" if there is none.
func (c *Console) takeNotice(w http.ResponseWriter, r *http.Request) string {
	cookie, err := r.Cookie(noticeCookieName(r))
	if err != nil {
		return ""
	}
	c.setNoticeCookie(w, r, "", -1)
	return c.notices.take(cookie.Value)
}
