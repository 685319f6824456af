package console_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops/fanout"
)

func TestPanic_EndsOnlyItsPage(t *testing.T) {
	beside := func(context.Context, *console.Request) (int, error) {
		var wg fanout.Group
		wg.Go(func() { panic("planted") })
		wg.Wait()
		return 0, nil
	}
	routes := map[string]func(*console.Request) error{
		"/own":    func(*console.Request) error { panic("planted") },
		"/beside": func(r *console.Request) error { _, err := beside(r.Context(), r); return err },
		"/load": func(r *console.Request) error {
			_, err := console.Cached(r, "", 0, func(ctx context.Context) (int, error) { return beside(ctx, r) })
			return err
		},
	}
	b := consoletest.Start(t, consoletest.Options{}, console.PageSet{Routes: routes}).Browser()
	for path := range routes {
		for range 10 { // more requests than concurrency slots, to detect a leaked slot
			if a := b.Get(path); a.Status != http.StatusInternalServerError || !strings.Contains(a.Text(), "planted") {
				t.Fatalf("%s: %d %s", path, a.Status, a.Text())
			}
		}
	}
}

func TestFrame_NamesTheCluster(t *testing.T) {
	c := consoletest.Start(t, consoletest.Options{}, probe())
	m, err := c.Admin.Metadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/", "/missing", "/login"} {
		if a := c.Browser().Get(path); !strings.Contains(a.Body, m.Cluster) {
			t.Errorf("%s lacks %s: %s", path, m.Cluster, a.Text())
		}
	}
}
