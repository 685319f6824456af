package console

import (
	"context"
	_ "embed" // the templates
	"encoding/hex"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/console/sso"
	"holdfast/internal/console/web"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
)

// PageSet is a set of related console pages, with their routes, templates and navigation entries.
type PageSet struct {
	// Templates holds *.html files that define named templates. Only this PageSet can use those templates.
	Templates fs.FS
	// SharedTemplates, if not nil, holds further *.html files that several PageSets use.
	SharedTemplates fs.FS
	Funcs           template.FuncMap
	Style           string // Style is CSS that is appended to the console's stylesheet.
	Nav             []Link // Nav lists the entries to add to the sidebar.
	TopicTabs       []Link // TopicTabs lists the tabs to add to every topic's page. Their URLs are relative to the topic's URL.
	// Routes maps http.ServeMux patterns to handlers. An error that a handler returns is rendered as an error page.
	Routes map[string]func(*Request) error
}

// Link is a titled URL, which is rendered as a hyperlink, a tab or a button.
type Link struct {
	Title, URL string
	Class      string    // Class is the CSS class of a button: "primary" or "danger".
	If         Condition // If, unless it is nil, decides whether the link is offered.
}

// Options holds the dependencies and pages of a Console. All fields are required.
type Options struct {
	Host     admin.Host
	Config   *config.Broker
	Env      env.Env
	Version  string
	Log      *slog.Logger
	PageSets []PageSet
}

const (
	// requestTimeout is how long a page handler may run. The deadlines for reading a form and writing a response
	// are derived from it.
	requestTimeout = 15 * time.Second
	// bodyMax limits the size of a request body. It leaves room for a 1 MiB record written in hex.
	bodyMax = 2<<20 + 64<<10
)

// Console is the HTTP handler of the web console and implements admin.Console. It is safe for concurrent use.
type Console struct {
	o           Options
	prefix      pathPrefix
	urlRewriter *strings.Replacer // urlRewriter adds the path prefix to URLs in HTML; see pathPrefix.htmlRewriter.
	handler     http.Handler
	frame       *template.Template
	nav         []Link
	tabs        []Link
	sessions    sessions
	loginLinks  sessions    // loginLinks holds the one-time login links that have not been used yet.
	oidc        *sso.Client // oidc is nil unless single sign-on is configured.
	users       userPool
	submissions submissions
	notices     notices
	refreshes   refreshLimiter
	ctx         context.Context
	cancel      context.CancelFunc
}

//go:embed frame.html
var frameHTML string

// navOrder and tabOrder give the order of the sidebar entries and of a topic's tabs, by URL. Unlisted URLs come
// last.
var (
	navOrder = []string{"/", "/topics", "/groups", "/transactions", "/brokers", "/users", "/moves", "/mirrors", "/backups"}
	tabOrder = []string{"/records", "/consumers", "/partitions", "/traffic", "/settings"}
)

// New returns a Console that serves the given pages. It panics if a template is malformed.
func New(o Options) *Console {
	c := &Console{o: o, prefix: pathPrefix(o.Config.AdminConsolePath)}
	c.frame = c.parse(PageSet{})
	c.urlRewriter = c.prefix.htmlRewriter()
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.sessions = sessions{clock: o.Env.Clock, rand: o.Env.Rand}
	c.loginLinks = sessions{clock: o.Env.Clock, rand: o.Env.Rand}
	c.users = userPool{ctx: c.ctx, clock: o.Env.Clock, host: o.Host, log: o.Log}
	mux := http.NewServeMux()
	var style strings.Builder
	for _, f := range o.PageSets {
		templates := c.parse(f)
		for pattern, handler := range f.Routes {
			mux.Handle(pattern, c.page(templates, handler))
		}
		c.nav, c.tabs = append(c.nav, f.Nav...), append(c.tabs, f.TopicTabs...)
		style.WriteString(f.Style)
	}
	sortLike(c.nav, navOrder)
	sortLike(c.tabs, tabOrder)
	mux.Handle("GET /assets/", web.Assets(style.String()))
	mux.HandleFunc("GET "+linkPath, c.redeemLink)
	mux.HandleFunc("GET /login", c.loginForm)
	mux.HandleFunc("POST /login", c.logIn)
	mux.HandleFunc("POST /logout", c.logOut)
	c.routeOIDC(mux)
	mux.Handle("/", c.page(c.frame, func(*Request) error { return NotFound("there is no page at this address") }))
	c.handler = web.Guard(hostsOf(o.Config), c.prefix.serve(c.checkAccess(mux)))
	return c
}

// parse parses the templates of a PageSet together with the shared templates in frame.html.
func (c *Console) parse(f PageSet) *template.Template {
	shared := template.FuncMap{"topicURL": TopicURL, "groupURL": GroupURL, "brokerURL": BrokerURL,
		"clusterName": func() string { return c.o.Config.AdminConsoleName }}
	t := template.Must(template.New("").Funcs(web.Funcs()).Funcs(shared).Funcs(f.Funcs).Parse(frameHTML))
	if f.SharedTemplates != nil {
		t = template.Must(t.ParseFS(f.SharedTemplates, "*.html"))
	}
	if f.Templates == nil {
		return t
	}
	return template.Must(t.ParseFS(f.Templates, "*.html"))
}

func sortLike(links []Link, order []string) {
	place := func(l Link) int {
		if at := slices.Index(order, l.URL); at >= 0 {
			return at
		}
		return len(order)
	}
	slices.SortStableFunc(links, func(a, b Link) int { return place(a) - place(b) })
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The admin listener sets no read or write deadlines, because a profiling request runs as long as its caller
	// asks. The console therefore sets its own deadlines here. A Stream extends the write deadline with each event.
	control, now := http.NewResponseController(w), c.o.Env.Clock.Now()
	if r.ContentLength != 0 {
		_ = control.SetReadDeadline(now.Add(2 * requestTimeout)) // The error is ignored: a closed connection needs no deadline.
	}
	_ = control.SetWriteDeadline(now.Add(4 * requestTimeout))
	r.Body = http.MaxBytesReader(w, r.Body, bodyMax)
	c.handler.ServeHTTP(w, r)
}

// Close implements admin.Console.
func (c *Console) Close() {
	c.cancel()
	c.users.close()
}

// randomID returns an id that nobody can guess.
func (c *Console) randomID() string {
	var random [16]byte
	c.o.Env.Rand.Read(random[:])
	return hex.EncodeToString(random[:])
}

// TopicURL returns the URL of a topic's page.
func TopicURL(name string) string { return "/topics/" + url.PathEscape(name) }

// GroupURL returns the URL of a group's page. The name goes in the query, because a group may be named "..", which
// a URL path cannot contain.
func GroupURL(name string) string { return "/group?name=" + url.QueryEscape(name) }

// BrokerURL returns the URL of a broker's page. `id` may be of any integer type.
func BrokerURL(id any) string { return fmt.Sprintf("/brokers/%d", id) }
