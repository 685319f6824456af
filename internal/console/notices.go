package console

import (
	"encoding/hex"
	"net/http"
	"slices"
	"sync"
)

const (
	// noticesMax is how many notices of a seat wait for their pages. One more drops the oldest.
	noticesMax = requestsPerSeat
	// noticeSeconds is how long a browser has to come for its notice.
	noticeSeconds = 60
)

// notices are what forms have left for the pages that follow them. Visitors behind one proxy can share a seat, so each
// notice has a random id, which only its browser gets. The text stays here: nobody can make a page say something else.
type notices struct {
	mu      sync.Mutex
	waiting []notice // the oldest first
}

type notice struct{ id, text string }

func (n *notices) leave(id, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.waiting) >= noticesMax {
		n.waiting = slices.Delete(n.waiting, 0, 1)
	}
	n.waiting = append(n.waiting, notice{id, text})
}

// take returns a text once. It is empty for an id that is not known.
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

// setNoticeCookie deletes the cookie if seconds is negative.
func (r *Request) setNoticeCookie(id string, seconds int) {
	cookie := r.console.root.cookie(r.Request, noticeCookieName(r.Request), id)
	cookie.MaxAge = seconds
	http.SetCookie(r.w, cookie)
}

// leaveNotice keeps a text for the next page of this browser.
func (r *Request) leaveNotice(text string) {
	var random [16]byte
	r.console.o.Env.Rand.Read(random[:])
	id := hex.EncodeToString(random[:])
	r.seat.notices.leave(id, text)
	r.setNoticeCookie(id, noticeSeconds)
}

// takeNotice is what was left for this browser, if anything.
func (r *Request) takeNotice() string {
	cookie, err := r.Cookie(noticeCookieName(r.Request))
	if err != nil {
		return ""
	}
	r.setNoticeCookie("", -1)
	return r.seat.notices.take(cookie.Value)
}
