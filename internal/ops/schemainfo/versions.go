package schemainfo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/copying/schemacopy"
	"holdfast/internal/protocol/schema"
)

// Version is a schema as the API shows it. One that was found by its id has no subject and no number.
type Version struct {
	Subject    string             `json:"subject,omitzero"`
	Number     int32              `json:"version,omitzero"`
	ID         schema.ID          `json:"id,omitzero"`
	GUID       string             `json:"guid,omitzero"`
	Type       schema.Type        `json:"schemaType,omitzero"`
	References []schema.Reference `json:"references,omitzero"`
	Metadata   json.RawMessage    `json:"metadata,omitzero"`
	Text       string             `json:"schema,omitzero"`
	IsDeleted  bool               `json:"deleted,omitzero"`
	IsDisputed bool               `json:"disputed,omitzero"`
	// Lost is set in a listing, in the place of the schema. It has the registry's words.
	Lost string `json:"lost,omitzero"`
}

// Indented is the text for people, without a line break at its end.
func (v Version) Indented() string {
	var out bytes.Buffer
	if v.Type == schema.Protobuf || indentBytes(v.Text) > 4*schema.BytesMax || json.Indent(&out, []byte(v.Text), "", "  ") != nil {
		return strings.TrimSpace(v.Text)
	}
	return strings.TrimSpace(out.String())
}

// indentBytes is how much indenting adds to JSON at most. A deep schema would grow a hundredfold.
func indentBytes(text string) (n int) {
	depth, isQuoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case c == '{' || c == '[':
			depth++
			n += 4*depth + 2
		case c == '}' || c == ']':
			depth--
		case c == ',':
			n += 2*depth + 2
		}
	}
	return n
}

// Registry is the cluster's, with somebody's rights.
type Registry struct{ schemacopy.Registry }

// Get decodes the answer of a route.
func (r Registry) Get(ctx context.Context, target string, out any) error {
	return r.Do(ctx, http.MethodGet, target, nil, out)
}

// SubjectPath is the route of a subject.
func SubjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// VersionPath is the route of a version, which may be schema.Latest.
func VersionPath(subject string, number int32) string {
	return SubjectPath(subject) + "/versions/" + strconv.Itoa(int(number))
}

// IDPath is the route of a number or a GUID.
func IDPath(id string) string {
	if strings.Contains(id, "-") {
		return "/schemas/guids/" + url.PathEscape(id)
	}
	return "/schemas/ids/" + url.PathEscape(id)
}

// Scope says whether what is soft-deleted counts.
type Scope bool

// The scopes.
const Live, WithDeleted Scope = false, true

func (s Scope) query() string { return "?deleted=" + strconv.FormatBool(bool(s)) }

// IsNotFound reports whether the registry has said that a subject, a version or a schema does not exist.
func IsNotFound(err error) bool {
	return slices.Contains([]schema.Code{schema.NoSubject, schema.NoVersion, schema.NoSchema}, schema.CodeOf(err))
}

// Subjects are the names that the user may see, in their order.
func (r Registry) Subjects(ctx context.Context, s Scope) (names []string, err error) {
	err = r.Get(ctx, "/subjects"+s.query(), &names)
	return names, err
}

// Numbers are those of the versions of a subject, ascending.
func (r Registry) Numbers(ctx context.Context, subject string, s Scope) (numbers []int32, err error) {
	err = r.Get(ctx, SubjectPath(subject)+"/versions"+s.query(), &numbers)
	return numbers, err
}

// Version fetches one.
func (r Registry) Version(ctx context.Context, subject string, number int32, s Scope) (Version, error) {
	v := Version{Type: schema.Avro}
	err := r.Get(ctx, VersionPath(subject, number)+s.query(), &v)
	return v, err
}

// ByID fetches the schema of a number or a GUID.
func (r Registry) ByID(ctx context.Context, id string) (Version, error) {
	v := Version{Type: schema.Avro}
	if n, err := strconv.ParseInt(id, 10, 32); err == nil {
		v.ID = schema.ID(n)
	}
	err := r.Get(ctx, IDPath(id), &v)
	return v, err
}

// Settings are those in force for a subject, or for schema.Global.
func (r Registry) Settings(ctx context.Context, subject string) (s schema.Settings, err error) {
	for _, route := range []string{"/config/", "/mode/"} {
		if err := r.Get(ctx, route+url.PathEscape(subject)+"?defaultToGlobal=true", &s); err != nil {
			return s, err
		}
	}
	return s, nil
}

// Latest lists the newest version of some subjects, without the texts. It takes few calls if the names are those of Subjects from
// an offset on.
func (r Registry) Latest(ctx context.Context, names []string, offset int, s Scope) ([]Version, error) {
	places := make([]place, len(names))
	for i, name := range names {
		places[i] = place{name, schema.Latest}
	}
	return r.list(ctx, places, "&latestOnly=true", offset, s)
}

// History is Latest for some versions of one subject, as Numbers has them from an offset on.
func (r Registry) History(ctx context.Context, subject string, numbers []int32, offset int, s Scope) ([]Version, error) {
	places := make([]place, len(numbers))
	for i, n := range numbers {
		places[i] = place{subject, n}
	}
	return r.list(ctx, places, "&subjectPrefix="+url.QueryEscape(subject), offset, s)
}

type place struct {
	subject string
	number  int32
}

// list asks for many at once. One lost schema or too much text fails that, and then each is asked for by itself.
func (r Registry) list(ctx context.Context, places []place, filter string, offset int, s Scope) ([]Version, error) {
	const atOnce = 200
	list := []Version{}
	for some := range slices.Chunk(places, atOnce) {
		var got []Version
		err := r.Get(ctx, "/schemas"+s.query()+filter+"&offset="+strconv.Itoa(offset)+"&limit="+strconv.Itoa(len(some)), &got)
		if code := schema.CodeOf(err); err != nil && code != schema.NoSchema && code != schema.TooLarge {
			return nil, err
		}
		offset += len(some)
		for _, p := range some {
			switch v, err := r.pick(ctx, got, p, s); {
			case err == nil:
				v.Type, v.Text, v.Metadata, v.References = cmp.Or(v.Type, schema.Avro), "", nil, nil
				list = append(list, v)
			case schema.CodeOf(err) == schema.NoSchema:
				list = append(list, Version{Subject: p.subject, Number: max(p.number, 0), Lost: err.Error()})
			case !IsNotFound(err): // else it was deleted meanwhile
				return nil, err
			}
		}
	}
	return list, nil
}

func (r Registry) pick(ctx context.Context, got []Version, p place, s Scope) (Version, error) {
	for _, v := range got {
		if v.Subject == p.subject && (v.Number == p.number || p.number == schema.Latest) {
			return v, nil
		}
	}
	return r.Version(ctx, p.subject, p.number, s)
}
