package archivesvc

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/storage/objects"
)

func TestLifecycleWatch_FollowsTheStoresRules(t *testing.T) {
	var w lifecycleWatch
	now := time.Unix(1e9, 0)
	a := &meta.Archive{ID: "a"}
	if !w.isDue(a, now) {
		t.Fatal("a broker that has just started does not read the rules")
	}
	down, denied := objects.Errorf(objects.Unreachable, "down"), objects.Errorf(objects.Denied, "denied")
	for i, step := range []struct {
		found  string
		err    error
		hazard string
		isNew  bool
		pause  time.Duration
	}{
		{err: down, pause: time.Minute},
		{err: objects.Errorf(objects.Failed, "500"), pause: time.Minute},
		{err: denied, pause: time.Hour},
		{pause: 24 * time.Hour},
		{found: "rule 1", hazard: "rule 1", isNew: true, pause: time.Minute},
		{found: "rule 1", hazard: "rule 1", pause: time.Minute},
		{err: denied, hazard: "rule 1", pause: time.Minute},
		{err: down, hazard: "rule 1", pause: time.Minute},
		{pause: 24 * time.Hour},
	} {
		isNew := w.record(a, now, objects.Rules{Hazard: step.found}, step.err)
		if got := w.known(a); isNew != step.isNew || got.Hazard != step.hazard || strings.Contains(got.Unchecked, "not checked") !=
			(step.err != nil) {
			t.Errorf("step %d: got %+v (new: %t)", i, got, isNew)
		}
		if now = now.Add(step.pause); w.isDue(a, now.Add(-time.Second)) || !w.isDue(a, now) {
			t.Errorf("step %d: the next reading is not due after %v", i, step.pause)
		}
	}
	if !w.isDue(&meta.Archive{ID: "b"}, now.Add(-time.Hour)) {
		t.Error("the reading counts for another archive, which other rules may match")
	}
	if w.record(a, now, objects.Rules{Expiry: "soon"}, nil); !w.isDue(a, now.Add(time.Minute)) {
		t.Error("the warning would outlast the renewal of the credentials")
	}
	if w.readSoon(); !w.isDue(a, now.Add(-time.Hour)) {
		t.Error("a check of the store does not renew the reading")
	}
}

func TestLifecycleWatch_OnlyALaterSuccessClearsARecordedHazard(t *testing.T) {
	now, endangered := time.Unix(1e9, 0), &meta.Archive{ID: "a", Hazard: "rule"}
	for _, cause := range []objects.Cause{objects.Failed, objects.Denied, objects.Unreachable} {
		var restarted lifecycleWatch
		restarted.record(endangered, now, objects.Rules{}, objects.Errorf(cause, "no"))
		if restarted.known(endangered).Hazard != "rule" || !restarted.isDue(endangered, now.Add(time.Minute)) {
			t.Errorf("a reading with the cause %s clears the hazard, or is not repeated in a minute", cause)
		}
	}
	var w lifecycleWatch
	if w.record(&meta.Archive{ID: "a"}, now, objects.Rules{}, nil); w.known(endangered).Hazard != "rule" || !w.isDue(endangered, now) {
		t.Error("a reading from before the hazard clears it, or is not repeated")
	}
	if w.record(endangered, now, objects.Rules{}, nil); w.known(endangered).Hazard != "" {
		t.Error("a later reading does not clear the hazard")
	}
}
