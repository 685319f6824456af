package schemaapi

import (
	"bytes"
	"context"
	"encoding/json"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/coordinator/schemastoresvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/audit"
)

// request is a schema registry call that is being handled on the leader of __schemas.
type request struct {
	schema.Call
	*schemastoresvc.Session
	s     *Service
	args  []string // The values of the wildcards in the route's path.
	query url.Values
	// skipConfirm is true if the response is correct even if another broker has become leader, so that the
	// leadership need not be confirmed.
	skipConfirm bool
	// grantingSubject is the subject through which the caller may read the returned schema. It becomes
	// schema.Answer.Subject.
	grantingSubject string
	// grantingGroup is the group of users that gave the caller the last required permission, for the audit log.
	grantingGroup kafka.Principal
	// confirmsDenial is true if a denial depends on the registry's references, which a deposed leader may not know.
	confirmsDenial bool
	rights         map[string]Right   // rights holds the results of describeRight.
	readIDs        map[schema.ID]bool // readIDs holds the results of readsID.
	work           workTimer
	retryAfter     time.Duration // retryAfter becomes schema.Answer.RetryAfter.
}

func (s *Service) has(by schema.Caller, perm Permission, subject string) bool {
	return by.IsBroker || s.o.Authorizer.Has(by, perm, subject)
}

func (r *request) mayDescribe(subject string) bool { return r.s.has(r.By, Describe, subject) }

func (r *request) require(perm Permission, subject string) error {
	if r.By.IsBroker {
		return nil
	}
	if why := r.s.o.Authorizer.Refusal(r.By, perm, subject); why != "" {
		return schema.Errorf(schema.Forbidden, "%s", why)
	}
	if perm != Describe && r.By.Groups != "" {
		r.grantingGroup = r.s.o.Authorizer.GrantingGroup(r.By, perm, subject)
	}
	return nil
}

// defaultContext is the optional prefix of a subject in Confluent's default schema context.
const defaultContext = ":.:"

// name returns the subject in the URL path, or schema.Global if the route has no subject.
func (r *request) name() (string, error) {
	if len(r.args) == 0 {
		return schema.Global, nil
	}
	name := strings.TrimPrefix(r.args[0], defaultContext)
	return name, schema.CheckSubject(name)
}

// subject returns the subject in the URL path, and an error if the caller lacks the given permission on it. Anyone
// may read the global settings, and changing them needs ALTER on the cluster.
func (r *request) subject(perm Permission) (string, error) {
	name, err := r.name()
	switch {
	case err != nil, name == schema.Global && perm == Describe:
		return name, err
	case name == schema.Global:
		perm = AlterCluster
	}
	return name, r.require(perm, name)
}

// subjectVersion returns the subject and the version number in the URL path, after checking the caller's permission
// on the subject.
func (r *request) subjectVersion(perm Permission) (subject string, number int32, _ error) {
	subject, err := r.subject(perm)
	if err == nil {
		number, err = r.number()
	}
	return subject, number, err
}

// number returns the version number in the URL path, which may be schema.Latest.
func (r *request) number() (int32, error) {
	if strings.EqualFold(r.args[1], "latest") || r.args[1] == "-1" {
		return schema.Latest, nil
	}
	n, err := strconv.ParseInt(r.args[1], 10, 32)
	if err != nil || n <= 0 {
		return 0, schema.Errorf(schema.InvalidVersion, "%.40q is no version: expected 1 to %d, or latest", r.args[1], math.MaxInt32)
	}
	return int32(n), nil
}

func (r *request) flag(name string) bool { return strings.EqualFold(r.query.Get(name), "true") }

func (r *request) scope() schemastore.Scope {
	switch {
	case r.flag("deletedOnly"):
		return schemastore.OnlyDeleted
	case r.flag("deleted"):
		return schemastore.WithDeleted
	}
	return schemastore.Live
}

// window is the part of a list that the query parameters offset and limit select.
type window struct{ offset, limit int }

func (r *request) page() window {
	w := window{limit: math.MaxInt}
	if offset, err := strconv.Atoi(r.query.Get("offset")); err == nil && offset > 0 {
		w.offset = offset
	}
	if limit, err := strconv.Atoi(r.query.Get("limit")); err == nil && limit > 0 {
		w.limit = limit
	}
	return w
}

func within[T any](w window, list []T) []T {
	list = list[min(w.offset, len(list)):]
	return list[:min(w.limit, len(list))]
}

// paged returns the requested page of a list. It never returns nil, which JSON would encode as null.
func paged[T any](r *request, list []T) []T {
	if list == nil {
		return []T{}
	}
	return within(r.page(), list)
}

// bodyValuesMax limits the JSON values in a request body. A value of three bytes can take a hundred when it is decoded.
// The largest merge of one subject has 60,000 values.
const bodyValuesMax = 100_000

// hasTooManyValues reports whether a JSON text has more than bodyValuesMax commas and opening brackets outside its
// strings, which bound the number of its values. It allocates nothing.
func hasTooManyValues(text []byte) bool {
	// Counting without regard to strings is much faster, and settles nearly every request.
	if bytes.Count(text, []byte(","))+bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{")) <= bodyValuesMax {
		return false
	}
	n, isQuoted := 0, false
	for i := 0; i < len(text) && n <= bodyValuesMax; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case !isQuoted && (c == ',' || c == '[' || c == '{'):
			n++
		}
	}
	return n > bodyValuesMax
}

// decode decodes the request body. A broker's own restore or mirror link is exempt from bodyValuesMax, so that every
// stored schema can be copied.
func (r *request) decode(into any) error {
	if !r.By.IsBroker && hasTooManyValues(r.Body) {
		return schema.Errorf(schema.TooLarge, "the body has more than %d JSON values, and a schema may have %d references",
			bodyValuesMax, schema.ReferencesMax)
	}
	if err := json.Unmarshal(r.Body, into); err != nil {
		return schema.Errorf(schema.BadRequest, "the body is not the JSON object that this route takes: %.200s", err)
	}
	return nil
}

// withSlot runs CPU-intensive work, such as parsing, under a concurrency limit. It converts a panic into an
// error, so that a parser bug fails only this request.
func withSlot(ctx context.Context, slots *semaphore.Weighted, work func() error) (err error) {
	if slots.Acquire(ctx, 1) != nil {
		return schema.Errorf(schema.Unavailable, "parsing and comparing has taken more than %v, with the wait for other schemas",
			leaderWait)
	}
	defer slots.Release(1)
	if timer, isTimed := ctx.Value(workTimerKey{}).(*workTimer); isTimed {
		defer timer.addSince(timer.clock.Now())
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = schema.Errorf(schema.InternalError, "the schema cannot be handled, which is a fault of the broker: %v", cause)
		}
	}()
	return work()
}

// change applies a change to the schema store and records it in the audit log.
func (r *request) change(ctx context.Context, action, name string, decide func(*schemastore.Change) (detail string, _ error)) error {
	var detail string
	err := r.Change(ctx, func(c *schemastore.Change) (err error) {
		detail, err = decide(c)
		return err
	})
	r.audit(audit.Change{Action: action, Name: name, Detail: detail}, err)
	return err
}

// audit writes an audit event if the request has written, or may have written, to the schema store.
func (r *request) audit(c audit.Change, err error) {
	if schema.CodeOf(err) == schema.OutcomeUnknown {
		c.Result = kafka.ErrRequestTimedOut
	} else if !r.HasWritten() {
		return
	}
	c.Kind, c.Caller = audit.Schemas, audit.Caller{Principal: r.By.Principal, Group: r.grantingGroup, Host: r.By.From,
		Listener: r.By.Listener, DisplayName: r.By.DisplayName}
	r.s.o.Audit.Changed(c)
}
