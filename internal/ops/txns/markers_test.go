package txns

import (
	"strings"
	"testing"
)

func TestCheckMarkers(t *testing.T) {
	committed, aborted := &MarkerSearch{Result: "commit"}, &MarkerSearch{Result: "abort"}
	none, unread := &MarkerSearch{Offset: -1}, &MarkerSearch{Offset: -1, Error: "it has no leader"}
	for name, c := range map[string]struct {
		found   []*MarkerSearch
		refusal string // why a commit is refused
	}{
		"open everywhere":     {[]*MarkerSearch{nil, nil}, ""},
		"searched in vain":    {[]*MarkerSearch{nil, none}, "t-1 has neither its open records nor its marker"},
		"the same marker":     {[]*MarkerSearch{nil, committed}, ""},
		"the opposite marker": {[]*MarkerSearch{unread, aborted}, "t-1 has its abort marker"},
		"both markers":        {[]*MarkerSearch{committed, aborted}, "t-1 has its abort marker"},
		"not searched": {[]*MarkerSearch{none, unread},
			"t-1 may have its marker, but could not be searched (it has no leader)"},
		"not searched, but is known": {[]*MarkerSearch{unread, committed}, ""},
	} {
		x := &Transaction{ID: "payer"}
		for i, e := range c.found {
			x.Partitions = append(x.Partitions, &Partition{Topic: "t", Partition: int32(i), Ended: e})
		}
		if err := x.CheckMarkers(true); (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCheckMarkers_APartitionThatTheUserMayNotDescribeIsUnknown(t *testing.T) {
	x := &Transaction{ID: "payer", State: stateInDoubt, Version: 2, partitionCount: 2, Partitions: []*Partition{{Joined: true}}}
	if err := x.CheckMarkers(false); err == nil || !strings.Contains(err.Error(), "may not describe 1 of its partitions") {
		t.Errorf("an abort: %v", err)
	}
	if x.Decision = "abort"; x.CheckMarkers(false) != nil {
		t.Error("a stored decision is refused")
	}
}
