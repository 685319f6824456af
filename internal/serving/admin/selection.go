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

// The routes that take a Selection as their query.
const (
	PartitionsRoute = "/v1/partitions"
	WeakAcksRoute   = "/v1/weak-acks"
)

// Selection names partitions of one topic. A report on them costs the same however many others there are.
// An older broker answers with more than was selected.
type Selection struct {
	Topic string
	From  kafka.PartitionIndex
	Count int // 0: all from there on
}

// DeletedTopics, as the Topic of a Selection, stands for all deleted topics. Each is called NAME~ID there.
const DeletedTopics = "~"

// Query is the selection as it follows a route.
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

// The bounds of a query that names topics. Headers may have 16 KiB.
const (
	topicsMax      = 256
	topicsBytesMax = 8 << 10
)

// TopicsQuery follows a route to select whole topics. It is empty, which means all of them, for none and for too many.
// Several have a key of their own: an older broker would take only the first topic=, and answers topics= with all.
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

// Range is the selected indexes [from, to) of a topic with so many partitions.
func (s Selection) Range(partitions int) (from, to int) {
	from = min(int(s.From), partitions)
	if s.Count == 0 {
		return from, partitions
	}
	return from, from + min(s.Count, partitions-from)
}

// parseSelection is the reverse of Query. Without a topic, everything is meant.
func parseSelection(query url.Values) (Selection, error) {
	from, errFrom := wholeNumber(query, "from")
	count, errCount := wholeNumber(query, "count")
	s := Selection{Topic: query.Get("topic"), From: kafka.PartitionIndex(from), Count: count}
	if s.Topic == "" && (from > 0 || count > 0) {
		return Selection{}, errors.New("from and count choose among the partitions of one topic: add topic=NAME")
	}
	return s, errors.Join(errFrom, errCount)
}

// parseSelections is the reverse of Query and of TopicsQuery. Without any, everything is meant.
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

// selected answers with a report on what the query selects.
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

// refusedForHang answers for a broker that cannot look at its partitions: an empty list would say that it has none.
func refusedForHang(w http.ResponseWriter, v *View) bool {
	if v.Storage.Hangs {
		http.Error(w, "its disk hangs", http.StatusServiceUnavailable)
	}
	return v.Storage.Hangs
}
