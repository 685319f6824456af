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
)

// These admin routes accept a Selection in their URL query.
const (
	PartitionsRoute = "/v1/partitions"
	WeakAcksRoute   = "/v1/weak-acks"
)

// Selection selects a range of partitions of one topic. The cost of a report on a selection does not depend on the
// number of other partitions. An older broker may return more than was selected.
type Selection struct {
	Topic string
	From  kafka.PartitionIndex
	Count int // 0 selects all partitions starting at From.
}

// DeletedTopics, used as Selection.Topic, selects all deleted topics. The response names each of them as NAME~ID.
const DeletedTopics = "~"

// Query returns the selection as a URL query, including the leading question mark.
func (s Selection) Query() string {
	query := "?topic=" + url.QueryEscape(s.Topic)
	if s.From > 0 {
		query += fmt.Sprint("&from=", s.From)
	}
	if s.Count > 0 {
		query += fmt.Sprint("&count=", s.Count)
	}
	return query
}

// These limits apply to a URL query that lists topics, because the request headers may have only 16 KiB.
const (
	topicsMax      = 256
	topicsBytesMax = 8 << 10
)

// TopicsQuery returns the URL query that selects whole topics. For no topics or too many it returns "", which
// selects all. Several topics use the key topics=, which an older broker ignores and answers with all topics. With
// a repeated topic= it would return only the first.
func TopicsQuery(topics []string) string {
	if len(topics) == 1 {
		return Selection{Topic: topics[0]}.Query()
	}
	list := url.QueryEscape(strings.Join(topics, ","))
	if list == "" || len(topics) > topicsMax || len(list) > topicsBytesMax {
		return ""
	}
	return "?topics=" + list
}

// Range returns the selected partition indexes [from, to) for a topic with the given number of partitions.
func (s Selection) Range(partitions int) (from, to int) {
	from = min(int(s.From), partitions)
	if s.Count == 0 {
		return from, partitions
	}
	return from, from + min(s.Count, partitions-from)
}

// parseSelection parses the output of Selection.Query. A selection without a topic selects everything.
func parseSelection(query url.Values) (Selection, error) {
	from, errFrom := wholeNumber(query, "from")
	count, errCount := wholeNumber(query, "count")
	s := Selection{Topic: query.Get("topic"), From: kafka.PartitionIndex(from), Count: count}
	if s.Topic == "" && (from > 0 || count > 0) {
		return Selection{}, errors.New("from and count choose among the partitions of one topic: add topic=NAME")
	}
	return s, errors.Join(errFrom, errCount)
}

// parseSelections parses the output of Selection.Query or TopicsQuery. An empty result selects everything.
func parseSelections(query url.Values) (list []Selection, err error) {
	one, err := parseSelection(query)
	topics := strings.FieldsFunc(query.Get("topics"), func(r rune) bool { return r == ',' })
	switch {
	case err != nil:
		return nil, err
	case len(topics) > topicsMax, len(topics) > 0 && one.Topic != "":
		return nil, fmt.Errorf("topics: expected at most %d names with commas between them, and no topic= beside them", topicsMax)
	case one.Topic != "":
		return []Selection{one}, nil
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		list = append(list, Selection{Topic: topic})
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
func selected[R any](o Options, report func(View) R) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		list, err := parseSelections(r.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if v := o.viewOf(list); !refusedForHang(w, &v) {
			answer(w, report(v))
		}
	}
}

func (o *Options) viewOf(list []Selection) View {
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
