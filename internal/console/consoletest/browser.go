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
)

// Browser has cookies, follows redirects, and runs no script.
type Browser struct {
	// Base is the URL of the console that it asks: at first, that of the first broker.
	Base   string
	Client *http.Client

	c *Cluster
}

// Answer is a whole answer.
type Answer struct {
	Status int
	Header http.Header
	URL    *url.URL // after all redirects
	Body   string
}

var tags = regexp.MustCompile(`(?s)<head>.*?</head>|<[^>]*>`)

// Text is what a person reads: tags count as a space, and spaces in a row as one.
func (a Answer) Text() string {
	return strings.Join(strings.Fields(html.UnescapeString(tags.ReplaceAllString(a.Body, " "))), " ")
}

// Browser is one that has not logged in.
func (c *Cluster) Browser() *Browser {
	jar, err := cookiejar.New(nil)
	c.must(err)
	client := &http.Client{Jar: jar, Transport: &http.Transport{}, Timeout: patience}
	c.t.Cleanup(client.CloseIdleConnections)
	return &Browser{Base: c.URL(0), Client: client, c: c}
}

// Login is a browser in which the user has logged in.
func (c *Cluster) Login(user string) *Browser {
	c.t.Helper()
	b := c.Browser()
	c.Await(user+" can log in", func() bool { // a new user may not have reached this broker yet
		return b.Post("/login", url.Values{"user": {user}, "password": {Password}, "next": {"/assets/icon.svg"}}).Status == http.StatusOK
	})
	return b
}

// Get asks for a page.
func (b *Browser) Get(path string) Answer {
	b.c.t.Helper()
	return b.Do(http.MethodGet, path, "")
}

// Post sends a form of the console's own.
func (b *Browser) Post(path string, form url.Values) Answer {
	b.c.t.Helper()
	return b.Do(http.MethodPost, path, form.Encode(), "Origin", b.Base)
}

// Do sends any request. headers are names and values in turn; Host is one of them.
func (b *Browser) Do(method, path, form string, headers ...string) Answer {
	b.c.t.Helper()
	q, err := http.NewRequestWithContext(b.c.t.Context(), method, b.Base+path, strings.NewReader(form))
	b.c.must(err)
	if method == http.MethodPost {
		q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	q.Host = q.Header.Get("Host")
	got, err := b.Client.Do(q)
	b.c.must(err)
	body, err := io.ReadAll(got.Body)
	b.c.must(err)
	b.c.must(got.Body.Close())
	return Answer{Status: got.StatusCode, Header: got.Header, URL: got.Request.URL, Body: string(body)}
}

// Await asks for a page until its Text holds a text.
func (b *Browser) Await(path, text string) (last Answer) {
	b.c.t.Helper()
	defer func() {
		if !strings.Contains(last.Text(), text) {
			b.c.t.Logf("the last answer was %d: %s", last.Status, last.Text())
		}
	}()
	b.c.Await(fmt.Sprintf("%s says %q", path, text), func() bool {
		last = b.Get(path)
		return strings.Contains(last.Text(), text)
	})
	return last
}
