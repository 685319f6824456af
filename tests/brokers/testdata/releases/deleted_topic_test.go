package releases_test

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// make.sh runs this test to mark a deleted topic as in use, because the requests of Holdfast's commands do not count.
func TestAskForDeletedTopic(t *testing.T) {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("HOLDFAST_BROKERS")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(t.Context(), "prices")
	if err != nil || topics.Has("prices") {
		t.Fatalf("the broker answered %v, %v; want an unknown topic", topics, err)
	}
}
