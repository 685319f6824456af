package admin

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// parseSelection parses the output of Selection.Query. A selection without a topic selects everything.
func parseSelection(query url.Values) (report.Selection, error) {
	from, errFrom := wholeNumber(query, "from")
	count, errCount := wholeNumber(query, "count")
	s := report.Selection{Topic: query.Get("topic"), From: kafka.PartitionIndex(from), Count: count}
	if s.Topic == "" && (from > 0 || count > 0) {
		return report.Selection{}, errors.New("from and count choose among the partitions of one topic: add topic=NAME")
	}
	return s, errors.Join(errFrom, errCount)
}

// parseSelections parses the output of Selection.Query or TopicsQuery. An empty result selects everything.
func parseSelections(query url.Values) (list []report.Selection, err error) {
	one, err := parseSelection(query)
	topics := strings.FieldsFunc(query.Get("topics"), func(r rune) bool { return r == ',' })
	switch {
	case err != nil:
		return nil, err
	case len(topics) > report.TopicsMax, len(topics) > 0 && one.Topic != "":
		return nil, fmt.Errorf("topics: expected at most %d names with commas between them, and no topic= beside them", report.TopicsMax)
	case one.Topic != "":
		return []report.Selection{one}, nil
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		list = append(list, report.Selection{Topic: topic})
	}
	return list, nil
}

func wholeNumber(query url.Values, key string) (int, error) {
	if !query.Has(key) {
		return 0, nil
	}
	n, err := strconv.ParseUint(query.Get(key), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%s: expected a whole number from 0 to 2147483647", key)
	}
	return int(n), nil
}

// selected returns a handler that responds with a report on the partitions that the URL query selects.
func selected[R any](o Options, build func(View) R) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		list, err := parseSelections(r.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if v := o.viewOf(list); !refusedForHang(w, &v) {
			answer(w, build(v))
		}
	}
}

func (o *Options) viewOf(list []report.Selection) View {
	if len(list) == 0 {
		return o.Look()
	}
	v := o.Select(list[0])
	for _, s := range list[1:] {
		more := o.Select(s)
		if more.Storage.Hangs {
			return more
		}
		v.Partitions, v.WeakClients = append(v.Partitions, more.Partitions...), append(v.WeakClients, more.WeakClients...)
	}
	return v
}

// refusedForHang responds with status 503 and returns true if the broker's disk hangs. The broker cannot inspect
// its partitions then, and an empty list would suggest that it has none.
func refusedForHang(w http.ResponseWriter, v *View) bool {
	if v.Storage.Hangs {
		http.Error(w, "its disk hangs", http.StatusServiceUnavailable)
	}
	return v.Storage.Hangs
}
