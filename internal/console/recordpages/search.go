package recordpages

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/scan"
)

// These limits keep a search URL, including its cursor, below the 16 KiB that the admin listener accepts. Each
// partition adds up to 15 characters to the cursor.
const (
	partitionsMax = 500
	inputBytesMax = 512
)

// fields lists the query parameters that define a search. Other parameters, such as "cursor", only track its
// progress.
var fields = []string{"key", "match", "keys", "value", "header", "field", "compare", "with", "partition", "order", "offset", "time",
	"until", "committed"}

// topicIDField is the query parameter with the id of the topic for which a cursor was made.
const topicIDField = "topic-id"

// idOf returns a topic's id as text for a URL.
func idOf(t *scan.Topic) string { return base64.RawURLEncoding.EncodeToString(t.ID[:]) }

// checkTopic fails if the search's cursors were made for another topic of the same name.
func (s search) checkTopic(t *scan.Topic) error {
	if s.topicID == idOf(t) {
		return nil
	}
	return failure.Usagef("topic %s was deleted and created again after this search began; search again", t.Topic)
}

// search is a record search, parsed from the URL query.
type search struct {
	topic    string
	topicID  string // topicID identifies the topic to which the offsets in this search's cursors belong.
	input    url.Values
	count    int32 // count is the topic's number of partitions.
	start    scan.Start
	filter   scan.Filter
	keys     keyType
	backward bool
	writes   writePermission
}

// parseSearch parses a search from a URL query. Even on error it returns the user's input, so that the form can be
// shown again.
func parseSearch(topic string, count int32, query url.Values, now time.Time) (s search, err error) {
	s = search{topic: topic, count: count, input: url.Values{}}
	for _, name := range fields {
		if text := query.Get(name); len(text) > inputBytesMax {
			return s, failure.Usagef("the %s to search for has %d bytes; at most %d are possible", name, len(text), inputBytesMax)
		} else if text != "" {
			s.input.Set(name, text)
		}
	}
	s.filter = scan.Filter{Key: scan.ParseText(s.Get("key")), KeyPart: s.Get("match") == "part", Value: scan.ParseValue(s.Get("value")),
		Header: scan.ParseText(s.Get("header")), Committed: s.input.Has("committed")}
	s.backward = s.Get("order") != "oldest" && !s.input.Has("offset") && !s.input.Has("time")
	if s.keys, err = parseKeyType(s.Get("keys")); err != nil {
		return s, err
	}
	if path := strings.TrimSpace(s.Get("field")); path != "" || s.input.Has("with") {
		comparison := cmp.Or(scan.Comparison(s.Get("compare")), scan.Is)
		if s.filter.Field, err = scan.NewFieldFilter(path, comparison, s.Get("with")); err != nil {
			return s, failure.Usagef("%v", err)
		}
	}
	if s.start.Partitions, err = parsePartitions(s.Get("partition"), count); err != nil {
		return s, err
	}
	if s.input.Has("offset") {
		if s.start.Offset, err = parseOffset(s.Get("offset")); err != nil {
			return s, err
		}
	}
	if s.start.Time, err = parseTime(s.Get("time"), now); err != nil {
		return s, err
	}
	s.filter.Since = s.start.Time
	if s.filter.Before, err = parseTime(s.Get("until"), now); err != nil {
		return s, err
	}
	if s.input.Has("until") && !s.filter.Before.After(s.start.Time) {
		return s, failure.Usagef("the end time %q is not after the start time %q; change one of them", s.Get("until"), s.Get("time"))
	}
	return s, nil
}

// parseTime returns the zero time for an empty text.
func parseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := position.ParseTime(text, now)
	if err = cmp.Or(err, position.CheckUnit(text)); err != nil {
		return time.Time{}, failure.Usagef("%v", err)
	}
	return at, nil
}

func parseOffset(text string) (int64, error) {
	n, err := strconv.ParseUint(strings.ReplaceAll(strings.TrimSpace(text), ",", ""), 10, 60)
	if err != nil {
		return 0, failure.Usagef("%q is not an offset; expected a number from 0 on", text)
	}
	return int64(n), nil
}

// parsePartitions parses a partition number N or a range FIRST-LAST. Empty text selects all partitions, up to the
// first partitionsMax.
func parsePartitions(text string, count int32) (list []int32, err error) {
	first, last := int64(0), int64(min(count, partitionsMax)-1)
	if text != "" {
		from, to, isRange := strings.Cut(text, "-")
		if !isRange {
			to = from
		}
		if first, err = strconv.ParseInt(from, 10, 32); err == nil {
			last, err = strconv.ParseInt(to, 10, 32)
		}
	}
	switch {
	case err != nil || first > last || last >= int64(count):
		return nil, failure.Usagef("there is no partition %q; the topic has the partitions 0 to %d", text, count-1)
	case last-first >= partitionsMax:
		return nil, failure.Usagef("at most %d partitions are searched at once", partitionsMax)
	}
	for p := first; p <= last; p++ {
		list = append(list, int32(p))
	}
	return list, nil
}

// Get returns the user's input for the named field of the search form.
func (s search) Get(name string) string { return s.input.Get(name) }

// Folded describes the conditions whose controls are folded away, so that none of them applies unseen.
func (s search) Folded() (list []string) {
	add := func(name, text string) {
		if s.input.Has(name) {
			list = append(list, text)
		}
	}
	add("header", "header contains "+s.Get("header"))
	add("field", s.Get("field")+" "+strings.ReplaceAll(cmp.Or(s.Get("compare"), "is"), "-", " ")+" "+s.Get("with"))
	add("keys", "keys are "+s.Get("keys"))
	add("partition", "partition "+s.Get("partition"))
	add("offset", "from offset "+s.Get("offset"))
	add("time", "from "+s.Get("time"))
	add("until", "before "+s.Get("until"))
	add("committed", "committed only")
	if !s.backward {
		list = append(list, "oldest first")
	}
	return list
}

// IsFiltered reports whether the search has a filter that can exclude most records.
func (s search) IsFiltered() bool { return s.filter.IsSet() }

// IsBackward reports whether the search lists the newest records first.
func (s search) IsBackward() bool { return s.backward }

// IsNarrowed reports whether the search is restricted by a filter, a partition, a start offset or a start time.
func (s search) IsNarrowed() bool {
	return s.IsFiltered() || s.input.Has("partition") || s.input.Has("offset") || s.input.Has("time")
}

// Part describes the range of partitions being searched if the topic has too many for one search. Otherwise it
// returns "".
func (s search) Part() string {
	list := s.start.Partitions
	if s.count <= partitionsMax || len(list) < 2 {
		return ""
	}
	return fmt.Sprintf("%d to %d of %d", list[0], list[len(list)-1], s.count)
}

// URL returns the URL of this search, with `path` appended to the topic's records URL. `pairs` holds names and
// values of query parameters to change; an empty value removes the parameter.
func (s search) URL(path string, pairs ...string) string {
	query := maps.Clone(s.input)
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		if query.Del(pairs[0]); pairs[1] != "" {
			query.Set(pairs[0], pairs[1])
		}
	}
	return strings.TrimSuffix(recordsURL(s.topic)+path+"?"+query.Encode(), "?")
}

// continuationURL is like URL, for the part of this search at a cursor. It replaces relative times with what they meant when
// the search began, so that all parts have the same limits.
func (s search) continuationURL(path string, at scan.Cursor, pairs ...string) string {
	pairs = append(pairs, "cursor", at.String(), topicIDField, s.topicID)
	for name, limit := range map[string]time.Time{"time": s.filter.Since, "until": s.filter.Before} {
		if position.IsRelative(s.Get(name)) {
			pairs = append(pairs, name, limit.UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano))
		}
	}
	return s.URL(path, pairs...)
}

// Plain returns the URL of the topic's record list without any search parameters.
func (s search) Plain() string { return recordsURL(s.topic) }

// RecordURL returns the URL of a record's page, keeping this search's key type.
func (s search) RecordURL(at *scan.Position) string {
	return s.keys.urlWith(recordURL(s.topic, at.Partition, at.Offset))
}

type option struct{ Value, Title string }

// Partitions returns the options of the form's partition selector. They are "All", or ranges of partitionsMax
// partitions for a larger topic, followed by the single partitions of the current range.
func (s search) Partitions() []option {
	list := []option{{"", "All"}}
	if s.count > partitionsMax {
		list = nil
		for first := int32(0); first < s.count; first += partitionsMax {
			last := min(first+partitionsMax, s.count) - 1
			list = append(list, option{fmt.Sprintf("%d-%d", first, last), fmt.Sprintf("%d to %d", first, last)})
		}
	}
	var first int32
	if len(s.start.Partitions) > 0 {
		first = s.start.Partitions[0] / partitionsMax * partitionsMax
	}
	for p := first; p < min(first+partitionsMax, s.count); p++ {
		list = append(list, option{fmt.Sprint(p), fmt.Sprint(p)})
	}
	return list
}
