package cluster

import (
	"testing"

	"holdfast/internal/serving/report"
)

func TestMayReuseOffsets_NotAfterALostObject(t *testing.T) {
	entry := func(cause, topic, reason string) report.Incident {
		x := report.Incident{Cause: cause, Loss: true, Ranges: []report.IncidentRange{{Topic: topic}}}
		x.Reason = reason
		return x
	}
	object := entry("evicted-records-lost", "orders", "any text")
	for _, c := range []struct {
		other report.Incident
		want  bool
	}{
		{object, false},
		{entry("records-given-up", "orders", "deleted by a script"), false},
		{entry("records-given-up", "pay", ""), true},
		{entry("records-lost", "orders", ""), true},
		{entry("recovery-forced", "orders", object.Reason), true},
	} {
		if got := mayReuseOffsets([]report.Incident{object, c.other}); got != c.want {
			t.Errorf("with %+v: got %v", c.other, got)
		}
	}
}
