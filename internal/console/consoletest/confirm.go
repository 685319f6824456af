package consoletest

import (
	"html"
	"net/url"
	"regexp"
	"slices"
)

var (
	confirmation = regexp.MustCompile(`(?s)method="post" action="([^"]*)">(<input type="hidden" name="form-id".*?)</form>`)
	hiddenField  = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)"`)
)

// Confirm submits the form that a page posts, such as the confirmation of a plan. `typed` holds alternating names and
// values of the fields that the user fills in.
func (b *Browser) Confirm(shown Response, typed ...string) Response {
	b.c.T.Helper()
	form := confirmation.FindStringSubmatch(shown.Body)
	if form == nil {
		b.c.T.Fatalf("there is nothing to confirm: %s", shown.Text())
	}
	values := url.Values{}
	for _, field := range hiddenField.FindAllStringSubmatch(form[2], -1) {
		values.Set(field[1], html.UnescapeString(field[2]))
	}
	for pair := range slices.Chunk(typed, 2) {
		values.Set(pair[0], pair[1])
	}
	return b.Post(html.UnescapeString(form[1]), values)
}
