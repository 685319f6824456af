package schemainfo

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/schema"
)

// Outcome is the result of registering a schema, or of checking it in a dry run.
type Outcome string

// These are the outcomes.
const (
	Registered   Outcome = "registered"
	Unchanged    Outcome = "unchanged"
	Compatible   Outcome = "compatible"
	NewSubject   Outcome = "new-subject" // NewSubject means that a dry run found no earlier version to compare with.
	Incompatible Outcome = "incompatible"
	Invalid      Outcome = "invalid"
)

// Registration is the attempt to add a schema to a subject. The caller sets Subject, and Run sets the other fields.
type Registration struct {
	Subject string       `json:"subject"`
	Result  Outcome      `json:"result"`
	Version int32        `json:"version,omitzero"`
	ID      schema.ID    `json:"id,omitzero"`
	Level   schema.Level `json:"compatibilityLevel,omitzero"`
	Reasons []string     `json:"reasons,omitempty"`
	// Warnings name what the specification allows but common readers fail on. They do not change the result.
	Warnings []string `json:"warnings,omitempty"`
}

// Run registers the schema, or only checks it in a dry run, and sets r.Result. An incompatible or invalid schema is
// a result, not an error.
func (r *Registration) Run(ctx context.Context, at Registry, body Version, isDry bool) error {
	err := r.lookUp(ctx, at, body)
	switch {
	case schema.CodeOf(err) == schema.Forbidden && !isDry: // The refusal of a registration names WRITE, which includes DESCRIBE.
		err = r.register(ctx, at, body)
	case err != nil:
	case isDry: // Compare a known schema too, because an older version may be unable to read the records of the latest.
		err = r.compare(ctx, at, body)
	default: // Register even a schema that is already known, because a recovery may have lost its references.
		r.fetchWarnings(ctx, at, body)
		err = r.register(ctx, at, body)
	}
	if schema.CodeOf(err) == schema.InvalidSchema {
		r.Result, r.Reasons, err = Invalid, []string{err.Error()}, nil
	}
	return err
}

func (r *Registration) lookUp(ctx context.Context, at Registry, body Version) error {
	var v Version
	switch err := at.Do(ctx, http.MethodPost, SubjectPath(r.Subject), body, &v); {
	case err == nil:
		r.Result, r.Version, r.ID = Unchanged, v.Number, v.ID
	case schema.CodeOf(err) == schema.NoSubject:
		r.Result = NewSubject
	case !IsNotFound(err):
		return err
	}
	return nil
}

// fetchWarnings asks for the warnings about a new schema, which must happen before the schema becomes the latest
// version. A failure does not prevent the registration, and becomes a warning itself.
func (r *Registration) fetchWarnings(ctx context.Context, at Registry, body Version) {
	if r.Result == Unchanged {
		return
	}
	var verdict struct {
		Warnings []string `json:"warnings"`
	}
	err := at.Do(ctx, http.MethodPost, "/compatibility"+SubjectPath(r.Subject)+"/versions/latest?warnings=true", body, &verdict)
	if r.Warnings = verdict.Warnings; err != nil && schema.CodeOf(err) != schema.InvalidSchema {
		r.Warnings = []string{"the schema was not checked for changes that common readers fail on: " + err.Error()}
	}
}

func (r *Registration) register(ctx context.Context, at Registry, body Version) error {
	var v Version
	err := at.Do(ctx, http.MethodPost, SubjectPath(r.Subject)+"/versions", body, &v)
	if schema.CodeOf(err) != schema.Incompatible {
		if v.Number != r.Version || v.ID != r.ID {
			r.Result, r.Version, r.ID = Registered, v.Number, v.ID
		}
		return err
	}
	// Run the compatibility check only to get each reason on a line of its own. If that fails, use the error's
	// text.
	if r.compare(ctx, at, body) != nil || r.Result != Incompatible {
		r.Result, r.Reasons = Incompatible, []string{err.Error()}
	}
	return nil
}

func (r *Registration) compare(ctx context.Context, at Registry, body Version) error {
	settings, err := at.Settings(ctx, r.Subject)
	if err != nil {
		return err
	}
	r.Level = settings.Level
	var verdict struct {
		IsCompatible bool     `json:"is_compatible"`
		Messages     []string `json:"messages"`
		Warnings     []string `json:"warnings"`
	}
	err = at.Do(ctx, http.MethodPost, "/compatibility"+SubjectPath(r.Subject)+"/versions?verbose=true&warnings=true", body,
		&verdict)
	switch r.Warnings = verdict.Warnings; {
	case err != nil:
		return err
	case !verdict.IsCompatible:
		r.Result, r.Reasons = Incompatible, verdict.Messages
	case r.Result != NewSubject && r.Result != Unchanged:
		r.Result = Compatible
	}
	return nil
}

// ParseReference parses NAME=SUBJECT:VERSION. It splits from the right, because the name of a JSON Schema reference
// may be a URL.
func ParseReference(text string) (to schema.Reference, err error) {
	colon := strings.LastIndex(text, ":")
	equals := strings.LastIndex(text[:max(colon, 0)], "=")
	if equals <= 0 || equals+1 == colon {
		return to, failure.Usagef("reference %q: expected NAME=SUBJECT:VERSION, such as money.proto=money:1", text)
	}
	to.Name, to.Subject = text[:equals], text[equals+1:colon]
	to.Version, err = ParseVersion(text[colon+1:])
	return to, err
}

// ParseVersion parses a version number, or the word "latest".
func ParseVersion(text string) (int32, error) {
	if text == "latest" {
		return schema.Latest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n <= 0 {
		return 0, failure.Usagef("version %q: expected a number from 1, or latest", text)
	}
	return int32(n), nil
}
