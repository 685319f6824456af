package report

import (
	"fmt"
	"net/url"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Selection selects a range of partitions of one topic. The cost of a report on a selection does not depend on the
// number of other partitions.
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
	TopicsMax      = 256
	topicsBytesMax = 8 << 10
)

// TopicsQuery returns the URL query that selects whole topics. For no topics or too many it returns "", which
// selects all. Several topics use the key topics=.
func TopicsQuery(topics []string) string {
	if len(topics) == 1 {
		return Selection{Topic: topics[0]}.Query()
	}
	list := url.QueryEscape(strings.Join(topics, ","))
	if list == "" || len(topics) > TopicsMax || len(list) > topicsBytesMax {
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
