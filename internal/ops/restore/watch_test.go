package restore

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/copying/backup"
	"holdfast/internal/platform/clock"
	"holdfast/internal/storage/objects"
)

func troubled(cause objects.Cause) backup.Status {
	note := backup.Note{Topic: "orders", Error: objects.Error{Cause: cause}}
	return backup.Status{Restores: []backup.Restoration{{Number: 2, Running: true, Troubles: []backup.Note{note}}}}
}

func TestWatcher_OnlyDamageThatStaysEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := Watcher{Clock: clock.Real{}, Number: 2}
		for i, step := range []struct {
			status backup.Status
			want   Stage
		}{
			{backup.Status{Restores: []backup.Restoration{{Number: 1, Phase: "restored"}}}, Unseen},
			{troubled(objects.Missing), Running},
			{troubled(objects.Hangs), Running},
			{troubled(objects.Hangs), Running},
			{troubled(objects.Corrupt), Running},
			{troubled(objects.Corrupt), Damaged},
		} {
			if _, stage, err := w.See(step.status); stage != step.want || err != nil {
				t.Errorf("step %d: stage %d, %v; want %d", i, stage, err, step.want)
			}
			time.Sleep(DamageFor)
		}
	})
}

func TestWatcher_ALaterRestoreIsNotTakenForIt(t *testing.T) {
	w := Watcher{Clock: clock.Real{}, Number: 2}
	if _, stage, err := w.See(backup.Status{Restores: []backup.Restoration{{Number: 3, Phase: "restored"}}}); err == nil {
		t.Errorf("stage %d, and no error", stage)
	}
}
