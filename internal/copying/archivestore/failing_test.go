package archivestore

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// refusing is a store that fails reads of objects whose names end in `suffix` with the given cause, until the time
// `until`.
type refusing struct {
	objects.Store
	suffix string
	cause  objects.Cause
	until  time.Time
}

func (r *refusing) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	if strings.HasSuffix(name, r.suffix) && time.Now().Before(r.until) {
		return nil, objects.Errorf(r.cause, "not now")
	}
	return r.Store.Get(ctx, name, from, most)
}

func TestGet_TellsDamageFromTheStoresOwnTrouble(t *testing.T) {
	for _, c := range []struct {
		suffix      string
		cause, want objects.Cause
		lasts       time.Duration
	}{
		{".chunk", objects.Failed, "", 55 * time.Second},
		{".chunk", objects.Failed, objects.Failing, 70 * time.Second},
		{".chunk", objects.Denied, "", 55 * time.Second},
		{".chunk", objects.Denied, objects.Failing, 70 * time.Second},
		{".chunk", objects.Throttled, "", 20 * time.Second},
		{".chunk", objects.Throttled, objects.Failing, time.Hour},
		{".chunk", objects.Missing, objects.Missing, time.Hour},
		{"", objects.Missing, objects.NoStore, time.Hour},
		{"", objects.Denied, objects.Denied, time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, _ := refusingArchive(t, c.suffix, c.cause, c.lasts)
			if _, err := a.get(t.Context(), "t/0/a.chunk", 0, 1); objects.CauseOf(err) != c.want {
				t.Errorf("%+v: got %s, %v", c, objects.CauseOf(err), err)
			}
		})
	}
}

func refusingArchive(t *testing.T, suffix string, cause objects.Cause, lasts time.Duration) (Archive, *refusing) {
	store := &refusing{Store: objects.Directory{FS: vfs.NewMem(1), Root: "/"}, suffix: suffix, cause: cause}
	a, ctx := Archive{newDiagnosingStore(objects.NewGuard(store, clock.Real{}), clock.Real{}), "00000000000000a1"}, t.Context()
	for _, err := range []error{a.Begin(ctx, kafka.ClusterID{1}, 1), a.Store.Put(ctx, a.path("t/0/a.chunk"), []byte("a")),
		a.PutPoint(ctx, meta.PointID{Generation: 1, Number: 1}, &archive.Point{})} {
		if err != nil {
			t.Fatal(err)
		}
	}
	store.until = time.Now().Add(lasts)
	return a, store
}

func TestGet_CountsTheMinuteAcrossCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, store := refusingArchive(t, ".chunk", objects.Failed, 24*time.Hour)
		read := func(what string, timeout time.Duration, want objects.Cause) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout+time.Millisecond)
			defer cancel()
			if _, err := a.get(ctx, "t/0/a.chunk", 0, 1); objects.CauseOf(err) != want {
				t.Errorf("%s: got %s (%v), want %s", what, objects.CauseOf(err), err, want)
			}
		}
		var group sync.WaitGroup
		for range 3 {
			group.Go(func() { read("concurrent reads", 40*time.Second, archivecall.Retriable) })
		}
		group.Wait()
		time.Sleep(time.Minute)
		read("after a pause", 10*time.Second, archivecall.Retriable)
		read("the rest of the minute", 20*time.Second, objects.Failing)
		read("a known failure", 5*time.Second, objects.Failing)
		time.Sleep(time.Hour)
		read("much later", 50*time.Second, archivecall.Retriable)
		store.until = time.Now()
		read("the object is back", time.Second, "")
		store.until = time.Now().Add(30 * time.Second)
		read("a new failure", time.Minute, "")
	})
}

func TestReadableAgain_DoesNotWaitForAFailingObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := refusingArchive(t, ".point", objects.Denied, time.Hour)
		id, began := meta.PointID{Generation: 1, Number: 1}, time.Now()
		f := &meta.DamagedObject{DamageKey: meta.DamageKey{Name: archive.PointName(id, archive.KindPoint)}, In: id}
		if healed, err := a.ReadableAgain(t.Context(), []*meta.DamagedObject{f}); err != nil || len(healed) > 0 ||
			time.Since(began) > 5*time.Second {
			t.Errorf("got %v and error %v after %v", healed, err, time.Since(began))
		}
	})
}

func TestGet_BriefRetriesAddUpToDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := refusingArchive(t, ".chunk", objects.Denied, time.Hour)
		for tried := confirmFor; tried <= failingFor; tried += confirmFor {
			began := time.Now()
			_, err := a.get(WithBriefRetries(t.Context()), "t/0/a.chunk", 0, 1)
			if took := time.Since(began); err == nil || took != confirmFor || isFailing(err) != (tried == failingFor) {
				t.Fatalf("the read that should end at %v took %v, with the error %v", tried, took, err)
			}
			time.Sleep(time.Second)
		}
	})
}
