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
	// keepAliveInterval is how often a stream checks that its user still has access and sends a keep-alive event.
	keepAliveInterval = 2 * time.Second
)

var (
	errStopping      = &httpError{http.StatusServiceUnavailable, "the broker is stopping"}
	errLoggedOut     = &httpError{http.StatusUnauthorized, "the session has ended: load the page again to log in"}
	errGroupsChanged = &httpError{http.StatusConflict, "your groups have changed: load the page again"}
)

// Stream updates elements of an open page through server-sent events. It is safe for concurrent use until the page
// handler returns.
type Stream struct {
	r     *Request
	watch sync.WaitGroup
	mu    sync.Mutex // mu serialises the writing of events.
}

// event is the JSON payload of one server-sent event, which the page's script interprets.
type event struct {
	Do   string        `json:"do"`
	ID   string        `json:"id,omitempty"`
	HTML template.HTML `json:"html,omitempty"`
}

// Stream starts a response of server-sent events and removes the request's timeout. The request context is then
// cancelled when the browser disconnects, the session ends or the broker stops.
func (r *Request) Stream() (*Stream, error) {
	if !r.console.users.beginStream(r.state) {
		return nil, errBusy
	}
	r.timeoutTimer.Stop()
	r.releaseSlot()
	r.w.Header().Set("Content-Type", eventStream)
	r.w.Header().Set("X-Accel-Buffering", "no") // This header tells proxies to forward each event without buffering.
	r.stream = &Stream{r: r}
	r.stream.watch.Go(func() { r.cancel(recoverPanic(r.console.o.Log, r.stream.keepAlive)) })
	return r.stream, r.stream.send(event{Do: "alive"})
}

func (s *Stream) keepAlive() error {
	r, c := s.r, s.r.console
	for clock.Wait(r.Context(), c.o.Env.Clock, keepAliveInterval, nil) {
		e := c.o.Host.Entry()
		switch v := c.identify(r.Request, e); {
		case e.Starting != "":
			r.cancel(errStopping)
		case v.user != r.User || c.denialReason(r.Request, e) != "":
			r.cancel(errLoggedOut)
		case v.groups != r.visitor.groups: // The stream's Kafka clients have the permissions of the earlier groups.
			r.cancel(errGroupsChanged)
		default:
			_ = s.send(event{Do: "alive"}) // A failed send cancels the request context, which ends the loop.
		}
	}
	return r.Context().Err()
}

// Append renders a template and adds the result after the content of the HTML element with the given id.
func (s *Stream) Append(id, template string, data any) error {
	return s.put("append", id, template, data)
}

// Prepend renders a template and adds the result before the content of the HTML element with the given id.
func (s *Stream) Prepend(id, template string, data any) error {
	return s.put("prepend", id, template, data)
}

// Replace renders a template and replaces the content of the HTML element with the given id.
func (s *Stream) Replace(id, template string, data any) error {
	return s.put("replace", id, template, data)
}

func (s *Stream) put(do, id, name string, data any) error {
	if err := context.Cause(s.r.Context()); err != nil {
		return err
	}
	html, err := s.r.executeTemplate(name, data)
	if err != nil {
		return err
	}
	return s.send(event{Do: do, ID: id, HTML: html})
}

func (s *Stream) send(e event) error {
	e.HTML = template.HTML(s.r.console.urlRewriter.Replace(string(e.HTML)))
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.r.w
	control := http.NewResponseController(w)
	// The error is ignored: a closed connection needs no deadline.
	_ = control.SetWriteDeadline(s.r.console.o.Env.Clock.Now().Add(requestTimeout))
	// JSON encoding keeps the event on one line, whatever the HTML contains.
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	_, _ = fmt.Fprint(w, "data: ") // Flush reports a failure of any of these three writes.
	_ = out.Encode(e)
	_, _ = fmt.Fprint(w, "\n")
	err := control.Flush()
	if err != nil {
		s.r.cancel(err)
	}
	return err
}

// end closes the stream with a final event: "done" if err is nil, and "failed" otherwise.
func (s *Stream) end(err error) {
	s.r.cancel(nil)
	s.watch.Wait()
	s.r.console.users.endStream(s.r.state)
	last := event{Do: "done"}
	if err != nil {
		last.Do = "failed"
		// If rendering fails, the page shows a generic message that the stream failed.
		last.HTML, _ = s.r.executeTemplate("problem", Explain(err))
	}
	_ = s.send(last) // The error is ignored because the browser may have disconnected.
}
