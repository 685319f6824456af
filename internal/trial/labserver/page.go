package labserver

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/console/web"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/labcluster"
)

//go:embed page.html lab.js
var files embed.FS

//go:embed lab.css
var style string

const (
	// frameEvery is the minimum time between two updates sent to a page.
	frameEvery = 40 * time.Millisecond
	// watchersMax limits the number of browser pages that are open at once.
	watchersMax = 16
	// formBytesMax limits the size of a command's request body.
	formBytesMax = 1 << 10
	// frameLimit is the timeout for sending one update to a page.
	frameLimit = 30 * time.Second
)

// Routes returns the HTTP handler for the lab page, its updates and its commands. The handler applies the same
// request checks as the web console.
func Routes(c *runner) (http.Handler, error) {
	page, err := renderPage(c.version)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "page.html", time.Time{}, bytes.NewReader(page))
	})
	mux.HandleFunc("GET /lab.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "lab.js") })
	mux.Handle("GET /assets/", web.Assets(style))
	mux.HandleFunc("GET /views", func(w http.ResponseWriter, r *http.Request) { stream(c, w, r) })
	mux.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) { handleCommand(c, w, r) })
	return web.Guard(nil, mux), nil
}

func renderPage(version string) ([]byte, error) {
	t, err := template.ParseFS(files, "page.html")
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	err = t.Execute(&page, map[string]any{"Version": version, "Scenarios": Scenarios, "Setups": setups,
		"Brokers": []int{1, 2, 3}, "Links": labcluster.PeerLinks, "Topic": labcluster.Topic})
	return page.Bytes(), err
}

// stream sends each changed view to the page as a server-sent event.
func stream(c *runner, w http.ResponseWriter, r *http.Request) {
	defer c.watchers.Add(-1)
	if c.watchers.Add(1) > watchersMax {
		http.Error(w, fmt.Sprintf("the lab is open in %d pages already: close one", watchersMax), http.StatusTooManyRequests)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(w)
	var sent []byte
	for going := true; going; going = clock.Wait(r.Context(), c.clock, frameEvery, nil) {
		v := c.latest.Load()
		if v == nil {
			continue
		}
		frame, err := json.Marshal(v)
		if err != nil {
			return
		}
		if bytes.Equal(frame, sent) {
			continue
		}
		sent = frame
		_ = control.SetWriteDeadline(c.clock.Now().Add(frameLimit)) // Not every connection supports deadlines.
		if _, err := fmt.Fprintf(w, "data: %s\n\n", frame); err != nil || control.Flush() != nil {
			return
		}
	}
}

func handleCommand(c *runner, w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, formBytesMax)
	if err := r.ParseForm(); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	do, err := parseCommand(c, r.PostForm)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if err := c.send(r.Context(), do); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// parseCommand converts a form into an action for the runner. The form holds one of scenario=NAME, setup=NAME,
// step=next, speed=NAME, or verb=VERB with the fields broker and other.
func parseCommand(c *runner, form url.Values) (func() error, error) {
	switch {
	case form.Has("scenario"):
		sc, ok := ScenarioNamed(form.Get("scenario"))
		if !ok {
			return nil, fmt.Errorf("there is no scenario %q", form.Get("scenario"))
		}
		return func() error { return c.choose(choice{setup: sc.Setup, scenario: &sc}) }, nil
	case form.Has("setup"):
		i := slices.IndexFunc(setups, func(s setup) bool { return s.Name == form.Get("setup") })
		if i < 0 {
			return nil, fmt.Errorf("there are no settings %q", form.Get("setup"))
		}
		return func() error { return c.choose(choice{setup: setups[i]}) }, nil
	case form.Has("step"):
		return c.nextStep, nil
	case form.Has("speed"):
		to := speed(form.Get("speed"))
		if to != atNormal && to != atSlow && to != paused {
			return nil, fmt.Errorf("there is no speed %q", to)
		}
		return func() error { return c.setSpeed(to) }, nil
	case form.Has("verb"):
		a := labcluster.Action{Verb: labcluster.Verb(form.Get("verb")), Broker: brokerIn(form, "broker"), Other: brokerIn(form, "other")}
		return func() error { return c.act(a) }, nil
	}
	return nil, errors.New("the order is empty")
}

// brokerIn returns the broker ID in the form field `key`, or NoBroker if there is none. The cluster rejects
// NoBroker for actions that need a broker.
func brokerIn(form url.Values, key string) kafka.BrokerID {
	id, err := strconv.ParseInt(form.Get(key), 10, 32)
	if err != nil {
		return kafka.NoBroker
	}
	return kafka.BrokerID(id)
}
