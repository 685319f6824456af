package restore

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

func troubled(cause objects.Cause) archivecall.Status {
	note := archivecall.PartitionError{Topic: "orders", Error: objects.Error{Cause: cause}}
	return archivecall.Status{
		Restores: []archivecall.RestoreStatus{{Number: 2, Running: true, Problems: []archivecall.PartitionError{note}}}}
}

func TestWatcher_OnlyDamageThatStaysEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Watcher{Clock: clock.Real{}, Number: 2}
		for i, step := range []struct {
			status archivecall.Status
			want   Stage
		}{
			{archivecall.Status{Restores: []archivecall.RestoreStatus{{Number: 1, Phase: "restored"}}}, Unseen},
			{troubled(objects.Missing), Running},
			{troubled(objects.Hangs), Running},
			{troubled(objects.Hangs), Running},
			{troubled(objects.Corrupt), Running},
			{troubled(objects.Corrupt), Damaged},
		} {
			if _, stage, err := w.Observe(step.status); stage != step.want || err != nil {
				t.Errorf("step %d: stage %d, %v; want %d", i, stage, err, step.want)
			}
			time.Sleep(DamageFor)
		}
	})
}

func TestWatcher_ALaterRestoreIsNotTakenForIt(t *testing.T) {
	w := Watcher{Clock: clock.Real{}, Number: 2}
	if _, stage, err := w.Observe(archivecall.Status{Restores: []archivecall.RestoreStatus{{Number: 3, Phase: "restored"}}}); err == nil {
		t.Errorf("stage %d, and no error", stage)
	}
}

func TestRefuseFailing_OnlyForAnObjectThatMayBeIntact(t *testing.T) {
	for cause, want := range map[objects.Cause]bool{objects.Failing: true, objects.Missing: false, objects.Corrupt: false} {
		if err := RefuseFailing(troubled(cause), 2); (err != nil) != want || RefuseFailing(troubled(cause), 3) != nil {
			t.Errorf("%s: got error %v", cause, err)
		}
	}
}

func TestWatcher_DoesNotWaitForASkipThatWasNotAllowed(t *testing.T) {
	for cause, want := range map[objects.Cause]Stage{objects.Failing: Damaged, objects.Missing: Running} {
		w := Watcher{Clock: clock.Real{}, KeepsFailing: true, damagedSince: time.Now().Add(-DamageFor)}
		if got := w.running(archivecall.RestoreStatus{SkipsDamage: true, Stalled: &objects.Error{Cause: cause}}); got != want {
			t.Errorf("%s: got the stage %d, want %d", cause, got, want)
		}
	}
}
