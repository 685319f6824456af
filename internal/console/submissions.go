package console

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"html/template"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"sync"

	"holdfast/internal/protocol/kafka"
)

const (
	// formIDField is the hidden field that tells a second submit of one form from a new form with the same values.
	formIDField = "form-id"
	// submissionsMax and submissionBytesMax limit the responses that a console keeps. The oldest are dropped first.
	submissionsMax, submissionBytesMax = 4096, 8 << 20
	// firstSubmitWait is how long a second submit waits for the first one, which ends within slotWait and requestTimeout.
	firstSubmitWait = slotWait + 2*requestTimeout
)

var errFirstSubmitRuns = &httpError{http.StatusGatewayTimeout,
	"this form was submitted before, and that change has not ended yet. Load this page again to see its result"}

// postedForm matches the start tag of a form that is posted. Templates escape "<" and ">" in data, so only a tag that is
// written in a template can match.
var postedForm = regexp.MustCompile(`<form [^>]*method="post"[^>]*>`)

// withFormIDs gives each posted form in a page a random id, so that no template has to do that.
func (c *Console) withFormIDs(page template.HTML) template.HTML {
	return template.HTML(postedForm.ReplaceAllStringFunc(string(page), func(tag string) string {
		return fmt.Sprintf(`%s<input type="hidden" name="%s" value="%s">`, tag, formIDField, c.randomID())
	}))
}

// submission is a POST request's response. It is an http.ResponseWriter that keeps the response in memory, so that a
// second submit of the same form can get it too. Other requests may read it after `done` is closed.
type submission struct {
	key       digest // key is zero unless the submission is in the console's table.
	user      kafka.Principal
	token     string // token is the session token of the request, if it has one.
	done      chan struct{}
	header    http.Header
	status    int
	body      bytes.Buffer
	notice    string // notice is the message for the page that the response redirects to.
	mayRepeat bool   // mayRepeat is true if the handler has not tried to change anything.
}

func newSubmission() *submission {
	return &submission{done: make(chan struct{}), header: http.Header{}}
}

// Header implements http.ResponseWriter.
func (s *submission) Header() http.Header { return s.header }

// WriteHeader implements http.ResponseWriter.
func (s *submission) WriteHeader(status int) { s.status = status }

// Write implements http.ResponseWriter.
func (s *submission) Write(b []byte) (int, error) { return s.body.Write(b) }

func (s *submission) size() int { return s.body.Cap() + len(s.notice) + len(s.header.Get("Location")) }

// submissions holds the submissions of forms that are in progress, and the most recent finished ones. The zero value is
// ready to use.
type submissions struct {
	mu       sync.Mutex
	all      map[digest]*submission
	finished []*submission // finished is in order of completion.
	bytes    int           // bytes is the size of the finished submissions.
}

// claim stores s under a key and returns nil, unless the key has a submission already. It then returns that one.
func (t *submissions) claim(key digest, s *submission) (first *submission) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if first := t.all[key]; first != nil {
		return first
	}
	if t.all == nil {
		t.all = map[digest]*submission{}
	}
	s.key, t.all[key] = key, s
	return nil
}

func (t *submissions) find(key digest) *submission {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.all[key]
}

// finish releases the requests that wait for s, and keeps s for later ones unless it may be repeated.
func (t *submissions) finish(s *submission) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(s.done)
	if s.key == (digest{}) || s.mayRepeat {
		delete(t.all, s.key)
		return
	}
	t.finished = append(t.finished, s)
	t.bytes += s.size()
	for len(t.finished) > submissionsMax || t.bytes > submissionBytesMax && len(t.finished) > 1 {
		delete(t.all, t.finished[0].key)
		t.bytes -= t.finished[0].size()
		t.finished = slices.Delete(t.finished, 0, 1)
	}
}

// newSubmissionHash returns the hash that gives a request's key after the request's body has been written to it. The key
// covers all values of the form, because a browser's Back button can show a form again with its old id, for other input.
func newSubmissionHash(q *http.Request) hash.Hash {
	h := sha256.New()
	fmt.Fprintf(h, "%q ", q.URL.RequestURI())
	return h
}

// submit serves a POST request. `serve` runs the route's handler, unless isSecondSubmit finds an earlier submit.
func (r *Request) submit(serve func()) {
	w := r.w
	r.submission, r.formHash = newSubmission(), newSubmissionHash(r.Request)
	r.submission.user, r.submission.token = r.User, tokenOf(r.Request)
	r.w, r.Body = r.submission, io.NopCloser(io.TeeReader(r.Body, r.formHash))
	func() {
		defer r.console.submissions.finish(r.submission)
		serve()
	}()
	r.console.respond(w, r.Request, cmp.Or(r.firstSubmission, r.submission))
}

// isSecondSubmit reports whether the user has submitted the same form before with the same values, and then waits for
// the response. The form must have been parsed. A request without a form id, as from a script, is never a
// second submit.
func (r *Request) isSecondSubmit() (bool, error) {
	if r.submission == nil || !r.PostForm.Has(formIDField) {
		return false, nil
	}
	first := r.console.submissions.claim(digest(r.formHash.Sum(nil)), r.submission)
	if first == nil || first.user != r.User {
		return false, nil
	}
	if err := r.console.await(first); err != nil {
		return true, err
	}
	r.firstSubmission = first
	return true, nil
}

// AllowRepeat tells the console that a POST request has not tried to change anything. A later submit of the same form
// then runs the handler again, instead of getting this request's response.
func (r *Request) AllowRepeat() {
	if r.submission != nil {
		r.submission.mayRepeat = true
	}
}

// respondAsBefore responds to a second submit from a visitor who is no longer logged in, and reports whether the request
// was one. The first submit may itself have ended the session, by changing the user's password.
func (c *Console) respondAsBefore(w http.ResponseWriter, q *http.Request) bool {
	h := newSubmissionHash(q)
	_, _ = io.Copy(h, q.Body) // A body that cannot be read in full matches no submission.
	first := c.submissions.find(digest(h.Sum(nil)))
	if first == nil {
		return false
	}
	if first.token != tokenOf(q) { // Only the first submit's session may see its response without a login.
		c.showLogin(w, q, http.StatusForbidden, "/", "This form was submitted before. Log in to check whether the change was made.")
		return true
	}
	if err := c.await(first); err != nil {
		p := Explain(err)
		http.Error(w, p.Text, p.Status)
		return true
	}
	c.respond(w, q, first)
	return true
}

func (c *Console) await(first *submission) error {
	t := c.o.Env.Clock.NewTimer(firstSubmitWait)
	defer t.Stop()
	select {
	case <-first.done:
		return nil
	case <-t.C():
		return errFirstSubmitRuns
	}
}

// respond sends a finished submission to a browser. Each response gets a notice of its own, because the page after an
// earlier response may have taken that response's notice without being displayed.
func (c *Console) respond(w http.ResponseWriter, q *http.Request, s *submission) {
	maps.Copy(w.Header(), s.header.Clone())
	if s.notice != "" {
		c.addNotice(w, q, s.notice)
	}
	w.WriteHeader(cmp.Or(s.status, http.StatusOK))
	_, _ = w.Write(s.body.Bytes()) // A write error only means that the browser has disconnected.
}
