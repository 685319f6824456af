package schemapages

import (
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/access"
)

//go:embed *.html
var templates embed.FS

//go:embed schemas.css
var style string

// These pages are below /brokers because a new top-level path could collide with an operator's admin.console.path.
const listURL, subjectPath = "/brokers/schemas", "/brokers/schema"

const registerPath, levelPath = "/change/register-schema", "/change/schema-level"

// Pages returns the page set with the list of subjects, the page of a single subject, and their dialogs.
func Pages() console.PageSet {
	return dialog.AddTo(console.PageSet{
		Templates: templates,
		Style:     style,
		Funcs:     template.FuncMap{"schemaURL": urlOf},
		Nav:       []console.Link{{Title: "Schemas", URL: listURL}},
		Routes: map[string]func(*console.Request) error{
			"GET " + listURL:     func(r *console.Request) error { return toConsoleError(showList(r)) },
			"GET " + subjectPath: func(r *console.Request) error { return toConsoleError(showSubject(r)) },
		},
	}, map[string]dialog.Opener{registerPath: registerSchema, levelPath: setLevel})
}

// urlOf returns the URL of one version of a subject. The version number 0 means the latest version.
func urlOf(subject string, number int32) string {
	query := url.Values{"subject": {subject}}
	if number > 0 {
		query.Set("version", strconv.Itoa(int(number)))
	}
	return subjectPath + "?" + query.Encode()
}

// registryOf returns a schema registry client for the request. It uses SlowConn, because a registry call may block
// during a leader election.
func registryOf(r *console.Request) schemainfo.Registry {
	return schemainfo.Registry{Registry: r.SlowConn.CallSchemas}
}

func toConsoleError(err error) error {
	if schema.CodeOf(err).Status() < http.StatusInternalServerError { // The registry has refused the request.
		err = console.NotMade(err)
	}
	switch {
	case schemainfo.IsNotFound(err), schema.CodeOf(err) == schema.InvalidSubject:
		return console.NotFound("%v", err)
	case schema.CodeOf(err) == schema.Forbidden:
		return &kadm.AuthError{Err: err}
	}
	return err
}

type listPage struct {
	List        []schemainfo.Version
	Pager       console.Pager
	WithDeleted bool
	OtherScope  string // OtherScope is the URL that toggles whether deleted subjects are listed.
}

func showList(r *console.Request) error {
	data := listPage{WithDeleted: r.FormValue("deleted") != "", OtherScope: r.With("deleted", "1")}
	if data.WithDeleted {
		data.OtherScope = r.With("deleted", "")
	}
	at, scope := registryOf(r), schemainfo.Scope(data.WithDeleted)
	all, err := at.Subjects(r.Context(), scope)
	if err != nil {
		return err
	}
	var names []string
	names, data.Pager = console.Paginate(r, slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !r.Matches(name) }))
	if len(names) > 0 {
		if data.List, err = at.Latest(r.Context(), names, scope); err != nil {
			return err
		}
	}
	return r.Render(console.Page{Title: "Schemas", Section: listURL, Template: "schemas", Data: data,
		Lead: "The subjects in the cluster's own registry that you may describe.",
		Actions: []console.Link{{Title: "Register a schema", URL: registerPath, Class: "primary",
			If: console.Allowed(access.Write, access.Topic, console.AnyName)}}})
}
