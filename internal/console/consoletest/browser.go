package consoletest

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"time"

	"holdfast/tests/harness/brokertest"
)

// Browser is an HTTP client for console tests. It keeps cookies and follows redirects, but runs no JavaScript.
type Browser struct {
	// Base is the URL of the console that requests go to. It is initially the first broker's console.
	Base   string
	Client *http.Client

	c *brokertest.Loopback
}

// Response is an HTTP response whose body has been read completely.
type Response struct {
	Status int
	Header http.Header
	URL    *url.URL // URL is the final URL after all redirects.
	Body   string
}

var tags = regexp.MustCompile(`(?s)<head>.*?</head>|<[^>]*>`)

// Text returns the visible text of the body. Each HTML tag becomes a space, and runs of white space are collapsed.
func (a Response) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(tags.ReplaceAllString(a.Body, " "))), " ")
}

// Browser returns a new Browser that is not logged in.
func (c *Cluster) Browser() *Browser { return NewBrowser(c.Loopback) }

// NewBrowser returns a Browser for a cluster whose brokers got their consoles from Serve.
func NewBrowser(c *brokertest.Loopback) *Browser {
	jar, err := cookiejar.New(nil)
	c.Must(err)
	client := &http.Client{Jar: jar, Transport: &http.Transport{}, Timeout: 2 * time.Minute}
	c.T.Cleanup(client.CloseIdleConnections)
	return &Browser{Base: c.URL(0), Client: client, c: c}
}

// Login returns a new Browser that is logged in as `user`.
func (c *Cluster) Login(user string) *Browser {
	c.T.Helper()
	b := c.Browser()
	c.Await(user+" can log in", func() bool { // Retry, because a new user may not have propagated to this broker yet.
		return b.Post("/login", url.Values{"user": {user}, "password": {Password}, "next": {"/assets/icon.svg"}}).Status == http.StatusOK
	})
	return b
}

// Get sends a GET request for a path and returns the response.
func (b *Browser) Get(path string) Response {
	b.c.T.Helper()
	return b.Do(http.MethodGet, path, "")
}

// Post submits a form with a same-origin Origin header, as a console page would.
func (b *Browser) Post(path string, form url.Values) Response {
	b.c.T.Helper()
	return b.Do(http.MethodPost, path, form.Encode(), "Origin", b.Base)
}

// Do sends an arbitrary request. `headers` holds alternating names and values, and may include Host.
func (b *Browser) Do(method, path, form string, headers ...string) Response {
	b.c.T.Helper()
	q, err := http.NewRequestWithContext(b.c.T.Context(), method, b.Base+path, strings.NewReader(form))
	b.c.Must(err)
	if method == http.MethodPost {
		q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	q.Host = q.Header.Get("Host")
	got, err := b.Client.Do(q)
	b.c.Must(err)
	body, err := io.ReadAll(got.Body)
	b.c.Must(err)
	b.c.Must(got.Body.Close())
	return Response{Status: got.StatusCode, Header: got.Header, URL: got.Request.URL, Body: string(body)}
}

// Await polls a page until its visible text contains `text`, and returns the last response.
func (b *Browser) Await(path, text string) (last Response) {
	b.c.T.Helper()
	defer func() {
		if !strings.Contains(last.Text(), text) {
			b.c.T.Logf("the last answer was %d: %s", last.Status, last.Text())
		}
	}()
	b.c.Await(fmt.Sprintf("%s says %q", path, text), func() bool {
		last = b.Get(path)
		return strings.Contains(last.Text(), text)
	})
	return last
}
