package console

import (
	"strconv"
	"strings"
)

// PageSize is how many rows a page of a list has.
const PageSize = 50

// Pager is where a page is in its list, for the template "pager".
type Pager struct {
	From, To, Total int    // rows, counted from 1
	Previous, Next  string // URLs; empty: there is none
	First, Last     string
}

// Paginate cuts the rows out that the parameter page asks for. A page beyond the end is the last one.
func Paginate[T any](r *Request, all []T) ([]T, Pager) {
	last := max(1, (len(all)+PageSize-1)/PageSize)
	page, _ := strconv.Atoi(r.URL.Query().Get("page")) // what is no number is the first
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

// Matches reports whether a name holds what was typed into the template "search", in any case.
func (r *Request) Matches(name string) bool {
	wanted := strings.TrimSpace(r.Form.Get("q"))
	return wanted == "" || strings.Contains(strings.ToLower(name), strings.ToLower(wanted))
}

// With is the address of the first page of this list with one parameter changed; an empty value removes it.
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
