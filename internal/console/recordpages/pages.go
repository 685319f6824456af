package recordpages

import (
	"embed"
	"html/template"

	"holdfast/internal/console"
	"holdfast/internal/console/dialog"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
	"holdfast/internal/security/access"
)

//go:embed *.html
var templates embed.FS

//go:embed records.css
var style string

// pages holds the state that the record pages of one broker's console share.
type pages struct {
	scanner *scan.Scanner
	decoder *decode.Decoder
	schemas *schemalookup.Client // schemas is the external schema registry, or nil to use the cluster's own.
	timing  Timing
	// downloads is a semaphore with one element for each request that holds whole records in memory, such as a download.
	downloads chan struct{}
	// encodings is a semaphore with one element for each key or value that is being encoded with a schema.
	encodings chan struct{}
}

// Pages returns the page set for records, which decodes records with the cluster's own schema registry.
func Pages() console.PageSet { return WithTiming(defaultTiming) }

// With is like Pages, but uses the external schema registry `schemas` if that is not nil.
func With(schemas *schemalookup.Client) console.PageSet { return newPageSet(defaultTiming, schemas) }

// WithTiming is like Pages, but with other time limits. Tests use it to make a search take many rounds with few
// records.
func WithTiming(at Timing) console.PageSet { return newPageSet(at, nil) }

func newPageSet(at Timing, schemas *schemalookup.Client) console.PageSet {
	p := &pages{scanner: scan.NewScanner(clock.Real{}), schemas: schemas, timing: at, downloads: make(chan struct{}, 2),
		encodings: make(chan struct{}, 2), decoder: decode.New(decode.Options{Clock: clock.Real{}, Registry: schemas})}
	return dialog.AddTo(console.PageSet{
		Templates: templates,
		Style:     style,
		Funcs: template.FuncMap{"line": line, "readable": readable, "origin": origin,
			"whyUndecoded": whyUndecoded, "lacksRegistry": lacksRegistry, "undecodedNotice": undecodedNotice,
			"number": numberIn, "keyTypes": decode.NumberTypes, "isPadded": display.IsPadded},
		TopicTabs: []console.Link{{Title: "Records", URL: "/records", If: console.AllowedOnTopic(access.Read)}},
		Routes: map[string]func(*console.Request) error{
			"GET /topics/{topic}/records":                             console.NamingPermission(access.Read, p.list),
			"GET /topics/{topic}/records/scan":                        console.NamingPermission(access.Read, p.stream),
			"GET /topics/{topic}/records/download":                    console.NamingPermission(access.Read, p.export),
			"GET /topics/{topic}/records/tail":                        console.NamingPermission(access.Read, p.tail),
			"GET /topics/{topic}/records/{partition}/{offset}":        console.NamingPermission(access.Read, p.showRecord),
			"GET /topics/{topic}/records/{partition}/{offset}/{part}": console.NamingPermission(access.Read, p.download),
			"GET /topics/{topic}/records/write":                       p.writeForm,
			"POST /topics/{topic}/records/write":                      p.write,
		},
	}, map[string]dialog.Opener{"/topics/{topic}/records/{partition}/{offset}/again": p.writeAgain,
		"/topics/{topic}/records/{partition}/{offset}/edit": p.editCopy})
}

func recordsURL(topic string) string { return console.TopicURL(topic) + "/records" }
