package pages_test

import (
	"html"
	"io/fs"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/pages"
)

// shownCommand matches a command of at least two words, in any element.
var shownCommand = regexp.MustCompile("holdfast [a-z-]+ [^<`\n]+")

func TestCommands_NameTheirClusterOnEveryPage(t *testing.T) {
	t.Parallel()
	c := populatedCluster(t)
	crawl, flag := newCrawler(t, c.Login("admin")), " -b "+c.Addresses[0]
	var all strings.Builder
	crawl.check = func(address, page string) {
		for _, line := range shownCommand.FindAllString(page, -1) {
			if strings.Count(line, flag) != 1 {
				t.Errorf("%s shows %q, want%s once", address, line, flag)
			}
			all.WriteString(html.UnescapeString(line) + "\n")
		}
	}
	crawl.visitAll()
	for _, want := range []string{"--export" + flag + " > offsets.csv", "holdfast consume orders", "holdfast topic create new",
		"holdfast cluster drain ID", "holdfast archive init", "holdfast mirror check", "holdfast schema get"} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no page shows %q", want)
		}
	}
}

func TestCommands_InUsersTextAreUnchanged(t *testing.T) {
	t.Parallel()
	c := populatedCluster(t)
	b := c.Login("admin")
	const text = "holdfast topic list"
	_, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "notes")
	must(t, err)
	value := text + "\n`" + text + "` <code>" + text + "</code>"
	must(t, c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "notes", Key: []byte(text), Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: text, Value: []byte(text)}}}).FirstErr())
	for _, path := range []string{"/topics/notes/records/0/0", "/topics/notes/records?value=" + url.QueryEscape(text)} {
		if got := b.Await(root+path, text).Text(); strings.Contains(got, text+" -b") {
			t.Errorf("%s has changed the record: %s", path, got)
		}
	}
}

var (
	element     = regexp.MustCompile(`(?s)<(?:code|pre)( [^>]*)?>(.*?)</(?:code|pre)>`)
	ownCommand  = regexp.MustCompile(`holdfast |\{\{command | \| command\}\}`)
	plainAdvice = regexp.MustCompile(`\{\{(text |sentence )?[$.\w]*(Fix|Remedy)\}\}`)
)

// This test also covers the parts of a template that only a cluster with a fault shows.
func TestCommands_TemplatesKeepThemApartFromUsersText(t *testing.T) {
	for _, set := range pages.All() {
		for _, files := range []fs.FS{set.Templates, set.SharedTemplates} {
			if files == nil {
				continue
			}
			names, err := fs.Glob(files, "*.html")
			must(t, err)
			for _, name := range names {
				source, err := fs.ReadFile(files, name)
				must(t, err)
				checkTemplate(t, name, string(source))
			}
		}
	}
}

func checkTemplate(t *testing.T, name, source string) {
	for _, m := range element.FindAllStringSubmatch(source, -1) {
		isBare, isCommand := m[1] == "", ownCommand.MatchString(m[2])
		switch {
		case isCommand && !isBare:
			t.Errorf("%s: %s gets no -b; remove the attributes", name, m[0])
		case isBare && !isCommand && strings.HasPrefix(m[2], "{{"):
			t.Errorf(`%s: %s needs the function command, or class="verbatim" if it is a user's text`, name, m[0])
		}
	}
	if strings.Contains(element.ReplaceAllString(source, ""), "holdfast ") {
		t.Errorf("%s has a command outside of a code or pre element, which gets no -b", name)
	}
	if action := plainAdvice.FindString(source); action != "" {
		t.Errorf("%s: the commands in %s get no -b; use prose or advice", name, action)
	}
}
