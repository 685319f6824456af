package wire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A forced election is read as another codec sends it; whatever is cut off or added is
// none, and never another one.
func TestForcedElection(t *testing.T) {
	want := ForcedElection{Broker: 3, ValidateOnly: true, Reason: "two disks are lost", IncludeFailing: true}
	o := kmsg.NewPtrElectLeadersRequest()
	o.SetVersion(2)
	o.ElectionType, o.Topics = ElectionForced, []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	none := o.AppendTo(nil)
	o.UnknownTags.Set(ForcedElectionTag, want.Append(nil))
	o.UnknownTags.Set(IncludeFailingTag, []byte{1})
	o.UnknownTags.Set(IncludeFailingTag+1, []byte("later"))
	body := o.AppendTo(nil)
	q := NewElectLeadersRequest()
	if err := q.Decode(body, 2); err != nil {
		t.Fatal(err)
	}
	if got, ok := ForcedElectionOf(&q, body); !ok || got != want {
		t.Errorf("%v %+v", ok, got)
	}
	if got, ok := ForcedElectionOf(&q, none); ok {
		t.Errorf("without the field: %+v", got)
	}
	for n := range body {
		if got, ok := ForcedElectionOf(&q, body[:n]); ok {
			t.Errorf("of %d bytes: %+v", n, got)
		}
	}
}
