package schemaapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// route maps an HTTP method and a path pattern to a handler. A * in the pattern matches one path segment.
type route struct {
	method, path string
	answer       func(context.Context, *request) (any, error)
}

//lint:table
var routes = []route{
	{http.MethodGet, "", constant(struct{}{})},
	{http.MethodGet, "contexts", constant([]string{"."})},
	{http.MethodGet, "schemas/types", constant([]schema.Type{schema.JSON, schema.Protobuf, schema.Avro})},
	{http.MethodGet, "schemas", listSchemas},
	{http.MethodGet, "schemas/ids/*", schemaByID},
	{http.MethodGet, "schemas/ids/*/schema", textOf(schemaByID)},
	{http.MethodGet, "schemas/ids/*/subjects", subjectsOfID},
	{http.MethodGet, "schemas/ids/*/versions", versionsOfID},
	{http.MethodGet, "schemas/guids/*", schemaByGUID},
	{http.MethodGet, "subjects", listSubjects},
	{http.MethodPost, "subjects/*", lookUp},
	{http.MethodDelete, "subjects/*", deleteSubject},
	{http.MethodGet, "subjects/*/metadata", latestWithMetadata},
	{http.MethodGet, "subjects/*/versions", listVersions},
	{http.MethodPost, "subjects/*/versions", register},
	{http.MethodGet, "subjects/*/versions/*", getVersion},
	{http.MethodDelete, "subjects/*/versions/*", deleteVersion},
	{http.MethodGet, "subjects/*/versions/*/schema", textOf(getVersion)},
	{http.MethodGet, "subjects/*/versions/*/referencedby", referencedBy},
	{http.MethodPost, "compatibility/subjects/*/versions", testCompatibility},
	{http.MethodPost, "compatibility/subjects/*/versions/*", testCompatibility},
	{http.MethodGet, "config", getConfig},
	{http.MethodPut, "config", putConfig},
	{http.MethodDelete, "config", deleteConfig},
	{http.MethodGet, "config/*", getConfig},
	{http.MethodPut, "config/*", putConfig},
	{http.MethodDelete, "config/*", deleteConfig},
	{http.MethodGet, "mode", getMode},
	{http.MethodPut, "mode", putMode},
	{http.MethodDelete, "mode", deleteMode},
	{http.MethodGet, "mode/*", getMode},
	{http.MethodPut, "mode/*", putMode},
	{http.MethodDelete, "mode/*", deleteMode},
	{http.MethodGet, schema.ExportRoute[1:], export},
	{http.MethodGet, schemacopy.FitsRoute[1:], anyIDFits},
	{http.MethodGet, schemacopy.FitsRoute[1:] + "/*", idFits},
	{http.MethodGet, schema.SizesRoute[1:], subjectSizes},
	{http.MethodGet, schema.StoredIDsRoute[1:] + "*", storedIDs},
	{http.MethodPost, schema.MergeRoute[1:], merge},
	{http.MethodDelete, schema.EraseRoute[1:] + "*", erase},
}

func constant(answer any) func(context.Context, *request) (any, error) {
	return func(_ context.Context, r *request) (any, error) {
		r.skipConfirm = true
		return answer, nil
	}
}

// match reports whether the path segments match the route, and returns the values of the wildcards. Segments are
// unescaped individually, because a subject may contain an escaped slash.
func (x route) match(parts []string) (args []string, ok bool) {
	if strings.Count(x.path, "/")+1 != len(parts) {
		return nil, false
	}
	for i, want := range strings.Split(x.path, "/") {
		switch part, err := url.PathUnescape(parts[i]); {
		case err == nil && want == "*":
			args = append(args, part)
		case err != nil || part != want:
			return nil, false
		}
	}
	return args, true
}

func findRoute(call schema.Call) (route, []string, error) {
	path, _, _ := strings.Cut(call.Target, "?")
	const partsMax = 8
	parts, code := strings.SplitN(strings.Trim(path, "/"), "/", partsMax), schema.NoRoute
	for _, x := range routes {
		switch args, ok := x.match(parts); {
		case ok && x.method == call.Method:
			return x, args, nil
		case ok:
			code = schema.WrongMethod
		}
	}
	return route{}, nil, schema.Errorf(code, "HTTP %d %s", code, http.StatusText(code.Status()))
}

// confirmWait limits one wait for the controller to confirm this broker's leadership. It is short because later
// responses on a forwarding broker's connection wait as well.
const confirmWait = 2 * time.Second

// serveAsLeader handles a call on the leader of __schemas. If the response could be outdated on a deposed leader,
// it first has the controller confirm the leadership.
func (s *Service) serveAsLeader(ctx context.Context, call schema.Call) schema.Answer {
	x, args, err := findRoute(call)
	if err != nil {
		return refusal(err)
	}
	r := &request{s: s, Call: call, args: args}
	_, query, _ := strings.Cut(call.Target, "?")
	if r.query, err = url.ParseQuery(query); err != nil {
		return refusal(schema.Errorf(schema.BadRequest, "the query cannot be read: %.200s", err))
	}
	if r.Session, err = s.o.Registrar.Open(); err != nil {
		return refusal(err)
	}
	value, err := x.answer(ctx, r)
	status := schema.CodeOf(err).Status()
	if !r.skipConfirm && status != http.StatusServiceUnavailable && (status != http.StatusForbidden || r.confirmsDenial) {
		limited, cancel := context.WithTimeout(ctx, confirmWait)
		defer cancel()
		if confirmErr := r.Confirm(limited); confirmErr != nil {
			return refusal(confirmErr)
		}
	}
	if err != nil {
		a := refusal(err)
		if a.Code == schema.Throttled {
			a.RetryAfter = r.retryAfter
		}
		return a
	}
	return answerWith(value, r.grantingSubject)
}

// plainText is a response body that is sent as it is, without JSON encoding.
type plainText string

func answerWith(value any, subject string) schema.Answer {
	if text, is := value.(plainText); is {
		return schema.Answer{Status: http.StatusOK, Body: []byte(text), Subject: subject}
	}
	var body bytes.Buffer
	e := json.NewEncoder(&body)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return refusal(err)
	}
	return schema.Answer{Status: http.StatusOK, Body: bytes.TrimSpace(body.Bytes()), Subject: subject}
}

func refusal(err error) schema.Answer {
	e, is := errors.AsType[*schema.Error](err)
	if !is {
		e = &schema.Error{Code: schema.InternalError, Message: err.Error()}
	}
	a := answerWith(e, "")
	a.Status, a.Code = e.Code.Status(), e.Code
	return a
}
