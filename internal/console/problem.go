package console

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/console/web"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/shell"
)

// Problem is an error prepared for display. It is the data of the "problem" template.
type Problem struct {
	Status int // Status is the HTTP status code.
	Title  string
	Text   string
	Fix    string // Fix tells the user what to do about the error. It may be empty.
	// Outcome says what became of the change, if the problem has ended a submitted form.
	Outcome outcome
}

// httpError is an error raised by the console itself, with the HTTP status to respond with.
type httpError struct {
	status int
	text   string
}

func (r *httpError) Error() string { return r.text }

// recoverPanic calls f and turns a panic into an error, so that a bug in a page cannot crash the broker.
func recoverPanic(log *slog.Logger, f func() error) (err error) {
	if p := fanout.Catch(func() { err = f() }); p != nil {
		log.Error("a page of the console has failed", "panic", fmt.Sprint(p.Value), "stack", p.Stack)
		return &httpError{http.StatusInternalServerError, fmt.Sprintf("the console has a fault: %v", p.Value)}
	}
	return err
}

// NotFound returns an error that is rendered as a 404 page with the formatted message.
func NotFound(format string, args ...any) error {
	return &httpError{http.StatusNotFound, fmt.Sprintf(format, args...)}
}

var (
	authorizationErrors = []error{kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed}
	notFoundErrors = []error{kerr.UnknownTopicOrPartition, kerr.GroupIDNotFound, kerr.TransactionalIDNotFound}
	titles         = map[int]string{http.StatusBadRequest: "That does not work", http.StatusUnauthorized: "Logged out",
		http.StatusForbidden: "You lack the permission for this", http.StatusNotFound: "Not found", http.StatusTooManyRequests: "Too busy",
		http.StatusInternalServerError: "This page has failed", http.StatusBadGateway: "The cluster could not do this",
		http.StatusServiceUnavailable: "This broker is not serving", http.StatusGatewayTimeout: "The cluster does not answer"}
)

// Explain converts an error into a Problem, with an HTTP status, a message and advice for the user.
func Explain(err error) Problem {
	p := Problem{Status: http.StatusBadGateway, Text: web.Sentence(textOf(err))}
	known, explained := errors.AsType[*failure.Failure](err)
	if explained {
		p.Fix = shell.Lines(known.Fix)
	}
	own, isOwn := errors.AsType[*httpError](err)
	_, denied := errors.AsType[*kadm.AuthError](err)
	is := func(target error) bool { return errors.Is(err, target) }
	switch {
	case isOwn:
		p.Status = own.status
	case denied, slices.ContainsFunc(authorizationErrors, is):
		p.Status = http.StatusForbidden
		p.Fix = "The console has the permissions of the logged-in user. Log in as another user, or ask an administrator for an ACL."
	case slices.ContainsFunc(notFoundErrors, is):
		p.Status = http.StatusNotFound
	case explained && known.Code == failure.Usage:
		p.Status = http.StatusBadRequest
	case is(context.DeadlineExceeded), is(os.ErrDeadlineExceeded), is(kerr.RequestTimedOut):
		p.Status = http.StatusGatewayTimeout
		fallthrough
	case ops.IsUnavailable(err):
		p.Fix = "A broker may be down or frozen: the overview shows which broker."
	}
	p.Title = titles[p.Status]
	return p
}

// timeoutText matches what contexts and connections say when their deadline has passed.
var timeoutText = regexp.MustCompile(`context deadline exceeded|(read|write) (pipe|tcp \S+): i/o timeout`)

// textOf returns an error's message without the Kafka client's internal terms.
func textOf(err error) string {
	text := err.Error()
	shards, isSharded := errors.AsType[*kadm.ShardErrors](err)
	if isSharded && len(shards.Errs) > 0 {
		text = strings.Replace(text, shards.Error(), fmt.Sprintf("the request %s has failed: %v", shards.Name, shards.Errs[0].Err), 1)
	}
	return timeoutText.ReplaceAllString(text, "no answer came in time")
}

// explainChange is like Explain, for the error that has ended a submitted form. It also says what became of the change.
func explainChange(err error) Problem {
	p := Explain(err)
	p.Outcome = outcomeOf(err)
	if p.Outcome == maybeMade {
		p.Fix = strings.TrimSpace(p.Fix + " Check the result before you repeat the change.")
	}
	return p
}

// finish completes the response after the handler has returned. It ends an open stream, and shows the handler's
// error if there is one.
func (r *Request) finish(err error) {
	cause := context.Cause(r.Context())
	if cause != nil && (errors.Is(err, context.Canceled) || err == nil && r.stream != nil) {
		err = cause
	}
	switch {
	case r.stream != nil:
		r.stream.end(err)
	case err == nil:
	// A browser that requested an event stream ignores any other kind of response, so the error is sent as an
	// event.
	case r.Header.Get("Accept") == eventStream:
		// If rendering fails, the page shows a generic message that the stream failed.
		html, _ := r.executeTemplate("problem", Explain(err))
		r.w.Header().Set("Content-Type", eventStream)
		// The error is ignored because the browser may have disconnected.
		_ = (&Stream{r: r}).send(event{Do: "failed", HTML: html})
	default:
		p := Explain(err)
		switch {
		case r.submission != nil && r.submission.mayRepeat:
			p.Outcome = notMade
		case r.submission != nil:
			p = explainChange(err)
		}
		if failed := r.Render(Page{Title: p.Title, Template: "failed", Data: p, Status: p.Status}); failed != nil {
			http.Error(r.w, p.Text, p.Status)
		}
	}
}
