package topicpages

import (
	"testing"

	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
)

func TestListOrder_PutsTheLargestFirst(t *testing.T) {
	a, b, c := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	topics := []topicSummary{{name: "a", id: a}, {name: "b", id: b}, {name: "c", id: c}}
	load := &loadmeter.Status{Topics: map[string]*loadmeter.Rates{a.String(): nil, b.String(): {In: 9}, c.String(): {Out: 9}}}
	for by, want := range map[string]string{byName: "abc", bySize: "cab", byBytesIn: "bca", byBytesOut: "cba"} {
		got := listOrder{By: by, load: load, stored: storedSizes{c.String(): {Value: 5}}}.sorted(topics, nil)
		if names := got[0].name + got[1].name + got[2].name; names != want {
			t.Errorf("by %q: %s, want %s", by, names, want)
		}
	}
}

func TestBytesWithStore_IsALowerBoundWithoutALeadersReport(t *testing.T) {
	page := topicPage{Rows: make([]partition, 2), Bytes: sum{Value: 3, Known: 2},
		Tier: []tierRow{{TieredPartition: archivecall.TieredPartition{StoredBytes: 40}}}}
	if got := page.BytesWithStore(); got.Value != 43 || got.Missing != 1 {
		t.Errorf("got %+v", got)
	}
}
