package txns

import (
	"strings"
	"testing"
)

func TestCheckMarkers(t *testing.T) {
	committed, aborted := &Ended{Result: "commit"}, &Ended{Result: "abort"}
	none, unread := &Ended{Offset: -1}, &Ended{Offset: -1, Error: "it has no leader"}
	for name, c := range map[string]struct {
		found   []*Ended
		refusal string // of a commit
	}{
		"open everywhere":            {[]*Ended{nil, nil}, ""},
		"searched in vain":           {[]*Ended{nil, none}, ""},
		"the same marker":            {[]*Ended{nil, committed}, ""},
		"the opposite marker":        {[]*Ended{unread, aborted}, "t-1 has its abort marker"},
		"both markers":               {[]*Ended{committed, aborted}, "t-1 has its abort marker"},
		"not searched":               {[]*Ended{none, unread}, "t-1 may have its marker, but could not be searched (it has no leader)"},
		"not searched, but is known": {[]*Ended{unread, committed}, ""},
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
