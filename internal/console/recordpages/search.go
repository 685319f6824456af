package recordpages

import (
	"cmp"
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

// Both keep an address with its cursor below the 16 KiB that the admin listener takes: a partition has up to 15 letters.
const (
	partitionsMax = 500
	typedMax      = 512
)

// fields are the parameters that make a search; cursor and the like say how far it has come.
var fields = []string{"key", "match", "keys", "value", "header", "partition", "order", "offset", "time", "committed"}

// search is what an address asks for.
type search struct {
	topic    string
	typed    url.Values
	count    int32 // of the topic's partitions
	start    scan.Start
	filter   scan.Filter
	keys     keyType
	backward bool
}

// parseSearch returns what was typed with an error, too, so that the form can be shown again.
func parseSearch(topic string, count int32, query url.Values, now time.Time) (s search, err error) {
	s = search{topic: topic, count: count, typed: url.Values{}}
	for _, name := range fields {
		if text := query.Get(name); len(text) > typedMax {
			return s, failure.Usagef("the %s to search for has %d bytes; at most %d are possible", name, len(text), typedMax)
		} else if text != "" {
			s.typed.Set(name, text)
		}
	}
	s.filter = scan.Filter{Key: scan.ParseText(s.Get("key")), KeyPart: s.Get("match") == "part", Value: scan.ParseValue(s.Get("value")),
		Header: scan.ParseText(s.Get("header")), Committed: s.typed.Has("committed")}
	s.backward = s.Get("order") != "oldest" && !s.typed.Has("offset") && !s.typed.Has("time")
	if s.keys, err = parseKeyType(s.Get("keys")); err != nil {
		return s, err
	}
	if s.start.Partitions, err = parsePartitions(s.Get("partition"), count); err != nil {
		return s, err
	}
	if s.typed.Has("offset") {
		if s.start.Offset, err = parseOffset(s.Get("offset")); err != nil {
			return s, err
		}
	}
	if s.typed.Has("time") {
		s.start.Time, err = position.ParseTime(s.Get("time"), now)
		if err = cmp.Or(err, position.CheckUnit(s.Get("time"))); err != nil {
			return s, failure.Usagef("%v", err)
		}
	}
	return s, nil
}

func parseOffset(text string) (int64, error) {
	n, err := strconv.ParseUint(strings.ReplaceAll(strings.TrimSpace(text), ",", ""), 10, 60)
	if err != nil {
		return 0, failure.Usagef("%q is not an offset; expected a number from 0 on", text)
	}
	return int64(n), nil
}

// parsePartitions reads N or FIRST-LAST. Nothing stands for as many as are searched at once.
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

// Get is what was typed into a field.
func (s search) Get(name string) string { return s.typed.Get(name) }

// IsFiltered reports whether records may be left out.
func (s search) IsFiltered() bool { return s.filter.IsSet() }

// IsBackward reports whether the newest come first.
func (s search) IsBackward() bool { return s.backward }

// IsNarrowed reports whether anything was typed that hides records.
func (s search) IsNarrowed() bool {
	return s.IsFiltered() || s.typed.Has("partition") || s.typed.Has("offset") || s.typed.Has("time")
}

// Part names the partitions that are searched, where the topic has too many for one search; otherwise it is empty.
func (s search) Part() string {
	list := s.start.Partitions
	if s.count <= partitionsMax || len(list) < 2 {
		return ""
	}
	return fmt.Sprintf("%d to %d of %d", list[0], list[len(list)-1], s.count)
}

// URL is the address of this search below the topic's records, with pairs of parameters and values changed. An empty
// value removes one.
func (s search) URL(path string, pairs ...string) string {
	query := maps.Clone(s.typed)
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		if query.Del(pairs[0]); pairs[1] != "" {
			query.Set(pairs[0], pairs[1])
		}
	}
	return strings.TrimSuffix(recordsURL(s.topic)+path+"?"+query.Encode(), "?")
}

// Plain is the address of the topic's records without a search.
func (s search) Plain() string { return recordsURL(s.topic) }

// RecordURL is the address of a record's page, with keys as in this search.
func (s search) RecordURL(at *scan.Place) string {
	return s.keys.in(recordURL(s.topic, at.Partition, at.Offset))
}

type option struct{ Value, Title string }

// Partitions are the choices of the form: all or each block of them, and the single ones of the present block.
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
