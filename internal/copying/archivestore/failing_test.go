package archivestore

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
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
		{".chunk", objects.Failed, objects.Failing, 20 * time.Second},
		{".chunk", objects.Throttled, "", 20 * time.Second},
		{".chunk", objects.Throttled, objects.Failing, time.Hour},
		{".chunk", objects.Missing, objects.Missing, time.Hour},
		{"", objects.Missing, objects.NoStore, time.Hour},
		{"", objects.Denied, objects.Denied, time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := &refusing{Store: objects.Directory{FS: vfs.NewMem(1), Root: "/"}, suffix: c.suffix, cause: c.cause}
			a, ctx := Archive{diagnosingStore{objects.NewGuard(store, clock.Real{}), clock.Real{}}, "00000000000000a1"}, t.Context()
			for _, err := range []error{a.Begin(ctx, kafka.ClusterID{1}, 1), a.Store.Put(ctx, a.path("t/0/a.chunk"), []byte("a")),
				a.PutPoint(ctx, meta.PointID{Generation: 1, Number: 1}, &archive.Point{})} {
				if err != nil {
					t.Fatal(err)
				}
			}
			store.until = time.Now().Add(c.lasts)
			if _, err := a.get(ctx, "t/0/a.chunk", 0, 1); objects.CauseOf(err) != c.want {
				t.Errorf("%+v: got %s, %v", c, objects.CauseOf(err), err)
			}
		})
	}
}
