package clients_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/brokertest"
)

// A partition's status must count the fetches that wait on it, with or without a fetch session.
func TestWaitingFetches(t *testing.T) {
	for what, opts := range map[string][]kgo.Opt{"in a session": nil, "without one": {kgo.DisableFetchSessions()}} {
		t.Run(what, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress)
				r.MustStart()
				c := r.Client()
				r.CreateTopic(c, "orders", 1)
				waits := func(want string) {
					t.Helper()
					if _, body := r.Get("/v1/partitions?topic=orders"); !strings.Contains(body, want) {
						t.Errorf("want %s in %s", want, body)
					}
				}
				waits(`"waiting_fetches":0`)
				reader := r.Client(append(opts, kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(time.Minute))...)
				<-time.After(10 * time.Second)
				waits(`"waiting_fetches":1`)
				reader.Close()
				<-time.After(10 * time.Second)
				waits(`"waiting_fetches":0`)
			})
		})
	}
}
