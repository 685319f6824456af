package archivesvc

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/storage/objects"
)

func TestLifecycleWatch_FollowsTheStoresRules(t *testing.T) {
	var w lifecycleWatch
	now := time.Unix(1e9, 0)
	if !w.isDue("a", now) || w.hazard("a") != rulesNotReadYet {
		t.Fatalf("a broker that has just started has the hazard %q", w.hazard("a"))
	}
	down, denied := objects.Errorf(objects.Unreachable, "down"), objects.Errorf(objects.Denied, "denied")
	for i, step := range []struct {
		found  string
		err    error
		hazard string
		isNew  bool
		pause  time.Duration
	}{
		{err: down, hazard: rulesNotReadYet, pause: time.Minute},
		{err: denied, pause: time.Hour},
		{pause: 24 * time.Hour},
		{found: "rule 1", hazard: "rule 1", isNew: true, pause: time.Minute},
		{found: "rule 1", hazard: "rule 1", pause: time.Minute},
		{err: denied, hazard: "rule 1", pause: time.Minute},
		{err: down, hazard: "rule 1", pause: time.Minute},
		{pause: 24 * time.Hour},
	} {
		isNew := w.record("a", now, objects.Rules{Hazard: step.found}, step.err)
		var status archivecall.BrokerStatus
		w.fillStatus(&status)
		if isNew != step.isNew || w.hazard("a") != step.hazard || strings.Contains(status.Rules.Unchecked, "not checked") !=
			(step.err != nil) {
			t.Errorf("step %d: got the hazard %q (new: %t) and the status %+v", i, w.hazard("a"), isNew, status.Rules)
		}
		if now = now.Add(step.pause); w.isDue("a", now.Add(-time.Second)) || !w.isDue("a", now) {
			t.Errorf("step %d: the next reading is not due after %v", i, step.pause)
		}
	}
	if !w.isDue("b", now.Add(-time.Hour)) || w.hazard("b") != rulesNotReadYet {
		t.Error("the reading counts for another archive, which other rules may match")
	}
	if w.record("a", now, objects.Rules{Expiry: "soon"}, nil); !w.isDue("a", now.Add(time.Minute)) {
		t.Error("the warning would outlast the renewal of the credentials")
	}
	if w.readSoon(); !w.isDue("a", now.Add(-time.Hour)) {
		t.Error("a check of the store does not renew the reading")
	}
}
