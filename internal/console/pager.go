package console

import (
	"strconv"
	"strings"
)

// PageSize is the number of rows on one page of a list.
const PageSize = 50

// Pager describes the position of a page within its list. It is the data of the "pager" template.
type Pager struct {
	From, To, Total int    // From and To are row numbers, starting at 1. Total is the number of rows.
	Previous, Next  string // Previous and Next are URLs, or empty if there is no such page.
	First, Last     string
}

// Paginate returns the rows of the page that the query parameter "page" selects. A page number beyond the end
// selects the last page.
func Paginate[T any](r *Request, all []T) ([]T, Pager) {
	last := max(1, (len(all)+PageSize-1)/PageSize)
	page, _ := strconv.Atoi(r.URL.Query().Get("page")) // An invalid number selects the first page.
	page = min(max(page, 1), last)
	from, to := (page-1)*PageSize, min(page*PageSize, len(all))
	p := Pager{From: from + 1, To: to, Total: len(all)}
	if page > 1 {
		p.First, p.Previous = r.With("page", ""), r.With("page", strconv.Itoa(page-1))
	}
	if page < last {
		p.Next, p.Last = r.With("page", strconv.Itoa(page+1)), r.With("page", strconv.Itoa(last))
	}
	return all[from:to:to], p
}

// Matches reports whether a name contains the text of the search box (parameter "q"), ignoring case.
func (r *Request) Matches(name string) bool {
	wanted := strings.TrimSpace(r.Form.Get("q"))
	return wanted == "" || strings.Contains(strings.ToLower(name), strings.ToLower(wanted))
}

// With returns the URL of the first page of the current list with one query parameter changed. An empty value
// removes the parameter.
func (r *Request) With(key, value string) string {
	query := r.URL.Query()
	query.Del("page")
	query.Del(key)
	if value != "" {
		query.Set(key, value)
	}
	if len(query) == 0 {
		return r.URL.EscapedPath()
	}
	return r.URL.EscapedPath() + "?" + query.Encode()
}
