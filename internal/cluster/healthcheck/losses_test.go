package healthcheck

import (
	"testing"

	"holdfast/internal/cluster/meta"
)

func TestLosses_OnlyFailingObjectsMayBeIntact(t *testing.T) {
	evicted, local := &meta.Incident{Number: 1, Cause: meta.EvictedRecordsLost}, &meta.Incident{Number: 2, Cause: meta.RecordsLost}
	failing, missing := &meta.DamagedObject{Loss: 1, Cause: failingCause}, &meta.DamagedObject{Loss: 1, Cause: "missing"}
	for name, c := range map[string]struct {
		losses         []*meta.Incident
		damaged        []*meta.DamagedObject
		isNeeded, want bool
	}{
		"failing":      {[]*meta.Incident{evicted}, []*meta.DamagedObject{failing}, true, true},
		"expired":      {[]*meta.Incident{evicted}, []*meta.DamagedObject{failing}, false, false},
		"also missing": {[]*meta.Incident{evicted}, []*meta.DamagedObject{failing, missing}, true, false},
		"another loss": {[]*meta.Incident{evicted, local}, []*meta.DamagedObject{failing}, true, false},
	} {
		if got := mayAllBeIntact(c.losses, c.damaged, func(*meta.DamagedObject) bool { return c.isNeeded }); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
