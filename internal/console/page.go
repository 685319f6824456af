package console

import (
	"cmp"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"time"

	"holdfast/internal/console/web"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/admin"
)

// Page describes the HTML page that a handler responds with.
type Page struct {
	Title    string
	Lead     string // Lead is a line of text shown below the title.
	Template string
	Data     any
	// Section is the URL of the sidebar entry to highlight. If it is empty, the first segment of the request path
	// is used.
	Section string
	// Topic, if set, adds that topic's tabs to the page and is the default title.
	Topic   string
	Tabs    []Link
	Actions []Link
	// Live is the interval at which the browser fetches the page again and updates the elements that have an id and
	// a data-live attribute. Zero disables refreshing. The interval is lengthened while many pages are open.
	Live   time.Duration
	Plots  bool // Plots is true if the page has charts (elements with data-plot).
	Status int  // Status is the HTTP status; 0 means 200.
}

// layout is the template data of the page layout in frame.html.
type layout struct {
	Page
	Body        template.HTML
	Nav, Tabs   []navItem
	Crumbs      []Link
	Notice      string
	Late        time.Duration
	Broker      kafka.BrokerID
	Cluster     string
	Version     string
	User        string // User is empty for an anonymous visitor.
	DisplayName string // DisplayName is the readable name in the visitor's token, if any.
	UserGroups  string // UserGroups describes the groups in the visitor's token. It is empty for a visitor in no group.
	Here        string
	LogIn, Quit bool // LogIn and Quit are true if the page offers logging in or logging out, respectively.
}

// navItem is a sidebar entry or a tab. Current is true if the item represents the page being shown.
type navItem struct {
	Link
	Icon    string
	Current bool
}

// groupsShown is the most groups of a user that a page names.
const groupsShown = 50

// describeGroups names the groups in a visitor's token, or returns "" if the visitor is certainly in no group.
func describeGroups(groups access.UserGroups) string {
	names := groups.Names()
	text := strings.Join(names[:min(len(names), groupsShown)], ", ")
	if len(names) > groupsShown {
		text += fmt.Sprintf(" and %d more", len(names)-groupsShown)
	}
	if groups.IsIncomplete() {
		return cmp.Or(text, "unknown") + " (the broker has no complete list from your token, so every DENY ACL for a group applies to you)"
	}
	return text
}

// Render sends a page as the response. If the page's template fails, Render sends nothing and returns the error.
func (r *Request) Render(p Page) error {
	body, err := r.executeTemplate(p.Template, p.Data)
	if err != nil {
		return err
	}
	l := layout{Page: p, Late: time.Duration(r.staleAge.Load()), Broker: r.entry.Broker, Version: r.console.o.Version,
		Cluster: r.entry.Cluster, Here: r.URL.RequestURI(), Quit: r.visitor.session, UserGroups: describeGroups(r.visitor.groups)}
	l.Body = r.console.withFormIDs(body)
	l.LogIn = !r.visitor.session && r.console.offersLogin(r.entry)
	l.Title = cmp.Or(p.Title, p.Topic)
	if r.User != kafka.Anonymous {
		l.User, l.DisplayName = strings.TrimPrefix(string(r.User), "User:"), r.visitor.name
	}
	if r.state != nil && r.Method == http.MethodGet && !isRefresh(r.Request) {
		l.Notice = r.console.takeNotice(r.w, r.Request)
	}
	if r.Method != http.MethodGet { // Refreshing would send a GET to the same URL, which returns a different page.
		l.Live = 0
	}
	if l.Live > 0 {
		l.Live = r.console.refreshes.grant(r.console.o.Env.Clock.Now(), l.Live)
	}
	l.Nav, l.Crumbs = r.navigation(p)
	l.Tabs, l.Actions = r.tabs(p), r.offered(p.Actions)
	r.releaseSlot()
	r.console.write(r.w, cmp.Or(p.Status, http.StatusOK), "layout", l)
	return nil
}

// executeTemplate renders the named template of the request's PageSet to HTML, whose commands name this cluster.
func (r *Request) executeTemplate(name string, data any) (template.HTML, error) {
	var out strings.Builder
	if err := r.templates.ExecuteTemplate(&out, name, data); err != nil {
		return "", &httpError{http.StatusInternalServerError, "the console has a fault: " + err.Error()}
	}
	return template.HTML(withBrokers(out.String(), clientAddress(r.console.o.Config, r.entry.Address))), nil
}

// navigation returns the sidebar entries and the breadcrumbs for a page.
func (r *Request) navigation(p Page) (nav []navItem, crumbs []Link) {
	first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	section := cmp.Or(p.Section, "/"+first)
	if p.Topic != "" {
		section = "/topics"
	}
	for _, l := range r.offered(r.console.nav) {
		nav = append(nav, navItem{Link: l, Icon: cmp.Or(l.URL[strings.LastIndex(l.URL, "/")+1:], "overview"), Current: l.URL == section})
		if l.URL == section && r.URL.Path != section {
			crumbs = append(crumbs, l)
		}
	}
	if p.Topic != "" && p.Title != "" && p.Title != p.Topic {
		crumbs = append(crumbs, Link{Title: p.Topic, URL: TopicURL(p.Topic)})
	}
	return nav, crumbs
}

// tabs returns the tabs of a page. The tab whose URL is the longest prefix of the request URL is marked as current.
func (r *Request) tabs(p Page) (tabs []navItem) {
	if p.Topic != "" {
		for _, l := range r.offered(r.console.tabs) {
			tabs = append(tabs, navItem{Link: Link{Title: l.Title, URL: TopicURL(p.Topic) + l.URL}})
		}
	}
	for _, l := range r.offered(p.Tabs) {
		tabs = append(tabs, navItem{Link: l})
	}
	best, here := -1, r.URL.RequestURI()
	for i, t := range tabs {
		rest, below := strings.CutPrefix(here, t.URL)
		if below && (rest == "" || strings.ContainsAny(rest[:1], "/?&")) && (best < 0 || len(t.URL) > len(tabs[best].URL)) {
			best = i
		}
	}
	if best >= 0 {
		tabs[best].Current = true
	}
	return tabs
}

// HasTopicTab reports whether some page set provides the topic tab with the given relative URL.
func (r *Request) HasTopicTab(url string) bool {
	return slices.ContainsFunc(r.console.tabs, func(l Link) bool { return l.URL == url })
}

// Forward redirects the browser to another page of the console. Unlike Redirect, it keeps a waiting notice.
func (r *Request) Forward(url string) error {
	r.w.Header().Set("Location", safeRedirectPath(url))
	r.w.WriteHeader(http.StatusSeeOther)
	return nil
}

// showStart responds with the 503 page that is shown while the broker is starting or stopping.
func (c *Console) showStart(w http.ResponseWriter, e admin.Entry) {
	c.write(w, http.StatusServiceUnavailable, "starting", Problem{Title: "This broker is not serving", Text: web.Sentence(e.Starting)})
}

// write renders a template of frame.html and sends the result as the response.
func (c *Console) write(w http.ResponseWriter, status int, name string, data any) {
	var out strings.Builder
	if err := c.frame.ExecuteTemplate(&out, name, data); err != nil {
		http.Error(w, "the console has a fault: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = c.urlRewriter.WriteString(w, out.String()) // A write error only means that the browser has disconnected.
}
