package schemacopy

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
)

const (
	// A list of pageLeast items or more may be only a page, so the next one is asked for.
	pageLeast = 10
	// A list of exactly listPage items, from a registry that knows no pages, may have been cut off.
	listPage = 1000
)

var errCutOff = fmt.Errorf("the registry lists exactly %d, and may have more: raise its limit", listPage)

// listOf returns all pages, sorted. target has a query. It stops when it has more than most, and with errCutOff it has a list.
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
