package brokers_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A partition's status must count the fetches that wait on it, with or without a fetch session.
func TestWaitingFetches(t *testing.T) {
	for what, opts := range map[string][]kgo.Opt{"in a session": nil, "without one": {kgo.DisableFetchSessions()}} {
		t.Run(what, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, 1, "admin.listen", adminAddress)
				r.mustStart()
				defer func() { _ = r.stop() }()
				c := r.client()
				defer c.Close()
				r.createTopic(c, "orders", 1)
				waits := func(want string) {
					t.Helper()
					if _, body := r.get("/v1/partitions?topic=orders"); !strings.Contains(body, want) {
						t.Errorf("want %s in %s", want, body)
					}
				}
				waits(`"waiting_fetches":0`)
				reader := r.client(append(opts, kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(time.Minute))...)
				<-time.After(10 * time.Second)
				waits(`"waiting_fetches":1`)
				reader.Close()
				<-time.After(10 * time.Second)
				waits(`"waiting_fetches":0`)
			})
		})
	}
}
