package schemalookup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/protocol/schema"
)

// ID identifies a schema by its GUID if that is set, and otherwise by its number.
type ID struct {
	Number uint32
	GUID   string
}

func (id ID) String() string {
	if id.GUID != "" {
		return id.GUID
	}
	return strconv.FormatUint(uint64(id.Number), 10)
}

// These are the schema types, as the registry's API names them.
const (
	Avro     = "AVRO"
	Protobuf = "PROTOBUF"
	JSON     = "JSON"
)

// Schema is a schema's text together with the texts of all schemas that it references.
type Schema struct {
	Type string
	Text string
	// Title is set by Fetch for a JSON Schema that has one.
	Title string
	// References lists direct and indirect references. Each comes after the schemas that it references itself.
	References []Reference
	Bytes      int // Bytes is the total size of all texts.
	// graph holds the referenced schemas and then the schema itself, if two references have the same name and
	// different texts. The id in each of its references is a position in graph, counted from 1.
	graph []schema.Schema
}

// Reference is a referenced schema, with the name under which it is imported.
type Reference struct{ Name, Text string }

const (
	referencesMax  = 100
	schemaBytesMax = 1 << 20 // schemaBytesMax limits the size of a schema including its references.
)

// schemaResponse is the registry's JSON response for one schema.
type schemaResponse struct {
	Text       *string              `json:"schema"`
	Type       string               `json:"schemaType"`
	References []sr.SchemaReference `json:"references"`
	IsDisputed bool                 `json:"disputed"`
	ID         uint32               `json:"id"`
	GUID       string               `json:"guid"`
	Version    int                  `json:"version"`
}

func (a schemaResponse) schemaType() string { return cmp.Or(a.Type, Avro) }

// scope says whether a request to the cluster's registry also finds soft-deleted versions.
type scope bool

const live, withDeleted scope = false, true

// Fetch returns a schema with its references. The error is ErrNotFound, an *UnavailableError, or another error that
// says why the schema is unusable. For a JSON Schema it returns only the type and the title, because decoding
// does not validate.
func (c *Client) Fetch(ctx context.Context, id ID) (Schema, error) { return c.fetch(ctx, id, false) }

// FetchWhole is like Fetch, but also returns the text and the references of a JSON Schema.
func (c *Client) FetchWhole(ctx context.Context, id ID) (Schema, error) {
	return c.fetch(ctx, id, true)
}

func (c *Client) fetch(ctx context.Context, id ID, needsJSONText bool) (Schema, error) {
	path := "/schemas/ids/" + id.String()
	if id.GUID != "" {
		path = "/schemas/guids/" + url.PathEscape(id.GUID)
	}
	if id.Number > math.MaxInt32 { // Registries cannot parse such an id, and would respond as if the URL were wrong.
		return Schema{}, ErrNotFound
	}
	root, err := c.get(ctx, path, withDeleted)
	if err != nil {
		return Schema{}, err
	}
	if root.IsDisputed {
		return Schema{}, schema.ErrDisputed
	}
	f := referenceFetcher{client: c, schema: Schema{Type: root.schemaType(), Text: *root.Text}, texts: map[version]*string{},
		positions: map[version]schema.ID{}}
	if root.Type == JSON && !needsJSONText {
		var keywords map[string]any
		_ = json.Unmarshal([]byte(*root.Text), &keywords) // A schema that is no object has no title.
		title, _ := keywords["title"].(string)
		return Schema{Type: JSON, Title: title, Bytes: len(title)}, nil
	}
	if err = f.follow(ctx, root); err == nil && f.schema.hasTwoVersions() {
		f.addToGraph(root)
		f.schema.graph = f.graph
	}
	return f.schema, err
}

func (c *Client) get(ctx context.Context, path string, s scope) (schemaResponse, error) {
	var a schemaResponse
	if err := c.getJSON(ctx, path, s, &a); err != nil {
		return a, err
	}
	if a.Text == nil {
		return a, c.unavailable(Failed, errors.New("its answer holds no schema"))
	}
	return a, nil
}

func (c *Client) getJSON(ctx context.Context, path string, s scope, into any) error {
	if c.callFunc != nil {
		return c.call(ctx, path, s, into)
	}
	if err := c.api.Do(ctx, http.MethodGet, path, nil, into); err != nil {
		return c.classifyError(err)
	}
	return nil
}

type version struct {
	subject string
	number  int
}

// referenceFetcher recursively fetches the references of one schema.
type referenceFetcher struct {
	client *Client
	schema Schema
	// A value in texts is nil while that version's references are being fetched, which reveals cycles.
	texts     map[version]*string
	graph     []schema.Schema
	positions map[version]schema.ID // positions holds the position of each fetched version in graph.
}

func (f *referenceFetcher) follow(ctx context.Context, from schemaResponse) error {
	f.schema.Bytes += len(*from.Text)
	for _, r := range from.References {
		f.schema.Bytes += len(r.Name) + len(r.Subject)
	}
	if f.schema.Bytes > schemaBytesMax {
		return fmt.Errorf("with its references it has more than %d bytes", schemaBytesMax)
	}
	if len(from.References) > referencesMax {
		return errTooMany
	}
	for _, r := range from.References {
		text, err := f.text(ctx, version{r.Subject, r.Version})
		if err != nil {
			return err
		}
		f.schema.References = append(f.schema.References, Reference{Name: r.Name, Text: text})
	}
	return nil
}

var errTooMany = fmt.Errorf("it has more than %d references", referencesMax)

func (f *referenceFetcher) text(ctx context.Context, v version) (string, error) {
	switch text, seen := f.texts[v]; {
	case text != nil:
		return *text, nil
	case seen:
		return "", fmt.Errorf("version %d of subject %q refers to itself", v.number, v.subject)
	case len(f.texts) == referencesMax:
		return "", errTooMany
	case v.subject == "" || v.subject == "." || v.subject == "..": // Such a subject would change the URL path.
		return "", fmt.Errorf("it refers to the subject %q", v.subject)
	}
	f.texts[v] = nil
	number := strconv.Itoa(v.number)
	if v.number == -1 {
		number = "latest"
	}
	// Include soft-deleted versions, because records may still use them.
	a, err := f.client.get(sr.WithParams(ctx, sr.ShowDeleted), "/subjects/"+url.PathEscape(v.subject)+"/versions/"+number,
		withDeleted)
	if errors.Is(err, ErrNotFound) {
		return "", fmt.Errorf("it refers to version %d of subject %q, which is not in the registry", v.number, v.subject)
	}
	if err != nil {
		return "", err
	}
	if err := f.follow(ctx, a); err != nil {
		return "", err
	}
	f.texts[v], f.positions[v] = a.Text, f.addToGraph(a)
	return *a.Text, nil
}
