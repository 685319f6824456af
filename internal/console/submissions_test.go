package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/userpages"
)

// counterPages has one form, whose handler counts its runs. The field "end" says how the handler ends.
type counterPages struct {
	runs    atomic.Int64
	proceed chan struct{}
}

func (p *counterPages) pages() console.PageSet {
	const form = `{{define "form"}}<form method="post" action="/count"><button>Count</button></form>{{end}}`
	return console.PageSet{Templates: fstest.MapFS{"form.html": {Data: []byte(form)}},
		Routes: map[string]func(*console.Request) error{
			"GET /count":  func(r *console.Request) error { return r.Render(console.Page{Template: "form"}) },
			"POST /count": p.count,
		}}
}

func (p *counterPages) count(r *console.Request) error {
	run := fmt.Sprintf("Run %d.", p.runs.Add(1))
	switch r.PostFormValue("end") {
	case "failed":
		return errors.New(run)
	case "refused":
		r.AllowRepeat()
		return errors.New(run)
	case "slowly":
		select {
		case <-p.proceed:
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
	return r.Redirect("/count", run)
}

func TestSubmissions_AFormActsOnce(t *testing.T) {
	t.Parallel()
	p := &counterPages{proceed: make(chan struct{})}
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{"super.users=User:admin;User:root"}},
		p.pages(), userpages.Pages())
	c.AddUser("ann")
	c.AddUser("root") // The password of admin is in the broker's settings, so its sessions outlast a change.
	b := c.Login("root")

	t.Run("a second submit gets the first one's result", func(t *testing.T) {
		p.runs.Store(0)
		form := b.Get("/count")
		for range 2 {
			expect(t, b.Confirm(form), http.StatusOK, "Run 1.")
			expect(t, b.Confirm(form, "end", "failed"), http.StatusBadGateway, "Run 2.")
		}
		expect(t, b.Confirm(b.Get("/count")), http.StatusOK, "Run 3.")
		expect(t, c.Login("ann").Confirm(form), http.StatusOK, "Run 4.")
	})

	t.Run("a refused form and a script's request run again", func(t *testing.T) {
		p.runs.Store(0)
		form := b.Get("/count")
		expect(t, b.Confirm(form, "end", "refused"), http.StatusBadGateway, "Run 1.")
		expect(t, b.Confirm(form, "end", "refused"), http.StatusBadGateway, "Run 2.")
		expect(t, b.Post("/count", nil), http.StatusOK, "Run 3.")
		expect(t, b.Post("/count", nil), http.StatusOK, "Run 4.")
	})

	t.Run("a change continues when the browser leaves", func(t *testing.T) {
		p.runs.Store(0)
		id := regexp.MustCompile(`name="form-id" value="(\w+)"`).FindStringSubmatch(b.Get("/count").Body)[1]
		form := url.Values{"form-id": {id}, "end": {"slowly"}}
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		q, err := http.NewRequestWithContext(ctx, http.MethodPost, b.Base+"/count", strings.NewReader(form.Encode()))
		c.Must(err)
		q.Header = http.Header{"Origin": {b.Base}, "Content-Type": {"application/x-www-form-urlencoded"}}
		left := make(chan error, 1)
		go func() {
			_, err := b.Client.Do(q)
			left <- err
		}()
		c.Await("the handler runs", func() bool { return p.runs.Load() == 1 })
		leave()
		if err := <-left; !errors.Is(err, context.Canceled) {
			t.Fatalf("the first submit ended with %v, want it cancelled", err)
		}
		second := make(chan consoletest.Response, 1)
		go func() { second <- b.Post("/count", form) }()
		b.Get("/users") // Meanwhile the console notices the disconnect, and gets the second submit.
		close(p.proceed)
		expect(t, <-second, http.StatusOK, "Run 1.")
	})

	t.Run("a form of an ended session says that nothing was done", func(t *testing.T) {
		p.runs.Store(0)
		ann := c.Login("ann")
		form := ann.Get("/count")
		ann.Post("/logout", nil)
		got := ann.Confirm(form)
		expect(t, got, http.StatusForbidden, "Your session has ended, so the change was not made")
		if p.runs.Load() != 0 || !strings.Contains(got.Body, `name="next" value="/count"`) {
			t.Errorf("%d runs, want none and a login that leads back to the form: %s", p.runs.Load(), got.Body)
		}
	})

	t.Run("a form acts once across logins", func(t *testing.T) {
		p.runs.Store(0)
		ann := c.Login("ann")
		form := ann.Get("/count")
		expect(t, ann.Confirm(form), http.StatusOK, "Run 1.")
		ann.Post("/logout", nil)
		expect(t, ann.Confirm(form), http.StatusForbidden, "This form was submitted before")
		expect(t, c.Login("ann").Confirm(form), http.StatusOK, "Run 1.")
	})

	t.Run("a change that ends the session is reported as made", func(t *testing.T) {
		plan := b.Get("/change/user-password?user=root")
		for range 2 {
			expect(t, b.Confirm(plan, "password", "new", "password-again", "new"), http.StatusOK, "The password of user root was changed")
			b.Await("/count", "Log in")
		}
	})
}
