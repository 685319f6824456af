package console

import (
	"context"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
)

const (
	eventStream = "text/event-stream"
	// streamLook is how often a stream looks whether its user is still let in, and shows the browser that it lives.
	streamLook = 2 * time.Second
)

var (
	errStopping  = &refusal{http.StatusServiceUnavailable, "the broker is stopping"}
	errLoggedOut = &refusal{http.StatusUnauthorized, "the session has ended: load the page again to log in"}
)

// Stream fills elements of an open page. It is safe for concurrent use, until its handler returns.
type Stream struct {
	r     *Request
	watch sync.WaitGroup
	mu    sync.Mutex // one event at a time
}

// event is what the script reads.
type event struct {
	Do   string        `json:"do"`
	ID   string        `json:"id,omitempty"`
	HTML template.HTML `json:"html,omitempty"`
}

// Stream answers with server-sent events. From here on the context of the request has no limit: it ends when the browser
// leaves, the session ends or the broker stops.
func (r *Request) Stream() (*Stream, error) {
	if !r.console.seats.beginStream(r.seat) {
		return nil, errBusy
	}
	r.limit.Stop()
	r.endTurn()
	r.w.Header().Set("Content-Type", eventStream)
	r.w.Header().Set("X-Accel-Buffering", "no") // proxies pass each event on at once
	r.stream = &Stream{r: r}
	r.stream.watch.Go(func() { r.cancel(contained(r.console.o.Log, r.stream.look)) })
	return r.stream, r.stream.send(event{Do: "alive"})
}

func (s *Stream) look() error {
	r, c := s.r, s.r.console
	for clock.Wait(r.Context(), c.o.Env.Clock, streamLook, nil) {
		e := c.o.Host.Entry()
		switch {
		case e.Starting != "":
			r.cancel(errStopping)
		case c.identify(r.Request, e).user != r.User || c.shutOut(r.Request, e) != "":
			r.cancel(errLoggedOut)
		default:
			_ = s.send(event{Do: "alive"}) // a failure ends the context
		}
	}
	return r.Context().Err()
}

// Append draws a template behind what the element with that id holds.
func (s *Stream) Append(id, template string, data any) error {
	return s.put("append", id, template, data)
}

// Prepend draws a template before what the element holds.
func (s *Stream) Prepend(id, template string, data any) error {
	return s.put("prepend", id, template, data)
}

// Replace draws a template in place of what the element holds.
func (s *Stream) Replace(id, template string, data any) error {
	return s.put("replace", id, template, data)
}

func (s *Stream) put(do, id, name string, data any) error {
	if err := context.Cause(s.r.Context()); err != nil {
		return err
	}
	html, err := s.r.draw(name, data)
	if err != nil {
		return err
	}
	return s.send(event{Do: do, ID: id, HTML: html})
}

func (s *Stream) send(e event) error {
	e.HTML = template.HTML(s.r.console.rooted.Replace(string(e.HTML)))
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.r.w
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(s.r.console.o.Env.Clock.Now().Add(answerMax)) // a connection that has ended needs none
	out := json.NewEncoder(w)                                                  // one line, whatever the text holds
	out.SetEscapeHTML(false)
	_, _ = fmt.Fprint(w, "data: ") // Flush tells of all three
	_ = out.Encode(e)
	_, _ = fmt.Fprint(w, "\n")
	err := control.Flush()
	if err != nil {
		s.r.cancel(err)
	}
	return err
}

// end tells the page whether it has everything.
func (s *Stream) end(err error) {
	s.r.cancel(nil)
	s.watch.Wait()
	s.r.console.seats.endStream(s.r.seat)
	last := event{Do: "done"}
	if err != nil {
		last.Do = "failed"
		last.HTML, _ = s.r.draw("problem", Explain(err)) // without it, the page says that the stream has failed
	}
	_ = s.send(last) // nobody may be left to tell
}
