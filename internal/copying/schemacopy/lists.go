package schemacopy

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
)

const (
	// A list with at least pageLeast items may be only one page, so the next page is requested.
	pageLeast = 10
	// A list of exactly listPage items, from a registry without pagination, may have been truncated.
	listPage = 1000
)

var errCutOff = fmt.Errorf("the registry lists exactly %d, and may have more: raise its limit", listPage)

// listOf fetches all pages of a list and returns the items sorted. `target` must already have a query string. It
// stops once it has more than `most` items. With errCutOff, the items fetched so far are still returned.
func listOf[T cmp.Ordered](ctx context.Context, ask Registry, target string, most int) (all []T, _ error) {
	for next := target; len(all) <= most; next = fmt.Sprint(target, "&offset=", len(all)) {
		var page []T
		if err := ask.get(ctx, next, &page); err != nil && (len(all) == 0 || statusOf(err) != http.StatusNotFound) {
			return nil, err
		}
		before := len(all)
		all = slices.Compact(slices.Sorted(slices.Values(append(all, page...))))
		if len(all) == before && len(page) == listPage {
			return all, errCutOff
		}
		if len(page) < pageLeast || len(all) == before {
			break
		}
	}
	return all, nil
}
